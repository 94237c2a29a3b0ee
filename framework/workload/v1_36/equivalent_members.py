"""Decide whether a group still fits after each reprieve, by counting its equivalent members.

Group preemption puts running pods back (*reprieves* them) for as long as the group fits. That changes the
capacities of `member_counts` only on the nodes of these pods, so the others are kept.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from itertools import dropwhile
from typing import TYPE_CHECKING

from ...dra.repeated_allocation import UNKNOWN
from ..attempt import place_members
from ..member_counts import MemberCounts
from ..member_kinds import Kind, is_excluded_by
from ..placement import PodGroupInfo, whole_cluster

if TYPE_CHECKING:
    from ...cycle.pdb_tracker import PdbTracker
    from ...state.state import State
    from .variant import V1_36


def leaders_of(info: PodGroupInfo, last: Kind) -> tuple[int, ...]:
    """Return the members before the final run of the last member's kind."""
    return tuple(dropwhile(set(last.pods).__contains__, info.pods[::-1]))[::-1]


class EquivalentMembers:
    """The capacities for a group's `kinds` in the state `trial`, in which the group fits at first.

    `group_fits` places all members in `trial`. It is called only if counting cannot decide.
    """

    def __init__(
        self,
        variant: V1_36,
        trial: State,
        info: PodGroupInfo,
        kinds: Sequence[Kind],
        pdb_tracker: PdbTracker,
        group_fits: Callable[[], bool],
    ) -> None:
        self._variant, self._trial, self._info, self._kinds = variant, trial, info, kinds
        self._pdb_tracker, self._group_fits = pdb_tracker, group_fits
        self._everywhere = whole_cluster(trial.cluster)
        self._last = next(k for k, kind in enumerate(kinds) if kind.pods[-1] == info.pods[-1])
        self._leaders = self._members_before(kinds[self._last])
        self._counts, self._totals = self._count()

    def _members_before(self, last: Kind) -> PodGroupInfo | None:
        """Return the group of the leading members; None if they take more than resources from the others."""
        for other in self._kinds:
            shares_devices = other.has_claims and last.has_claims
            if other is not last and (
                shares_devices or is_excluded_by(self._trial.cluster, last.pods[0], other.pods[0])
            ):
                return None
        return replace(self._info, pods=leaders_of(self._info, last))

    def _count(self) -> tuple[MemberCounts | None, list[int]]:
        """Count on all nodes, and sum by kind."""
        counts = MemberCounts.of(self._variant, self._trial, self._info, self._kinds)
        if counts is None or any(UNKNOWN in by_node for by_node in counts.by_node):
            return None, []
        return counts, [int(by_node.sum()) for by_node in counts.by_node]

    def fit_beside(self, pods: Sequence[int]) -> bool:
        """Whether the group fits now that some pods are back. If not, the caller must remove them again."""
        trial, counts, totals = self._trial, self._counts, self._totals.copy()
        if counts is None:
            return self._group_fits()
        previous = []
        if any(is_excluded_by(trial.cluster, kind.pods[0], j) for kind in self._kinds for j in pods):
            counts, totals = self._count()
        else:
            for n in map(trial.node_of.item, pods):
                for k, by_node in enumerate(counts.by_node):
                    if (old := by_node.item(n)) and (new := self._copies_on(self._kinds[k], n)) < old:
                        previous.append((by_node, n, old))
                        by_node[n] = new
                        totals[k] -= old - new
        if self._group_fits() if counts is None else self._fits(counts, totals):
            self._counts, self._totals = counts, totals
            return True
        for by_node, n, old in previous:
            by_node[n] = old
        return False

    def _copies_on(self, kind: Kind, n: int) -> int:
        """Return `copies_fitting` for one node, which is much faster without arrays."""
        trial, cluster = self._trial, self._trial.cluster
        reserved = trial.nominations.competing_usage(kind.pods[0])
        copies: int = cluster.allowed_pods.item(n) - trial.pod_count.item(n) - reserved.count.item(n)
        for r, amount in enumerate(kind.demand):
            if amount > 0:
                free = cluster.allocatable.item(r, n) - trial.requested.item(r, n) - reserved.usage.item(r, n)
                copies = min(copies, free // amount)
        return max(copies, 0)

    def _fits(self, counts: MemberCounts, totals: Sequence[int]) -> bool:
        """Decide by the bounds, or else place the leading members, such as a driver, and count the rest."""
        fewest, most = counts.bounds(totals)
        if not fewest < counts.needed <= most:
            return fewest >= counts.needed
        if self._leaders is None:
            return self._group_fits()
        cycles = place_members(
            self._variant, self._trial, self._leaders, self._everywhere, self._pdb_tracker, post_filter=False
        )
        placed = [cycle.pod for cycle in cycles if cycle.node >= 0]
        capacity = totals[self._last] - self._capacity_taken(counts, placed)
        for i in reversed(placed):
            self._trial.take_back(i)
        return len(placed) + min(capacity, len(self._info.pods) - len(self._leaders.pods)) >= counts.needed

    def _capacity_taken(self, counts: MemberCounts, placed: Iterable[int]) -> int:
        """Return by how much some placed members have reduced the capacity for the last kind."""
        kind, by_node = self._kinds[self._last], counts.by_node[self._last]
        n_same_kind: dict[int, int] = {}
        for i in placed:
            n = self._trial.node_of.item(i)
            n_same_kind[n] = n_same_kind.get(n, 0) + (i in kind.pods)
        return sum(max(same, int(by_node[n]) - self._copies_on(kind, n)) for n, same in n_same_kind.items())
