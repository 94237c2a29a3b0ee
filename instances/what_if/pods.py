"""Delete pods for `kubestow what-if`, immediately, like `kubectl delete --grace-period=0 --force`.

A pod's *fate* is `again` if its controller recreates it, `lost` if nothing does, and `removed` if it is no
longer wanted.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.kubernetes.controllers import Job
from ...models.lifecycle.daemons import is_daemon
from ...models.lifecycle.deletions import Deletions
from ...models.lifecycle.operator_budgets import stops_with_node
from ...models.lifecycle.owners import Owners, owner_key, with_status
from ...models.lifecycle.pod_removal import fate_of, not_replaced, without_pods
from ...models.notes import first_few
from .references import find
from .workloads import with_missing_pods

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
    stuck: Collection[str] = (),
) -> ChangedCluster:
    """Delete pods, and those that go with them; their controllers replace those that they can.

    The `stuck` pods (keys) cannot finish terminating, so they stay and are not replaced.
    """
    before = changed.snapshot
    owners = Owners(before)
    deletions = Deletions(owners, before.custom_resources, before.pods)
    effects = deletions.record(pods, disruption=disruption, stuck=stuck)
    others = (effects.restarted | effects.ended) - {pod.key for pod in pods}
    pods = [*pods, *(pod for pod in before.pods if pod.key in others and not pod.is_terminating)]
    pods = [pod for pod in pods if pod.key not in stuck]
    node_bound = {
        pod.key for pod in pods if failed_nodes and (is_daemon(pod) or stops_with_node(owners.kinds, pod))
    }
    fates = {pod.key: "removed" if pod.key in node_bound else fate_of(pod, owners) for pod in pods}
    wanted = [pod for pod in pods if pod.metadata.controller and fates[pod.key] != "removed"]
    reasons = not_replaced(before, wanted, failed_nodes)
    reasons.update(dict.fromkeys(sorted(effects.failed_indexes), "its index of the Job fails"))
    reasons.update(dict.fromkeys(sorted(effects.ended & fates.keys()), "its Job fails"))
    blocked = sorted(effects.blocked.keys() & fates.keys())
    reasons.update(dict.fromkeys(blocked, "its group cannot restart while a member is stuck"))
    fates.update(dict.fromkeys(reasons, "lost"))
    recreated = {pod.key: pod.spec.node_name or "" for pod in pods if fates[pod.key] == "again"}
    gone = fates.keys() - recreated.keys()
    jobs = tuple(item for item in owners.workloads.values() if isinstance(item, Job))  # with their failures
    snapshot = replace(without_pods(before, gone, recreated), jobs=jobs)
    notes = [
        f"{first_few([key for key in reasons if reasons[key] == reason])}: lost, because {reason}"
        for reason in dict.fromkeys(reasons.values())
    ]
    if restarted := others & recreated.keys():
        notes.append(f"these pods restart with their group: {first_few(sorted(restarted))}")
    changed = replace(
        changed,
        snapshot=replace(snapshot, pods=tuple(_not_nominated(pod, failed_nodes) for pod in snapshot.pods)),
        new_pods=tuple(key for key in changed.new_pods if key not in gone),
        recreated={
            key: changed.recreated.get(key, node)
            for key, node in {**changed.recreated, **recreated}.items()
            if key not in gone
        },
        lost=(*changed.lost, *(key for key, fate in fates.items() if fate == "lost")),
        removed=(*changed.removed, *(key for key, fate in fates.items() if fate == "removed")),
        notes=(*changed.notes, *notes),
    )
    failed_indexes = Counter(owner_key(pod) for pod in pods if pod.key in effects.failed_indexes)
    next_indexes = [(owners.workloads[key], count) for key, count in failed_indexes.items()]
    return with_missing_pods(changed, next_indexes)


def _not_nominated(pod: Pod, names: Collection[str]) -> Pod:
    if pod.status.nominated_node_name not in names:
        return pod
    return with_status(pod, nominated_node_name=None)
