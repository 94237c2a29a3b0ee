"""The index behind a `RoundView`: that of its snapshot, or the live one of a simulation, which costs less."""

from __future__ import annotations

from abc import ABC, abstractmethod
from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import cached_property
from math import inf
from operator import itemgetter
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple
from weakref import WeakKeyDictionary

import numpy as np

from ...framework.build import build_cluster
from ...framework.cycle.runtime import framework_for
from ...framework.index.group_names import group_name
from ...framework.index.queue_order import queue_position
from ...framework.queue.clock import SECOND
from ...framework.rules.composites import tree_of
from ...framework.rules.groups import group_of
from ...framework.state.state import State
from ...models.kubernetes.annotations import RUNS_FOR
from . import job_fit
from .device_views import device_requests
from .views import JobView, PodView

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from numpy.typing import NDArray

    from ...framework.index.cluster import Cluster
    from ...framework.queue.queued_pod import QueuedPod
    from ...models.kubernetes.pod import Pod
    from ...models.snapshot import Snapshot
    from ...simulation.job_kinds import JobKind, JobKinds
    from ...simulation.live_round import LiveRound

_Age = tuple[int, datetime, int]


class _LiveJob(NamedTuple):
    age: _Age
    view: JobView
    kind: JobKind
    items: Sequence[QueuedPod]
    first_pod: Pod
    pods: Sequence[tuple[_Age, PodView]]


@dataclass
class _Cache:
    """What the rounds on one index share. `run_times` has a pod's version, its run time and its start."""

    nodes: dict[int, dict[str, object]] = field(default_factory=dict)
    run_times: dict[int, tuple[Pod, float, float]] = field(default_factory=dict)
    jobs: dict[QueuedPod, _LiveJob] = field(default_factory=dict)


_CACHES: WeakKeyDictionary[JobKinds, _Cache] = WeakKeyDictionary()


