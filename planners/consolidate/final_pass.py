"""The final pass of a consolidation: minimise the cost of preferences, also by buying in other zones."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ...outcomes.measures.replicas import exposure_of
from ...runtime.deadline import Deadline
from ...runtime.timetable import preference_seconds
from ..provision.zones import renamed_nodes, with_fewest_exposed
from ..rebalance.decoding import end_of, passes_replay
from ..rebalance.final_passes import reordered, with_preferences
from .round import PurchaseRound
from .state import PurchasePlan

if TYPE_CHECKING:
    from ...models.plan import Exposure
    from ...runtime.timetable import Timetable
    from ..provision.trial import Counts
    from .state import ConsolidationState


def polished(state: ConsolidationState, timetable: Timetable) -> PurchasePlan:
    """Return the best plan with its preferences applied and its moves in batches, if there is time."""
    seconds = 0.0 if state.interrupted else preference_seconds(state.provisioning.options.time_limit)
    best = _with_preferences(state.best, seconds, timetable)
    if seconds:
        deadline = Deadline.after(seconds - state.trial_seconds)
        with state.until(deadline):  # the search's own deadline may have passed
            best = with_fewest_exposed(
                best, state.limits, _describe, partial(_in_zones, state, seconds, timetable), deadline
            )
    return PurchasePlan(
        best.purchase_round, reordered(best.purchase_round.problem, best.outcome, timetable), best.value
    )


def _with_preferences(plan: PurchasePlan, seconds: float, timetable: Timetable) -> PurchasePlan:
    if plan.has_preferences:
        return plan
    outcome = with_preferences(plan.purchase_round.problem, plan.outcome, "none", seconds, timetable)
    return plan if outcome is plan.outcome else PurchasePlan.of(plan.purchase_round, outcome.moves)


def _describe(plan: PurchasePlan) -> tuple[Counts, Exposure]:
    problem = plan.purchase_round.problem
    end = end_of(problem, plan.outcome)
    return plan.purchase_round.counts, exposure_of(problem.cluster, end, plan.outcome.placed, problem.state)


def _in_zones(
    state: ConsolidationState, seconds: float, timetable: Timetable, plan: PurchasePlan, counts: Counts
) -> PurchasePlan | None:
    """Return a plan's moves on an equivalent purchase, if they are valid and as good there."""
    old, new = plan.purchase_round, PurchaseRound(state.request, counts, state.listener)
    renamed = renamed_nodes(state.provisioning, old.counts, counts)
    moves = [new.renumbered(move, old, renamed) for move in plan.outcome.moves]
    if not passes_replay(new.problem, moves):
        return None
    other = PurchasePlan.of(new, moves)
    return (
        _with_preferences(other, seconds, timetable)
        if other.value.within_limits and other.costs <= plan.costs
        else None
    )
