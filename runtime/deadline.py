"""Time limits: the `Deadline` that searches pass down, and the clock they all read.

Under a work limit the clock counts work units instead of seconds (`work`), so the same code serves both.
"""

from __future__ import annotations

import math
import time
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

from ..models.lazy_dataclass import dataclass
from .checkpoints import checking
from .progress import ignore_progress
from .work import READING, charge, meter

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from contextlib import AbstractContextManager

    from .progress import ProgressListener

_clocks: list[Callable[[], float]] = [time.monotonic]  # the last one is in use
_conditions: ContextVar[tuple[Callable[[], bool], ...]] = ContextVar("conditions", default=())


def monotonic() -> float:
    """Return the current time in seconds, or in work units; only differences are meaningful."""
    charge(READING)
    return peek_clock()


def peek_clock() -> float:
    """Read the clock without charging work, so that displaying progress cannot change the search."""
    return _clocks[-1]() if (running := meter.get()) is None else running.units


@contextmanager
def use_clock(clock: Callable[[], float]) -> Iterator[None]:
    """Replace the clock in all threads of this process.

    Native solvers still measure the seconds that they are given in real time.
    """
    _clocks.append(clock)
    try:
        yield
    finally:
        _clocks.pop()


@contextmanager
def stopped_clock() -> Iterator[None]:
    """Keep the time of a block out of every time limit of this process."""
    clock = _clocks[-1]
    stopped_at = clock()
    _clocks[-1] = lambda: stopped_at
    try:
        yield
    finally:
        seconds = clock() - stopped_at
        _clocks[-1] = lambda: clock() - seconds


@contextmanager
def expiring_when(condition: Callable[[], bool]) -> Iterator[None]:
    """Cancel the work of a block once a condition holds: all deadlines then count as expired in it."""
    token = _conditions.set((*_conditions.get(), condition))
    try:
        yield
    finally:
        _conditions.reset(token)


def is_cancelled() -> bool:
    """Whether the condition of an enclosing `expiring_when` holds."""
    return any(condition() for condition in _conditions.get())


class OutOfTime(Exception):
    """The deadline passed during a step that has no partial result."""


@dataclass(frozen=True, order=True, slots=True)
class Deadline:
    """The `monotonic` time at which work must stop; `min` picks the earlier of two."""

    at: float

    @classmethod
    def after(cls, seconds: float) -> Deadline:
        """Return the deadline that many seconds from now."""
        return cls(monotonic() + seconds)

    @property
    def remaining(self) -> float:
        """Seconds left; negative once the deadline has passed."""
        return self.at - monotonic()

    @property
    def expired(self) -> bool:
        """Whether no time is left."""
        return monotonic() >= self.at or is_cancelled()

    def fraction(self, share: float) -> Deadline:
        """Return the deadline of a step that may use a share of the remaining time."""
        return Deadline.after(share * self.remaining if share else 0.0)

    def reserving(self, seconds: float) -> Deadline:
        """Return an earlier deadline that leaves some seconds for later work."""
        return Deadline(self.at - seconds)

    def extended_by(self, seconds: float) -> Deadline:
        """Return a deadline that is some seconds later."""
        return Deadline(self.at + seconds)

    def enforcing(self, listener: ProgressListener = ignore_progress) -> ProgressListener:
        """Wrap a listener so that a progress update after the deadline raises `OutOfTime`."""

        def check(phase: str, done: int = 0, total: int = 0) -> None:
            listener(phase, done, total)
            self._raise_if_expired()

        return check

    def enforced(self) -> AbstractContextManager[None]:
        """Return a block whose checkpoints (`runtime.checkpoints`) raise `OutOfTime` after the deadline."""
        return checking(self._raise_if_expired)

    def _raise_if_expired(self) -> None:
        if self.expired:
            raise OutOfTime


def uninterrupted() -> AbstractContextManager[None]:
    """Return a block that no enclosing deadline aborts. Its checkpoints still count as work."""
    return checking(monotonic)


NEVER: Final = Deadline(math.inf)
