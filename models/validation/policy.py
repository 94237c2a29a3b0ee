"""Validate PodDisruptionBudgets.

Source: kubernetes pkg/apis/policy/validation.
"""

from ..kubernetes.policy import PodDisruptionBudget
from .common import label_selector_errors
from .faults import FieldError, FieldErrors, in_enum, number_or_share


def budget_errors(budget: PodDisruptionBudget) -> FieldErrors:
    """Validate a budget."""
    spec = budget.spec
    if spec.min_available is not None and spec.max_unavailable is not None:
        yield FieldError("spec.maxUnavailable", "cannot be set together with minAvailable; remove one")
    for name, value in (("minAvailable", spec.min_available), ("maxUnavailable", spec.max_unavailable)):
        yield from number_or_share(value, f"spec.{name}", maximum=100)
    yield from label_selector_errors(spec.selector, "spec.selector")
    yield from in_enum(
        spec.unhealthy_pod_eviction_policy,
        ("IfHealthyBudget", "AlwaysAllow"),
        "spec.unhealthyPodEvictionPolicy",
    )
