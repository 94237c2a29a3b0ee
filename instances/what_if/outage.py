"""Apply an outage: nodes stay in the cluster, unreachable and tainted, and all tolerations have expired.

No kubelet confirms a deletion, so evicted pods stay Terminating.

Sources: kubernetes pkg/controller/{nodelifecycle,tainteviction,statefulset,job}.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.kubernetes.meta import Condition
from ...models.lifecycle.eviction import (
    seconds_on_unreachable_node,
    with_reachability,
)
from ...models.lifecycle.owners import Owners, renamed_pod
from ...models.notes import first_few
from .nodes import nodes_of_zone
from .pods import delete_and_recreate_pods

if TYPE_CHECKING:
    from datetime import datetime

    from ...models.inputs.changes import ChangedCluster, Outage
    from ...models.kubernetes.pod import Pod


def outage(changed: ChangedCluster, change: Outage) -> ChangedCluster:
    """Make the nodes of a zone unreachable."""
    names, before = nodes_of_zone(changed, change), changed.snapshot
    owners = Owners(before)
    affected = [pod for pod in before.pods if pod.spec.node_name in names and not pod.is_terminal]
    # A pod is never evicted, or is evicted but blocks its replacement, or is evicted and replaced.
    blocking = [
        pod.key for pod in affected if not _never_evicted(pod) and owners.replaces_after_termination(pod)
    ]
    not_replaced = {*blocking, *(pod.key for pod in affected if _never_evicted(pod))}
    evicted = [pod for pod in affected if not _never_evicted(pod)]
    changed = delete_and_recreate_pods(changed, evicted, failed_nodes=names, stuck=not_replaced)
    # In all three cases the old pod stays on its node, where it counts for affinity and holds its volumes.
    # So a deleted one is put back, under a new name because its replacement has the old one.
    pods = {pod.key: pod for pod in changed.snapshot.pods}
    real_names = dict(changed.snapshot.real_names)
    for pod in affected:
        old_pod = pod if pod.key in not_replaced else renamed_pod(pod, f"{pod.name}-terminating")
        pods[old_pod.key] = _not_ready(old_pod, before.now)
        real_names[old_pod.key] = pod.name
    nodes = tuple(
        with_reachability(node, reachable=False) if node.name in names else node for node in before.nodes
    )
    notes = [f"unreachable nodes stay and count as spread domains: {first_few(list(names))}"]
    if bound := [pod.key for pod in affected if _never_evicted(pod)]:
        notes.append(f"never evicted, so still bound but not ready: {first_few(bound)}")
    if blocking:
        notes.append(
            f"Terminating, and not replaced until the node is back or deleted: {first_few(blocking)}"
        )
    return replace(
        changed,
        snapshot=replace(changed.snapshot, nodes=nodes, pods=tuple(pods.values()), real_names=real_names),
        unreachable=(*changed.unreachable, *names),
        notes=(*changed.notes, *notes),
    )


def _never_evicted(pod: Pod) -> bool:
    return seconds_on_unreachable_node(pod) is None


def _not_ready(pod: Pod, now: datetime) -> Pod:
    meta = pod.metadata.model_copy(update={} if _never_evicted(pod) else {"deletion_timestamp": now})
    status = pod.status.model_copy(update={"conditions": (Condition(type="Ready", status="False"),)})
    return pod.model_copy(update={"metadata": meta, "status": status})
