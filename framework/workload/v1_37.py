"""The workload cycle variant of kube-scheduler 1.37. Its algorithm is in `placement_cycle`.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from .interfaces import PlacementScorer
from .placement import Placement
from .topology_placement import TopologyPlacementGenerator
from .variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ..index.cluster import Cluster


class V1_37(WorkloadCycleVariant):
    """kube-scheduler 1.37.

    A placement is feasible if it fits `minCount` members, or one member if the group is no gang. The highest
    total score wins, and ties go to the smallest name.
    """

    def __init__(self, cluster: "Cluster", scorers: Sequence[PlacementScorer], percentage: int) -> None:
        super().__init__(cluster, (TopologyPlacementGenerator(cluster), *scorers))
        self._percentage = percentage

    def placements_to_score(self, placements: Sequence[Placement]) -> int:
        """All placements, unless the configuration sets percentageOfPlacementsToScore (a field of 1.38)."""
        return max(1, len(placements) * min(self._percentage or 100, 100) // 100)
