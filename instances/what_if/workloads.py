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
from ...models.lifecycle.owners import (
    Owners,
    PodOwner,
    active_pods,
    as_pod_owner,
    with_metadata,
    with_replicas,
)
from ...models.lifecycle.pod_factory import with_new_pods
from ...models.lifecycle.pod_removal import without_pods
from ...models.lifecycle.scaling import surplus_pods
from ...models.validation import title
from ..expand import Expander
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
    owners = Owners(snapshot)
    old = find(snapshot, change.workload, owners.kinds.scalable_kinds())
    if parent := owners.of(old):
        raise KubestowError(f"{title(old)} is managed by {title(parent)}; scale that instead")
    scaled = with_replicas(old, change.replicas)
    if (new := as_pod_owner(scaled, owners.kinds)) is None:
        raise KubestowError(f"{title(old)} has no pod template")
    snapshot = with_object(snapshot, old, scaled)
    surplus = dict.fromkeys(pod.key for pod in surplus_pods(new, active_pods(snapshot, new)))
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
    expander = Expander(Owners(snapshot), snapshot.pods)
    objects = list(expander.new_objects(item, list(expander.vacancies(item))))
    sets = (*snapshot.replica_sets, *(each for each in objects if isinstance(each, ReplicaSet)))
    pods = (with_metadata(each, creation_timestamp=snapshot.now) for each in objects if isinstance(each, Pod))
    return with_new_pods(replace(snapshot, replica_sets=sets), pods)
