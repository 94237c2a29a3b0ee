"""Schedule a pod group: try the promising placements, and bind its pods in the best one.

Either enough members fit in one placement, or none is placed. This is the group cycle of Kubernetes 1.37, and
of KEP-5732 as it was first proposed (`proposal`).

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack,
and the *variant* is the version of the group algorithm (`variants`). `place_group` generates the placements,
collects the `feasible_attempts` and lets the variant choose one; if there is none, it tries preemption.
`PlacedCycle` holds and reports the outcome.

Sources: KEP-5732, "Scheduling Algorithm Phases"; kube-scheduler schedule_one_podgroup.go (1.37).
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any

import numpy as np

from ..cycle.candidate_cost import Candidate as NodeVictims
from ..cycle.cycle import Cycle, fill_in_details
from ..cycle.preemption import Preemption
from ..cycle.runtime import framework_for
from ..definitions.message import NO_NODES
from ..definitions.status import Code, Status
from .attempt import PlacementAttempt, assume_on_plugins, place_members, try_placement
from .outcome import GroupCycle, MemberOutcome
from .placement import Assignment, Placement, PodGroupInfo
from .preemption import GroupPreemption, find_victims
from .prefilter import GroupCapacity
from .variants import Candidate, Rank, WorkloadCycleVariant

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..state.state import State

WAITING = "pod group is waiting for preemption to complete"


@dataclass(frozen=True, slots=True, eq=False)
class PlacedCycle(GroupCycle):
    """The outcome of a group's cycle.

    Attributes
    ----------
    attempt : PlacementAttempt or None
        The attempt in the chosen placement, or in the first if none is feasible; None without placements.
    preemption : GroupPreemption or None
        The preemption for the group, if any.
    """

    attempt: PlacementAttempt | None = None
    preemption: GroupPreemption | None = None

    @property
    def placement(self) -> str | None:
        """The name of the attempt's placement."""
        return None if self.attempt is None else self.attempt.placement.name

    def evictions(self) -> Iterator[tuple[int, int]]:
        """Yield each victim with its preemptor: the member on its node, or else the first member."""
        if self.preemption is not None:
            for i, victims in self.preemption.victims_of.items():
                yield from ((j, i) for j in victims)

    def members(self, state: "State", pdb_tracker: "PdbTracker") -> Iterator[MemberOutcome]:
        """Yield the outcome for each pod, in the order in which they were tried.

        The attempt is replayed, because a pod's reasons can only be read from the state at its turn:
        `assume_on_plugins` reserves the placement, `place_members` schedules the members one by one, and
        `fill_in_details` adds the verdict and score of every node to a member's cycle. Each member is
        yielded before it is placed in `trial`.
        """
        n_tried = 0
        if self.attempt is not None:
            trial = state.copy()
            placement = self.attempt.placement
            with assume_on_plugins(self.variant, trial, self.info, placement) as rejection:
                cycles = place_members(self.variant, trial, self.info, placement, pdb_tracker)
                for member_cycle in () if rejection else cycles:
                    n_tried += 1
                    fill_in_details(
                        framework_for(self.variant.cluster, member_cycle.pod), trial, member_cycle
                    )
                    message = member_cycle.message(self.variant.cluster.n_nodes)
                    # Report the devices of the original attempt, which are the ones that get bound.
                    original = self.attempt.cycles[n_tried - 1]
                    with_devices = replace(member_cycle, allocations=original.allocations)
                    yield self._adjust_to_group_outcome(with_devices, message)
        for i in self.info.pods[n_tried:]:
            yield self._adjust_to_group_outcome(Cycle(i), "")

    def outcomes(self) -> Sequence[Cycle]:
        """Return the members' cycles; members placed by preemption are nominated."""
        preemption = self.preemption
        if self.placed and self.attempt is not None:
            attempted = {member_cycle.pod for member_cycle in self.attempt.cycles}
            return [*self.attempt.cycles, *(Cycle(i) for i in self.info.pods if i not in attempted)]
        if preemption is not None:
            return [nominated_member(preemption, Cycle(i)) for i in preemption.assignment]
        return [Cycle(i) for i in self.info.pods]

    def document(self, state: "State", pdb_tracker: "PdbTracker") -> dict[str, Any] | None:
        """Return the cycle as a JSON object, with the details of the one placement in `attempt`.

        Return None if the cycle ended at once with an error in the group itself, such as members that differ
        in priority. There is then no attempt to describe.
        """
        cluster, chosen = self.variant.cluster, self.attempt
        is_invalid_group = self.info.group.waiting_reason is not None
        if self.error and chosen is None and is_invalid_group:
            return None
        document: dict[str, Any] = {
            "podGroup": self.info.group.key,
            "pods": [cluster.pods[i].key for i in self.info.pods],
            "placements": [] if chosen is None else [self._describe_attempt(chosen)],
            "placement": self.placement if self.placed else None,
            "result": self._result,
        }
        if not self.placed:
            document["reason"] = "SchedulerError" if self.error else "Unschedulable"
            document["message"] = self.rejection_reason
        document["victims"] = (
            [cluster.pods[j].key for j in self.preemption.victims] if self.preemption else []
        )
        return document

    def _describe_attempt(self, chosen: PlacementAttempt) -> dict[str, Any]:
        cluster = self.variant.cluster
        status = "Unschedulable" if chosen.rejection_reason else "Success"
        members = [
            {
                "pod": cluster.pods[member_cycle.pod].key,
                "node": cluster.node_names[member_cycle.node] if member_cycle.node >= 0 else None,
            }
            for member_cycle in chosen.cycles
        ]
        return {
            "name": chosen.placement.name,
            "nodes": [cluster.node_names[n] for n in np.flatnonzero(chosen.placement.nodes).tolist()],
            "status": "Error" if chosen.error else status,
            "members": members,
        }

    @property
    def _result(self) -> str:
        if self.error:
            return "error"
        if self.preemption is not None:
            return "waitingOnPreemption"
        return "scheduled" if self.placed else "unschedulable"

    def _adjust_to_group_outcome(self, member_cycle: Cycle, message: str) -> MemberOutcome:
        """Adjust a member's own cycle to the group's outcome."""
        if self.error:
            text = member_cycle.error or self.rejection_reason
            failed = replace(member_cycle, outcome="unschedulable", node=-1, error=text)
            return self.member_outcome(failed, text, has_group_message=not member_cycle.error)
        if self.placed:
            return self.member_outcome(member_cycle, message)
        preemption = self.preemption
        if preemption is not None and member_cycle.pod in preemption.assignment:
            return self.member_outcome(
                nominated_member(preemption, member_cycle), self.rejection_reason, has_group_message=True
            )
        unscheduled = replace(member_cycle, outcome="unschedulable", node=-1)
        return self.member_outcome(
            unscheduled, message or self.rejection_reason, has_group_message=not message
        )


