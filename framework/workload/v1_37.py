"""The workload cycle variant of kube-scheduler 1.37 and 1.38. Its algorithm is in `placement_cycle`.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from .interfaces import PlacementScorer
from .placement import Placement
from .topology_placement import TopologyPlacementGenerator
from .variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ..index.cluster import Cluster

# The adaptive percentage falls linearly with the nodes of all placements, from 100 to this minimum.
_MIN_PERCENTAGE: Final = 5
_NODES_AT_TEN_PERCENT: Final = 5000


class V1_37(WorkloadCycleVariant):
    """kube-scheduler 1.37 and 1.38.

    A placement is feasible if it fits `minCount` members, or one member if the group is no gang. The highest
    total score wins, and ties go to the smallest name.
    """

    def __init__(self, cluster: Cluster, scorers: Sequence[PlacementScorer], percentage: int) -> None:
        super().__init__(cluster, (TopologyPlacementGenerator(cluster), *scorers))
        self._percentage = percentage

    def placements_to_score(self, placements: Sequence[Placement]) -> int:
        """Apply percentageOfPlacementsToScore. Its default is 100 in 1.37, and adaptive in 1.38."""
        percentage = self._percentage
        if not percentage and self.cluster.release.samples_placements:
            n_nodes = sum(len(placement.indices) for placement in placements)
            percentage = max(_MIN_PERCENTAGE, 100 - 90 * n_nodes // _NODES_AT_TEN_PERCENT)
        return max(1, len(placements) * min(percentage or 100, 100) // 100)

    @property
    def takes_nominated_placement(self) -> bool:
        """It does from 1.38."""
        return self.cluster.release.samples_placements
