"""Validate new PodDisruptionBudgets.

Source: kubernetes pkg/apis/policy/validation.
"""

from ...kubernetes.policy import PodDisruptionBudget
from ..faults import FieldErrors
from .metadata import new_selector_errors


def new_budget_errors(budget: PodDisruptionBudget) -> FieldErrors:
    """Validate a new budget."""
    yield from new_selector_errors(budget.spec.selector, "spec.selector")
