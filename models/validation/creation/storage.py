"""Validate new PersistentVolumes, PersistentVolumeClaims, StorageClasses and CSI objects.

Unlike the API server, this accepts a volume without a source, and a CSINode driver without a `nodeID`.

Source: kubernetes pkg/apis/core/validation and pkg/apis/storage/validation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...kubernetes.quantity import format_quantity
from ...kubernetes.volumes import PersistentVolumeClaimSpec
from ..faults import FieldError, FieldErrors, in_enum, required_text, unique
from .metadata import new_node_selector_errors, new_selector_errors
from .names import (
    driver_name_error,
    format_errors,
    list_format_errors,
    object_name_error,
    qualified_name_error,
)
from .sources import in_tree_errors

if TYPE_CHECKING:
    from ...kubernetes.storage import (
        CSINode,
        CSIStorageCapacity,
        PersistentVolume,
        PersistentVolumeClaim,
        StorageClass,
        TopologySelectorTerm,
        VolumeAttachment,
    )

_EXCLUSIVE_MODE = "ReadWriteOncePod"


def _access_mode_errors(modes: tuple[str, ...], path: str) -> FieldErrors:
    if _EXCLUSIVE_MODE in modes and len(set(modes)) > 1:
        yield FieldError(path, f"cannot combine {_EXCLUSIVE_MODE} with other access modes")


def new_claim_spec_errors(spec: PersistentVolumeClaimSpec, path: str) -> FieldErrors:
    """Validate a new claim's spec."""
    yield from _access_mode_errors(spec.access_modes, f"{path}.accessModes")
    yield from format_errors(spec.storage_class_name, object_name_error, f"{path}.storageClassName")
    yield from format_errors(
        spec.volume_attributes_class_name, object_name_error, f"{path}.volumeAttributesClassName"
    )
    request = spec.resources.requests.get("storage")
    if request is not None and request <= 0:
        yield FieldError(
            f"{path}.resources.requests.storage", f"must be greater than 0, not {format_quantity(request)}"
        )
    yield from new_selector_errors(spec.selector, f"{path}.selector")


def new_persistent_volume_claim_errors(claim: PersistentVolumeClaim) -> FieldErrors:
    """Validate a new claim."""
    yield from new_claim_spec_errors(claim.spec, "spec")


def new_persistent_volume_errors(volume: PersistentVolume) -> FieldErrors:
    """Validate a new volume."""
    spec = volume.spec
    yield from _access_mode_errors(spec.access_modes, "spec.accessModes")
    for name, quantity in spec.capacity.items():
        if name != "storage":
            yield FieldError(f"spec.capacity.{name}", "is not a volume resource; use storage")
        elif quantity <= 0:
            yield FieldError(
                "spec.capacity.storage", f"must be greater than 0, not {format_quantity(quantity)}"
            )
    yield from format_errors(spec.storage_class_name, object_name_error, "spec.storageClassName")
    if spec.volume_attributes_class_name is not None:
        yield from required_text(spec.volume_attributes_class_name, "spec.volumeAttributesClassName")
        yield from format_errors(
            spec.volume_attributes_class_name, object_name_error, "spec.volumeAttributesClassName"
        )
        if spec.csi is None:
            yield FieldError("spec.csi", "required with a volumeAttributesClassName")
    yield from in_enum(
        spec.persistent_volume_reclaim_policy or None,
        ("Retain", "Delete", "Recycle"),
        "spec.persistentVolumeReclaimPolicy",
    )
    if len(spec.sources) > 1:
        yield FieldError("spec", f"must have one source, not {' and '.join(spec.sources)}")
    yield from in_tree_errors(spec, "spec")
    if spec.csi is not None:
        yield from required_text(spec.csi.driver, "spec.csi.driver")
        yield from format_errors(spec.csi.driver, driver_name_error, "spec.csi.driver")
        yield from required_text(spec.csi.volume_handle, "spec.csi.volumeHandle")
    if spec.local is not None and spec.node_affinity is None:
        yield FieldError("spec.nodeAffinity", "required for a local volume")
    if spec.node_affinity is not None:
        yield from new_node_selector_errors(spec.node_affinity.required, "spec.nodeAffinity.required")


def new_storage_class_errors(item: StorageClass) -> FieldErrors:
    """Validate a new storage class."""
    yield from format_errors(item.provisioner.lower(), qualified_name_error, "provisioner")
    seen: list[dict[str, frozenset[str]]] = []
    for index, term in enumerate(item.allowed_topologies):
        where = f"allowedTopologies[{index}].matchLabelExpressions"
        yield from _topology_errors(term, where)
        labels = {condition.key: frozenset(condition.values) for condition in term.match_label_expressions}
        if labels in seen:
            yield FieldError(where, "duplicate of an earlier term")
        seen.append(labels)


def _topology_errors(term: TopologySelectorTerm, path: str) -> FieldErrors:
    if not term.match_label_expressions:
        yield FieldError(path, "must have at least one entry")
    for index, condition in enumerate(term.match_label_expressions):
        yield from format_errors(condition.key, qualified_name_error, f"{path}[{index}].key")
        yield from unique(condition.values, f"{path}[{index}].values", "")
    yield from unique((item.key for item in term.match_label_expressions), path, "key")


def new_csi_node_errors(item: CSINode) -> FieldErrors:
    """Validate a new CSINode."""
    for index, driver in enumerate(item.spec.drivers):
        where = f"spec.drivers[{index}]"
        yield from format_errors(driver.name, driver_name_error, f"{where}.name")
        yield from list_format_errors(driver.topology_keys, qualified_name_error, f"{where}.topologyKeys")
        yield from unique(driver.topology_keys, f"{where}.topologyKeys", "")


def new_storage_capacity_errors(item: CSIStorageCapacity) -> FieldErrors:
    """Validate a new CSIStorageCapacity."""
    yield from format_errors(item.storage_class_name, object_name_error, "storageClassName")
    yield from new_selector_errors(item.node_topology, "nodeTopology")


def new_attachment_errors(item: VolumeAttachment) -> FieldErrors:
    """Validate a new attachment."""
    yield from format_errors(item.spec.attacher, driver_name_error, "spec.attacher")
    yield from format_errors(item.spec.node_name, object_name_error, "spec.nodeName")
    sources = (item.spec.source.persistent_volume_name or None, item.spec.source.inline_volume_spec)
    if sum(source is not None for source in sources) != 1:
        yield FieldError("spec.source", "must have exactly one of persistentVolumeName and inlineVolumeSpec")
