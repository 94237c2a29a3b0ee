"""List the node patterns whose load lies in a narrow window, by meeting in the middle.

The classes are split in two halves, and all assignments of each half that fit are listed. Pairs whose loads
add up to one within the window are found in a grid with cells as wide as the window.

Source: Horowitz and Sahni, Computing partitions with applications to the knapsack problem.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from ..backends.sparse_rows import Ints

# Limits on the assignments of one half and on candidate pairs. Both shrink in proportion if there are
# more than FEW_ROWS rows.
MOST_HALVES = 1_000_000
MOST_PAIRS = 2_000_000
FEW_ROWS = 4


def loads_between(weights: Ints, copies: Ints, floor: Ints, capacity: Ints, most: int) -> Ints | None:
    """List all x, 0 <= x <= copies, with floor <= weights·x <= room in every row.

    `weights` (rows, variables) is non-negative. Returns (found, variables), or None if there are more than
    `most` or a half is too large.
    """
    # heaviest first, which prunes early
    heavy = (weights / np.maximum(capacity, 1)[:, None]).max(axis=0, initial=0.0)
    order = np.argsort(-heavy, kind="stable")
    halves = []
    for mine in (order[::2], order[1::2]):
        half = assignments(weights[:, mine], copies[mine], capacity, _fewer(MOST_HALVES, capacity))
        if half is None:
            return None
        halves.append((mine, half))
    (left, ones), (right, others) = halves
    pairs = _pairs(ones.loads, others.loads, floor, capacity)
    if pairs is None or len(pairs[0]) > most:
        return None
    found = np.empty((len(pairs[0]), len(copies)), dtype=np.int64)
    found[:, left], found[:, right] = ones.of(pairs[0]), others.of(pairs[1])
    return found


@dataclass(frozen=True)
class Assignments:
    """A tree of assignments whose root is all zeros.

    Assignment i adds `count[i]` of `variable[i]` to assignment `base[i]`. `loads` is (assignments, rows).
    """

    loads: Ints
    base: Ints
    variable: Ints
    count: Ints
    variables: int

    def of(self, chosen: Ints) -> Ints:
        """Return the values of all variables in some assignments, row by row."""
        found = np.zeros((len(chosen), self.variables), dtype=np.int64)
        row = np.flatnonzero(chosen)
        at = chosen[row]
        while len(at):
            found[row, self.variable[at]] = self.count[at]
            at = self.base[at]
            row, at = row[at > 0], at[at > 0]
        return found


def assignments(weights: Ints, copies: Ints, capacity: Ints, most: int) -> Assignments | None:
    """List all 0 <= x <= copies with weights·x <= room; None if a variable needs over `most` trials."""
    loads = np.zeros((1, len(capacity)), dtype=np.int64)
    none = np.zeros(1, dtype=np.int64)
    made = [(none, none, none)]
    for variable, (weight, top) in enumerate(zip(weights.T, copies.tolist(), strict=True)):
        if len(loads) * (top + 1) > most:
            return None
        counts = np.arange(1, top + 1)
        new = (loads[:, None, :] + counts[None, :, None] * weight).reshape(-1, len(capacity))
        fits = np.flatnonzero((new <= capacity).all(axis=1))
        made.append((fits // max(top, 1), np.full(len(fits), variable), fits % max(top, 1) + 1))
        loads = np.concatenate((loads, new[fits]))
    base, variables, count = (np.concatenate(part) for part in zip(*made, strict=True))
    return Assignments(loads, base, variables, count, weights.shape[1])


def _fewer(most: int, capacity: Ints) -> int:
    """Scale a limit down by the number of rows."""
    return most * FEW_ROWS // max(len(capacity), FEW_ROWS)


def _pairs(ones: Ints, others: Ints, floor: Ints, capacity: Ints) -> tuple[Ints, Ints] | None:
    """Find the pairs whose total load is between floor and capacity in every row."""
    width = capacity - floor + 1
    if (width <= 0).any() or (capacity < 0).any():
        return np.zeros(0, dtype=np.int64), np.zeros(0, dtype=np.int64)
    # the two rows with the narrowest windows make the grid; with one row it is a line
    narrow = np.argsort(width / (capacity + 1), kind="stable")[:2]
    x, y = narrow[0], narrow[-1]
    lines = capacity[y] // width[y] + 3
    cells = others // width
    keys = cells[:, x] * lines + cells[:, y]
    sorted_by = np.argsort(keys, kind="stable")
    keys = keys[sorted_by]
    # a partner's load is at least this, and less than one cell more
    wanted = np.maximum(floor - ones, 0)
    corner = wanted // width
    found = []
    for step in (0, 1):
        at = (corner[:, x] + step) * lines + corner[:, y]
        begin, end = np.searchsorted(keys, at), np.searchsorted(keys, at + 2)
        number = end - begin
        if number.sum() > _fewer(MOST_PAIRS, capacity):
            return None
        one = np.repeat(np.arange(len(ones)), number)
        other = sorted_by[np.arange(len(one)) + np.repeat(begin - np.cumsum(number) + number, number)]
        total = ones[one] + others[other]
        good = ((total >= floor) & (total <= capacity)).all(axis=1)
        found.append((one[good], other[good]))
    first, second = (np.concatenate(part) for part in zip(*found, strict=True))
    return first, second
