"""Resource indices, as in `Cluster.resources`, and helpers for tables with one row per resource."""

from collections.abc import Sequence
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from .arrays import Ints

CPU: Final = 0
MEMORY: Final = 1
EPHEMERAL_STORAGE: Final = 2

FIRST_RESOURCES: Final = ("cpu", "memory", "ephemeral-storage")
"""Every cluster has these, in this order; others follow in order of appearance."""

Rows = Ints | slice
"""Some rows of a table."""


def rows_of(numbers: Sequence[int]) -> Rows:
    """Return a row index: a slice if the rows are consecutive, so that `submatrix` copies nothing."""
    if numbers and list(numbers) == list(range(numbers[0], numbers[0] + len(numbers))):
        return slice(numbers[0], numbers[0] + len(numbers))
    return np.array(numbers, dtype=np.int64)


def submatrix(table: NDArray[Any], rows: Rows, nodes: Ints | slice) -> NDArray[Any]:
    """Return the given rows and node columns of a table. If both are slices, the result is a view."""
    if isinstance(nodes, slice):
        return table[rows, nodes]
    if isinstance(rows, slice):
        return table[rows].take(nodes, axis=1)  # faster than indexing, and keeps each row contiguous
    return table.take(nodes, axis=1).take(rows, axis=0)
