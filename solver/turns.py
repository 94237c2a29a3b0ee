"""The rules by which the search scheduler shares time among pairs of a method and an open tier.

A tier is *open* until its value meets its bound, and a *turn* is one run of a method on a tier. The search
works on one tier at a time, its `Focus`.

A pair's *budget*, the seconds of its next turn, doubles with each of its turns. Its *debt* is the time that
it will have had after that turn, divided by its weight. The pair with the least debt gets the next turn, so
time is shared in proportion to the weights. A turn without a gain halves the pair's weight, and a change in
the costs of the higher tiers restores it.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Sequence

# A tier is nearly closed if its gap is at most one unit, or this share of its value.
_NEARLY_CLOSED_GAP: Final = 0.02

# The share of the remaining time for which a tier may keep the focus, and the same below a wide gap.
_FOCUS_SHARE: Final = 0.55
_SHARE_BELOW_WIDE_GAP: Final = 0.14
# A nearly closed tier gets at most this multiple of an equal share with the wide gaps below it.
_NEARLY_CLOSED_TURNS: Final = 1.2
# The share of that time without a gain after which it loses the focus, and the same if it is nearly closed.
_PATIENCE: Final = 0.65
_PATIENCE_IF_NEARLY_CLOSED: Final = 0.22
# It first gets this many turns, so that several methods can try.
MIN_TURNS: Final = 3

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
    finished_at_costs : tuple of int or None
        The costs, down to that tier, at which the method reported that it can gain no more.
    """

    costs_above: tuple[int, ...] = ()
    spent: float = 0.0
    budget_multiplier: float = 1.0
    weight_halvings: int = 0
    turns: int = 0
    gains: int = 0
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
        self.turns += 1
        self.gains += gained
        self.budget_multiplier *= 2
        self.weight_halvings = 0 if gained else min(self.weight_halvings + 1, _MAX_HALVINGS)


def success_rate(accounts: Sequence[Account]) -> float:
    """Return the share of some accounts' turns that gained, as a factor for a weight; 1 without any turn."""
    gains, turns = sum(each.gains for each in accounts), sum(each.turns for each in accounts)
    return max((gains + 1) / (turns + 1), _MIN_SUCCESS_RATE)


class Focus:
    """The tier that the search works on. It passes over the open tiers from the top, and then starts again.

    A gain in one tier takes capacity from those below, and its gap inflates their bounds. So they wait
    until the tier is closed, has stalled, or has had its share of the time.
    """

    def __init__(self) -> None:
        self.tier = -1
        self.patience = 0.0  # the seconds without a gain after which it has stalled
        self._started_at = self._ends_at = self._gained_at = 0.0
        self._costs: Sequence[int] = ()
        self._gap = 0
        self.turns_since_gain = 0

    def order(
        self, tiers: Sequence[int], costs: Sequence[int], gaps: Sequence[int], now: float, end: float
    ) -> list[int]:
        """Return some open tiers, from the one in focus on. The search runs from `now` to `end`."""
        changed = [k for k in range(self.tier) if costs[k] != self._costs[k]]
        if self.tier in tiers and (changed or gaps[self.tier] < self._gap):
            self._gained_at, self.turns_since_gain = now, 0
        reopened = [k for k in tiers if changed and changed[0] < k < self.tier]
        if reopened or self.tier not in tiers or self._is_over(now):
            self.tier = (reopened or [k for k in tiers if k > self.tier] or tiers)[0]
            self._started_at, self._gained_at, self.turns_since_gain = now, now, 0
        self._costs, self._gap = costs, gaps[self.tier]
        wide = [k for k in tiers if has_wide_gap(costs[k], gaps[k])]
        share = _SHARE_BELOW_WIDE_GAP if wide and wide[0] < self.tier else _FOCUS_SHARE
        # Even one unit of the first tier, such as a free node, is worth a long search.
        is_wide = self.tier in wide or (self.tier == 0 and gaps[0] > _NEARLY_CLOSED_GAP * abs(costs[0]))
        # So are the last pods of the highest open tier, whose cost is negative, for as long as it gains.
        if not (is_wide or (self.tier == tiers[0] and costs[self.tier] < 0)):
            share = min(share, _NEARLY_CLOSED_TURNS / (1 + sum(k > self.tier for k in wide)))
        seconds = (end - self._started_at) * share
        self.patience = seconds * (_PATIENCE if is_wide else _PATIENCE_IF_NEARLY_CLOSED)
        self._ends_at = self._started_at + seconds
        return sorted(tiers, key=lambda k: (k < self.tier, k))

    def _is_over(self, now: float) -> bool:
        has_stalled = now - self._gained_at >= self.patience and self.turns_since_gain >= MIN_TURNS
        return has_stalled or now >= self._ends_at
