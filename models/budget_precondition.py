"""The state of a PodDisruptionBudget that a plan assumes, which is read again before a pod is deleted."""

from .plan_model import PlanModel


class BudgetPrecondition(PlanModel):
    """A PodDisruptionBudget as the planner saw it.

    Attributes
    ----------
    allowed : int
        The disruptions that it allows.
    surplus : int
        Its healthy pods beyond those that it requires; negative if it has too few.
    """

    budget: str
    allowed: int
    surplus: int

    def after(self, n_evictions: int) -> BudgetPrecondition:
        """Return the lowest state that some evictions of its pods can leave."""
        allowed = max(self.allowed - n_evictions, 0)
        return BudgetPrecondition(budget=self.budget, allowed=allowed, surplus=self.surplus - n_evictions)
