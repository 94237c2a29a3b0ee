"""Bounds from linear relaxations that hold exactly, whatever a solver's tolerances.

A relaxation of the whole model is solved by GLOP, or by PDLP if it is large. Only its duals y are used
for the bound, and any y would do: the Lagrangian

    Σ_r (y_r·floor_r if y_r > 0 else y_r·ceiling_r) + Σ_j min(d_j·low_j, d_j·high_j),    d = c − Aᵀy

is a lower bound of c·x. It is evaluated with all rounding errors on the safe side
(`solver.bounds.safe_bounds`).

A row that literals enforce gets the smallest constant that makes it vacuous if one of them does not hold.
Source: docs/model.md; Neumaier and Shcherbina, Safe bounds in linear and mixed-integer
linear programming.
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

    from ..backends.lp import LinearSolution
    from ..backends.sparse_rows import Ints
    from .safe_bounds import Floats


def relaxed(
    rows: Rows, cost: Ints, seconds: float, interrupter: SolveInterrupter | None = None
) -> int | None:
    """Return the LP lower bound on `cost` (variables,); None if the solver gives no duals."""
    plain = linear(rows)
    solution = solve_rows(plain, cost, seconds, interrupter)
    return None if solution.duals is None else safe_bound(plain, cost, solution.duals)


def point(rows: Rows, cost: Ints, seconds: float) -> Floats | None:
    """Return an approximate LP solution, for use as a starting point only."""
    return solve_rows(linear(rows), cost, seconds, simplex=True).values


def solve_inequalities(
    rows: Sequence[tuple[Mapping[int, int], int]],
    upper: Sequence[int],
    cost: Mapping[int, int],
    seconds: float,
) -> LinearSolution:
    """Minimise `cost` over real variables between zero and `upper`.

    Each row is a pair `(coefficient by variable, limit)` and requires `Σ coefficient·variable <= limit`.
    """
    columns = np.fromiter(chain.from_iterable(terms for terms, _ in rows), np.int64)
    coefficients = np.fromiter(chain.from_iterable(terms.values() for terms, _ in rows), np.int64)
    starts = np.cumsum([0, *(len(terms) for terms, _ in rows)])
    order = np.argsort(np.repeat(np.arange(len(rows)), np.diff(starts)) * len(upper) + columns)
    matrix = Rows(
        low=np.zeros(len(upper), dtype=np.int64),
        high=np.array(upper, dtype=np.int64),
        terms=Sparse(starts, columns[order], coefficients[order]),
        floor=np.full(len(rows), LOWEST),
        ceiling=np.array([limit for _, limit in rows], dtype=np.int64),
        literals=_no_literals(len(rows)),
    )
    objective = np.zeros(len(upper), dtype=np.int64)
    objective[list(cost)] = list(cost.values())
    return solve_rows(matrix, objective, seconds)


def _no_literals(n_rows: int) -> Sparse:
    starts = np.zeros(n_rows + 1, dtype=np.int64)
    return Sparse(starts, starts[:0], starts[:0])


def linear_origins(rows: Rows) -> tuple[Ints, Ints, Ints]:
    """Return the rows that `linear` writes, in its order: plain ones, enforced ceilings, enforced floors."""
    enforced = np.diff(rows.literals.start) > 0
    plain = np.flatnonzero(~enforced)
    upper = np.flatnonzero(enforced & (rows.ceiling != HIGHEST))
    lower = np.flatnonzero(enforced & (rows.floor != LOWEST))
    return plain, upper, lower


def linear(rows: Rows) -> Rows:
    """Relax the rows that literals enforce to rows without literals."""
    plain, upper, lower = linear_origins(rows)
    lowest, highest = _reach(rows)
    above = np.maximum(highest[upper] - rows.ceiling[upper], 0)
    below = np.minimum(lowest[lower] - rows.floor[lower], 0)
    ceiling_terms, ceiling = _slack(rows, upper, rows.ceiling[upper], above)
    floor_terms, floor = _slack(rows, lower, rows.floor[lower], below)
    return Rows(
        low=rows.low,
        high=rows.high,
        terms=rows.terms.take(plain).stacked(ceiling_terms, floor_terms).canonical(),
        floor=np.concatenate((rows.floor[plain], np.full(len(upper), LOWEST), floor)),
        ceiling=np.concatenate((rows.ceiling[plain], ceiling, np.full(len(lower), HIGHEST))),
        literals=_no_literals(len(plain) + len(upper) + len(lower)),
    )


def _reach(rows: Rows) -> tuple[Ints, Ints]:
    """Return each row's minimum and maximum activity."""
    column, value = rows.terms.column, rows.terms.value
    ends = value * rows.low[column], value * rows.high[column]
    low, high = (Sparse(rows.terms.start, column, f(*ends)) for f in (np.minimum, np.maximum))
    ones = np.ones_like(rows.low)
    return low.times(ones), high.times(ones)


def _slack(rows: Rows, chosen: Ints, sides: Ints, slack: Ints) -> tuple[Sparse, Ints]:
    """Add the slack of each literal that does not hold to its row (big M); return its terms and its limit."""
    literals = rows.literals.take(chosen)
    signed = np.where(literals.value > 0, 1, -1) * slack[literals.row]
    slack_terms = Sparse(literals.start, literals.column, signed)
    positive = Sparse(literals.start, literals.column, literals.value).times(np.ones_like(rows.low))
    return rows.terms.take(chosen).with_entries_of(slack_terms), sides + slack * positive
