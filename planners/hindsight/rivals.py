"""Run the other schedulers while time allows, in case one beats the search's schedule."""

from __future__ import annotations

import gc
from itertools import count
from typing import TYPE_CHECKING, Final, NamedTuple

from ...simulation.job_statistics import is_measured, total_wait

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...runtime.deadline import Deadline
    from ...simulation.engine import Simulation

RIVALS: Final = ("shortest-backfill", "shortest-first", "easy-backfill", "greedy", "fifo")
"""In the order of their usual mean waits."""

_JOBS_PER_EVENT: Final = 20  # waits are summed so rarely that an event costs only as many jobs
_LARGE_RUN_PODS: Final = 5_000


class RunResult(NamedTuple):
    """Lower is better. A run that ends early must not win by the waits that it cuts short."""

    leaves_jobs_out: bool
    total_wait: int


class OutOfTime(Exception):
    """The deadline has passed during a run."""


class _Behind(Exception):
    """A run can no longer beat the best one."""


def result_of(run: Simulation, n_unschedulable: int) -> RunResult:
    """Return a run's result so far."""
    jobs, now = run.world.jobs, run.world.clock.now
    waits = (total_wait(job, now) for job in jobs.records if is_measured(job, 0))
    return RunResult(jobs.n_queued > n_unschedulable, sum(waits))


class Contest:
    """Runs of one scenario until a deadline, of which only one is in memory at a time."""

    def __init__(self, deadline: Deadline, n_unschedulable: int, n_pods: int) -> None:
        self._deadline = deadline
        self._n_unschedulable = n_unschedulable
        self._is_large = n_pods > _LARGE_RUN_PODS

    def result_below(self, prepare: Callable[[], Simulation], limit: RunResult) -> RunResult | None:
        """Return a run's result, or None if it evicts a pod or is worse than a limit; raise OutOfTime."""
        if self._deadline.expired:
            raise OutOfTime
        if self._is_large:
            gc.collect()  # the previous run has reference cycles
        run, events = prepare(), count(1)

        def check(_: float) -> None:
            if self._deadline.expired:
                raise OutOfTime
            if run.record.evictions:
                raise _Behind
            is_due = next(events) % (1 + len(run.world.jobs.records) // _JOBS_PER_EVENT) == 0
            if is_due and (False, result_of(run, self._n_unschedulable).total_wait) > limit:
                raise _Behind

        try:
            run.run(check, events_per_report=1)
        except _Behind:
            return None
        result = result_of(run, self._n_unschedulable)
        return None if run.record.evictions or result > limit else result
