"""The final pass of provisioning: minimise the cost of preferences, also by buying in other zones."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.kubernetes.node import ZONE
from ...outcomes.measures.replicas import workloads
from ...runtime.deadline import Deadline
from ...runtime.timetable import preference_seconds
from .zones import renamed_nodes, with_fewest_exposed

if TYPE_CHECKING:
    from ...models.plan import Exposure
    from .state import PurchaseState
    from .trial import Counts, PurchaseEvaluation


def polish(state: PurchaseState) -> None:
    """Replace the best purchase by an equally good one that exposes fewer workloads, if one is found."""
    provisioning = state.provisioning
    seconds = preference_seconds(provisioning.options.time_limit)
    deadline = Deadline.after(seconds - state.trial_seconds)

    def in_zones(best: PurchaseEvaluation, counts: Counts) -> PurchaseEvaluation | None:
        renamed = renamed_nodes(provisioning, best.counts, counts)
        hint = {pod: renamed.get(node, node) for pod, node in best.plan.placed().items()}
        other = provisioning.evaluate(counts, state.trial_seconds + seconds / 2, hint)
        state.interrupted |= other.plan.stats.interrupted
        if state.interrupted:
            raise KeyboardInterrupt
        needs_more_steering = other.greedy_placed < min(best.greedy_placed, other.placed_by_level)
        return other if other.objective <= best.objective and not needs_more_steering else None

    if state.best.plan.scheduler == "greedy" and state.best.exposure.workloads:
        state.keep_unless_worse(in_zones(state.best, state.best.counts) or state.best)
    cluster = state.problem.cluster
    zones = None
    if (workloads(cluster).workload_of[list(cluster.pending)] >= 0).any():
        zones = {node.metadata.labels.get(ZONE, "") for node in provisioning.snapshot.nodes}
    state.keep_unless_worse(
        with_fewest_exposed(state.best, state.limits, _describe, in_zones, deadline, zones)
    )


def _describe(evaluation: PurchaseEvaluation) -> tuple[Counts, Exposure]:
    return evaluation.counts, evaluation.exposure
