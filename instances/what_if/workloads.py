"""Scaling workloads: missing replicas are created and surplus ones deleted.

A Deployment in a rollout scales its ReplicaSets in proportion. Surplus replicas leave at once, without a
termination period.

Source: kubernetes pkg/controller/{replicaset,statefulset,job}.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import islice
from typing import TYPE_CHECKING

from ...models.errors import KubestowError
from ...models.kubernetes.controllers import Deployment, PodOwner, ReplicaSet
from ...models.kubernetes.pod import Pod
from ...models.lifecycle.owners import (
    Owners,
    as_pod_owner,
    is_active,
    owner_key,
    with_metadata,
    with_replicas,
    with_spec,
)
from ...models.lifecycle.pod_factory import with_new_pods
from ...models.lifecycle.pod_removal import without_pods
from ...models.lifecycle.revisions import scaled_replica_sets
from ...models.lifecycle.scaling import surplus_pods, surplus_units
from ...models.validation import title
from ..expand import Expander
from ..other_schedulers.translate import retranslated
from ..size_limits import MAX_PODS
from .references import find, with_object

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...models.inputs.changes import ChangedCluster, ScaleWorkload
    from ...models.kubernetes.custom_workloads import CustomWorkload


def scale(changed: ChangedCluster, change: ScaleWorkload) -> ChangedCluster:
    """Set a workload's replicas, a Job's parallelism, or an operator's number of units."""
    kinds = Owners(changed.snapshot).kinds
    old = find(changed.snapshot, change.workload, (*kinds.scalable_kinds(), *kinds.kinds_with_units()))
    if kinds.row_of(old).units:
        return with_units(changed, old, change.replicas)
    scaled = with_replicas(old, change.replicas)
    if (new := as_pod_owner(scaled, kinds)) is None:
        raise KubestowError(f"{title(old)} has no pod template")
    return resized(
        replace(changed, snapshot=with_object(changed.snapshot, old, scaled)), new, change.replicas
    )


def check_count(replicas: int) -> None:
    """Raise KubestowError unless a cluster can hold that many replicas."""
    if not 0 <= replicas <= MAX_PODS:
        raise KubestowError(f"cannot scale to {replicas} replicas; the count must be from 0 to {MAX_PODS}")


def with_units(changed: ChangedCluster, old: CustomWorkload, units: int) -> ChangedCluster:
    """Delete a workload's highest units, or create further ones."""
    check_count(units)
    if old.metadata.controller:
        raise KubestowError(f"{title(old)} is managed by {' '.join(owner_key(old))}; scale that instead")
    before, new = changed.snapshot, with_spec(old, units=units, first_new_unit=old.spec.units)
    surplus, scaled_sets = surplus_units(Owners(before), new, before.pods)
    after = replace(
        retranslated(with_object(before, old, new), creating=[new]),
        custom_resources=with_object(before, old, with_spec(old, units=units)).custom_resources,
        stateful_sets=tuple({each.key: each for each in (*before.stateful_sets, *scaled_sets)}.values()),
    )
    new_pods = (*changed.new_pods, *(pod.key for pod in after.pods[len(before.pods) :]))
    notes = (*changed.notes, *(note for note in after.notes if note not in before.notes))
    changed = replace(changed, snapshot=after, new_pods=new_pods, notes=notes)
    return without_unwanted_pods(changed, [pod.key for pod in surplus], {})


def resized(changed: ChangedCluster, item: PodOwner, replicas: int) -> ChangedCluster:
    """Delete and create the pods of a workload whose count has been set to `replicas`."""
    check_count(replicas)
    owners = Owners(changed.snapshot)
    if parent := owners.of(item):
        raise KubestowError(f"{title(item)} is managed by {title(parent)}; scale that instead")
    before, key = changed.snapshot, (item.kind, item.key)
    expander, in_use = Expander(owners, before.pods), []
    if isinstance(item, Deployment) and owners.revision_label(item):
        unedited = with_spec(item, template=before.original_templates.get(key, item.spec.template))
        in_use = scaled_replica_sets(item, expander.replica_sets(unedited))
        sets = {each.key: each for each in (*before.replica_sets, *in_use)}
        before = replace(before, replica_sets=tuple(sets.values()))
    parts: Sequence[PodOwner] = in_use if len(in_use) > 1 else [item]
    pods = Owners(before).dependents(filter(is_active, expander.pods[key]))
    surplus = [pod.key for each in parts for pod in surplus_pods(each, pods[each.kind, each.key])]
    changed = without_unwanted_pods(replace(changed, snapshot=before), surplus, {})
    return with_missing_pods(changed, [(item, MAX_PODS)])


def without_unwanted_pods(
    changed: ChangedCluster, removed: Sequence[str], recreated: Mapping[str, str]
) -> ChangedCluster:
    """Remove some pods, by key, and recreate others, which are given with their former nodes."""
    gone, added = set(removed), set(changed.new_pods)
    return replace(
        changed,
        snapshot=without_pods(changed.snapshot, gone, recreated),
        removed=(*changed.removed, *(key for key in removed if key not in added)),
        new_pods=tuple(key for key in changed.new_pods if key not in gone),
        recreated={key: node for key, node in {**changed.recreated, **recreated}.items() if key not in gone},
    )


def with_missing_pods(changed: ChangedCluster, limits: Sequence[tuple[PodOwner, int]]) -> ChangedCluster:
    """Create the missing pods of some workloads, up to a limit for each, and note admission's rejections."""
    if not limits:
        return changed
    before = changed.snapshot
    expander = Expander(Owners(before), before.pods)
    total, vacancies = len(changed.new_pods), []
    for item, limit in limits:
        vacancies.append((item, list(islice(expander.vacancies(item), limit))))
        if (total := total + len(vacancies[-1][1])) > MAX_PODS:
            raise KubestowError(f"{title(item)} would bring the new pods to {total}; the limit is {MAX_PODS}")
    objects = [each for item, places in vacancies for each in expander.new_objects(item, places)]
    sets = (*before.replica_sets, *(each for each in objects if isinstance(each, ReplicaSet)))
    pods = (with_metadata(each, creation_timestamp=before.now) for each in objects if isinstance(each, Pod))
    after, notes = with_new_pods(replace(before, replica_sets=sets), pods)
    new_pods = (*changed.new_pods, *(pod.key for pod in after.pods[len(before.pods) :]))
    return replace(changed, snapshot=after, notes=(*changed.notes, *notes), new_pods=new_pods)
