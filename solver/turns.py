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

from collections import Counter
from itertools import accumulate
from math import inf, sqrt
from operator import mul
from typing import TYPE_CHECKING, Final, NamedTuple

from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

# A tier is nearly closed if its gap is at most one unit, or this share of its value.
_NEARLY_CLOSED_GAP: Final = 0.02

# A gain in the next open tier is worth half as much as one in a tier whose gap times its gains is this. A
# plan is more likely to be optimal in a tier if the gap is narrow, or if it got there in few steps.
_HALVING_DOUBT: Final = 24
_WORTH_BELOW: Final = (0.15, 0.75)  # the range of that factor
# From this product on, a tier will almost surely gain again, which undoes the gains below it.
_UNSETTLED_DOUBT: Final = 200
_MIN_WORTH: Final = 1e-100  # below hundreds of open tiers, the product would round to 0
# The patience of all open tiers together, as a share of the time left. They divide it by their worth.
_PATIENCE_SHARE: Final = 0.65
# Late gains come mostly in tiers that have gained often. A tier with fewer gains than this has less patience.
_PROMISING_GAINS: Final = 3
# That reduction stops at this multiple of `min_patience`.
_LATE_STALL: Final = 3

# What each unit of cost that a method saves in a turn adds to the factor on its weight, and the largest
# factor.
_BOOST: Final = 4
_MAX_BOOST: Final = 128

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
        The number of turns since the last gain, up to `_MAX_HALVINGS`. A long turn may count as several.
    turns, gains : int
        The number of all turns, and of those with a gain.
    gain_rate : float
        By how much its last turn has lowered the tier's cost, per second. One turn without a gain only halves
        it.
    peak_rate : float
        The highest `gain_rate`. It halves whenever the costs above change.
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
    peak_rate: float = 0.0
    finished_at_costs: tuple[int, ...] | None = None

    def reset_if_costs_changed(self, costs_above: tuple[int, ...]) -> None:
        """Record the costs of the tiers above.

        If they have changed, the method faces a new, but similar, problem. It regains its full weight and
        its peak rate, half of its time so far is forgotten, and its budget is halved, though not below the
        first.
        """
        if costs_above != self.costs_above:
            self.costs_above = costs_above
            self.spent /= 2
            self.budget_multiplier = max(self.budget_multiplier / 2, 1)
            self.weight_halvings, self.gain_rate, self.peak_rate = 0, self.peak_rate, self.peak_rate / 2

    def debt(self, first_budget: float, weight: float) -> float:
        """Return the time per weight after one more turn. The pair with the least gets the next turn."""
        seconds_after_turn = self.spent + self.budget_multiplier * first_budget
        boost = min(1 + _BOOST * self.gain_rate * first_budget, _MAX_BOOST)
        return seconds_after_turn * 2.0**self.weight_halvings / (weight * boost)

    def record(
        self, seconds: float, *, saving: int = 0, has_raised_bound: bool = False, short_turn: float = inf
    ) -> None:
        """Record a turn, by how much it has lowered the tier's cost, and whether it has raised its bound.

        A failure counts as many turns as a method needs to double its budget from a `short_turn` to as long.
        """
        has_gained = saving > 0 or has_raised_bound
        self.spent += seconds
        self.turns += 1
        self.gains += has_gained
        is_first_failure = not (saving or self.weight_halvings)
        self.gain_rate = self.gain_rate / 2 if is_first_failure else saving / max(seconds, 1e-6)
        self.peak_rate = max(self.peak_rate, self.gain_rate)
        self.budget_multiplier *= 1 if self.gain_rate else 2
        halvings = max(self.weight_halvings + 1, int(seconds / short_turn).bit_length())
        self.weight_halvings = 0 if has_gained else min(halvings, _MAX_HALVINGS)


def success_rate(accounts: Sequence[Account]) -> float:
    """Return the share of some accounts' turns that gained, as a factor for a weight; 1 without any turn."""
    gains, turns = sum(each.gains for each in accounts), sum(each.turns for each in accounts)
    return max((gains + 1) / (turns + 1), _MIN_SUCCESS_RATE)


class Standing(NamedTuple):
    """The seconds of `patience` that a tier has left. Once they are used up, it has a `delay`.

    `share` is its part of the time left, by its worth.
    """

    patience: float
    delay: float
    share: float


