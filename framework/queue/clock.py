"""Time in the queue: whole nanoseconds on a clock that is moved explicitly."""

from dataclasses import dataclass
from typing import Final

SECOND: Final = 1_000_000_000


def from_seconds(seconds: float) -> int:
    """Return nanoseconds, rounded to the nearest."""
    return round(seconds * SECOND)


def to_seconds(time: int) -> int | float:
    """Return seconds, as an integer if there is no fraction."""
    whole, rest = divmod(time, SECOND)
    return whole if rest == 0 else time / SECOND


def floor_to_second(time: int) -> int:
    """Return the whole second that a time lies in."""
    return time - time % SECOND


@dataclass(slots=True)
class VirtualClock:
    """A clock that stays at `now` (nanoseconds) until it is advanced."""

    now: int = 0
