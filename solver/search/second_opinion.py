"""Challenge a bound with CP-SAT, on the encoders' model and without any bound from another source."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ..deadline import Deadline, uninterrupted
from .exact import SECONDS_PER_DECISION, WholeModel
from .state import Decoded

if TYPE_CHECKING:
    from .state import SearchState

# The length of the search: some seconds, plus a multiple of the time to build the model.
_BASE_SECONDS: Final = 0.3
_EFFORT: Final = 2


def challenge(state: SearchState, tier: int, deadline: Deadline) -> None:
    """Search briefly for a plan that beats a closed tier. The incumbent then withdraws the bound."""
    building_seconds = SECONDS_PER_DECISION * state.estimated_variables
    if not WholeModel(state).applies(tier) or deadline.remaining < building_seconds:
        return
    name = state.names[tier]
    better = state.incumbent.value_of_cost(name, state.costs[tier] - 1)
    with state.turn_of("second opinion"), state.until(deadline):
        model = state.model
        model.require_at_least_as_good({**dict(state.values_above(tier)), name: better})
        model.values = None  # the best plan is no solution any more, so it is no hint
        deadline = min(deadline, Deadline.after(_BASE_SECONDS + _EFFORT * building_seconds))
        while name in model.goals and not deadline.expired:
            result = model.search([name], deadline.remaining, lambda *_: None, target=better)
            state.interrupted |= result.interrupted
            if result.solution is None or result.interrupted:
                return
            with state.until(Deadline.after(state.sweep_seconds + building_seconds)), uninterrupted():
                decoded = state.decode(result.solution, state.names[: tier + 1])
            if decoded is not Decoded.EXCLUDED:
                return
