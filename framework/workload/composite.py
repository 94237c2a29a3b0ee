"""Schedule a group hierarchy level by level and child by child, without backtracking.

A CompositePodGroup is tried in each of its placements within its parent's. Its children are tried in order,
and each keeps its assignment. An early child may therefore take capacity that a later one needs, even beyond
its own minimum ("resource stealing"). A tree node is feasible with enough children; otherwise its subtree is
reverted.

Sources: KEP-6012, "CompositePodGroup Scheduling Algorithm" and "Scheduling sequence for PodGroups";
kube-scheduler schedule_one_podgroup.go (1.37).

A *placement* is a candidate set of nodes for a group, such as one rack.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ..cycle.cycle import Cycle, apply
from ..definitions.status import Code, Status
from ..rules.composites import Composite
from ..rules.groups import Group
from .attempt import PlacementAttempt, assume_on_plugins, try_placement
from .feasible import why_infeasible
from .placement import Placement, PodGroupInfo, current_group_info
from .placement_cycle import feasible_attempts, generate
from .variants import Candidate, WorkloadCycleVariant

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..state.state import State


@dataclass(frozen=True, slots=True, eq=False)
class SubtreeOutcome:
    """The outcome of one node of a tree.

    Attributes
    ----------
    info : PodGroupInfo
    placement : Placement or None
        The chosen placement, or the first one if none is feasible; None if there are no placements.
    cycles : tuple of Cycle
        Of a PodGroup: the members that were tried in that placement, in order.
    children : tuple of SubtreeOutcome
        Of a CompositePodGroup: the children that were tried in that placement, in order.
    rejection_reason : str
        Why the node is not feasible; empty if it is.
    error : bool
        Whether a member's cycle ended in an error, which ends the cycle of the tree.
    hopeless : bool
        Whether no eviction could make it feasible: members or groups are missing.
    """

    info: PodGroupInfo
    placement: Placement | None
    cycles: tuple[Cycle, ...] = ()
    children: tuple["SubtreeOutcome", ...] = ()
    rejection_reason: str = ""
    error: bool = False
    hopeless: bool = False

    def accepted_cycles(self) -> Iterator[Cycle]:
        """Yield the member cycles of the PodGroups that are feasible along with all ancestors up to here."""
        if not self.rejection_reason:
            yield from self.cycles
            for child in self.children:
                yield from child.accepted_cycles()

    @property
    def assignment(self) -> dict[int, int]:
        """The node of each member that this subtree places."""
        return {cycle.pod: cycle.node for cycle in self.accepted_cycles() if cycle.outcome == "bound"}


class TreeWalk:
    """Tries to place the subtrees of a group hierarchy, without changing the state.

    Parameters
    ----------
    variant : WorkloadCycleVariant
        The variant of the profile of the tree's pods.
    pdb_tracker : PdbTracker
        The current state of the PDBs.
    evicted : collection of int
        Members that were placed and evicted.
    """

    def __init__(
        self, variant: WorkloadCycleVariant, pdb_tracker: "PdbTracker", evicted: Collection[int] = ()
    ) -> None:
        self._variant = variant
        self._pdb_tracker = pdb_tracker
        self._evicted = evicted

    def attempt(self, state: "State", group: Group, within: Placement) -> SubtreeOutcome:
        """Try a group or composite group within the placement in which its parent is being tried."""
        info = current_group_info(self._variant.cluster, state, group, self._evicted)
        if not isinstance(group, Composite) and not info.pods:
            rejection_reason = why_infeasible(self._variant.needed(info), len(info.scheduled), 0)
            return SubtreeOutcome(
                info, None, rejection_reason=rejection_reason, hopeless=bool(rejection_reason)
            )
        placements = generate(self._variant, state, info, within)
        if isinstance(placements, Status):
            return SubtreeOutcome(
                info, None, rejection_reason=placements.message, error=placements.code is Code.ERROR
            )
        self._variant.placement_counts["generated"] += len(placements)
        if isinstance(group, Composite):
            return self._composite(state, group, info, placements)
        return self._pod_group(state, info, placements)

    def _pod_group(
        self, state: "State", info: PodGroupInfo, placements: Sequence[Placement]
    ) -> SubtreeOutcome:
        """Return a PodGroup's outcome in its best placement, or in the first one if none is feasible."""
        attempts = feasible_attempts(self._variant, state, info, placements, self._pdb_tracker)
        failed = next((each_attempt for each_attempt in attempts if each_attempt.error), None)
        if failed is not None:
            return SubtreeOutcome(
                info, failed.placement, failed.cycles, rejection_reason=failed.rejection_reason, error=True
            )
        self._variant.placement_counts["feasible"] += len(attempts)
        if attempts:
            chosen = self._best(state, info, attempts)
            return SubtreeOutcome(info, chosen.placement, chosen.cycles)
        first = try_placement(self._variant, state, info, placements[0], self._pdb_tracker)
        if first.error:
            return SubtreeOutcome(
                info, first.placement, first.cycles, rejection_reason=first.rejection_reason, error=True
            )
        needed = self._variant.needed(info)
        if len(info.scheduled) >= needed:  # the running members alone make the group feasible
            return SubtreeOutcome(info, first.placement, first.cycles)
        return SubtreeOutcome(
            info,
            first.placement,
            first.cycles,
            rejection_reason=self._with_placement_count(info, first.rejection_reason, len(placements)),
            hopeless=len(info.scheduled) + len(info.pods) < needed,
        )

    def _best(
        self, state: "State", info: PodGroupInfo, attempts: Sequence[PlacementAttempt]
    ) -> PlacementAttempt:
        best = self._variant.choose(
            state, info, [Candidate(each.placement, each.assignment) for each in attempts]
        )
        return next(each_attempt for each_attempt in attempts if each_attempt.placement is best.placement)

    def _composite(
        self, state: "State", item: Composite, info: PodGroupInfo, placements: Sequence[Placement]
    ) -> SubtreeOutcome:
        """Return a CompositePodGroup's outcome in its best placement, or in the first if none is feasible."""
        max_feasible = self._variant.placements_to_score(placements)
        candidates: list[Candidate] = []
        outcomes: list[SubtreeOutcome] = []
        for placement in placements:
            scratch = state.copy()
            with assume_on_plugins(self._variant, scratch, info, placement) as rejection:
                if rejection:
                    outcome = SubtreeOutcome(info, placement, rejection_reason=rejection)
                else:
                    outcome = self._in_placement(scratch, item, info, placement)
            outcomes.append(outcome)
            if outcome.error:
                return outcome
            if not outcome.rejection_reason:
                candidates.append(Candidate(placement, outcome.assignment))
                if len(candidates) >= max_feasible:
                    break
        self._variant.placement_counts["feasible"] += len(candidates)
        if not candidates:
            return replace(
                outcomes[0],
                rejection_reason=self._with_placement_count(
                    info, outcomes[0].rejection_reason, len(placements)
                ),
            )
        best = self._variant.choose(state, info, candidates)
        return next(outcome for outcome in outcomes if outcome.placement is best.placement)

    def _in_placement(
        self, scratch: "State", item: Composite, info: PodGroupInfo, placement: Placement
    ) -> SubtreeOutcome:
        """Try the children of a node in order, each on top of the earlier children's placements."""
        children: list[SubtreeOutcome] = []
        scheduled = 0
        n_hopeless = 0
        for child in item.children:
            n_untried = len(item.children) - len(children)
            if scheduled + n_untried < item.needed_groups:
                break
            outcome = self.attempt(scratch, child, placement)
            children.append(outcome)
            if outcome.error:
                text = f"composite pod group evaluation failed due to child error: {outcome.rejection_reason}"
                return SubtreeOutcome(
                    info, placement, children=tuple(children), rejection_reason=text, error=True
                )
            if outcome.rejection_reason:
                if outcome.hopeless:
                    n_hopeless += 1
                continue
            scheduled += 1
            for cycle in outcome.accepted_cycles():
                if cycle.outcome == "bound":
                    apply(scratch, cycle, self._pdb_tracker)
        return SubtreeOutcome(
            info,
            placement,
            children=tuple(children),
            rejection_reason=why_infeasible(
                item.needed_groups, scheduled, len(item.children) - len(children)
            ),
            hopeless=len(item.children) - n_hopeless < item.needed_groups,
        )

    def _with_placement_count(self, info: PodGroupInfo, rejection_reason: str, placements: int) -> str:
        if not self._variant.counts_placements(info):
            return rejection_reason
        return f"0/{placements} placements are available, first placement status: {rejection_reason}"
