"""Nodes, their resources and their taints."""

from typing import Annotated, ClassVar, Final, Literal, Self

from pydantic import Field, model_validator

from .base import Bool, Int64, KubeModel, Texts, Timestamp, interned, shared
from .meta import Condition, KubeObject
from .quantity import AmountField

HOSTNAME: Final = "kubernetes.io/hostname"
ZONE: Final = "topology.kubernetes.io/zone"
"""The label of a node's zone."""

TaintEffect = Literal["NoSchedule", "PreferNoSchedule", "NoExecute"]


class Taint(KubeModel):
    """A taint, which repels pods that do not tolerate it."""

    key: str
    value: str = ""
    effect: TaintEffect
    time_added: Timestamp | None = None


class NodeSpec(KubeModel):
    """The scheduling fields of a node's spec."""

    unschedulable: Bool = False
    taints: Annotated[tuple[Taint, ...], interned()] = ()
    provider_id: str | None = None


class ContainerImage(KubeModel):
    """An image on a node: all its names and its size in bytes."""

    names: Texts = ()
    size_bytes: Int64 = 0


class NodeSystemInfo(KubeModel):
    """The software of a node."""

    kubelet_version: str = ""


class NodeStatus(KubeModel):
    """A node's status. `allocatable` defaults to `capacity`, as in the API server."""

    capacity: Annotated[dict[str, AmountField], interned()] = Field(default_factory=dict)
    allocatable: Annotated[dict[str, AmountField], interned()] = Field(default_factory=dict)
    conditions: tuple[Condition, ...] = ()
    images: tuple[Annotated[ContainerImage, interned()], ...] = ()
    declared_features: Texts = ()
    node_info: NodeSystemInfo | None = None

    @model_validator(mode="after")
    def _allocatable_from_capacity(self) -> Self:
        if "allocatable" not in self.model_fields_set and self.capacity:
            object.__setattr__(self, "allocatable", dict(self.capacity))
        return self


class Node(KubeObject):
    """A machine of the cluster."""

    namespaced: ClassVar[bool] = False

    api_version: str = "v1"
    kind: str = "Node"
    spec: NodeSpec = shared(NodeSpec)
    status: NodeStatus = shared(NodeStatus)
