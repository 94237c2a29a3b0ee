"""A snapshot: every object of one input, admitted and validated, at one instant.

`instances` builds it and `framework` reads it. It holds objects as the API server would have stored them, and
nothing derived from them; derived numbers are in `framework.index.cluster`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import field
from datetime import datetime
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

from .eviction_limits import EvictionLimits
from .imposed_rules import ImposedRule
from .input_gaps import InputGap
from .kubernetes.config import KubeSchedulerConfiguration
from .kubernetes.custom import CustomResource
from .kubernetes.features import FeatureGates
from .kubernetes.kind_names import KIND_MODULES
from .kubernetes.kube_version import DEFAULT_KUBE_VERSION, KubeVersion
from .kubernetes.node import Node
from .kubernetes.pod import Pod, PodTemplateSpec
from .kubernetes.pod_creators import PodCreator
from .kubernetes.policy import PodDisruptionBudget
from .kubernetes.scheduling import CompositePodGroup, PodGroup, PriorityClass, Workload
from .lazy_dataclass import dataclass
from .managed_jobs import ManagedJob
from .name_patterns import NamePattern
from .quota_tree import Quota

if TYPE_CHECKING:
    from .kubernetes.admission_policies import LimitRange, ResourceQuota, RuntimeClass
    from .kubernetes.controllers import (
        DaemonSet,
        Deployment,
        Job,
        Namespace,
        ReplicaSet,
        ReplicationController,
        Service,
        StatefulSet,
    )
    from .kubernetes.resource_api import (
        DeviceClass,
        DeviceTaintRule,
        ResourceClaim,
        ResourceClaimTemplate,
        ResourceSlice,
    )
    from .kubernetes.storage import (
        CSIDriver,
        CSINode,
        CSIStorageCapacity,
        PersistentVolume,
        PersistentVolumeClaim,
        StorageClass,
        VolumeAttachment,
    )


@dataclass(frozen=True, eq=False)
class Documents:
    """Where a snapshot's manifests can be read again (`instances.written`): at `paths`, or in `contents`.

    `checksum` is the CRC-32 of the contents, and `loaded` the snapshot before any change.
    """

    paths: tuple[str, ...] = ()
    contents: tuple[tuple[str, bytes], ...] = ()
    checksum: int = 0
    loaded: Snapshot | None = None


@dataclass(frozen=True, kw_only=True)
class Snapshot:
    """All objects of one input, each tuple in input order.

    Attributes
    ----------
    name : str
        The instance's name in the output: the path as given, or a catalogue name.
    now : datetime
        The time of the round (UTC): ``--now``, else the newest timestamp in the input, else the epoch.
    kube_version : KubeVersion
        The kube-scheduler release to reproduce.
    release_note : str
        How `kube_version` was detected; empty if it was chosen or is the default.
    limits : EvictionLimits
        Eviction limits for both schedulers.
    expanded : frozenset of str
        The keys of the pods that were created for workloads when the input was loaded.
    is_expanded : bool
        Whether loading created any pod or claim, or bound a claim.
    weight_by : str
        The weight of placed pods: a resource, `annotation:KEY` or `gangs`. Empty counts pods only.
    is_weight_checked : bool
        Whether `weight_by` is valid even if nothing has it, as in one round of a simulation.
    ignored : mapping
        The number of objects of each unknown kind.
    ignored_pod_owners : frozenset of str
        The unknown kinds whose objects have or will have pods.
    pod_warnings : mapping
        The messages of the warning Events of each pod, oldest first, by its UID or else its key.
    lists_runtime_classes : bool
        Whether an API server listed the RuntimeClasses, even if it had none.
    autoscaler_minimums : mapping
        By `Kind namespace/name`, the fewest replicas to which an autoscaler may scale a workload.
    autoscalers : mapping
        By the same keys, the HorizontalPodAutoscaler or KEDA ScaledObject that sets a workload's replicas.
    notes : tuple of str
        Warnings about the input, such as unknown fields.
    unmodelled : tuple of str
        Fields of the input that could change the verdict on any pod, but are not read.
    gaps : tuple of InputGap
        What the input lacks of a whole cluster.
    harmless : tuple of str
        Patterns of the unmodelled keys, fields and kinds that the user declared harmless.
    asked : tuple of str
        Keys of pending pods that take precedence: the first tier is whether any of them is placed. Empty in
        an ordinary round.
    kept : tuple of str
        Keys of protected pods: running ones are never evicted, and placing pending ones takes precedence even
        over `asked`. Empty in an ordinary round.
    quotas : tuple of Quota
        The quotas of job queues, which the reader derives from `custom_resources`, unless
        `ignores_quotas` is set.
    ignores_custom_tiers : bool
        Whether the tiers of `kubestow.tier` are left out, as by planners that have their own objective.
    original_templates : mapping
        By kind and key, the template that a workload had before `what-if` edited it.
    real_names : mapping
        By key, the real name of a pod that has a temporary one, such as a replacement beside its predecessor.
    imposed_rules : mapping
        By a pod's key, the rules in its spec that come from another system, such as Kueue.
    managed_jobs : mapping
        By a pod's key, its job in the system that admits or places it, such as Kueue.
    name_patterns : mapping
        By the kind and key of an object that kubestow has named, the real object that will own its pods.
    documents : Documents or None
        Its source, if that is a set of files.
    """

    name: str
    now: datetime
    feature_gates: FeatureGates = field(default_factory=FeatureGates)
    kube_version: KubeVersion = DEFAULT_KUBE_VERSION
    release_note: str = field(default="", compare=False)
    configuration: KubeSchedulerConfiguration | None = None
    limits: EvictionLimits = field(default_factory=EvictionLimits)
    ignored: Mapping[str, int] = field(default_factory=dict)
    ignored_pod_owners: frozenset[str] = field(default=frozenset(), compare=False)
    pod_warnings: Mapping[str, tuple[str, ...]] = field(default_factory=dict, compare=False)
    lists_runtime_classes: bool = field(default=False, compare=False, kw_only=True)
    autoscalers: Mapping[str, PodCreator] = field(default_factory=dict, compare=False, kw_only=True)
    autoscaler_minimums: Mapping[str, int] = field(default_factory=dict, compare=False, kw_only=True)
    notes: tuple[str, ...] = ()
    unmodelled: tuple[str, ...] = ()
    gaps: tuple[InputGap, ...] = field(default=(), compare=False)
    harmless: tuple[str, ...] = ()
    asked: tuple[str, ...] = ()
    kept: tuple[str, ...] = ()
    expanded: frozenset[str] = field(default=frozenset(), compare=False, kw_only=True)
    is_expanded: bool = field(default=False, compare=False, kw_only=True)
    weight_by: str = ""
    is_weight_checked: bool = field(default=False, compare=False, repr=False, kw_only=True)
    ignores_quotas: bool = False
    ignores_custom_tiers: bool = False
    original_templates: Mapping[tuple[str, str], PodTemplateSpec] = field(default_factory=dict)
    real_names: Mapping[str, str] = field(default_factory=dict, compare=False, kw_only=True)
    imposed_rules: Mapping[str, tuple[ImposedRule, ...]] = field(default_factory=dict, compare=False)
    managed_jobs: Mapping[str, ManagedJob] = field(default_factory=dict, compare=False)
    name_patterns: Mapping[tuple[str, str], NamePattern] = field(default_factory=dict, compare=False)
    documents: Documents | None = field(default=None, compare=False, repr=False)

    nodes: tuple[Node, ...] = ()
    pods: tuple[Pod, ...] = ()
    namespaces: tuple[Namespace, ...] = ()
    priority_classes: tuple[PriorityClass, ...] = ()
    pod_disruption_budgets: tuple[PodDisruptionBudget, ...] = ()
    workloads: tuple[Workload, ...] = ()
    pod_groups: tuple[PodGroup, ...] = ()
    composite_pod_groups: tuple[CompositePodGroup, ...] = ()
    services: tuple[Service, ...] = ()
    replica_sets: tuple[ReplicaSet, ...] = ()
    stateful_sets: tuple[StatefulSet, ...] = ()
    replication_controllers: tuple[ReplicationController, ...] = ()
    deployments: tuple[Deployment, ...] = ()
    jobs: tuple[Job, ...] = ()
    daemon_sets: tuple[DaemonSet, ...] = ()
    resource_slices: tuple[ResourceSlice, ...] = ()
    resource_claims: tuple[ResourceClaim, ...] = ()
    resource_claim_templates: tuple[ResourceClaimTemplate, ...] = ()
    device_classes: tuple[DeviceClass, ...] = ()
    device_taint_rules: tuple[DeviceTaintRule, ...] = ()
    persistent_volumes: tuple[PersistentVolume, ...] = ()
    persistent_volume_claims: tuple[PersistentVolumeClaim, ...] = ()
    storage_classes: tuple[StorageClass, ...] = ()
    csi_nodes: tuple[CSINode, ...] = ()
    csi_drivers: tuple[CSIDriver, ...] = ()
    csi_storage_capacities: tuple[CSIStorageCapacity, ...] = ()
    volume_attachments: tuple[VolumeAttachment, ...] = ()

    limit_ranges: tuple[LimitRange, ...] = ()
    resource_quotas: tuple[ResourceQuota, ...] = ()
    runtime_classes: tuple[RuntimeClass, ...] = ()
    custom_resources: tuple[CustomResource, ...] = ()
    quotas: tuple[Quota, ...] = ()

    @cached_property
    def pod_positions(self) -> Mapping[str, int]:
        """The position of each pod, by key."""
        return {pod.metadata.key: position for position, pod in enumerate(self.pods)}

    @cached_property
    def pending_pods(self) -> tuple[Pod, ...]:
        """The unfinished pods without a node, including those that are gated or terminating."""
        return tuple([pod for pod in self.pods if not (pod.spec.node_name or pod.is_terminal)])

    @cached_property
    def volume_claims_by_key(self) -> Mapping[str, PersistentVolumeClaim]:
        """The PersistentVolumeClaims, by key."""
        return {claim.metadata.key: claim for claim in self.persistent_volume_claims}

    @cached_property
    def volumes_by_name(self) -> Mapping[str, PersistentVolume]:
        """The PersistentVolumes, by name."""
        return {volume.metadata.name: volume for volume in self.persistent_volumes}

    @cached_property
    def _derived(self) -> dict[object, Any]:
        return {}

    def pods_named(self, keys: Iterable[str | None]) -> list[Pod]:
        """Return those of some pods that exist, in input order. Only the first call reads all pods."""
        positions = {self.pod_positions.get(key, -1) for key in keys if key}
        return [self.pods[position] for position in sorted(positions - {-1})]


OBJECT_FIELDS: Final[Mapping[str, str]] = {
    kind: name
    for name, hint in Snapshot.__annotations__.items()
    if (kind := hint.removeprefix("tuple[").removesuffix(", ...]")) in KIND_MODULES
}
"""The field of a snapshot that holds each built-in kind."""


def rules_imposed_on(snapshot: Snapshot, pod: Pod) -> tuple[ImposedRule, ...]:
    """Return a pod's `imposed_rules`, and the selector that its RuntimeClass adds."""
    runtimes = (item for item in snapshot.runtime_classes if item.name == pod.spec.runtime_class_name)
    keys = ((key, item.name) for item in runtimes for key in item.scheduling.node_selector)
    selected = (ImposedRule("nodeSelector", key, f"RuntimeClass {name}") for key, name in keys)
    return (*snapshot.imposed_rules.get(pod.key, ()), *selected)


def derived[T](snapshot: Snapshot, compute: Callable[[Snapshot], T]) -> T:
    """Return the result of a top-level function, which runs once for each snapshot; shared."""
    values = snapshot._derived  # noqa: SLF001
    if compute not in values:
        values[compute] = compute(snapshot)
    value: T = values[compute]
    return value
