"""Diagnose why a pod's PersistentVolumeClaims get no volume.

kube-scheduler reports only that a claim is unbound. The reason lies with the claim's class, its provisioner
or the existing volumes.

Source: kubernetes pkg/controller/volume/persistentvolume/pv_controller.go (syncUnboundClaim).
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ...framework.index.caches import Dependency, cached
from ...framework.volumes.claims import claims_of
from ...framework.volumes.pod_volumes import uses_of
from ...framework.volumes.provisioning import NO_SPACE, provisioning_verdicts
from ...framework.volumes.storage import is_bound, storage_of
from ...framework.volumes.unbound_volumes import requirements_of
from ...models.kubernetes.annotations import SELECTED_NODE
from ...models.kubernetes.quantity import format_quantity
from ...models.kubernetes.storage import (
    NO_PROVISIONER,
    capacity_of,
    class_of_volume,
    mismatch,
    mismatches,
    requested,
)
from ...models.lifecycle.new_volumes import is_unsubmitted
from .facts import fact
from .volume_locations import location_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...models.fact_rules import FactRule
    from ...models.kubernetes.storage import PersistentVolume, PersistentVolumeClaim, StorageClass
    from ...models.pending import Fact

# With these problems, a claim may only wait for the pod's other claims.
_UNCERTAIN: Final = ("volume-elsewhere", "volumes-taken", "not-bound-yet", "unsubmitted-binding")
_MAX_COMPARED: Final = 200
"""The number of volumes among which a claim's nearest miss is sought."""


def unbound_claims(cluster: Cluster, i: int, message: str, nodes: Bools | None = None) -> Fact | None:
    """Diagnose the claims of pod i that get no volume; None if all are bound.

    `nodes` are those that the volume filters reject. Without it, the pod is rejected before any node is
    tried, so a claim that waits for its first consumer is not the cause. `message` is kube-scheduler's.
    """
    storage = storage_of(cluster)
    problems = {
        claim.key: _diagnose(cluster, claim, nodes)
        for use in uses_of(cluster).of(i).claims
        if (claim := storage.claims.get(use.key))
        and not is_bound(claim)
        and (nodes is not None or claim.spec.volume_name or not storage.waits_for_consumer(claim))
    }
    known = [problem for problem in problems.values() if problem]
    if not known:
        return None
    first = min(known, key=lambda problem: problem.rule in _UNCERTAIN or "partly" in problem.values)
    claims = (key for key, problem in problems.items() if problem == first)
    return fact("unbound-claim", *claims, also=[first], message=message)


def uses_unbound_claim(cluster: Cluster, i: int) -> bool:
    """Whether pod i has a claim that is bound together with it."""
    claims = claims_of(cluster).of(i)
    return claims is not None and bool(claims.unbound)


def needs_free_volume(cluster: Cluster, i: int) -> bool:
    """Whether pod i has such a claim for which no node can have a volume provisioned."""
    claims = claims_of(cluster).of(i)
    return claims is not None and any(
        provisioning_verdicts(cluster, claim.requirements).all() for claim in claims.unbound
    )


def _diagnose(cluster: Cluster, claim: PersistentVolumeClaim, nodes: Bools | None) -> Fact | None:
    storage = storage_of(cluster)
    if name := claim.spec.volume_name:
        if name not in storage.volume_number:
            return fact("absent", name, type="PersistentVolume")
        return _named_volume_problem(claim, storage.volumes[storage.volume_number[name]])
    class_name = storage.class_of(claim)
    storage_class = storage.classes.get(class_name)
    if storage_class and storage_class.provisioner not in ("", NO_PROVISIONER):
        return _provisioning_problem(cluster, claim, storage_class, nodes)
    volumes = _unused_volumes(cluster).get(class_name, ())
    own = [volume for volume in volumes if _claim_key(volume) == claim.key]
    if own:
        return _named_volume_problem(claim, own[0])
    if problem := _static_problem(claim, volumes, nodes):
        return problem
    if storage_class:
        return fact("no-provisioner", class_name, also=_used_match(cluster, claim))
    if class_name:
        return fact("absent", class_name, type="StorageClass")
    if claim.spec.storage_class_name == "":
        return fact("empty-class", also=_used_match(cluster, claim))
    if not storage.classes:
        return fact("no-classes")
    best = min(storage.classes.values(), key=lambda item: (item.provisioner == NO_PROVISIONER, item.name))
    return fact("no-default-class", best.name)


