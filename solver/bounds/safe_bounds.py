"""Lower bounds from dual values that remain valid despite floating-point rounding.

The LP minimises c·x subject to `floor_r <= (Ax)_r <= ceiling_r` for each row r, and `low_j <= x_j <= high_j`
for each variable j. For any dual values y, the Lagrangian

    Σ_r (y_r·floor_r if y_r > 0 else y_r·ceiling_r) + Σ_j min(d_j·low_j, d_j·high_j),    d = c − Aᵀy

is a lower bound on c·x. It is evaluated in floating point, and the largest possible rounding error is
subtracted.

Source: Neumaier and Shcherbina, Safe bounds in linear and mixed-integer linear programming; Higham, Accuracy
and Stability of Numerical Algorithms (errors of sums).
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

import numpy as np

from ..backends.lp import limits

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from ..backends.sparse_rows import Ints, Rows, Sparse

    Floats = NDArray[np.float64]

# Twice the unit roundoff, which also covers the rounding of the error terms.
EPSILON = 2.0**-52


def safe_bound(rows: Rows, cost: Ints, duals: Floats) -> int:
    """Return an exact lower bound on `cost` over rows without enforcement literals.

    `cost` has an entry per variable, and `duals` one per row. Any dual values are valid: a positive one
    applies to the row's floor, and a negative one to its ceiling.
    """
    y, sides = _usable_duals(rows, duals)
    reduced = reduced_costs(rows.terms.transposed(len(rows.variable_lower)), cost, y)
    parts = np.concatenate((y * sides, _min_products(rows.variable_lower, rows.variable_upper, reduced)))
    return math.ceil(_sum_lower_bound(parts))


def _usable_duals(rows: Rows, duals: Floats) -> tuple[Floats, Floats]:
    """Return the dual values and the row limits that they apply to; both are zero if a limit is infinite."""
    sides = np.where(duals > 0, limits(rows.row_lower), limits(rows.row_upper))
    is_usable = np.isfinite(sides) & (duals != 0)
    return np.where(is_usable, duals, 0.0), np.where(is_usable, sides, 0.0)


def reduced_costs(columns: Sparse, cost: Ints, duals: Floats) -> tuple[Floats, Floats]:
    """Return a lower and an upper bound on each variable's reduced cost, c − Aᵀy; `columns` is Aᵀ."""
    variable, size = columns.row, len(cost)
    products = columns.value.astype(float) * duals[columns.column]
    reduced = cost - np.bincount(variable, weights=products, minlength=size)
    magnitude = np.abs(cost) + np.bincount(variable, weights=np.abs(products), minlength=size)
    # One rounding for each term of the sum, and a few for the conversions, products and subtraction.
    error = EPSILON * (np.diff(columns.start) + 4) * magnitude
    return reduced - error, reduced + error


def _min_products(low: Ints, high: Ints, reduced: tuple[Floats, Floats]) -> Floats:
    """Return the minimum of d·x for each variable, given the range of x and of its reduced cost d."""
    corners: Floats = np.minimum.reduce([d * x for d in reduced for x in (low, high)])
    return corners


def _sum_lower_bound(parts: Floats) -> float:
    """Return a lower bound on the exact sum of `parts`, each of which is a product that was rounded once."""
    total = math.fsum(parts)
    return total - EPSILON * (math.fsum(np.abs(parts)) + abs(total))
