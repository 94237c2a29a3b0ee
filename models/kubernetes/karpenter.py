"""Karpenter's NodePool. Source: kubernetes-sigs/karpenter pkg/apis/v1."""

from collections.abc import Mapping
from typing import Final, Literal

from pydantic import Field, field_validator

from .base import shared
from .custom import ClusterResource, Count, CustomPart
from .label_selectors import NodeSelectorRequirement, requirement
from .meta import Condition, ObjectMeta
from .node import Taint
from .quantity import AmountField

NODE_POOL: Final = "karpenter.sh/nodepool"
_STABLE_LABELS: Final = {
    "beta.kubernetes.io/arch": "kubernetes.io/arch",
    "beta.kubernetes.io/os": "kubernetes.io/os",
    "beta.kubernetes.io/instance-type": "node.kubernetes.io/instance-type",
    "failure-domain.beta.kubernetes.io/zone": "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
}


class PoolRequirement(NodeSelectorRequirement):
    """A requirement on the labels of a pool's nodes."""

    operator: Literal["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt", "Gte", "Lte"]  # type: ignore[assignment]
    min_values: Count | None = None

    @field_validator("key")
    @classmethod
    def _stable(cls, key: str) -> str:
        return _STABLE_LABELS.get(key, key)

    def matches(self, labels: Mapping[str, str]) -> bool:
        """Whether labels satisfy the requirement."""
        operators = {"Gte": ("Gt", "In"), "Lte": ("Lt", "In")}.get(self.operator, (self.operator,))
        return any(requirement(self.key, operator, self.values).matches(labels) for operator in operators)


class NodeClaimSpec(CustomPart):
    """The nodes that a pool may launch. Startup taints are temporary and not read."""

    requirements: tuple[PoolRequirement, ...] = ()
    taints: tuple[Taint, ...] = ()


class NodeClaimTemplate(CustomPart):
    """The template of a pool's nodes."""

    metadata: ObjectMeta = shared(ObjectMeta())
    spec: NodeClaimSpec = shared(NodeClaimSpec())


class PoolDisruption(CustomPart):
    """Disruption settings, read only to report that they are not modelled."""


class NodePoolSpec(CustomPart):
    """A template, and limits on the total capacity of the pool."""

    template: NodeClaimTemplate = shared(NodeClaimTemplate())
    limits: dict[str, AmountField] = Field(default_factory=dict)
    replicas: Count | None = None
    weight: Count | None = None
    disruption: PoolDisruption | None = None


class NodePoolStatus(CustomPart):
    """The conditions of a pool."""

    conditions: tuple[Condition, ...] = ()


class NodePool(ClusterResource):
    """A pool of nodes."""

    api_version: str = "karpenter.sh/v1"
    kind: str = "NodePool"
    spec: NodePoolSpec = shared(NodePoolSpec())
    status: NodePoolStatus = shared(NodePoolStatus())

    @property
    def launches_nodes(self) -> bool:
        """Whether the pool is ready and not being deleted. A manifest without a status counts as ready."""
        ready = all(item.status == "True" for item in self.status.conditions if item.type == "Ready")
        return ready and not self.metadata.deletion_timestamp
