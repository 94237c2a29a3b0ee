"""Schedule a pod group or a tree of groups: try the promising placements, and bind its pods in the best one.

Either enough members fit in one placement, or none is placed. This is the group cycle of Kubernetes 1.37, and
of KEP-5732 as it was first proposed (`proposal`).

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack,
and the *variant* is the version of the group algorithm (`variants`). `composite.TreeWalk` finds the
assignment; if there is none, `place_group` tries preemption. `PlacedCycle` holds and reports the outcome.

Sources: KEP-5732, "Scheduling Algorithm Phases"; KEP-6012, "Recursive Scheduling Cycle Execution" and
"Preemption triggering rules"; kube-scheduler schedule_one_podgroup.go (1.37).
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

from ..cycle.candidate_cost import Candidate as NodeVictims
from ..cycle.cycle import Cycle
from ..cycle.preemption import Preemption
from ..definitions import names, rights
from ..definitions.default_plugins import RESERVE
from ..definitions.message import NO_NODES
from ..rules.composites import Composite
from .attempt import assume_on_plugins, replay_members
from .composite import TreeWalk, assume_accepted
from .outcome import GroupCycle, MemberOutcome, kind_field
from .placement import NOWHERE, Assignment, PlacementAttempt, PodGroupInfo
from .preemption import GroupPreemption, GuardedMessage, find_victims
from .variants import NONE_SCHEDULABLE, WorkloadCycleVariant
from .victim_ranking import VictimRanking

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..state.state import State

WAITING = "pod group is waiting for preemption to complete"


@dataclass(frozen=True, slots=True, eq=False)
class PlacedCycle(GroupCycle):
    """The outcome of a group's cycle.

    Attributes
    ----------
    preemption : GroupPreemption or None
        The preemption for the group, if any.
    """

    preemption: GroupPreemption | None = None

    @property
    def constrained(self) -> bool:
        """Whether any group that was tried has a topology constraint."""
        return any(each.info.group.topology_keys for each in _subtree(self.attempt))

    def evictions(self) -> Iterator[tuple[int, int]]:
        """Yield each victim with its preemptor: the member on its node, or else the first member."""
        if self.preemption is not None:
            for i, victims in self.preemption.victims_of.items():
                yield from ((j, i) for j in victims)

    def members(self, state: State, pdb_tracker: PdbTracker) -> Iterator[MemberOutcome]:
        """Yield the outcome for each pod, in the order in which they were tried."""
        return self._members_of(self.attempt, state.copy(), pdb_tracker, ancestor_reason="")

    def _members_of(
        self, attempt: PlacementAttempt, trial: State, pdb_tracker: PdbTracker, ancestor_reason: str
    ) -> Iterator[MemberOutcome]:
        """Replay a subtree in `trial`, and yield its members: those that were tried, then the others."""
        group, placement = attempt.info.group, attempt.placement.name
        in_tree = isinstance(self.info.group, Composite)
        reason = (attempt.rejection_reason or ancestor_reason) if in_tree else ""

        def outcome(cycle: Cycle, message: str, key: str, placement: str) -> MemberOutcome:
            final, group_message = self._final_outcome(cycle, message, reason)
            return MemberOutcome(final, group_message or message, key, placement, bool(group_message))

        if not isinstance(group, Composite):
            for cycle, message in replay_members(self.variant, trial, attempt, pdb_tracker):
                yield outcome(cycle, message, group.key, placement)
            for i in attempt.info.pods[len(attempt.cycles) :]:
                yield outcome(Cycle(i), "", group.key, "" if in_tree else placement)
            return
        if attempt.children:
            with assume_on_plugins(self.variant, trial, attempt.info, attempt.placement):
                for child in attempt.children:  # later ones do not see the members of one that failed
                    yield from self._members_of(child, trial.copy(), pdb_tracker, reason)
                    assume_accepted(self.variant, trial, child)
        untried = group.children[len(attempt.children) :] if group.waiting_reason is None else group.leaves()
        for each in untried:
            yield from (outcome(Cycle(i), "", each.key, "") for i in each.pending if i in attempt.info.pods)

    def outcomes(self) -> Sequence[Cycle]:
        """Return the members' cycles; members placed by preemption are nominated."""
        preemption = self.preemption
        if self.placed:
            attempted = {member_cycle.pod for member_cycle in self.attempt.cycles}
            return [*self.attempt.cycles, *(Cycle(i) for i in self.info.pods if i not in attempted)]
        if preemption is not None:
            return [nominated_member(preemption, Cycle(i)) for i in preemption.assignment]
        return [Cycle(i) for i in self.info.pods]

    def document(self, state: State, pdb_tracker: PdbTracker) -> dict[str, Any] | None:
        """Return the cycle as a JSON object, with the one placement in `attempt` and a tree's groups.

        Return None if the cycle ended at once with an error in the group itself, such as members that differ
        in priority. There is then no attempt to describe.
        """
        if self.info.group.waiting_reason is not None:
            return None
        attempt, is_tree = self.attempt, isinstance(self.info.group, Composite)
        is_described = self.placed if is_tree else attempt.placement is not NOWHERE
        placements = [self._describe_attempt(attempt, attempt.cycles)] if is_described else []
        document = self._summary(placements, is_chosen=self.placed, is_waiting=self.preemption is not None)
        victims = self.preemption.victims if self.preemption else ()
        document["victims"] = [self.variant.cluster.pods[j].key for j in victims]
        if is_tree:
            document["groups"] = [_entry(each) for each in _subtree(attempt)]
        return document

    def _final_outcome(self, cycle: Cycle, message: str, subtree_reason: str) -> tuple[Cycle, str]:
        """Return a member's final outcome, and a group's message; empty if it keeps its own `message`.

        In a tree, `subtree_reason` says why its group or an ancestor failed, if one did.
        """
        if self.error:
            return self._after_error(cycle)
        if self.placed and not subtree_reason:
            return cycle, ""
        if self.preemption is not None and cycle.pod in self.preemption.assignment:
            return nominated_member(self.preemption, cycle), self.rejection_reason
        # Its group failed, so it stays pending even if it found a node.
        unscheduled = replace(cycle, outcome="unschedulable", node=-1)
        return unscheduled, "" if message else subtree_reason or self.rejection_reason


