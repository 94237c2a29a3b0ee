"""The rules by which the search scheduler shares time among pairs of a method and an open tier.

A tier is *open* until its value meets its bound. A *turn* is one run of a method on a tier, and a *stall* is
a turn that does not improve the tier.

A pair's *budget*, the seconds of its next turn, doubles with each of its turns. Its *debt* is the time that
it will have had after that turn, divided by its weight. The pair with the least debt gets the next turn, so
time is shared in proportion to the weights. A turn without a gain halves the pair's weight, and a change in
the costs of the higher tiers restores it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

# A tier is nearly closed if its gap is at most one unit, or this share of its value.
_NEARLY_CLOSED_GAP: Final = 0.01

# Each open tier's weight is that of the open tier above it, times a *ratio* that depends on the upper tier.
# The ratio if the upper tier has just improved.
_INITIAL_RATIO: Final = 0.3
# Each stall of the upper tier multiplies the ratio by this, for at most `_MAX_COUNTED_STALLS` stalls.
_RATIO_GROWTH_PER_STALL: Final = 2.0
_MAX_COUNTED_STALLS: Final = 4
# The largest ratio if the upper tier is nearly closed, so that little can be gained there.
_MAX_RATIO_IF_NEARLY_CLOSED: Final = 3.0
# The largest ratio otherwise.
_MAX_RATIO: Final = 0.5

# How often turns without a gain may halve a pair's weight.
_MAX_HALVINGS: Final = 3


@dataclass
class Account:
    """The turns that one method has had on one tier.

    Attributes
    ----------
    costs_above : tuple of int
        The costs of the tiers above.
    spent : float
        The seconds used so far; see `reset_if_costs_changed`.
    budget_multiplier : float
        The next turn's budget, as a multiple of the first.
    weight_halvings : int
        The number of turns since the last gain, up to `_MAX_HALVINGS`.
    finished_at_costs : tuple of int or None
        The costs, down to that tier, at which the method reported that it can gain no more.
    """

    costs_above: tuple[int, ...] = ()
    spent: float = 0.0
    budget_multiplier: float = 1.0
    weight_halvings: int = 0
    finished_at_costs: tuple[int, ...] | None = None

    def reset_if_costs_changed(self, costs_above: tuple[int, ...]) -> None:
        """Record the costs of the tiers above.

        If they have changed, the method faces a new, but similar, problem. It regains its full weight, half
        of its time so far is forgotten, and its budget is halved, though not below the first.
        """
        if costs_above != self.costs_above:
            self.costs_above = costs_above
            self.spent /= 2
            self.budget_multiplier = max(self.budget_multiplier / 2, 1)
            self.weight_halvings = 0

    def debt(self, first_budget: float, weight: float) -> float:
        """Return the time per weight after one more turn. The pair with the least gets the next turn."""
        seconds_after_turn = self.spent + self.budget_multiplier * first_budget
        return seconds_after_turn * 2.0**self.weight_halvings / weight

    def record(self, seconds: float, *, gained: bool) -> None:
        """Record a turn, and whether it gained anything."""
        self.spent += seconds
        self.budget_multiplier *= 2
        self.weight_halvings = 0 if gained else min(self.weight_halvings + 1, _MAX_HALVINGS)


def tier_weights(values: Sequence[int], gaps: Sequence[int], stalls: Mapping[int, int]) -> dict[int, float]:
    """Return the weight of each open tier, by its position from 0.

    `values` has each tier's value or cost, and `gaps` its distance from its bound. `stalls` counts each
    tier's turns since its cost last fell.

    A tier that still improves keeps most of the time, because each gain voids the work on the tiers below it.
    The longer it stalls, the more time those get, especially if it is nearly closed.
    """
    weights = {}
    weight = 1.0
    for tier, (value, gap) in enumerate(zip(values, gaps, strict=True)):
        if gap > 0:
            weights[tier] = weight
            n_stalls = min(stalls.get(tier, 0), _MAX_COUNTED_STALLS)
            ratio = _INITIAL_RATIO * _RATIO_GROWTH_PER_STALL**n_stalls
            is_nearly_closed = gap <= max(1, _NEARLY_CLOSED_GAP * abs(value))
            weight *= min(ratio, _MAX_RATIO_IF_NEARLY_CLOSED if is_nearly_closed else _MAX_RATIO)
    return weights
