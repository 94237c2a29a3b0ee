"""Solve the linear relaxation of a model, to get a lower bound or a starting point.

GLOP solves the relaxation, or PDLP if it is large. A bound is computed from the dual values alone
(`solver.bounds.safe_bounds`), so it holds whatever the solver's tolerances.

CP-SAT rows may have enforcement literals. Such a row is linearised with the smallest big-M that makes it
redundant when one of its literals is false. Source: docs/model.md.
"""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING

import numpy as np

from ...encoders.linear import HIGHEST, LOWEST
from ..backends.lp import solve_rows
from ..backends.sparse_rows import Rows, Sparse
from .safe_bounds import safe_bound

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ortools.util.python.solve_interrupter import SolveInterrupter

    from ..backends.lp import LastIterate
    from ..backends.sparse_rows import Ints
    from .safe_bounds import Floats


def lp_bound(
    rows: Rows, cost: Ints, seconds: float, interrupter: SolveInterrupter | None = None
) -> int | None:
    """Return the LP lower bound on `cost`, which has an entry per variable; None without dual values."""
    linear_rows = linearise(rows)
    solution = solve_rows(linear_rows, cost, seconds, interrupter)
    return None if solution.duals is None else safe_bound(linear_rows, cost, solution.duals)


def approximate_solution(rows: Rows, cost: Ints, seconds: float) -> Floats | None:
    """Return an approximate LP solution, for use as a starting point only."""
    return solve_rows(linearise(rows), cost, seconds, simplex=True).values


def solve_inequalities(
    rows: Sequence[tuple[Mapping[int, int], int]],
    upper: Sequence[int],
    cost: Mapping[int, int],
    seconds: float,
) -> LastIterate:
    """Minimise `cost` over real variables between zero and `upper`.

    Each row is a pair `(coefficient by variable, limit)` and requires `Σ coefficient·variable <= limit`.
    """
    columns = np.fromiter(chain.from_iterable(terms for terms, _ in rows), np.int64)
    coefficients = np.fromiter(chain.from_iterable(terms.values() for terms, _ in rows), np.int64)
    starts = np.cumsum([0, *(len(terms) for terms, _ in rows)])
    # Sort the entries of each row by column.
    order = np.argsort(np.repeat(np.arange(len(rows)), np.diff(starts)) * len(upper) + columns)
    matrix = Rows(
        variable_lower=np.zeros(len(upper), dtype=np.int64),
        variable_upper=np.array(upper, dtype=np.int64),
        terms=Sparse(starts, columns[order], coefficients[order]),
        row_lower=np.full(len(rows), LOWEST),
        row_upper=np.array([limit for _, limit in rows], dtype=np.int64),
        literals=_no_literals(len(rows)),
    )
    objective = np.zeros(len(upper), dtype=np.int64)
    objective[list(cost)] = list(cost.values())
    return solve_rows(matrix, objective, seconds)


def _no_literals(n_rows: int) -> Sparse:
    starts = np.zeros(n_rows + 1, dtype=np.int64)
    return Sparse(starts, starts[:0], starts[:0])


def row_origins(rows: Rows) -> tuple[Ints, Ints, Ints]:
    """Return the original index of each row of `linearise`, in its three blocks.

    The blocks are the rows without literals, the upper limits of enforced rows, and their lower limits.
    """
    enforced = np.diff(rows.literals.start) > 0
    unconditional = np.flatnonzero(~enforced)
    upper = np.flatnonzero(enforced & (rows.row_upper != HIGHEST))
    lower = np.flatnonzero(enforced & (rows.row_lower != LOWEST))
    return unconditional, upper, lower


def linearise(rows: Rows) -> Rows:
    """Replace the enforcement literals of all rows by big-M terms."""
    unconditional, upper, lower = row_origins(rows)
    lowest, highest = _activity_range(rows)
    # The big-M of a row is how far its activity can pass its limit: positive above, and negative below.
    above = np.maximum(highest[upper] - rows.row_upper[upper], 0)
    below = np.minimum(lowest[lower] - rows.row_lower[lower], 0)
    upper_terms, upper_limits = _with_big_m(rows, upper, rows.row_upper[upper], above)
    lower_terms, lower_limits = _with_big_m(rows, lower, rows.row_lower[lower], below)
    return Rows(
        variable_lower=rows.variable_lower,
        variable_upper=rows.variable_upper,
        terms=rows.terms.take(unconditional).stacked(upper_terms, lower_terms).canonical(),
        row_lower=np.concatenate((rows.row_lower[unconditional], np.full(len(upper), LOWEST), lower_limits)),
        row_upper=np.concatenate((rows.row_upper[unconditional], upper_limits, np.full(len(lower), HIGHEST))),
        literals=_no_literals(len(unconditional) + len(upper) + len(lower)),
    )


def _activity_range(rows: Rows) -> tuple[Ints, Ints]:
    """Return each row's minimum and maximum activity, the value of its linear expression."""
    column, value = rows.terms.column, rows.terms.value
    at_low, at_high = value * rows.variable_lower[column], value * rows.variable_upper[column]
    low = Sparse(rows.terms.start, column, np.minimum(at_low, at_high))
    high = Sparse(rows.terms.start, column, np.maximum(at_low, at_high))
    ones = np.ones_like(rows.variable_lower)
    return low.times(ones), high.times(ones)


def _with_big_m(rows: Rows, chosen: Ints, limits: Ints, big_m: Ints) -> tuple[Sparse, Ints]:
    """Return the terms and limits of the `chosen` rows, each relaxed by `big_m` for every false literal.

    With positive literals x and negated literals y, Σ(1 - x) + Σy literals are false. An upper limit becomes

        terms + M·Σx - M·Σy <= limit + M·n_positive

    and a lower limit the same with `>=` and a negative M.
    """
    literals = rows.literals.take(chosen)
    is_positive = literals.value == 1  # the value is 0 for a negated literal
    coefficients = np.where(is_positive, 1, -1) * big_m[literals.row]
    big_m_terms = Sparse(literals.start, literals.column, coefficients)
    n_positive = np.bincount(literals.row[is_positive], minlength=len(chosen))
    return rows.terms.take(chosen).with_entries_of(big_m_terms), limits + big_m * n_positive
