"""Summarise a round as numbers, which the exporter publishes as metrics (docs/report.md)."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ..framework.build import build_cluster
from ..framework.state.state import State
from ..outcomes.free_nodes import free_nodes
from ..outcomes.measures.fragmentation import fragmentation
from ..runtime.deadline import Deadline
from ..solver.api import solve_both
from .rebalance.api import rebalance
from .rebalance.round import MoveRequest

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..models.plan import Plan
    from ..models.snapshot import Snapshot
    from ..outcomes.free_nodes import FreeNodes
    from ..solver.options import SolveOptions


class SchedulerMeasures(NamedTuple):
    """One scheduler's result in the round, in pods."""

    placed: int
    evictions: int
    violations: int


class RoundMeasures(NamedTuple):
    """The metrics of one round.

    Attributes
    ----------
    pending : int
        The number of pods in the active queue.
    schedulers : mapping
        The results of `optimal` and `greedy`.
    gaps : mapping
        For each tier, the distance between its value and its bound; 0 if it is proven.
    proven : bool
        Whether every tier is proven.
    fragmentation : mapping
        For each resource, the share of the current free capacity that the workload cannot use.
    nodes : FreeNodes
        The numbers of empty nodes, and of further nodes that could be emptied.
    interrupted : bool
        Whether Ctrl-C ended the search early.
    admitted_by_moves : int
        The extra pods that `rebalance --goal admit` places, compared with a kube-scheduler that evicts none.
    conditions : int
        The number of unmodelled rules that could change the best plan.
    """

    pending: int
    schedulers: Mapping[str, SchedulerMeasures]
    gaps: Mapping[str, int]
    proven: bool
    fragmentation: Mapping[str, float]
    nodes: FreeNodes
    interrupted: bool = False
    admitted_by_moves: int = 0
    conditions: int = 0


def measured(snapshot: Snapshot, options: SolveOptions) -> RoundMeasures:
    """Solve a round with both schedulers and measure it.

    Raises
    ------
    KubestowError
        As `api.solve`.
    """
    deadline = Deadline.after(options.time_limit)
    optimal, greedy = solve_both(snapshot, options)
    cluster = build_cluster(snapshot)
    admitted, interrupted = 0, optimal.stats.interrupted
    if len(optimal.bindings) < len(cluster.pending) and not interrupted:
        # Rebalancing gets the rest of the time, but at least a quarter of the limit.
        remaining_options = replace(options, time_limit=max(deadline.remaining, options.time_limit / 4))
        moved = rebalance(snapshot, MoveRequest(goal="admit"), remaining_options)
        interrupted = moved.stats.interrupted
        if moved.optimal.moves:
            admitted = max(0, len(moved.optimal.bindings) - len(moved.heuristic.bindings))
    return RoundMeasures(
        pending=len(cluster.pending),
        schedulers={plan.scheduler: _scheduler_measures(plan) for plan in (optimal, greedy)},
        gaps={t.name: abs(t.value - t.bound) for t in optimal.tiers if t.bound is not None},
        proven=optimal.status == "OPTIMAL",
        fragmentation=fragmentation(cluster, State.initial(cluster)),
        nodes=free_nodes(snapshot),
        interrupted=interrupted,
        admitted_by_moves=admitted,
        conditions=len(optimal.conditions),
    )


def _scheduler_measures(plan: Plan) -> SchedulerMeasures:
    return SchedulerMeasures(
        placed=len(plan.placed()),
        evictions=len(plan.evictions),
        violations=sum(bool(eviction.violates) for eviction in plan.evictions),
    )
