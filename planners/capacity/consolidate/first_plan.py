"""The first plan of a consolidation: place the pending pods as the cluster autoscaler's estimator does.

It comes before any search, so that even a run that is cut short removes no node that pending pods need.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ....solver.deadline import Deadline, monotonic
from ...disruption.rebalance.final_passes import with_preferences
from ...disruption.rebalance.search import MoveSearch
from ...timetable import at_least_quick, is_quick
from ..provision.estimate import Estimate, Estimator
from ..provision.sample import sample_offers
from .state import PurchasePlan

if TYPE_CHECKING:
    from ...timetable import PlannerTimetable
    from .round import PurchaseRound
    from .state import ConsolidationState

# Building the round after a large purchase and replaying its bindings, as a multiple of `trial_seconds`.
_TRIALS_FOR_PLAN: Final = 1.5


def autoscaler_estimate(state: ConsolidationState, timetable: PlannerTimetable) -> Estimate:
    """Fill the existing nodes, and buy further ones for as long as that leaves time to build their round."""
    provisioning, start = state.provisioning, monotonic()
    if not (provisioning.pending and provisioning.catalogue.offers):
        return Estimate(state.limits.minimum, {}, is_finished=True)
    state.announce_step("autoscaler scale-up (price)")
    plan_seconds = _TRIALS_FOR_PLAN * state.trial_seconds
    deadline = state.deadline.reserving(plan_seconds)
    estimator = Estimator(provisioning, sample_offers(provisioning), state.limits)
    with (at_least_quick(deadline) if is_quick(plan_seconds) else deadline).enforced():
        estimate = estimator.choose_purchase("price")
    if not estimate.is_finished:
        timetable.warn_unless_time_for(monotonic() - start + plan_seconds)
    return estimate


def keep_estimate_if_best(
    state: ConsolidationState, estimate: Estimate, round_: PurchaseRound, timetable: PlannerTimetable
) -> None:
    """Bind the pods to their nodes in an estimate, as far as that is valid in the round of its purchase."""
    search = MoveSearch(round_.problem, state.options, None, state.listener).state
    search.offer_final_state(estimate.node_by_pod, (), at_least_quick(Deadline.after(state.trial_seconds)))
    outcome, seconds = search.incumbent.best, state.preference_seconds
    plan = PurchasePlan(round_, outcome, search.incumbent.valuation)
    if seconds and outcome.moves and plan.costs < state.best.costs:  # first fit stacks replicas on one node
        outcome = with_preferences(round_.problem, outcome, "none", seconds, timetable)
        plan = (
            plan if outcome is plan.outcome else PurchasePlan.of(round_, outcome.moves, has_preferences=True)
        )
    state.keep_if_best(plan)
