"""Apply an outage: nodes stay in the cluster, unreachable and tainted, and all tolerations have expired.

No kubelet confirms a deletion, so evicted pods stay Terminating.

Sources: kubernetes pkg/controller/{nodelifecycle,tainteviction,statefulset,job}.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...models.kubernetes.controllers import Job
from ...models.kubernetes.meta import Condition
from ...models.kubernetes.node import Node, Taint
from ...models.lifecycle.daemons import is_daemon, is_mirror
from ...models.lifecycle.jobs import waits_for_termination
from ...models.lifecycle.owners import Owners, owner_key, renamed_pod
from ..parsing.objects import first_few
from .nodes import lose_pods, nodes_of_zone

if TYPE_CHECKING:
    from datetime import datetime

    from ...models.inputs.changes import ChangedCluster, Outage
    from ...models.kubernetes.pod import Pod

_UNREACHABLE: Final = "node.kubernetes.io/unreachable"
_TAINTS: Final = (Taint(key=_UNREACHABLE, effect="NoSchedule"), Taint(key=_UNREACHABLE, effect="NoExecute"))


def outage(changed: ChangedCluster, change: Outage) -> ChangedCluster:
    """Make the nodes of a zone unreachable."""
    names, before = nodes_of_zone(changed, change), changed.snapshot
    owners = Owners(before)
    affected = [pod for pod in before.pods if pod.spec.node_name in names and not pod.is_terminal]
    stuck = {pod.key: pod for pod in affected if _never_evicted(pod) or _blocks_replacement(pod, owners)}
    changed = lose_pods(changed, [pod for pod in affected if pod.key not in stuck], names)
    # The replacement takes over the name; the old pod still counts for affinity and holds its volumes.
    old_pods = (pod if pod.key in stuck else renamed_pod(pod, f"{pod.name}-terminating") for pod in affected)
    down = {pod.key: _not_ready(pod, before.now) for pod in old_pods}
    pods = {pod.key: pod for pod in changed.snapshot.pods} | down
    nodes = tuple(_tainted(node) if node.name in names else node for node in before.nodes)
    notes = [f"unreachable nodes stay and count as spread domains: {first_few(list(names))}"]
    if unreplaced := [key for key, pod in stuck.items() if not _never_evicted(pod)]:
        notes.append(
            f"Terminating, and not replaced until the node is back or deleted: {first_few(unreplaced)}"
        )
    return replace(
        changed,
        snapshot=replace(changed.snapshot, nodes=nodes, pods=tuple(pods.values())),
        unreachable=(*changed.unreachable, *names),
        notes=(*changed.notes, *notes),
    )


def _never_evicted(pod: Pod) -> bool:
    """Whether a pod stays on an unreachable node: a daemon, a mirror pod, or one that tolerates it."""
    matching = (
        item
        for item in pod.spec.tolerations
        if item.key in ("", _UNREACHABLE) and item.effect in ("", "NoExecute") and not item.value
    )
    first = next(matching, None)
    return is_daemon(pod) or is_mirror(pod) or (first is not None and first.toleration_seconds is None)


def _blocks_replacement(pod: Pod, owners: Owners) -> bool:
    """Whether the controller waits for a terminating pod to end."""
    if isinstance(job := owners.of(pod), Job):
        return waits_for_termination(job)
    return owner_key(pod)[0] == "StatefulSet"


def _not_ready(pod: Pod, now: datetime) -> Pod:
    meta = pod.metadata.model_copy(update={} if _never_evicted(pod) else {"deletion_timestamp": now})
    status = pod.status.model_copy(update={"conditions": (Condition(type="Ready", status="False"),)})
    return pod.model_copy(update={"metadata": meta, "status": status})


def _tainted(node: Node) -> Node:
    taints = (*(taint for taint in node.spec.taints if taint.key != _UNREACHABLE), *_TAINTS)
    return node.model_copy(update={"spec": node.spec.model_copy(update={"taints": taints})})
