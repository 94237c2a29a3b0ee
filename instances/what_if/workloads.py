"""Scaling workloads: missing replicas are created and surplus ones deleted.

A Deployment's surplus replicas are chosen across all its ReplicaSets. They leave at once, without a
termination period.

Source: kubernetes pkg/controller/{replicaset,statefulset,job}.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.errors import KubestowError
from ...models.kubernetes.controllers import ReplicaSet
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.workload_kinds import SCALABLE_KINDS
from ...models.lifecycle.owners import (
    Owners,
    PodOwner,
    active_pods,
    with_metadata,
    with_replicas,
    workloads_in,
)
from ...models.lifecycle.pod_factory import with_new_pods
from ...models.lifecycle.pod_removal import without_pods
from ...models.lifecycle.surplus import surplus_pods
from ...models.validation import title
from ..expand import expand_workload
from ..parsing.objects import Objects
from ..size_limits import MAX_PODS
from .references import find, with_object

if TYPE_CHECKING:
    from ...models.inputs.changes import ChangedCluster, ScaleWorkload
    from ...models.snapshot import Snapshot


def scale(changed: ChangedCluster, change: ScaleWorkload) -> ChangedCluster:
    """Set a workload's replicas, or a Job's parallelism."""
    snapshot = changed.snapshot
    if not 0 <= change.replicas <= MAX_PODS:
        raise KubestowError(
            f"cannot scale to {change.replicas} replicas; the count must be from 0 to {MAX_PODS}"
        )
    old = find(snapshot, change.workload, SCALABLE_KINDS)
    if parent := Owners(snapshot).of(old):
        raise KubestowError(f"{title(old)} is managed by {title(parent)}; scale that instead")
    new = with_replicas(old, change.replicas)
    snapshot = with_object(snapshot, old, new)
    surplus = dict.fromkeys(pod.key for pod in surplus_pods(new, active_pods(snapshot, new), change.replicas))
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


def _with_missing_pods(snapshot: Snapshot, item: PodOwner) -> tuple[Snapshot, list[str]]:
    """Create a workload's missing pods; return the snapshot and admission's rejections."""
    objects = Objects()
    for each in (*workloads_in(snapshot), *snapshot.pods):
        objects.include("", each)
    expand_workload(objects, item)
    pods = [_created(pod, snapshot) for pod in objects.of(Pod)[len(snapshot.pods) :]]
    return with_new_pods(replace(snapshot, replica_sets=objects.of(ReplicaSet)), pods)


def _created(pod: Pod, snapshot: Snapshot) -> Pod:
    """Return a pod with the time of the round as its creation time."""
    return with_metadata(pod, creation_timestamp=snapshot.now)
