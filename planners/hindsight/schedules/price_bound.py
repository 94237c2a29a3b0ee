"""A lower bound on the total wait, by Lagrangian relaxation of the pools' capacities over time.

Give each row of the pools a price in each period. A schedule pays at most the price of all capacity, so its
wait is at least the sum of each job's least wait plus payment, minus that price. This holds for any prices
that are not negative. Subgradient steps raise it towards the value of the time-indexed linear program.
"""

from __future__ import annotations

from math import floor
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ....runtime import work
from ....solver.kernel.schedule_pricing import cheapest_starts

if TYPE_CHECKING:
    from collections.abc import Callable

    from numpy.typing import NDArray

    from ....framework.definitions.arrays import Ints
    from ....runtime.deadline import Deadline
    from .pools import Pools
    from .problem import JobProblem

_MAX_PRICES: Final = 200_000  # by kind and period
_STEPS_PER_JOB: Final = 60
_MAX_STEPS: Final = 4_000
_ROUNDING_MARGIN: Final = 1e-9
# The subgradient's step size falls geometrically, from the first to that share of it.
_FIRST_STEP_SIZE: Final = 0.3
_LAST_STEP_SHARE: Final = 0.01
# The weight of the latest step in the moving averages of the starts and of the direction.
_START_WEIGHT: Final = 0.02
_DIRECTION_WEIGHT: Final = 0.2
# An overload counts up to this multiple of the capacity, so that one crowded period does not dominate.
_MAX_OVERLOAD: Final = 3
_MAX_PRICE: Final = 1e9


class PriceBound(NamedTuple):
    """The bound, each job's mean start in the relaxation, and the price of each row up to some `times`."""

    total_wait: int
    starts: NDArray[np.float64]
    times: Ints
    paid: NDArray[np.float64]


def price_bound(
    problem: JobProblem,
    pools: Pools,
    starts: Ints,
    deadline: Deadline,
    kernel: Callable[..., float] = cheapest_starts,
) -> PriceBound:
    """Return a bound. The `starts` of a good schedule say where periods should begin."""
    arrivals, durations, kinds = problem.arrivals, problem.durations, problem.kinds
    times = _period_starts(problem, starts)
    lengths, shares = np.diff(times), pools.usage / pools.capacities[:, None]
    periods = (times.searchsorted(each, "right") - 1 for each in (arrivals, arrivals + durations))
    jobs, chosen = np.column_stack((arrivals, durations, kinds, *periods)), arrivals.copy()
    prices, direction = np.zeros((2, len(shares), len(lengths)))
    by_kind, paid = np.zeros((2, shares.shape[1], len(times)))
    bound, mean_starts = 0.0, arrivals.astype(float)
    n_steps, seconds = min(_STEPS_PER_JOB * len(jobs), _MAX_STEPS), max(deadline.remaining, 1e-9)
    for step in range(n_steps):
        if (progress := max(step / n_steps, 1 - deadline.remaining / seconds)) >= 1:
            break
        by_kind[:, :-1] = np.einsum("rk,rt->kt", shares, prices)
        np.cumsum(by_kind[:, :-1] * lengths, axis=1, out=paid[:, 1:])
        total, all_capacity = kernel(jobs, times, by_kind, paid, chosen), float((prices * lengths).sum())
        bound = max(bound, total - all_capacity - _ROUNDING_MARGIN * (total + len(jobs) * all_capacity / 100))
        mean_starts += _START_WEIGHT * (chosen - mean_starts)
        running = _started(problem, times, chosen) - _started(problem, times, chosen + durations)
        overload = np.minimum(np.einsum("rk,kt->rt", shares, running) - 1, _MAX_OVERLOAD)
        direction += _DIRECTION_WEIGHT * (overload - direction)
        prices += _FIRST_STEP_SIZE * _LAST_STEP_SHARE**progress * (1 + prices.sum(axis=0)) * direction
        prices.clip(0, _MAX_PRICE, out=prices)
        work.charge(work.OPERATION * (10 * by_kind.size + 500 * len(jobs)))
    return PriceBound(
        floor(bound), mean_starts, times, np.pad((prices * lengths).cumsum(axis=1), ((0, 0), (1, 0)))
    )


def _period_starts(problem: JobProblem, starts: Ints) -> Ints:
    events = problem.arrivals, problem.arrivals + problem.durations, starts, starts + problem.durations
    times = np.unique(np.concatenate(events).clip(0, problem.horizon))
    n_periods = min(max(len(times), 20 * min(len(starts), 50)), max(_MAX_PRICES // len(problem.sizes), 100))
    if n_periods < len(times):
        return times[np.linspace(0, len(times) - 1, n_periods).astype(np.int64)]
    parts = n_periods // len(times)
    positions = np.arange((len(times) - 1) * parts + 1) / parts
    return np.unique(np.interp(positions, np.arange(len(times)), times).astype(np.int64))


def _started(problem: JobProblem, times: Ints, moments: Ints) -> NDArray[np.float64]:
    """Return how many jobs of each kind have passed their moment, on average in each period."""
    position = np.interp(moments, times, np.arange(len(times)))
    period, shape = position.astype(np.int64), (len(problem.sizes), len(times))
    cells = problem.kinds * len(times) + period
    whole, part = (
        np.bincount(cells, w, shape[0] * shape[1]).reshape(shape) for w in (None, position - period)
    )
    counts: NDArray[np.float64] = (whole.cumsum(axis=1) - part)[:, :-1].astype(float)
    return counts
