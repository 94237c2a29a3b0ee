"""Karpenter's NodePool. Source: kubernetes-sigs/karpenter pkg/apis/v1."""

from collections.abc import Mapping
from typing import Final, Literal

from pydantic import Field

from .base import shared
from .custom import ClusterResource, Count, CustomPart
from .label_selectors import NodeSelectorRequirement, requirement
from .meta import ObjectMeta
from .node import Taint
from .quantity import AmountField

NODE_POOL: Final = "karpenter.sh/nodepool"


class PoolRequirement(NodeSelectorRequirement):
    """A requirement on the labels of a pool's nodes."""

    operator: Literal["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt", "Gte", "Lte"]  # type: ignore[assignment]
    min_values: Count | None = None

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


class NodePool(ClusterResource):
    """A pool of nodes."""

    api_version: str = "karpenter.sh/v1"
    kind: str = "NodePool"
    spec: NodePoolSpec = shared(NodePoolSpec())
