"""Bind new PersistentVolumeClaims as the volume controller and the provisioners would (docs/lifecycle.md).

A claim that does not wait for its first consumer takes the smallest matching volume, or else gets a new one.
The provisioner then chooses the zone without regard to the pod. kubestow cannot know that choice, so it
leaves the volume accessible from every allowed zone, and records a *doubt* on it, which becomes a condition.

Source: kubernetes pkg/controller/volume/persistentvolume/{pv_controller,index}.go.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from typing import Final, NamedTuple

from ..kubernetes.annotations import BIND_COMPLETED, VOLUME_DOUBT
from ..kubernetes.label_selectors import NodeSelector, NodeSelectorRequirement, NodeSelectorTerm
from ..kubernetes.meta import ObjectMeta
from ..kubernetes.node import ZONE, Node
from ..kubernetes.pod import Pod
from ..kubernetes.storage import (
    NO_PROVISIONER,
    CSIPersistentVolumeSource,
    ObjectReference,
    PersistentVolume,
    PersistentVolumeClaim,
    PersistentVolumeSpec,
    StorageClass,
    VolumeNodeAffinity,
    capacity_of,
    class_of_claim,
    class_of_volume,
    default_storage_class,
    mismatch,
)
from ..snapshot import Snapshot
from .new_claims import ephemeral_claims
from .owners import stable_uid, with_metadata, with_spec, with_status

_HOSTNAME: Final = "kubernetes.io/hostname"
_ZONE_LABELS: Final = (ZONE, "failure-domain.beta.kubernetes.io/zone")
# The topology of well-known provisioners, for inputs that do not show it.
_TOPOLOGY_KEYS: Final = {
    **dict.fromkeys(("ebs.csi.aws.com", "ebs.csi.eks.amazonaws.com", "kubernetes.io/aws-ebs"), ZONE),
    **dict.fromkeys(("pd.csi.storage.gke.io", "kubernetes.io/gce-pd"), ZONE),
    **dict.fromkeys(("disk.csi.azure.com", "kubernetes.io/azure-disk"), ZONE),
    **dict.fromkeys(("cinder.csi.openstack.org", "kubernetes.io/cinder"), ZONE),
    **dict.fromkeys(("rancher.io/local-path", "openebs.io/local", "topolvm.io"), _HOSTNAME),
}

Binding = tuple[PersistentVolumeClaim, PersistentVolume]


class _Provisioning(NamedTuple):
    """The node affinity of a class's new volumes, and why it may be wrong."""

    affinity: VolumeNodeAffinity | None
    doubt: str


