"""Prepare the run of `hindsight`: the replay of the best schedule, unless another scheduler does better."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models.errors import InternalError
from ...models.results.wait_bound import TOLERANCE, WaitBound
from ...runtime.deadline import Deadline
from ...simulation.engine import Simulation
from ...simulation.job_statistics import is_measured
from .dispatcher import Dispatcher, PlannedJob
from .jobs import MILLISECOND, known_jobs
from .rivals import RIVALS, Contest, OutOfTime, RunResult, result_of
from .schedules.search import best_schedule

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...models.inputs.scenario import Scenario
    from ...solver.options import SolveOptions
    from .jobs import KnownJobs

_SEARCH_SHARE: Final = 0.8  # of the time; the rivals get what the search leaves
_MIN_SEARCH_SECONDS: Final = 0.01


class _Schedule(NamedTuple):
    """Jobs in the order of their starts, and a bound on any total wait in nanoseconds.

    The model lets cycles overlap, so the replay's result is expected between `planned` and `worst`.
    """

    plan: list[PlannedJob]
    bound: int
    planned: RunResult
    worst: RunResult


def hindsight_run(
    scenario: Scenario, options: SolveOptions, run_of: Callable[[str], Simulation]
) -> Simulation:
    """Return a run that has yet to start, within the time limit. Under a work limit, all rivals finish."""
    deadline = Deadline.after(inf if options.work_limit else options.time_limit)
    jobs = known_jobs(scenario)
    if not options.work_limit:
        options = replace(options, time_limit=max(_SEARCH_SHARE * deadline.remaining, _MIN_SEARCH_SECONDS))
    own = _search(jobs, options, scenario.delays.cycle)
    replay = partial(Simulation, scenario, partial(Dispatcher, own.plan))
    tolerance, n_unschedulable = TOLERANCE * jobs.n_jobs, jobs.n_jobs - len(jobs.numbers)
    expected = own.planned if scenario.delays.cycle <= MILLISECOND else own.worst
    rivals = (
        RIVALS if (own.worst.leaves_jobs_out, expected.total_wait) > (False, own.bound + tolerance) else ()
    )
    contest = Contest(deadline, n_unschedulable, int(jobs.problem.first_pods[-1]))
    followed, best, compared = "", own.worst, []
    with suppress(OutOfTime):
        for name in rivals:
            result = contest.result_below(partial(run_of, name), best)
            if result and result < best:
                is_close = not followed and result >= own.planned
                replayed = contest.result_below(replay, result) if is_close else None
                followed, best = ("", replayed) if replayed else (name, result)
            compared.append(name)
    run = run_of(followed) if followed else replay()
    if own.planned.leaves_jobs_out and not scenario.is_open_ended:
        run.record.note(
            "the run ends before hindsight's own schedule has started all jobs; set a longer duration"
        )
    if followed and abs(own.planned.total_wait - best.total_wait) > tolerance:
        run.record.note(f"hindsight follows {followed}, which its search did not beat")
    if omitted := rivals[len(compared) :]:
        run.record.note(
            f"hindsight was compared with {', '.join(compared) or 'no other scheduler'}; "
            f"its time limit left out {', '.join(omitted)}, which may do better"
        )
    run.on_end = partial(
        _record_bound, WaitBound(own.bound, False, jobs.n_jobs, n_unschedulable, tuple(compared))
    )
    return run


def _record_bound(bound: WaitBound, run: Simulation) -> None:
    """Judge the finished run, since only its own waits can prove it optimal."""
    result = result_of(run, bound.n_unschedulable)
    if result.total_wait < bound.lower_bound:
        raise InternalError(f"hindsight: a run of {run.scenario.name} beats the lower bound")
    is_proven = result <= (False, bound.lower_bound + TOLERANCE * bound.n_jobs)
    run.record.wait_bound = bound._replace(is_proven=is_proven)
    if len({job.priority for job in run.world.jobs.records if is_measured(job, 0)}) > 1:
        run.record.note("hindsight weighs all jobs equally, whatever their priority, and never preempts")


def _search(jobs: KnownJobs, options: SolveOptions, cycle: int) -> _Schedule:
    if not jobs.numbers:
        result = RunResult(False, jobs.fixed_wait)
        return _Schedule([], jobs.fixed_wait, result, result)
    problem, first_pods = jobs.problem, jobs.problem.first_pods
    (starts, nodes), bound = best_schedule(problem, options, jobs.n_jobs * TOLERANCE // MILLISECOND // 2)
    plan = [
        PlannedJob(jobs.numbers[j], [jobs.node_names[n] for n in nodes[first_pods[j] : first_pods[j + 1]]])
        for j in np.lexsort((problem.durations, starts))
        if starts[j] < problem.horizon
    ]
    wait = problem.total_wait(starts) * MILLISECOND + jobs.fixed_wait
    delay = (len(starts) + 1) * (cycle + MILLISECOND)  # each earlier job adds at most a cycle and a rounding
    return _Schedule(
        plan,
        max(bound * MILLISECOND + jobs.fixed_wait, 0),
        RunResult(len(plan) < len(starts), wait),
        RunResult(int(starts.max()) + delay // MILLISECOND >= problem.horizon, wait + len(starts) * delay),
    )
