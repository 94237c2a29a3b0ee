"""Best-fit decreasing, one class at a time: large pods first, each on the fullest node that fits.

It handles few pods per node with spare capacity, when the slack cannot be shared evenly (a pod that takes two
thirds of a node may waste the rest). If capacity is tight, it fails quickly.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from ...framework.vocabulary.arrays import Ints
    from .side import Side


def best_fit(side: Side) -> Ints | None:
    """Return pod counts, (nodes, classes), or None. Only the first of two attempts avoids evictions."""
    for free in (side.free, side.rooms):
        found = _Filling(side, free).run()
        if found is not None:
            return found
    return None


class _Filling:
    """One attempt. Pods use `free` (nodes, rows) first, and the victims' capacity only if they must."""

    def __init__(self, side: Side, free: Ints) -> None:
        self._side = side
        self._whole = np.maximum(side.rooms.mean(axis=0), 1)
        self._filled = side.least.copy()
        taken = self._filled @ side.weights.T
        self._capacity, self._free = side.rooms - taken, free - taken

    def run(self) -> Ints | None:
        """Place every pod; None if one does not fit."""
        side = self._side
        missing = side.demand - self._filled.sum(axis=0)
        if (missing < 0).any() or (self._capacity < 0).any():
            return None
        size = (side.weights / self._whole[:, None]).max(axis=0)
        for c in np.argsort(-size, kind="stable").tolist():
            left = int(missing[c]) - self._take(c, int(missing[c]), self._free)
            while left:
                taken = self._take(c, left, self._capacity, once=True)
                if not taken:
                    return None
                left -= taken
        return self._filled

    def _take(self, c: int, left: int, capacity: Ints, *, once: bool = False) -> int:
        """Put pods of a class on the nodes that are best for them, `once` one on each; return how many."""
        side, asked = self._side, self._side.weights[:, c]
        some = asked > 0
        count = (capacity[:, some] // asked[some]).min(axis=1, initial=left)
        count = np.clip(count, 0, np.minimum(side.most[:, c] - self._filled[:, c], 1 if once else left))
        # sort by the capacity taken from victims, then by how full the node is
        preempted = (np.maximum(asked - np.maximum(self._free, 0), 0) / self._whole).sum(axis=1)
        order = np.lexsort(((self._capacity / self._whole).sum(axis=1), preempted))
        before = np.cumsum(count[order]) - count[order]
        count[order] = np.clip(left - before, 0, count[order])
        self._filled[:, c] += count
        self._capacity -= count[:, None] * asked
        self._free -= count[:, None] * asked
        return int(count.sum())
