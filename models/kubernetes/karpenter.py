"""Karpenter's NodePool and NodeClaim, and the node class of its provider for AWS.

Sources: kubernetes-sigs/karpenter and aws/karpenter-provider-aws, pkg/apis/v1.
"""

from collections.abc import Iterable, Mapping
from typing import Final, Literal

from pydantic import Field, field_validator

from .base import shared
from .custom import ClusterResource, Count, CustomPart
from .label_selectors import NodeSelectorRequirement, requirement
from .meta import Condition, ObjectMeta
from .node import ZONE, Taint
from .policy import IntOrText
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


class NodeClassReference(CustomPart):
    """The provider's settings for a pool's nodes."""

    kind: str = "EC2NodeClass"
    name: str = ""


class NodeClaimSpec(CustomPart):
    """The nodes that a pool may launch. Startup taints are temporary and not read."""

    requirements: tuple[PoolRequirement, ...] = ()
    taints: tuple[Taint, ...] = ()
    node_class_ref: NodeClassReference | None = None


class NodeClaimTemplate(CustomPart):
    """The template of a pool's nodes."""

    metadata: ObjectMeta = shared(ObjectMeta)
    spec: NodeClaimSpec = shared(NodeClaimSpec)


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

    template: NodeClaimTemplate = shared(NodeClaimTemplate)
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
    spec: NodePoolSpec = shared(NodePoolSpec)
    status: NodePoolStatus = shared(NodePoolStatus)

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


class NodeClaimStatus(CustomPart):
    """The Node of a claim, once it has registered."""

    node_name: str = ""


class NodeClaim(ClusterResource):
    """A node that Karpenter has decided to launch."""

    api_version: str = "karpenter.sh/v1"
    kind: str = "NodeClaim"
    status: NodeClaimStatus = shared(NodeClaimStatus)


class NodeClassKubelet(CustomPart):
    """The kubelet's settings. A `max_pods` that is a string is a CEL expression, which is not modelled."""

    max_pods: IntOrText | None = None


class NodeClassSpec(CustomPart):
    """The settings of a node class that change what its nodes can run."""

    kubelet: NodeClassKubelet = shared(NodeClassKubelet)


class Subnet(CustomPart):
    """A subnet that a node class selects."""

    zone: str = ""


class MachineImage(CustomPart):
    """An image that a node class selects, and the instance types that can run it."""

    requirements: tuple[PoolRequirement, ...] = ()


class NodeClassStatus(CustomPart):
    """What the selectors of a node class resolve to."""

    subnets: tuple[Subnet, ...] = ()
    amis: tuple[MachineImage, ...] = ()
    conditions: tuple[Condition, ...] = ()


class EC2NodeClass(ClusterResource):
    """The settings of nodes on AWS."""

    api_version: str = "karpenter.k8s.aws/v1"
    kind: str = "EC2NodeClass"
    spec: NodeClassSpec = shared(NodeClassSpec)
    status: NodeClassStatus = shared(NodeClassStatus)

    def launches(self, labels: Mapping[str, str]) -> bool:
        """Whether it is ready, with a subnet and an image for a node. What the input omits is allowed."""
        status = self.status
        zones = {subnet.zone for subnet in status.subnets}
        has_subnet = not zones or ZONE not in labels or labels[ZONE] in zones
        has_image = not status.amis or any(
            all(item.matches(labels) for item in image.requirements if item.key in labels)
            for image in status.amis
        )
        is_ready = all(item.status != "False" for item in status.conditions if item.type == "Ready")
        return has_subnet and has_image and is_ready and not self.metadata.deletion_timestamp


def node_class_of(pool: NodePool, objects: Iterable[object]) -> EC2NodeClass | None:
    """Return a pool's node class; the last one if several objects have its name."""
    reference = pool.spec.template.spec.node_class_ref or NodeClassReference()
    classes = {(item.kind, item.name): item for item in objects if isinstance(item, EC2NodeClass)}
    return classes.get((reference.kind, reference.name))
