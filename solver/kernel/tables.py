"""The array types of the kernels. A kernel is compiled for exactly the types that its fields declare."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np
from numpy.typing import ArrayLike, NDArray

if TYPE_CHECKING:
    from collections.abc import Sequence

type IntVector = NDArray[np.int64]
type IntMatrix = NDArray[np.int64]
type SmallMatrix = NDArray[np.int32]  # 32-bit entries, to save memory
type IndexVector = NDArray[np.uint32]
type FloatVector = NDArray[np.float64]
type FloatMatrix = NDArray[np.float64]
type BoolVector = NDArray[np.bool_]
type BoolMatrix = NDArray[np.bool_]


class Lists(NamedTuple):
    """Lists of integers: list k is `values[start[k]:start[k + 1]]`."""

    start: IntVector
    values: NDArray[np.int32]

    def at(self, k: int) -> list[Any]:
        """Return list k. The kernels cannot call this."""
        values: list[Any] = self.values[self.start[k] : self.start[k + 1]].tolist()
        return values


type RowLists = Lists
"""Lists of rows: `values` has two dimensions."""


def group_by(owners: ArrayLike, values: ArrayLike, count: int) -> Lists:
    """Group values, or rows, into `count` lists: `values[i]` goes to list `owners[i]`, in the given order."""
    owners = np.asarray(owners, dtype=np.int64)
    start = np.concatenate(([0], np.cumsum(np.bincount(owners, minlength=count)))).astype(np.int64)
    return Lists(
        start, np.ascontiguousarray(np.asarray(values, dtype=np.int32)[np.argsort(owners, kind="stable")])
    )


def lists_of(lists: Sequence[Any], width: int = 0) -> Lists:
    """Pack lists of integers, or of rows with `width` columns, into one `Lists`."""
    start = np.concatenate(([0], np.cumsum([len(each) for each in lists], dtype=np.int64))).astype(np.int64)
    if lists and all(isinstance(each, np.ndarray) for each in lists):
        values = np.concatenate(lists).astype(np.int32)
    else:
        values = np.array([value for each in lists for value in each], dtype=np.int32)
    return Lists(start, values.reshape(-1, width) if width else values)


def concatenated_ranges(starts: IntVector, lengths: IntVector) -> IntVector:
    """Concatenate ranges: the starts [10, 20] and the lengths [2, 3] give [10, 11, 20, 21, 22]."""
    offsets = np.repeat(starts - (np.cumsum(lengths) - lengths), lengths)
    return np.asarray(offsets + np.arange(len(offsets)), dtype=np.int64)


EMPTY_VALUE_BY_TYPE: Final[dict[str, Any]] = {
    "int": 0,
    "float": 0.0,
    "bool": False,
    "IntVector": np.zeros(0, dtype=np.int64),
    "IntMatrix": np.zeros((0, 0), dtype=np.int64),
    "SmallMatrix": np.zeros((0, 0), dtype=np.int32),
    "IndexVector": np.zeros(0, dtype=np.uint32),
    "FloatVector": np.zeros(0),
    "FloatMatrix": np.zeros((0, 0)),
    "BoolVector": np.zeros(0, dtype=np.bool_),
    "BoolMatrix": np.zeros((0, 0), dtype=np.bool_),
    "Lists": lists_of([]),
    "RowLists": lists_of([], 2),
}
"""An empty value of each type, by the type's name. `numba_support` derives Numba's types from them."""
