"""One run of the group algorithm in one placement, with a full cycle for each member.

A member that fits a node, possibly by preemption, is assumed there and goes to Permit; others are skipped.
There is no backtracking, and no early exit when too few members remain.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.
To *assume* a member is to place it in the trial state. Permit succeeds once the group has its *quorum* of
`minCount` members. During the run the members are *in flight*: their nominations reserve only a pod slot
(`state.nominations`).

`place_members` yields the members' attempts, `try_placement` turns them into an outcome, and `group_fits`
only answers yes or no.

Source: kube-scheduler 1.36.2 schedule_one_podgroup.go (podGroupSchedulingDefaultAlgorithm).
"""

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterator
from dataclasses import dataclass, replace
from enum import Enum
from typing import TYPE_CHECKING

from ...cycle.cycle import Cycle, find_node, run_post_filter
from ...cycle.runtime import framework_for
from ...definitions.default_plugins import FILTER, PRE_FILTER, PRE_SCORE, SCORE
from ..attempt import assume_on_plugins
from ..placement import Placement, PodGroupInfo
from .variant import BY_PLACEMENT

if TYPE_CHECKING:
    from ...cycle.pdb_tracker import PdbTracker
    from ...state.state import State
    from .variant import V1_36


class Permit(Enum):
    """GangScheduling's verdict after a member is assumed: whether the quorum is reached."""

    SUCCESS = "Success"
    WAIT = "Wait"


class Verdict(Enum):
    """The result of one run of the algorithm for the group."""

    SUCCESS = "Success"
    WAITING = "Waiting"
    UNSCHEDULABLE = "Unschedulable"
    ERROR = "Error"


@dataclass(frozen=True, slots=True, eq=False)
class MemberAttempt:
    """One member in one placement.

    Attributes
    ----------
    cycle : Cycle
        Its outcome is `nominated` if the member needs preemption.
    permit : Permit or None
        None if the member fits nowhere.
    """

    cycle: Cycle
    permit: Permit | None

    @property
    def preempts(self) -> bool:
        """Whether pods have to leave for the member."""
        return self.cycle.outcome == "nominated"


@dataclass(frozen=True, slots=True, eq=False)
class PlacementOutcome(ABC):
    """The known outcome of a group in a placement."""

    placement: Placement
    verdict: Verdict

    @property
    @abstractmethod
    def assignment(self) -> dict[int, int]:
        """The members that were assumed, with their nodes."""

    @property
    def feasible(self) -> bool:
        """Whether the group fits in the placement, now or once its members' victims have left."""
        return self.verdict in (Verdict.SUCCESS, Verdict.WAITING)

    @property
    def error(self) -> str:
        """The group's error; empty for none."""
        return ""


@dataclass(frozen=True, slots=True, eq=False)
class SimulatedOutcome(PlacementOutcome):
    """The outcome of a group in a placement, member by member; `rejection` says why it was not assumed."""

    attempts: tuple[MemberAttempt, ...]
    rejection: str = ""

    @property
    def assignment(self) -> dict[int, int]:
        """The members that were assumed, with their nodes."""
        return {member.cycle.pod: member.cycle.node for member in self.attempts if member.permit is not None}

    @property
    def error(self) -> str:
        """The group's error; empty for none."""
        if self.verdict is not Verdict.ERROR:
            return ""
        return f"failed to schedule other pod from a pod group: {self.attempts[-1].cycle.error}"


@dataclass(frozen=True, slots=True, eq=False)
class CountedOutcome(PlacementOutcome):
    """The outcome of a group in a placement, computed by counting (`EquivalentMembers`)."""

    members: tuple[int, ...]

    @property
    def assignment(self) -> dict[int, int]:
        """The members that would be assumed; their nodes are unknown, and no placement score needs them."""
        return dict.fromkeys(self.members, -1)


def with_members_in_flight(state: "State", info: PodGroupInfo) -> "State":
    """Return a copy of a state in which the group's members are in flight."""
    trial = state.copy()
    trial.set_in_flight((*info.pods, *info.group.deleted))
    return trial


