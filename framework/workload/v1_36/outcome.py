"""The outcome of a 1.36 group cycle: for the group, for each member, and as a trace.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack. A
member's *attempt* is its own scheduling cycle in one placement. The group's result can override it: a member
that found a node is still unscheduled if the group fails.

Source: kube-scheduler 1.36.2 schedule_one_podgroup.go (submitPodGroupAlgorithmResult).
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from typing import TYPE_CHECKING, Any

from ...cycle.candidate_cost import Candidate as NodeVictims
from ...cycle.cycle import Cycle, fill_in_details
from ...cycle.preemption import Preemption
from ...cycle.runtime import framework_for
from ...state.state import NO_ALLOCATIONS
from ..attempt import assume_on_plugins
from ..outcome import GroupCycle, MemberOutcome
from ..variants import Candidate
from .attempt import (
    MemberAttempt,
    PlacementOutcome,
    SimulatedOutcome,
    nominees_displaced_by,
    place_members,
    with_members_in_flight,
)
from .messages import NOT_PERMITTED, UNSCHEDULABLE
from .preemption import PreemptionResult
from .variant import V1_36

if TYPE_CHECKING:
    from ...cycle.filter_result import FilterResult
    from ...cycle.pdb_tracker import PdbTracker
    from ...state.state import State


class GroupResult(Enum):
    """The outcome of a cycle for the group."""

    SCHEDULED = "scheduled"
    WAITING = "waitingOnPreemption"
    UNSCHEDULABLE = "unschedulable"
    ERROR = "error"


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class GroupCycleResult(GroupCycle):
    """The outcome of a group's cycle in 1.36.

    `GroupCycle` provides `info`, `error`, `rejection_reason` and `member_outcome`.

    Attributes
    ----------
    result : GroupResult
    placement_outcomes : tuple of PlacementOutcome
        One for each placement that was tried, in name order.
    chosen : SimulatedOutcome or None
        The attempt that applies to the members: the first one if no placement is feasible, None if there was
        none.
    preemption : PreemptionResult or None
        The result of group preemption; None if it was not attempted.
    """

    variant: V1_36
    result: GroupResult
    placement_outcomes: tuple[PlacementOutcome, ...] = ()
    chosen: SimulatedOutcome | None = None
    preemption: PreemptionResult | None = None

    @property
    def placement(self) -> str | None:
        """The name of the attempt's placement."""
        return None if self.chosen is None else self.chosen.placement.name

    def evictions(self) -> Iterator[tuple[int, int]]:
        """Yield (victim, preemptor) pairs. The group's own victims are attributed to its first member."""
        for attempt in self._attempts:
            yield from ((j, attempt.cycle.pod) for j in attempt.cycle.victims)
        yield from ((j, self.info.pods[0]) for j in self._group_victims)

    @property
    def _attempts(self) -> tuple[MemberAttempt, ...]:
        return () if self.chosen is None else self.chosen.attempts

    @property
    def _group_victims(self) -> tuple[int, ...]:
        return () if self.preemption is None else self.preemption.victims

    # -- the members --

    def members(self, state: "State", pdb_tracker: "PdbTracker") -> Iterator[MemberOutcome]:
        """Yield the outcome for each pod, in the order in which they were tried."""
        n_tried = 0
        for attempt, message in self._replay(self.chosen, state, pdb_tracker):
            n_tried += 1
            final, group_message = self._final_outcome(attempt)
            yield self.member_outcome(final, group_message or message, has_group_message=bool(group_message))
        for i in self.info.pods[n_tried:]:
            final = self._untried(i)
            yield self.member_outcome(final, self.rejection_reason, has_group_message=True)

    def outcomes(self) -> Sequence[Cycle]:
        """Return each member's outcome, in the order in which they were tried."""
        cycles = [self._final_outcome(member)[0] for member in self._attempts]
        return [*cycles, *(self._untried(i) for i in self.info.pods[len(cycles) :])]

    def _replay(
        self, outcome: PlacementOutcome | None, state: "State", pdb_tracker: "PdbTracker"
    ) -> Iterator[tuple[MemberAttempt, str]]:
        """Walk through a placement again, reading each member's message while its reasons still hold.

        Members with the same rejection share their filter result and message.
        """
        if outcome is None:
            return
        messages: dict[FilterResult, str] = {}
        cluster, trial = self.variant.cluster, with_members_in_flight(state, self.info)
        with assume_on_plugins(self.variant, trial, self.info, outcome.placement) as rejection:
            if rejection:
                return
            for attempt in place_members(
                self.variant, trial, self.info, outcome.placement, pdb_tracker, post_filter=True
            ):
                fill_in_details(framework_for(cluster, attempt.cycle.pod), trial, attempt.cycle)
                result = attempt.cycle.result
                rejected = attempt.cycle.node < 0
                if result is None or not rejected:
                    yield attempt, attempt.cycle.message(cluster.n_nodes)
                    continue
                if result not in messages:
                    messages[result] = attempt.cycle.message(cluster.n_nodes)
                yield attempt, messages[result]

    def _final_outcome(self, attempt: MemberAttempt) -> tuple[Cycle, str]:
        """Return a member's final outcome, and the group's message; empty if the member keeps its own."""
        member_cycle = attempt.cycle
        if self.result is GroupResult.ERROR:
            text = member_cycle.error or self.rejection_reason
            failed = replace(
                member_cycle, outcome="unschedulable", node=-1, error=text, keeps_nomination=False
            )
            if member_cycle.error:  # this member caused the error
                return failed, ""
            return failed, self.rejection_reason
        found_no_node = attempt.permit is None  # only a member with a node reaches Permit
        if found_no_node or self.result is GroupResult.SCHEDULED:
            return member_cycle, ""
        if self.result is GroupResult.UNSCHEDULABLE:
            unscheduled = replace(member_cycle, outcome="unschedulable", node=-1, keeps_nomination=False)
            return replace(unscheduled, allocations=NO_ALLOCATIONS), NOT_PERMITTED
        waiting = replace(member_cycle, outcome="nominated", allocations=NO_ALLOCATIONS)
        if attempt.preempts:
            return waiting, ""
        # The member fits without victims, and waits on its node for those of the other members.
        no_victims = Preemption(NodeVictims(member_cycle.node, (), 0))
        return replace(waiting, preemption=no_victims), self.rejection_reason

    def _untried(self, i: int) -> Cycle:
        """Return the cycle of a member that was not tried; it keeps its nomination except after an error."""
        error = self.rejection_reason if self.error else ""
        return Cycle(i, error=error, keeps_nomination=not self.error)

    def apply_to(self, state: "State", pdb_tracker: "PdbTracker") -> Mapping[int, Sequence[int]]:
        """Apply the outcome; victims terminate even if the group is not placed after all.

        Return the pods that lost a nomination, by the member that displaced them. A displaced member ends
        without a nomination even if its own cycle gave it one, because upstream writes the loss last.
        """
        cleared: dict[int, Sequence[int]] = {}
        for attempt in self._attempts:
            if attempt.preempts:
                lost = nominees_displaced_by(state, attempt.cycle, self.info.pods)
                cleared[attempt.cycle.pod] = lost
                for j in lost:
                    state.withdraw_nomination(j)
        newly_evicted = dict.fromkeys(j for j, _ in self.evictions() if not state.terminating[j])
        for j in newly_evicted:
            state.mark_terminating(j)
        # Victims that protect their PDBs (KEP-4664) go through the Eviction API, which charges them at once.
        # The others are charged at the end of the pass.
        pdb_tracker.charge(
            j for j in newly_evicted if state.cluster.pods[j].min_priority_to_violate_pdb is not None
        )
        for member_cycle in self.outcomes():
            if member_cycle.outcome == "bound":
                state.withdraw_nomination(member_cycle.pod)
                state.place(member_cycle.pod, member_cycle.node, member_cycle.allocations)
            elif member_cycle.outcome == "nominated":
                state.nominate(member_cycle.pod, member_cycle.node)
            elif not member_cycle.keeps_nomination:
                state.withdraw_nomination(member_cycle.pod)
            if member_cycle.deallocated:
                state.deallocate(member_cycle.deallocated)
        for displaced in cleared.values():
            for j in displaced:
                state.withdraw_nomination(j)
        return cleared

    # -- the group's entry in a trace --

    def document(self, state: "State", pdb_tracker: "PdbTracker") -> dict[str, Any] | None:
        """Describe every placement that was tried, with the members' nodes in it."""
        cluster = self.variant.cluster
        # Members that preempt one by one wait on nodes of the chosen placement. Group preemption has none.
        members_preempt = self.result is GroupResult.WAITING and self.preemption is None
        placed = self.result is GroupResult.SCHEDULED or members_preempt
        has_placements = self.variant.generates_placements
        document: dict[str, Any] = {
            "podGroup": self.info.group.key,
            "pods": [cluster.pods[i].key for i in self.info.pods],
            "placements": self._placements(state, pdb_tracker) if has_placements else [],
            "placement": self.placement if placed and has_placements else None,
            "result": self.result.value,
        }
        if self.result is not GroupResult.SCHEDULED:
            document["reason"] = "SchedulerError" if self.error else "Unschedulable"
            document["message"] = self.rejection_reason
        if self.preemption is not None:
            document["preemption"] = {
                "code": self.preemption.code.text,
                **({"message": self.preemption.message} if self.preemption.message else {}),
                "tries": self.preemption.tries,
            }
        return {**document, "victims": [cluster.pods[j].key for j in self._group_victims]}

    def _placements(self, state: "State", pdb_tracker: "PdbTracker") -> list[dict[str, Any]]:
        """Return each placement's trace entry, with scores if several were feasible."""
        cluster, names = self.variant.cluster, self.variant.cluster.node_names
        documents: list[dict[str, Any]] = []
        for outcome in self.placement_outcomes:
            inside = [
                name for name, is_inside in zip(names, outcome.placement.nodes, strict=True) if is_inside
            ]
            document: dict[str, Any] = {
                "name": outcome.placement.name,
                "nodes": inside,
                "status": outcome.verdict.value,
                "members": [
                    _member(cluster.pods[attempt.cycle.pod].key, names, attempt, message)
                    for attempt, message in self._replay(outcome, state, pdb_tracker)
                ],
            }
            if not outcome.feasible:
                document["message"] = outcome.error or UNSCHEDULABLE
            documents.append(document)
        feasible = [k for k, outcome in enumerate(self.placement_outcomes) if outcome.feasible]
        if len(feasible) > 1 and not self.error:
            candidates = [
                Candidate(self.placement_outcomes[k].placement, self.placement_outcomes[k].assignment)
                for k in feasible
            ]
            scored = self.variant.scores(state, self.info, candidates)
            for k, scores in zip(feasible, scored, strict=True):
                documents[k] |= {"scores": scores, "total": sum(scores.values())}
        return documents


def _member(pod: str, names: Sequence[str], attempt: MemberAttempt, message: str) -> dict[str, Any]:
    member_cycle = attempt.cycle
    document: dict[str, Any] = {
        "pod": pod,
        "node": names[member_cycle.node] if member_cycle.node >= 0 else None,
    }
    if attempt.permit is not None:
        document["permit"] = attempt.permit.value
    if attempt.preempts:
        document["requiresPreemption"] = True
    return {**document, **({"message": message} if message else {})}
