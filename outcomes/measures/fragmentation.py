"""Fragmentation: free capacity on nodes that pods do not fit.

The measure comes from "Beware of Fragmentation" (USENIX ATC 2023). Draw a pod at random from the workload,
and sum the free capacity of the nodes on which it does not fit. Fragmentation is the expected value of that
sum. Only resource amounts are considered, not other constraints.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State


def fragmentation(cluster: Cluster, state: State) -> dict[str, float]:
    """Return the unusable share of each resource's free capacity, 0 to 1.

    The workload consists of the pods on nodes and the pods of the round, equally weighted. A resource is
    omitted if none of it is free or there are no pods.
    """
    workload = [*cluster.round_pods, *np.flatnonzero(state.node_of >= 0).tolist()]
    if not workload:
        return {}
    free = np.maximum(cluster.allocatable - state.requested, 0).astype(np.float64)
    requests, counts = np.unique(
        np.array([cluster.usage[i] for i in workload], dtype=np.float64), axis=0, return_counts=True
    )
    unusable = np.zeros(len(cluster.resources))
    for request, count in zip(requests, counts, strict=True):
        lacks = ((request[:, None] > free) & (request[:, None] > 0)).any(axis=0)
        unusable += count * free[:, lacks].sum(axis=1)
    total = free.sum(axis=1) * len(workload)
    return {name: float(unusable[r] / total[r]) for r, name in enumerate(cluster.resources) if total[r] > 0}
