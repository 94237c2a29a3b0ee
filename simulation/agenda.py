"""The event queue of a simulation: callbacks that are scheduled on the virtual clock.

Callbacks for the same instant run in order of rank, and then in the order in which they were scheduled. This
makes a run repeatable.
"""

from collections.abc import Callable
from heapq import heapify, heappop, heappush
from typing import Final

from ..framework.queue.clock import VirtualClock

EARLY: Final = -1
"""Rank of callbacks that read the world before others change it at the same time."""

NORMAL: Final = 0
LATE: Final = 1
"""Rank of controllers, which react once to all that happened at a time."""

_WINDOW_BITS: Final = 33
"""A window spans 2**33 nanoseconds, about 8.6 s."""

_Entry = tuple[int, int, int, Callable[..., object], tuple[object, ...]]
"""A scheduled callback: its time, rank, sequence number, function and arguments."""


class Agenda:
    """Scheduled callbacks.

    Most are far in the future, such as the ends of running pods and a scenario's events. They are bucketed by
    time window, and only the first window is in the heap, which keeps the heap small.

    Parameters
    ----------
    clock : VirtualClock
    """

    def __init__(self, clock: VirtualClock) -> None:
        self.clock = clock
        self._heap: list[_Entry] = []
        self._heap_end = 0  # entries before this time are in the heap, the others in buckets
        self._windows: list[int] = []
        self._buckets: dict[int, list[_Entry]] = {}
        self._entry_count = 0

    def at(self, time: int, action: Callable[..., object], rank: int = NORMAL, *arguments: object) -> None:
        """Schedule a callback at a time (nanoseconds), or now if that has passed; see `after`."""
        self.after(time - self.clock.now, action, rank, *arguments)

    def after(
        self, delay: int, action: Callable[..., object], rank: int = NORMAL, *arguments: object
    ) -> None:
        """Schedule a callback after a delay, or now if that is negative.

        Parameters
        ----------
        delay : int
            Nanoseconds.
        action : callable
        rank : int
        *arguments
            Given to the callback.
        """
        self._entry_count += 1
        entry = self._entry_count
        time = self.clock.now
        if delay > 0:
            time += delay
        if time < self._heap_end:
            heappush(self._heap, (time, rank, entry, action, arguments))
            return
        window = time >> _WINDOW_BITS
        bucket = self._buckets.get(window)
        if bucket is None:
            bucket = self._buckets[window] = []
            heappush(self._windows, window)
        bucket.append((time, rank, entry, action, arguments))

    @property
    def next_time(self) -> int | None:
        """Time of the next callback, None if there is none."""
        heap = self._heap
        if not heap and not self._load_next_window():
            return None
        return heap[0][0]

    def _load_next_window(self) -> bool:
        """Fill the empty heap with the callbacks of the next window; return whether there is one."""
        if not self._windows:
            return False
        window = heappop(self._windows)
        self._heap_end = (window + 1) << _WINDOW_BITS
        self._heap += self._buckets.pop(window)
        heapify(self._heap)
        return True

    def run_due(self) -> None:
        """Run all callbacks that are due, including those entered meanwhile."""
        heap, clock = self._heap, self.clock
        while (heap or self._load_next_window()) and heap[0][0] <= clock.now:
            _, _, _, action, arguments = heappop(heap)
            action(*arguments)
