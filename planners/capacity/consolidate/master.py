"""The master problem of consolidation: new nodes, removed nodes and moves in one CP-SAT model.

The model omits the order of moves and the PodDisruptionBudgets along it, so its optimum is only a bound.
`JointModel` checks the purchase that it proposes, by searching for moves on those nodes. A purchase
(`Counts`) is a number of new nodes for each offer.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ....encoders.build import build_problem
from ....encoders.terms import Goal, Terms
from ....models import tiers
from ....solver.backends.lexicographic import solve_lexicographic
from ....solver.model.round_model import RoundModel
from ...disruption.rebalance.spread_rows import add_final_spread_rows
from ...packing.priced_model import NEW_NODES_TIER
from ..provision.master import add_purchase_rows, relax_daemon_pod_rules

if TYPE_CHECKING:
    from ....models.progress import ProgressListener
    from ....solver.backends.lexicographic import LexicographicResult
    from ....solver.deadline import Deadline
    from ..provision.trial import Counts
    from .round import ConsolidationRequest


class ConsolidationMaster:
    """The master problem of a consolidation.

    Parameters
    ----------
    max_nodes : tuple of int
        The most nodes of each offer that can be useful; more are not modelled.

    Attributes
    ----------
    excluded : list
        The purchases that `search` must not propose.
    """

    def __init__(self, request: ConsolidationRequest, max_nodes: Counts, listener: ProgressListener) -> None:
        self._provisioning = request.provisioning
        expanded = request.provisioning.expand_with_fitting_daemons(max_nodes)
        movers = {pod.key for pod in expanded.snapshot.pods if pod.spec.node_name}
        cluster = relax_daemon_pod_rules(expanded, movers)
        round_ = request.round_on(cluster.snapshot, expanded, listener, paid=False)
        index = round_.cluster.node_index
        self._nodes = tuple(tuple(index[name] for name in names) for names in expanded.nodes)
        optional = frozenset(n for nodes in self._nodes for n in nodes)
        problem = build_problem(round_.cluster, listener, round_.mobility)
        self.problem = replace(problem, optional=optional)
        self.excluded: list[Counts] = []

    def search(self, deadline: Deadline) -> tuple[LexicographicResult, Counts | None]:
        """Find the best purchase that is not excluded, with bounds of the tiers."""
        model = RoundModel(self.problem, replace(self._provisioning.options, prefer="none"))
        add_final_spread_rows(model.context)
        placed = [tiers.scheduled(level) for level in self._provisioning.levels]
        # The model lacks a tier that no variable affects; its value is 0.
        goals = [model.goals.get(name) or Goal(name, "max", Terms(), 0, 0) for name in placed]
        for name in (tiers.PRICE, tiers.MOVES):
            goals.append(model.goals.get(name) or Goal(name, "min", Terms(), 0, 0))
        bought = add_purchase_rows(model.context, self._nodes, self._provisioning.catalogue, self.excluded)
        nodes = Terms()
        for terms in bought:
            nodes.extend(terms)
        goals.append(Goal(NEW_NODES_TIER, "min", nodes, 0, nodes.high))
        result = solve_lexicographic(model.context.model, goals, self._provisioning.options, deadline)
        if result.solution is None:
            return result, None
        return result, tuple(result.value(Goal("", "min", terms, 0, terms.high)) for terms in bought)
