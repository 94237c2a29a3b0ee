"""Rank nodes by their victims, for a group that preempts in kube-scheduler 1.38.

The group's pods are placed in a state without any of the possible victims, where all nodes look empty. Each
pod therefore takes a feasible node of the lowest *cost*, and scores only break ties. A node's cost is that of
evicting all its possible victims, except those that are *condemned*: they have a pod on the node of an
earlier member. Costs compare PDB violations, then the victims' priorities, then their types and sizes.

Sources: kube-scheduler framework/preemption/podgrouppreemption_state.go. The order of costs is from the draft
that docs/releases.md names, so `models.draft_rules` marks the plans that depend on it.
"""

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

import numpy as np

from ..cycle.group_victims import VictimUnit, units_of
from ..definitions.arrays import Bools, Ints

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..state.state import State

_Cost = tuple[int, list[int], list[tuple[int, int]]]
"""PDB violations, then the priority of each victim, then its type and size; most important victims first."""


class VictimRanking:
    """The possible victims of one preemption: the pods of `state` that `emptied` lacks.

    Attributes
    ----------
    units_on : dict
        Node to the victim units that have a pod on it, most important first.
    nodes_of : dict
        Victim unit to its nodes.
    nodes_by_budget : dict
        PDB to the nodes of the units that it covers.
    """

    def __init__(self, state: State, emptied: State, pdb_tracker: PdbTracker) -> None:
        self.pdb_tracker = pdb_tracker
        self._was_pending: Bools = state.node_of < 0
        victims = np.flatnonzero(~self._was_pending & (emptied.node_of < 0)).tolist()
        self.units_on: dict[int, list[VictimUnit]] = defaultdict(list)
        self.nodes_of: dict[VictimUnit, set[int]] = {}
        self.nodes_by_budget: dict[int, set[int]] = defaultdict(set)
        for unit in units_of(state.cluster, state, victims):
            nodes = self.nodes_of[unit] = {state.node_of.item(j) for j in unit.pods}
            for n in nodes:
                self.units_on[n].append(unit)
            for j in unit.pods:
                for budget in pdb_tracker.budgets_to_charge(j):
                    self.nodes_by_budget[budget] |= nodes

    def costs(self, trial: State) -> NodeCosts:
        """Return the costs in a trial, in which earlier groups of a tree may be placed."""
        costs = NodeCosts(self, trial.cluster.n_nodes)
        for n in trial.node_of[self._was_pending & (trial.node_of >= 0)].tolist():
            costs.condemn(n)
        return costs


class NodeCosts:
    """The costs of the nodes during one attempt. Each is computed on first use, and again after a change."""

    def __init__(self, ranking: VictimRanking, n_nodes: int) -> None:
        self._ranking, self._n_nodes = ranking, n_nodes
        self._condemned: set[VictimUnit] = set()
        self._allowed = list(ranking.pdb_tracker.allowed)
        self._costs: dict[int, _Cost] = {}

    def cheapest(self, nodes: Ints) -> Bools:
        """Return those of some nodes that have the lowest cost; bool[N]."""
        costs = [self._costs.get(n) or self._compute(n) for n in nodes.tolist()]
        lowest = min(costs)
        mask = np.zeros(self._n_nodes, dtype=np.bool_)
        mask[nodes] = [cost == lowest for cost in costs]
        return mask

    def condemn(self, node: int) -> None:
        """Condemn the victims on a node that a member has taken."""
        ranking = self._ranking
        changed: set[int] = set()
        for unit in self._surviving(node):
            self._condemned.add(unit)
            changed |= ranking.nodes_of[unit]
            for j in unit.pods:
                for budget in ranking.pdb_tracker.budgets_to_charge(j):
                    if self._allowed[budget] > 0:
                        self._allowed[budget] -= 1
                        changed |= ranking.nodes_by_budget[budget]
        for n in changed:
            self._costs.pop(n, None)

    def _surviving(self, node: int) -> list[VictimUnit]:
        return [unit for unit in self._ranking.units_on.get(node, ()) if unit not in self._condemned]

    def _compute(self, node: int) -> _Cost:
        units = self._surviving(node)
        charged: Counter[int] = Counter()
        violations = 0
        for unit in reversed(units):  # the least important victims use the allowed disruptions
            for j in unit.pods:
                budgets = self._ranking.pdb_tracker.budgets_to_charge(j)
                charged.update(budgets)
                violations += any(charged[budget] > self._allowed[budget] for budget in budgets)
        priorities = [unit.priority for unit in units]
        self._costs[node] = violations, priorities, [(unit.type_rank, len(unit.pods)) for unit in units]
        return self._costs[node]
