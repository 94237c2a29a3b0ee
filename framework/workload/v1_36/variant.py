"""The settings with which kube-scheduler 1.36.2 schedules pod groups. The algorithm is in `cycle`.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, ClassVar, Final

from ...rules.groups import Group
from ..interfaces import PlacementScorer
from ..placement import Placement, PodGroupInfo
from ..topology_placement import TopologyPlacementGenerator
from ..variants import Candidate, WorkloadCycleVariant

if TYPE_CHECKING:
    from ...index.cluster import Cluster
    from ...state.state import State

NO_PLACEMENT: Final = "no feasible placements found"
BY_PLACEMENT: Final = "not eligible due to placement-based pod group scheduling limitation"
BY_GROUP: Final = "not eligible due to workload aware preemption enabled"


class _Generator(TopologyPlacementGenerator):
    """Reports the lack of a placement with 1.36's message."""

    def no_placement_message(self, info: PodGroupInfo) -> str:
        """Return the message, which has no details in 1.36."""
        return NO_PLACEMENT


class V1_36(WorkloadCycleVariant):
    """kube-scheduler 1.36.2.

    A placement is feasible if it fits `minCount` members, or one member if the group is no gang. All
    placements are tried. The highest total score wins, and ties go to the smallest name.
    """

    preempts: ClassVar[bool] = True

    def __init__(self, cluster: "Cluster", scorers: Sequence[PlacementScorer]) -> None:
        super().__init__(cluster, (_Generator(cluster), *scorers))
        # Whether placements are generated from topology keys, and whether the group preempts as a whole.
        self.generates_placements = cluster.gates.enabled("TopologyAwareWorkloadScheduling")
        self.preempts_as_one = cluster.gates.enabled("WorkloadAwarePreemption")

    def applies(self, group: Group) -> bool:
        """Return True: every group has its own cycle."""
        return True

    def needed(self, info: PodGroupInfo) -> int:
        """Return `minCount`, or 1 if the group is no gang."""
        return info.group.quorum

    def placements_to_score(self, placements: Sequence[Placement]) -> int:
        """Return the number of placements, because all are tried."""
        return len(placements)

    def choose(self, state: "State", info: PodGroupInfo, candidates: Sequence[Candidate]) -> Candidate:
        """Choose the first candidate with the highest total score; they are sorted by name."""
        if len(candidates) == 1:
            return candidates[0]
        totals = self.totals(state, info, candidates)
        return candidates[totals.index(max(totals))]

    def counts_placements(self, info: PodGroupInfo) -> bool:
        """Whether a failure's message starts with "0/N placements are available", even if N is 1."""
        return self.generates_placements

    def why_members_cannot_preempt(self, info: PodGroupInfo) -> str:
        """Return why members may not look for victims one by one; empty if they may."""
        if info.group.topology_keys:
            return BY_PLACEMENT
        return BY_GROUP if self.preempts_as_one else ""
