"""Repeat the failed attempts of the backlog, and advance the clock, for as long as nothing else happens.

Each repeat has the effect of `SchedulingQueue.pop`, the delay of a cycle, and `SchedulingQueue.fail`. While
no event comes, only the flush retries pods, and the queue soon goes through the same *period* again and
again. Such periods are counted, and not run.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from .metrics import ACTIVE, POP_FROM_BACKOFF, SCHEDULE_ATTEMPT_FAILURE, UNSCHEDULABLE
from .periodic import next_work, work_until
from .scheduling_queue import FLUSH_EVERY

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Callable

    from ..definitions.arrays import Ints
    from .queued_pod import Verdict
    from .scheduling_queue import SchedulingQueue


class Attempts(NamedTuple):
    """The functions of the scheduler whose attempts are repeated.

    Attributes
    ----------
    n_repeatable : callable
        How many leading rows of the backlog would certainly fail as they did before.
    count_repeats : callable
        Receives a verdict and its number of repeats.
    log : callable
        Receives rows, the ends of their next attempts, and the number and length of the periods with them.
    """

    n_repeatable: Callable[[Ints], int]
    count_repeats: Callable[[Verdict, int], None] = lambda *_: None
    log: Callable[[Ints, Ints, int, int], None] = lambda *_: None


class Repeater:
    """Repeats the attempts of a queue's backlog, each of which takes `cycle` nanoseconds."""

    def __init__(self, queue: SchedulingQueue, attempts: Attempts, cycle: int) -> None:
        self._queue = queue
        self._backlog = queue.backlog
        self._attempts = attempts
        self._cycle = cycle
        self._period = (queue.max_in_unschedulable // FLUSH_EVERY + 1) * FLUSH_EVERY

    def repeat_until(self, until: int) -> int | None:
        """Make the attempts that end before a time, up to the first that needs the scheduler.

        Return the row of that one if its verdict holds, and so only its end is too late.
        """
        queue = self._queue
        while until - queue.clock.now > 3 * self._period and self._is_only_backlog():
            start = (queue.clock.now // FLUSH_EVERY + 2) * FLUSH_EVERY
            row = self._advance(start)
            if self._is_only_backlog() and not queue.can_pop:
                row = self._skip_periods(start, until)
            if queue.can_pop:
                return row
        return self._advance(until)

    def _is_only_backlog(self) -> bool:
        return len(self._backlog.waiting) + len(self._backlog.active) > 0 and not self._queue.n_ungated

    def _advance(self, until: int) -> int | None:
        """Alternate between attempts and periodic work; return as `repeat_until`."""
        queue = self._queue
        while True:
            if queue.can_pop:
                has_failed, row = self.fail_next_units(until)
                if not has_failed:
                    return row
                continue
            due = next_work(queue)
            if due is None or due[0] >= until:
                return None
            self._work_until(due[0])

    def _work_until(self, time: int) -> None:
        for _ in work_until(self._queue, time):
            pass

    def fail_next_units(self, until: int) -> tuple[bool, int | None]:
        """Fail the first units of the queue that is popped; return whether any, and else the next row."""
        queue, backlog, cycle, now = self._queue, self._backlog, self._cycle, self._queue.clock.now
        place, rows, other = queue.next_place()
        if not len(rows) or (other is not None and not backlog.n_before_pod(place, rows[:1], other)):
            return False, None
        if not self._attempts.n_repeatable(rows[:1]):
            return False, None
        # A flush or a time event affects a pod in flight, unlike a tick.
        until = min(until, (now // FLUSH_EVERY + 1) * FLUSH_EVERY)
        if now + cycle >= until:
            return False, rows.item(0)
        if cycle:
            tick = queue.next_tick() or until
            rows = rows[: min((until - 1 - now) // cycle, -((now - tick) // cycle))]
        if other is not None:
            rows = rows[: backlog.n_before_pod(place, rows, other)]
        if len(rows) > 1:
            rows = rows[: self._attempts.n_repeatable(rows)]
        ends = np.arange(1, len(rows) + 1) * cycle + now
        self._attempts.log(rows, ends, 1, 0)
        for kind, n_units in backlog.count_kinds(rows):
            kind.n_waiting += n_units
            self._attempts.count_repeats(kind.verdict, n_units)
        n_pods = backlog.fail_first(place, rows, ends, queue.sequence)
        queue.sequence += n_pods
        queue.cycle += n_pods
        queue.counts.incoming[UNSCHEDULABLE, SCHEDULE_ATTEMPT_FAILURE] += n_pods
        if place != "active":
            queue.counts.incoming[ACTIVE, POP_FROM_BACKOFF] += len(rows)
        self._work_until(now + len(rows) * cycle)
        return True, None

    def _skip_periods(self, start: int, until: int) -> int | None:
        """Run the period from `start`. If it only shifts the times, count the later ones before `until`."""
        queue, backlog, period = self._queue, self._backlog, self._period
        counts, rows = queue.counts, backlog.waiting
        timestamps, failures = backlog.timestamp[rows], backlog.failures[rows]
        incoming, hints, evaluations = counts.incoming.copy(), counts.hints.copy(), counts.evaluations
        is_idle = not len(backlog.backing_off)
        queue.clock.now = start - 1
        row = self._advance(start + period)
        if not (
            is_idle
            and np.array_equal(backlog.waiting, rows)
            and np.array_equal(backlog.timestamp[rows], timestamps + period)
            and np.array_equal(backlog.failures[rows], failures + 1)
            and not (len(backlog.active) or len(backlog.backing_off) or queue.can_pop)
            and queue.longest_backoff < queue.max_in_unschedulable  # else backoffs may still grow
        ):
            return row
        n_periods = max(0, (until - start) // period - 1)
        self._attempts.log(rows, backlog.timestamp[rows] + period, n_periods, period)
        for kind, n_units in backlog.count_kinds(rows):
            self._attempts.count_repeats(kind.verdict, n_units * n_periods)
        _repeat_growth(counts.incoming, incoming, n_periods)
        _repeat_growth(counts.hints, hints, n_periods)
        counts.evaluations += n_periods * (counts.evaluations - evaluations)
        n_attempts = n_periods * backlog.n_pods(rows)
        backlog.timestamp[rows] += n_periods * period
        backlog.failures[rows] += n_periods
        backlog.sequence[rows] += n_attempts
        queue.sequence += n_attempts
        queue.cycle += n_attempts
        queue.clock.now = start + (n_periods + 1) * period - 1
        return None


def _repeat_growth[Key](counts: Counter[Key], before: Counter[Key], n_times: int) -> None:
    counts.update({key: n_times * n for key, n in (counts - before).items()})
