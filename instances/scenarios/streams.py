"""Read a scenario's random arrivals, and vary all its streams of jobs by load and seed."""

from __future__ import annotations

import math
from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Any, Final, cast, get_args

from ...models.errors import OptionError
from ...models.inputs.scenario import (
    SECOND,
    Action,
    Arrivals,
    ArrivalType,
    Distribution,
    JobTable,
    OnEviction,
    Scenario,
)
from ...models.kubernetes.pod import Pod
from ..parsing.one_object import object_in
from ..size_limits import MAX_PODS

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..parsing.field_reader import Section

_MAX_SIGMA: Final = 10
_MAX_SECONDS: Final = 2 * 10**9


def read_arrivals(section: Section) -> Arrivals:
    """Read the section `arrivals`."""
    arrivals = Arrivals(
        kinds=tuple(map(_arrival_type, section.sections("pods"))),
        rate=section.number("rate"),
        duration=section.duration("for"),
        seed=section.integer("seed", 0),
        on_eviction=read_on_eviction(section, "drop"),
    )
    section.close()
    if not arrivals.rate > 0:
        raise section.error("rate", "must be more than 0 (pods a second)")
    if not arrivals.kinds:
        raise section.error("pods", "required")
    if not (expected := expected_pods(arrivals)) <= MAX_PODS:
        raise section.error("rate", f"would create {expected:.4g} pods; the limit is {MAX_PODS}")
    return arrivals


def _arrival_type(section: Section) -> ArrivalType:
    pod = read_template(section, {"apiVersion": "v1", "kind": "Pod", **section.mapping("pod")})
    kind = ArrivalType(
        pod,
        weight=section.number("weight", 1.0),
        runs_for=section.duration("runsFor", 0),
        distribution=cast("Distribution", section.choice("distribution", get_args(Distribution))),
        sigma=section.number("sigma", 1.0),
        size=section.integer("count", 1),
        topology_key=section.text("topologyKey", ""),
        is_gang=read_is_gang(section),
    )
    section.close()
    if kind.weight <= 0:
        raise section.error("weight", "must be more than 0")
    if not 1 <= kind.size <= MAX_PODS:
        raise section.error("count", f"must be from 1 to {MAX_PODS}, not {kind.size}")
    if section.has("distribution") and not kind.runs_for:
        raise section.error("distribution", "requires runsFor")
    if section.has("sigma") and (kind.distribution != "lognormal" or kind.sigma > _MAX_SIGMA):
        raise section.error("sigma", f"requires distribution: lognormal, and must be at most {_MAX_SIGMA}")
    if kind.size > 1:
        require_no_controller(section, pod)
    return kind


def read_is_gang(section: Section) -> bool:
    """Read whether the pods of a job start together."""
    is_gang = section.flag("gang") or not section.has("gang")
    if section.text("topologyKey", "") and not is_gang:
        raise section.error("topologyKey", "applies only to gangs; remove it or gang: false")
    return is_gang


def read_template(section: Section, raw: Mapping[str, Any]) -> Pod:
    """Read the manifest of a section's field `pod`."""
    pod = object_in(section, raw, "pod")
    if not isinstance(pod, Pod):
        raise section.error("pod", "must be a Pod")
    return pod


def require_no_controller(section: Section, pod: Pod) -> None:
    """Reject the template of jobs whose replacements and gangs the simulation manages itself."""
    if pod.metadata.controller or pod.spec.scheduling_group or pod.spec.workload_ref:
        raise section.error("pod", "must not name a controller or a group; use count and onEviction")


def read_on_eviction(section: Section, default: OnEviction) -> OnEviction:
    """Read what happens to the evicted jobs of a stream."""
    choices = (default, *(choice for choice in get_args(OnEviction) if choice != default))
    return cast("OnEviction", section.choice("onEviction", choices))


def expected_pods(action: Action) -> float:
    """Return the mean number of pods that a stream of jobs creates; 0 for other events."""
    if isinstance(action, JobTable):
        return sum(job.size for job in action.jobs) * action.sample
    if not isinstance(action, Arrivals):
        return 0
    kinds = action.kinds
    mean_size = sum(kind.weight * kind.size for kind in kinds) / sum(kind.weight for kind in kinds)
    return action.rate * (action.duration / SECOND) * mean_size


