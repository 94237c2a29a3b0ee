"""Read the jobs of a scenario from a run without a scheduler, or refuse it if it is outside the model.

A job that is popped at some time holds its resources for a cycle, the pods' start-up and its run time. Times
are rounded down, under which any real schedule stays feasible, so the model's bounds hold for the simulator.
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Final, NoReturn

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.index.group_names import group_name
from ...framework.plugins.base import StaticFilter
from ...framework.plugins.node_resources_fit import resource_demand
from ...framework.rules.groups import required_keys
from ...framework.workload.interfaces import CUSTOM_PLACEMENT_PLUGINS
from ...models.errors import KubestowError
from ...models.inputs.scenario import SECOND, Arrivals, JobTable, Put, pod_templates
from ...models.kubernetes.scheduling import PodGroup
from ...simulation.engine import Simulation
from ...simulation.job_runner import JobRunner
from ...simulation.shortages import depends_only_on_resources, free_capacity
from .schedules.problem import JobProblem

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.definitions.arrays import Ints
    from ...models.inputs.scenario import Scenario, TimedJob
    from ...models.kubernetes.pod import Pod
    from ...simulation.disruptions import Disruptions
    from ...simulation.job_ledger import JobRecord
    from ...simulation.world import World

MILLISECOND: Final = SECOND // 1000


@dataclass(frozen=True)
class KnownJobs:
    """The jobs that can start, as a problem.

    Attributes
    ----------
    numbers : list of int
        Their positions in the ledger of any run.
    n_jobs : int
        These, and those that can never start.
    fixed_wait : int
        What the total wait has beyond that of the problem, in nanoseconds.
    """

    problem: JobProblem
    numbers: list[int]
    node_names: tuple[str, ...]
    n_jobs: int
    fixed_wait: int


class _Idle:
    def wake(self) -> None:
        pass


class _FirstJobRunner(JobRunner):
    """Creates pods only for the first of equal jobs, whose record `first_of` has by each record's id."""

    def __init__(self, first_of: dict[int, JobRecord], world: World, disruptions: Disruptions) -> None:
        super().__init__(world, disruptions)
        self._first_of = first_of
        self._by_template: dict[tuple[int, int, str | None], JobRecord] = {}

    def _create(self, job: TimedJob, record: JobRecord, name: str) -> None:
        first = self._by_template.setdefault((id(job.pod), job.size, job.topology_key), record)
        self._first_of[id(record)] = first
        if first is record:
            super()._create(job, record, name)


def _refuse(scenario: Scenario, feature: str) -> NoReturn:
    raise KubestowError(
        f"{scenario.name}: hindsight does not model {feature}; remove that, or use another scheduler"
    )


def _unmodelled_features(scenario: Scenario) -> Iterator[str]:
    if scenario.autoscaler is not None:
        yield "an autoscaler"
    if scenario.warm_up:
        yield "a warmUp, whose jobs it could delay at no cost"
    if scenario.snapshot.quotas:
        yield "the quotas of job queues"
    pods = list(scenario.snapshot.pending_pods)
    for action in (event.action for event in scenario.events):
        if isinstance(action, Arrivals | JobTable):
            pods += pod_templates(action)
            jobs = action.kinds if isinstance(action, Arrivals) else action.jobs
            if any(job.size > 1 and not job.is_gang for job in jobs):
                yield "jobs of several pods that are no gang"
        elif isinstance(action, Put):
            yield "events that create or change objects"
        else:
            yield f"{type(action).__name__.lower()} events"
    for pod in pods:
        features = {
            "ResourceClaims, which GPU shares use too": pod.spec.resource_claims,
            "scheduling gates": pod.spec.scheduling_gates,
            "arrivals with a nodeName": pod.spec.node_name,
            "pod groups other than the gangs of arrivals": group_name(pod),
            "nominated nodes": pod.status.nominated_node_name,
        }
        yield from (f"{feature} (pod {pod.key})" for feature, is_used in features.items() if is_used)
    yield from (f"terminating pods (pod {pod.key})" for pod in scenario.snapshot.pods if pod.is_terminating)


