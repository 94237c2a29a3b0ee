"""Namespaces, services and the controllers that own pods."""

from collections.abc import Mapping
from typing import Annotated, ClassVar, Final, Literal, Self, get_args

from pydantic import AfterValidator, Field, model_validator

from .base import Bool, Int32, KubeModel, StringMap, shared
from .label_selectors import SharedSelector
from .meta import Condition, KubeObject
from .pod import PodTemplateSpec
from .policy import IntOrText
from .scheduling import GroupSpec
from .storage import PersistentVolumeClaim


class Namespace(KubeObject):
    """A namespace; namespace selectors match its labels."""

    namespaced: ClassVar[bool] = False

    api_version: str = "v1"
    kind: str = "Namespace"


class ServiceSpec(KubeModel):
    """Which pods a service sends traffic to; an empty selector selects none."""

    selector: StringMap = Field(default_factory=dict)
    type: str = "ClusterIP"
    cluster_ip: str | None = None


class Service(KubeObject):
    """A service; default spread constraints use its selector."""

    api_version: str = "v1"
    kind: str = "Service"
    spec: ServiceSpec = shared(ServiceSpec)


class ReplicaStatus(KubeModel):
    """The status of a set of equal pods."""

    conditions: tuple[Condition, ...] = ()


def _creation_failure(status: ReplicaStatus | None) -> ReplicaStatus | None:
    for item in status.conditions if status else ():
        if (item.type, item.status) == ("ReplicaFailure", "True") and item.reason != "FailedDelete":
            return ReplicaStatus(conditions=(item,))
    return None


CreationFailure = Annotated[ReplicaStatus | None, AfterValidator(_creation_failure)]
"""A status with only the condition that pods cannot be created; None without that condition."""


class ReplicaSetSpec(KubeModel):
    """How many pods of which template."""

    replicas: Int32 = 1
    selector: SharedSelector = None
    template: PodTemplateSpec = shared(PodTemplateSpec)


class ReplicaSet(KubeObject):
    """A set of equal pods."""

    api_version: str = "apps/v1"
    kind: str = "ReplicaSet"
    spec: ReplicaSetSpec = shared(ReplicaSetSpec)
    status: CreationFailure = None


class ReplicationControllerSpec(KubeModel):
    """How many pods of which template; the selector is a plain map."""

    replicas: Int32 = 1
    selector: StringMap = Field(default_factory=dict)
    template: PodTemplateSpec | None = None


class ReplicationController(KubeObject):
    """The predecessor of ReplicaSet."""

    api_version: str = "v1"
    kind: str = "ReplicationController"
    spec: ReplicationControllerSpec = shared(ReplicationControllerSpec)
    status: CreationFailure = None


class StatefulSetOrdinals(KubeModel):
    """The number of a set's first pod."""

    start: Int32 = 0


class StatefulSetRollingUpdate(KubeModel):
    """Pods with an ordinal below `partition` keep their revision."""

    partition: Int32 = 0
    max_unavailable: IntOrText | None = None


class StatefulSetStrategy(KubeModel):
    """The update strategy: RollingUpdate, OnDelete or Recreate."""

    empty_is_absent: ClassVar = frozenset({"type"})

    type: str = "RollingUpdate"
    rolling_update: StatefulSetRollingUpdate = shared(StatefulSetRollingUpdate)


class StatefulSetSpec(KubeModel):
    """How many numbered pods of which template, each with its own claims."""

    empty_is_absent: ClassVar = frozenset({"podManagementPolicy"})

    replicas: Int32 = 1
    selector: SharedSelector = None
    template: PodTemplateSpec = shared(PodTemplateSpec)
    service_name: str | None = None
    pod_management_policy: str = "OrderedReady"
    ordinals: StatefulSetOrdinals | None = None
    update_strategy: StatefulSetStrategy = shared(StatefulSetStrategy)
    min_ready_seconds: Int32 = 0
    volume_claim_templates: tuple[PersistentVolumeClaim, ...] = ()


class StatefulSet(KubeObject):
    """A set of numbered pods."""

    api_version: str = "apps/v1"
    kind: str = "StatefulSet"
    spec: StatefulSetSpec = shared(StatefulSetSpec)


class RollingUpdate(KubeModel):
    """A rollout's maxSurge and maxUnavailable, each a number or a percentage."""

    max_surge: IntOrText = "25%"
    max_unavailable: IntOrText = "25%"


