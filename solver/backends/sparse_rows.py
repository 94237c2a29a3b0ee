"""A CP-SAT model as sparse rows.

    low_r <= Σ a_rj·x_j <= high_r        enforced if every literal of the row holds

Clauses, implications and at-most-one constraints are linear too, so one form serves both relaxations
(`solver.bounds.lp_relaxation`) and submodels (`solver.model.submodel`).
"""

from __future__ import annotations

from collections import Counter
from itertools import chain
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ...encoders.linear import HIGHEST, LOWEST
from ...models.lazy_dataclass import dataclass
from ...runtime.progress import ProgressListener, ignore_progress
from ..kernel.tables import concatenated_ranges

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from numpy.typing import NDArray
    from ortools.sat.python import cp_model

    Ints = NDArray[np.int64]
    Bools = NDArray[np.bool_]


@dataclass(frozen=True)
class Sparse:
    """Rows of (column, value) pairs in compressed form: row r is `start[r]:start[r + 1]`."""

    start: Ints
    column: Ints
    value: Ints

    @property
    def row(self) -> Ints:
        """Row of each pair."""
        return np.repeat(np.arange(len(self.start) - 1), np.diff(self.start))

    def of(self, r: int) -> tuple[Ints, Ints]:
        """Return the columns and values of row r."""
        where = slice(self.start[r], self.start[r + 1])
        return self.column[where], self.value[where]

    def times(self, x: Ints) -> Ints:
        """Multiply by a vector, exactly as long as no sum passes 2**63."""
        products = self.value * x[self.column]
        cumulative = np.concatenate(([0], np.cumsum(products)))
        return cumulative[self.start[1:]] - cumulative[self.start[:-1]]

    def take(self, rows: Ints) -> Sparse:
        """Return some of the rows, in the given order."""
        where, _ = row_entry_positions(self.start, rows)
        start = np.concatenate(([0], np.cumsum(self.start[rows + 1] - self.start[rows])))
        return Sparse(start, self.column[where], self.value[where])

    def with_entries_of(self, other: Sparse) -> Sparse:
        """Append another matrix's entries to each row."""
        row = np.concatenate((self.row, other.row))
        order = np.argsort(row, kind="stable")
        return Sparse(
            self.start + other.start,
            np.concatenate((self.column, other.column))[order],
            np.concatenate((self.value, other.value))[order],
        )

    def canonical(self) -> Sparse:
        """Sort each row by column and sum duplicate entries."""
        row = self.row
        order = np.lexsort((self.column, row))
        row, column, value = row[order], self.column[order], self.value[order]
        first = np.ones(len(row), dtype=bool)
        first[1:] = (row[1:] != row[:-1]) | (column[1:] != column[:-1])
        if not len(row):
            return self
        counts = np.bincount(row[first], minlength=len(self.start) - 1)
        return Sparse(
            np.concatenate(([0], np.cumsum(counts))),
            column[first],
            np.add.reduceat(value, np.flatnonzero(first)),
        )

    def stacked(self, *others: Sparse) -> Sparse:
        """Stack matrices vertically."""
        parts = (self, *others)
        lengths = np.concatenate([np.diff(p.start) for p in parts])
        return Sparse(
            np.concatenate(([0], np.cumsum(lengths))),
            np.concatenate([p.column for p in parts]),
            np.concatenate([p.value for p in parts]),
        )

    def transposed(self, columns: int) -> Sparse:
        """Return the transpose of this matrix, which has `columns` columns."""
        order = np.argsort(self.column, kind="stable")
        start = np.concatenate(([0], np.cumsum(np.bincount(self.column, minlength=columns))))
        return Sparse(start.astype(np.int64), self.row[order], self.value[order])


@dataclass(frozen=True)
class Rows:
    """A model as rows.

    - `variable_lower`, `variable_upper` (variables,): the domains.
    - `row_lower`, `row_upper` (rows,): limits on `terms`; `linear.LOWEST` and `linear.HIGHEST` mean
      unbounded.
    - `literals`: each row's enforcement literals, with value 1, or 0 if negated.
    """

    variable_lower: Ints
    variable_upper: Ints
    terms: Sparse
    row_lower: Ints
    row_upper: Ints
    literals: Sparse

    @property
    def n_variables(self) -> int:
        """The number of variables."""
        return len(self.variable_lower)

    @property
    def n_rows(self) -> int:
        """The number of rows."""
        return len(self.row_lower)

    def joined(self, newer: Rows) -> Rows:
        """Append the rows and variables that were added to the same model later."""
        return Rows(
            np.concatenate((self.variable_lower, newer.variable_lower)),
            np.concatenate((self.variable_upper, newer.variable_upper)),
            self.terms.stacked(newer.terms),
            np.concatenate((self.row_lower, newer.row_lower)),
            np.concatenate((self.row_upper, newer.row_upper)),
            self.literals.stacked(newer.literals),
        )


def row_entry_positions(start: Ints, picked: Ints) -> tuple[Ints, Ints]:
    """Locate the entries of the rows `picked` of a `Sparse` matrix with the given `start` array.

    Returns the position of each entry, and the index in `picked` of its row.
    """
    lengths = start[picked + 1] - start[picked]
    return concatenated_ranges(start[picked], lengths), np.repeat(np.arange(len(picked)), lengths)


# Constraints read between progress reports.
_PROGRESS_INTERVAL: Final = 1024


