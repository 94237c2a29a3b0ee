"""Volcano's resources. Source: volcano.sh/apis (scheduling/v1beta1, batch/v1alpha1, topology/v1alpha1)."""

from collections.abc import Iterable
from typing import Literal, Self

from pydantic import Field, field_validator, model_validator

from .base import Texts, shared
from .coscheduling import CoschedulingSpec
from .custom import ClusterResource, Count, CustomPart, CustomResource, Size
from .label_selectors import LabelSelector
from .meta import Condition
from .pod import PodTemplateSpec
from .quantity import AmountField


class NetworkTopology(CustomPart):
    """The highest HyperNode tier that a group may span."""

    mode: Literal["hard", "soft"] = "hard"
    highest_tier_allowed: Count | None = None
    highest_tier_name: str = ""


class SubGroupPolicy(CustomPart):
    """Splits the selected pods into subgroups by label values."""

    name: str = ""
    label_selector: LabelSelector | None = None
    match_label_keys: Texts = ()
    sub_group_size: Count = 1
    min_sub_groups: Count = 0
    network_topology: NetworkTopology | None = None


class VolcanoGroupSpec(CoschedulingSpec):
    """Minimum sizes and topology of a gang."""

    min_task_member: dict[str, Count] = Field(default_factory=dict)
    sub_group_policy: tuple[SubGroupPolicy, ...] = ()
    network_topology: NetworkTopology | None = None
    priority_class_name: str = ""
    queue: str = ""


class VolcanoCondition(Condition, CustomPart):
    """A condition with further fields, such as a transition id."""


class VolcanoGroupStatus(CustomPart):
    """A gang's phase, and the conditions that explain why it is pending."""

    phase: str = ""
    conditions: tuple[VolcanoCondition, ...] = ()


class VolcanoPodGroup(CustomResource):
    """A gang whose pods name it in an annotation."""

    api_version: str = "scheduling.volcano.sh/v1beta1"
    kind: str = "PodGroup"
    spec: VolcanoGroupSpec = shared(VolcanoGroupSpec)
    status: VolcanoGroupStatus = shared(VolcanoGroupStatus)


class PartitionPolicy(CustomPart):
    """Splits a task into subgroups."""

    partition_size: Size
    min_partitions: Count = 0
    network_topology: NetworkTopology | None = None


class LifecyclePolicy(CustomPart):
    """The action that a Job's controller takes after some events."""

    action: str = ""
    event: str = ""
    events: Texts = ()


class VolcanoTask(CustomPart):
    """Identical pods of a Job."""

    name: str = ""
    replicas: Count = 0
    min_available: Count | None = None
    template: PodTemplateSpec
    partition_policy: PartitionPolicy | None = None
    policies: tuple[LifecyclePolicy, ...] = ()


class VolcanoVolume(CustomPart):
    """A claim that every pod of a Job mounts; without a name, the controller creates one."""

    volume_claim_name: str = ""


class VolcanoJobSpec(CustomPart):
    """Tasks that start together."""

    tasks: tuple[VolcanoTask, ...] = ()
    policies: tuple[LifecyclePolicy, ...] = ()
    max_retry: Count = 0
    min_available: Count = 0
    network_topology: NetworkTopology | None = None
    scheduler_name: str = "volcano"
    queue: str = ""
    volumes: tuple[VolcanoVolume, ...] = ()
    priority_class_name: str = ""

    @property
    def spare_pods(self) -> int:
        """The number of pods beyond the minimum with which the Job starts."""
        minimums = (
            task.replicas if task.min_available is None else task.min_available for task in self.tasks
        )
        return max(sum(task.replicas for task in self.tasks) - (self.min_available or sum(minimums)), 0)

    @field_validator("tasks")
    @classmethod
    def _have_unique_names(cls, tasks: tuple[VolcanoTask, ...]) -> tuple[VolcanoTask, ...]:
        if len({task.name or f"default{k}" for k, task in enumerate(tasks)}) < len(tasks):
            raise ValueError("each task needs a unique name")
        return tasks


class VolcanoJobState(CustomPart):
    """The phase of a Job."""

    phase: str = ""


class VolcanoJobStatus(CustomPart):
    """The status of a Job."""

    state: VolcanoJobState = shared(VolcanoJobState)
    retry_count: Count = 0


class VolcanoJob(CustomResource):
    """A job that has no pods until its PodGroup is enqueued."""

    api_version: str = "batch.volcano.sh/v1alpha1"
    kind: str = "Job"
    spec: VolcanoJobSpec = shared(VolcanoJobSpec)
    status: VolcanoJobStatus = shared(VolcanoJobStatus)


class ExactMatch(CustomPart):
    """Selects one name."""

    name: str


class RegexMatch(CustomPart):
    """Selects names by a Go regular expression."""

    pattern: str

    @model_validator(mode="after")
    def _compiles(self) -> Self:
        self.select(())  # raises ValueError if the pattern is invalid
        return self

    def select(self, names: Iterable[str]) -> list[str]:
        """Return the matching names."""
        import re2

        options = re2.Options()
        options.log_errors = False
        try:
            return list(filter(re2.compile(self.pattern, options).search, names))
        except re2.error:
            raise ValueError(f"{self.pattern!r} is not a regular expression") from None


class MemberSelector(CustomPart):
    """Selects the members of a HyperNode."""

    exact_match: ExactMatch | None = None
    regex_match: RegexMatch | None = None
    label_match: LabelSelector | None = None


class HyperNodeMember(CustomPart):
    """Nodes, or HyperNodes of a lower tier."""

    type: Literal["Node", "HyperNode"]
    selector: MemberSelector


class HyperNodeSpec(CustomPart):
    """The tier and members of a network domain."""

    tier: Count
    tier_name: str = ""
    members: tuple[HyperNodeMember, ...] = ()


class HyperNode(ClusterResource):
    """A network domain."""

    api_version: str = "topology.volcano.sh/v1alpha1"
    kind: str = "HyperNode"
    spec: HyperNodeSpec


class QueueGuarantee(CustomPart):
    """Resources that no other queue may use."""

    resource: dict[str, AmountField] = Field(default_factory=dict)


class VolcanoQueueSpec(CustomPart):
    """The limits of a queue."""

    parent: str = ""
    capability: dict[str, AmountField] = Field(default_factory=dict)
    guarantee: QueueGuarantee = shared(QueueGuarantee)


class VolcanoQueueStatus(CustomPart):
    """A queue's state; only an open queue schedules pods."""

    state: str = ""


class VolcanoQueue(ClusterResource):
    """A queue of PodGroups."""

    api_version: str = "scheduling.volcano.sh/v1beta1"
    kind: str = "Queue"
    spec: VolcanoQueueSpec = shared(VolcanoQueueSpec)
    status: VolcanoQueueStatus = shared(VolcanoQueueStatus)
