"""Challenge a bound with CP-SAT, on the encoders' model and without any bound from another source."""

from __future__ import annotations

from enum import Enum, auto
from typing import TYPE_CHECKING, Final

from ...runtime.deadline import Deadline, uninterrupted
from .exact import SECONDS_PER_DECISION, WholeModel
from .state import Decoded

if TYPE_CHECKING:
    from .state import SearchState

# The length of the search: some seconds, plus a multiple of the time to build the model.
_BASE_SECONDS: Final = 0.3
_EFFORT: Final = 2


class Opinion(Enum):
    """How a challenge ended."""

    CONFIRMED = auto()
    """No better plan exists."""
    UNDECIDED = auto()
    """The search had its time, or the model is too large for it."""
    NO_TIME = auto()


def challenge(state: SearchState, tier: int, deadline: Deadline) -> Opinion:
    """Search briefly for a plan that beats a closed tier. The incumbent then withdraws the bound."""
    building_seconds = SECONDS_PER_DECISION * state.estimated_variables
    if not WholeModel(state).applies(tier):
        return Opinion.UNDECIDED
    if deadline.remaining < building_seconds:
        return Opinion.NO_TIME
    name = state.names[tier]
    better = state.incumbent.value_of_cost(name, state.costs[tier] - 1)
    with state.turn_of("second opinion"), state.until(deadline):
        model = state.model
        model.require_at_least_as_good({**dict(state.values_above(tier)), name: better})
        model.values = None  # the best plan is no solution any more, so it is no hint
        full_length = Deadline.after(_BASE_SECONDS + _EFFORT * building_seconds)
        at_the_end = Opinion.NO_TIME if deadline < full_length else Opinion.UNDECIDED
        deadline = min(deadline, full_length)
        while name in model.goals and not deadline.expired:
            result = model.search([name], deadline.remaining, lambda *_: None, target=better)
            state.interrupted |= result.interrupted
            if result.infeasible:
                return Opinion.CONFIRMED
            if result.solution is None or result.interrupted:
                return Opinion.NO_TIME if result.interrupted else at_the_end
            with state.until(Deadline.after(state.sweep_seconds + building_seconds)), uninterrupted():
                decoded = state.decode(result.solution, state.names[: tier + 1])
            if decoded is not Decoded.EXCLUDED:
                return Opinion.UNDECIDED
        return at_the_end
