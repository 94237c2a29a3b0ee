"""The lowest priority that a preemptor needs in order to use a running pod's capacity.

A preemptor evicts only pods of lower priority. A terminating pod leaves without an eviction, so any preemptor
may wait for it, unless it is stuck. A stuck pod is treated as kube-scheduler treats every terminating pod: it
is a victim for higher priorities only. Greedy's preemptions therefore remain admissible. A round that is
held to kube-scheduler's rights treats every terminating pod in that way.

Source: docs/model.md, "Terminating pods"; kubernetes/kubernetes#102382.
"""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Final

from ...models.lifecycle.node_states import is_down
from .rights import is_held

if TYPE_CHECKING:
    from datetime import datetime

    from ...models.kubernetes.node import Node
    from ...models.kubernetes.pod import Pod
    from ..index.cluster import Cluster

ANY_PRIORITY: Final = -(2**31)
"""The lowest priority that the API accepts, which every preemptor reaches."""

STUCK_AFTER: Final = timedelta(minutes=5)
"""How long a pod may outlive its `deletionTimestamp`, which is the end of its grace period."""


def min_preemptor_priority(cluster: Cluster, victim: int) -> int:
    """Return the lowest priority of a preemptor that may evict a running pod, or wait for it to terminate."""
    info = cluster.pods[victim]
    may_wait = info.terminating and not is_held(cluster)
    if may_wait and is_leaving(info.pod, cluster.nodes[info.initial_node], cluster.snapshot.now):
        return ANY_PRIORITY
    return info.priority + 1


def is_leaving(pod: Pod, node: Node, now: datetime) -> bool:
    """Whether a pod is terminating and not stuck: its node is up and its deletion is not overdue."""
    deadline = pod.metadata.deletion_timestamp
    return deadline is not None and now - deadline <= STUCK_AFTER and not is_down(node)
