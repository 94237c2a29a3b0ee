"""Prepare the run of `hindsight`: the replay of the best schedule, unless another scheduler does better."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import count
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models.errors import InternalError
from ...models.results.wait_bound import TOLERANCE, WaitBound
from ...simulation.engine import Simulation
from ...simulation.job_statistics import is_measured, total_wait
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


class _Result(NamedTuple):
    """Lower is better. A run that ends early must not win by the waits that it cuts short."""

    leaves_jobs_out: bool
    total_wait: int


class _Behind(Exception):
    """A run can no longer beat the best one."""


def hindsight_run(
    scenario: Scenario, options: SolveOptions, run_of: Callable[[str], Simulation]
) -> Simulation:
    """Return a run that has yet to start. No rival has a better `_Result` without evicting a pod."""
    start, jobs = monotonic(), known_jobs(scenario)
    seconds = max(0.95 * options.time_limit - _COST_OF_RUNS * (monotonic() - start), options.time_limit / 3)
    plan, bound = _search(jobs, replace(options, time_limit=seconds))
    prepare: Callable[[], Simulation] = partial(Simulation, scenario, partial(Dispatcher, plan))
    replay, n_unschedulable = prepare(), jobs.n_jobs - len(jobs.numbers)

    def result_of(run: Simulation) -> _Result:
        return _Result(run.world.jobs.n_queued > n_unschedulable, _total_wait(run))

    replay.run()
    own = best = result_of(replay)
    followed = ""
    for name in _RIVALS if own > (False, bound) else ():
        rival = run_of(name)
        if _stays_below(rival, inf if best.leaves_jobs_out else best.total_wait) and result_of(rival) < best:
            prepare, best, followed = partial(run_of, name), result_of(rival), name
    if best.total_wait < bound:
        raise InternalError(f"hindsight: a run of {scenario.name} beats the lower bound")
    run = prepare()
    is_proven = not best.leaves_jobs_out and best.total_wait - bound <= TOLERANCE * jobs.n_jobs
    run.record.wait_bound = WaitBound(bound, is_proven, jobs.n_jobs, n_unschedulable)
    if own.leaves_jobs_out and not scenario.is_open_ended:
        run.record.note(
            "the run ends before hindsight's own schedule has started all jobs; set a longer duration"
        )
    if followed and abs(own.total_wait - best.total_wait) > TOLERANCE * jobs.n_jobs:
        run.record.note(f"hindsight follows {followed}, which its search did not beat")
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


def _stays_below(run: Simulation, limit: float) -> bool:
    """Run until a pod is evicted or the total wait reaches a limit; return whether neither happens."""
    calls = count()

    def is_behind() -> bool:
        return bool(run.record.evictions) or _total_wait(run) >= limit

    def check(_: float) -> None:
        if next(calls) % (1 + len(run.world.jobs.records) // _JOBS_PER_CHECK) == 0 and is_behind():
            raise _Behind

    with suppress(_Behind):
        run.run(check)
    return not is_behind()
