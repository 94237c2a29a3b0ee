"""The search for preferences as a method, for the tier of `--prefer scores` and for a linear custom tier."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models import tiers
from ..polish.candidate import EditablePlan
from ..polish.relocation import relocate
from .custom_tiers import linear_costs
from .scheduler import Method

if TYPE_CHECKING:
    from ...runtime.deadline import Deadline


class PreferenceMoves(Method):
    """Relocates and swaps the new pods of the best plan."""

    name = "preferences"

    def applies(self, tier: int) -> bool:
        """Whether it is such a tier, in a round that is too large for CP-SAT to go first."""
        state = self.state
        return state.is_large and (state.names[tier] == tiers.SCORES or linear_costs(state, tier) is not None)

    def is_urgent(self, tier: int) -> bool:
        """Whether the tiers above are closed, so that its gain lasts. Patterns go first on a custom tier."""
        return self.state.names[tier] == tiers.SCORES and not any(self.state.gaps()[:tier])

    def first_budget(self, tier: int) -> float:
        """Return a time that grows with the round."""
        return 4 * self.state.sweep_seconds

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Offer the improved plan; return False, since the same plan would give the same result."""
        state = self.state
        state.commit_candidate()
        plan = EditablePlan(
            state.problem.cluster, state.incumbent.best, state.incumbent.valuation, state.options.prefer
        )
        relocate(plan, {}, deadline.remaining, state.problem)
        state.record_improvement(plan.value.costs < state.incumbent.valuation.costs)
        state.incumbent.offer(plan.outcome, plan.value)
        return False
