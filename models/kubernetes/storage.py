"""Persistent storage: volumes, claims, classes, and CSI node information."""

from collections.abc import Iterable, Iterator
from typing import Annotated, Any, ClassVar, Final

from pydantic import Field, model_validator

from .annotations import BETA_CLASS, BETA_IS_DEFAULT_CLASS, IS_DEFAULT_CLASS
from .base import Bool, Int32, KubeModel, StringMap, Texts, interned, shared
from .label_selectors import LabelSelector, NodeSelector
from .meta import KubeObject
from .quantity import AmountField, Quantity, QuantityField
from .volumes import InTreeSources, PersistentVolumeClaimSpec

NO_PROVISIONER: Final = "kubernetes.io/no-provisioner"
_ZERO: Final = Quantity(0)


class CSIPersistentVolumeSource(KubeModel):
    """A volume behind a CSI driver."""

    driver: str
    volume_handle: str
    read_only: Bool = False
    volume_attributes: StringMap = Field(default_factory=dict)


class LocalVolumeSource(KubeModel):
    """A disk of one node."""

    path: str = ""


class ObjectReference(KubeModel):
    """A reference to another object."""

    api_version: str = ""
    kind: str = ""
    namespace: str = ""
    name: str = ""
    uid: str = ""


class VolumeNodeAffinity(KubeModel):
    """From which nodes a volume can be reached."""

    required: NodeSelector | None = None


_SOURCES = (
    *(field.alias or name for name, field in InTreeSources.model_fields.items()),
    *("csi", "local", "hostPath", "nfs", "fc", "cephfs", "glusterfs", "flocker", "flexVolume", "quobyte"),
    *("photonPersistentDisk", "scaleIO", "storageos"),
)


class PersistentVolumeSpec(InTreeSources):
    """A volume's capacity and reachability; `sources` names the fields that define its backend."""

    capacity: Annotated[dict[str, AmountField], interned()] = Field(default_factory=dict)
    access_modes: Texts = ()
    claim_ref: ObjectReference | None = None
    storage_class_name: str = ""
    volume_mode: str = "Filesystem"
    node_affinity: Annotated[VolumeNodeAffinity | None, interned()] = None
    persistent_volume_reclaim_policy: str = "Retain"
    volume_attributes_class_name: str | None = None
    csi: CSIPersistentVolumeSource | None = None
    local: LocalVolumeSource | None = None
    sources: tuple[str, ...] = ()

    @model_validator(mode="before")
    @classmethod
    def _name_sources(cls, data: Any) -> Any:
        if not isinstance(data, dict):
            return data
        return {**data, "sources": tuple(name for name in _SOURCES if data.get(name) is not None)}


class PersistentVolumeStatus(KubeModel):
    """A volume's status; `phase` is None if absent."""

    phase: str | None = None


class PersistentVolume(KubeObject):
    """A piece of storage."""

    namespaced: ClassVar[bool] = False

    api_version: str = "v1"
    kind: str = "PersistentVolume"
    spec: PersistentVolumeSpec = shared(PersistentVolumeSpec)
    status: PersistentVolumeStatus = shared(PersistentVolumeStatus)


class PersistentVolumeClaimStatus(KubeModel):
    """A claim's status; `phase` is None if absent."""

    phase: str | None = None
    access_modes: Texts = ()
    capacity: Annotated[dict[str, AmountField], interned()] = Field(default_factory=dict)


class PersistentVolumeClaim(KubeObject):
    """A request for storage."""

    api_version: str = "v1"
    kind: str = "PersistentVolumeClaim"
    spec: PersistentVolumeClaimSpec = shared(PersistentVolumeClaimSpec)
    status: Annotated[PersistentVolumeClaimStatus, interned()] = shared(PersistentVolumeClaimStatus)


class TopologySelectorLabelRequirement(KubeModel):
    """A node label and the values it may have."""

    key: str
    values: Texts = ()


class TopologySelectorTerm(KubeModel):
    """Labels that must all fit."""

    match_label_expressions: tuple[TopologySelectorLabelRequirement, ...] = ()


class StorageClass(KubeObject):
    """How volumes of a class are made, and when claims of it are bound."""

    namespaced: ClassVar[bool] = False

    api_version: str = "storage.k8s.io/v1"
    kind: str = "StorageClass"
    provisioner: str = ""
    parameters: StringMap = Field(default_factory=dict)
    reclaim_policy: str = "Delete"
    volume_binding_mode: str = "Immediate"
    allow_volume_expansion: Bool = False
    allowed_topologies: tuple[TopologySelectorTerm, ...] = ()


