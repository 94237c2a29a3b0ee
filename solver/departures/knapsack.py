"""An exact integer bounded knapsack, solved for all capacities at once.

Each class is split into packages of 1, 2, 4, … pods, whose subsets give every count up to its limit.

Source: Martello and Toth, Knapsack Problems, chapter 3 (binary expansion of bounded items).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from numpy.typing import ArrayLike

    from ...framework.vocabulary.arrays import Ints


class Knapsack:
    """The most valuable pods for every capacity up to `units`.

    `need`, `most` and `prices` give each class's size, limit and value. `profit` (units + 1,) is the optimal
    value by capacity. With several resources, `need`, `units` and capacities have the resource as first axis.
    """

    def __init__(self, need: ArrayLike, most: Sequence[int], prices: Sequence[int], units: ArrayLike) -> None:
        self._need, tops = np.atleast_2d(need), np.atleast_1d(units).tolist()
        self.profit = np.zeros(np.add(tops, 1), dtype=np.int64)
        self._packages = []
        for c, (each, number, price) in enumerate(zip(self._need.T.tolist(), most, prices, strict=True)):
            fitting = min(
                [number, *(top // amount for top, amount in zip(tops, each, strict=True) if amount)]
            )
            for count in _packages(fitting if price > 0 else 0):
                above = tuple(slice(count * amount, None) for amount in each)
                more = self.profit[tuple(slice(-count * amount or None) for amount in each)] + count * price
                taken = np.zeros(self.profit.shape, dtype=bool)
                np.greater(more, self.profit[above], out=taken[above])
                np.maximum(more, self.profit[above], out=self.profit[above])
                self._packages.append((c, count, taken))

    def pods(self, rooms: Ints) -> Ints:
        """Return the optimal pod counts for some capacities, (capacities, classes)."""
        left = np.atleast_2d(rooms).copy()
        found = np.zeros((left.shape[1], self._need.shape[1]), dtype=np.int64)
        for c, count, taken in reversed(self._packages):
            here = taken[tuple(left)]
            found[here, c] += count
            left[:, here] -= count * self._need[:, c, None]
        return found


def _packages(number: int) -> Iterator[int]:
    """Split a number into 1, 2, 4, … and a remainder."""
    count = 1
    while number > 0:
        yield min(count, number)
        number -= count
        count *= 2