def _named_volume_problem(claim: PersistentVolumeClaim, volume: PersistentVolume) -> Fact:
    """Diagnose a claim that names a volume, or that a volume is reserved for."""
    reference, owner = volume.spec.claim_ref, _claim_key(volume)
    is_stale = reference is not None and reference.uid not in ("", claim.metadata.uid)
    if volume.status.phase in ("Released", "Failed") or (owner == claim.key and is_stale):
        return fact("released-volume", volume.name)
    if owner not in ("", claim.key):
        return fact("claimed-volume", volume.name, claim=owner)
    if difference := _differences(claim, volume):
        return fact("volume-mismatch", volume.name, difference=difference)
    if (claim.spec.storage_class_name or "") != class_of_volume(volume):
        return fact("volume-class", volume.name)
    if location := location_of(volume):
        return fact("volume-elsewhere", volume.name, location=location)
    return _not_bound_yet(claim, volume)


def _static_problem(
    claim: PersistentVolumeClaim, volumes: Sequence[PersistentVolume], nodes: Bools | None
) -> Fact | None:
    """Diagnose a claim by the unused volumes of its class; None if none of them comes close."""
    free = [volume for volume in volumes if volume.spec.claim_ref is None]
    matching = next((volume for volume in free if not mismatch(claim, volume)), None)
    if matching and nodes is None:
        return _not_bound_yet(claim, matching)
    for volume in volumes:
        if volume.status.phase == "Released" and not mismatch(claim, volume):
            return fact("released-volume", volume.name)
    if matching:
        return fact("volumes-taken", matching.name, location=location_of(matching))
    if not free:
        return None
    nearest = min(free[:_MAX_COMPARED], key=lambda volume: len([*mismatches(claim, volume)]))
    return fact("no-matching-volume", nearest.name, difference=_differences(claim, nearest))


def _differences(claim: PersistentVolumeClaim, volume: PersistentVolume) -> str:
    sizes = capacity_of(volume), requested(claim)
    amounts = " (it has {}, and the claim requests {})".format(*map(format_quantity, sizes))
    return " and ".join(mismatches(claim, volume)) + (amounts if sizes[0] < sizes[1] else "")


def _used_match(cluster: Cluster, claim: PersistentVolumeClaim) -> list[Fact]:
    """Return a volume that would serve a claim, if another claim did not have it."""
    storage = storage_of(cluster)
    class_name = storage.class_of(claim)
    for volume in storage.volumes[:_MAX_COMPARED]:
        if class_of_volume(volume) == class_name and _claim_key(volume) and not mismatch(claim, volume):
            return [fact("used-volume", volume.name, claim=_claim_key(volume))]
    return []


def _provisioning_problem(
    cluster: Cluster, claim: PersistentVolumeClaim, storage_class: StorageClass, nodes: Bools | None
) -> Fact | None:
    """Diagnose a claim whose class has a provisioner; None if it can be provisioned."""
    name = storage_class.name
    if nodes is None:
        if claim.spec.selector is not None:
            return fact("claim-selector")
        if is_unsubmitted(claim):
            return fact("unsubmitted-claim", name)
        return fact("silent-provisioner", name, provisioner=storage_class.provisioner)
    selected = claim.metadata.annotations.get(SELECTED_NODE)
    if selected and not (selected in cluster.node_index and (~nodes)[cluster.node_index[selected]]):
        return fact("selected-node" if selected in cluster.node_index else "absent-selected-node", selected)
    verdicts = provisioning_verdicts(cluster, requirements_of(storage_of(cluster), claim))[nodes]
    if not verdicts.any():
        return None
    lack: FactRule = "storage-capacity" if name in storage_of(cluster).capacities else "no-storage-capacity"
    rule = lack if (verdicts == NO_SPACE).any() else "allowed-topologies"
    return fact(rule, name) if verdicts.all() else fact(rule, name, partly=True)


def _not_bound_yet(claim: PersistentVolumeClaim, volume: PersistentVolume) -> Fact:
    return fact("unsubmitted-binding" if is_unsubmitted(claim) else "not-bound-yet", volume.name)


def _claim_key(volume: PersistentVolume) -> str:
    reference = volume.spec.claim_ref
    return f"{reference.namespace}/{reference.name}" if reference else ""


@cached(Dependency.STRUCTURE, any_queue=True)
def _unused_volumes(cluster: Cluster) -> dict[str, list[PersistentVolume]]:
    """Return by class the volumes that no claim is bound to."""
    storage, volumes = storage_of(cluster), defaultdict(list)
    used = {claim.spec.volume_name for claim in storage.claims.values()}
    for volume in storage.volumes:
        if volume.name not in used:
            volumes[class_of_volume(volume)].append(volume)
    return volumes
