"""A heap of queued pods that also supports lookup and removal by pod key."""

import heapq
from collections.abc import Callable
from typing import Any

from .queued_pod import QueuedPod

Order = tuple[int, ...]
Entry = tuple[Any, ...]
"""The parts of a pod's sort key, followed by the pod. A flat tuple compares faster than a nested one."""


class PodHeap:
    """A heap of pods; a pod's sort key is computed when it is pushed.

    Parameters
    ----------
    order : callable
        Returns a pod's sort key, which must be unique.

    Attributes
    ----------
    by_key : dict
        The pods with their sort keys; read-only.
    """

    def __init__(self, order: Callable[[QueuedPod], Order]) -> None:
        self._order = order
        self._heap: list[Entry] = []
        self.by_key: dict[str, Entry] = {}

    def __len__(self) -> int:
        return len(self.by_key)

    def __contains__(self, key: object) -> bool:
        return key in self.by_key

    def push(self, item: QueuedPod) -> None:
        """Add a pod, or update its position."""
        entry = self.by_key[item.key] = (*self._order(item), item)
        heapq.heappush(self._heap, entry)

    def get(self, key: str) -> QueuedPod | None:
        """Return a pod by its key, or None."""
        entry = self.by_key.get(key)
        return None if entry is None else entry[-1]

    def peek(self) -> QueuedPod | None:
        """Return the first pod without taking it, or None."""
        while self._heap:
            entry = self._heap[0]
            item: QueuedPod = entry[-1]
            if self.by_key.get(item.key) is entry:
                return item
            heapq.heappop(self._heap)  # stale entry of a pod that was removed or pushed again
        return None

    def pop(self) -> QueuedPod | None:
        """Take the first pod, or None."""
        if not self.by_key:
            return None
        first = self.peek()
        if first is not None:
            heapq.heappop(self._heap)
            del self.by_key[first.key]
        return first

    def remove(self, key: str) -> QueuedPod | None:
        """Take a pod by its key; None if it is not here."""
        entry = self.by_key.pop(key, None)
        return None if entry is None else entry[-1]

    def pods(self) -> list[QueuedPod]:
        """Return all pods in their order."""
        return [entry[-1] for entry in sorted(self.by_key.values())]
