"""Assemble objects into a snapshot, and write a snapshot as manifests."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final

from pydantic import BaseModel

from ...models.errors import KubestowError
from ...models.kubernetes.admission_policies import LimitRange, ResourceQuota, RuntimeClass
from ...models.kubernetes.config import KubeSchedulerConfiguration
from ...models.kubernetes.controllers import Namespace
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.kube_version import DEFAULT_KUBE_VERSION, KubeVersion
from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.policy import PodDisruptionBudget
from ...models.kubernetes.resource_api import (
    DeviceClass,
    DeviceTaintRule,
    ResourceClaim,
    ResourceClaimTemplate,
    ResourceSlice,
)
from ...models.kubernetes.scheduling import CompositePodGroup, PodGroup, PriorityClass, Workload
from ...models.kubernetes.storage import (
    CSIDriver,
    CSINode,
    CSIStorageCapacity,
    PersistentVolume,
    PersistentVolumeClaim,
    StorageClass,
    VolumeAttachment,
)
from ...models.snapshot import Snapshot
from ...models.validation import read
from ...reports.files.yaml_text import yaml_text
from .nodes import NodeBuilder
from .pods import PodBuilder
from .policies import BudgetBuilder
from .values import NOW, Document

if TYPE_CHECKING:
    from collections.abc import Iterator

_CONFIGURATION: Final = "KubeSchedulerConfiguration"

FIELDS: Final[dict[type, str]] = {
    Namespace: "namespaces",
    PriorityClass: "priority_classes",
    Node: "nodes",
    Pod: "pods",
    PodDisruptionBudget: "pod_disruption_budgets",
    Workload: "workloads",
    PodGroup: "pod_groups",
    CompositePodGroup: "composite_pod_groups",
    StorageClass: "storage_classes",
    CSIDriver: "csi_drivers",
    CSINode: "csi_nodes",
    LimitRange: "limit_ranges",
    ResourceQuota: "resource_quotas",
    RuntimeClass: "runtime_classes",
    CSIStorageCapacity: "csi_storage_capacities",
    PersistentVolume: "persistent_volumes",
    PersistentVolumeClaim: "persistent_volume_claims",
    VolumeAttachment: "volume_attachments",
    DeviceClass: "device_classes",
    DeviceTaintRule: "device_taint_rules",
    ResourceSlice: "resource_slices",
    ResourceClaimTemplate: "resource_claim_templates",
    ResourceClaim: "resource_claims",
}
"""The snapshot field of each kind, in manifest order."""

_CONTROLLER_FIELDS: Final = (
    "services",
    "replication_controllers",
    "replica_sets",
    "deployments",
    "stateful_sets",
    "daemon_sets",
    "jobs",
)
"""Further fields of a loaded snapshot, on which default spreading and the replacement of pods depend."""


def snapshot_of(
    *objects: Any,
    name: str = "test",
    gates: str = "",
    configuration: Mapping[str, Any] | KubeSchedulerConfiguration | None = None,
    release: str = DEFAULT_KUBE_VERSION,
) -> Snapshot:
    """Put builders, built objects and iterables of either in one snapshot.

    Parameters
    ----------
    gates : str
        Feature gates as on the command line: ``"Name=false"``.
    configuration : mapping, optional
        A KubeSchedulerConfiguration as in a file.
    release : str
        The kube-scheduler release: ``"1.34"``.
    """
    kinds: dict[type, list[Any]] = {kind: [] for kind in FIELDS}
    for item in _flatten(objects):
        if type(item) not in kinds:
            expected = "a builder, a built object, or an iterable of them"
            raise KubestowError(f"{item!r} is not a Kubernetes object; expected {expected}")
        kinds[type(item)].append(item)
    if configuration is not None and not isinstance(configuration, KubeSchedulerConfiguration):
        if not isinstance(configuration, Mapping):
            raise KubestowError(f"configuration: must be a map, not {configuration!r}")
        kind = configuration.get("kind", _CONFIGURATION)
        if kind != _CONFIGURATION:
            raise KubestowError(f"configuration: kind: must be {_CONFIGURATION}, not {kind!r}")
        configuration = read(KubeSchedulerConfiguration, {"kind": kind, **configuration}, "")
    parts: dict[str, Any] = {FIELDS[kind]: tuple(items) for kind, items in kinds.items()}
    return Snapshot(
        name=name,
        now=NOW,
        feature_gates=FeatureGates.parse(gates),
        kube_version=KubeVersion(release),
        configuration=configuration,
        **parts,
    )


def manifest(snapshot: Snapshot) -> str:
    """Return a snapshot's scheduling fields as YAML that loads as the same round.

    The quotas of job queues are not written, because loading derives them from the custom resources.
    """
    documents: list[Document] = [
        {"apiVersion": item.api_version, "kind": item.kind}
        | item.model_dump(mode="json", by_alias=True, exclude_defaults=True)
        for name in (*FIELDS.values(), *_CONTROLLER_FIELDS, "custom_resources")
        for item in getattr(snapshot, name)
    ]
    if snapshot.configuration is not None:
        fields = snapshot.configuration.model_dump(mode="json", by_alias=True, exclude_unset=True)
        documents.append(
            {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"} | fields
        )
    return yaml_text(*documents, default_flow_style=None, width=150)


def _flatten(objects: Iterable[Any]) -> Iterator[Any]:
    for item in objects:
        if isinstance(item, PodBuilder):
            yield from item.build_all()
        elif isinstance(item, (NodeBuilder, BudgetBuilder)) or hasattr(item, "build"):
            yield item.build()
        elif isinstance(item, Iterable) and not isinstance(item, (str, bytes, Mapping, BaseModel)):
            yield from _flatten(item)
        else:
            yield item
