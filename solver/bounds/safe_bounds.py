"""Lagrangian bounds that are exact because every rounding error is subtracted.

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
    """Return an exact lower bound on `cost` (variables,) over rows without literals.

    Any `duals` (rows,) are valid; a positive one selects the row's floor.
    """
    y, sides = usable(rows, duals)
    reduced = reduced_costs(rows.terms.transposed(len(rows.low)), cost, y)
    return math.ceil(sum_below(np.concatenate((y * sides, min_products(rows.low, rows.high, reduced)))))


def usable(rows: Rows, duals: Floats) -> tuple[Floats, Floats]:
    """Duals whose row has a limit on the side of their sign, zero for the others; and these limits."""
    sides = np.where(duals > 0, limits(rows.floor), limits(rows.ceiling))
    good = np.isfinite(sides) & (duals != 0)
    return np.where(good, duals, 0.0), np.where(good, sides, 0.0)


def reduced_costs(columns: Sparse, cost: Ints, duals: Floats) -> tuple[Floats, Floats]:
    """Bound c − Aᵀy from below and above; `columns` is Aᵀ."""
    along, size = columns.row, len(cost)
    products = columns.value.astype(float) * duals[columns.column]
    reduced = cost - np.bincount(along, weights=products, minlength=size)
    magnitude = np.abs(cost) + np.bincount(along, weights=np.abs(products), minlength=size)
    error = EPSILON * (np.diff(columns.start) + 4) * magnitude
    return reduced - error, reduced + error


def min_products(low: Ints, high: Ints, reduced: tuple[Floats, Floats]) -> Floats:
    """Bound d·x from below for x from its domain, d between its bounds; each a product yet to be summed."""
    corners: Floats = np.minimum.reduce([d * x for d in reduced for x in (low, high)])
    return corners


def sum_below(parts: Floats) -> float:
    """Return a number not above the sum of products that are rounded once each."""
    total = math.fsum(parts)
    return total - EPSILON * (math.fsum(np.abs(parts)) + abs(total))
