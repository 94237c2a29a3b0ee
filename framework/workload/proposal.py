"""The workload cycle variant `Proposal`, which follows KEP-5732 as it was first proposed.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack,
and an *assignment* maps members to nodes in it.
"""

from collections.abc import Sequence
from math import inf
from typing import TYPE_CHECKING, ClassVar

from ..definitions.workload_cycles import PROPOSAL, WorkloadCycle
from ..rules.groups import Group
from .placement import Placement, PlacementAttempt, PodGroupInfo
from .pod_count import max_fitting, pods_fitting
from .variants import NOT_WHOLE, Rank, WorkloadCycleVariant

if TYPE_CHECKING:
    from ..state.state import State


class Proposal(WorkloadCycleVariant):
    """KEP-5732 as first proposed.

    A placement that fits every member beats any partial one, which needs `minCount` to be feasible. Next, a
    placement is better if it has capacity for more of the members that the group expects in the end
    (`desiredCount`). Then the highest total score wins, and then the smallest name. Groups do not preempt.
    """

    cycle: ClassVar[WorkloadCycle] = PROPOSAL
    scores_read_nodes: ClassVar[bool] = True

    def applies(self, group: Group) -> bool:
        """Whether the group is a gang or has a topology constraint."""
        return group.is_constrained

    def needed(self, info: PodGroupInfo) -> int:
        """Return `minCount`, or the number of all members if the group is no gang."""
        return info.group.min_count or len(info.scheduled) + len(info.pods)

    def counts_placements(self, info: PodGroupInfo) -> bool:
        """Whether the group has a topology constraint."""
        return bool(info.group.topology_keys)

    def why_infeasible(self, info: PodGroupInfo, scheduled: int, remaining: int) -> str:
        """Return why a placement is infeasible; empty if it is feasible. A gang follows the base class."""
        if info.group.min_count is None:
            return "" if scheduled == self.needed(info) else NOT_WHOLE
        return super().why_infeasible(info, scheduled, remaining)

    def choose(
        self, state: State, info: PodGroupInfo, candidates: Sequence[PlacementAttempt]
    ) -> PlacementAttempt:
        """Return the candidate with the highest `rank`; the first, which has the smallest name, on ties."""
        totals = self.totals(state, info, candidates)  # normalised together, unlike in `rank`
        ranks = [
            (*self.rank(state, info, each)[:-1], total)
            for each, total in zip(candidates, totals, strict=True)
        ]
        return candidates[ranks.index(max(ranks))]

    def rank_bound(self, state: State, info: PodGroupInfo, placement: Placement) -> Rank:
        """Rank a placement as if every member were on its best-scoring node."""
        desired_met = 0
        if info.group.desired_count is not None:
            desired_met = self._desired_met(info, max_fitting(self.cluster, state, info, placement))
        total = inf if self.custom_plugins else 0.0  # they may normalise their scores
        for scorer in self.scorers:
            total += scorer.weight * scorer.highest_score(state, info, placement)
        return len(info.pods), desired_met, total

    def rank(self, state: State, info: PodGroupInfo, candidate: PlacementAttempt) -> Rank:
        """Rank by the members placed, the desired members that fit, and the total score."""
        placement, assignment = candidate.placement, candidate.assignment
        desired_met = 0
        if info.group.desired_count is not None:
            desired_met = self._desired_met(
                info, pods_fitting(self.cluster, state, info, placement, assignment)
            )
        total = 0.0 if self.custom_plugins else self.totals(state, info, (candidate,))[0]
        return len(assignment), desired_met, total

    def _desired_met(self, info: PodGroupInfo, fitting: int) -> int:
        """Return how many of the expected members a placement holds or has capacity for."""
        return min(info.group.desired_count or 0, len(info.scheduled) + fitting)