class NewVolumes:
    """Finds or provisions volumes for the new claims of one snapshot. Each volume is given out once."""

    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._classes = {item.name: item for item in snapshot.storage_classes}
        self._default_class = default_storage_class(snapshot.storage_classes)
        self._provisioning: dict[str, _Provisioning] = {}
        self._keys: dict[str, tuple[str, ...]] = {}

    def bind(self, claim: PersistentVolumeClaim) -> Binding | None:
        """Return a claim and its volume once they are bound; None if it has to wait."""
        if claim.spec.volume_name and BIND_COMPLETED in claim.metadata.annotations:
            return None
        storage_class = self._class_of(claim)
        waits = storage_class and storage_class.volume_binding_mode == "WaitForFirstConsumer"
        if waits and not claim.spec.volume_name:
            return None
        if volume := self._take_existing(claim):
            return bound(claim, volume)
        if storage_class is None or not self._is_provisioned(claim):
            return None
        return bound(claim, _new_volume(claim, storage_class, *self._immediate(storage_class)))

    def provision_on(self, claim: PersistentVolumeClaim, node: Node) -> Binding:
        """Return a claim and its new volume, once the scheduler has selected a node for it."""
        storage_class, labels = (
            self._classes[class_of_claim(claim, self._default_class)],
            node.metadata.labels,
        )
        domain = {key: (labels[key],) for key in self._topology_keys(storage_class) if key in labels}
        return bound(claim, _new_volume(claim, storage_class, _affinity([domain] if domain else []), ""))

    def doubts(self, pod: Pod) -> Iterator[str]:
        """Yield the doubts about the new volumes of a pod, or of its replacement if it runs."""
        if not (self._has_immediate_class and pod.spec.volumes):
            return
        for volume in pod.spec.volumes:
            source = volume.persistent_volume_claim
            name = source.claim_name if source else f"{pod.name}-{volume.name}"
            if doubt := self._recorded_doubts.get(f"{pod.namespace}/{name}"):
                yield doubt
        for claim in ephemeral_claims(pod) if pod.spec.node_name else ():
            storage_class = self._class_of(claim)
            is_immediate = storage_class and storage_class.volume_binding_mode == "Immediate"
            if storage_class and is_immediate and (doubt := self._immediate(storage_class).doubt):
                yield doubt

    @cached_property
    def _has_immediate_class(self) -> bool:
        return any(item.volume_binding_mode == "Immediate" for item in self._classes.values())

    @cached_property
    def _recorded_doubts(self) -> dict[str, str]:
        return {
            f"{claim.namespace}/{claim.name}": doubt
            for volume in self._snapshot.persistent_volumes
            if (doubt := volume.metadata.annotations.get(VOLUME_DOUBT)) and (claim := volume.spec.claim_ref)
        }

    def _class_of(self, claim: PersistentVolumeClaim) -> StorageClass | None:
        return self._classes.get(class_of_claim(claim, self._default_class))

    def _is_provisioned(self, claim: PersistentVolumeClaim) -> bool:
        """Whether a provisioner serves a claim. None does if the claim names or selects its volume."""
        storage_class = self._class_of(claim)
        has_provisioner = storage_class is not None and storage_class.provisioner not in ("", NO_PROVISIONER)
        return has_provisioner and not (claim.spec.volume_name or claim.spec.selector)

    @cached_property
    def _unbound(self) -> dict[tuple[str, str], dict[str, PersistentVolume]]:
        """The volumes that can be bound, smallest first: by their reserved claim, or else by class."""
        unbound: dict[tuple[str, str], dict[str, PersistentVolume]] = defaultdict(dict)
        for volume in sorted(
            self._snapshot.persistent_volumes, key=lambda item: (capacity_of(item), item.name)
        ):
            claim = volume.spec.claim_ref
            if volume.status.phase in (None, "Available", "Pending") and not (claim and claim.uid):
                key = (
                    ("claim", f"{claim.namespace}/{claim.name}")
                    if claim
                    else ("class", class_of_volume(volume))
                )
                unbound[key][volume.name] = volume
        return unbound

    def _take_existing(self, claim: PersistentVolumeClaim) -> PersistentVolume | None:
        class_name = class_of_claim(claim, self._default_class)
        for volumes in (self._unbound["claim", claim.key], self._unbound["class", class_name]):
            for volume in volumes.values():
                if claim.spec.volume_name in (None, "", volume.name) and not mismatch(claim, volume):
                    return volumes.pop(volume.name)
        return None

    def _immediate(self, storage_class: StorageClass) -> _Provisioning:
        if storage_class.name not in self._provisioning:
            self._provisioning[storage_class.name] = self._predict(storage_class)
        return self._provisioning[storage_class.name]

    def _predict(self, storage_class: StorageClass) -> _Provisioning:
        """Work out where the volumes of an Immediate class appear: in an allowed domain that has a node."""
        affinity = _affinity(
            {item.key: item.values for item in term.match_label_expressions}
            for term in storage_class.allowed_topologies
        )
        allowed = [
            node.metadata.labels
            for node in self._snapshot.nodes
            if not (affinity and affinity.required)
            or affinity.required.matches(node.metadata.labels, node.name)
        ]
        domains = {
            key: values
            for key in self._topology_keys(storage_class)
            if (values := tuple({labels[key] for labels in allowed if key in labels}))
        }
        doubt, name = "", storage_class.name
        if ambiguous := [key for key, values in domains.items() if len(values) > 1]:
            place = "zone" if "zone" in ambiguous[0] else ambiguous[0]
            doubt = (
                f"StorageClass {name} binds Immediately, so the {place} of a new volume is unknown; "
                "WaitForFirstConsumer lets the scheduler choose it"
            )
        elif domains:
            affinity = _affinity([domains])
        for claim in self._snapshot.persistent_volume_claims:
            is_stuck = claim.status.phase == "Pending" and claim.metadata.creation_timestamp
            if is_stuck and self._class_of(claim) is storage_class and self._is_provisioned(claim):
                doubt = (
                    f"the provisioner of StorageClass {name} may be failing, as claim {claim.key} is Pending"
                )
                break
        return _Provisioning(affinity, doubt)

    def _topology_keys(self, storage_class: StorageClass) -> tuple[str, ...]:
        if storage_class.name not in self._keys:
            self._keys[storage_class.name] = tuple(dict.fromkeys(self._observed_keys(storage_class)))
        return self._keys[storage_class.name]

    def _observed_keys(self, storage_class: StorageClass) -> list[str]:
        """Return the node labels that limit a class's volumes, as its volumes or else its driver show."""
        peers = [
            volume
            for volume in self._snapshot.persistent_volumes
            if class_of_volume(volume) == storage_class.name
            and VOLUME_DOUBT not in volume.metadata.annotations
        ]
        keys = [
            item.key for term in storage_class.allowed_topologies for item in term.match_label_expressions
        ]
        for volume in peers:
            required = volume.spec.node_affinity.required if volume.spec.node_affinity else None
            terms = required.node_selector_terms if required else ()
            keys += (item.key for term in terms for item in term.match_expressions if item.operator == "In")
            keys += (key for key in _ZONE_LABELS if key in volume.metadata.labels)
        if keys or peers:
            return keys
        if known := _TOPOLOGY_KEYS.get(storage_class.provisioner):
            return [known]
        drivers = (driver for item in self._snapshot.csi_nodes for driver in item.spec.drivers)
        return [
            key for item in drivers if item.name == storage_class.provisioner for key in item.topology_keys
        ]