def rows_of(
    model: cp_model.CpModel,
    constraint: int = 0,
    variable: int = 0,
    listener: ProgressListener = ignore_progress,
) -> Rows:
    """Read a model's constraints (linear, clauses, at-most-one) and variable domains.

    `constraint` and `variable` are the indices of the first ones to read; earlier ones are skipped. A user's
    maxima, minima and divisions give the rows that they imply. Other constraints, and holes in domains, are
    left out. All that makes the rows a relaxation.
    """
    proto = model.proto
    new_variables = range(variable, len(proto.variables))
    intervals = (tuple(proto.variables[k].domain) for k in new_variables)
    domains = np.array([(each[0], each[-1]) for each in intervals], dtype=np.int64).reshape(-1, 2)
    terms: list[tuple[Sequence[int], Sequence[int]]] = []
    limits: list[tuple[int, int]] = []
    literals: list[Sequence[int]] = []
    for number in range(constraint, len(proto.constraints)):
        if number % _PROGRESS_INTERVAL == 0:
            listener("reading the model: constraints", number, len(proto.constraints))
        message = proto.constraints[number]
        enforced = list(message.enforcement_literal)
        if message.has_linear():
            terms.append((list(message.linear.vars), list(message.linear.coeffs)))
            low, *_, high = message.linear.domain
            limits.append((low, high))
            literals.append(enforced)
        elif message.has_bool_and():
            for literal in message.bool_and.literals:
                _clause(terms, limits, [literal], 1, HIGHEST)
                literals.append(enforced)
        elif message.has_bool_or():
            _clause(terms, limits, list(message.bool_or.literals), 1, HIGHEST)
            literals.append(enforced)
        elif message.has_at_most_one():
            _clause(terms, limits, list(message.at_most_one.literals), LOWEST, 1)
            literals.append(enforced)
        elif message.has_lin_max() or message.has_int_div():
            for expression, low, high in _implied_rows(message, proto):
                terms.append((list(expression), list(expression.values())))
                limits.append((low, high))
                literals.append(enforced)
    bounds = np.array(limits, dtype=np.int64).reshape(-1, 2)
    return Rows(
        variable_lower=domains[:, 0],
        variable_upper=domains[:, 1],
        terms=_sparse(terms),
        row_lower=bounds[:, 0],
        row_upper=bounds[:, 1],
        literals=_sparse([([_variable_of(x) for x in row], [int(x >= 0) for x in row]) for row in literals]),
    )


def _implied_rows(message: Any, proto: Any) -> Iterator[tuple[dict[int, int], int, int]]:
    """Yield the terms and limits of the linear rows that a maximum or a division by a constant implies.

    CP-SAT writes a minimum as the negated maximum of the negated expressions.
    """

    def lowest(expression: Any) -> int:
        domains = (tuple(proto.variables[x].domain) for x in expression.vars)
        products = (min(a * d[0], a * d[-1]) for a, d in zip(expression.coeffs, domains, strict=True))
        return int(expression.offset + sum(products))

    def row(low: int, high: int, *parts: tuple[Any, int]) -> tuple[dict[int, int], int, int]:
        coefficients: Counter[int] = Counter()
        for expression, factor in parts:
            for x, a in zip(expression.vars, expression.coeffs, strict=True):
                coefficients[x] += factor * a
        offset = sum(factor * expression.offset for expression, factor in parts)
        low, high = (limit if limit in (LOWEST, HIGHEST) else limit - offset for limit in (low, high))
        return coefficients, low, high

    if message.has_lin_max():
        target, expressions = message.lin_max.target, list(message.lin_max.exprs)
        yield from (row(0, HIGHEST, (target, 1), (each, -1)) for each in expressions)
        # The maximum exceeds the highest lower limit by no more than all expressions exceed their own.
        lows = [lowest(each) for each in expressions]
        yield row(LOWEST, max(lows) - sum(lows), (target, 1), *((each, -1) for each in expressions))
    else:
        numerator, denominator = message.int_div.exprs
        if not len(denominator.vars) and denominator.offset > 0 and lowest(numerator) >= 0:
            divisor = denominator.offset
            yield row(0, divisor - 1, (numerator, 1), (message.int_div.target, -divisor))


def _variable_of(literal: int) -> int:
    """Return a literal's variable. CP-SAT writes the negation of variable x as -x - 1."""
    return literal if literal >= 0 else -literal - 1


def _clause(
    terms: list[tuple[Sequence[int], Sequence[int]]],
    limits: list[tuple[int, int]],
    literals: Sequence[int],
    low: int,
    high: int,
) -> None:
    """Add a row that limits how many of some literals are true. A negated variable x counts as 1 - x."""
    negated = sum(x < 0 for x in literals)
    columns: dict[int, int] = {}
    for x in literals:
        variable = _variable_of(x)
        columns[variable] = columns.get(variable, 0) + (1 if x >= 0 else -1)
    terms.append((list(columns), list(columns.values())))
    limits.append((low if low == LOWEST else low - negated, high if high == HIGHEST else high - negated))


def _sparse(pairs: Sequence[tuple[Sequence[int], Sequence[int]]]) -> Sparse:
    lengths = np.fromiter((len(columns) for columns, _ in pairs), dtype=np.int64, count=len(pairs))
    total = int(lengths.sum())
    flat = chain.from_iterable
    return Sparse(
        np.concatenate(([0], np.cumsum(lengths))),
        np.fromiter(flat(columns for columns, _ in pairs), dtype=np.int64, count=total),
        np.fromiter(flat(values for _, values in pairs), dtype=np.int64, count=total),
    )
