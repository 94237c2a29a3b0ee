"""The workload cycle variant of kube-scheduler 1.37. Its algorithm is in `placement_cycle`.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, ClassVar

from ..rules.groups import Group
from .interfaces import PlacementScorer
from .placement import Placement, PodGroupInfo
from .topology_placement import TopologyPlacementGenerator
from .variants import Candidate, WorkloadCycleVariant

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


class V1_37(WorkloadCycleVariant):
    """kube-scheduler 1.37.

    A placement is feasible if it fits `minCount` members, or one member if the group is no gang. The highest
    total score wins, and ties go to the smallest name.
    """

    preempts: ClassVar[bool] = True

    def __init__(self, cluster: "Cluster", scorers: Sequence[PlacementScorer], percentage: int) -> None:
        super().__init__(cluster, (TopologyPlacementGenerator(cluster), *scorers))
        self._percentage = percentage

    def applies(self, group: Group) -> bool:
        """Return True: every group has its own cycle."""
        return True

    def needed(self, info: PodGroupInfo) -> int:
        """Return `minCount`, or 1 if the group is no gang."""
        return info.group.quorum

    def placements_to_score(self, placements: Sequence[Placement]) -> int:
        """All placements, unless the configuration sets percentageOfPlacementsToScore (a field of 1.38)."""
        return max(1, len(placements) * min(self._percentage or 100, 100) // 100)

    def counts_placements(self, info: PodGroupInfo) -> bool:
        """Whether rejections report the number of placements, even for a group without constraints."""
        return self.cluster.gates.enabled("TopologyAwareWorkloadScheduling")

    def choose(self, state: "State", info: PodGroupInfo, candidates: Sequence[Candidate]) -> Candidate:
        """Choose the highest total; a single candidate is not scored."""
        if len(candidates) == 1:
            return candidates[0]
        totals = self.totals(state, info, candidates)
        return candidates[totals.index(max(totals))]
