"""The group cycle of 1.36: generate and try all placements, then bind in the best one or preempt.

Equivalent members are counted (`equivalent_members`), and only the placement whose per-member outcomes matter
is simulated in full.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.
`variant` holds 1.36's plugins and feature gates.

There are two kinds of preemption. With the gate WorkloadAwarePreemption, the group preempts as one after all
placements have failed (`_preempt`). Without it, each member may look for its own victims while a placement is
tried, unless the group has topology keys.

Source: kube-scheduler 1.36.2 schedule_one_podgroup.go (podGroupSchedulingPlacementAlgorithm, podGroupCycle).
"""

from typing import TYPE_CHECKING

import numpy as np

from ...definitions.status import Code, Status
from ..placement import Placement, PodGroupInfo
from ..variants import Candidate
from .attempt import (
    CountedOutcome,
    PlacementOutcome,
    SimulatedOutcome,
    Verdict,
    try_placement,
    with_members_in_flight,
)
from .equivalent_members import EquivalentMembers
from .messages import WAITING, no_placement_message
from .outcome import GroupCycleResult, GroupResult
from .preemption import find_victims

if TYPE_CHECKING:
    from ...cycle.pdb_tracker import PdbTracker
    from ...state.state import State
    from .variant import V1_36


def try_group(
    variant: "V1_36", state: "State", info: PodGroupInfo, pdb_tracker: "PdbTracker"
) -> GroupCycleResult:
    """Try to place a group of which at least one member is to be placed; changes nothing."""
    placements = variant.generate(state, info, np.ones(variant.cluster.n_nodes, dtype=np.bool_))
    if isinstance(placements, Status):
        if placements.code is Code.ERROR:
            return GroupCycleResult(
                variant=variant,
                info=info,
                rejection_reason=placements.message,
                error=True,
                result=GroupResult.ERROR,
            )
        return _preempt(variant, state, info, pdb_tracker, placements.message, outcomes=(), chosen=None)
    # `trial` differs from `state` only in that the members have left the queue, so that their nominations
    # reserve no resources. Filtering needs that; scoring does not, and `find_victims` makes its own copy.
    trial = with_members_in_flight(state, info)
    # Counting ignores preemption. It also saves nothing for one placement, which is simulated in any case.
    members_may_preempt = not variant.why_members_cannot_preempt(info)
    # It finds no nodes, which a custom plugin may read.
    may_count = len(placements) > 1 and not (members_may_preempt or variant.custom_plugins)
    equivalent = EquivalentMembers.of(variant, trial, info) if may_count else None
    outcomes: list[PlacementOutcome] = []
    for placement in placements:
        outcome = _count(equivalent, trial, info, placement) or try_placement(
            variant, trial, info, placement, pdb_tracker, post_filter=True
        )
        outcomes.append(outcome)
        if isinstance(outcome, SimulatedOutcome) and outcome.verdict is Verdict.ERROR:
            return GroupCycleResult(
                variant=variant,
                info=info,
                rejection_reason=outcome.error,
                error=True,
                result=GroupResult.ERROR,
                placement_outcomes=tuple(outcomes),
                chosen=outcome,
            )
    feasible = [outcome for outcome in outcomes if outcome.feasible]
    variant.placement_counts.update(generated=len(placements), feasible=len(feasible))

    def simulated(outcome: PlacementOutcome) -> SimulatedOutcome:
        if isinstance(outcome, SimulatedOutcome):
            return outcome
        return try_placement(variant, trial, info, outcome.placement, pdb_tracker, post_filter=True)

    if not feasible:
        first = simulated(outcomes[0])  # the members report why they failed in the first placement
        rejection_reason = no_placement_message(variant, len(placements))
        if first.rejection:
            rejection_reason += f", first placement status: {first.rejection}"
        return _preempt(variant, state, info, pdb_tracker, rejection_reason, tuple(outcomes), first)
    candidates = [Candidate(outcome.placement, outcome.assignment) for outcome in feasible]
    best = variant.choose(state, info, candidates)
    chosen = simulated(feasible[candidates.index(best)])
    awaits_victims = chosen.verdict is Verdict.WAITING
    return GroupCycleResult(
        variant=variant,
        info=info,
        rejection_reason=WAITING if awaits_victims else "",
        error=False,
        result=GroupResult.WAITING if awaits_victims else GroupResult.SCHEDULED,
        placement_outcomes=tuple(outcomes),
        chosen=chosen,
    )


def _count(
    equivalent: EquivalentMembers | None, trial: "State", info: PodGroupInfo, placement: Placement
) -> CountedOutcome | None:
    """Count the members that find a node in a placement; None if they have to be tried."""
    n_fitting = None if equivalent is None else equivalent.count(trial, placement.nodes)
    if equivalent is None or n_fitting is None:
        return None
    verdict = Verdict.SUCCESS if equivalent.enough(n_fitting) else Verdict.UNSCHEDULABLE
    return CountedOutcome(placement, verdict, info.pods[:n_fitting])


def _preempt(
    variant: "V1_36",
    state: "State",
    info: PodGroupInfo,
    pdb_tracker: "PdbTracker",
    rejection_reason: str,
    outcomes: tuple[PlacementOutcome, ...],
    chosen: SimulatedOutcome | None,
) -> GroupCycleResult:
    """Return the outcome of a group that fits no placement, after group preemption if that is enabled."""
    preemption = find_victims(variant, state, info, pdb_tracker) if variant.preempts_as_one else None
    result = GroupResult.UNSCHEDULABLE
    if preemption is not None and preemption.code is Code.SUCCESS:
        result = GroupResult.WAITING
    elif preemption is not None and preemption.code is Code.ERROR:
        result = GroupResult.ERROR
        rejection_reason = preemption.message
    elif preemption is not None:
        rejection_reason = f"{rejection_reason}, {preemption.message}"
    return GroupCycleResult(
        variant=variant,
        info=info,
        rejection_reason=rejection_reason,
        error=result is GroupResult.ERROR,
        result=result,
        placement_outcomes=outcomes,
        chosen=chosen,
        preemption=preemption,
    )