class DeploymentStrategy(KubeModel):
    """The rollout strategy: RollingUpdate or Recreate."""

    empty_is_absent: ClassVar = frozenset({"type"})

    type: str = "RollingUpdate"
    rolling_update: RollingUpdate = shared(RollingUpdate)


class DeploymentSpec(KubeModel):
    """A replica count, pod template and rollout strategy."""

    replicas: Int32 = 1
    selector: SharedSelector = None
    template: PodTemplateSpec = shared(PodTemplateSpec)
    strategy: DeploymentStrategy = shared(DeploymentStrategy)
    paused: Bool = False
    min_ready_seconds: Int32 = 0


class Deployment(KubeObject):
    """A set of equal pods with a rollout, run through ReplicaSets."""

    api_version: str = "apps/v1"
    kind: str = "Deployment"
    spec: DeploymentSpec = shared(DeploymentSpec)
    status: CreationFailure = None


class ExitCodeRequirement(KubeModel):
    """The exit codes that a pod failure rule matches."""

    operator: Literal["In", "NotIn"] = "In"
    values: tuple[Int32, ...] = ()


class PodConditionPattern(KubeModel):
    """A pod condition that a pod failure rule matches."""

    type: str = ""
    status: str = "True"


class PodFailureRule(KubeModel):
    """A Job's response to a matching failed pod."""

    action: str = "Count"
    on_exit_codes: ExitCodeRequirement | None = None
    on_pod_conditions: tuple[PodConditionPattern, ...] = ()


class PodFailurePolicy(KubeModel):
    """Rules for failed pods; the first match applies."""

    rules: tuple[PodFailureRule, ...] = ()


class JobSpec(KubeModel):
    """How many pods run at once, and how many must succeed."""

    parallelism: Int32 | None = None
    completions: Int32 | None = None
    completion_mode: str = "NonIndexed"
    scheduling: GroupSpec | None = None
    suspend: Bool = False
    managed_by: str | None = None
    backoff_limit: Int32 | None = None
    backoff_limit_per_index: Int32 | None = None
    max_failed_indexes: Int32 | None = None
    pod_failure_policy: PodFailurePolicy | None = None
    pod_replacement_policy: str | None = None
    selector: SharedSelector = None
    template: PodTemplateSpec = shared(PodTemplateSpec)

    @model_validator(mode="after")
    def _default_completions(self) -> Self:
        """Give an indexed Job the API server's default, since its indexes range over `completions`."""
        if self.completion_mode == "Indexed" and self.completions is None and self.parallelism is None:
            object.__setattr__(self, "completions", 1)
        return self


class JobStatus(KubeModel):
    """The progress of a Job. Indexes are listed as in `1,3-5`."""

    active: Int32 = 0
    succeeded: Int32 = 0
    failed: Int32 = 0
    completed_indexes: str | None = None
    failed_indexes: str | None = None
    conditions: tuple[Condition, ...] = ()


class Job(KubeObject):
    """Pods that run to completion."""

    api_version: str = "batch/v1"
    kind: str = "Job"
    spec: JobSpec = shared(JobSpec)
    status: JobStatus = shared(JobStatus)


class DaemonSetRollingUpdate(KubeModel):
    """A DaemonSet's maxSurge and maxUnavailable, each a number or a percentage of its nodes."""

    max_surge: IntOrText = 0
    max_unavailable: IntOrText = 1


class DaemonSetStrategy(KubeModel):
    """The update strategy: RollingUpdate or OnDelete."""

    empty_is_absent: ClassVar = frozenset({"type"})

    type: str = "RollingUpdate"
    rolling_update: DaemonSetRollingUpdate = shared(DaemonSetRollingUpdate)


class DaemonSetSpec(KubeModel):
    """One pod of a template on each node."""

    selector: SharedSelector = None
    template: PodTemplateSpec = shared(PodTemplateSpec)
    update_strategy: DaemonSetStrategy = shared(DaemonSetStrategy)
    min_ready_seconds: Int32 = 0


class DaemonSet(KubeObject):
    """A pod on each node."""

    api_version: str = "apps/v1"
    kind: str = "DaemonSet"
    spec: DaemonSetSpec = shared(DaemonSetSpec)


PodOwner = ReplicaSet | StatefulSet | ReplicationController | Job | DaemonSet | Deployment

OWNER_MODELS: Final[Mapping[str, type[PodOwner]]] = {model.__name__: model for model in get_args(PodOwner)}
"""The model of each of the built-in kinds of `workload_kinds`."""
