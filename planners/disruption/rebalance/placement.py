"""The node of each pod during rebalancing's local search, held in a state of the compiled kernel.

The kernel enforces capacities, topology spread, pod affinity and host ports. The other constraints are left
to the filters that turn a placement into a plan (`placement_moves`).

The kernel's `cost` array is indexed by tier. Entry 0 (`FORBIDDEN_TIER`) counts broken constraints, entry r +
1 the absent pods of rank r, and the last entry the pods that are on another node than in the input.

`OUT` as a node means that a pod is *absent*: it has no node. The array model lists *items*: first the pending
pods and replacements, and then the running pods, whose classes are *victim classes*. A *counter* represents
one spread, affinity or port constraint, and its *carriers* are the classes that have the constraint.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ....framework.rules.affinity import required_affinity
from ....framework.rules.affinity_groups import term_matcher
from ....models import tiers
from ....solver.arrays.costs import FORBIDDEN_TIER
from ....solver.arrays.counters import Rule
from ....solver.arrays.model import OUT
from ....solver.kernel import search
from ....solver.kernel.search_state import EXTRA_MOVES, NO_PRIORITY, STEPS
from ....solver.local.state import Items, build_state, copy_state, set_free_capacity, usable_nodes
from ....solver.work import MOVE, STEP, charge
from ...packing.priced_model import base_model
from .value import pending_by_priority

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....encoders.problem import PodClass, Problem
    from ....framework.definitions.arrays import Bools, Ints
    from ....solver.arrays.costs import Cost
    from ....solver.arrays.counters import DomainCounter
    from ....solver.arrays.model import ArrayModel
    from ....solver.deadline import Deadline
    from ....solver.kernel.compiler import Kernel

# While the kernel is not compiled: the limit on the patience of a repair, and the relative work of a step.
_INTERPRETED_PATIENCE: Final = 32
_INTERPRETED_SLOWDOWN: Final = 100
# The entry of the kernel's `cost` array that counts the absent pods of rank 0.
_RUNNING_TIER: Final = 1


class Placement:
    """The node of each pending or movable pod. Pods are numbered by their position in `pods`.

    Pods have *ranks*: 0 for running pods, and then one for each priority of pending pods, highest first.

    Attributes
    ----------
    pods : int64[P]
        The pending pod, or the replacement of the running pod.
    pod_class, rank, origin : int64[P]
        Its class, its rank, and its node in the input or `OUT`.
    node : int64[P]
        Its node now, or `OUT`. Only the methods change it.
    movable : bool[P]
        Pods that insertions and repairs may move.
    may_receive_pods : bool[N]
        Nodes that may receive pods.
    allowed : list of bool[N]
        The nodes of each class.
    size : float[P]
        Each pod's requests as one number.
    levels : list of str
        The tier of each rank from 1 on.
    """

    def __init__(self, problem: Problem, kernel: Kernel, seed: int) -> None:
        assert problem.mobility is not None
        self.problem = problem
        self.kernel = kernel
        model = base_model(problem)
        count = int(model.first_item[model.n_pod_classes])  # the model lists the running pods after these
        self.pods = model.pods[:count]
        self.pod_class = model.item_class[:count]
        self.position = {pod: p for p, pod in enumerate(self.pods.tolist())}
        # A running pod and its replacement share one position.
        running = [
            self.position[problem.mobility.replacement_by_pod[pod]] for pod in model.pods[count:].tolist()
        ]
        # On its original node a pod has its victim class, so it counts for others but is not checked.
        home_class = self.pod_class.copy()
        home_class[running] = model.item_class[count:]
        self.origin = model.victim_node[home_class]
        priorities = sorted(pending_by_priority(problem.cluster, problem.mobility), reverse=True)
        self.levels = [tiers.scheduled(priority) for priority in priorities]
        rank_of = {priority: rank for rank, priority in enumerate(priorities, start=1)}
        ranks = [rank_of.get(cls.priority, 0) for cls in problem.classes] + [0] * len(problem.victims)
        self.rank = np.array(ranks, dtype=np.int64)[home_class]
        # Replicas that attract each other can move one by one within their domain, so they need no counter.
        # The rules below AFFINITY are ceilings and spread. A `necessary` counter holds in every plan.
        counters = [each for each in model.counters if each.rule < Rule.AFFINITY or each.necessary]
        items = Items(home_class, self.pod_class, self.origin)
        self.allowed = _allowed_nodes(model, counters)
        state = build_state(_with_costs(model, ranks, self.levels), items, self.allowed, counters, kernel)
        self._state = copy_state(state, seed)
        # These are the kernel's own arrays, not copies.
        self.node = self._state.node
        self.movable = self._state.movable
        self.may_receive_pods = self._state.open
        self.size = self._state.size[home_class]
        self.assign(self.origin)

    @property
    def moved(self) -> Bools:
        """The running pods that have left their node."""
        return np.asarray((self.origin != OUT) & (self.node != self.origin))

    @property
    def n_moves(self) -> int:
        """The number of running pods that are on another node, or on none."""
        return int(self._state.cost[-1] + self._state.cost[_RUNNING_TIER])

    @property
    def absent(self) -> tuple[int, ...]:
        """The number of pods of each rank that have no node."""
        return tuple(self._state.cost[1:-1].tolist())

    @property
    def breaches(self) -> int:
        """By how much the placement breaks constraints between pods."""
        return int(self._state.cost[FORBIDDEN_TIER])

    def assign(self, nodes: Ints) -> None:
        """Give every pod a node, or `OUT`, without any check."""
        changed = np.flatnonzero(nodes != self.node)
        self._state.target[changed, 0] = nodes[changed]
        self._run(search.ASSIGN, changed)

    def assign_despite_overload(self, nodes: Ints) -> None:
        """Assign nodes that the filters have accepted, and forgive any overload that the model sees there."""
        self.assign(nodes)
        set_free_capacity(self._state, np.maximum(self._state.free, 0))

    def insert(self, pods: Ints, goal: int, patience: int, extra_moves: int, deadline: Deadline) -> None:
        """Insert absent pods of one rank in order, until only `goal` of that rank are absent.

        Each insertion overloads a node if it must, and then relocates and swaps pods; it gives up after
        `patience` steps without a gain. It may take `extra_moves` running pods off their original nodes, and
        unplace pods of later ranks.
        """
        state = self._state
        tier = int(self.rank[pods[0]]) + 1
        state.lower_bound[tier] = goal
        # The kernel counts an inserted running pod as a move too.
        state.scalars[EXTRA_MOVES] = extra_moves + 1 if tier == _RUNNING_TIER else extra_moves
        patience = self._capped(patience)
        while len(pods) and state.cost[tier] > goal:
            n_absent = state.cost[tier]
            tried = self._run(search.INSERT, pods, tier, patience, patience)
            if state.cost[tier] == n_absent or deadline.expired:
                return
            pods = pods[tried:]

    def repair(self, patience: int, extra_moves: int) -> bool:
        """Remove all overload as `insert` does, or change nothing; return whether that succeeded."""
        no_pods = self.node[:0]
        return bool(self._run(search.REPAIR, no_pods, patience=self._capped(patience), steps=extra_moves))

    def _capped(self, patience: int) -> int:
        return min(patience, _INTERPRETED_PATIENCE) if self.kernel is search.run_task else patience

    def _run(self, task: int, pods: Ints, tier: int = 0, patience: int = 0, steps: int = 0) -> int:
        """Run a task of the kernel, and charge its steps to the work limit."""
        before = int(self._state.scalars[STEPS])
        result = self.kernel(self._state, task, pods, tier, patience, steps)
        slowdown = _INTERPRETED_SLOWDOWN if self.kernel is search.run_task else 1
        charge(MOVE + STEP * slowdown * (int(self._state.scalars[STEPS]) - before))
        return result


def _with_costs(model: ArrayModel, ranks: Sequence[int], levels: Sequence[str]) -> ArrayModel:
    """Return a model whose tiers count the absent pods of each rank, and then the moves."""
    names = ["running", *levels, tiers.MOVES]
    absence: list[Cost] = [((rank + 1, 1),) for rank in ranks]
    costs = replace(model.costs, names=names, ideal=[0] * len(names), absence_cost=absence)
    # A move needs no preemptor.
    victims = tuple(
        replace(v, min_preemptor_priority=NO_PRIORITY, min_priority_to_violate_pdb=None)
        for v in model.problem.victims
    )
    return replace(model, problem=replace(model.problem, victims=victims), costs=costs)


def _allowed_nodes(model: ArrayModel, counters: Sequence[DomainCounter]) -> list[Bools]:
    """Return the nodes that each class may use.

    If no counter enforces a class's pod affinity, it is restricted to the domains that satisfy it now.
    """
    affinities = (counter for counter in counters if counter.rule >= Rule.AFFINITY)
    counted = {k for counter in affinities for k in counter.carriers or counter.matching}
    pairs = zip(model.problem.classes, usable_nodes(model), strict=True)
    return [mask if cls.index in counted else _near_matches(model.problem, cls, mask) for cls, mask in pairs]


def _near_matches(problem: Problem, cls: PodClass, mask: Bools) -> Bools:
    """Restrict some nodes to the domains that satisfy a class's pod affinity now, if there are any."""
    cluster = problem.cluster
    terms = required_affinity(cluster, cls.pod)
    for term in terms:
        domains, matcher = cluster.domains(term.topology_key), term_matcher(cluster, *terms)
        if matcher is not None and (matches := problem.state.tally(matcher, domains.bins)).any():
            mask = mask & (domains.to_nodes(matches) > 0)
    return mask
