"""A lock that a thread cannot release and take again ahead of one that is waiting for it."""

from __future__ import annotations

import threading
from contextlib import contextmanager
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator


class FairLock:
    """A lock with the notifications of `threading.Condition`, whose own lock can starve a thread."""

    def __init__(self) -> None:
        self._lock = threading.RLock()  # unlike a plain lock, only its owner can release it
        self._next_in_line = threading.Lock()
        self._changed = threading.Event()

    def acquire(self) -> None:
        """Take the lock, after the thread that is next in line."""
        with self._next_in_line:
            self._lock.acquire()

    def release(self) -> None:
        """Wake all threads in `wait`, and release the lock; raise RuntimeError if this thread lacks it."""
        changed, self._changed = self._changed, threading.Event()
        changed.set()
        self._lock.release()

    @contextmanager
    def released(self) -> Iterator[None]:
        """Let other threads take the lock during a block."""
        self.release()
        try:
            yield
        finally:
            self.acquire()

    def give_way(self) -> None:
        """Let a thread that is waiting for the lock have it first."""
        self.release()
        self.acquire()

    def wait(self, seconds: float) -> None:
        """Give up the lock until another thread calls `release`, or for at most some seconds."""
        changed = self._changed
        self._lock.release()
        try:
            changed.wait(seconds)
        finally:
            self.acquire()
