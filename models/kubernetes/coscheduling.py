"""The PodGroup of the Coscheduling plugin. Source: scheduler-plugins apis/scheduling/v1alpha1."""

from typing import Final

from pydantic import Field

from .base import shared
from .custom import Count, CustomPart, CustomResource
from .quantity import AmountField

GROUP_LABEL: Final = "scheduling.x-k8s.io/pod-group"


class CoschedulingSpec(CustomPart):
    """The minimum size of a gang."""

    min_member: Count = 0
    min_resources: dict[str, AmountField] = Field(default_factory=dict)


class CoschedulingPodGroup(CustomResource):
    """A gang whose pods carry `GROUP_LABEL`."""

    api_version: str = "scheduling.x-k8s.io/v1alpha1"
    kind: str = "PodGroup"
    spec: CoschedulingSpec = shared(CoschedulingSpec)
