"""The view of a round that a Python scheduler works on (docs/schedulers.md)."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from math import inf
from types import MappingProxyType
from typing import TYPE_CHECKING

import numpy as np

from ...framework.build import build_cluster
from ...framework.cycle.runtime import framework_for
from ...framework.index.queue_order import queue_position
from ...framework.rules.composites import tree_of
from ...framework.rules.groups import group_of
from ...framework.state.state import State
from ...models.errors import KubestowError
from ...models.inputs.placements import Decisions
from . import job_fit
from .device_views import device_requests, devices, devices_after

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Mapping

    from ...models.kubernetes.pod import Pod
    from ...models.snapshot import Snapshot
    from .device_views import DeviceRequestView, DeviceView


@dataclass(frozen=True, eq=False)
class PodView:
    """A pod of a `RoundView`.

    Attributes
    ----------
    key : str
        `namespace/name`.
    requests : mapping
        An integer for every resource of the cluster: millicores for `cpu`, bytes for `memory` and storage,
        and units for others. Includes init containers and overhead, as kube-scheduler counts them.
    group : str or None
        `namespace/name` of its pod group.
    manifest : Pod
        The whole Kubernetes object.
    device_requests : tuple of DeviceRequestView
        The requests of its ResourceClaims.
    seconds_left : float
        The run time that it has left in a simulation; infinite if it has none.
    """

    key: str
    priority: int
    labels: Mapping[str, str]
    requests: Mapping[str, int]
    group: str | None
    manifest: Pod = field(repr=False)
    device_requests: tuple[DeviceRequestView, ...] = ()
    seconds_left: float = inf


@dataclass(frozen=True, eq=False)
class JobView:
    """Pending pods that start together: a pod group, a tree of groups, or a pod without a group.

    Attributes
    ----------
    key : str
        `namespace/name` of the group or pod.
    priority, seconds_left
        The largest among its pods.
    """

    key: str
    priority: int
    seconds_left: float
    pods: tuple[PodView, ...] = field(repr=False)


@dataclass(eq=False)
class NodeView:
    """A node of a `RoundView`, which updates `free` and `pods`.

    Attributes
    ----------
    allocatable, free : mapping
        By resource, in the units of `PodView.requests`; `pods` is the number of pod slots.
    pods : tuple of PodView
        Its running pods, and those bound to it in this round.
    """

    name: str
    labels: Mapping[str, str] = field(repr=False)
    allocatable: Mapping[str, int]
    free: Mapping[str, int]
    pods: tuple[PodView, ...] = field(repr=False)
    _read_devices: Callable[[], tuple[DeviceView, ...]] = field(default=tuple, repr=False)

    @property
    def devices(self) -> tuple[DeviceView, ...]:
        """The devices that it can access, given the decisions so far."""
        return self._read_devices()


class RoundView:
    """The view of a snapshot. `api.round_view` documents its attributes, and loads other instances."""

    def __init__(self, instance: Snapshot) -> None:
        self._cluster = cluster = build_cluster(replace(instance, ignores_custom_tiers=True))
        self._state = State.initial(cluster)
        self._pods = [self._pod(i) for i in range(len(cluster.pods))]
        self._pending = frozenset(cluster.pending)
        self._placements: dict[str, str | None] = {}
        self._wake_after: float | None = None
        self._reservation: job_fit.Reservation | None = None
        self._rejected: set[Hashable] = set()  # the shapes of the jobs that do not fit at present
        by_turn = sorted(cluster.pending, key=lambda i: queue_position(cluster.pods[i]))
        self.queue = tuple(self._pods[i] for i in by_turn)
        by_age = sorted((-cluster.pods[i].priority, cluster.pods[i].created, i) for i in cluster.pending)
        self.pending = tuple(self._pods[i] for _, _, i in by_age)
        self.nodes = tuple(self._node(n) for n in range(cluster.n_nodes))
        for n in range(cluster.n_nodes):
            self._refresh(n)

    @property
    def placements(self) -> dict[str, str | None]:
        """The decisions so far, which a scheduler returns: the node of each bound pod, None for a victim."""
        decisions = Decisions(self._placements)
        decisions.wake_after = self._wake_after
        return decisions

    @property
    def jobs(self) -> tuple[JobView, ...]:
        """The pods of `pending` as jobs, in the same order."""
        return tuple(self._units)

    @cached_property
    def _units(self) -> dict[JobView, job_fit.Unit]:
        cluster = self._cluster
        units: dict[int | str, tuple[str, job_fit.Unit, list[PodView]]] = {}
        for pod in self.pending:
            i = cluster.pod_index[pod.key]
            if (group := group_of(cluster, i)) is None:
                units[pod.key] = pod.key, i, [pod]
            else:
                root = tree_of(cluster, group) or group
                units.setdefault(root.index, (root.key, root, []))[2].append(pod)
        return {
            JobView(key, pods[0].priority, max(pod.seconds_left for pod in pods), tuple(pods)): unit
            for key, unit, pods in units.values()
        }

    def start(self, job: JobView) -> bool:
        """Bind a job to the fullest feasible nodes, and return whether it fits.

        A group gets its minimum size and required topology, or no binding.
        """
        unit, states = self._unstarted(job), [self._state]
        if self._reservation and self._reservation.unit == unit:
            self._reservation = None
        if self._reservation and job.seconds_left > self._reservation.seconds:
            states.append(self._reservation.state)
        shape = job_fit.shape_of(self._cluster, unit), len(states)
        if shape in self._rejected or not (nodes := job_fit.place(unit, states)):
            self._rejected.add(shape)
            return False
        for i, n in nodes.items():
            self._placements[self._cluster.pods[i].key] = self._cluster.node_names[n]
            self._refresh(n)
        return True

    def fits_eventually(self, job: JobView) -> bool:
        """Return whether a job fits once all pods with a run time have ended."""
        return job_fit.fits_eventually(self._unstarted(job), self._state)

    def reserve(self, job: JobView) -> float | None:
        """Hold capacity for a job from the time at which it first fits; return the seconds until then.

        `start` then gives that capacity only to jobs that end in time; `bind` ignores it. It replaces any
        earlier reservation. The result is None if the job never fits.
        """
        self._reservation = job_fit.earliest_reservation(self._unstarted(job), self._state)
        self._rejected.clear()
        return self._reservation.seconds if self._reservation else None

    def _unstarted(self, job: JobView) -> job_fit.Unit:
        for pod in job.pods:
            self._unbound(pod)
        return self._units[job]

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
        i = self._unbound(pod)
        return [self.nodes[n] for n in framework_for(self._cluster, i).bindable(self._state, i).tolist()]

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
        del self._placements[pod.key]
        i = self._cluster.pod_index[pod.key]
        self._state.take_back(i)
        if self._reservation and self._reservation.state.node_of[i] >= 0:
            self._reservation.state.remove(i)
        self._refresh(self._cluster.node_index[node])

    def evict(self, pod: PodView) -> None:
        """Evict a running pod; a pod of higher priority must then be bound to its node."""
        i = self._cluster.pod_index[pod.key]
        n = int(self._state.node_of[i])
        if n < 0 or i in self._pending:
            raise KubestowError(f"{pod.key} is not running, so it cannot be evicted")
        self._state.remove(i)
        self._placements[pod.key] = None
        self._refresh(n)

    def _unbound(self, pod: PodView) -> int:
        """Return a pod's index; raise KubestowError unless it is pending and not yet bound."""
        i = self._cluster.pod_index[pod.key]
        if i not in self._pending or pod.key in self._placements:
            raise KubestowError(f"{pod.key} is not pending")
        return i

    def _pod(self, i: int) -> PodView:
        info, group = self._cluster.pods[i], group_of(self._cluster, i)
        is_running = info.initial_node >= 0
        amounts = info.usage if is_running else info.request
        return PodView(
            key=info.key,
            priority=info.priority,
            labels=MappingProxyType(info.labels),
            requests=MappingProxyType(dict(zip(self._cluster.resources, amounts, strict=True))),
            group=None if group is None else group.key,
            manifest=info.pod,
            device_requests=device_requests(self._cluster, i),
            seconds_left=job_fit.seconds_left(self._cluster, i),
        )

    def _node(self, n: int) -> NodeView:
        cluster = self._cluster
        allocatable = dict(zip(cluster.resources, cluster.allocatable[:, n].tolist(), strict=True))
        allocatable["pods"] = int(cluster.allowed_pods[n])
        labels = MappingProxyType(cluster.nodes[n].metadata.labels)
        read_devices = partial(devices, self._state, n)
        return NodeView(cluster.node_names[n], labels, MappingProxyType(allocatable), {}, (), read_devices)

    def _refresh(self, n: int) -> None:
        self._rejected.clear()
        node, state = self.nodes[n], self._state
        used = dict(zip(self._cluster.resources, state.requested[:, n].tolist(), strict=True))
        used["pods"] = int(state.pod_count[n])
        node.free = MappingProxyType({name: amount - used[name] for name, amount in node.allocatable.items()})
        node.pods = tuple(self._pods[i] for i in state.pods_on(n))
