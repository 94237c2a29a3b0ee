"""The KAI scheduler's resources. Source: KAI-Scheduler pkg/apis (scheduling/v2alpha2, kai/v1alpha1)."""

from typing import Annotated, Final, Literal

from pydantic import Field, field_validator

from .base import Duration, shared
from .custom import ClusterResource, Count, CustomPart, CustomResource, TopologySpec
from .meta import Condition

_MAX_DEPTH: Final = 16  # of a tree of subgroups


class KaiConstraint(CustomPart):
    """Levels of a Topology."""

    topology: str = ""
    required_topology_level: str = ""
    preferred_topology_level: str = ""


class KaiGroup(CustomPart):
    """The fields that a PodGroup and its subgroups share."""

    min_member: Count | None = None
    min_sub_group: Count | None = None
    topology_constraint: KaiConstraint = shared(KaiConstraint)


class KaiSubGroup(KaiGroup):
    """A node of a PodGroup's tree."""

    name: str
    parent: str = ""


class KaiGroupSpec(KaiGroup):
    """A tree of gangs."""

    sub_groups: tuple[KaiSubGroup, ...] = ()
    priority_class_name: str = ""
    queue: str = ""
    preemptibility: Literal["", "preemptible", "non-preemptible", "semi-preemptible"] = ""
    preemption_delay: Duration | None = None

    @field_validator("sub_groups")
    @classmethod
    def _form_a_tree(cls, groups: tuple[KaiSubGroup, ...]) -> tuple[KaiSubGroup, ...]:
        parents = {item.name: item.parent for item in groups}
        if len(parents) < len(groups) or "" in parents:
            raise ValueError("each subgroup needs a unique name")
        # Walking up must reach the root's parent, "". A cycle or an unknown parent never gets there.
        for name in parents:
            ancestor = name
            for _ in range(_MAX_DEPTH):
                ancestor = parents.get(ancestor, ancestor)
            if ancestor:
                raise ValueError(
                    f"the parents of {name!r} must exist and form a tree of at most {_MAX_DEPTH} levels"
                )
        return groups


class KaiCondition(Condition, CustomPart):
    """A condition with further fields, such as the node pool."""


class KaiGroupStatus(CustomPart):
    """The conditions that explain why a gang is pending."""

    scheduling_conditions: tuple[KaiCondition, ...] = ()


class KaiPodGroup(CustomResource):
    """A gang whose pods name it in an annotation."""

    api_version: str = "scheduling.run.ai/v2alpha2"
    kind: str = "PodGroup"
    spec: KaiGroupSpec = shared(KaiGroupSpec)
    status: KaiGroupStatus = shared(KaiGroupStatus)


class KaiTopology(ClusterResource):
    """A hierarchy of node labels."""

    api_version: str = "kai.scheduler/v1alpha1"
    kind: str = "Topology"
    spec: TopologySpec


_Amount = Annotated[float, Field(strict=True, allow_inf_nan=False)]


class KaiResource(CustomPart):
    """The deserved amount and the limit; -1 is unlimited."""

    quota: _Amount = 0
    limit: _Amount = 0


class KaiResources(CustomPart):
    """A queue's resources, in GPUs, millicores and megabytes."""

    gpu: KaiResource = shared(KaiResource)
    cpu: KaiResource = shared(KaiResource)
    memory: KaiResource = shared(KaiResource)


class KaiQueueSpec(CustomPart):
    """The parent and resources of a queue."""

    parent_queue: str = ""
    resources: KaiResources = shared(KaiResources)
    preempt_min_runtime: str = ""


class KaiQueue(ClusterResource):
    """A queue of PodGroups."""

    api_version: str = "scheduling.run.ai/v2"
    kind: str = "Queue"
    spec: KaiQueueSpec = shared(KaiQueueSpec)
