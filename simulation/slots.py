"""Track which pod occupies each slot of the simulation's index, and which slots are free.

A slot is a pod index in a `LiveCluster`. It is reused by successive pods of the same shape (`shapes`).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Sequence

    from ..models.kubernetes.pod import Pod

_MIN_GROWTH: Final = 16


@dataclass(slots=True)
class ShapeSlots:
    """The slots for pods of one shape.

    Attributes
    ----------
    shape : hashable
    slots : list of int
        All slots of the shape.
    free : list of int
        The unused slots; the last is assigned first.
    """

    shape: Hashable
    slots: list[int]
    free: list[int]


@dataclass(slots=True)
class Slot:
    """A pod's slot in the index, and the version of the pod that was last indexed.

    Attributes
    ----------
    index : int
        The number of the slot.
    shape_slots : ShapeSlots
    uid : str
    pod : Pod or None
    """

    index: int
    shape_slots: ShapeSlots
    uid: str
    pod: Pod | None = None


class Slots:
    """The slots of one index.

    Parameters
    ----------
    occupied : sequence of (key, uid, shape)
        The pods, in the order of the first slots.
    spare : sequence of hashable
        The shapes of the free slots that follow them.

    Attributes
    ----------
    by_pod : dict
        Each pod's slot, by key.
    """

    def __init__(
        self,
        occupied: Sequence[tuple[str, str, Hashable]] = (),
        spare: Sequence[Hashable] = (),
    ) -> None:
        self.by_pod: dict[str, Slot] = {}
        self._by_shape: dict[Hashable, ShapeSlots] = {}
        for i, (key, uid, shape) in enumerate(occupied):
            shape_slots = self._ensure_shape(shape)
            shape_slots.slots.append(i)
            self.by_pod[key] = Slot(i, shape_slots, uid)
        for i, shape in enumerate(spare, start=len(occupied)):
            shape_slots = self._ensure_shape(shape)
            shape_slots.slots.append(i)
            shape_slots.free.append(i)

    def __len__(self) -> int:
        return len(self.by_pod)

    def _ensure_shape(self, shape: Hashable) -> ShapeSlots:
        shape_slots = self._by_shape.get(shape)
        if shape_slots is None:
            shape_slots = self._by_shape[shape] = ShapeSlots(shape, [], [])
        return shape_slots

    def of_shape(self, shape: Hashable) -> ShapeSlots | None:
        """Return the slots of a shape, None if there are none."""
        return self._by_shape.get(shape)

    def acquire(self, key: str, uid: str, shape_slots: ShapeSlots) -> Slot:
        """Give a pod a free slot."""
        slot = self.by_pod[key] = Slot(shape_slots.free.pop(), shape_slots, uid)
        return slot

    def release(self, key: str) -> None:
        """Free a pod's slot."""
        slot = self.by_pod.pop(key)
        slot.shape_slots.free.append(slot.index)

    @staticmethod
    def growth(shape_slots: ShapeSlots) -> int:
        """Return how many slots to add when a shape has no free one."""
        return max(len(shape_slots.slots), _MIN_GROWTH)

    @staticmethod
    def add(shape_slots: ShapeSlots, slots: Iterable[int]) -> None:
        """Add free slots to a shape."""
        new = list(slots)
        shape_slots.slots += new
        shape_slots.free += new
