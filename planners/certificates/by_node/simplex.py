"""Choose the weights of a knapsack's dimensions. Any non-negative weights are valid, so floats suffice."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from ....framework.definitions.arrays import Ints

_MAX_PIVOTS: Final = 50
_TOLERANCE: Final = 1e-9
_UNBOUNDED: Final = 1e12


def dimension_weights(profit: Ints, shares: NDArray[np.float64], copies: Ints) -> NDArray[np.float64]:
    """Return the dual values of `max profit·x` with `x·shares <= 1` and `0 <= x <= copies`, scaled to sum 1.

    This is the dual simplex method with bound flipping, started with all items taken.
    """
    items, dimensions = shares.shape
    if dimensions < 2:
        return np.ones(dimensions)
    inverse, basis = np.eye(dimensions), np.arange(items, items + dimensions)
    matrix, upper = np.hstack((shares.T, inverse)), np.append(copies, np.full(dimensions, _UNBOUNDED))
    reduced = np.append(profit / profit.max(), np.zeros(dimensions))
    side = np.append(np.ones(items), np.zeros(dimensions))  # 1 at the upper bound, -1 at zero, 0 if basic
    for _ in range(_MAX_PIVOTS):
        values = inverse @ (1 - matrix @ (upper * (side > 0)))
        violations = np.maximum(-values, values - upper[basis])
        row = int(violations.argmax())
        direction = 1 if values[row] < 0 else -1
        entries = inverse[row] @ matrix
        candidates = np.flatnonzero(direction * side * entries > _TOLERANCE)
        if violations[row] <= _TOLERANCE or not len(candidates):
            break
        candidates = candidates[np.argsort(np.abs(reduced[candidates] / entries[candidates]), kind="stable")]
        repaired = np.cumsum(np.abs(entries[candidates]) * upper[candidates])
        flips = min(int(np.searchsorted(repaired, violations[row])), len(candidates) - 1)
        entering = candidates[flips]
        side[candidates[:flips]] *= -1
        side[basis[row]], side[entering], basis[row] = -direction, 0, entering
        reduced -= reduced[entering] / entries[entering] * entries
        pivot_row = inverse[row] / entries[entering]
        inverse -= np.outer(inverse @ matrix[:, entering], pivot_row)
        inverse[row] = pivot_row
    weights = np.where(reduced[items:] < 0, np.minimum(-reduced[items:], _UNBOUNDED), 0.0)
    return np.asarray(weights / max(weights.sum(), _TOLERANCE))
