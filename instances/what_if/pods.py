"""Delete a pod for `kubestow what-if`, immediately, like `kubectl delete --grace-period=0 --force`.

The pod's *fate* is `again` if its controller recreates it, `lost` if nothing does, and `removed` if it is no
longer wanted.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.lifecycle.owners import Owners
from ...models.lifecycle.pod_removal import fate_of, not_replaced, without_pods
from .references import find

if TYPE_CHECKING:
    from ...models.inputs.changes import ChangedCluster, DeletePod
    from ...models.kubernetes.pod import Pod


def delete(changed: ChangedCluster, change: DeletePod) -> ChangedCluster:
    """Delete a pod; it is recreated if it has a controller."""
    pod: Pod = find(changed.snapshot, change.pod, ("Pod",))
    fate = fate_of(pod, Owners(changed.snapshot))
    if fate == "again" and (reason := not_replaced(changed.snapshot, [pod]).get(pod.key)):
        fate = "lost"
        changed = replace(changed, notes=(*changed.notes, f"{pod.key} is lost: {reason}"))
    keys = frozenset({pod.key})
    recreated = keys if fate == "again" else frozenset[str]()
    removed = keys - recreated
    changed = replace(
        changed,
        snapshot=without_pods(changed.snapshot, removed, recreated),
        new_pods=tuple(key for key in changed.new_pods if key not in removed),
    )
    match fate:
        case "again":
            return replace(changed, recreated={**changed.recreated, pod.key: pod.spec.node_name or ""})
        case "lost":
            return replace(changed, lost=(*changed.lost, pod.key))
        case "removed":
            return replace(changed, removed=(*changed.removed, pod.key))
