"""A queueing system's view of a round: whole jobs, their quota, and the free resources of nodes."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Any

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.index.quota_charges import charges_by_nodes, charges_on, is_charged
from ...framework.state.state import State
from ...models.quota_tree import QuotaUsage

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping

    from numpy.typing import NDArray

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster
    from ...models.managed_jobs import ManagedJob


def pods_by_job(cluster: Cluster, pods: Iterable[int]) -> dict[ManagedJob, list[int]]:
    """Group the pods that another system manages."""
    grouped = defaultdict(list)
    for i in pods:
        if job := cluster.snapshot.managed_jobs.get(cluster.pods[i].key):
            grouped[job].append(i)
    return dict(grouped)


def pod_sets(cluster: Cluster, pods: Iterable[int]) -> Counter[int]:
    """Count a job's pods with equal requests and allowed nodes; the key is the first of them."""
    first: dict[Hashable, int] = {}
    return Counter(
        first.setdefault((cluster.pods[i].usage, allowed_nodes(cluster, i).tobytes()), i) for i in pods
    )


def allowed_nodes(cluster: Cluster, i: int) -> Bools:
    """Return the nodes that a pod's selectors and tolerations allow; bool[N], shared."""
    return framework_for(cluster, i).static_mask(i)


class Footprint:
    """The quota, and the resources by node, that some pods use. The last resource is the number of pods."""

    def __init__(self, cluster: Cluster, node_of: Mapping[int, int]) -> None:
        self.pods = list(node_of)
        self.nodes, columns = np.unique(list(node_of.values()), return_inverse=True)
        self.resources: NDArray[Any] = np.zeros(
            (len(cluster.resources) + 1, len(self.nodes)), dtype=cluster.dtype
        )
        self.quota = Counter[str]()
        for (i, node), column in zip(node_of.items(), columns, strict=True):
            self.resources[:, column] += np.array((*cluster.pods[i].usage, 1), dtype=cluster.dtype)
            if is_charged(cluster, i):
                self.quota.update(dict(charges_on(cluster, i, node)))


class FreeCapacity:
    """The free resources (R + 1, N) and the quota usage, at first those of the input."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster, state = cluster, State.initial(cluster)
        self.resources: NDArray[Any] = np.vstack(
            (cluster.allocatable - state.requested, cluster.allowed_pods - state.pod_count)
        )
        self.usage = state.quotas.usage.copy() if state.quotas else QuotaUsage(())

    def take(self, footprint: Footprint, times: int = 1) -> None:
        """Add some pods; a negative `times` removes them."""
        self.resources[:, footprint.nodes] -= times * footprint.resources
        self.usage.charge(footprint.quota.items(), times)

    def holds(self, footprint: Footprint) -> bool:
        """Whether some pods' nodes have the resources for them."""
        return bool((np.maximum(self.resources[:, footprint.nodes], 0) >= footprint.resources).all())

    def places(self, i: int) -> Ints:
        """Return how many copies of a pod each node has the resources for; int64[N]."""
        amounts = enumerate((*self._cluster.pods[i].usage, 1))
        copies = np.min([self.resources[r] // amount for r, amount in amounts if amount], axis=0)
        return np.where(allowed_nodes(self._cluster, i), np.maximum(copies, 0), 0).astype(np.int64)

    def nodes_with_quota(self, i: int, count: int) -> Bools:
        """Return the allowed nodes whose flavors have the quota for `count` copies of a pod; bool[N]."""
        mask = allowed_nodes(self._cluster, i).copy()
        for nodes, amounts in charges_by_nodes(self._cluster, i) if is_charged(self._cluster, i) else ():
            if self.usage.exceeded((name, count * amount) for name, amount in amounts):
                mask &= ~nodes
        return mask