def place_group(
    variant: WorkloadCycleVariant, state: "State", info: PodGroupInfo, pdb_tracker: "PdbTracker"
) -> PlacedCycle:
    """Try to place a group; changes nothing.

    Parameters
    ----------
    variant : WorkloadCycleVariant
    state : State
        The state, including the nominated pods to account for.
    info : PodGroupInfo
        At least one member is to be placed.
    pdb_tracker : PdbTracker
        The current state of the PDBs.
    """
    if not variant.cluster.n_nodes:
        return PlacedCycle(variant, info, NO_NODES, error=True)
    everywhere = Placement("", np.ones(variant.cluster.n_nodes, dtype=np.bool_))
    placements = generate(variant, state, info, everywhere)
    if isinstance(placements, Status):
        return PlacedCycle(variant, info, placements.message, error=placements.code is Code.ERROR)
    attempts = feasible_attempts(variant, state, info, placements, pdb_tracker)
    variant.placement_counts.update(generated=len(placements), feasible=sum(not a.error for a in attempts))
    if not attempts:
        first = try_placement(variant, state, info, placements[0], pdb_tracker)
        return _rejected(variant, state, info, first, len(placements), pdb_tracker)
    failed = next((each for each in attempts if each.error), None)
    if failed is not None:
        return PlacedCycle(variant, info, failed.rejection_reason, error=True, attempt=failed)
    best = variant.choose(state, info, [Candidate(each.placement, each.assignment) for each in attempts])
    chosen = next(each for each in attempts if each.placement is best.placement)
    return PlacedCycle(variant, info, "", error=False, attempt=chosen)


