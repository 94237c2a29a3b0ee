"""Describe the jobs that were read from a table, so that a wrong unit or column shows."""

from collections import Counter
from collections.abc import Sequence
from typing import Final

from ...models.inputs.scenario import SECOND, TimedJob
from ...models.kubernetes.requests import pod_requests
from .job_fit import EmptyCluster

_UNITS: Final = (("days", 86_400), ("h", 3600), ("min", 60))


def summary_of(jobs: Sequence[TimedJob], cluster: EmptyCluster) -> str:
    """Return the number of jobs, the span of their arrivals, and the load that they offer.

    The *offered load* is the sum of requests times run times, over the cluster's capacity times that span.
    """
    n_pods, span = sum(job.size for job in jobs), jobs[-1].at - jobs[0].at
    pods = f" of {n_pods:,} pods" if n_pods > len(jobs) else ""
    mean_run_time = sum(job.runs_for or 0 for job in jobs) / len(jobs)
    text = (
        f"read {len(jobs):,} job{'s' * (len(jobs) > 1)}{pods}, arriving "
        f"{f'over {_duration(span)}' if span else 'at once'}, mean run time {_duration(mean_run_time)}"
    )
    demand = _demand(jobs, span)
    if not demand:
        return f"{text}; they request no resources, so name some in columns.requests"
    loads = ", ".join(
        f"{name} {_rounded(100 * amount / cluster.resources[name])} %"
        if cluster.resources[name]
        else f"{name} (on no node)"
        for name, amount in sorted(demand.items())
    )
    measure = "offered load as recorded" if span else "requests"
    return f"{text}; {measure}{'' if cluster.is_fixed else ', of the most nodes'}: {loads}"


def _demand(jobs: Sequence[TimedJob], span: int) -> dict[str, float]:
    """Return the mean requests over the span, or without one their sum."""
    weights: Counter[int] = Counter()
    for job in jobs:
        weights[id(job.pod)] += job.size * ((job.runs_for or 0) if span else 1)
    totals: Counter[str] = Counter()
    for key, pod in {id(job.pod): job.pod for job in jobs}.items():
        totals.update({name: amount * weights[key] for name, amount in pod_requests(pod).items() if amount})
    return {name: total / (span or 1) for name, total in totals.items()}


def _duration(nanoseconds: float) -> str:
    seconds = nanoseconds / SECOND
    unit, length = next((each for each in _UNITS if seconds >= 2 * each[1]), ("s", 1))
    return f"{_rounded(seconds / length)} {unit}"


def _rounded(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"
