"""A `Cluster` and a `State` that can be updated in place as a simulation runs.

A plain `Cluster` is immutable. Here nodes can be added, changed and removed, at the cost of rebuilding the
per-node arrays and dropping the caches that depend on nodes. Pod indices are *slots*: the pod in a slot can
be replaced by another that no filter or score can distinguish from it.

The inherited arrays (`allocatable`, `usage`, `nonzero`, `count_class_of`, ...) are described in `Cluster` and
`State`. The `dtype` of amounts is int64, or `object` if they are so large that they need Python's integers.
"""

from array import array
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from copy import copy
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, Self

import numpy as np

from ..framework.cycle.pdb_tracker import PdbTracker
from ..framework.cycle.runtime import existing_frameworks
from ..framework.definitions import names
from ..framework.definitions.arrays import Ints
from ..framework.index.caches import Dependency, invalidate
from ..framework.index.cluster import Cluster
from ..framework.index.matchers import CountClassMembers
from ..framework.index.queue_order import queue_key
from ..framework.state.counters import Counters
from ..framework.state.dirty_nodes import DirtyNodes
from ..framework.state.nominations import Nominations
from ..framework.state.state import State
from ..models.kubernetes.base import KubeModel
from ..models.kubernetes.config import PodTopologySpreadArgs
from ..models.kubernetes.node import Node, Taint
from ..models.kubernetes.requests import in_units
from ..models.node_matching import HARD_EFFECTS
from ..models.snapshot import Snapshot

if TYPE_CHECKING:
    from numpy.typing import NDArray

_EXACT_IN_64_BITS = 2**55  # as in `Cluster`: sums and scores of smaller amounts fit in int64

OccupiedSlots = Callable[[], tuple[Iterable[int], "NDArray[np.int32]"]]
"""Returns the slots that hold a pod, and each slot's node."""


