"""The outcome of a 1.36 group cycle: for the group, for each member, and as a trace.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack. A
member's *cycle* is its own scheduling cycle in one placement. The group's result can override it: a member
that found a node is still unscheduled if the group fails.

Source: kube-scheduler 1.36.2 schedule_one_podgroup.go (submitPodGroupAlgorithmResult).
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from ...cycle.candidate_cost import Candidate as NodeVictims
from ...cycle.cycle import Cycle, apply, terminate
from ...cycle.preemption import Preemption
from ...definitions.status import Code
from ...state.state import NO_ALLOCATIONS
from ..attempt import replay_members
from ..outcome import GroupCycle, MemberOutcome
from ..placement import PlacementAttempt
from .attempt import (
    nominees_displaced_by,
    with_members_in_flight,
)
from .messages import NOT_PERMITTED, UNSCHEDULABLE, WAITING
from .preemption import PreemptionResult
from .variant import V1_36

if TYPE_CHECKING:
    from ...cycle.pdb_tracker import PdbTracker
    from ...state.state import State


@dataclass(frozen=True, slots=True, eq=False)
class GroupCycleResult(GroupCycle):
    """The outcome of a group's cycle in 1.36.

    `GroupCycle` provides `info`, `attempt`, `error` and `rejection_reason`.

    Attributes
    ----------
    tried : sequence of PlacementAttempt
        One for each placement that was tried, in name order.
    preemption : PreemptionResult or None
        The result of group preemption; None if it was not attempted.
    """

    variant: V1_36
    tried: Sequence[PlacementAttempt] = ()
    preemption: PreemptionResult | None = None

    @property
    def _awaits_victims(self) -> bool:
        return self.preemption.code is Code.SUCCESS if self.preemption else self.rejection_reason == WAITING

    def evictions(self) -> Iterator[tuple[int, int]]:
        """Yield (victim, preemptor) pairs. The group's own victims are attributed to its first member."""
        for member_cycle in self.attempt.cycles:
            yield from ((j, member_cycle.pod) for j in member_cycle.victims)
        yield from ((j, self.info.pods[0]) for j in self._group_victims)

    @property
    def _group_victims(self) -> tuple[int, ...]:
        return () if self.preemption is None else self.preemption.victims

    # -- the members --

    def members(self, state: State, pdb_tracker: PdbTracker) -> Iterator[MemberOutcome]:
        """Yield the outcome for each pod, in the order in which they were tried."""
        group, placement = self.info.group.key, self.attempt.placement.name
        for cycle, message in self._replay(self.attempt, state, pdb_tracker):
            final, group_message = self._final_outcome(cycle)
            yield MemberOutcome(final, group_message or message, group, placement, bool(group_message))
        for i in self.info.pods[len(self.attempt.cycles) :]:
            yield MemberOutcome(
                self._untried(i), self.rejection_reason, group, placement, has_group_message=True
            )

    def outcomes(self) -> Sequence[Cycle]:
        """Return each member's outcome, in the order in which they were tried."""
        cycles = [self._final_outcome(member)[0] for member in self.attempt.cycles]
        return [*cycles, *(self._untried(i) for i in self.info.pods[len(cycles) :])]

    def _replay(
        self, attempt: PlacementAttempt, state: State, pdb_tracker: PdbTracker
    ) -> Iterator[tuple[Cycle, str]]:
        return replay_members(self.variant, with_members_in_flight(state, self.info), attempt, pdb_tracker)

    def _final_outcome(self, member_cycle: Cycle) -> tuple[Cycle, str]:
        """Return a member's final outcome, and the group's message; empty if the member keeps its own."""
        if self.error:
            return self._after_error(member_cycle)
        if member_cycle.node < 0 or self.placed:
            return member_cycle, ""
        if not self._awaits_victims:
            unscheduled = replace(member_cycle, outcome="unschedulable", node=-1, keeps_nomination=False)
            return replace(unscheduled, allocations=NO_ALLOCATIONS), NOT_PERMITTED
        waiting = replace(member_cycle, outcome="nominated", allocations=NO_ALLOCATIONS)
        if member_cycle.outcome == "nominated":
            return waiting, ""
        # The member fits without victims, and waits on its node for those of the other members.
        no_victims = Preemption(NodeVictims(member_cycle.node, (), 0))
        return replace(waiting, preemption=no_victims), self.rejection_reason

    def _untried(self, i: int) -> Cycle:
        """Return the cycle of a member that was not tried; it keeps its nomination except after an error."""
        error = self.rejection_reason if self.error else ""
        return Cycle(i, error=error, keeps_nomination=not self.error)

    def apply_to(self, state: State, pdb_tracker: PdbTracker) -> Mapping[int, Sequence[int]]:
        """Apply the outcome; victims terminate even if the group is not placed after all.

        Return the pods that lost a nomination, by the member that displaced them. A displaced member ends
        without a nomination even if its own cycle gave it one, because upstream writes the loss last.
        """
        cleared: dict[int, Sequence[int]] = {}
        for member_cycle in self.attempt.cycles:
            if member_cycle.outcome == "nominated":
                lost = nominees_displaced_by(state, member_cycle, self.info.pods)
                cleared[member_cycle.pod] = lost
                for j in lost:
                    state.withdraw_nomination(j)
        terminate(state, dict.fromkeys(j for j, _ in self.evictions()), pdb_tracker)
        for member_cycle in self.outcomes():
            apply(state, member_cycle, pdb_tracker)  # it displaces no pod: its victims terminate already
        for displaced in cleared.values():
            for j in displaced:
                state.withdraw_nomination(j)
        return cleared

    # -- the group's entry in a trace --

    def document(self, state: State, pdb_tracker: PdbTracker) -> dict[str, Any] | None:
        """Describe every placement that was tried, with the members' nodes in it."""
        cluster = self.variant.cluster
        # Members that preempt one by one wait on nodes of the chosen placement. Group preemption has none.
        is_chosen = self.placed or (self._awaits_victims and self.preemption is None)
        placements = self._placements(state, pdb_tracker) if self.variant.generates_placements else []
        document = self._summary(
            placements, is_chosen=is_chosen and bool(placements), is_waiting=self._awaits_victims
        )
        if self.preemption is not None:
            document["preemption"] = {
                "code": self.preemption.code.text,
                **({"message": self.preemption.message} if self.preemption.message else {}),
                "tries": self.preemption.tries,
            }
        return {**document, "victims": [cluster.pods[j].key for j in self._group_victims]}

    def _placements(self, state: State, pdb_tracker: PdbTracker) -> list[dict[str, Any]]:
        """Return each placement's trace entry, with scores if several were feasible."""
        documents = {attempt: self._with_members(attempt, state, pdb_tracker) for attempt in self.tried}
        feasible = [attempt for attempt in self.tried if attempt.feasible]
        if len(feasible) > 1 and not self.error:
            for attempt, scores in zip(
                feasible, self.variant.scores(state, self.info, feasible), strict=True
            ):
                documents[attempt] |= {"scores": scores, "total": sum(scores.values())}
        return list(documents.values())

    def _with_members(
        self, attempt: PlacementAttempt, state: State, pdb_tracker: PdbTracker
    ) -> dict[str, Any]:
        """Describe an attempt, with each member's message and Permit's verdict on it."""
        replayed = list(self._replay(attempt, state, pdb_tracker))
        document = self._describe_attempt(attempt, [cycle for cycle, _ in replayed])
        n_scheduled = len(self.info.scheduled)
        for member, (cycle, message) in zip(document["members"], replayed, strict=True):
            if cycle.node >= 0:
                n_scheduled += 1
                member["permit"] = "Success" if n_scheduled >= self.info.group.quorum else "Wait"
            if cycle.outcome == "nominated":
                member["requiresPreemption"] = True
            if message:
                member["message"] = message
        if not attempt.feasible:
            document["message"] = attempt.rejection_reason if attempt.error else UNSCHEDULABLE
        return document
