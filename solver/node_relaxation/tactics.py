"""Size the integer programs that change a plan, and divide the time among their *tactics*.

Which tactic gains depends on the round, and changes as the plan improves. So each gets time in proportion to
its weight. That is less for one that has seldom gained, and much more while it gains fastest.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from math import sqrt
from typing import TYPE_CHECKING, Final, Literal, NamedTuple

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Bools

# The nodes of a program differ from the usual number by up to this factor.
_SIZE_SPREAD: Final = 1.4
# Only a dive on more nodes than this is made smaller for lack of time.
LARGE_DIVE: Final = 250
# The time for which CP-SAT's programs are sized grows by its first value in this many seconds without a gain.
_STALL_SECONDS: Final = 8.0
# CP-SAT may take this multiple of that time, but beyond a second only that time itself.
_TIME_LIMIT: Final = 4.0
# The nodes change by this power of the ratio between the intended and the actual time, down to a minimum.
_ADAPTATION: Final = 0.12
_MIN_NODES: Final = 3
# A dive that aims at a gain grows or shrinks by this factor after each program, down to a minimum.
_GROWTH: Final = 1.2
_MIN_DIVE_NODES: Final = 25

# The factor by which a tactic's earlier programs count less in its recent rate with each new one.
_FADING: Final = 0.7
# The factor on the weight of the tactic with the best recent rate, if that is at least the second number.
_MAX_BOOST: Final = 8.0
_NOTABLE_RATE: Final = 2.0
# The least factor on the weight of a tactic that has gained less often than another.
_MIN_TRUST: Final = 0.3


@dataclass(eq=False)
class Tactic:
    """A kind of program (`plan_changes`) on about `size` nodes of a `pool`, with its record.

    Attributes
    ----------
    exact_seconds : float
        If it uses CP-SAT, the time that a program should take. `sizes` adapt to that, by tier.
    intended_gain : float
        If positive, `sizes` adapt until the LP promises at least this gain in half of the programs.
    debts : dict
        By tier: its time so far, each second divided by its weight at that time. A running program counts
        with its expected time, so that other threads choose other tactics.
    """

    kind: Literal["subset", "racks", "dive", "anchored dive", "slots"]
    pool: Bools
    size: float
    weight: float
    exact_seconds: float = 0.0
    intended_gain: float = 0.0
    sizes: dict[int, float] = field(default_factory=dict)
    seconds_per_node: float = 2.5e-3
    is_timed: bool = False
    debts: dict[int, float] = field(default_factory=lambda: defaultdict(float))
    recent_saving: float = 0.0
    recent_seconds: float = 1e-6
    # It starts as if it had gained once.
    successes: float = 1.0
    seconds: float = 2.0

    def usual_size(self, tier: int, seconds: float) -> float:
        """Return its nodes in a tier, which is seldom easier than those above. A dive has some seconds."""
        above = (size for other, size in tuple(self.sizes.items()) if other < tier)
        size = min(self.sizes.get(tier) or min([self.size, *above]), float(np.count_nonzero(self.pool)))
        return size if self.exact_seconds else min(size, max(seconds / self.seconds_per_node, LARGE_DIVE))


class Attempt(NamedTuple):
    """One program of a tactic in a tier: its nodes, and the time that it should take if it uses CP-SAT."""

    tactic: Tactic
    tier: int
    usual_size: float
    n_nodes: int
    seconds: float
    debt: float = 0.0  # what its tactic has been charged in advance

    @property
    def time_limit(self) -> float:
        """The most seconds for CP-SAT."""
        return min(_TIME_LIMIT * self.seconds, max(self.seconds, 1.0))


class Portfolio:
    """Chooses among some tactics. Tiers tend to be alike, so they share all records but the debts."""

    def __init__(self, tactics: Sequence[Tactic], random: np.random.Generator) -> None:
        self._tactics, self._random = tactics, random
        self._stalls: dict[int, float] = defaultdict(float)  # by tier: the seconds since a gain

    def choose(self, tier: int, seconds: float) -> Attempt:
        """Choose the tactic that has the least debt after one more program. A dive may take some seconds."""
        sizes = {each: each.usual_size(tier, seconds) for each in self._tactics}
        tactic = min(
            sizes, key=lambda it: it.debts[tier] + sizes[it] * it.seconds_per_node / self._weight(it)
        )
        is_whole = tactic.kind not in {"subset", "racks"} and sizes[tactic] >= np.count_nonzero(tactic.pool)
        factor = 1 if is_whole else _SIZE_SPREAD ** self._random.uniform(-1, 1)
        exact_seconds = tactic.exact_seconds * (1 + self._stalls[tier] / _STALL_SECONDS)
        n_nodes = max(round(sizes[tactic] * factor), 2)
        debt = max(n_nodes * tactic.seconds_per_node, exact_seconds) / self._weight(tactic)
        tactic.debts[tier] += debt
        return Attempt(tactic, tier, sizes[tactic], n_nodes, exact_seconds, debt)

    def resize(self, attempt: Attempt, seconds: float) -> None:
        """Record the time of a program alone. The untried tactics of its kind are no quicker."""
        tactic, seconds = attempt.tactic, max(seconds, 1e-3)
        tactic.seconds_per_node = (tactic.seconds_per_node + seconds / attempt.n_nodes) / 2
        tactic.is_timed = True
        for other in self._tactics:
            if other.kind == tactic.kind and not other.is_timed:
                other.seconds_per_node = max(other.seconds_per_node, tactic.seconds_per_node)
        if attempt.seconds:
            size = attempt.usual_size * (attempt.seconds / seconds) ** _ADAPTATION
            tactic.sizes[attempt.tier] = max(size, _MIN_NODES)

    def record_promise(self, attempt: Attempt, gain: float) -> None:
        """Record the gain that the LP of a dive has promised."""
        if intended_gain := attempt.tactic.intended_gain:
            size = attempt.usual_size * (_GROWTH if gain < intended_gain else 1 / _GROWTH)
            attempt.tactic.sizes[attempt.tier] = max(size, _MIN_DIVE_NODES)

    def record(self, attempt: Attempt, seconds: float, saving: float) -> None:
        """Record the time of a program and its repair, and the cost that it saved."""
        tactic, stall = attempt.tactic, self._stalls[attempt.tier]
        # The root makes it forget a wide gap soon.
        tactic.recent_saving = _FADING * tactic.recent_saving + sqrt(saving)
        tactic.recent_seconds = _FADING * tactic.recent_seconds + seconds
        tactic.successes += min(saving, 1)
        tactic.seconds += seconds
        tactic.debts[attempt.tier] += seconds / self._weight(tactic) - attempt.debt
        self._stalls[attempt.tier] = 0.0 if saving else stall + seconds

    def _weight(self, tactic: Tactic) -> float:
        best_rate = max(each.recent_saving / each.recent_seconds for each in self._tactics)
        merit = tactic.recent_saving / tactic.recent_seconds / max(best_rate, _NOTABLE_RATE)
        best_success = max(each.successes / each.seconds for each in self._tactics)
        trust = max(tactic.successes / tactic.seconds / best_success, _MIN_TRUST)
        return tactic.weight * trust * (1 + (_MAX_BOOST - 1) * merit**2)