class _Timers(dict[int, tuple[tuple[int, ...], float]]):
    """By tier: some costs, and the seconds that were added since they last changed."""

    def seconds(self, tier: int, costs: tuple[int, ...]) -> float:
        timed_costs, seconds = self.get(tier, ((), 0.0))
        return seconds if timed_costs == costs else 0.0

    def add(self, tier: int, costs: tuple[int, ...], seconds: float) -> None:
        self[tier] = costs, self.seconds(tier, costs) + seconds


class Focus:
    """Ranks the open tiers for the next turn.

    A tier's *stall* is the time of its turns since a cost down to it last changed. The chance of a gain falls
    quickly with the stall, and is higher after many gains. A gain undoes much of the work on the tiers
    below. So the tiers are searched from the top, each until its stall exceeds its *patience*, a share of the
    time left but at least `min_patience`. After that, the stalls grow together, faster in the tiers that
    are worth more. Below an *unsettled* tier, a gain is unlikely to last, so it ends no stall.
    """

    def __init__(self, min_patience: float) -> None:
        self._min_patience = min_patience
        self._stalls, self._visits = _Timers(), _Timers()  # the second ignore a tier's own cost
        self._gains: Counter[int] = Counter()  # by tier
        self._unsettled = inf  # the first such tier, as of the last `standings`

    def record_gain(self, tier: int) -> None:
        """Record a turn that has lowered a tier's cost."""
        self._gains[tier] += 1

    def record(self, before: tuple[int, ...], after: tuple[int, ...], seconds: float) -> None:
        """Record the time of a turn, with the costs down to its tier before and after it."""
        tier = len(before) - 1
        if before == after:
            self._stalls.add(tier, after, seconds)
        if (lasting := self._lasting(after[:-1])) == self._lasting(before[:-1]):
            self._visits.add(tier, lasting, seconds)

    def _lasting(self, costs: tuple[int, ...]) -> tuple[int, ...]:
        """Return some costs without those below an unsettled tier."""
        return tuple(cost for tier, cost in enumerate(costs) if tier <= self._unsettled)

    def forget(self, tier: int) -> None:
        """Give a tier its full patience again, since further methods can now work on it."""
        self._stalls.pop(tier, None)
        self._visits.pop(tier, None)

    def standings(
        self, gaps: Mapping[int, int], costs: tuple[int, ...], seconds: float, running: Mapping[int, float]
    ) -> dict[int, Standing]:
        """Return the standing of each tier of some `gaps`. The highest tier with the least delay goes first.

        `seconds` is the time left of all threads together, and `running` that of each tier's running turns.
        """
        doubts = {tier: gap * max(self._gains[tier], 1) for tier, gap in gaps.items()}
        least, most = _WORTH_BELOW
        factors = (min(max(1 / (1 + doubt / _HALVING_DOUBT), least), most) for doubt in doubts.values())
        worths = [max(worth, _MIN_WORTH) for worth in accumulate(factors, mul, initial=1.0)][:-1]
        often_gained = (tier for tier in gaps if self._gains[tier] >= _PROMISING_GAINS)
        self._unsettled = next((tier for tier in often_gained if doubts[tier] >= _UNSETTLED_DOUBT), inf)
        standings, total_worth = {}, sum(worths)
        for tier, worth in zip(gaps, worths, strict=True):
            visit = self._visits.seconds(tier, self._lasting(costs[:tier]))
            stall = visit if tier > self._unsettled else self._stalls.seconds(tier, costs[: tier + 1])
            share = seconds * worth / total_worth
            patience = _PATIENCE_SHARE * share
            promise = min((1 + self._gains[tier]) / (1 + _PROMISING_GAINS), 1)
            patience = min(patience, max(promise * patience, _LATE_STALL * self._min_patience))
            # Gains come at growing intervals, so a tier may stall for as long as it took to make them.
            patience = max(patience, self._min_patience, min(visit - stall, share))
            stall += running.get(tier, 0.0)
            delay = 0.0 if stall < patience else stall / (sqrt(promise) * worth)
            standings[tier] = Standing(max(patience - stall, 0.0), delay, share)
        return standings
