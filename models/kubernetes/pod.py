"""Pods: everything about them that the scheduler reads."""

from functools import cache
from typing import Annotated, Any, ClassVar, Literal

from pydantic import BeforeValidator, Field

from .affinity import Affinity
from .base import Bool, Int32, Int64, KubeModel, StringMap, Texts, Timestamp, interned, shared
from .label_selectors import NodeSelector, SharedSelector
from .meta import Condition, KubeObject, ObjectMeta
from .quantity import AmountField
from .queueing import Queueing
from .volumes import Volume

Protocol = Literal["TCP", "UDP", "SCTP"]
PreemptionPolicy = Literal["PreemptLowerPriority", "Never"]
WhenUnsatisfiable = Literal["DoNotSchedule", "ScheduleAnyway"]
NodeInclusionPolicy = Literal["Honor", "Ignore"]
FallbackCriterion = Literal["NodeProvisioningFailed", "PreemptionFailed"]
TolerationOperator = Literal["Equal", "Exists", "Lt", "Gt"]
TolerationEffect = Literal["", "NoSchedule", "PreferNoSchedule", "NoExecute"]

TERMINAL_PHASES = ("Succeeded", "Failed")


class ContainerPort(KubeModel):
    """A container's port; a `host_port` of 0 means that it uses no host port."""

    empty_is_absent: ClassVar = frozenset({"protocol"})

    container_port: Int32
    host_port: Int32 = 0
    host_ip: str | None = None
    protocol: Protocol = "TCP"
    name: str | None = None


class ContainerResourceClaim(KubeModel):
    """A container's use of one of the pod's resource claims, or of one request in it."""

    name: str
    request: str | None = None


class ResourceRequirements(KubeModel):
    """Requests and limits by resource name, in base units (cores, bytes, pieces)."""

    requests: dict[str, AmountField] = Field(default_factory=dict)
    limits: dict[str, AmountField] = Field(default_factory=dict)
    claims: tuple[ContainerResourceClaim, ...] = ()


class ContainerRestartRule(KubeModel):
    """An action on a container's exit that overrides its restart policy (KEP-5307)."""

    action: str = ""


class VolumeMount(KubeModel):
    """A mount; only bind mount options restrict the choice of node."""

    bind_mount_options: Texts = ()


def mounts_with_options(mounts: Any) -> list[Any]:
    """Return the raw mounts that affect scheduling."""
    listed = mounts if isinstance(mounts, list | tuple) else ()
    return [item for item in listed if item and (not isinstance(item, dict) or item.get("bindMountOptions"))]


class Container(KubeModel):
    """A container; as an init container, restartable (a sidecar) when `restart_policy` is Always."""

    name: str
    image: str | None = None
    ports: tuple[ContainerPort, ...] = ()
    resources: Annotated[ResourceRequirements, interned()] = shared(ResourceRequirements)
    restart_policy: str | None = None
    restart_policy_rules: tuple[ContainerRestartRule, ...] = ()
    volume_mounts: Annotated[tuple[VolumeMount, ...], BeforeValidator(mounts_with_options)] = ()

    @property
    def is_sidecar(self) -> bool:
        """Whether this, as an init container, keeps running alongside the main containers."""
        return self.restart_policy == "Always"


@cache
def _container_field_names() -> frozenset[str]:
    fields = Container.model_fields
    return frozenset(fields).union(field.alias or name for name, field in fields.items())


def _trim(containers: Any) -> Any:
    """Drop unread fields from raw containers, so that pods can share equal containers in memory.

    Otherwise few would be equal, since the names of mounts differ in every pod.
    """
    if not isinstance(containers, list):
        return containers
    read = _container_field_names()
    trimmed = []
    for item in containers:
        if type(item) is not dict:
            trimmed.append(item)
            continue
        fields = {name: value for name, value in item.items() if name in read}
        if "volumeMounts" in fields:
            fields["volumeMounts"] = mounts_with_options(fields["volumeMounts"])
        trimmed.append(fields)
    return trimmed


Containers = Annotated[tuple[Container, ...], interned(_trim)]


class Toleration(KubeModel):
    """A toleration; an empty effect matches all effects, and an empty key all keys."""

    empty_is_absent: ClassVar = frozenset({"operator"})

    key: str = ""
    operator: TolerationOperator = "Equal"
    value: str = ""
    effect: TolerationEffect = ""
    toleration_seconds: Int64 | None = None


class TopologySpreadConstraint(KubeModel):
    """How evenly matching pods are to be spread over domains (KEP-895, 3022, 3094, 3243, 3990)."""

    max_skew: Int32
    topology_key: str
    when_unsatisfiable: WhenUnsatisfiable
    label_selector: SharedSelector = None
    min_domains: Int32 | None = None
    node_affinity_policy: NodeInclusionPolicy = "Honor"
    node_taints_policy: NodeInclusionPolicy = "Ignore"
    match_label_keys: Texts = ()
    fallback_criteria: tuple[FallbackCriterion, ...] = ()

    @property
    def is_hard(self) -> bool:
        """Whether breaking the constraint keeps a pod from a node."""
        return self.when_unsatisfiable == "DoNotSchedule"


class PodSchedulingGate(KubeModel):
    """A reason why a pod is not yet to be scheduled."""

    name: str


class PodResourceClaim(KubeModel):
    """A claim of the pod, by name or by the template it is made from."""

    name: str
    resource_claim_name: str | None = None
    resource_claim_template_name: str | None = None


