"""Assemble one tier of the relaxation's program as an integer matrix, from columns of any kind.

The program's rows keep their numbers until `build`, and further rows follow them.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ..backends.integer_matrix import IntegerMatrix
from .columns import Columns, unit_columns

if TYPE_CHECKING:
    from numpy.typing import ArrayLike

    from ...framework.definitions.arrays import Bools, Ints
    from ..kernel.tables import FloatVector
    from .tier_program import TierProgram

# A row with a larger limit is dropped: the limit is no exact float, and in practice means none.
_MAX_LIMIT: Final = 2**52
# The rounding error of a limit that was raised by fractional values.
_TOLERANCE: Final = 1e-6


class MatrixBuilder:
    """The columns and rows so far. `limits` are those of the program's rows, including the tier's own."""

    def __init__(self, tier_program: TierProgram, limits: FloatVector) -> None:
        self._tier_program = tier_program
        self._is_active = tier_program.active_rows(patterns=True) | tier_program.active_rows(patterns=False)
        self._limits = limits.copy()
        self._upper = self._denominator = np.zeros(0, dtype=np.int64)
        self._entries = [np.zeros((3, 0), dtype=np.int64)]

    def add_rows(self, limits: ArrayLike) -> Ints:
        """Add rows `activity <= limit`, and return their numbers."""
        first, self._limits = len(self._limits), np.append(self._limits, limits)
        return np.arange(first, len(self._limits))

    def add_entries(self, rows: Ints, columns: Ints, values: Ints | int) -> None:
        """Add to some coefficients."""
        self._entries.append(np.array(np.broadcast_arrays(rows, columns, values), dtype=np.int64))

    def add_columns(
        self,
        patterns: Columns,
        upper: Ints,
        *,
        uses_capacity: bool = False,
        denominator: Ints | int = 1,
        current: Ints | FloatVector | None = None,
    ) -> Ints:
        """Add a column with the coefficients of each pattern, and return their numbers.

        A column counts in steps of 1 / `denominator`, and must have no cost if that is not 1. The limits
        rise by what the columns use at some `current` values.
        """
        first, n_parts = len(self._upper), len(self._entries)
        program, numbers = self._tier_program.program, self._append(upper, denominator)
        column, row, amount = patterns.entries(program)
        is_used = self._is_active[row] & (uses_capacity | (row < program.first_capacity_row))
        self.add_entries(row[is_used], numbers[column[is_used]], amount[is_used].astype(np.int64))
        if current is not None:
            row, column, used = np.hstack(self._entries[n_parts:])
            self._limits += np.bincount(row, used * current[column - first], len(self._limits))
        return numbers

    def add_indicators(self, count: int) -> Ints:
        """Add Boolean columns without entries, and return their numbers."""
        return self._append(np.ones(count, dtype=np.int64), 1)

    def add_variables_of_no_node(self, is_included: Bools | int = 1) -> None:
        """Add the auxiliary variables, and those that count absent pods."""
        program, upper = self._tier_program.program, self._tier_program.upper * is_included
        variables = program.first_auxiliary + np.flatnonzero(upper[program.first_auxiliary :])
        columns = unit_columns(variables, program.node_type[variables])
        self.add_columns(columns, upper[variables], denominator=program.denominator[variables])

    def add_activities(self, rows: Ints, lowest: Ints, highest: Ints) -> Ints:
        """Add any amount in a range to each of some rows; return the columns, which count from `lowest`."""
        numbers = self._append(highest - lowest, 1)
        self._limits[rows] -= lowest
        self.add_entries(rows, numbers, 1)
        return numbers

    def _append(self, upper: Ints, denominator: Ints | int) -> Ints:
        numbers = len(self._upper) + np.arange(len(upper))
        self._upper = np.append(self._upper, upper * denominator)
        self._denominator = np.append(self._denominator, np.ones_like(upper) * denominator)
        return numbers

    def used_rows(self) -> Bools:
        """Return which of the program's rows have an entry."""
        rows = np.hstack(self._entries)[0]
        return np.bincount(rows, minlength=len(self._limits))[: len(self._is_active)] > 0

    def build(self) -> IntegerMatrix:
        """Return the matrix, without the rows that cannot be exceeded. Each has the smallest integers."""
        row, column, amount = np.hstack(self._entries)
        n_columns, n_rows = max(len(self._upper), 1), len(self._limits)
        keys, position = np.unique(row * n_columns + column, return_inverse=True)
        amount = np.bincount(position, amount).astype(np.int64)
        (row, column), amount = np.divmod(keys[amount != 0], n_columns), amount[amount != 0]
        cost, is_cost = np.zeros_like(self._upper), row == self._tier_program.tier
        cost[column[is_cost]] = amount[is_cost]
        max_activity = np.bincount(row, np.maximum(amount, 0.0) * self._upper[column], n_rows)
        is_kept = ((max_activity > self._limits) & (np.abs(self._limits) < _MAX_LIMIT))[row]
        rows, starts, row = np.unique(row[is_kept], return_index=True, return_inverse=True)
        column, denominator = column[is_kept], self._denominator[column[is_kept]]
        factor = np.lcm.reduceat(denominator, starts)
        amount = amount[is_kept] * (factor[row] // denominator)
        divisor = np.gcd.reduceat(np.abs(amount), starts)
        limit = np.floor(self._limits[rows] + _TOLERANCE).astype(np.int64) * factor // divisor
        if not cost.any() and self._limits[self._tier_program.tier] < 0:
            limit = np.append(limit, -1)  # the tier's row is empty, and cannot hold
        return IntegerMatrix(self._upper, cost, limit, row, column, amount // divisor[row])
