"""Track the progress of a study: what each worker is running, the rate of runs and the remaining time."""

from __future__ import annotations

import time
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable

    from .plan import Run
    from .rows import Solved


@dataclass
class RunCounter:
    """A listener of `execute` that counts runs and estimates the remaining time.

    Attributes
    ----------
    clock : callable
        Returns the current time in seconds.
    total, before, now : int
        All runs, those finished before this session, and those finished in it.
    workers : dict
        Each busy worker's run and start time, by number from 1. A run takes the lowest free number.
    """

    clock: Callable[[], float] = time.monotonic
    total: int = 0
    before: int = 0
    now: int = 0
    workers: dict[int, tuple[Run, float]] = field(default_factory=dict)
    _start: float = 0.0

    def begin(self, total: int, before: int) -> None:
        """Receive the total number of runs and the number already finished."""
        self.total = total
        self.before = before
        self.now = 0
        self._start = self.clock()

    def started(self, run: Run) -> None:
        """Receive the start of a run."""
        free = next(number for number in range(1, len(self.workers) + 2) if number not in self.workers)
        self.workers[free] = run, self.clock()

    def finished(self, run: Run, solved: Solved) -> None:
        """Receive a finished and saved run."""
        self.now += 1
        for number, (other, _) in list(self.workers.items()):
            if other.id == run.id:
                del self.workers[number]

    @property
    def done(self) -> int:
        """The number of finished runs, including those of earlier sessions."""
        return self.before + self.now

    @property
    def rate(self) -> float | None:
        """Runs per second in this session; None until one has finished."""
        seconds = self.clock() - self._start
        return self.now / seconds if self.now and seconds > 0 else None

    @property
    def seconds_remaining(self) -> float | None:
        """Estimated seconds remaining; None if there is no rate yet."""
        return None if self.rate is None else (self.total - self.done) / self.rate
