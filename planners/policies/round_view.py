"""The view of a round that a Python scheduler works on (docs/schedulers.md)."""

from __future__ import annotations

from functools import cached_property
from math import inf
from types import MappingProxyType
from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.preemption import preempt
from ...framework.cycle.runtime import framework_for
from ...framework.definitions.default_plugins import POST_FILTER
from ...framework.definitions.names import DEFAULT_PREEMPTION
from ...models.errors import KubestowError
from ...models.extensions import ACTIVE
from ...models.inputs.placements import Decisions
from . import job_fit
from .device_views import devices, devices_after
from .round_index import RoundIndex, round_index
from .views import JobView, NodeView, PodView

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.snapshot import Snapshot
    from ...simulation.live_round import LiveRound
    from .device_views import DeviceView


class _CurrentNode(NodeView):
    """Reads the fields that decisions change on demand."""

    _index: Callable[[], RoundIndex]

    def __getattr__(self, name: str) -> object:
        if name not in ("free", "pods"):
            raise AttributeError(f"'NodeView' object has no attribute {name!r}")
        index = self._index()
        state, n = index.state, index.cluster.node_index[self.name]
        if name == "pods":
            self.pods = index.pods_on(n)
            return self.pods
        used = dict(zip(index.cluster.resources, state.requested[:, n].tolist(), strict=True))
        used["pods"] = state.pod_count.item(n)
        self.free = MappingProxyType(
            {key: amount - used.get(key, 0) for key, amount in self.allocatable.items()}
        )
        return self.free

    @property
    def devices(self) -> tuple[DeviceView, ...]:
        index = self._index()
        return devices(index.state, index.cluster.node_index[self.name])


_CurrentNode.__qualname__ = "NodeView"  # for `repr`


