"""Let jobs arrive: at random as a Poisson process, or at the times in a table.

No draw depends on the state of the cluster, so every scheduler and variant gets the same jobs.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterator
from functools import partial
from math import exp
from typing import Final

import numpy as np

from ..models.inputs.scenario import SECOND, Arrivals, ArrivalType, JobTable, OnEviction, TimedJob
from ..models.kubernetes.pod import Pod
from .agenda import NORMAL
from .job_runner import JobRunner
from .randomness import seed_sequence
from .world import World

_FORECAST_JOBS: Final = 500


class ArrivalStreams:
    """Starts the streams of a scenario, each with generators of its own."""

    def __init__(self, world: World, runner: JobRunner) -> None:
        self._world = world
        self._runner = runner
        self._identities: Counter[tuple[str | float, ...]] = Counter()

    def start(self, stream: Arrivals | JobTable) -> None:
        """Start a stream now."""
        if isinstance(stream, Arrivals):
            templates = (kind.pod.key for kind in stream.kinds)
            jobs = _random_jobs(stream, self._seeds("arrivals", stream.seed, float(stream.rate), *templates))
        else:
            jobs = _replayed_jobs(stream, self._seeds("jobs", float(stream.speed)))
            self._world.index.forecasts.append(partial(self._next_templates, stream, self._world.clock.now))
        self._schedule_next(jobs, self._world.clock.now, stream.on_eviction)

    def _next_templates(self, table: JobTable, start: int) -> Iterator[Pod]:
        """Yield the distinct templates of a table's next jobs: enough to outweigh the cost of a rebuild."""
        index = self._world.index
        first = bisect_left(table.jobs, self._world.clock.now - start, key=table.arrival_time)
        jobs = table.jobs[first : first + max(_FORECAST_JOBS, len(index))]
        # If gangs rebuild the index anyway, a larger one would only slow them down.
        if index.has_groups and any(job.size > 1 for job in jobs[: _FORECAST_JOBS // 50]):
            jobs = ()
        return self._world.as_admitted({id(job.pod): job.pod for job in jobs}.values())

    def _seeds(self, *description: str | float) -> np.random.SeedSequence:
        """Identify a stream by its content, so that adding another stream does not change it.

        The rate is part of that. The loads of a study are therefore independent, as its tests assume.
        """
        identity = (self._world.clock.now, *description)
        self._identities[identity] += 1
        return seed_sequence(self._world.scenario.seed, *identity, self._identities[identity])

    def _schedule_next(self, jobs: Iterator[TimedJob], start: int, on_eviction: OnEviction) -> None:
        if (job := next(jobs, None)) is not None:
            self._world.agenda.at(start + job.at, self._arrive, NORMAL, job, jobs, start, on_eviction)

    def _arrive(self, job: TimedJob, jobs: Iterator[TimedJob], start: int, on_eviction: OnEviction) -> None:
        self._runner.submit(job, on_eviction)
        self._schedule_next(jobs, start, on_eviction)


def _random_jobs(stream: Arrivals, seeds: np.random.SeedSequence) -> Iterator[TimedJob]:
    """Yield the jobs of a Poisson process. Changing a run time changes neither the times nor the kinds."""
    gaps, choices, run_times = map(np.random.default_rng, seeds.spawn(3))
    thresholds = np.cumsum([kind.weight for kind in stream.kinds])
    time = 0
    while (gap := gaps.exponential() / stream.rate * SECOND) <= stream.duration - time:
        time += round(gap)
        kind = stream.kinds[thresholds[:-1].searchsorted(choices.random() * thresholds[-1], "right")]
        yield TimedJob(
            time, "", kind.pod, _run_time(kind, run_times), kind.size, kind.topology_key, kind.is_gang
        )


def _run_time(kind: ArrivalType, generator: np.random.Generator) -> int | None:
    if not kind.runs_for:
        return None
    if kind.distribution == "exponential":
        return round(kind.runs_for * generator.exponential())
    if kind.distribution == "lognormal":
        return round(kind.runs_for * exp(kind.sigma * generator.normal() - kind.sigma**2 / 2))
    return kind.runs_for


def _replayed_jobs(table: JobTable, seeds: np.random.SeedSequence) -> Iterator[TimedJob]:
    is_sampled = np.random.default_rng(seeds).random(len(table.jobs)) < table.sample
    for k in np.flatnonzero(is_sampled):
        job = table.jobs[k]
        yield job._replace(at=table.arrival_time(job))