def generate(
    variant: WorkloadCycleVariant, state: "State", info: PodGroupInfo, within: Placement
) -> Sequence[Placement] | Status:
    """Return the placements of a group in a part of the cluster; a `Status` if there is none."""
    placements = variant.generate(state, info, within.nodes)
    if isinstance(placements, Status):
        return placements
    nominated = [state.nominated[i] for i in info.pods if i in state.nominated]
    # The placement in which members are nominated comes first; the others keep their order.
    return sorted(placements, key=lambda placement: not any(placement.nodes[n] for n in nominated))


def feasible_attempts(
    variant: WorkloadCycleVariant,
    state: "State",
    info: PodGroupInfo,
    placements: Sequence[Placement],
    pdb_tracker: "PdbTracker",
) -> list[PlacementAttempt]:
    """Return the feasible attempts that can win, in the order of `placements`; after an error, only it.

    Placements are tried in descending order of an upper bound on their rank (higher is better). One whose
    bound cannot beat the best rank so far is skipped, as is one with too little free capacity.
    """
    max_feasible = variant.placements_to_score(placements)
    capacity = GroupCapacity(variant.cluster, state, info)
    needed = variant.needed(info) - len(info.scheduled)
    promising = [
        (variant.rank_bound(state, info, placement), k, placement)
        for k, placement in enumerate(placements)
        if not capacity.too_small(placement, needed)
    ]
    attempts: list[tuple[int, PlacementAttempt]] = []
    # (rank, negated position), so that the earlier of two placements with equal rank is better.
    best: tuple[Rank, int] | None = None
    for rank_bound, k, placement in sorted(promising, key=lambda entry: entry[0], reverse=True):
        if best is not None and (rank_bound, -k) < best:
            continue
        outcome = try_placement(variant, state, info, placement, pdb_tracker)
        if outcome.error:
            return [outcome]
        if not outcome.rejection_reason:
            attempts.append((k, outcome))
            if len(attempts) >= max_feasible:
                break
            rank = variant.rank(state, info, Candidate(placement, outcome.assignment))
            best = max(best, (rank, -k)) if best is not None else (rank, -k)
    return [each for _, each in sorted(attempts, key=lambda entry: entry[0])]


def _rejected(
    variant: WorkloadCycleVariant,
    state: "State",
    info: PodGroupInfo,
    first: PlacementAttempt,
    n_placements: int,
    pdb_tracker: "PdbTracker",
) -> PlacedCycle:
    """Describe why no placement is feasible, and try preemption."""
    rejection_reason = first.rejection_reason
    if variant.counts_placements(info):
        rejection_reason = (
            f"0/{n_placements} placements are available, first placement status: {rejection_reason}"
        )
    if not variant.preempts:
        return PlacedCycle(variant, info, rejection_reason, error=False, attempt=first)
    preemption = preempt_for_group(variant, state, info, pdb_tracker)
    if isinstance(preemption, str):
        return PlacedCycle(variant, info, f"{rejection_reason}, {preemption}", error=False, attempt=first)
    return PlacedCycle(variant, info, WAITING, error=False, attempt=first, preemption=preemption)


def preempt_for_group(
    variant: WorkloadCycleVariant, state: "State", info: PodGroupInfo, pdb_tracker: "PdbTracker"
) -> GroupPreemption | str:
    """Find victims in the placement that is best once all possible victims are gone, or return why not."""
    everywhere = Placement("", np.ones(variant.cluster.n_nodes, dtype=np.bool_))

    def place(emptied: "State") -> Assignment:
        # The placements are those of the real state. Only the attempts see it without the victims.
        placements = generate(variant, state, info, everywhere)
        attempts = (
            []
            if isinstance(placements, Status)
            else feasible_attempts(variant, emptied, info, placements, pdb_tracker)
        )
        candidates = [Candidate(each.placement, each.assignment) for each in attempts if not each.error]
        return variant.choose(emptied, info, candidates).assignment if candidates else {}

    return find_victims(variant, state, info, pdb_tracker, place)


def nominated_member(preemption: GroupPreemption, member_cycle: Cycle) -> Cycle:
    """Turn a member's own cycle into its nomination."""
    node, victims = preemption.assignment[member_cycle.pod], preemption.victims_of[member_cycle.pod]
    chosen = NodeVictims(node, victims, len(preemption.violations.intersection(victims)))
    return replace(member_cycle, outcome="nominated", node=node, preemption=Preemption(chosen))
