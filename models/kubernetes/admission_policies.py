"""LimitRange, ResourceQuota and RuntimeClass: the objects that admission applies to new pods."""

from typing import ClassVar, Literal

from pydantic import Field

from .base import KubeModel, StringMap, Texts, shared
from .meta import KubeObject
from .pod import Toleration
from .quantity import AmountField


class LimitRangeItem(KubeModel):
    """Defaults and bounds for a Container, Pod or PersistentVolumeClaim."""

    type: str
    min: dict[str, AmountField] = Field(default_factory=dict)
    max: dict[str, AmountField] = Field(default_factory=dict)
    default: dict[str, AmountField] = Field(default_factory=dict)
    default_request: dict[str, AmountField] = Field(default_factory=dict)
    max_limit_request_ratio: dict[str, AmountField] = Field(default_factory=dict)


class LimitRangeSpec(KubeModel):
    """The items of a LimitRange."""

    limits: tuple[LimitRangeItem, ...] = ()


class LimitRange(KubeObject):
    """Resource defaults and bounds in one namespace."""

    api_version: str = "v1"
    kind: str = "LimitRange"
    spec: LimitRangeSpec = shared(LimitRangeSpec)


class ScopeRequirement(KubeModel):
    """A condition on the pods that a quota counts."""

    scope_name: str
    operator: Literal["In", "NotIn", "Exists", "DoesNotExist"] = "Exists"
    values: Texts = ()


class ScopeSelector(KubeModel):
    """Conditions that must all hold."""

    match_expressions: tuple[ScopeRequirement, ...] = ()


class ResourceQuotaSpec(KubeModel):
    """The limits of a quota and the pods that they apply to."""

    hard: dict[str, AmountField] = Field(default_factory=dict)
    scopes: Texts = ()
    scope_selector: ScopeSelector = shared(ScopeSelector)


class ResourceQuotaStatus(KubeModel):
    """Usage as the quota controller last counted it."""

    used: dict[str, AmountField] = Field(default_factory=dict)


class ResourceQuota(KubeObject):
    """Limits on the total usage of a namespace."""

    api_version: str = "v1"
    kind: str = "ResourceQuota"
    spec: ResourceQuotaSpec = shared(ResourceQuotaSpec)
    status: ResourceQuotaStatus = shared(ResourceQuotaStatus)


class RuntimeOverhead(KubeModel):
    """The resources that a runtime needs for each pod."""

    pod_fixed: dict[str, AmountField] = Field(default_factory=dict)


class RuntimeScheduling(KubeModel):
    """The nodes that support a runtime."""

    node_selector: StringMap = Field(default_factory=dict)
    tolerations: tuple[Toleration, ...] = ()


class RuntimeClass(KubeObject):
    """A container runtime configuration."""

    namespaced: ClassVar[bool] = False

    api_version: str = "node.k8s.io/v1"
    kind: str = "RuntimeClass"
    overhead: RuntimeOverhead = shared(RuntimeOverhead)
    scheduling: RuntimeScheduling = shared(RuntimeScheduling)
