"""The rules by which the search scheduler shares time among pairs of a method and an open tier.

A tier is *open* until its value meets its bound. A *turn* is one run of a method on a tier, and a *stall* is
a turn that does not improve the tier.

A pair's budget doubles with each of its turns. The next turn goes to the pair that will then have had the
least time for its weight. A turn without a gain halves that weight, and a change of the plan above the tier
restores it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

# A tier is nearly closed within one unit, or within this share of its value.
_NARROW_GAP: Final = 0.01
# The weight of the next open tier, relative to a tier that has just improved, and its growth with each stall.
_BELOW_IMPROVING: Final = 0.3
_GROWTH_PER_STALL: Final = 2.0
_MAX_STALLS: Final = 4
# The limit of that weight: below a nearly closed tier, and below any other.
_BELOW_NARROW: Final = 3.0
_BELOW_WIDE: Final = 0.5
# The most halvings of a pair's weight.
_MAX_IDLE: Final = 3


@dataclass
class Account:
    """The turns that one method has had on one tier.

    Attributes
    ----------
    given : tuple of int
        The costs of the tiers above.
    spent : float
        The seconds used so far.
    growth : float
        The next turn's budget, as a multiple of the first.
    idle : int
        The latest turns without a gain.
    finished_at_costs : tuple of int or None
        The costs, down to that tier, at which the method reported that it can gain no more.
    """

    given: tuple[int, ...] = ()
    spent: float = 0.0
    growth: float = 1.0
    idle: int = 0
    finished_at_costs: tuple[int, ...] | None = None

    def reset_if_costs_changed(self, given: tuple[int, ...]) -> None:
        """Note the costs of the tiers above; a change makes it a new problem."""
        if given != self.given:
            self.given = given
            self.spent /= 2
            self.growth = max(self.growth / 2, 1)
            self.idle = 0

    def debt(self, first_budget: float, weight: float) -> float:
        """Return the time per weight after one more turn. The pair with the least gets the next turn."""
        return (self.spent + self.growth * first_budget) * 2.0**self.idle / weight

    def record(self, seconds: float, *, gained: bool) -> None:
        """Note a turn."""
        self.spent += seconds
        self.growth *= 2
        self.idle = 0 if gained else min(self.idle + 1, _MAX_IDLE)


def tier_weights(values: Sequence[int], gaps: Sequence[int], stalls: Mapping[int, int]) -> dict[int, float]:
    """Weight the open tiers, by position. `stalls` counts each tier's turns since its cost last fell.

    A tier that still improves keeps most of the time, because each gain voids the work below it. The longer
    it stalls, the more time those tiers get, especially if it is nearly closed.
    """
    weights = {}
    weight = 1.0
    for tier, (value, gap) in enumerate(zip(values, gaps, strict=True)):
        if gap > 0:
            below = _BELOW_IMPROVING * _GROWTH_PER_STALL ** min(stalls.get(tier, 0), _MAX_STALLS)
            weights[tier] = weight
            is_nearly_closed = gap <= max(1, _NARROW_GAP * abs(value))
            weight *= min(below, _BELOW_NARROW if is_nearly_closed else _BELOW_WIDE)
    return weights