def default_storage_class(classes: Iterable[StorageClass]) -> str:
    """Return the name of the newest default class, the smallest among equals; empty if there is none.

    Source: kubernetes pkg/volume/util/storageclass.go.
    """
    defaults = [
        item.metadata
        for item in classes
        if "true" in map(item.metadata.annotations.get, (IS_DEFAULT_CLASS, BETA_IS_DEFAULT_CLASS))
    ]
    newest = max((meta.creation_timestamp for meta in defaults if meta.creation_timestamp), default=None)
    return min((meta.name for meta in defaults if meta.creation_timestamp == newest), default="")


def class_of_claim(claim: PersistentVolumeClaim, default_class: str) -> str:
    """Return the name of a claim's storage class, empty for none.

    A claim without a class gets the default class, as in the API server.
    """
    name = claim.metadata.annotations.get(BETA_CLASS, claim.spec.storage_class_name)
    if name is None:
        return "" if claim.spec.volume_name else default_class
    return name


def class_of_volume(volume: PersistentVolume) -> str:
    """Return the name of a volume's storage class, empty for none."""
    return volume.metadata.annotations.get(BETA_CLASS, volume.spec.storage_class_name)


def requested(claim: PersistentVolumeClaim) -> Quantity:
    """Return the bytes that a claim requests."""
    return claim.spec.resources.requests.get("storage", _ZERO)


def capacity_of(volume: PersistentVolume) -> Quantity:
    """Return how many bytes a volume holds."""
    return volume.spec.capacity.get("storage", _ZERO)


def mismatches(claim: PersistentVolumeClaim, volume: PersistentVolume) -> Iterator[str]:
    """Yield each reason why a volume cannot serve a claim of its class."""
    wanted, offered = claim.spec, volume.spec
    if volume.metadata.deletion_timestamp is not None:
        yield "is being deleted"
    if capacity_of(volume) < requested(claim):
        yield "is too small"
    if modes := [mode for mode in wanted.access_modes if mode not in offered.access_modes]:
        yield f"lacks the access mode {modes[0]}"
    if offered.volume_mode != wanted.volume_mode:
        yield f"has volumeMode {offered.volume_mode}"
    if (offered.volume_attributes_class_name or "") != (wanted.volume_attributes_class_name or ""):
        yield "has another VolumeAttributesClass"
    if wanted.selector is not None and not wanted.selector.matches(volume.metadata.labels):
        yield "does not match the claim's selector"


def mismatch(claim: PersistentVolumeClaim, volume: PersistentVolume) -> str:
    """Return the first of the `mismatches`; empty if there is none."""
    return next(mismatches(claim, volume), "")


class VolumeNodeResources(KubeModel):
    """How many volumes of a driver a node can attach; None means no limit."""

    count: Int32 | None = None


class CSINodeDriver(KubeModel):
    """A driver that runs on a node."""

    name: str
    node_id: str = ""
    topology_keys: Texts = ()
    allocatable: VolumeNodeResources | None = None


class CSINodeSpec(KubeModel):
    """The drivers of a node."""

    drivers: tuple[CSINodeDriver, ...] = ()


class CSINode(KubeObject):
    """The CSI drivers of the node with the same name."""

    namespaced: ClassVar[bool] = False

    api_version: str = "storage.k8s.io/v1"
    kind: str = "CSINode"
    spec: CSINodeSpec = shared(CSINodeSpec)


class CSIDriverSpec(KubeModel):
    """The capabilities of a driver."""

    attach_required: Bool = True
    storage_capacity: Bool = False
    prevent_pod_scheduling_if_missing: Bool = False


class CSIDriver(KubeObject):
    """A storage driver of the cluster."""

    namespaced: ClassVar[bool] = False

    api_version: str = "storage.k8s.io/v1"
    kind: str = "CSIDriver"
    spec: CSIDriverSpec = shared(CSIDriverSpec)


class CSIStorageCapacity(KubeObject):
    """How much storage of a class is left for the nodes that `node_topology` selects."""

    api_version: str = "storage.k8s.io/v1"
    kind: str = "CSIStorageCapacity"
    node_topology: LabelSelector | None = None
    storage_class_name: str = ""
    capacity: QuantityField | None = None
    maximum_volume_size: QuantityField | None = None


class VolumeAttachmentSource(KubeModel):
    """Which volume is attached."""

    persistent_volume_name: str | None = None
    inline_volume_spec: PersistentVolumeSpec | None = None


class VolumeAttachmentSpec(KubeModel):
    """An intent to attach a volume to a node."""

    attacher: str = ""
    node_name: str = ""
    source: VolumeAttachmentSource = shared(VolumeAttachmentSource)


class VolumeAttachmentStatus(KubeModel):
    """Whether the volume is attached."""

    attached: Bool = False


class VolumeAttachment(KubeObject):
    """A volume attached to a node."""

    namespaced: ClassVar[bool] = False

    api_version: str = "storage.k8s.io/v1"
    kind: str = "VolumeAttachment"
    spec: VolumeAttachmentSpec = shared(VolumeAttachmentSpec)
    status: VolumeAttachmentStatus = shared(VolumeAttachmentStatus)
