"""The master problem of consolidation: new nodes, removed nodes and moves in one CP-SAT model.

The model omits the order of moves and the PodDisruptionBudgets along it, so its optimum is only a bound.
`JointModel` checks the purchase that it proposes, by searching for moves on those nodes. A purchase
(`Counts`) is a number of new nodes for each offer.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ....encoders.build import build_problem
from ....encoders.terms import Terms
from ....models import tiers
from ....solver.backends.lexicographic import solve_lexicographic
from ....solver.model.round_model import RoundModel
from ...disruption.rebalance.spread_rows import add_final_spread_rows
from ...packing.priced_model import NEW_NODES_TIER
from ..provision.master import add_purchase_rows, cost_goal, goal_of, purchase_in, relax_daemon_pod_rules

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
        self._provisioning = request.provisioning  # the part of the request that concerns buying nodes
        # The cluster plus `max_nodes` new nodes of each offer, which run their DaemonSet pods.
        expanded = request.provisioning.expand_with_fitting_daemons(max_nodes)
        # The DaemonSet pods of unbought nodes must not restrict other pods, so the spread and affinity rules
        # that involve them are dropped. Which pods may move is not known yet, so all running pods count.
        running_pods = {pod.key for pod in expanded.snapshot.pods if pod.spec.node_name}
        relaxed_snapshot = relax_daemon_pod_rules(expanded, movable_pods=running_pods).snapshot
        # `expanded` still supplies the names of the new nodes. Each costs its price only if it is used.
        round_ = request.round_on(relaxed_snapshot, expanded, listener, prepaid=False)
        index = round_.cluster.node_index
        self._nodes = tuple(tuple(index[name] for name in names) for names in expanded.nodes)
        optional_nodes = frozenset(n for nodes in self._nodes for n in nodes)
        problem = build_problem(round_.cluster, listener, round_.mobility)
        self.problem = replace(problem, optional=optional_nodes)
        self.excluded: list[Counts] = []

    def search(self, deadline: Deadline) -> tuple[LexicographicResult, Counts | None]:
        """Find the best purchase that is not excluded, with bounds of the tiers."""
        model = RoundModel(self.problem, replace(self._provisioning.options, prefer="none"))
        add_final_spread_rows(model.context)
        goals = [goal_of(model, tiers.scheduled(level), "max") for level in self._provisioning.levels]
        goals += [goal_of(model, tiers.PRICE, "min"), goal_of(model, tiers.MOVES, "min")]
        nodes_by_offer = add_purchase_rows(
            model.context, self._nodes, self._provisioning.catalogue, self.excluded
        )
        all_new_nodes = Terms()
        for nodes_of_offer in nodes_by_offer:
            all_new_nodes.extend(nodes_of_offer)
        goals.append(cost_goal(NEW_NODES_TIER, all_new_nodes))
        result = solve_lexicographic(model.context.model, goals, self._provisioning.options, deadline)
        if result.solution is None:
            return result, None
        return result, purchase_in(result, nodes_by_offer)