def with_load(scenario: Scenario, load: object) -> Scenario:
    """Return a scenario whose jobs arrive `load` times as fast; raise KubestowError if that is invalid."""
    if isinstance(load, bool) or not isinstance(load, int | float) or not 0 < load < math.inf:
        raise OptionError("load", f"must be a positive number, not {load!r}")
    if not any(isinstance(event.action, Arrivals | JobTable) for event in scenario.events):
        raise OptionError("load", f"scales arrivals, and {scenario.name} has none; remove it")
    events = tuple(replace(event, action=_scaled(event.action, load)) for event in scenario.events)
    if (expected := sum(expected_pods(event.action) for event in events)) > MAX_PODS:
        raise OptionError("load", f"{load} would create {expected:.4g} pods; the limit is {MAX_PODS}")
    scenario = replace(scenario, events=events)
    return until_jobs_end(scenario) if scenario.is_open_ended else scenario


def with_seed(scenario: Scenario, seed: int) -> Scenario:
    """Return a scenario with a seed, and with that seed's replicate of each table that has `jitter`."""
    events = tuple(
        replace(event, action=_jittered(event.action, f"{seed}/{event.at}"))
        if isinstance(event.action, JobTable) and event.action.jitter
        else event
        for event in scenario.events
    )
    scenario = replace(scenario, seed=seed, events=events)
    return until_jobs_end(scenario) if scenario.is_open_ended else scenario


def _jittered(table: JobTable, identity: str) -> JobTable:
    """Delay each job at random, which keeps the jobs and their load.

    Source: Tsafrir, Ouaknine and Feitelson, "Reducing performance evaluation sensitivity and variability by
    input shaking", MASCOTS 2007.
    """
    generator = Random(f"jitter/{identity}/{len(table.recorded)}/{table.speed}")
    jobs = (job._replace(at=job.at + round(generator.random() * table.jitter)) for job in table.recorded)
    return replace(table, jobs=tuple(sorted(jobs, key=lambda job: job.at)))


def repeats_a_trace(scenario: Scenario) -> bool:
    """Whether a scenario replays a table, and all its seeds have the same jobs."""
    streams = [event.action for event in scenario.events if isinstance(event.action, Arrivals | JobTable)]
    return bool(streams) and all(
        isinstance(each, JobTable) and each.sample == 1 and not each.jitter for each in streams
    )


def _scaled(action: Action, load: float) -> Action:
    if isinstance(action, Arrivals):
        action = replace(action, rate=action.rate * load)
    elif isinstance(action, JobTable):
        action = replace(action, speed=action.speed * load)
        if not action.jobs[-1].at < action.speed * _MAX_SECONDS * SECOND:
            raise OptionError("load", f"{load} would spread the jobs over more than 60 years")
    return action


def until_jobs_end(scenario: Scenario) -> Scenario:
    """Set the duration to the end of the last job if none waited, and allow for running them one by one.

    If evicted jobs are dropped, the length of the run must not depend on the scheduler, which could
    otherwise shorten their waits.
    """
    delays = scenario.delays
    overhead = delays.start + delays.cycle + (delays.optimal_interval or 5 * SECOND)  # time to react
    duration, overtime, drops = 0, 0, False
    for event in scenario.events:
        action, length = event.action, 0
        if isinstance(action, JobTable):
            length = max(action.arrival_time(job) + (job.runs_for or 0) for job in action.jobs)
            overtime += sum(
                ((job.runs_for or 0) + overhead) * (1 if job.is_gang else job.size) for job in action.jobs
            )
            drops |= action.on_eviction == "drop"
        elif isinstance(action, Arrivals):
            length = action.duration
        duration = max(duration, event.at + length + overhead)
    overtime = 0 if drops else min(2 * overtime, _MAX_SECONDS * SECOND)  # doubled for restarts
    return replace(scenario, duration=duration, overtime=overtime, is_open_ended=True)
