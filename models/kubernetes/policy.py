"""Pod disruption budgets."""

from typing import Annotated, Any

from pydantic import Field, PlainValidator

from .base import Int32, Int64, KubeModel, Timestamp, shared
from .label_selectors import SharedSelector
from .meta import Condition, KubeObject


def _int_or_text(value: Any) -> int | str:
    if isinstance(value, str):
        return value
    if isinstance(value, int) and not isinstance(value, bool):
        if not -(2**31) <= value < 2**31:
            raise ValueError(f"{value} is out of range")
        return value
    raise ValueError(f"{value!r} is neither a number nor a percentage (such as 2 or 50%)")


IntOrText = Annotated[int | str, PlainValidator(_int_or_text)]


class PodDisruptionBudgetSpec(KubeModel):
    """How many selected pods must be available, or may be unavailable; a number or a percentage."""

    min_available: IntOrText | None = None
    max_unavailable: IntOrText | None = None
    selector: SharedSelector = None
    unhealthy_pod_eviction_policy: str | None = None


class PodDisruptionBudgetStatus(KubeModel):
    """A budget's status; `disruptions_allowed` is None if absent.

    `disrupted_pods` maps pods that are already charged to the budget to their eviction times.
    """

    disruptions_allowed: Int32 | None = None
    current_healthy: Int32 = 0
    desired_healthy: Int32 = 0
    expected_pods: Int32 = 0
    observed_generation: Int64 | None = None
    disrupted_pods: dict[str, Timestamp] = Field(default_factory=dict)
    conditions: tuple[Condition, ...] | None = None

    @property
    def sync_failure(self) -> str:
        """Why the disruption controller could not compute this status; empty if it could."""
        failures = (item for item in self.conditions or () if item.reason == "SyncFailed")
        return next((": ".join(filter(None, (item.reason, item.message))) for item in failures), "")


class PodDisruptionBudget(KubeObject):
    """A limit on voluntary disruptions of the pods it selects."""

    api_version: str = "policy/v1"
    kind: str = "PodDisruptionBudget"
    spec: PodDisruptionBudgetSpec = shared(PodDisruptionBudgetSpec)
    status: PodDisruptionBudgetStatus = shared(PodDisruptionBudgetStatus)
