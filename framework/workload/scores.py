"""The placement scorers of kube-scheduler: NodeResourcesFit and PodGroupPodsCount.

A group's pods are its *members*. A *placement* is a candidate set of nodes for the group, such as one rack,
and an *assignment* maps members to nodes in it.

Source: kube-scheduler plugins/noderesources and plugins/podgrouppodscount (1.36 and later).
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING, ClassVar

from ...models.kubernetes.config import ResourceSpec
from ..definitions import names
from ..definitions.resources import CPU, EPHEMERAL_STORAGE, MEMORY
from ..plugins.base import MAX_NODE_SCORE
from .interfaces import PlacementScorer
from .placement import Assignment, Placement, PodGroupInfo

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


class NodeResourcesFitOfPlacement(PlacementScorer):
    """MostAllocated over the placement's nodes together, by the resources of the profile's arguments."""

    name: ClassVar[str] = names.NODE_RESOURCES_FIT

    def __init__(self, cluster: Cluster, resources: Sequence[ResourceSpec]) -> None:
        super().__init__(cluster)
        self._resources = resources

    def score_placement(
        self, state: State, info: PodGroupInfo, placement: Placement, assignment: Assignment
    ) -> int:
        """Score 0 to 100, ignoring scalar resources that no placed member requests."""
        cluster, nodes = self.cluster, placement.indices
        points = 0
        weights = 0
        for item in self._resources:
            r = cluster.resource_index[item.name]
            is_scalar = r > EPHEMERAL_STORAGE  # any resource but cpu, memory and ephemeral-storage
            if is_scalar and not any(cluster.pods[i].score_request[r] for i in assignment):
                continue
            allocatable = int(cluster.allocatable[r][nodes].sum())
            if allocatable <= 0:
                continue
            # `nonzero` and `score_request` include the defaults for missing cpu and memory requests.
            usage = state.nonzero[r] if r in (CPU, MEMORY) else state.requested[r]
            requested = int(usage[nodes].sum()) + sum(cluster.pods[i].score_request[r] for i in assignment)
            points += item.weight * (min(requested, allocatable) * MAX_NODE_SCORE // allocatable)
            weights += item.weight
        return points // weights if weights else 0


class PodGroupPodsCount(PlacementScorer):
    """Scores a placement by the number of members in it, including running ones."""

    name: ClassVar[str] = names.POD_GROUP_PODS_COUNT

    def score_placement(
        self, state: State, info: PodGroupInfo, placement: Placement, assignment: Assignment
    ) -> int:
        """Count the members."""
        return len(info.scheduled) + len(assignment)

    def normalize_scores(self, scores: Sequence[float]) -> Sequence[float]:
        """Scale the counts so that the highest is 100."""
        highest = int(max(scores))
        return [int(score) * MAX_NODE_SCORE // highest for score in scores]
