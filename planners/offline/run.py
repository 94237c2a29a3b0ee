"""Prepare the run of `hindsight`: the replay of the best schedule, unless another scheduler does better."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.errors import InternalError
from ...simulation.engine import Simulation
from ...simulation.job_statistics import is_measured, total_wait
from ...simulation.wait_bound import TOLERANCE, WaitBound
from ...solver.deadline import monotonic
from ...solver.schedules.search import best_schedule
from .dispatcher import Dispatcher, PlannedJob
from .jobs import MILLISECOND, known_jobs

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...models.inputs.scenario import Scenario
    from ...solver.options import SolveOptions
    from .jobs import KnownJobs

_RIVALS: Final = ("shortest-first", "easy-backfill", "greedy", "fifo")
_JOBS_PER_CHECK: Final = 5_000  # longer runs are checked less often
_COST_OF_RUNS: Final = 30
"""The replays and the rivals take about this many times as long as reading the jobs."""


class _Behind(Exception):
    """A run can no longer beat the best one."""


def hindsight_run(
    scenario: Scenario, options: SolveOptions, run_of: Callable[[str], Simulation]
) -> Simulation:
    """Return a run that has yet to start. No rival has a lower mean wait without evicting a pod."""
    start, jobs = monotonic(), known_jobs(scenario)
    seconds = max(0.95 * options.time_limit - _COST_OF_RUNS * (monotonic() - start), options.time_limit / 3)
    plan, bound = _search(jobs, replace(options, time_limit=seconds))
    prepare: Callable[[], Simulation] = partial(Simulation, scenario, partial(Dispatcher, plan))
    replay, note = prepare(), ""
    replay.run()
    best_wait = _total_wait(replay)
    for name in _RIVALS:
        if best_wait > bound and (wait := _wait_if_below(run_of(name), best_wait)) is not None:
            if best_wait - wait > TOLERANCE * jobs.n_jobs or note:
                note = (
                    f"hindsight follows {name}, which its search did not beat; a longer time limit may help"
                )
            prepare, best_wait = partial(run_of, name), wait
    if best_wait < bound:
        raise InternalError(f"hindsight: a run of {scenario.name} beats the lower bound")
    run = prepare()
    run.record.wait_bound = WaitBound(bound, best_wait, jobs.n_jobs, jobs.n_jobs - len(jobs.numbers))
    if note:
        run.record.note(note)
    if len({job.priority for job in replay.world.jobs.records if is_measured(job, 0)}) > 1:
        run.record.note("hindsight weighs all jobs equally, whatever their priority, and never preempts")
    return run


def _search(jobs: KnownJobs, options: SolveOptions) -> tuple[list[PlannedJob], int]:
    """Return the jobs in the order of their starts, and a bound on the total wait in nanoseconds."""
    if not jobs.numbers:
        return [], jobs.fixed_wait
    problem, first_pods = jobs.problem, jobs.problem.first_pods
    (starts, nodes), bound = best_schedule(problem, options, jobs.n_jobs * TOLERANCE // MILLISECOND // 2)
    plan = [
        PlannedJob(jobs.numbers[j], [jobs.node_names[n] for n in nodes[first_pods[j] : first_pods[j + 1]]])
        for j in np.lexsort((problem.durations, starts))
        if starts[j] < problem.horizon
    ]
    return plan, max(bound * MILLISECOND + jobs.fixed_wait, 0)


def _total_wait(run: Simulation) -> int:
    return sum(total_wait(job, run.world.clock.now) for job in run.world.jobs.records if is_measured(job, 0))


def _wait_if_below(run: Simulation, limit: int) -> int | None:
    """Return a run's total wait; None as soon as that reaches a limit, or a pod is evicted."""
    calls = count()

    def is_behind() -> bool:
        return bool(run.record.evictions) or _total_wait(run) >= limit

    def check(_: float) -> None:
        if next(calls) % (1 + len(run.world.jobs.records) // _JOBS_PER_CHECK) == 0 and is_behind():
            raise _Behind

    with suppress(_Behind):
        run.run(check)
    return None if is_behind() else _total_wait(run)
