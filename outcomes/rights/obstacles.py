"""What keeps kube-scheduler from preempting: devices that are in use, priorities and policies."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions.status import Status
from ...framework.dra.index import device_index
from ...framework.index.caches import Dependency, cached
from ...framework.rules.composites import ancestors_of
from ...framework.rules.groups import group_of
from ...framework.rules.queue_preemption import pods_with_queue_class
from ...framework.rules.rights import is_held, is_preemptor, reach_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.definitions.arrays import Bools
    from ...framework.dra.allocation import Allocation
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State


def needs_devices(cluster: Cluster, i: int) -> bool:
    """Whether a pod has ResourceClaims, or requests a resource that devices may serve."""
    index = device_index(cluster)
    return index is not None and index.requests_devices(i)


def free_devices(state: State, i: int, n: int) -> Mapping[str, Allocation] | None:
    """Return the devices that the allocator gives a pod on a node; None if its claims do not fit."""
    plugin = framework_for(state.cluster, i).device_filter
    if plugin is None or (data := plugin.pre_filter(state, i)) is None:
        return {}
    if isinstance(data, Status) or plugin.check_exactly(plugin.fork(data, state, i, n)):
        return None
    return plugin.reserve(data, state, i, n)


def may_preempt_under_rights(cluster: Cluster) -> bool:
    """Whether a round is held to kube-scheduler's rights, and a preemption may be possible."""
    if not is_held(cluster) or cluster.snapshot.limits.evictions == 0:
        return False
    return not never_needed_mask(cluster)[list(cluster.bound)].all()


@cached(Dependency.STRUCTURE)
def never_needed_mask(cluster: Cluster) -> Bools:
    """Return the running pods that kube-scheduler could evict in no plan; bool[P].

    These are the pods that only a queueing system evicts, and those that no preemptor outranks. The search
    and the verifiers share this mask, so it reads only priorities and policies, and nothing about nodes.
    """
    never_needed = np.zeros(len(cluster.pods), dtype=np.bool_)
    # A group may preempt, and be preempted, by another priority than its members'.
    reaches = [
        max([reach_of(cluster, i).below, *_group_priorities(cluster, i)])
        for i in cluster.pending
        if is_preemptor(cluster, i)
    ]
    reach = max(reaches, default=None)
    for i in cluster.bound:
        never_needed[i] = (
            reach is None or min([cluster.pods[i].priority, *_group_priorities(cluster, i)]) >= reach
        )
    never_needed[pods_with_queue_class(cluster)] = True
    return never_needed


def _group_priorities(cluster: Cluster, i: int) -> list[int]:
    group = group_of(cluster, i)
    return [] if group is None else [each.priority or 0 for each in (group, *ancestors_of(cluster, group))]