def place_members(
    variant: "V1_36",
    trial: "State",
    info: PodGroupInfo,
    placement: Placement,
    pdb_tracker: "PdbTracker",
    *,
    post_filter: bool,
) -> Iterator[MemberAttempt]:
    """Try the members one after another and assume those that find a node.

    Each attempt is yielded before the member is assumed, so that its reasons can still be read from `trial`.

    Parameters
    ----------
    variant : V1_36
    trial : State
        With the members in flight; changed.
    info : PodGroupInfo
    placement : Placement
    pdb_tracker : PdbTracker
    post_filter : bool
        Whether PostFilter runs.
    """
    cluster = variant.cluster
    n_scheduled = len(info.scheduled)
    pdb_tracker = pdb_tracker.trial()
    # An equivalent pod fails in the same way as long as the state and its nominations are unchanged.
    last_failure: dict[int, tuple[tuple[int, int], Cycle]] = {}  # pod class -> (versions, cycle)
    for i in info.pods:
        cls = cluster.pods[i].cls
        version = (trial.version, trial.nominations_version)
        failed_version, failed_cycle = last_failure.get(cls, (None, None))
        if failed_cycle is not None and failed_version == version and i not in trial.nominated:
            cycle = replace(failed_cycle, pod=i)
        else:
            cycle = _find(variant, trial, info, placement, pdb_tracker, i, post_filter=post_filter)
        if cycle.error or cycle.node < 0:
            yield MemberAttempt(cycle, None)
            if cycle.error:
                return
            if i not in trial.nominated:
                last_failure[cls] = (version, cycle)
            continue
        n_scheduled += 1
        pdb_tracker.count_evictions(cycle.victims)
        reported = cycle
        if placement.allocations and n_scheduled == len(info.scheduled) + 1:  # the first member binds them
            reported = replace(cycle, allocations={**placement.allocations, **cycle.allocations})
        yield MemberAttempt(reported, Permit.SUCCESS if n_scheduled >= info.group.quorum else Permit.WAIT)
        for j in nominees_displaced_by(trial, cycle):
            trial.withdraw_nomination(j)
        trial.place(i, cycle.node, cycle.allocations)


def _find(
    variant: "V1_36",
    trial: "State",
    info: PodGroupInfo,
    placement: Placement,
    pdb_tracker: "PdbTracker",
    i: int,
    *,
    post_filter: bool,
) -> Cycle:
    """Find a node for a member, by preemption if PostFilter runs."""
    framework = framework_for(variant.cluster, i)
    cycle = find_node(framework, trial, i, placement.nodes)
    if post_filter and cycle.outcome != "bound" and not cycle.error:
        ineligible = variant.why_members_cannot_preempt(info) if placement.nodes.all() else BY_PLACEMENT
        run_post_filter(framework, trial, cycle, pdb_tracker, ineligible=ineligible)
        if cycle.outcome == "nominated":
            cycle.allocations = framework.reserve(trial, i, cycle.node)
    return cycle


def nominees_displaced_by(state: "State", cycle: Cycle, in_flight: Collection[int] = ()) -> list[int]:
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


def try_placement(
    variant: "V1_36",
    trial: "State",
    info: PodGroupInfo,
    placement: Placement,
    pdb_tracker: "PdbTracker",
    *,
    post_filter: bool,
) -> SimulatedOutcome:
    """Run the algorithm in a placement, and return its outcome; assumed members are taken back."""
    with assume_on_plugins(variant, trial, info, placement) as rejection:
        if rejection:
            return SimulatedOutcome(placement, Verdict.UNSCHEDULABLE, (), rejection)
        attempts = tuple(place_members(variant, trial, info, placement, pdb_tracker, post_filter=post_filter))
        for member in reversed(attempts):
            if member.permit is not None:
                trial.take_back(member.cycle.pod)
    verdict = Verdict.UNSCHEDULABLE
    preempts = False
    for member in attempts:
        preempts |= member.preempts
        if member.cycle.error:
            verdict = Verdict.ERROR
        elif member.permit is Permit.SUCCESS:
            verdict = Verdict.WAITING if preempts else Verdict.SUCCESS
    return SimulatedOutcome(placement, verdict, attempts)


def group_fits(
    variant: "V1_36",
    trial: "State",
    info: PodGroupInfo,
    placement: Placement,
    pdb_tracker: "PdbTracker",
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
    for member in place_members(variant, trial, info, placement, pdb_tracker, post_filter=False):
        n_remaining -= 1
        if member.cycle.error:
            permitted = False
            break
        if member.permit is None:
            if not permitted and len(placed) + n_remaining < missing:
                break
            continue
        permitted |= member.permit is Permit.SUCCESS
        if permitted and error_free:
            break  # the member is not assumed yet
        placed.append(member.cycle.pod)
    for i in reversed(placed):
        trial.take_back(i)
    return permitted


def group_cannot_end_in_error(variant: "V1_36", trial: "State", info: PodGroupInfo) -> bool:
    """Whether no member's cycle can end in an error, wherever pods are."""
    return trial.claims is None and all(
        cannot_end_in_error(variant, trial, pods[0]) for pods in info.pod_sets
    )


def cannot_end_in_error(variant: "V1_36", trial: "State", i: int) -> bool:
    """Whether no cycle of pod i can end in an error in any state, apart from device errors.

    The other sources of errors are a node affinity that does not parse, a plugin whose PreFilter or PreScore
    is disabled although it needs that state, and Reserve or PreBind.
    """
    framework, affinity = framework_for(variant.cluster, i), variant.cluster.pods[i].pod.spec.affinity
    profile = framework.profile
    return (
        (affinity is None or affinity.node_affinity is None)
        and not profile.missing_state(FILTER, PRE_FILTER)
        and not profile.missing_state(SCORE, PRE_SCORE)
        and framework.binding_error(trial, i) is None
    )
