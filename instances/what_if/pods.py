"""Delete pods for `kubestow what-if`, immediately, like `kubectl delete --grace-period=0 --force`.

A pod's *fate* is `again` if its controller recreates it, `lost` if nothing does, and `removed` if it is no
longer wanted.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.lifecycle.daemons import is_daemon
from ...models.lifecycle.operator_budgets import stops_with_node
from ...models.lifecycle.owners import Owners, with_status
from ...models.lifecycle.pod_removal import fate_of, not_replaced, without_pods
from ...models.lifecycle.restarts import restarts_of
from ..parsing.objects import first_few
from .references import find

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...models.inputs.changes import ChangedCluster, DeletePod
    from ...models.kubernetes.pod import Pod


def delete(changed: ChangedCluster, change: DeletePod) -> ChangedCluster:
    """Delete a pod; it is recreated if it has a controller."""
    pod: Pod = find(changed.snapshot, change.pod, ("Pod",))
    return delete_and_recreate_pods(changed, [pod], disruption=change.evict or pod.is_terminating)


def delete_and_recreate_pods(
    changed: ChangedCluster,
    pods: Collection[Pod],
    failed_nodes: Collection[str] = (),
    *,
    disruption: bool = True,
) -> ChangedCluster:
    """Delete pods, and those that restart with them; their controllers replace those that they can."""
    before = changed.snapshot
    owners, restarts = Owners(before), restarts_of(before)
    keys = {pod.key for pod in pods}
    restarted = {
        key for group in {restarts.restarted_with.get(key, ()) for key in keys} for key in group
    } - keys
    pods = [*pods, *(pod for pod in before.pods if pod.key in restarted)]
    node_bound = {
        pod.key for pod in pods if failed_nodes and (is_daemon(pod) or stops_with_node(owners.kinds, pod))
    }
    fates = {pod.key: "removed" if pod.key in node_bound else fate_of(pod, owners) for pod in pods}
    reasons = not_replaced(
        before, [pod for pod in pods if fates[pod.key] == "again"], failed_nodes, disruption=disruption
    )
    reasons.update(dict.fromkeys(sorted(keys & restarts.ends_job), "its Job fails"))
    fates.update(dict.fromkeys(reasons, "lost"))
    recreated = {pod.key: pod.spec.node_name or "" for pod in pods if fates[pod.key] == "again"}
    gone = fates.keys() - recreated.keys()
    snapshot = without_pods(before, gone, recreated)
    notes = [
        f"{first_few([key for key in reasons if reasons[key] == reason])}: lost, because {reason}"
        for reason in dict.fromkeys(reasons.values())
    ]
    if restarted:
        notes.append(f"these pods restart with their group: {first_few(sorted(restarted))}")
    return replace(
        changed,
        snapshot=replace(snapshot, pods=tuple(_not_nominated(pod, failed_nodes) for pod in snapshot.pods)),
        new_pods=tuple(key for key in changed.new_pods if key not in gone),
        recreated={**changed.recreated, **recreated},
        lost=(*changed.lost, *(key for key, fate in fates.items() if fate == "lost")),
        removed=(*changed.removed, *(key for key, fate in fates.items() if fate == "removed")),
        notes=(*changed.notes, *notes),
    )


def _not_nominated(pod: Pod, names: Collection[str]) -> Pod:
    if pod.status.nominated_node_name not in names:
        return pod
    return with_status(pod, nominated_node_name=None)