class RoundIndex(ABC):
    """The `cluster` of a round, and the `state` with the decisions so far."""

    def __init__(self, cluster: Cluster, state: State, now: datetime, cache: _Cache) -> None:
        self.cluster = cluster
        self.state = state
        self._now = (now - cluster.snapshot.now).total_seconds()
        self._cache = cache
        self._pods: dict[int, PodView] = {}

    @abstractmethod
    def index_of(self, key: str) -> int:
        """Return a pod's index."""

    @abstractmethod
    def is_pending(self, key: str) -> bool:
        """Whether a pod is to be scheduled in this round."""

    @abstractmethod
    def queue(self) -> tuple[PodView, ...]:
        """Return the pending pods in greedy's order."""

    @abstractmethod
    def pending(self) -> tuple[PodView, ...]:
        """Return the pending pods by priority and age."""

    @abstractmethod
    def jobs(self) -> tuple[JobView, ...]:
        """Return the pending jobs by priority and age."""

    @abstractmethod
    def unit(self, job: JobView) -> job_fit.Unit:
        """Return a job's pod or group."""

    def shape(self, job: JobView) -> Hashable:
        """Return a value that two jobs share only if they fit in the same states."""
        return job_fit.shape_of(self.cluster, self.unit(job))

    def lacks_resources(self, job: JobView) -> bool:
        """Whether a quick count shows that a job does not fit."""
        return False

    def first_fit(self, job: JobView) -> job_fit.Future | None:
        """Return when a job first fits if no other pod starts; None if it never does."""
        return job_fit.first_future(self.state, self._seconds_left(), lambda state: self._fits(job, state))

    def _fits(self, job: JobView, state: State) -> bool:
        return bool(job_fit.place(self.unit(job), [state.copy()]))

    def pods_on(self, n: int) -> tuple[PodView, ...]:
        """Return a node's running pods in input order, and then those bound to it."""
        return tuple(map(self.pod, self.state.pods_on(n)))

    def feasible(self, i: int) -> list[int]:
        """Return the nodes that pass every filter for a pod."""
        nodes: list[int] = framework_for(self.cluster, i).bindable(self.state, i).tolist()
        return nodes

    def pod(self, i: int) -> PodView:
        """Return the view of a pod, which is the same object throughout a round."""
        if i not in self._pods:
            self._pods[i] = self._new_pod(i)
        return self._pods[i]

    def _new_pod(self, i: int) -> PodView:
        cluster, info = self.cluster, self.cluster.pods[i]
        group = group_name(info.pod) if cluster.gates.enabled("GenericWorkload") else None
        amounts = info.usage if info.pod.spec.node_name else info.request
        _, seconds, start = self._run_time(i)
        return PodView(
            key=info.key,
            priority=info.priority,
            labels=MappingProxyType(info.labels),
            requests=MappingProxyType(dict(zip(cluster.resources, amounts, strict=True))),
            group=None if group is None else group.key,
            manifest=info.pod,
            device_requests=device_requests(cluster, i),
            seconds_left=max(round(seconds + min(start - self._now, 0), 6), 0.0),
        )

    def _run_time(self, i: int) -> tuple[Pod, float, float]:
        pod, cached = self.cluster.pods[i].pod, self._cache.run_times.get(i)
        if cached is None or cached[0] is not pod:
            text, started = pod.metadata.annotations.get(RUNS_FOR, ""), pod.status.start_time
            seconds = 0.0 if pod.is_terminating else int(text) / SECOND if text.isdecimal() else inf
            start = (started - self.cluster.snapshot.now).total_seconds() if started else inf
            cached = self._cache.run_times[i] = pod, seconds, start
        return cached

    def _seconds_left(self) -> NDArray[np.float64]:
        """Return how long each pod has yet to run; infinite if it has no node or no run time."""
        on_nodes, now = np.flatnonzero(self.state.node_of >= 0), self._now
        times = map(self._run_time, on_nodes.tolist())
        left = np.full(len(self.state.node_of), inf)
        left[on_nodes] = [seconds + (start - now) if start < now else seconds for _, seconds, start in times]
        return left.round(6).clip(0)

    def node_fields(self, n: int) -> dict[str, object]:
        """Return the constant fields of a `NodeView`."""
        if n not in self._cache.nodes:
            cluster = self.cluster
            allocatable = dict(zip(cluster.resources, cluster.allocatable[:, n].tolist(), strict=True))
            self._cache.nodes[n] = {
                "name": cluster.node_names[n],
                "labels": MappingProxyType(cluster.nodes[n].metadata.labels),
                "allocatable": MappingProxyType(allocatable | {"pods": int(cluster.allowed_pods[n])}),
            }
        return self._cache.nodes[n]


def round_index(snapshot: Snapshot, live: LiveRound | None) -> RoundIndex:
    """Return the index of a snapshot, given the simulated round that it shows, if any."""
    return _LiveIndex(live, snapshot.now) if live else _SnapshotIndex(snapshot)


def _job_view(key: str, pods: Sequence[PodView]) -> JobView:
    return JobView(key, pods[0].priority, max(pod.seconds_left for pod in pods), tuple(pods))


class _SnapshotIndex(RoundIndex):
    """A new index of a snapshot."""

    def __init__(self, snapshot: Snapshot) -> None:
        cluster = build_cluster(replace(snapshot, ignores_custom_tiers=True))
        super().__init__(cluster, State.initial(cluster), snapshot.now, _Cache())
        self._pending = {cluster.pods[i].key for i in cluster.pending}

    def index_of(self, key: str) -> int:
        return self.cluster.pod_index[key]

    def is_pending(self, key: str) -> bool:
        return key in self._pending

    def queue(self) -> tuple[PodView, ...]:
        return tuple(
            map(self.pod, sorted(self.cluster.pending, key=lambda i: queue_position(self.cluster.pods[i])))
        )

    def pending(self) -> tuple[PodView, ...]:
        pods = self.cluster.pods
        return tuple(
            map(self.pod, sorted(self.cluster.pending, key=lambda i: (-pods[i].priority, pods[i].created, i)))
        )

    def jobs(self) -> tuple[JobView, ...]:
        members: dict[tuple[str, int], list[PodView]] = {}
        for pod in self.pending():
            unit = self._unit_of(pod)
            members.setdefault((pod.key, -1) if isinstance(unit, int) else (unit.key, unit.index), []).append(
                pod
            )
        return tuple(_job_view(key, pods) for (key, _), pods in members.items())

    def unit(self, job: JobView) -> job_fit.Unit:
        return self._unit_of(job.pods[0])

    def _unit_of(self, pod: PodView) -> job_fit.Unit:
        group = group_of(self.cluster, i := self.index_of(pod.key))
        return i if group is None else tree_of(self.cluster, group) or group


