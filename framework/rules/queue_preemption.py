"""Preemption rules of queueing systems such as Kueue, which apply in addition to pod priorities.

A running pod with a *victim class* can be evicted only by its queueing system, for a pod whose
`queueing.preempts` lists that class. See `models.kubernetes.queueing`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.kubernetes.queueing import UNQUEUED
from ..index.caches import Dependency, cached

if TYPE_CHECKING:
    from ..index.cluster import Cluster


def queue_class_of(cluster: Cluster, i: int) -> str:
    """Return the class of a running pod that only its queueing system evicts; empty for any other pod."""
    info = cluster.pods[i]
    queueing = info.pod.spec.queueing if info.has_rare_fields else None
    return "" if queueing is None or info.terminating else queueing.victim_class


@cached(Dependency.PODS, any_queue=True)
def pods_with_queue_class(cluster: Cluster) -> list[int]:
    """Return the pods that have a `queue_class_of`; shared."""
    return [info.index for info in cluster.pods_with_rare_fields if queue_class_of(cluster, info.index)]


def may_evict(cluster: Cluster, pod: int, victim: int) -> bool:
    """Whether the queues of two pods let one evict the other."""
    queueing = cluster.pods[pod].pod.spec.queueing or UNQUEUED
    info = cluster.pods[victim]
    if name := queue_class_of(cluster, victim):
        return name in queueing.preempts
    return info.terminating or info.priority < queueing.evicts_below


def preempts_by_priority(cluster: Cluster, i: int) -> bool:
    """Whether pod i may evict every lower-priority pod that has no victim class, as kube-scheduler does."""
    info = cluster.pods[i]
    return (info.pod.spec.queueing or UNQUEUED).evicts_below >= info.priority
