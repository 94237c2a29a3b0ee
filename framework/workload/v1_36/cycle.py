"""The group cycle of 1.36: generate and try all placements, then bind in the best one or preempt.

Where possible, members are counted (`member_counts`), and only the placement whose per-member outcomes matter
is simulated in full.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.
`variant` holds 1.36's plugins and feature gates.

There are two kinds of preemption. With the gate WorkloadAwarePreemption, the group preempts as one after all
placements have failed (`_preempt`). Without it, each member may look for its own victims while a placement is
tried, unless the group has topology keys.

Source: kube-scheduler 1.36.2 schedule_one_podgroup.go (podGroupSchedulingPlacementAlgorithm, podGroupCycle).
"""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from ...cycle.cycle import Cycle
from ...definitions.status import Code, Status
from ..attempt import try_placement
from ..member_counts import counted_attempts
from ..placement import PlacementAttempt, PodGroupInfo
from .attempt import with_members_in_flight
from .messages import UNSCHEDULABLE, WAITING
from .outcome import GroupCycleResult
from .preemption import find_victims

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...cycle.pdb_tracker import PdbTracker
    from ...state.state import State
    from .variant import V1_36


def try_group(variant: V1_36, state: State, info: PodGroupInfo, pdb_tracker: PdbTracker) -> GroupCycleResult:
    """Try to place a group of which at least one member is to be placed; changes nothing."""
    placements = variant.generate(state, info, np.ones(variant.cluster.n_nodes, dtype=np.bool_))
    if isinstance(placements, Status):
        is_error = placements.code is Code.ERROR
        failed = GroupCycleResult(variant, PlacementAttempt(info), placements.message, is_error)
        return failed if is_error else _preempt(failed, state, pdb_tracker)
    # `trial` differs from `state` only in that the members have left the queue, so that their nominations
    # reserve no resources. Filtering needs that; scoring does not, and `find_victims` makes its own copy.
    trial = with_members_in_flight(state, info)
    counted: Sequence[PlacementAttempt | None] = [None] * len(placements)
    if variant.why_members_cannot_preempt(info):  # counting ignores preemption
        counted = counted_attempts(variant, trial, info, placements)
    outcomes: list[PlacementAttempt] = []
    for placement, stand_in in zip(placements, counted, strict=True):
        outcome = stand_in or try_placement(variant, trial, info, placement, pdb_tracker)
        outcomes.append(outcome)
        if outcome.error:
            return GroupCycleResult(variant, outcome, outcome.rejection_reason, error=True, tried=outcomes)
    feasible = [outcome for outcome in outcomes if outcome.feasible]
    variant.placement_counts.update(generated=len(placements), feasible=len(feasible))
    chosen = variant.choose(state, info, feasible) if feasible else outcomes[0]
    if chosen in counted:
        if feasible or any(i in state.nominated for i in info.pods):
            chosen = try_placement(variant, trial, info, chosen.placement, pdb_tracker)
        else:  # a group with several placements cannot preempt, and messages come from a replay
            chosen = replace(chosen, cycles=tuple(map(Cycle, info.pods)), rejection_reason=UNSCHEDULABLE)
    if feasible:
        return GroupCycleResult(
            variant, chosen, WAITING if chosen.status == "Waiting" else "", tried=outcomes
        )
    reason = variant.no_placement_message(info, len(placements), UNSCHEDULABLE)
    if not chosen.cycles:  # a plugin has rejected the placement
        reason += f", first placement status: {chosen.rejection_reason}"
    return _preempt(GroupCycleResult(variant, chosen, reason, tried=outcomes), state, pdb_tracker)


def _preempt(failed: GroupCycleResult, state: State, pdb_tracker: PdbTracker) -> GroupCycleResult:
    """Return the outcome of a group that fits no placement, after group preemption if that is enabled."""
    if not failed.variant.preempts_as_one:
        return failed
    preemption = find_victims(failed.variant, state, failed.info, pdb_tracker)
    if preemption.code is Code.ERROR:
        failed = replace(failed, rejection_reason=preemption.message, error=True)
    elif preemption.code is not Code.SUCCESS:
        failed = replace(failed, rejection_reason=f"{failed.rejection_reason}, {preemption.message}")
    return replace(failed, preemption=preemption, is_guarded=preemption.is_guarded)
