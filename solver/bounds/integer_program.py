"""A small integer program, written row by row and bounded safely by its linear relaxation."""

from __future__ import annotations

import math
from itertools import chain, pairwise
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...encoders.linear import HIGHEST, LOWEST
from ..backends.lp import solve_rows
from ..backends.sparse_rows import Rows, Sparse
from .lp_relaxation import safe_bound

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..deadline import Deadline
    from .safe_bounds import Floats


class Row(NamedTuple):
    """The constraint `Σ coefficient·variable <= limit` over integer variables."""

    terms: Mapping[int, int]
    limit: int

    def reduced(self) -> Row:
        """Divide by the greatest common divisor, and round the limit down."""
        divisor = math.gcd(*self.terms.values()) or 1
        return Row({x: a // divisor for x, a in self.terms.items() if a}, self.limit // divisor)


class Minimum(NamedTuple):
    """A lower bound of an integer cost, and the solver's solution if it has one."""

    bound: int
    values: Floats | None
    duals: Floats | None = None


class IntegerProgram:
    """Variables between zero and `upper`, and their `rows`."""

    def __init__(self) -> None:
        self.upper: list[int] = []
        self.rows: list[Row] = []

    @classmethod
    def of(cls, rows: Rows) -> IntegerProgram:
        """Copy rows without literals, over variables whose lower bound is zero."""
        program, columns, values = cls(), rows.terms.column.tolist(), rows.terms.value.tolist()
        program.upper = rows.high.tolist()
        for r, (start, end) in enumerate(pairwise(rows.terms.start.tolist())):
            terms = dict(zip(columns[start:end], values[start:end], strict=True))
            if rows.ceiling[r] != HIGHEST:
                program.rows.append(Row(terms, int(rows.ceiling[r])))
            if rows.floor[r] != LOWEST:
                program.rows.append(Row({x: -a for x, a in terms.items()}, -int(rows.floor[r])))
        return program

    def variable(self, upper: int) -> int:
        """Add a variable and return its index."""
        self.upper.append(upper)
        return len(self.upper) - 1

    def minimise(self, cost: Mapping[int, int], extra: Sequence[Row], deadline: Deadline) -> Minimum | None:
        """Bound a cost under additional rows; None if the solver returns no dual values."""
        rows = [*self.rows, *extra]
        columns = np.fromiter(chain.from_iterable(row.terms for row in rows), np.int64)
        coefficients = np.fromiter(chain.from_iterable(row.terms.values() for row in rows), np.int64)
        starts = np.cumsum([0, *(len(row.terms) for row in rows)])
        order = np.argsort(np.repeat(np.arange(len(rows)), np.diff(starts)) * len(self.upper) + columns)
        none = np.zeros(len(rows) + 1, dtype=np.int64)
        matrix = Rows(
            low=np.zeros(len(self.upper), dtype=np.int64),
            high=np.array(self.upper, dtype=np.int64),
            terms=Sparse(starts, columns[order], coefficients[order]),
            floor=np.full(len(rows), LOWEST),
            ceiling=np.array([row.limit for row in rows], dtype=np.int64),
            literals=Sparse(none, none[:0], none[:0]),
        )
        objective = np.zeros(len(self.upper), dtype=np.int64)
        objective[list(cost)] = list(cost.values())
        solution = solve_rows(matrix, objective, deadline.remaining)
        return (
            None
            if solution.duals is None
            else Minimum(safe_bound(matrix, objective, solution.duals), solution.values, solution.duals)
        )
