"""A lower bound on the total wait of a few dozen jobs, by branch and bound on the pools.

It bounds the last job, the last two, and so on, since each bound prunes the search for the next. Each pass
raises these bounds in steps, for as long as a search ends within the pass's effort.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ....runtime import work
from ....solver.kernel.schedule_conflicts import ARRIVAL, DEPTH, LATER_WAIT, LIMIT, TIME, WAYS, explore

if TYPE_CHECKING:
    from collections.abc import Callable

    from numpy.typing import NDArray

    from ....framework.definitions.arrays import Ints
    from ....runtime.deadline import Deadline
    from .pools import Pools
    from .price_bound import PriceBound
    from .problem import JobProblem

_STEPS_PER_CALL: Final = 5_000
_MAX_DEPTH: Final = 4_000
_MAX_CLOSED: Final = 2**17
_INCREMENTS: Final = 50
_CELLS: Final = 8192


class ConflictBound:
    """`starts` is the best schedule of the relaxation so far; at first, any feasible one."""

    def __init__(
        self,
        problem: JobProblem,
        pools: Pools,
        prices: PriceBound,
        starts: Ints,
        kernel: Callable[..., None] = explore,
    ) -> None:
        self._kernel, self._capacities, self._horizon = kernel, pools.capacities, problem.horizon
        arrivals, durations = problem.arrivals, problem.durations
        usage = pools.usage.T[problem.kinds] * (durations > 0)[:, None]
        ranks = ((usage / pools.capacities).max(axis=1, initial=0) * durations).argsort().argsort()
        self._jobs = np.column_stack((arrivals, durations, ranks, 0 * ranks, usage))
        self.starts = starts.copy()
        self._upper_bounds = (self.starts - arrivals)[::-1].cumsum()[::-1]
        self._effort = 1
        self._jobs[0, LATER_WAIT] = prices.total_wait
        self._cell_bits = (prices.times.item(-1) // (_CELLS - 1)).bit_length()
        self._prices = _price_tables(
            problem, usage / pools.capacities, prices, np.arange(_CELLS) << self._cell_bits
        )

    @property
    def total_wait(self) -> int:
        """The bound."""
        return int(self._jobs[:, LATER_WAIT].max())

    @property
    def is_solved(self) -> bool:
        """Whether no pass can raise it."""
        return self.total_wait >= int(self._upper_bounds[0])

    def improve(self, deadline: Deadline) -> None:
        """Make a pass with more effort than the last."""
        bounds, increment = self._jobs[:, LATER_WAIT], self._upper_bounds.item(0) // _INCREMENTS + 1
        later_deadline = deadline.fraction(0.5)
        for first in reversed(range(len(bounds))):
            bounds[first] = bounds[first:].max()
            while bounds[first] < self._upper_bounds[first] and not deadline.expired:
                limit = min(bounds.item(first) + increment, self._upper_bounds.item(first))
                if (bound := self._search(first, limit, later_deadline if first else deadline)) is None:
                    break
                bounds[first] = bound
        self._effort = min(3 * self._effort, 2**40)

    def _search(self, first: int, limit: int, deadline: Deadline) -> int | None:
        """Return the least total wait of the last jobs, or else the limit; None if the effort is too low."""
        jobs, n_calls = self._jobs[first:], self._effort * (1 if first else 8)
        frames = np.empty((_MAX_DEPTH, len(jobs) - TIME), np.int64)
        frames[0, :TIME], frames[0, TIME:] = jobs[:, ARRIVAL], 0
        closed = np.zeros(
            (WAYS + min(n_calls * _STEPS_PER_CALL // 8, _MAX_CLOSED), frames.shape[1]), np.int64
        )
        best, status = (
            self.starts.copy() if first else self.starts,
            np.array([0, limit, self._horizon, self._cell_bits]),
        )
        prices = tuple(table[first:] for table in self._prices)
        for _ in range(n_calls):
            if deadline.expired:
                break
            self._kernel(jobs, self._capacities, prices, frames, closed, best, status, _STEPS_PER_CALL)
            if status[LIMIT] < limit:
                self._upper_bounds[first] = status[LIMIT]
            if status[DEPTH] == _MAX_DEPTH - 1:
                break
            if status[DEPTH] < 0:
                return int(status[LIMIT])
            work.charge(work.OPERATION * _STEPS_PER_CALL * jobs.size / 3)
        return None


def _price_tables(
    problem: JobProblem, shares: NDArray[np.float64], prices: PriceBound, grid: Ints
) -> tuple[Ints, Ints]:
    """Return, by job and time, its least cost if it starts no earlier, and the price of all earlier time.

    The second table has a last row for all capacity.
    """
    times, paid = prices.times, np.vstack((shares @ prices.paid, prices.paid.sum(axis=0)))
    least_costs = []
    for arrival, duration, own in zip(problem.arrivals, problem.durations, paid, strict=False):
        starts = np.unique(np.concatenate((grid, times, times - duration)).clip(arrival))
        payments = np.interp(starts + duration, times, own) - np.interp(starts, times, own)
        costs = np.minimum(starts, problem.horizon) - arrival + payments
        least_costs.append(np.minimum.accumulate(costs[::-1])[::-1][starts.searchsorted(grid)])
    return np.array(least_costs, np.int64), np.array([np.interp(grid, times, row) for row in paid], np.int64)
