"""A diving heuristic that builds plans from columns.

1. Fix the integer part of each multiplicity, or else the most used column, trimmed to the remaining pods.
2. Price and solve the residual master, and repeat until no node is left.
3. Empty random nodes and refill them likewise; keep the result if it is no worse.

Source: Sadykov, Vanderbeck, Pessoa, Tahiri and Uchoa, Primal heuristics for branch and price.
"""

from __future__ import annotations

import random
from math import ceil
from typing import TYPE_CHECKING

import numpy as np

from ..colgen.master import TOLERANCE, MasterSolution
from .pricing import Column

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..backends.sparse_rows import Ints
    from ..deadline import Deadline
    from .generation import Columns
    from .params import ColumnParams

Filled = tuple[int, Column]
"""A node type and the column on one of its nodes."""


def dive(columns: Columns, start: MasterSolution | None, until: Deadline, rounds: int) -> list[Filled]:
    """Fill the remaining nodes. On timeout, round the master's solution, which may leave some empty."""
    held: list[Filled] = []
    found = start
    while found is not None and any(columns.nodes) and not columns.stopped:
        late = until.expired
        taken = _take_all(columns, found) if late else _take(columns, found)
        if not taken:
            break
        left, nodes = columns.left.copy(), list(columns.nodes)
        for kind, column, number in taken:
            held += [(kind, column)] * number
            left -= number * column.pods
            nodes[kind] -= number
        columns.leave(left, nodes)
        if late:
            break
        found = columns.tighten(until, rounds)
    return held


class Dives:
    """Repeated dives; `filled` is the best plan and `profit` the total weight of its pods."""

    def __init__(self, columns: Columns, weights: Ints, seed: int, params: ColumnParams) -> None:
        self._columns, self._weights, self._params = columns, weights, params
        self._random = random.Random(seed)
        self._sizes, self._nodes = columns.left.copy(), tuple(columns.nodes)
        self.filled: list[Filled] = []
        self.profit, self._best = 0, 0.0

    def first(self, start: MasterSolution, until: Deadline) -> None:
        """Make the first plan."""
        self._duals = start
        self._keep(dive(self._columns, start, until, self._params.dive_rounds))

    def improve(self, target: int, until: Deadline) -> None:
        """Empty and refill nodes until the plan reaches the target or the search stalls."""
        # if every node is emptied, a second dive repeats the first
        most_idle = self._params.idle_dives if len(self.filled) > self._params.freed_nodes else 1
        idle = 0
        while self.profit < target and idle < most_idle:
            if until.expired or self._columns.stopped:
                break
            # alternate sizes during a stall, since a larger neighbourhood may help
            stays = self._drawn(self._params.freed_nodes * (1 + idle % self._params.freed_sizes))
            self._columns.leave(*self._rest(stays))
            start = self._columns.tighten(until, self._params.dive_rounds)
            found = stays + dive(self._columns, start, until, self._params.dive_rounds)
            value = self._value(found)
            idle = 0 if value > self._best + TOLERANCE else idle + 1
            if value >= self._best - TOLERANCE:
                self._keep(found)

    def _drawn(self, free: int) -> list[Filled]:
        """Draw `free` nodes to empty, half of them weighted by reduced cost; return the others."""
        order = self._random.sample(self.filled, len(self.filled))
        losses = [self._columns.reduced_cost(kind, column, self._duals) for kind, column in order]
        chance = [self._random.random() ** (1 / max(loss, TOLERANCE)) for loss in losses]
        first = sorted(range(len(order)), key=chance.__getitem__, reverse=True)[: free // 2]
        freed = {*first, *range(free - len(first))}
        return [one for k, one in enumerate(order) if k not in freed]

    def _rest(self, filled: Sequence[Filled]) -> tuple[Ints, list[int]]:
        """Return the pods of each class and the nodes of each type that a plan leaves."""
        left, nodes = self._sizes.copy(), list(self._nodes)
        for kind, column in filled:
            left -= column.pods
            nodes[kind] -= 1
        return left, nodes

    def _value(self, filled: Sequence[Filled]) -> float:
        return sum(self._columns.objective(kind, column) for kind, column in filled)

    def _keep(self, filled: list[Filled]) -> None:
        self.filled, self._best = filled, self._value(filled)
        self.profit = total_weight(self._weights, filled)


def total_weight(weights: Ints, filled: Sequence[Filled]) -> int:
    """Return the total weight of a plan's pods."""
    return sum(int(weights @ column.pods) for _, column in filled)


def _take(columns: Columns, found: MasterSolution) -> list[tuple[int, Column, int]]:
    """Choose the next columns to fix, with their node counts; none if the master uses no column."""
    left, nodes = columns.left.copy(), list(columns.nodes)
    taken: list[tuple[int, Column, int]] = []
    for q in np.flatnonzero(found.multiplicity > 1 - TOLERANCE).tolist():
        kind, column = columns.known[q]
        some = column.pods > 0
        number = int(min(found.multiplicity[q] + TOLERANCE, nodes[kind], *(left[some] // column.pods[some])))
        if number:
            taken.append((kind, column, number))
            left -= number * column.pods
            nodes[kind] -= number
    if not taken and found.multiplicity.max(initial=0.0) > TOLERANCE:
        kind, column = columns.known[int(found.multiplicity.argmax())]
        taken.append((kind, Column(np.minimum(column.pods, left), column.devices), 1))
    return taken


def _take_all(columns: Columns, found: MasterSolution) -> list[tuple[int, Column, int]]:
    """Round multiplicities up, largest first, while pods and nodes remain."""
    left, nodes = columns.left.copy(), list(columns.nodes)
    taken: list[tuple[int, Column, int]] = []
    for q in np.argsort(-found.multiplicity, kind="stable").tolist():
        kind, column = columns.known[q]
        for _ in range(min(ceil(found.multiplicity[q] - TOLERANCE), nodes[kind])):
            pods = np.minimum(column.pods, left)
            taken.append((kind, Column(pods, column.devices), 1))
            left -= pods
            nodes[kind] -= 1
    return taken
