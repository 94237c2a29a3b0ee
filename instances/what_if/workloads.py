"""Scaling workloads: missing replicas are created and surplus ones deleted.

A Deployment's surplus replicas are chosen across all its ReplicaSets. They leave at once, without a
termination period.

Source: kubernetes pkg/controller/{replicaset,statefulset,job}.
"""

from __future__ import annotations

from dataclasses import fields, replace
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import KubestowError
from ...models.kubernetes.controllers import Deployment, Job, ReplicaSet, StatefulSet
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod
from ...models.lifecycle.pod_factory import with_new_pods
from ...models.lifecycle.pod_removal import without_pods
from ...models.lifecycle.surplus import condemned_pods, deletion_rank
from ...models.validation import title
from ..expand import expand_workload
from ..parsing.objects import Objects
from ..size_limits import MAX_PODS
from .references import find, with_object

if TYPE_CHECKING:
    from ...models.inputs.changes import ChangedCluster, ScaleWorkload
    from ...models.snapshot import Snapshot

_SCALABLE: Final = ("Deployment", "ReplicaSet", "StatefulSet", "Job")


def scale(changed: ChangedCluster, change: ScaleWorkload) -> ChangedCluster:
    """Set a workload's replicas, or a Job's parallelism."""
    snapshot = changed.snapshot
    if not 0 <= change.replicas <= MAX_PODS:
        raise KubestowError(
            f"cannot scale to {change.replicas} replicas; the count must be from 0 to {MAX_PODS}"
        )
    old = find(snapshot, change.workload, _SCALABLE)
    _require_unmanaged(snapshot, old)
    field = "parallelism" if isinstance(old, Job) else "replicas"
    new = old.model_copy(update={"spec": old.spec.model_copy(update={field: change.replicas})})
    snapshot = with_object(snapshot, old, new)
    surplus = dict.fromkeys(_surplus(snapshot, new))  # an ordered set
    snapshot = without_pods(snapshot, surplus, ())
    existing = len(snapshot.pods)
    snapshot, notes = _with_missing_pods(snapshot, new)
    created = [pod.key for pod in snapshot.pods[existing:]]
    return replace(
        changed,
        snapshot=snapshot,
        notes=(*changed.notes, *notes),
        removed=(*changed.removed, *surplus),
        new_pods=(*(key for key in changed.new_pods if key not in surplus), *created),
        recreated={key: node for key, node in changed.recreated.items() if key not in surplus},
    )


def _require_unmanaged(snapshot: Snapshot, item: KubeObject) -> None:
    """Refuse to scale a workload that a Deployment of the input would scale back."""
    owner = item.metadata.controller
    if owner is not None and owner.kind == "Deployment":
        key = f"{item.namespace}/{owner.name}"
        if any(parent.key == key for parent in snapshot.deployments):
            raise KubestowError(f"{title(item)} is managed by Deployment {key}; scale that instead")


def active_pods(snapshot: Snapshot, item: KubeObject) -> list[Pod]:
    """Return a workload's pods that have not finished and are not terminating."""
    members = _WorkloadMembers(snapshot, item)
    return [pod for pod in snapshot.pods if not pod.is_terminal and not pod.is_terminating and pod in members]


def _surplus(snapshot: Snapshot, item: Any) -> list[str]:
    """Return the keys of a workload's surplus pods, in deletion order."""
    active = active_pods(snapshot, item)
    if isinstance(item, StatefulSet):
        return [pod.key for pod in condemned_pods(item, active)]
    desired: int = (item.spec.parallelism if isinstance(item, Job) else item.spec.replicas) or 0
    return [pod.key for pod in sorted(active, key=deletion_rank)[: max(0, len(active) - desired)]]


class _WorkloadMembers:
    """The set of a workload's pods. For a Deployment, it includes the pods of its ReplicaSets."""

    def __init__(self, snapshot: Snapshot, item: KubeObject) -> None:
        self._item = item
        self._deployment = isinstance(item, Deployment)
        self._sets: dict[str, bool] = {}  # whether the workload owns each ReplicaSet of its namespace
        for each in snapshot.replica_sets:
            if each.namespace == item.namespace:
                owner = each.metadata.controller
                self._sets[each.name] = owner is not None and (owner.kind, owner.name) == (
                    item.kind,
                    item.name,
                )

    def __contains__(self, pod: Pod) -> bool:
        owner, item = pod.metadata.controller, self._item
        if owner is None or pod.namespace != item.namespace:
            return False
        if (owner.kind, owner.name) == (item.kind, item.name):
            return True
        if not self._deployment or owner.kind != "ReplicaSet":
            return False
        # A ReplicaSet that is not in the input is recognised by its name, <deployment>-<hash>.
        prefix = f"{item.name}-"
        name_matches = owner.name.startswith(prefix) and "-" not in owner.name.removeprefix(prefix)
        return self._sets.get(owner.name, name_matches)


def _with_missing_pods(snapshot: Snapshot, item: KubeObject) -> tuple[Snapshot, list[str]]:
    """Create a workload's missing pods; return the snapshot and admission's rejections."""
    objects = Objects()
    for field in fields(snapshot):
        items = getattr(snapshot, field.name)
        if isinstance(items, tuple):
            for each in items:
                if isinstance(each, KubeObject):
                    objects.include("", each)
    expand_workload(objects, item)
    pods = [_created(pod, snapshot) for pod in objects.of(Pod)[len(snapshot.pods) :]]
    return with_new_pods(replace(snapshot, replica_sets=objects.of(ReplicaSet)), pods)


def _created(pod: Pod, snapshot: Snapshot) -> Pod:
    """Return a pod with the time of the round as its creation time."""
    meta = pod.metadata.model_copy(update={"creation_timestamp": snapshot.now})
    return pod.model_copy(update={"metadata": meta})
