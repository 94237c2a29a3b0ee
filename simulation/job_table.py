"""The table of a run's jobs, as docs/reference/measures.md defines its columns."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.queue.clock import SECOND
from .job_statistics import completion_time, is_measured, slowdown, total_wait, whole_jobs

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from .job_ledger import JobRecord


def job_rows(jobs: Sequence[JobRecord], end: int, warm_up: int) -> Iterator[dict[str, object]]:
    """Yield a row for each job of a run that ended at a time, in the order of arrival."""
    for job in whole_jobs(jobs, end):
        is_finite = job.duration is not None
        yield {
            "job": job.name,
            "state": _state(job),
            "measured": is_measured(job, warm_up),
            "priority": job.priority,
            "pods": job.size,
            "arrivalSeconds": _seconds(job.arrival),
            "startSeconds": _seconds(job.first_placed),
            "endSeconds": _seconds(job.ended),
            "runTimeSeconds": _seconds(job.duration),
            "waitSeconds": _seconds(total_wait(job, end)),
            "completionSeconds": _seconds(completion_time(job, end) if is_finite else None),
            "slowdown": slowdown(job, end) if is_finite else None,
            "interruptions": job.interruptions,
            **{f"requests.{name}": amount for name, amount in job.requests},
            **{f"label.{key}": value for key, value in job.labels.items()},
        }


def _seconds(time: int | None) -> float | None:
    return None if time is None else time / SECOND


def _state(job: JobRecord) -> str:
    if job.ended is not None:
        return "completed" if job.is_completed else "deleted"
    if job.is_placed:
        return "running"
    return "lost" if job.n_retries and not job.pods else "pending"
