"""Decide when a run ends. Times are in nanoseconds.

A run without a stated duration has *overtime*, which suffices to run its jobs one by one. Jobs may also wait
for a known time: a policy's timer, an ordered node or their resubmission. The overtime then counts from it.
"""

from typing import Final

from ..framework.queue.clock import SECOND
from .world import World

_STALLED_AFTER: Final = 3600 * SECOND
"""In overtime, pending jobs are given up once nothing has run or changed for this long."""

_MAX_EXTENSIONS: Final = 10_000
"""A policy may set timers forever, so only this many in a row extend a run in which no job ends."""

_LATEST_TIMER: Final = 100 * 365 * 86400 * SECOND
"""With the longest overtime, this still fits into 64 bits."""


class RunLength:
    """The end of one run."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._duration, self._overtime = world.scenario.duration, world.scenario.overtime
        self._planned_end = self._limit = self._duration + self._overtime
        self._stalled_after = _STALLED_AFTER + world.delays.optimal_interval
        self._awaited = 0
        self._n_extensions = 0
        self._n_unfinished = 0

    def update(self) -> None:
        """Extend the run if jobs have begun to wait for a later time, and set the world's horizon."""
        world, jobs = self._world, self._world.jobs
        if world.clock.now < jobs.busy_until != self._awaited and jobs.n_queued:
            self._awaited = jobs.busy_until
            self._extend()
        stalled = jobs.busy_until + self._stalled_after if jobs.n_queued else 0
        world.horizon = 1 + (self._limit if jobs.n_placed else min(self._limit, max(self._duration, stalled)))

    def _extend(self) -> None:
        jobs = self._world.jobs
        n_unfinished = jobs.n_placed + jobs.n_queued
        if self._world.clock.now <= self._planned_end or n_unfinished < self._n_unfinished:
            self._n_extensions, self._n_unfinished = 0, n_unfinished
        self._n_extensions += 1
        if self._overtime and self._n_extensions <= _MAX_EXTENSIONS and self._awaited <= _LATEST_TIMER:
            self._limit = max(self._limit, self._awaited + self._overtime)

    def ends_before(self, time: int) -> bool:
        """Whether the run ends before the time of its next event."""
        jobs, now = self._world.jobs, self._world.clock.now
        if time > self._limit:
            return True
        if time <= max(self._duration, now) or jobs.n_placed:
            return False
        return not jobs.n_queued or now - jobs.busy_until > self._stalled_after

    def finish(self) -> int:
        """Return the time of the end, and note if that cuts a wait short."""
        world, jobs = self._world, self._world.jobs
        if not (jobs.n_placed or jobs.n_queued):
            return max(self._duration, world.clock.now)
        end = max(self._planned_end, world.clock.now)
        if world.scenario.is_open_ended and jobs.n_queued and jobs.busy_until > end:
            world.record.note(
                "the run ended while jobs waited for a timer, a node or their resubmission; "
                "set duration to run it longer"
            )
        return end
