"""Kueue's resources, in v1beta1 and v1beta2. Source: kubernetes-sigs/kueue apis/kueue."""

from typing import Final, Self

from pydantic import Field, model_validator

from .base import Bool, Int32, StringMap, shared
from .custom import ClusterResource, Count, CustomPart, CustomResource, Size, TopologySpec
from .kueue_assignments import TopologyAssignment
from .kueue_keys import DEFAULT_POD_SET
from .meta import Condition
from .node import Taint
from .pod import PodTemplateSpec, Toleration
from .quantity import AmountField

GROUP: Final = "kueue.x-k8s.io"
_VERSION: Final = f"{GROUP}/v1beta2"


class SliceLayer(CustomPart):
    """Each slice of `size` pods is in one domain of `topology`."""

    topology: str = Field(min_length=1)
    size: Size


class TopologyRequest(CustomPart):
    """The topology levels of a pod set and its slices."""

    required: str = ""
    preferred: str = ""
    unconstrained: Bool | None = None
    pod_set_group_name: str = ""
    pod_set_slice_required_topology: str = ""
    pod_set_slice_size: Size | None = None
    podset_slice_required_topology_constraints: tuple[SliceLayer, ...] = Field(default=(), max_length=3)

    @property
    def layers(self) -> tuple[SliceLayer, ...]:
        """The slice layers, outermost first."""
        level, size = self.pod_set_slice_required_topology, self.pod_set_slice_size
        single = (SliceLayer(topology=level, size=size),) if level and size else ()
        return self.podset_slice_required_topology_constraints or single

    @property
    def levels(self) -> list[str]:
        """Every level that the request names."""
        return [
            level
            for level in (self.required, self.preferred, *(item.topology for item in self.layers))
            if level
        ]


class PodSet(CustomPart):
    """Identical pods of a Workload."""

    name: str = DEFAULT_POD_SET
    template: PodTemplateSpec
    count: Count = 1
    min_count: Count | None = None
    topology_request: TopologyRequest | None = None

    @model_validator(mode="after")
    def _minimum_within_count(self) -> Self:
        if (self.min_count or 0) > self.count:
            raise ValueError(f"minCount must be at most count, {self.count}")
        return self


class KueueWorkloadSpec(CustomPart):
    """Pod sets that are admitted together."""

    pod_sets: tuple[PodSet, ...] = Field(min_length=1)
    queue_name: str = ""
    priority: Int32 | None = None
    active: Bool = True
    maximum_execution_time_seconds: Int32 | None = None

    @model_validator(mode="after")
    def _unique_names(self) -> Self:
        if len({item.name for item in self.pod_sets}) < len(self.pod_sets):
            raise ValueError("the names of podSets must be unique")
        return self


class PodSetStatus(CustomPart):
    """The admitted, or reclaimable, pods of a pod set."""

    name: str = DEFAULT_POD_SET
    count: Count | None = None
    flavors: StringMap = Field(default_factory=dict)
    resource_usage: dict[str, AmountField] = Field(default_factory=dict)
    topology_assignment: TopologyAssignment | None = None


class PodSetRequest(CustomPart):
    """The resources for which a pending pod set needs quota."""

    name: str = DEFAULT_POD_SET
    resources: dict[str, AmountField] = Field(default_factory=dict)


class KueueAdmission(CustomPart):
    """The queue and flavors that Kueue chose."""

    cluster_queue: str = ""
    pod_set_assignments: tuple[PodSetStatus, ...] = ()


class AdmissionCheckState(CustomPart):
    """The progress of one admission check."""

    state: str = "Pending"


class KueueWorkloadStatus(CustomPart):
    """Admission state; `cluster_name` is set if MultiKueue runs the Workload elsewhere."""

    conditions: tuple[Condition, ...] = ()
    admission: KueueAdmission | None = None
    admission_checks: tuple[AdmissionCheckState, ...] = ()
    reclaimable_pods: tuple[PodSetStatus, ...] = ()
    resource_requests: tuple[PodSetRequest, ...] | None = None
    cluster_name: str = ""


class KueueWorkload(CustomResource):
    """The demand of a job of any kind."""

    api_version: str = _VERSION
    kind: str = "Workload"
    spec: KueueWorkloadSpec
    status: KueueWorkloadStatus = shared(KueueWorkloadStatus)


class ResourceFlavorSpec(CustomPart):
    """The nodes of a flavor."""

    node_labels: StringMap = Field(default_factory=dict)
    node_taints: tuple[Taint, ...] = ()
    tolerations: tuple[Toleration, ...] = ()
    topology_name: str = ""


class ResourceFlavor(ClusterResource):
    """A class of nodes."""

    api_version: str = _VERSION
    kind: str = "ResourceFlavor"
    spec: ResourceFlavorSpec = shared(ResourceFlavorSpec)


class KueueTopology(ClusterResource):
    """A hierarchy of node labels."""

    api_version: str = _VERSION
    kind: str = "Topology"
    spec: TopologySpec