class LiveCluster(Cluster):
    """A cluster index whose nodes can be changed, and to which pod slots can be added."""

    occupied_slots: OccupiedSlots
    _views: tuple[_CurrentCluster, ...] = ()

    def refresh(self, snapshot: Snapshot, occupied_slots: OccupiedSlots, *, nodes_changed: bool) -> None:
        """Show users' plugins the current objects and time.

        Creating the plugins again is slow, so they stay if they have read nothing that may have changed.
        """
        self.snapshot = snapshot
        self.occupied_slots = occupied_slots
        if nodes_changed or any(view.was_read or view.pods is not self.pods for view in self._views):
            self._views = ()
            invalidate(self, Dependency.SNAPSHOT)
        for framework in existing_frameworks(self):
            framework.forget_pods()

    def for_custom_plugins(self) -> Cluster:
        """Return a copy whose `pending` and `bound` are current; the index counts every slot as pending."""
        view = object.__new__(_CurrentCluster)
        vars(view).update(item for item in vars(self).items() if item[0] not in _CHANGING)
        view.source = self
        self._views = (*self._views, view)
        return view

    def can_hold_in_64_bits(self, nodes: Iterable[Node]) -> bool:
        """Whether nodes can join without a change of dtype: their amounts are exact in 64 bits."""
        if self.dtype is object:
            return True
        for node in nodes:
            n = self.node_index.get(node.name)
            if n is not None and self.nodes[n].status.allocatable is node.status.allocatable:
                continue  # its amounts are in the index already
            if any(amount >= _EXACT_IN_64_BITS for amount in in_units(node.status.allocatable).values()):
                return False
        return True

    def set_nodes(self, nodes: tuple[Node, ...]) -> None:
        """Replace all nodes; the columns of unchanged node objects are reused."""
        index_by_id = {id(node): n for n, node in enumerate(self.nodes)}
        allocatable: NDArray[Any] = np.zeros((len(self.resources), len(nodes)), dtype=self.dtype)
        allowed_pods = np.zeros(len(nodes), dtype=np.int64)
        old_columns: list[int] = []
        new_columns: list[int] = []
        for n, node in enumerate(nodes):
            old_index = index_by_id.get(id(node))
            if old_index is not None:
                old_columns.append(old_index)
                new_columns.append(n)
                continue
            offered = in_units(node.status.allocatable)
            allocatable[:, n] = [offered.get(name, 0) for name in self.resources]
            allowed_pods[n] = offered.get("pods", 0)
        allocatable[:, new_columns] = self.allocatable[:, old_columns]
        allowed_pods[new_columns] = self.allowed_pods[old_columns]
        self.allocatable, self.allowed_pods = allocatable, allowed_pods
        self.nodes = nodes
        self.node_names = tuple(node.name for node in nodes)
        self.node_index = {name: n for n, name in enumerate(self.node_names)}
        self.n_nodes = len(nodes)
        self._forget_nodes()

    def change_nodes(self, changed: Mapping[int, Node]) -> bool:
        """Replace some nodes, by index, with new versions; return whether pods must be recounted.

        Cordons and taints are the most frequent node changes, and little depends on them, so they keep the
        other node caches.
        """
        if self._only_hard_taints_changed(changed):
            self._update_taints(changed)
            return False
        nodes = list(self.nodes)
        labels_changed = False
        self.allocatable, self.allowed_pods = self.allocatable.copy(), self.allowed_pods.copy()
        for n, node in changed.items():
            labels_changed |= node.metadata.labels != nodes[n].metadata.labels
            nodes[n] = node
            offered = in_units(node.status.allocatable)
            self.allocatable[:, n] = [offered.get(name, 0) for name in self.resources]
            self.allowed_pods[n] = offered.get("pods", 0)
        self.nodes = tuple(nodes)
        # The order of names is unchanged, and the topology domains depend only on labels, so reuse them.
        # `_forget_nodes` only drops the attributes, and leaves the saved objects intact.
        domains, ranks = self._domains, self.name_ranks
        self._forget_nodes()
        self.name_ranks = ranks
        if not labels_changed:
            self._domains = domains
        return True

    def reserve_for_daemon(self, n: int, requests: Mapping[str, int]) -> None:
        """Subtract a DaemonSet or static pod from the allocatable of a node that the autoscaler tries out.

        Call it only right after `set_nodes`. It edits the arrays in place and drops no cache, which is safe
        only then: the arrays are new, so no fork shares them, and nothing is cached from them yet.
        """
        for name, amount in requests.items():
            r = self.resource_index.get(name)
            if r is not None:
                self.allocatable[r, n] = max(self.allocatable[r, n] - amount, 0)
        self.allowed_pods[n] -= 1

    def grow(self, sources: Sequence[int]) -> bool:
        """Add a slot equivalent to each of these slots; return False if the index must be rebuilt instead."""
        usage = np.concatenate([self.usage, self.usage[sources]])
        nonzero_requests = np.concatenate([self.nonzero, self.nonzero[sources]])
        # Only a rebuild can switch to Python's integers. This sum is inexact, so give up at half the limit.
        if self.dtype is not object and float(usage.sum() + nonzero_requests.sum()) >= _EXACT_IN_64_BITS / 2:
            return False
        first = len(self.pods)
        copies = [self.pods[i].copy() for i in sources]
        for index, info in enumerate(copies, start=first):
            info.index = index
        self.pods = (*self.pods, *copies)
        self.usage, self.nonzero = usage, nonzero_requests
        self.count_class_of = np.concatenate([self.count_class_of, self.count_class_of[sources]])
        invalidate(self, Dependency.PODS)
        for framework in existing_frameworks(self):
            framework.forget_pods()
        return True

    def _only_hard_taints_changed(self, changed: Mapping[int, Node]) -> bool:
        """Whether only hard taints and cordons have changed, and no spread constraint counts by them."""
        return not self._counts_by_taints and all(
            _differ_only_in_hard_taints(self.nodes[n], node) for n, node in changed.items()
        )

    @cached_property
    def _counts_by_taints(self) -> bool:
        """Whether a spread constraint may leave nodes out of its count because of their taints."""
        explicit = (c for info in self.pods for c in info.pod.spec.topology_spread_constraints)
        defaults = (
            c
            for profile in self.profiles.values()
            if isinstance(args := profile.args(names.POD_TOPOLOGY_SPREAD), PodTopologySpreadArgs)
            for c in args.default_constraints
        )
        return any(c.node_taints_policy == "Honor" for c in (*explicit, *defaults))

    def _update_taints(self, changed: Mapping[int, Node]) -> None:
        """Apply changes of taints and cordons to the cached values that exist, instead of dropping them."""
        caches = vars(self)  # cached properties live in the instance dictionary
        new_taints = {
            n: node.spec.taints
            for n, node in changed.items()
            if self.nodes[n].spec.taints != node.spec.taints
        }
        # Copying the tuple would cost O(nodes) for each change, so `self.nodes` becomes a list here and is
        # edited in place. `fork` must therefore copy it.
        nodes = self.nodes if isinstance(self.nodes, list) else list(self.nodes)
        self.nodes = nodes
        for n, node in changed.items():
            nodes[n] = node
        if "taints" in caches and new_taints:
            caches["taints"] = self.taints.with_node_taints(new_taints)
        if "cordoned" in caches:
            cordoned = caches["cordoned"] = self.cordoned.copy()
            for n, node in changed.items():
                cordoned[n] = node.spec.unschedulable
        invalidate(self, Dependency.TAINTS)
        changed_nodes = np.array(sorted(changed), dtype=np.int64)
        for framework in existing_frameworks(self):
            framework.follow_taints(changed_nodes)

    def _forget_nodes(self) -> None:
        invalidate(self, Dependency.NODES | Dependency.TAINTS)

    def fork(self) -> Self:
        """Return a copy whose nodes can be changed without affecting this cluster.

        The arrays are shared until `set_nodes` or `change_nodes` replaces them.
        """
        other = copy(self)
        other.nodes = tuple(self.nodes)
        other._forget_nodes()  # noqa: SLF001 (another of this class)
        return other

    def forget_starts(self) -> None:
        """Clear the caches derived from the pods' start times."""
        invalidate(self, Dependency.START_TIMES)


