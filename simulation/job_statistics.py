"""Summarise the jobs of a run (docs/reference/measures.md).

The statistics cover the jobs that arrived unbound after the warm-up, which are the same for all schedulers.
A job that has not ended counts with the lowest value that it can still reach, so that no scheduler gains by
leaving it pending or by evicting it.

Source of the bounded slowdown: Feitelson et al., "Theory and Practice in Parallel Job Scheduling" (1997).
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from math import ceil
from statistics import fmean
from typing import Any, Final

from ..models.inputs.scenario import SECOND
from .job_ledger import JobRecord
from .world import World

_SLOWDOWN_BOUND: Final = 10 * SECOND
"""Shorter jobs count as this long, since their slowdown would dominate the mean."""

_PERCENTILES: Final = {"p50": 50, "p90": 90, "p95": 95, "p99": 99, "max": 100}


def job_statistics(world: World) -> dict[str, Any]:
    """Return the statistics of all jobs, and of those with each priority and value of a `groupBy` label."""
    world.usage.advance()
    scenario, usage, jobs = world.scenario, world.usage, world.jobs.records
    requested = sorted({name for requests in {job.requests for job in jobs} for name, _ in requests})
    resources = [name for name in requested if usage.capacity_time[name]]
    groups: dict[str, list[JobRecord]] = {}
    if len({job.priority for job in jobs}) > 1:
        for job in sorted(jobs, key=lambda job: -job.priority):
            groups.setdefault(f"priority={job.priority}", []).append(job)
    for label in scenario.group_by:
        for job in sorted(jobs, key=lambda job: job.labels.get(label, "")):
            groups.setdefault(f"{_label_name(label)}={job.labels.get(label, '')}", []).append(job)
    return {
        **_statistics(world, jobs, resources),
        "allocation": _shares(world, usage.allocated_time, resources),
        "fragmentation": _shares(world, usage.fragmented_time, resources),
        "groups": {name: _statistics(world, members, resources) for name, members in groups.items()},
    }


def _label_name(label: str) -> str:
    return "label.priority" if label == "priority" else label


def _statistics(world: World, jobs: Sequence[JobRecord], resources: Sequence[str]) -> dict[str, Any]:
    now, warm_up = world.clock.now, world.scenario.warm_up
    useful_time: Counter[str] = Counter()
    for job in jobs:
        is_running = job.is_placed and job.ended is None
        useful = job.useful + (max(0, now - max(job.since, warm_up)) if is_running else 0)
        for name, amount in job.requests:
            useful_time[name] += amount * job.size * useful
    jobs = whole_jobs(jobs, now)
    arrived = [job for job in jobs if is_measured(job, warm_up)]
    finite = [job for job in arrived if job.duration is not None]
    makespan = max((_earliest_end(job, now) for job in finite), default=0) - (
        finite[0].arrival if finite else 0
    )
    # Earlier jobs have no part in the distributions, but what happens to them counts.
    downtime = sum(
        job.wait_after_warm_up + (now - max(job.since, warm_up) if _is_waiting(job) else 0)
        for job in jobs
        if not is_measured(job, warm_up)
    )
    return {
        "arrived": len(arrived),
        "scheduled": sum(job.is_placed for job in arrived),
        "completed": sum(job.is_completed for job in arrived),
        "pending": sum(map(_is_waiting, jobs)),
        "interruptions": sum(job.interruptions for job in jobs),
        "waitSeconds": _distribution([total_wait(job, now) / SECOND for job in arrived]),
        "completionSeconds": _distribution([completion_time(job, now) / SECOND for job in finite]),
        "slowdown": _distribution([slowdown(job, now) for job in finite]),
        "makespanSeconds": round(makespan / SECOND, 3) if finite else None,
        "downtimeSeconds": round(downtime / SECOND, 3),
        "lostWorkSeconds": round(sum(job.lost for job in jobs) / SECOND, 3),
        "utilisation": _shares(world, useful_time, resources),
    }


def whole_jobs(records: Sequence[JobRecord], now: int) -> list[JobRecord]:
    """Return one record for each job. One that is no gang has the state and times of its last task."""
    jobs: dict[JobRecord, list[JobRecord]] = {}
    for record in records:
        jobs.setdefault(record.first_task or record, []).append(record)
    return [_merged(tasks, now) if tasks[1:] else tasks[0] for tasks in jobs.values()]


def _merged(tasks: Sequence[JobRecord], now: int) -> JobRecord:
    last = max(tasks, key=lambda task: (_is_waiting(task), not task.is_completed, _earliest_end(task, now)))
    starts = [task.first_placed for task in tasks if task.first_placed is not None]
    return replace(
        last,
        size=len(tasks),
        wait=last.wait + max(total_wait(task, now) for task in tasks) - total_wait(last, now),
        first_placed=max(starts) if len(starts) == len(tasks) else None,
        interruptions=sum(task.interruptions for task in tasks),
        lost=sum(task.lost for task in tasks),
    )


def _is_waiting(job: JobRecord) -> bool:
    return not job.is_placed and job.ended is None


def is_measured(job: JobRecord, warm_up: int) -> bool:
    """Whether a job's times count in the distributions."""
    return not job.is_initial and job.arrival >= warm_up


def completion_time(job: JobRecord, now: int) -> int:
    """Return the time from a job's arrival to its end, or a lower bound."""
    return _earliest_end(job, now) - job.arrival


def slowdown(job: JobRecord, now: int) -> float:
    """Return a job's bounded slowdown."""
    return max(1.0, completion_time(job, now) / max(job.duration or 0, _SLOWDOWN_BOUND))


def total_wait(job: JobRecord, now: int) -> int:
    """Return the time in which a job has lacked a bound pod."""
    return job.wait + (now - job.since if _is_waiting(job) else 0)


def _earliest_end(job: JobRecord, now: int) -> int:
    """Return when a job completed, or else when it would if it ran on, or from now on."""
    remaining = job.remaining or 0
    if job.ended is not None:
        return job.ended + remaining
    return now + remaining if job.running_since is None else max(now, job.running_since + remaining)


def _distribution(values: list[float]) -> dict[str, float | None]:
    """Return the mean, and percentiles by the nearest-rank method."""
    if not values:
        return dict.fromkeys(("mean", *_PERCENTILES))
    values.sort()
    ranks = {name: ceil(percent * len(values) / 100) for name, percent in _PERCENTILES.items()}
    return {"mean": round(fmean(values), 3), **{name: round(values[k - 1], 3) for name, k in ranks.items()}}


def _shares(world: World, integrals: Counter[str], resources: Sequence[str]) -> dict[str, float]:
    return {name: round(integrals[name] / world.usage.capacity_time[name], 6) for name in resources}
