"""Validate PersistentVolumes, PersistentVolumeClaims, StorageClasses and CSI objects.

Source: kubernetes pkg/apis/core/validation and pkg/apis/storage/validation.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..kubernetes.volumes import PersistentVolumeClaimSpec
from .common import label_selector_errors, node_selector_errors
from .faults import FieldError, FieldErrors, at_least, in_enum, not_negative, required_text, unique

if TYPE_CHECKING:
    from ..kubernetes.storage import (
        CSINode,
        CSIStorageCapacity,
        PersistentVolume,
        PersistentVolumeClaim,
        StorageClass,
        VolumeAttachment,
    )

_ACCESS_MODES = ("ReadWriteOnce", "ReadOnlyMany", "ReadWriteMany", "ReadWriteOncePod")
_VOLUME_MODES = ("Filesystem", "Block")


def _access_mode_errors(modes: tuple[str, ...], path: str) -> FieldErrors:
    if not modes:
        yield FieldError(path, "must have at least one access mode")
    for index, mode in enumerate(modes):
        yield from in_enum(mode, _ACCESS_MODES, f"{path}[{index}]")


def claim_spec_errors(spec: PersistentVolumeClaimSpec, path: str) -> FieldErrors:
    """Validate a claim's spec."""
    yield from _access_mode_errors(spec.access_modes, f"{path}.accessModes")
    if "storage" not in spec.resources.requests:
        yield FieldError(f"{path}.resources.requests.storage", "required")
    yield from not_negative(spec.resources.requests, f"{path}.resources.requests")
    yield from not_negative(spec.resources.limits, f"{path}.resources.limits")
    yield from in_enum(spec.volume_mode, _VOLUME_MODES, f"{path}.volumeMode")
    yield from label_selector_errors(spec.selector, f"{path}.selector")


def persistent_volume_claim_errors(claim: PersistentVolumeClaim) -> FieldErrors:
    """Validate a claim."""
    yield from claim_spec_errors(claim.spec, "spec")


def persistent_volume_errors(volume: PersistentVolume) -> FieldErrors:
    """Validate a volume."""
    spec = volume.spec
    yield from _access_mode_errors(spec.access_modes, "spec.accessModes")
    if "storage" not in spec.capacity:
        yield FieldError("spec.capacity.storage", "required")
    yield from not_negative(spec.capacity, "spec.capacity")
    yield from in_enum(spec.volume_mode, _VOLUME_MODES, "spec.volumeMode")
    if spec.node_affinity is not None:
        if spec.node_affinity.required is None:
            yield FieldError("spec.nodeAffinity.required", "required")
        yield from node_selector_errors(spec.node_affinity.required, "spec.nodeAffinity.required")


def storage_class_errors(item: StorageClass) -> FieldErrors:
    """Validate a storage class."""
    yield from required_text(item.provisioner, "provisioner")
    yield from in_enum(item.volume_binding_mode, ("Immediate", "WaitForFirstConsumer"), "volumeBindingMode")
    # An empty policy is stored as it is.
    yield from in_enum(item.reclaim_policy or None, ("Delete", "Retain"), "reclaimPolicy")
    for index, term in enumerate(item.allowed_topologies):
        for number, condition in enumerate(term.match_label_expressions):
            where = f"allowedTopologies[{index}].matchLabelExpressions[{number}]"
            yield from required_text(condition.key, f"{where}.key")
            if not condition.values:
                yield FieldError(f"{where}.values", "required")


def csi_node_errors(item: CSINode) -> FieldErrors:
    """Validate a CSINode."""
    for index, driver in enumerate(item.spec.drivers):
        yield from required_text(driver.name, f"spec.drivers[{index}].name")
        if driver.allocatable is not None:
            yield from at_least(driver.allocatable.count, 0, f"spec.drivers[{index}].allocatable.count")
    yield from unique((driver.name for driver in item.spec.drivers), "spec.drivers", "name")


def storage_capacity_errors(item: CSIStorageCapacity) -> FieldErrors:
    """Validate a CSIStorageCapacity."""
    yield from required_text(item.storage_class_name, "storageClassName")
    yield from label_selector_errors(item.node_topology, "nodeTopology")
    if item.capacity is not None and item.capacity < 0:
        yield FieldError("capacity", "must not be negative")


def attachment_errors(item: VolumeAttachment) -> FieldErrors:
    """Validate an attachment."""
    yield from required_text(item.spec.attacher, "spec.attacher")
    yield from required_text(item.spec.node_name, "spec.nodeName")