class WorkloadReference(KubeModel):
    """A pod's place in a Workload of v1alpha1: a replica (`pod_group_replica_key`) of one of its groups."""

    name: str
    pod_group: str = ""
    pod_group_replica_key: str = ""


class PodSchedulingGroup(KubeModel):
    """A pod's PodGroup, from v1alpha2 on."""

    pod_group_name: str | None = None


class PodOS(KubeModel):
    """The operating system that the kubelet requires of a pod's node."""

    name: str = ""


class PodSpec(KubeModel):
    """The scheduling fields of a pod's spec."""

    empty_is_absent: ClassVar = frozenset({"schedulerName", "restartPolicy"})

    containers: Containers = ()
    init_containers: Containers = ()
    node_name: str | None = None
    node_selector: Annotated[StringMap, interned()] = Field(default_factory=dict)
    affinity: Annotated[Affinity | None, interned()] = None
    tolerations: Annotated[tuple[Toleration, ...], interned()] = ()
    topology_spread_constraints: Annotated[tuple[TopologySpreadConstraint, ...], interned()] = ()
    scheduler_name: str = "default-scheduler"
    priority: Int32 | None = None
    priority_class_name: str | None = None
    preemption_policy: PreemptionPolicy | None = None
    allow_disruption_by_priority_greater_than_or_equal: Int32 | None = None
    scheduling_gates: tuple[PodSchedulingGate, ...] = ()
    volumes: tuple[Volume, ...] = ()
    resource_claims: tuple[PodResourceClaim, ...] = ()
    resources: ResourceRequirements | None = None
    overhead: dict[str, AmountField] = Field(default_factory=dict)
    runtime_class_name: str | None = None
    active_deadline_seconds: Int64 | None = None
    os: PodOS | None = None
    host_network: Bool = False
    host_users: Bool | None = None
    restart_policy: str = "Always"
    termination_grace_period_seconds: Int64 | None = None
    workload_ref: WorkloadReference | None = None
    scheduling_group: PodSchedulingGroup | None = None
    queueing: Queueing | None = None

    @property
    def required_node_affinity(self) -> NodeSelector | None:
        """The required node affinity, if there is one."""
        node_affinity = self.affinity.node_affinity if self.affinity else None
        return node_affinity.required if node_affinity else None


class ContainerStateWaiting(KubeModel):
    """Why a container does not run, such as `ImagePullBackOff`."""

    reason: str | None = None
    message: str | None = None


class ContainerState(KubeModel):
    """The state of a container that waits."""

    waiting: ContainerStateWaiting | None = None


def _if_waiting(state: Any) -> Any:
    """Skip the state of a running or terminated container, so that most pods need no object for it."""
    return None if isinstance(state, dict) and not state.get("waiting") else state


class ContainerStatus(KubeModel):
    """A container's allocated resources, which in-place resize can change, and its state if it waits."""

    name: str = ""
    ready: Bool = False
    state: Annotated[ContainerState | None, BeforeValidator(_if_waiting)] = None
    resources: Annotated[ResourceRequirements | None, interned()] = None
    allocated_resources: Annotated[dict[str, AmountField], interned()] = Field(default_factory=dict)


class PodResourceClaimStatus(KubeModel):
    """The claim that was made from a template; no name means that none is needed."""

    name: str = ""
    resource_claim_name: str | None = None


class ContainerExtendedResourceRequest(KubeModel):
    """Which request of a claim serves a container's extended resource."""

    container_name: str
    resource_name: str
    request_name: str


class PodExtendedResourceClaimStatus(KubeModel):
    """The claim that serves the extended resources of a pod."""

    request_mappings: tuple[ContainerExtendedResourceRequest, ...] = ()
    resource_claim_name: str


class PodStatus(KubeModel):
    """A pod's status; `phase` is None if absent."""

    phase: str | None = None
    reason: str | None = None
    conditions: tuple[Condition, ...] = ()
    nominated_node_name: str | None = None
    start_time: Timestamp | None = None
    container_statuses: tuple[ContainerStatus, ...] = ()
    init_container_statuses: tuple[ContainerStatus, ...] = ()
    resources: ResourceRequirements | None = None
    allocated_resources: dict[str, AmountField] = Field(default_factory=dict)
    resize: str | None = None
    resource_claim_statuses: tuple[PodResourceClaimStatus, ...] = ()
    extended_resource_claim_status: PodExtendedResourceClaimStatus | None = None


class Pod(KubeObject):
    """A pod."""

    api_version: str = "v1"
    kind: str = "Pod"
    spec: PodSpec = shared(PodSpec)
    status: PodStatus = shared(PodStatus)

    def condition(self, kind: str) -> Condition | None:
        """Return the status condition of a type, or None."""
        for item in self.status.conditions:
            if item.type == kind:
                return item
        return None

    @property
    def priority(self) -> int:
        """The pod's priority; 0 if none is set."""
        return self.spec.priority or 0

    @property
    def is_terminal(self) -> bool:
        """Whether the pod has finished and uses nothing."""
        return self.status.phase in TERMINAL_PHASES

    @property
    def is_terminating(self) -> bool:
        """Whether the pod is being deleted."""
        return self.metadata.deletion_timestamp is not None


class PodTemplateSpec(KubeModel):
    """The pod that a controller makes."""

    metadata: Annotated[ObjectMeta, interned()] = shared(ObjectMeta)
    spec: Annotated[PodSpec, interned()] = shared(PodSpec)
