"""Estimate when greedy will end."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .deadline import peek_clock

if TYPE_CHECKING:
    from collections.abc import Callable

    from .progress import ProgressListener

_INTERVAL_SECONDS: Final = 1.0
# The first cycles of a pass fill caches, so their rate says little.
_MIN_SHARE_DONE: Final = 0.02


class GreedyPace:
    """A listener for greedy that regularly reports the earliest time at which it can end.

    That is the end of its current pass, at the rate of that pass so far, once `min_share_done` of it is done.
    Processes share the clock.
    """

    def __init__(
        self,
        listener: ProgressListener,
        report: Callable[[float], None],
        min_share_done: float = _MIN_SHARE_DONE,
    ) -> None:
        self._listener, self._report, self._min_share_done = listener, report, min_share_done
        self._phase = ""
        self._phase_start = self._reported_at = peek_clock()

    def __call__(self, phase: str, done: int = 0, total: int = 0) -> None:
        """Pass an update on, and report a new estimate if one is due."""
        self._listener(phase, done, total)
        now = peek_clock()
        if phase != self._phase:
            self._phase, self._phase_start = phase, now
        if (
            done > self._min_share_done * total
            and now - max(self._reported_at, self._phase_start) >= _INTERVAL_SECONDS
        ):
            self._reported_at = now
            self._report(now + (now - self._phase_start) * (total - done) / done)
