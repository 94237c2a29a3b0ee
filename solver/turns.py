"""The rules by which the search scheduler shares time among the open tiers, and among the methods on each.

A tier is *open* until its value meets its bound, and a *turn* is one run of a method on a tier. The `Focus`
chooses the tier, and the methods' `Account`s choose the method.

A method's *budget* is the seconds of its next turn. Its *debt* is the time that it will have had after that
turn, divided by its weight. The method with the least debt gets the next turn, so time is shared in
proportion to the weights. While a method lowers the tier's cost, its weight is multiplied and its budget
stays. Otherwise the budget doubles. A turn without a better plan or bound halves the weight, and a change in
the costs of the higher tiers restores it.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

# A tier is nearly closed if its gap is at most one unit, or this share of its value.
_NEARLY_CLOSED_GAP: Final = 0.02

# The worth of a gain in an open tier relative to one in the open tier above it, and the same at the end.
_WORTH_BELOW: Final = 0.4
_ENDING_WORTH_BELOW: Final = 0.85
# The factor on the worth of a tier with a wide gap, whose gains are larger and more likely.
_WIDE_GAP_WORTH: Final = 8
# The chance of another gain falls with this power of the share of its time for which a tier has gained.
_STALL_EXPONENT: Final = 2
# The least share of the work on a tier that outlasts a gain above it.
_LASTING_SHARE: Final = 0.1

# What each unit of cost that a method saves in a turn adds to the factor on its weight, and the largest
# factor.
_BOOST: Final = 4
_MAX_BOOST: Final = 32

# How often turns without a gain may halve a pair's weight, and the weight that is left for the tiers below.
_MAX_HALVINGS: Final = 6
_MIN_SUCCESS_RATE: Final = 1 / 8


def has_wide_gap(cost: int, gap: int) -> bool:
    """Whether a tier is open, and not nearly closed."""
    return gap > max(1, _NEARLY_CLOSED_GAP * abs(cost))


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
    turns, gains : int
        The number of all turns, and of those with a gain.
    gain_rate : float
        By how much its last turn has lowered the tier's cost, per second. One turn without a gain only halves
        it.
    finished_at_costs : tuple of int or None
        The costs, down to that tier, at which the method reported that it can gain no more.
    """

    costs_above: tuple[int, ...] = ()
    spent: float = 0.0
    budget_multiplier: float = 1.0
    weight_halvings: int = 0
    turns: int = 0
    gains: int = 0
    gain_rate: float = 0.0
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
            self.weight_halvings, self.gain_rate = 0, 0.0

    def debt(self, first_budget: float, weight: float) -> float:
        """Return the time per weight after one more turn. The pair with the least gets the next turn."""
        seconds_after_turn = self.spent + self.budget_multiplier * first_budget
        boost = min(1 + _BOOST * self.gain_rate * first_budget, _MAX_BOOST)
        return seconds_after_turn * 2.0**self.weight_halvings / (weight * boost)

    def record(self, seconds: float, *, saving: int = 0, has_raised_bound: bool = False) -> None:
        """Record a turn, by how much it has lowered the tier's cost, and whether it has raised its bound."""
        has_gained = saving > 0 or has_raised_bound
        self.spent += seconds
        self.turns += 1
        self.gains += has_gained
        is_first_failure = not (saving or self.weight_halvings)
        self.gain_rate = self.gain_rate / 2 if is_first_failure else saving / max(seconds, 1e-6)
        self.budget_multiplier *= 1 if self.gain_rate else 2
        self.weight_halvings = 0 if has_gained else min(self.weight_halvings + 1, _MAX_HALVINGS)


def success_rate(accounts: Sequence[Account]) -> float:
    """Return the share of some accounts' turns that gained, as a factor for a weight; 1 without any turn."""
    gains, turns = sum(each.gains for each in accounts), sum(each.turns for each in accounts)
    return max((gains + 1) / (turns + 1), _MIN_SUCCESS_RATE)


@dataclass
class _TierTime:
    """The seconds of a tier's turns: all, and those before the `costs` down to it last changed."""

    costs: tuple[int, ...] = ()
    seconds: float = 0.0
    seconds_to_last_gain: float = 0.0


class Focus:
    """Ranks the open tiers by the expected worth of one more second of search.

    Gains become rarer the longer a tier is searched, and a tier that has stalled for long is probably
    optimal. A gain in one tier takes capacity from those below, so these wait for as long as such a gain is
    likely.

    `trial_seconds` suffice to try a few methods. If the search `is_ending`, all tiers have nearly the same
    worth, so that none stays as a gain above has left it.
    """

    def __init__(self, trial_seconds: float, *, is_ending: bool = False) -> None:
        self._trial_seconds, self._is_ending = trial_seconds, is_ending
        self._times: dict[int, _TierTime] = defaultdict(_TierTime)

    def record(self, tier: int, seconds: float) -> None:
        """Record a turn that has tried to lower a tier's cost."""
        self._times[tier].seconds += seconds

    def order(self, gaps: Mapping[int, int], costs: tuple[int, ...]) -> list[int]:
        """Return the tiers of some `gaps`, the most promising first."""
        worth, rates = 1.0, {}
        for tier, gap in gaps.items():
            time = self._times[tier]
            if time.costs != costs[: tier + 1]:
                time.costs, time.seconds_to_last_gain = costs[: tier + 1], time.seconds
            seconds = time.seconds + self._trial_seconds
            chance = ((time.seconds_to_last_gain + self._trial_seconds) / seconds) ** _STALL_EXPONENT
            rates[tier] = (
                worth * chance / seconds * (_WIDE_GAP_WORTH if has_wide_gap(costs[tier], gap) else 1)
            )
            worth *= (
                _ENDING_WORTH_BELOW if self._is_ending else _WORTH_BELOW * max(1 - chance, _LASTING_SHARE)
            )
        return sorted(gaps, key=lambda tier: -rates[tier])
