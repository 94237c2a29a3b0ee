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
# Deprecated and CSI node labels, and the labels that Karpenter reads them as.
LABEL_ALIASES: Final = {
    "beta.kubernetes.io/arch": "kubernetes.io/arch",
    "beta.kubernetes.io/os": "kubernetes.io/os",
    "beta.kubernetes.io/instance-type": "node.kubernetes.io/instance-type",
    "failure-domain.beta.kubernetes.io/zone": "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
    "topology.ebs.csi.aws.com/zone": "topology.kubernetes.io/zone",
    "topology.disk.csi.azure.com/zone": "topology.kubernetes.io/zone",
    "topology.gke.io/zone": "topology.kubernetes.io/zone",
}


class PoolRequirement(NodeSelectorRequirement):
    """A requirement on the labels of a pool's nodes."""

    operator: Literal["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt", "Gte", "Lte"]  # type: ignore[assignment]
    min_values: Count | None = None

    @field_validator("key")
    @classmethod
    def _stable(cls, key: str) -> str:
        return LABEL_ALIASES.get(key, key)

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


class PoolBudget(CustomPart):
    """A limit on the nodes that are disrupted at once, for some reasons or all, always or on a schedule."""

    nodes: str | int = "10%"
    reasons: tuple[str, ...] | None = None
    schedule: str | None = None

    @property
    def always_blocks(self) -> bool:
        """Whether it allows no disruption at any time."""
        return self.nodes in (0, "0", "0%") and self.schedule is None


class PoolDisruption(CustomPart):
    """When Karpenter may remove a pool's nodes."""

    consolidation_policy: str = "WhenEmptyOrUnderutilized"
    consolidate_after: str | int = "0s"
    budgets: tuple[PoolBudget, ...] = ()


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

    def protection(self, *, empty: bool) -> str:
        """Return why consolidation never removes an empty or a used node of the pool; empty if it may.

        Source: pkg/controllers/disruption/{consolidation,emptiness}.go.
        """
        settings = self.spec.disruption or PoolDisruption()
        reason = "Empty" if empty else "Underutilized"
        if self.spec.replicas is not None:
            return "has a fixed number of replicas"
        if settings.consolidate_after == "Never":
            return "has consolidateAfter: Never"
        if settings.consolidation_policy == "WhenEmpty" and not empty:
            return "has consolidationPolicy: WhenEmpty"
        if any(b.always_blocks and (b.reasons is None or reason in b.reasons) for b in settings.budgets):
            return "has a disruption budget of 0 nodes"
        return ""
