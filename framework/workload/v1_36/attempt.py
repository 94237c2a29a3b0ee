"""The rules that 1.36 adds to a group's attempt in one placement (`workload.attempt`).

A member that fits a node, possibly by preemption, is assumed there and goes to Permit; others are skipped.
There is no backtracking, and no early exit when too few members remain.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.
To *assume* a member is to place it in the trial state. Permit succeeds once the group has its *quorum* of
`minCount` members. During the run the members are *in flight*: their nominations reserve only a pod slot
(`state.nominations`).

Source: kube-scheduler 1.36.2 schedule_one_podgroup.go (podGroupSchedulingDefaultAlgorithm).
"""

from collections.abc import Collection
from typing import TYPE_CHECKING

from ...cycle.cycle import Cycle
from ...cycle.runtime import framework_for
from ...dra.index import device_index
from ..attempt import place_members
from ..member_kinds import cannot_end_in_error
from ..placement import Placement, PodGroupInfo
from ..variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ...cycle.pdb_tracker import PdbTracker
    from ...state.state import State


def with_members_in_flight(state: State, info: PodGroupInfo) -> State:
    """Return a copy of a state in which the group's members are in flight."""
    trial = state.copy()
    trial.set_in_flight((*info.pods, *info.group.deleted))
    return trial


def nominees_displaced_by(state: State, cycle: Cycle, in_flight: Collection[int] = ()) -> list[int]:
    """Return the lower-priority pods that lose their nomination to a preempting member's node.

    Parameters
    ----------
    state : State
    cycle : Cycle
        The cycle of the preempting member.
    in_flight : collection of int
        The members, if `state` does not mark them as in flight, as in `GroupCycleResult.apply_to`. A pod in
        flight has left the queue, and upstream then sees its nomination as one of priority 0.
    """
    if all(state.terminating[j] for j in cycle.victims):
        return []
    pods, i = state.cluster.pods, cycle.pod
    nominees = (j for j in state.nominations.on(cycle.node) if j != i)
    return [j for j in nominees if (0 if j in in_flight else pods[j].priority) < pods[i].priority]


def group_fits(
    variant: WorkloadCycleVariant,
    trial: State,
    info: PodGroupInfo,
    placement: Placement,
    pdb_tracker: PdbTracker,
    *,
    error_free: bool,
) -> bool:
    """Whether a run without PostFilter succeeds; assumed members are taken back afterwards.

    The run ends as soon as the answer is known: once too few members are left, or once Permit succeeds if no
    member's cycle can end in an error (`error_free`).
    """
    placed: list[int] = []
    permitted = False
    missing = info.group.quorum - len(info.scheduled)
    n_remaining = len(info.pods)
    for cycle in place_members(variant, trial, info, placement, pdb_tracker, post_filter=False):
        n_remaining -= 1
        if cycle.error:
            permitted = False
            break
        if cycle.node < 0:
            if not permitted and len(placed) + n_remaining < missing:
                break
            continue
        permitted |= len(placed) + 1 >= missing
        if permitted and error_free:
            break  # the member is not assumed yet
        placed.append(cycle.pod)
    for i in reversed(placed):
        trial.take_back(i)
    return permitted


def group_cannot_end_in_error(variant: WorkloadCycleVariant, trial: State, info: PodGroupInfo) -> bool:
    """Whether no member's cycle can end in an error, wherever pods are."""
    index = device_index(variant.cluster)
    return all(
        (index is None or not index.requests_devices(i))
        and not framework_for(variant.cluster, i).custom_filters
        and cannot_end_in_error(variant, trial, i)
        for i, *_ in info.pod_sets
    )
