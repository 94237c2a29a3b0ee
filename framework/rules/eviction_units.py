"""Eviction units: running pods that are evicted together, and the nodes on which their preemptor may be.

By default each pod is its own unit. The bound, non-terminating members of a group with disruptionMode `all`
(`PodGroup` in v1alpha2) form one unit. So do all members below the topmost CompositePodGroup with that mode,
regardless of lower modes. A pod placed on any member's node may preempt the whole unit. A queueing system
also preempts for quota, so a pod that only such a system evicts (`queue_class_of`) may be preempted from
any node.

Sources: docs/reference/groups.md;
KEP-5710, "Workload-aware preemption": members elsewhere leave with those on the
preemptor's node; KEP-6012, "Integration with workload-aware preemption".
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..index.caches import Dependency, cached
from .composites import ancestors_of
from .groups import groups
from .queue_preemption import queue_class_of

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from .groups import Group


def eviction_unit_of(cluster: Cluster, group: Group) -> Group | None:
    """Return the eviction unit of a PodGroup's members: the group, an ancestor, or None if individual."""
    for item in reversed((group, *ancestors_of(cluster, group))):  # from the root down
        if item.evicted_whole:  # its disruptionMode is `all`
            return item
    return None


@cached(Dependency.STRUCTURE)
def eviction_units(cluster: Cluster) -> tuple[Group, ...]:
    """Return the groups and composite groups whose running pods are evicted all together or not at all."""
    topmost = [eviction_unit_of(cluster, group) for group in groups(cluster)]
    distinct = {group.index: group for group in topmost if group is not None}
    # A group without running pods has nothing to evict.
    return tuple(group for group in distinct.values() if group.evicted_together)


def unit_group(cluster: Cluster, i: int) -> Group | None:
    """Return the group that a running pod is evicted with, None if it is evicted by itself."""
    return _by_pod(cluster).get(i)


def preemptor_nodes(cluster: Cluster, i: int) -> tuple[int, ...]:
    """Return the nodes on which a newly scheduled pod may preempt a running pod, in index order."""
    if queue_class_of(cluster, i):
        return _all_nodes(cluster)
    group = unit_group(cluster, i)
    if group is None:
        return (cluster.pods[i].initial_node,)
    return _nodes_of(cluster, group)


@cached(Dependency.STRUCTURE, key=lambda _cluster, group: group.index)
def _nodes_of(cluster: Cluster, group: Group) -> tuple[int, ...]:
    return tuple(sorted({cluster.pods[i].initial_node for i in group.evicted_together}))


@cached(Dependency.STRUCTURE)
def _by_pod(cluster: Cluster) -> dict[int, Group]:
    return {i: unit for unit in eviction_units(cluster) for i in unit.evicted_together}


@cached(Dependency.NODES)
def _all_nodes(cluster: Cluster) -> tuple[int, ...]:
    return tuple(range(cluster.n_nodes))
