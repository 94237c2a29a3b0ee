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

from dataclasses import replace
from functools import cache
from typing import TYPE_CHECKING

import numpy as np

from ...cycle.cycle import Cycle
from ...definitions.status import Code, Status
from ..attempt import try_placement
from ..placement import Placement, PlacementAttempt, PodGroupInfo
from .attempt import with_members_in_flight
from .equivalent_members import EquivalentMembers
from .messages import UNSCHEDULABLE, WAITING
from .outcome import GroupCycleResult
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
        is_error = placements.code is Code.ERROR
        failed = GroupCycleResult(variant, PlacementAttempt(info), placements.message, is_error)
        return failed if is_error else _preempt(failed, state, pdb_tracker)
    # `trial` differs from `state` only in that the members have left the queue, so that their nominations
    # reserve no resources. Filtering needs that; scoring does not, and `find_victims` makes its own copy.
    trial = with_members_in_flight(state, info)
    # Counting ignores preemption. It also saves nothing for one placement, which is simulated in any case.
    members_may_preempt = not variant.why_members_cannot_preempt(info)
    # It finds no nodes, which a custom plugin may read.
    may_count = len(placements) > 1 and not (members_may_preempt or variant.custom_plugins)
    equivalent = EquivalentMembers.of(variant, trial, info) if may_count else None
    # The members of a counted attempt. Their nodes are unknown, and no placement score needs them.
    without_nodes = tuple(Cycle(i, outcome="bound") for i in info.pods)
    outcomes: list[PlacementAttempt] = []
    counted: set[Placement] = set()
    counts = [None] * len(placements) if equivalent is None else equivalent.counts(trial, placements)
    why_infeasible = cache(lambda n: variant.why_infeasible(info, len(info.scheduled) + n, remaining=0))
    for placement, n_fitting in zip(placements, counts, strict=True):
        if n_fitting is None:
            outcome = try_placement(variant, trial, info, placement, pdb_tracker)
        else:
            outcome = PlacementAttempt(info, placement, without_nodes[:n_fitting], why_infeasible(n_fitting))
            counted.add(placement)
        outcomes.append(outcome)
        if outcome.error:
            return GroupCycleResult(variant, outcome, outcome.rejection_reason, error=True, tried=outcomes)
    feasible = [outcome for outcome in outcomes if outcome.feasible]
    variant.placement_counts.update(generated=len(placements), feasible=len(feasible))
    chosen = variant.choose(state, info, feasible) if feasible else outcomes[0]
    if chosen.placement in counted:
        chosen = try_placement(variant, trial, info, chosen.placement, pdb_tracker)
    if feasible:
        return GroupCycleResult(
            variant, chosen, WAITING if chosen.status == "Waiting" else "", tried=outcomes
        )
    reason = variant.no_placement_message(info, len(placements), UNSCHEDULABLE)
    if not chosen.cycles:  # a plugin has rejected the placement
        reason += f", first placement status: {chosen.rejection_reason}"
    return _preempt(GroupCycleResult(variant, chosen, reason, tried=outcomes), state, pdb_tracker)


def _preempt(failed: GroupCycleResult, state: "State", pdb_tracker: "PdbTracker") -> GroupCycleResult:
    """Return the outcome of a group that fits no placement, after group preemption if that is enabled."""
    if not failed.variant.preempts_as_one:
        return failed
    preemption = find_victims(failed.variant, state, failed.info, pdb_tracker)
    if preemption.code is Code.ERROR:
        failed = replace(failed, rejection_reason=preemption.message, error=True)
    elif preemption.code is not Code.SUCCESS:
        failed = replace(failed, rejection_reason=f"{failed.rejection_reason}, {preemption.message}")
    return replace(failed, preemption=preemption, is_guarded=preemption.is_guarded)
