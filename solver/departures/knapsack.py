"""An exact integer bounded knapsack, solved for all capacities at once.

Each class is split into packages of 1, 2, 4, … pods, whose subsets give every count up to its limit.

Source: Martello and Toth, Knapsack Problems, chapter 3 (binary expansion of bounded items).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.vocabulary.arrays import Ints


class Knapsack:
    """The most valuable pods for every capacity up to `units`.

    `need`, `most` and `prices` give each class's size, limit and value. `worth` (units + 1,) is the optimal
    value by capacity, which never decreases.
    """

    def __init__(self, need: Sequence[int], most: Sequence[int], prices: Sequence[int], units: int) -> None:
        self._classes = len(need)
        self.worth = np.zeros(units + 1, dtype=np.int64)
        self._free: list[tuple[int, int]] = []
        self._packages: list[tuple[int, int, int]] = []
        taken = []
        for c, (each, number, price) in enumerate(zip(need, most, prices, strict=True)):
            if price <= 0 or number <= 0 or each > units:
                continue
            if each == 0:
                self._free.append((c, number))
                self.worth += number * price
                continue
            for count in _packages(min(number, units // each)):
                weight = count * each
                more = self.worth[:-weight] + count * price
                better = np.zeros(units + 1, dtype=bool)
                np.greater(more, self.worth[weight:], out=better[weight:])
                self.worth[weight:] = np.maximum(self.worth[weight:], more)
                taken.append(better)
                self._packages.append((c, count, weight))
        self._taken = np.array(taken).reshape(len(taken), units + 1)

    def pods(self, rooms: Ints) -> Ints:
        """Return the optimal pod counts for some capacities, (capacities, classes)."""
        found = np.zeros((len(rooms), self._classes), dtype=np.int64)
        for c, number in self._free:
            found[:, c] = number
        left = rooms.copy()
        for (c, count, weight), taken in zip(reversed(self._packages), self._taken[::-1], strict=True):
            here = taken[left]
            found[here, c] += count
            left[here] -= weight
        return found


def _packages(number: int) -> Iterator[int]:
    """Split a number into 1, 2, 4, … and a remainder."""
    count = 1
    while number > 0:
        yield min(count, number)
        number -= count
        count *= 2
