"""Store the upper bounds on a class's pods per node in a small type.

A large round has tens of thousands of classes with different bounds, and the search reads few of them. N
counts the nodes.
"""

from __future__ import annotations

from functools import cached_property
from typing import TYPE_CHECKING, Any

import numpy as np

from ..framework.definitions.arrays import ArrayPool

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from ..framework.definitions.arrays import Bools, Ints


class NodeLimits:
    """The bounds as unsigned integers (`compact`), and the `mask` of the nodes where they are not 0."""

    def __init__(self, compact: NDArray[Any], mask: Bools) -> None:
        self.compact, self.mask = compact, mask

    @cached_property
    def values(self) -> Ints:
        """The bounds; int64[N]."""
        return self.compact.astype(np.int64)

    @cached_property
    def total(self) -> int:
        """The sum of the bounds."""
        return int(self.compact.sum())


def total_of(limit: NodeLimits | Ints) -> int:
    """Return the sum of some bounds, without computing their `values`."""
    return limit.total if isinstance(limit, NodeLimits) else int(limit.sum())


class NodeLimitsPool:
    """Creates `NodeLimits`, and equal ones only once."""

    def __init__(self) -> None:
        self._by_bytes: dict[bytes, NodeLimits] = {}
        self._by_mask: dict[tuple[int, int], tuple[Bools, NodeLimits]] = {}
        self._masks = ArrayPool()

    def of_mask(self, mask: Bools, size: int) -> NodeLimits:
        """Return the bounds that allow `size` pods on each node of a shared mask."""
        if (key := (id(mask), size)) not in self._by_mask:  # holding the mask keeps its id valid
            self._by_mask[key] = mask, self._shared(np.multiply(mask, size, dtype=np.min_scalar_type(size)))
        return self._by_mask[key][1]

    def lowered(self, limits: NodeLimits, further: NDArray[np.integer] | Bools) -> NodeLimits:
        """Return the minimum of some bounds and further ones, which count as 0 if they are negative."""
        lowest = np.minimum(limits.compact, further)
        if lowest.dtype != limits.compact.dtype:
            lowest = np.maximum(lowest, 0).astype(limits.compact.dtype)
        return self._shared(lowest)

    def _shared(self, compact: NDArray[Any]) -> NodeLimits:
        if (limits := self._by_bytes.get(content := compact.tobytes())) is None:
            mask = compact.astype(np.bool_)
            mask = self._masks.shared(mask, key=np.packbits(mask))
            limits = self._by_bytes[content] = NodeLimits(np.frombuffer(content, compact.dtype), mask)
        return limits


class LimitField:
    """A field of a dataclass that is read as int64[N], and may also be given as `NodeLimits`."""

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name

    def __get__(self, instance: object, owner: type | None = None) -> Ints:
        if instance is None:
            raise AttributeError(self._name)  # so that the field has no default
        limit: NodeLimits | Ints = vars(instance)[self._name]
        return limit.values if isinstance(limit, NodeLimits) else limit

    def __set__(self, instance: object, limit: NodeLimits | Ints) -> None:
        vars(instance)[self._name] = limit
