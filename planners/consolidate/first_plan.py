"""The first plan of a consolidation: place the pending pods as the cluster autoscaler's estimator does.

It comes before any search, so that even a run that is cut short fills the empty nodes before it removes any.
The estimator ignores gangs, so only the bindings that pass the replay are kept.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...runtime.deadline import Deadline, monotonic
from ...runtime.timetable import at_least_quick, is_quick, pass_seconds, preference_seconds
from ..provision.estimate import Estimate, Estimator
from ..provision.sample import sample_offers
from ..rebalance.final_passes import (
    end_of_plan_without_moves,
    may_miss_final_passes,
    with_preferences,
)
from ..rebalance.search import MoveSearch
from .state import PurchasePlan

if TYPE_CHECKING:
    from ...runtime.timetable import Timetable
    from .round import PurchaseRound
    from .state import ConsolidationState


def autoscaler_estimate(state: ConsolidationState, timetable: Timetable) -> Estimate:
    """Fill the existing nodes, and buy further ones for as long as that leaves time to build their round."""
    provisioning, start = state.provisioning, monotonic()
    if not (provisioning.pending and provisioning.catalogue.offers):
        return Estimate(state.limits.minimum, {}, is_finished=True)
    plan_seconds = pass_seconds(state.trial_seconds)
    deadline = end_of_plan_without_moves(timetable).reserving(plan_seconds)
    estimator = Estimator(provisioning, sample_offers(provisioning), state.limits)
    state.announce_step("autoscaler scale-up (price)")
    with (at_least_quick(deadline) if is_quick(plan_seconds) else deadline).enforced():
        estimate = estimator.choose_purchase("price")
    if not estimate.is_finished:
        timetable.warn_unless_time_for(monotonic() - start + plan_seconds)
    return estimate


def keep_estimate_if_best(
    state: ConsolidationState, estimate: Estimate, round_: PurchaseRound, timetable: Timetable
) -> None:
    """Bind the pods to their nodes in an estimate, as far as that is valid in the round of its purchase."""
    state.announce_step("placing the pending pods")
    search = MoveSearch(round_.problem, state.options, None, state.listener).state
    search.offer_final_state(estimate.node_by_pod, (), at_least_quick(Deadline.after(state.trial_seconds)))
    outcome = search.incumbent.best
    plan = PurchasePlan(round_, outcome, search.incumbent.valuation)
    # First fit stacks the replicas of a workload on one node, and this plan may remain the best.
    if plan.costs < state.best.costs and may_miss_final_passes(round_.problem, outcome, timetable):
        seconds = preference_seconds(timetable.time_limit)
        if (edited := with_preferences(round_.problem, outcome, "none", seconds, timetable)) is not outcome:
            plan = PurchasePlan.of(round_, edited.moves, has_preferences=True)
    state.keep_if_best(plan)
