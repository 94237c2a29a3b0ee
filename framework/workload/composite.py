"""Find the best placement of a group, or of a hierarchy child by child, without backtracking.

A CompositePodGroup is tried in each of its placements within its parent's. Its children are tried in order,
and each keeps its assignment. An early child may therefore take capacity that a later one needs, even beyond
its own minimum ("resource stealing"). A tree node is feasible with enough children; otherwise its subtree is
reverted.

Sources: KEP-6012, "CompositePodGroup Scheduling Algorithm" and "Scheduling sequence for PodGroups";
kube-scheduler schedule_one_podgroup.go (1.37).

A *placement* is a candidate set of nodes for a group, such as one rack.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ..definitions.status import Code, Status
from ..rules.composites import Composite
from ..rules.groups import Group
from .attempt import assume_on_plugins, try_placement
from .feasible import why_infeasible
from .member_counts import counted_attempts
from .placement import NOWHERE, Placement, PlacementAttempt, PodGroupInfo, current_group_info, whole_cluster
from .prefilter import GroupCapacity
from .variants import Rank, WorkloadCycleVariant

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..state.state import State
    from .victim_ranking import VictimRanking


@dataclass(frozen=True)
class TreeWalk:
    """Tries to place a group or a group hierarchy, without changing the state.

    Parameters
    ----------
    variant : WorkloadCycleVariant
        The variant of the profile of the tree's pods.
    root : PodGroupInfo
    pdb_tracker : PdbTracker
        The current state of the PDBs.
    evicted : collection of int
        Members that were placed and evicted.
    real_state : State, optional
        In preemption, the state with the victims. A single group's placements are generated in it.
    ranking : VictimRanking, optional
        In preemption, the order in which members prefer nodes.
    """

    variant: WorkloadCycleVariant
    root: PodGroupInfo
    pdb_tracker: PdbTracker
    evicted: Collection[int] = ()
    real_state: State | None = None
    ranking: VictimRanking | None = None

    def run(self, state: State) -> PlacementAttempt:
        """Try the root in the whole cluster."""
        if isinstance(self.root.group, Composite):
            return self._subtree(state, self.root.group, whole_cluster(self.variant.cluster))
        attempt = self._best(state, self.root, whole_cluster(self.variant.cluster), self.real_state or state)
        return replace(attempt, hopeless=attempt.placement is NOWHERE)

    def _subtree(self, state: State, group: Group, within: Placement) -> PlacementAttempt:
        """Try a group of a tree within the placement in which its parent is being tried."""
        info = current_group_info(self.variant.cluster, state, group, self.evicted)
        needed = self.variant.needed(info)
        if not isinstance(group, Composite) and not info.pods:
            reason = why_infeasible(needed, len(info.scheduled), 0)
            return PlacementAttempt(info, rejection_reason=reason, hopeless=bool(reason))
        attempt = self._best(state, info, within, state)
        if isinstance(group, Composite) or attempt.error or attempt.placement is NOWHERE:
            return attempt
        if len(info.scheduled) >= needed:  # the running members alone make the group feasible
            return replace(attempt, rejection_reason="")
        return replace(attempt, hopeless=len(info.scheduled) + len(info.pods) < needed)

    def _best(
        self, state: State, info: PodGroupInfo, within: Placement, generating: State
    ) -> PlacementAttempt:
        """Return a group's outcome in its best placement, or in the first one if none is feasible.

        The placements are those of the state `generating`.
        """
        variant = self.variant
        placements = variant.generate(generating, info, within.nodes)
        if isinstance(placements, Status):
            is_error = placements.code is Code.ERROR
            return PlacementAttempt(info, rejection_reason=placements.message, error=is_error)
        nominated = [state.nominated[i] for i in info.pods if i in state.nominated]
        # The placement in which members are nominated comes first; the others keep their order.
        placements = sorted(placements, key=lambda placement: not any(placement.nodes[n] for n in nominated))
        if nominated and (attempt := self._in_nominated_placement(state, info, placements, nominated)):
            return attempt
        counted: Sequence[PlacementAttempt | None] = [None] * len(placements)
        if not isinstance(info.group, Composite):
            counted = counted_attempts(variant, state, info, placements)
        attempts = self._promising_attempts(state, info, placements, counted)
        feasible = [attempts[k] for k in sorted(attempts) if attempts[k].feasible]
        if self.real_state is None:
            variant.placement_counts.update(generated=len(placements), feasible=len(feasible))
        if feasible:
            chosen = variant.choose(state, info, feasible)
            return self._try(state, info, chosen.placement) if chosen in counted else chosen
        first = attempts.get(0) or self._try(state, info, placements[0])
        reason = variant.no_placement_message(info, len(placements), first.rejection_reason)
        return first if first.error else replace(first, rejection_reason=reason)

    def _in_nominated_placement(
        self, state: State, info: PodGroupInfo, placements: Sequence[Placement], nominated: list[int]
    ) -> PlacementAttempt | None:
        """Return the attempt in the only placement with nominated nodes, if the variant settles for it."""
        if not self.variant.takes_nominated_placement or isinstance(self.root.group, Composite):
            return None
        matching = [placement for placement in placements if placement.nodes[nominated].any()]
        if len(matching) != 1 or len(placements) == 1:
            return None
        attempt = self._try(state, info, matching[0])
        if not (attempt.feasible and attempt.assignment):
            return None
        if self.real_state is None:
            self.variant.placement_counts.update(generated=len(placements), feasible=1)
        return attempt

    def _promising_attempts(
        self,
        state: State,
        info: PodGroupInfo,
        placements: Sequence[Placement],
        counted: Sequence[PlacementAttempt | None],
    ) -> dict[int, PlacementAttempt]:
        """Try the placements that can win; return the attempts by position, or only an error, as the first.

        Placements are tried in descending order of an upper bound on their rank (higher is better). One whose
        bound cannot beat the best rank so far is skipped, as is one with too little free capacity. `counted`
        has the stand-ins of `counted_attempts`.
        """
        variant = self.variant
        to_score = variant.placements_to_score(placements)
        capacity = GroupCapacity(variant.cluster, state, info)
        needed = 0 if isinstance(info.group, Composite) else variant.needed(info) - len(info.scheduled)
        promising = [
            (variant.rank_bound(state, info, placement), k)
            for k, placement in enumerate(placements)
            if (stand_in.feasible if (stand_in := counted[k]) else not capacity.too_small(placement, needed))
        ]
        attempts: dict[int, PlacementAttempt] = {}
        # (rank, negated position), so that the earlier of two placements with equal rank is better.
        best: tuple[Rank, int] = (), 0
        for rank_bound, k in sorted(promising, key=lambda entry: entry[0], reverse=True):
            if not to_score or (rank_bound, -k) < best:
                continue
            stand_in = None if variant.scores_read_nodes else counted[k]
            attempt = stand_in or self._try(state, info, placements[k])
            if attempt.error:
                return {0: attempt}
            if attempt.feasible or k == 0:  # only the first failure is reported
                attempts[k] = attempt
            if attempt.feasible:
                to_score -= 1
                best = max(best, (variant.rank(state, info, attempt), -k))
        return attempts

    def _try(self, state: State, info: PodGroupInfo, placement: Placement) -> PlacementAttempt:
        scratch = state.copy()
        if not isinstance(info.group, Composite):
            return try_placement(
                self.variant, scratch, info, placement, self.pdb_tracker, ranking=self.ranking
            )
        with assume_on_plugins(self.variant, scratch, info, placement) as rejection:
            if rejection:
                return PlacementAttempt(info, placement, (), rejection)
            return self._try_children(scratch, info.group, info, placement)

    def _try_children(
        self, scratch: State, item: Composite, info: PodGroupInfo, placement: Placement
    ) -> PlacementAttempt:
        """Try the children of a node in order, each on top of the earlier children's placements."""
        children: list[PlacementAttempt] = []
        scheduled = 0
        for child in item.children:
            n_untried = len(item.children) - len(children)
            if scheduled + n_untried < item.needed_groups:
                break
            attempt = self._subtree(scratch, child, placement)
            children.append(attempt)
            if attempt.error:
                text = f"composite pod group evaluation failed due to child error: {attempt.rejection_reason}"
                return PlacementAttempt(info, placement, (), text, error=True, children=tuple(children))
            scheduled += attempt.feasible
            assume_accepted(self.variant, scratch, attempt)
        return PlacementAttempt(
            info,
            placement,
            tuple(cycle for each in children if each.feasible for cycle in each.cycles),
            why_infeasible(item.needed_groups, scheduled, len(item.children) - len(children)),
            hopeless=len(item.children) - sum(each.hopeless for each in children) < item.needed_groups,
            children=tuple(children),
        )


def assume_accepted(variant: WorkloadCycleVariant, trial: State, attempt: PlacementAttempt) -> None:
    """Place the members of a subtree if it is feasible."""
    for cycle in attempt.cycles if attempt.feasible else ():
        if cycle.outcome == "bound":
            variant.assume(trial, cycle)