class _LiveIndex(RoundIndex):
    """A simulation's index, until its round ends. The views of unchanged jobs are kept between rounds."""

    def __init__(self, live: LiveRound, now: datetime) -> None:
        cache = _CACHES.setdefault(live.kinds, _Cache())
        super().__init__(live.cluster, live.state.copy(), now, cache)
        self._live = live
        self._feasible: dict[int, tuple[int, list[int]]] = {}  # by class, with the version of the state
        self._jobs: dict[QueuedPod, _LiveJob] = {}
        for items, kind in live.jobs:
            job = cache.jobs.get(items[0])
            if job is None or job.items is not items or job.first_pod is not items[0].pod:
                job = self._new_job(items, kind)
            self._jobs[items[0]] = job
        cache.jobs = self._jobs
        self._job_of = {item.key: job for job in self._jobs.values() for item in job.items}

    def _new_job(self, items: Sequence[QueuedPod], kind: JobKind) -> _LiveJob:
        position_of = self._live.effects.world.objects.position_of
        infos = (self.cluster.pods[self.index_of(item.key)] for item in items)
        pods = sorted(((-i.priority, i.created, position_of(i.key)), self._new_pod(i.index)) for i in infos)
        age, first = pods[0]
        return _LiveJob(
            age,
            _job_view(first.group or first.key, [pod for _, pod in pods]),
            kind,
            items,
            items[0].pod,
            pods,
        )

    def index_of(self, key: str) -> int:
        return self._live.index.index_of(key)

    def is_pending(self, key: str) -> bool:
        return key in self._job_of

    def queue(self) -> tuple[PodView, ...]:
        return tuple([pod for job in self._jobs.values() for pod in job.view.pods])

    def pending(self) -> tuple[PodView, ...]:
        pods = [pair for job in self._by_age for pair in job.pods]
        return tuple([pod for _, pod in sorted(pods, key=itemgetter(0))])

    def jobs(self) -> tuple[JobView, ...]:
        return tuple([job.view for job in self._by_age])

    @cached_property
    def _by_age(self) -> list[_LiveJob]:
        return sorted(self._jobs.values(), key=itemgetter(0))

    def unit(self, job: JobView) -> job_fit.Unit:
        key = job.pods[0].key
        return self._live.kinds.group(self._job_of[key].items) or self.index_of(key)

    def shape(self, job: JobView) -> JobKind:
        return self._job_of[job.pods[0].key].kind

    def lacks_resources(self, job: JobView) -> bool:
        return not self._fits(job, self.state)

    def _fits(self, job: JobView, state: State) -> bool:
        return self._live.kinds.n_fitting(state, self.shape(job)) > 0

    def pods_on(self, n: int) -> tuple[PodView, ...]:
        position_of = self._live.effects.world.objects.position_of
        return tuple(
            sorted(super().pods_on(n), key=lambda p: inf if self.is_pending(p.key) else position_of(p.key))
        )

    def feasible(self, i: int) -> list[int]:
        info = self.cluster.pods[i]
        version, nodes = self._feasible.get(info.cls, (-1, []))
        if version != self.state.version:
            demand = self._job_of[info.key].kind.demand
            nodes = self._live.kinds.shortages.n_fitting_by_node(self.state, demand).nonzero()[0].tolist()
            self._feasible[info.cls] = self.state.version, nodes
        return nodes

    def pod(self, i: int) -> PodView:
        key = self.cluster.pods[i].key
        job = self._job_of.get(key)
        return next(pod for pod in job.view.pods if pod.key == key) if job else super().pod(i)
