"""Shared integer and Boolean array types, indexed by node, pod or class."""

from typing import Any, TypeVar

import numpy as np
from numpy.typing import NDArray

Ints = NDArray[np.int64]
Bools = NDArray[np.bool_]

_Array = TypeVar("_Array", bound=NDArray[Any])


class ArrayPool:
    """Stores equal arrays once, so that thousands of classes can share a few per-node arrays."""

    def __init__(self) -> None:
        self._arrays: dict[tuple[object, ...], Any] = {}

    def shared(self, array: _Array) -> _Array:
        """Return the pooled array equal to `array`, adding it if it is new. Do not modify either."""
        content = array.tobytes()
        first: _Array = self._arrays.setdefault((array.dtype, array.shape, hash(content)), array)
        # After a hash collision the contents differ, and the new array stays outside the pool.
        return first if first is array or first.tobytes() == content else array
