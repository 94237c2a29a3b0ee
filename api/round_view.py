"""The view of a round that a Python scheduler works on (docs/schedulers.md)."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from functools import partial
from math import inf
from types import MappingProxyType
from typing import TYPE_CHECKING

import numpy as np

from ..framework.build import build_cluster
from ..framework.cycle.runtime import framework_for
from ..framework.index.queue_order import queue_position
from ..framework.rules.groups import group_of
from ..framework.state.state import State
from ..models.errors import KubestowError
from ..models.inputs.placements import Decisions
from ..models.snapshot import Snapshot
from .device_views import device_requests, devices, devices_after

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..models.kubernetes.pod import Pod
    from .clusters import Instance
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
    """

    key: str
    priority: int
    labels: Mapping[str, str]
    requests: Mapping[str, int]
    group: str | None
    manifest: Pod = field(repr=False)
    device_requests: tuple[DeviceRequestView, ...] = ()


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
    """Nodes, pods and kube-scheduler's filters, for writing a scheduler.

    Parameters
    ----------
    instance : Cluster, Snapshot, str or Path
        It is not changed.

    Attributes
    ----------
    nodes : tuple of NodeView
        In input order.
    pending : tuple of PodView
        The pods to schedule, highest priority first, then oldest first.
    queue : tuple of PodView
        The same pods in greedy's order. It differs only in a simulation, in which each failed attempt moves
        a pod behind the others of its priority, and behind all others while it backs off.
    """

    def __init__(self, instance: Instance) -> None:
        if not isinstance(instance, Snapshot):
            from .clusters import cluster_from

            instance = cluster_from(instance).snapshot
        self._cluster = cluster = build_cluster(replace(instance, ignores_custom_tiers=True))
        self._state = State.initial(cluster)
        self._pods = [self._pod(i) for i in range(len(cluster.pods))]
        self._pending = frozenset(cluster.pending)
        self._placements: dict[str, str | None] = {}
        self._wake_after: float | None = None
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

        The rules of a whole pod group, its minimum size and its topology, are left to the scheduler.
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
        self._state.take_back(self._cluster.pod_index[pod.key])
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
        )

    def _node(self, n: int) -> NodeView:
        cluster = self._cluster
        allocatable = dict(zip(cluster.resources, cluster.allocatable[:, n].tolist(), strict=True))
        allocatable["pods"] = int(cluster.allowed_pods[n])
        labels = MappingProxyType(cluster.nodes[n].metadata.labels)
        read_devices = partial(devices, self._state, n)
        return NodeView(cluster.node_names[n], labels, MappingProxyType(allocatable), {}, (), read_devices)

    def _refresh(self, n: int) -> None:
        node, state = self.nodes[n], self._state
        used = dict(zip(self._cluster.resources, state.requested[:, n].tolist(), strict=True))
        used["pods"] = int(state.pod_count[n])
        node.free = MappingProxyType({name: amount - used[name] for name, amount in node.allocatable.items()})
        node.pods = tuple(self._pods[i] for i in state.pods_on(n))