def place_group(
    variant: WorkloadCycleVariant,
    state: State,
    info: PodGroupInfo,
    pdb_tracker: PdbTracker,
    evicted: Collection[int] = (),
) -> PlacedCycle:
    """Try to place a group or a tree; changes nothing.

    Parameters
    ----------
    variant : WorkloadCycleVariant
    state : State
        The state, including the nominated pods to account for.
    info : PodGroupInfo
        At least one member is to be placed.
    pdb_tracker : PdbTracker
        The current state of the PDBs.
    evicted : collection of int
        Members that were placed and evicted.
    """
    if info.group.waiting_reason is not None or not variant.cluster.n_nodes:
        reason = info.group.waiting_reason or NO_NODES
        return PlacedCycle(
            variant, PlacementAttempt(info, rejection_reason=reason, error=True), reason, error=True
        )
    attempt = TreeWalk(variant, info, pdb_tracker, evicted).run(state)
    if attempt.feasible and attempt.assignment:
        return PlacedCycle(variant, attempt, "")
    reason = attempt.rejection_reason or NONE_SCHEDULABLE
    if attempt.error or attempt.hopeless or variant.cycle in rights.FOR_GROUP.lacked_by:
        return PlacedCycle(variant, attempt, reason, attempt.error)
    preemption = preempt_for_group(variant, state, info, pdb_tracker, evicted)
    if isinstance(preemption, str):
        is_guarded = isinstance(preemption, GuardedMessage)
        return PlacedCycle(variant, attempt, f"{reason}, {preemption}", is_guarded=is_guarded)
    return PlacedCycle(variant, attempt, WAITING, preemption=preemption)


def preempt_for_group(
    variant: WorkloadCycleVariant,
    state: State,
    info: PodGroupInfo,
    pdb_tracker: PdbTracker,
    evicted: Collection[int] = (),
) -> GroupPreemption | str:
    """Find victims in the placement that is best once all possible victims are gone, or return why not."""
    cluster = variant.cluster
    # DefaultPreemption records the victims of earlier members at Reserve, and does not rank without it.
    is_ranked = cluster.release.ranks_by_victims and cluster.profile(info.pods[0]).calls(
        names.DEFAULT_PREEMPTION, RESERVE
    )

    def place(emptied: State) -> Assignment:
        ranking = VictimRanking(state, emptied, pdb_tracker) if is_ranked else None
        attempt = TreeWalk(variant, info, pdb_tracker, evicted, state, ranking).run(emptied)
        return attempt.assignment if attempt.feasible else {}

    return find_victims(variant, state, info, pdb_tracker, place)


def nominated_member(preemption: GroupPreemption, member_cycle: Cycle) -> Cycle:
    """Turn a member's own cycle into its nomination."""
    node, victims = preemption.assignment[member_cycle.pod], preemption.victims_of[member_cycle.pod]
    chosen = NodeVictims(node, victims, len(preemption.violations.intersection(victims)))
    return replace(member_cycle, outcome="nominated", node=node, preemption=Preemption(chosen))


def _entry(attempt: PlacementAttempt) -> dict[str, Any]:
    """Describe the outcome of a tree's group, with its placement if one was tried."""
    return {
        kind_field(attempt.info.group): attempt.info.group.key,
        "placement": None if attempt.placement is NOWHERE else attempt.placement.name,
        "status": attempt.status,
        **({} if attempt.feasible else {"message": attempt.rejection_reason}),
    }


def _subtree(attempt: PlacementAttempt) -> Iterator[PlacementAttempt]:
    yield attempt
    for child in attempt.children:
        yield from _subtree(child)
