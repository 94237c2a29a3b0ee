"""Decompose the integer form by rack: any small domain that gangs must stay within.

Rows within one rack go to its pricing problem, which CP-SAT solves; the others are relaxed. For any
multipliers y >= 0,

    Σ over racks of min (cost + y·A)·x  −  y·limits

is a lower bound, which knows that gangs and victims come whole. It is evaluated in integers.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ..backends.lp import LinearProgram
from ..deadline import Deadline
from .integer_form import Row, new_model, solve_with_lp

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Ints
    from ..backends.cpsat import SolverFactory
    from .integer_form import IntegerForm

_LINKING: Final = -1
# Dual values are rounded to multiples of one over this, and capped relative to the largest cost.
_SCALE: Final = 2_520
_MAX_DUAL: Final = 20
# Seconds for one rack, and for all racks; slower rounds do not pay.
_PRICING_SECONDS: Final = 2.0
_ROUND_SECONDS: Final = 6.0


class RackBlocks:
    """Column generation for one tier. `rack` gives the domain of each node type, or -1.

    Attributes
    ----------
    bound : int
        On the objective of the integer form.
    cuts : list of Row
        The minimum of each rack in the best bound so far. With them, the LP of the integer form reaches it.
    """

    def __init__(self, form: IntegerForm, rack: Ints) -> None:
        block_of = _blocks(form, rack)
        rows: dict[int, list[Row]] = defaultdict(list)
        for row in form.rows:
            blocks = set(block_of[row.columns].tolist())
            rows[blocks.pop() if len(blocks) == 1 else _LINKING].append(row)
        self._table = np.zeros((len(rows[_LINKING]) + 1, len(form.upper)), dtype=np.int64)
        for line, row in zip(self._table, [form.objective, *rows[_LINKING]], strict=True):
            line[row.columns] = row.coefficients
        self._limits = np.array([row.limit for row in rows[_LINKING]], dtype=np.int64)
        self._upper, self._free = form.upper, np.flatnonzero(block_of == _LINKING)
        blocks = set(block_of.tolist()) - {_LINKING}
        self._variables = [np.flatnonzero(block_of == block) for block in sorted(blocks)]
        self._models = [
            new_model(form.upper[variables], [_renumbered(row, variables) for row in rows[block]])
            for block, variables in zip(sorted(blocks), self._variables, strict=True)
        ]
        self._master = master = LinearProgram()
        self._linking = master.add_rows(upper=self._limits)
        self._convexity = master.add_rows(np.ones(len(blocks)), 1)
        for number in self._linking:
            master.add_variable(_MAX_DUAL * np.abs(self._table[0]).max(initial=1), (number, -1))
        for x in self._free:
            master.add_variable(self._table[0, x], (self._linking, self._table[1:, x]), upper=form.upper[x])
        self._columns: set[tuple[int, bytes]] = set()
        self._best, self.cuts = 0, list[Row]()

    @property
    def bound(self) -> int:
        """The best bound so far."""
        return -(-self._best // _SCALE)

    def improve(self, target: int, new_solver: SolverFactory, deadline: Deadline) -> bool:
        """Raise the bound towards a target; return whether more time could raise it."""
        while self.bound < target and not deadline.expired:
            duals = np.zeros(len(self._limits), dtype=np.int64)
            if self._columns:
                if (solution := self._master.optimize(_PRICING_SECONDS)) is None:
                    return False
                if solution.objective <= self.bound + 1e-6:
                    return False
                duals = np.maximum(-_SCALE * solution.duals[self._linking], 0).round().astype(np.int64)
            known = len(self._columns)
            if not self._price(duals, new_solver) or len(self._columns) == known:
                return False
        return self.bound < target

    def _price(self, duals: Ints, new_solver: SolverFactory) -> bool:
        """Add the best columns of each rack, and keep the bound; return whether that was quick enough."""
        if (
            _SCALE * np.abs(self._table[0]) + duals @ np.abs(self._table[1:], dtype=float)
        ) @ self._upper > 2**52:
            return False
        reduced, cuts = _SCALE * self._table[0] + duals @ self._table[1:], []
        total = int(np.minimum(reduced * self._upper, 0)[self._free].sum()) - sum(
            y * limit for y, limit in zip(duals.tolist(), self._limits.tolist(), strict=True)
        )
        too_slow = Deadline.after(_ROUND_SECONDS)
        for block, (model, variables) in enumerate(zip(self._models, self._variables, strict=True)):
            costs, solutions = reduced[variables], list["Ints"]()
            objective = Row(list(range(len(costs))), costs.tolist(), 0)
            result = solve_with_lp(model, objective, new_solver(_PRICING_SECONDS), solutions)
            if result.bound is None or not result.has_solution or too_slow.expired:
                return False
            total += result.bound
            cuts.append(Row(variables.tolist(), (-costs).tolist(), -result.bound))
            for values in solutions[-3:]:
                self._add_column(block, values)
        if total > self._best:
            self._best, self.cuts = total, cuts
        return True

    def _add_column(self, block: int, values: Ints) -> None:
        if (block, values.tobytes()) not in self._columns:
            self._columns.add((block, values.tobytes()))
            cost, *amounts = (self._table[:, self._variables[block]] @ values).tolist()
            self._master.add_variable(cost, (self._linking, amounts), (self._convexity[block], 1))


def _blocks(form: IntegerForm, rack: Ints) -> Ints:
    """Return each variable's rack. An auxiliary one has a rack if it shares rows with no other rack."""
    racks = np.where(rack < 0, rack.max() + 1, rack)
    block_of = np.where(form.on_node, racks[form.node_type], _LINKING)
    neighbours: dict[int, set[int]] = defaultdict(set)
    for row in form.rows:
        blocks = set(block_of[row.columns].tolist())
        if _LINKING in blocks:
            for column in (column for column in row.columns if not form.on_node[column]):
                neighbours[column] |= blocks - {_LINKING}
    for column, blocks in neighbours.items():
        block_of[column] = blocks.pop() if len(blocks) == 1 else _LINKING
    return block_of


def _renumbered(row: Row, variables: Ints) -> Row:
    return row._replace(columns=np.searchsorted(variables, row.columns).tolist())
