"""The compiled step of the bound: the best start of each job, if it pays for the capacity that it uses."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Ints
    from .tables import FloatMatrix, IntMatrix


def cheapest_starts(
    jobs: IntMatrix, times: Ints, prices: FloatMatrix, paid: FloatMatrix, starts: Ints
) -> float:
    """Fill `starts`, and return the sum of the jobs' least waits plus payments.

    A row of `jobs` has the arrival, duration and kind, and the periods in which an immediate start begins and
    ends. Periods begin at `times`; the last is free and endless. By kind and period, `prices` has the cost of
    a millisecond, and `paid` that of all earlier time. Costs are linear until an end changes its period.
    """
    total = 0.0
    for j in range(len(jobs)):
        arrival, duration, kind, first, last = jobs[j, 0], jobs[j, 1], jobs[j, 2], jobs[j, 3], jobs[j, 4]
        start, least = arrival, 1e300
        while start - arrival < least:
            until_end = paid[kind, last] + prices[kind, last] * (start + duration - times[last])
            cost = (
                start - arrival + until_end - paid[kind, first] - prices[kind, first] * (start - times[first])
            )
            if cost < least:
                least, starts[j] = cost, start
            if first + 1 == len(times):
                break
            if last + 1 < len(times) and times[last + 1] - duration <= times[first + 1]:
                last += 1
                start = times[last] - duration
            else:
                first += 1
                start = times[first]
        total += least
    return total