_CHANGING: Final = ("snapshot", "pending", "bound")


class _CurrentCluster(LiveCluster):
    """A `LiveCluster` as users' plugins read it. It reads the `_CHANGING` attributes on demand."""

    source: LiveCluster

    @property
    def was_read(self) -> bool:
        return any(name in vars(self) for name in _CHANGING)

    def memo[T](self, key: Hashable, make: Callable[[], T]) -> T:
        return self.source.memo(key, make)

    @cached_property
    def snapshot(self) -> Snapshot:  # type: ignore[override]
        return self.source.snapshot

    @cached_property
    def pending(self) -> tuple[int, ...]:  # type: ignore[override]
        slots, node_of = self.source.occupied_slots()
        waiting = (self.pods[i] for i in slots if node_of[i] < 0)
        queued = (
            info
            for info in waiting
            if info.scheduler in self.profiles and not (info.terminating or info.pod.spec.scheduling_gates)
        )
        return tuple(info.index for info in sorted(queued, key=queue_key))

    @cached_property
    def bound(self) -> tuple[int, ...]:  # type: ignore[override]
        _, node_of = self.source.occupied_slots()
        return tuple(np.flatnonzero(node_of >= 0).tolist())


def _differ_only_in_hard_taints(old: Node, new: Node) -> bool:
    """Whether the fields that plugins read are unchanged, except for hard taints and cordons."""
    if old.metadata is not new.metadata and old.metadata.labels != new.metadata.labels:
        return False
    if old.spec.taints is not new.spec.taints and _soft_taints(old) != _soft_taints(new):
        return False
    return _equal_except(old.spec, new.spec, _CORDON_FIELDS) and _equal_except(
        old.status, new.status, _IGNORED_STATUS
    )


_CORDON_FIELDS: Final = frozenset({"taints", "unschedulable"})
_IGNORED_STATUS: Final = frozenset({"conditions"})


