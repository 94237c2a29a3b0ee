"""Shared integer and Boolean array types, indexed by node, pod or class."""

from collections.abc import Iterator
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

Ints = NDArray[np.int64]
Bools = NDArray[np.bool_]

_FEW_KEYS: Final = 24


def distinct(values: NDArray[np.integer[Any]]) -> Ints:
    """Return each value once, ascending. This is faster than `np.unique`, which hashes them."""
    if len(values) <= _FEW_KEYS:
        return np.array(sorted(set(values.tolist())), dtype=np.int64)
    ordered = np.sort(values).astype(np.int64, copy=False)
    return ordered.compress(np.append(True, ordered[1:] != ordered[:-1]))


def representatives(keys: Ints) -> Iterator[tuple[int, int]]:
    """Yield the first position and the frequency of each distinct key, in the order of these positions."""
    is_left = np.ones(len(keys), dtype=np.bool_)
    for _ in range(_FEW_KEYS):  # there are usually so few that this is faster than sorting
        if not np.count_nonzero(is_left):
            return
        position = int(is_left.argmax())
        is_equal = keys == keys[position]
        is_left ^= is_equal
        yield position, int(np.count_nonzero(is_equal))
    left = is_left.nonzero()[0]
    _, firsts, counts = np.unique(keys[left], return_index=True, return_counts=True)
    yield from sorted(zip(left[firsts].tolist(), counts.tolist(), strict=True))


class ArrayPool:
    """Stores equal arrays once, so that thousands of classes can share a few per-node arrays."""

    def __init__(self) -> None:
        self._arrays: dict[tuple[object, ...], Any] = {}

    def shared[Array: NDArray[Any]](self, array: Array, key: NDArray[Any] | None = None) -> Array:
        """Return the pooled array equal to `array`, adding it if it is new. Do not modify either.

        `key` has the same values in a smaller type.
        """
        key = array if key is None else key
        first: Array = self._arrays.setdefault((array.dtype, key.dtype, array.shape, key.tobytes()), array)
        return first
