"""The event queue of a simulation: callbacks that are scheduled on the virtual clock.

Callbacks for the same instant run in order of rank, and then in the order in which they were scheduled. This
makes a run repeatable.
"""

from collections.abc import Callable
from heapq import heappop, heappush
from typing import Final

from ..framework.queue.clock import VirtualClock

EARLY: Final = -1
"""Rank of callbacks that read the world before others change it at the same time."""

NORMAL: Final = 0
LATE: Final = 1
"""Rank of controllers, which react once to all that happened at a time."""


_Entry = tuple[int, int, int, Callable[..., object], tuple[object, ...]]
"""A scheduled callback: its time, rank, sequence number, function and arguments."""


class Agenda:
    """Scheduled callbacks.

    Parameters
    ----------
    clock : VirtualClock
    """

    def __init__(self, clock: VirtualClock) -> None:
        self.clock = clock
        self._heap: list[_Entry] = []
        self._entry_count = 0
        self._batched: set[Callable[[], object]] = set()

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
        heappush(self._heap, (self.clock.now + max(delay, 0), rank, self._entry_count, action, arguments))

    def once(self, action: Callable[[], object], delay: int = 0, rank: int = LATE) -> None:
        """Schedule a callback, unless it is waiting already."""
        if action not in self._batched:
            self._batched.add(action)
            self.after(delay, self._batched.remove, rank, action)
            self.after(delay, action, rank)

    @property
    def next_time(self) -> int | None:
        """Time of the next callback, None if there is none."""
        return self._heap[0][0] if self._heap else None

    def run_due(self) -> None:
        """Run all callbacks that are due, including those entered meanwhile."""
        heap, clock = self._heap, self.clock
        while heap and heap[0][0] <= clock.now:
            _, _, _, action, arguments = heappop(heap)
            action(*arguments)