def known_jobs(scenario: Scenario) -> KnownJobs:
    """Return a scenario's jobs; raise KubestowError if it is outside the model."""
    for feature in _unmodelled_features(scenario):
        _refuse(scenario, feature)
    first_of: dict[int, JobRecord] = {}
    run = Simulation(scenario, lambda _: _Idle(), partial(_FirstJobRunner, first_of))
    world, delays = run.world, scenario.delays
    if world.index.has_custom_plugins or CUSTOM_PLACEMENT_PLUGINS:
        _refuse(scenario, "users' plugins")
    run.run()
    kinds, records = _Kinds(world), world.jobs.records
    for job in records:
        if job.is_initial and (job.duration is not None or job.ended is not None or job.arrival):
            _refuse(scenario, f"pods that come or go without a scheduler (pod {job.name})")
    kind_of = {
        number: kinds.number_of(first_of.get(id(job), job))
        for number, job in enumerate(records)
        if not job.is_initial
    }
    cycle = 0 if delays.optimal_interval else delays.cycle  # periodic rounds take no time
    end = scenario.duration + scenario.overtime
    horizon = max(end - cycle, 0) // MILLISECOND

    def problem_of(numbers: list[int]) -> JobProblem:
        jobs = [records[number] for number in numbers]
        durations = (end if job.duration is None else cycle + delays.start + job.duration for job in jobs)
        return JobProblem(
            np.array([job.arrival // MILLISECOND for job in jobs], np.int64),
            np.array([min(duration // MILLISECOND, horizon) for duration in durations], np.int64),
            np.array([kind_of[number] for number in numbers], np.int64),
            *kinds.arrays(),
            horizon,
        )

    fits = problem_of([]).copies.sum(axis=1)
    numbers = [k for k, kind in kind_of.items() if fits[kind] and records[k].arrival + cycle <= end]
    fixed_wait = sum(cycle - records[k].arrival % MILLISECOND for k in numbers)
    fixed_wait += sum(end - records[k].arrival for k in kind_of.keys() - set(numbers))
    return KnownJobs(problem_of(numbers), numbers, kinds.cluster.node_names, len(kind_of), fixed_wait)


class _Kinds:
    """Numbers the kinds of the pending jobs."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.cluster, self._state = world.index.current()
        self._numbers: dict[tuple[int, tuple[int, ...], bytes], int] = {}  # by size, demand and domains
        self._by_class: dict[tuple[int, int, tuple[str, ...]], int] = {}

    def number_of(self, job: JobRecord) -> int:
        world, cluster = self._world, self.cluster
        pod = next(iter(job.pods.values()), None)
        if pod is None or pod.metadata.controller is not None:
            _refuse(world.scenario, f"pending pods that have a controller (pod {job.name})")
        if pod.spec.scheduler_name not in cluster.profiles or pod.spec.scheduling_gates:
            _refuse(world.scenario, f"pods of other schedulers or of job queues (pod {job.name})")
        if job.size == 1 and group_name(world.pod(pod.key) or pod):
            _refuse(world.scenario, f"pod groups other than the gangs of arrivals (pod {job.name})")
        i, keys = world.index.index_of(pod.key), topology_keys(world, pod)
        key = cluster.pods[i].cls, job.size, keys
        if key not in self._by_class:
            self._require_plain_filters(i)
            ids = cluster.group_domains(keys[0]).ids if keys else 0
            domains = np.where(framework_for(cluster, i).statically_passing(i), ids, -1).astype(np.int64)
            kind = job.size, (*(resource_demand(cluster, i) or ()), 1), domains.tobytes()
            self._by_class[key] = self._numbers.setdefault(kind, len(self._numbers))
        return self._by_class[key]

    def _require_plain_filters(self, i: int) -> None:
        cluster, framework = self.cluster, framework_for(self.cluster, i)
        if depends_only_on_resources(cluster, self._state, i):
            return
        cycle = framework.pre_filter(self._state, i)
        filters = (plugin for plugin, _ in cycle.active_filters if plugin is not framework.resources_filter)
        names = [plugin.name for plugin in filters if not isinstance(plugin, StaticFilter)]
        names += [cycle.rejected.plugin] if cycle.rejected else []
        feature = (
            "DRA devices" if self._state.claims else "rules other than resources, node labels and taints"
        )
        _refuse(
            self._world.scenario,
            f"{f'the filter {names[0]}' if names else feature} (pod {cluster.pods[i].key})",
        )

    def arrays(self) -> tuple[Ints, Ints, Ints, Ints]:
        """Return the sizes, demands, domains and capacities of a `JobProblem`."""
        capacities, n_kinds = free_capacity(self._state, None).T.clip(0), len(self._numbers)
        demands = np.array([demand for _, demand, _ in self._numbers], np.int64).reshape(
            n_kinds, capacities.shape[1]
        )
        domains = np.array([np.frombuffer(ids, np.int64) for _, _, ids in self._numbers], np.int64)
        units = np.gcd.reduce(demands, axis=0).clip(1)
        demands, capacities = demands // units, capacities // units
        needed = _binding_resources(demands, capacities)
        sizes = np.array([size for size, _, _ in self._numbers], np.int64)
        return sizes, demands[:, needed], domains.reshape(n_kinds, len(capacities)), capacities[:, needed]


def topology_keys(world: World, pod: Pod) -> tuple[str, ...]:
    """Return the node labels that the pods of a pod's gang must share."""
    name = group_name(pod) if world.gates.enabled("GenericWorkload") else None
    group = world.objects.get(PodGroup, name.key) if name else None
    return required_keys(world.index.current()[0], group.spec) if group else ()


def _binding_resources(demands: Ints, capacities: Ints) -> list[int]:
    """Omit each resource of which no pod takes a larger share of any node than it does of one other."""
    asked, offered = demands.astype(object), np.unique(capacities, axis=0).astype(object)

    def implies(r: int, other: int) -> bool:
        shares_are_larger = np.outer(asked[:, r], offered[:, other]) >= np.outer(
            asked[:, other], offered[:, r]
        )
        return bool(shares_are_larger.all() and demands[demands[:, other] > 0, r].all())

    needed = list(range(demands.shape[1]))
    for other in range(demands.shape[1]):
        if any(implies(r, other) for r in needed if r != other):
            needed.remove(other)
    return needed