class RoundView:
    """The view of a snapshot. `api.round_view` also loads other instances."""

    def __init__(self, instance: Snapshot) -> None:
        self._snapshot = instance
        self._is_live = (live := self._live_round()) is not None
        self._current = round_index(instance, live)
        self._nodes: dict[int, NodeView] = {}
        self._placements: dict[str, str | None] = {}
        self._wake_after: float | None = None
        self._reservation: job_fit.Future | None = None
        self._reserved_job: JobView | None = None
        self._rejected: set[Hashable] = set()  # the shapes of the jobs that do not fit at present

    def _live_round(self) -> LiveRound | None:
        return None if ACTIVE else getattr(self._snapshot, "live_round", None)

    def _index(self) -> RoundIndex:
        """Return the index. A view that outlives its simulated round gets one of its own."""
        if self._is_live and self._live_round() is None:
            self._current = index = round_index(self._snapshot, None)
            self._is_live, self._reservation = False, None
            for key, node in self._placements.items():
                if node is None:
                    index.state.remove(index.index_of(key))
                else:
                    index.state.place(index.index_of(key), index.cluster.node_index[node])
        return self._current

    @cached_property
    def nodes(self) -> tuple[NodeView, ...]:
        """The nodes, in input order."""
        return tuple(self._node_views(range(len(self._snapshot.nodes))))

    @cached_property
    def pending(self) -> tuple[PodView, ...]:
        """The pods to schedule, highest priority first, then oldest first."""
        return self._current.pending()

    @cached_property
    def queue(self) -> tuple[PodView, ...]:
        """The same pods in greedy's order.

        It differs only in a simulation, in which each failed attempt moves a pod behind the others of its
        priority, and behind all others while it backs off.
        """
        return self._current.queue()

    @property
    def placements(self) -> dict[str, str | None]:
        """The decisions so far, which a scheduler returns: the node of each bound pod, None for a victim."""
        decisions = Decisions(self._placements)
        decisions.wake_after = self._wake_after
        return decisions

    @cached_property
    def jobs(self) -> tuple[JobView, ...]:
        """The pods of `pending` as jobs, in the same order."""
        return self._current.jobs()

    def start(self, job: JobView) -> bool:
        """Bind a job to the fullest feasible nodes, and return whether it fits.

        A group gets its minimum size and required topology, or no binding.
        """
        index = self._unstarted(job)
        states = [index.state]
        if self._reservation and self._reserved_job is job:
            self._reservation = None
        if self._reservation and job.seconds_left > self._reservation.seconds:
            states.append(self._reservation.state)
        if (shape := (index.shape(job), len(states))) in self._rejected:
            return False
        if index.lacks_resources(job) or not (nodes := job_fit.place(index.unit(job), states)):
            self._rejected.add(shape)
            return False
        for i, n in nodes.items():
            self._placements[index.cluster.pods[i].key] = index.cluster.node_names[n]
            self._refresh(n)
        return True

    def fits_eventually(self, job: JobView) -> bool:
        """Return whether a job fits once all pods with a run time have ended."""
        return self._unstarted(job).first_fit(job) is not None

    def reserve(self, job: JobView) -> float | None:
        """Hold capacity for a job from the time at which it first fits; return the seconds until then.

        `start` then gives that capacity only to jobs that end in time; `bind` ignores it. It replaces any
        earlier reservation. The result is None if the job never fits.
        """
        index = self._unstarted(job)
        self._reservation, self._reserved_job = index.first_fit(job), job
        self._rejected.clear()
        if self._reservation is None:
            return None
        # Ranking by today's state leaves the nodes that are free now to other jobs.
        job_fit.place(index.unit(job), [self._reservation.state], ranked_in=index.state)
        return self._reservation.seconds

    def _unstarted(self, job: JobView) -> RoundIndex:
        index = self._index()
        for pod in job.pods:
            self._require_unbound(pod)
        return index

    def wake_after(self, seconds: float) -> None:
        """Ask a simulation for another round after some time, even if nothing changes until then.

        The earliest request counts. It is part of `placements`, and lasts until the next round.
        """
        if (
            isinstance(seconds, bool)
            or not isinstance(seconds, int | float | np.number)
            or not 0 < seconds < inf
        ):
            raise KubestowError(f"wake_after: must be a positive number of seconds, not {seconds!r}")
        self._wake_after = min(float(seconds), self._wake_after or inf)

    def feasible(self, pod: PodView) -> list[NodeView]:
        """Return the nodes that pass every filter for an unbound pod, given the decisions so far.

        The rules of a whole pod group, its minimum size and its topology, are left to `start` or to you.
        """
        return self._node_views(self._index().feasible(self._unbound(pod)))

    def devices_after(self, pod: PodView, node: NodeView) -> tuple[DeviceView, ...] | None:
        """Return a node's devices as `bind` would leave them; None if the pod's claims do not fit there."""
        return devices_after(self._state, self._unbound(pod), self._cluster.node_index[node.name])

    def bind(self, pod: PodView, node: NodeView) -> None:
        """Place a pending pod; raise KubestowError, with the filter's reason, if the node is not feasible."""
        i, n = self._unbound(pod), self._cluster.node_index[node.name]
        framework = framework_for(self._cluster, i)
        status = framework.filter_node(self._state, i, n)
        if not status.ok:
            raise KubestowError(f"{pod.key} cannot be bound to {node.name}: {status.message}")
        self._state.place(i, n, framework.reserve(self._state, i, n))
        self._placements[pod.key] = node.name
        self._refresh(n)

    def unbind(self, pod: PodView) -> None:
        """Undo the latest `bind` that is not yet undone, which must be of this pod."""
        node = self._placements.get(pod.key)
        if node is None or next(reversed(self._placements)) != pod.key:
            raise KubestowError(f"{pod.key} is not the latest binding; unbind pods in reverse order")
        i = self._index().index_of(pod.key)
        del self._placements[pod.key]
        self._state.take_back(i)
        if self._reservation and self._reservation.state.node_of[i] >= 0:
            self._reservation.state.remove(i)
        self._refresh(self._cluster.node_index[node])

    def evict(self, pod: PodView) -> None:
        """Evict a running pod; a pod of higher priority must then be bound to its node."""
        i = self._index().index_of(pod.key)
        n = int(self._state.node_of[i])
        if n < 0 or self._current.is_pending(pod.key):
            raise KubestowError(f"{pod.key} is not running, so it cannot be evicted")
        self._state.remove(i)
        self._placements[pod.key] = None
        self._refresh(n)

    def preempt(self, pod: PodView) -> NodeView | None:
        """Evict the victims that kube-scheduler would choose for a pod without a feasible node, and bind it.

        Return its node, or None if preemption does not help. Your earlier victims count against the PDBs. A
        node is passed over if a pod that you have bound would be a victim there.
        """
        i, index = self._unbound(pod), self._index()
        if index.feasible(i):
            raise KubestowError(f"{pod.key} has a feasible node, so it cannot preempt; bind it")
        framework = framework_for(index.cluster, i)
        if DEFAULT_PREEMPTION not in framework.profile.points[POST_FILTER]:
            return None
        earlier = [index.index_of(key) for key, node in self._placements.items() if node is None]
        pdb_tracker = PdbTracker(index.cluster)
        pdb_tracker.charge(earlier)
        pdb_tracker.count_evictions(earlier)
        rejections, skipped = framework.filter_all(index.state, i), list[int]()
        while best := preempt(framework, index.state, i, rejections, pdb_tracker, skipped).best:
            victims = [index.pod(victim) for victim in best.victims]
            if any(victim.key in self._placements for victim in victims):
                skipped.append(best.node)
                continue
            for victim in victims:
                self.evict(victim)
            [node] = self._node_views([best.node])
            self.bind(pod, node)
            return node
        return None

    def _unbound(self, pod: PodView) -> int:
        self._require_unbound(pod)
        return self._index().index_of(pod.key)

    def _require_unbound(self, pod: PodView) -> None:
        if pod.key in self._placements or not self._current.is_pending(pod.key):
            raise KubestowError(f"{pod.key} is not pending")

    @property
    def _cluster(self) -> Cluster:
        return self._index().cluster

    @property
    def _state(self) -> State:
        return self._index().state

    def _node_views(self, numbers: Sequence[int]) -> list[NodeView]:
        nodes, index, fields = self._nodes, self._index, self._index().node_fields
        for n in numbers:
            if n not in nodes:
                nodes[n] = node = object.__new__(_CurrentNode)
                node.__dict__ = {**fields(n), "_index": index}
        return [nodes[n] for n in numbers]

    def _refresh(self, n: int) -> None:
        self._rejected.clear()
        for name in ("free", "pods") if n in self._nodes else ():
            vars(self._nodes[n]).pop(name, None)
