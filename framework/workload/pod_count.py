"""PlacementPodCountScorer: prefers the placement that fits more pods of the group.

The score is the pods placed now, plus the further pods of the group's largest pod set that would fit. Source:
KEP-5732, "Scheduler Plugins" and "Basic Policy Extension".

A *pod set* is a set of equivalent members, and a *placement* a candidate set of nodes for the group.
"""

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, ClassVar

import numpy as np

from ..cycle.runtime import framework_for
from ..definitions import names
from ..definitions.arrays import Ints
from ..plugins.node_resources_fit import resource_demand
from ..state.nominations import NominatedUsage
from .interfaces import PlacementScorer
from .placement import Assignment, Placement, PodGroupInfo

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State


class PlacementPodCountScorer(PlacementScorer):
    """Scores with a number of pods."""

    name: ClassVar[str] = names.PLACEMENT_POD_COUNT_SCORER

    def score_placement(
        self, state: State, info: PodGroupInfo, placement: Placement, assignment: Assignment
    ) -> float:
        """Count the pods that fit, now and later."""
        return float(pods_fitting(self.cluster, state, info, placement, assignment))

    def highest_score(self, state: State, info: PodGroupInfo, placement: Placement) -> float:
        """Count the pods that fit before any member is placed."""
        return float(max_fitting(self.cluster, state, info, placement))


def pods_fitting(
    cluster: Cluster, state: State, info: PodGroupInfo, placement: Placement, assignment: Assignment
) -> int:
    """Count the assigned pods and those that the placement's nodes could take besides them.

    Nodes are judged by the filters that do not depend on where pods are, and by resources.
    """
    sample_pod = _sample_pod(cluster, info)
    nodes = np.flatnonzero(placement.nodes & framework_for(cluster, sample_pod).static_mask(sample_pod))
    demand = resource_demand(cluster, sample_pod)
    if demand is None:
        # The profile does not filter by resources, so a node could take any number of pods. Each one counts
        # for all unassigned members, which keeps the sum finite and still favours placements with more nodes.
        return len(assignment) + len(nodes) * (len(info.pods) - len(assignment))
    assigned = NominatedUsage(np.zeros_like(state.requested), np.zeros_like(state.pod_count))
    for i, n in assignment.items():
        assigned.change(n, cluster.usage[i], 1)
    return len(assignment) + int(copies_fitting(state, demand, nodes, assigned).sum())


def _sample_pod(cluster: Cluster, info: PodGroupInfo) -> int:
    """Return a pod of the largest pod set, also if an extension keeps replicas in separate classes."""
    if not cluster.unmerged_by:
        return max(info.pod_sets, key=len)[0]
    sizes = Counter(cluster.pods[i].certificate_class for i in info.pods)
    return max(info.pods, key=lambda i: sizes[cluster.pods[i].certificate_class])


def copies_fitting(
    state: State, demand: Sequence[int], nodes: Ints | slice, reserved: NominatedUsage | None = None
) -> Ints:
    """Return how many pods with a demand fit on each of some nodes, beside the `reserved` capacity."""
    n_fitting = state.cluster.allowed_pods[nodes] - state.pod_count[nodes]
    free = state.cluster.allocatable[:, nodes] - state.requested[:, nodes]
    if reserved is not None:
        n_fitting -= reserved.count[nodes]
        free -= reserved.usage[:, nodes]
    for r, amount in enumerate(demand):
        if amount > 0:
            n_fitting = np.minimum(n_fitting, free[r] // amount)
    return np.asarray(np.maximum(n_fitting, 0), dtype=np.int64)


def max_fitting(cluster: Cluster, state: State, info: PodGroupInfo, placement: Placement) -> int:
    """Return an upper bound on `pods_fitting` for any assignment.

    `pods_fitting` counts free capacity in copies of a sample pod, from the group's largest pod set. Assigning
    a member adds 1 to it. Usually the member also takes the space of at least one copy, so the count does not
    grow. The bound is therefore the count without any assignment, plus 1 for each member that may not take
    such space.
    """
    sample_pod = _sample_pod(cluster, info)
    eligible = framework_for(cluster, sample_pod).static_mask(sample_pod)
    sample_demand = resource_demand(cluster, sample_pod)
    n_additional = 0
    for pod_set in info.pod_sets:
        demand = resource_demand(cluster, pod_set[0])
        extra_nodes = framework_for(cluster, pod_set[0]).static_mask(pod_set[0]) & ~eligible & placement.nodes
        is_at_least_as_large = (
            demand is not None
            and sample_demand is not None
            and all(amount >= other for amount, other in zip(demand, sample_demand, strict=True))
        )
        displaces_a_copy = is_at_least_as_large and not extra_nodes.any()
        if not displaces_a_copy:
            n_additional += len(pod_set)
    return pods_fitting(cluster, state, info, placement, {}) + n_additional