def _equal_except(old: KubeModel, new: KubeModel, fields: frozenset[str]) -> bool:
    """Whether two parts of an object are equal, ignoring the given fields."""
    if old is new:
        return True
    for name in type(old).__pydantic_fields__:
        if name not in fields:
            before, after = getattr(old, name), getattr(new, name)
            if before is not after and before != after:
                return False
    return True


def _soft_taints(node: Node) -> list[Taint]:
    return [taint for taint in node.spec.taints if taint.effect not in HARD_EFFECTS]


class LiveState(State):
    """A state that can follow the changes of a `LiveCluster`."""

    __slots__ = ()

    def renumber(self, sources: Ints) -> None:
        """Renumber the nodes after `set_nodes`; removed nodes must already be empty.

        If there are volumes or devices, nodes may only be appended.

        Parameters
        ----------
        sources : int64[N]
            The old number of each node, -1 for a new one.
        """
        retained = np.flatnonzero(sources >= 0)
        old = sources[retained]
        n_old_nodes = max(len(self.pod_count), 1)
        new_index_of = np.full(n_old_nodes + 1, -1, dtype=np.int32)  # the last entry maps -1 to -1
        new_index_of[old] = retained

        def renumbered(table: Ints) -> Ints:
            result: Ints = np.zeros((*table.shape[:-1], len(sources)), dtype=table.dtype)
            result[..., retained] = table[..., old]
            return result

        self.node_of = new_index_of[self.node_of]
        self.requested = renumbered(self.requested)
        self.nonzero = renumbered(self.nonzero)
        self.pod_count = renumbered(self.pod_count)
        old_pods_on = self._pods_on
        self._pods_on = [old_pods_on[source] if source >= 0 else () for source in sources.tolist()]
        self._counters = Counters(CountClassMembers(self.cluster.count_class_of), len(sources))
        self.dirty_nodes = DirtyNodes()
        # Node numbers change, so go through `State`, whose methods also advance `nominations_version`.
        nominated = dict(self.nominated)
        for i in nominated:
            self.withdraw_nomination(i)
        self.nominations = Nominations(self.cluster)
        for i, node in nominated.items():
            if new_index_of[node] >= 0:
                self.nominate(i, int(new_index_of[node]))
        if self.volumes is not None:
            self.volumes = self.volumes.extended(self.cluster)
        if self.claims is not None:
            self.claims = self.claims.extended(self.cluster)

    def grow(self, slots: int) -> None:
        """Extend the state to the cluster's new, empty slots."""
        self.node_of = np.concatenate([self.node_of, np.full(slots, -1, dtype=self.node_of.dtype)])
        self.terminating = np.concatenate([self.terminating, np.zeros(slots, dtype=np.bool_)])
        self._counters.register_pods(CountClassMembers(self.cluster.count_class_of))
        # Rebuild the nominations for the new number of pods. They do not change, so their version stays.
        nominated = dict(self.nominated)
        self.nominations = Nominations(self.cluster)
        for i, node in nominated.items():
            self.nominations.nominate(i, node)

    def forget_counts(self) -> None:
        """Reset the counts and per-node results after nodes have changed."""
        self._counters = Counters(CountClassMembers(self.cluster.count_class_of), len(self.pod_count))
        self.dirty_nodes = DirtyNodes()

    def fork(self, cluster: LiveCluster) -> LiveState:
        """Return an independent copy on a fork of the cluster."""
        other = self.copy()
        other.cluster = cluster
        assert isinstance(other, LiveState)
        return other


class LivePdbTracker(PdbTracker):
    """A PDB tracker that starts from the current allowances.

    Parameters
    ----------
    cluster : Cluster
    allowed : list of int
        The remaining allowance of each budget, by `Budget.index`.
    charged : iterable of int
        Pods whose disruption is already charged.
    """

    __slots__ = ()

    def __init__(self, cluster: Cluster, allowed: list[int], charged: Iterable[int]) -> None:
        super().__init__(cluster)
        self.allowed = array("q", allowed)
        self._charged_pods = set(charged)