def _affinity(terms: Iterable[Mapping[str, tuple[str, ...]]]) -> VolumeNodeAffinity | None:
    """Return the affinity for nodes that match any term, each with the allowed values of some labels."""
    selector_terms = tuple(
        NodeSelectorTerm(
            match_expressions=tuple(
                NodeSelectorRequirement(key=key, operator="In", values=values) for key, values in term.items()
            )
        )
        for term in terms
    )
    return (
        VolumeNodeAffinity(required=NodeSelector(node_selector_terms=selector_terms))
        if selector_terms
        else None
    )


def _new_volume(
    claim: PersistentVolumeClaim, storage_class: StorageClass, affinity: VolumeNodeAffinity | None, doubt: str
) -> PersistentVolume:
    name = f"pvc-{stable_uid('PersistentVolume', claim.namespace, claim.name)}"
    is_csi = "/" not in storage_class.provisioner
    spec = PersistentVolumeSpec(
        capacity=claim.spec.resources.requests,
        access_modes=claim.spec.access_modes,
        storage_class_name=storage_class.name,
        volume_mode=claim.spec.volume_mode,
        node_affinity=affinity,
        csi=CSIPersistentVolumeSource(driver=storage_class.provisioner, volume_handle=name)
        if is_csi
        else None,
    )
    return PersistentVolume(
        metadata=ObjectMeta(name=name, annotations={VOLUME_DOUBT: doubt} if doubt else {}), spec=spec
    )


def bound(claim: PersistentVolumeClaim, volume: PersistentVolume) -> Binding:
    """Return a claim and a volume that are bound to each other."""
    reference = ObjectReference(namespace=claim.namespace, name=claim.name, uid=claim.metadata.uid)
    claim = with_metadata(claim, annotations=claim.metadata.annotations | {BIND_COMPLETED: "yes"})
    claim = with_spec(claim, volume_name=volume.name, storage_class_name=class_of_volume(volume))
    return with_status(claim, phase="Bound"), with_status(
        with_spec(volume, claim_ref=reference), phase="Bound"
    )


def with_bindings(snapshot: Snapshot, bindings: Iterable[Binding]) -> Snapshot:
    """Return a snapshot with some bound claims and their volumes, which replace those of the same name."""
    claims, volumes = dict(snapshot.volume_claims_by_key), dict(snapshot.volumes_by_name)
    for claim, volume in bindings:
        claims[claim.key], volumes[volume.name] = claim, volume
    return replace(
        snapshot, persistent_volume_claims=tuple(claims.values()), persistent_volumes=tuple(volumes.values())
    )


def with_new_volumes(snapshot: Snapshot, new_claims: Container[str]) -> Snapshot:
    """Return a snapshot in which the claims with some keys are bound, unless they have to wait."""
    if not new_claims:
        return snapshot
    volumes = NewVolumes(snapshot)
    claims = (claim for claim in snapshot.persistent_volume_claims if claim.key in new_claims)
    bindings = list(filter(None, map(volumes.bind, claims)))
    return with_bindings(snapshot, bindings) if bindings else snapshot


def is_unsubmitted(claim: PersistentVolumeClaim) -> bool:
    """Whether a claim is a manifest that the volume controller has not seen yet."""
    return claim.status.phase is None and claim.metadata.creation_timestamp is None
