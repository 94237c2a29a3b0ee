"""Pod placements and their totals: the only mutable part of a round.

Totals are updated incrementally, so a plugin evaluates all nodes in O(N) without scanning pods.

Pods (`i`) and nodes (`n`) are indices into the `Cluster`. In array shapes, N counts the nodes, P the pods and
R the resources. `nonzero` is CPU and memory with the scorer's defaults for missing requests.

A *round* schedules all pending pods of one snapshot. A `Matcher` selects the pods that an affinity, spread or
port rule counts, and looks them up by *count class*, a set of pods that count equally (`index.matchers`).
"""

from __future__ import annotations

from copy import copy
from itertools import count, pairwise
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ...models.quota_tree import QuotaUsage
from ..dra.state import ClaimState
from ..index.caches import Dependency, cached
from ..index.quota_charges import charges_on, is_charged
from ..volumes.pod_volumes import with_volumes
from ..volumes.state import VolumeState
from ..volumes.storage import storage_of
from .counters import Counters
from .dirty_nodes import DirtyNodes
from .nominations import Nominations
from .totals import TotalsWriter

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping, Sequence

    from numpy.typing import NDArray

    from ..definitions.arrays import Bools, Ints
    from ..definitions.domains import Bins
    from ..dra.allocation import Allocation
    from ..index.cluster import Cluster
    from ..index.matchers import Matcher
    from ..index.quota_charges import Amounts

_MIN_BULK_REMOVALS: Final = 32
"""Fewer pods are removed one by one, since the array operations pass over all pods of the cluster."""

_versions = count(1)

NO_ALLOCATIONS: Final[Mapping[str, Allocation]] = MappingProxyType({})


class QuotaState:
    """The quota usage of a state, and the amounts that each placed pod will release."""

    def __init__(self, cluster: Cluster) -> None:
        self.usage = QuotaUsage(cluster.snapshot.quotas)
        self._charged: dict[int, Amounts] = {}

    def start(self, cluster: Cluster) -> None:
        """Charge the running pods of the input."""
        for i in cluster.bound:
            self.place(cluster, i, cluster.pods[i].initial_node)

    def place(self, cluster: Cluster, i: int, n: int) -> None:
        """Charge pod i for node n."""
        if is_charged(cluster, i):
            self._charged[i] = charges_on(cluster, i, n)
            self.usage.charge(self._charged[i])

    def remove(self, i: int) -> None:
        """Release what pod i was charged."""
        self.usage.charge(self._charged.pop(i, ()), -1)

    def copy(self) -> QuotaState:
        """Return an independent copy."""
        other = copy(self)
        other.usage = self.usage.copy()
        other._charged = dict(self._charged)  # noqa: SLF001
        return other


class State:
    """Pods on nodes.

    Attributes
    ----------
    cluster : Cluster
    node_of : int32[P]
        Each pod's node, -1 for none.
    terminating : bool[P]
        A terminating pod keeps its resources, but no longer counts for topology spread.
    requested : int[R, N], nonzero : int[2, N], pod_count : int64[N]
        Sums over the pods of each node; dtype as in `Cluster.allocatable`.
    volumes : VolumeState or None
        The volumes that pods use and that the round binds; None if no pod has a relevant volume.
    claims : ClaimState or None
        The devices allocated to each claim; None if the cluster uses no devices.
    quotas : QuotaState or None
        The usage of the quotas of job queues; None if there are none.
    nominations : Nominations
        The nominated pods; changed by `nominate` and `withdraw_nomination`.
    dirty_nodes : DirtyNodes
        Which nodes' pods have changed, in order.
    version, nominations_version : int
        Numbers that change whenever the placements or the nominations change, respectively. Equal numbers
        imply equal placements or nominations.
    """

    __slots__ = (
        "_counters",
        "_pods_on",
        "_totals",
        "claims",
        "cluster",
        "dirty_nodes",
        "node_of",
        "nominations",
        "nominations_version",
        "nonzero",
        "pod_count",
        "quotas",
        "requested",
        "terminating",
        "version",
        "volumes",
    )

    def __init__(self, cluster: Cluster) -> None:
        n, p = cluster.n_nodes, len(cluster.pods)
        self.cluster = cluster
        self.node_of: NDArray[np.int32] = np.full(p, -1, dtype=np.int32)
        self.terminating: Bools = np.zeros(p, dtype=np.bool_)
        self.requested: NDArray[Any] = np.zeros((len(cluster.resources), n), dtype=cluster.dtype)
        self.nonzero: NDArray[Any] = np.zeros((2, n), dtype=cluster.dtype)
        self.pod_count: Ints = np.zeros(n, dtype=np.int64)
        self._totals: TotalsWriter | None = None  # made on the first change
        self.nominations = Nominations(cluster)
        self._pods_on: list[tuple[int, ...]] = [()] * n  # in order of arrival; copies share the tuples
        self._counters = Counters(cluster.count_class_members, n)
        self.dirty_nodes = DirtyNodes()
        self.volumes = VolumeState.of(cluster)
        self.claims = ClaimState.of(cluster)
        self.quotas = QuotaState(cluster) if cluster.snapshot.quotas else None
        self.version = next(_versions)
        self.nominations_version = next(_versions)

    @classmethod
    def initial(cls, cluster: Cluster, *, nominations: bool = False) -> State:
        """Return the state of the input: bound pods in place, terminating ones marked.

        Parameters
        ----------
        cluster : Cluster
        nominations : bool
            Whether pending pods keep the nominated node of the input (where it exists), as in greedy cycles.
        """
        state = _input_state(cluster, cls).copy()
        if nominations:
            for i in cluster.pending:
                name = cluster.pods[i].nominated
                if name in cluster.node_index:
                    state.nominate(i, cluster.node_index[name])
        return state

    @classmethod
    def _of_input(cls, cluster: Cluster) -> State:
        state = cls(cluster)
        bound = np.array(cluster.bound, dtype=np.int64)
        base = cluster.base and _input_state(cluster.base, cls)  # it has the same running pods
        if base:
            state.node_of[bound], state.terminating[bound] = base.node_of[bound], base.terminating[bound]
        else:
            state.node_of[bound] = [cluster.pods[i].initial_node for i in cluster.bound]
            state.terminating[bound] = [cluster.pods[i].terminating for i in cluster.bound]
        nodes = state.node_of[bound]
        np.add.at(state.requested.T, nodes, cluster.usage[bound])
        np.add.at(state.nonzero.T, nodes, cluster.nonzero[bound])
        state.pod_count += np.bincount(nodes, minlength=cluster.n_nodes)
        # A node's numbers are created together, so they are close in memory and its tuple is faster to copy.
        by_node = tuple(bound[nodes.argsort(kind="stable")].tolist())
        ends = state.pod_count.cumsum().tolist()
        state._pods_on = [by_node[start:end] for start, end in pairwise([0, *ends])]
        if base and base.volumes and storage_of(base.cluster) is storage_of(cluster):
            state.volumes = base.volumes.extended(cluster)
        elif state.volumes is not None:
            for i in bound[with_volumes(cluster)[bound]].tolist():
                state.volumes.place(i, cluster.pods[i].initial_node)
        if state.quotas is not None:
            state.quotas.start(cluster)
        return state  # running pods keep the devices in the input, regardless of their requests

    def place(self, i: int, n: int, allocations: Mapping[str, Allocation] = NO_ALLOCATIONS) -> None:
        """Put pod i, which is on no node, on node n.

        Parameters
        ----------
        i, n : int
        allocations : mapping
            Devices for those of its claims that have none yet, by claim (`Framework.reserve`).
        """
        cluster = self.cluster
        self.node_of[i] = n
        self._pods_on[n] += (i,)
        self._change_totals(i, n, 1)
        if self.volumes is not None:
            self.volumes.place(i, n)
        if self.claims is not None:
            self.claims.place(i, allocations)
        if self.quotas is not None:
            self.quotas.place(cluster, i, n)
        self.dirty_nodes.record(n)
        self.version = next(_versions)

    def _change_totals(self, i: int, n: int, by: int) -> None:
        """Add pod i to the sums and counters of node n (by 1), or subtract it (by -1)."""
        info, totals = self.cluster.pods[i], self._totals
        if totals is None or totals.arrays[0] is not self.requested:  # a simulation may replace all three
            totals = self._totals = TotalsWriter(self.requested, self.nonzero, self.pod_count)
        totals.change(info, n, by)
        if info.count_class in self._counters.keys_by_class:
            self._counters.change(info.count_class, n, by, 0 if self.terminating[i] else by)

    def remove(self, i: int, *, devices: bool = True) -> None:
        """Remove pod i from its node; it is no longer terminating either.

        Volume claims that it bound stay bound.

        Parameters
        ----------
        i : int
        devices : bool
            Whether to deallocate the ResourceClaims that no other pod needs. Preemption's dry runs do not.
        """
        n = self._leave(i)
        if devices and self.claims is not None:
            self.claims.remove(i)
        if self.volumes is not None:
            self.volumes.remove(i, n)

    def remove_in_dry_run(self, pods: Sequence[int]) -> None:
        """Remove pods as preemption's dry runs do, which free no device; faster than `remove` for many."""
        if len(pods) < _MIN_BULK_REMOVALS:
            for i in pods:
                self.remove(i, devices=False)
            return
        cluster, indices = self.cluster, np.array(pods, dtype=np.int64)
        nodes = self.node_of[indices]
        for totals, amounts in (self.requested, cluster.usage), (self.nonzero, cluster.nonzero):
            for row, column in zip(totals, amounts[indices].T, strict=True):
                np.subtract.at(row, nodes, column)
        self.pod_count -= np.bincount(nodes, minlength=cluster.n_nodes)
        is_counted = np.isin(cluster.count_class_of[indices], list(self._counters.keys_by_class))
        for i in indices[is_counted].tolist():
            alive_by = 0 if self.terminating[i] else -1
            self._counters.change(cluster.pods[i].count_class, self.node_of.item(i), -1, alive_by)
        if self.quotas is not None:
            for i in pods:
                self.quotas.remove(i)
        if self.volumes is not None:
            for i, n in zip(pods, nodes.tolist(), strict=True):
                self.volumes.remove(i, n)
        self.node_of[indices], self.terminating[indices] = -1, False
        is_on_node = (self.node_of >= 0).tobytes().__getitem__
        for n in np.unique(nodes).tolist():
            self._pods_on[n] = tuple(filter(is_on_node, self._pods_on[n]))
            self.dirty_nodes.record(n)
        self.version = next(_versions)

    def take_back(self, i: int) -> None:
        """Undo the last `place`, which must be of pod i. Unlike `remove`, this also restores its claims."""
        n = self._leave(i)
        if self.volumes is not None:
            self.volumes.take_back(i, n)
        if self.claims is not None:
            self.claims.take_back(i)

    def allocate(self, claim: str, allocation: Allocation) -> None:
        """Allocate a claim before any pod needs it."""
        assert self.claims is not None
        self.claims.allocate(claim, allocation)
        self.version = next(_versions)

    def deallocate(self, claim: str) -> None:
        """Deallocate a claim that no pod needs."""
        assert self.claims is not None
        self.claims.deallocate(claim)
        self.version = next(_versions)

    def _leave(self, i: int) -> int:
        """Take pod i off its node, which is returned."""
        n = self.node_of.item(i)
        pods = self._pods_on[n]
        position = pods.index(i)
        self._pods_on[n] = pods[:position] + pods[position + 1 :]
        self._change_totals(i, n, -1)
        if self.quotas is not None:
            self.quotas.remove(i)
        self.node_of[i] = -1
        self.terminating[i] = False
        self.dirty_nodes.record(n)
        self.version = next(_versions)
        return n

    def bindings(self) -> Hashable:
        """Return a key for the volumes and devices bound so far; equal keys affect later pods equally."""
        return (
            () if self.volumes is None else self.volumes.bindings(),
            () if self.claims is None else self.claims.bindings(),
        )

    def mark_terminating(self, i: int) -> None:
        """Mark pod i as terminating; marking it again changes nothing."""
        self._set_terminating(i, terminating=True)

    def unmark_terminating(self, i: int) -> None:
        """Undo `mark_terminating`."""
        self._set_terminating(i, terminating=False)

    def _set_terminating(self, i: int, *, terminating: bool) -> None:
        if self.terminating.item(i) == terminating:
            return
        self.terminating[i] = terminating
        n = self.node_of.item(i)
        if n >= 0:
            self._counters.change(self.cluster.pods[i].count_class, n, 0, -1 if terminating else 1)
            self.dirty_nodes.record(n)
        self.version = next(_versions)

    @property
    def nominated(self) -> Mapping[int, int]:
        """The nominated node of each pod that has one."""
        return self.nominations.node_of

    def nominate(self, i: int, n: int) -> None:
        """Nominate pod i, which is on no node, to node n."""
        self.nominations.nominate(i, n)
        self.nominations_version = next(_versions)

    def withdraw_nomination(self, i: int) -> None:
        """Withdraw the nomination of pod i, if there is one."""
        if self.nominations.withdraw(i):
            self.nominations_version = next(_versions)

    def set_in_flight(self, pods: Iterable[int]) -> None:
        """Set the pods that are being scheduled; their nominations then reserve only a pod slot each."""
        self.nominations.set_in_flight(pods)
        self.nominations_version = next(_versions)

    @property
    def pods_by_node(self) -> Sequence[tuple[int, ...]]:
        """The pods of each node in order of arrival; read-only. A node gets a new tuple with each change."""
        return self._pods_on

    def pods_on(self, n: int) -> list[int]:
        """Return the pods of node n in order of arrival."""
        return list(self._pods_on[n])

    def counts(self, matcher: Matcher, *, alive: bool = False) -> Ints:
        """Return how much the pods of each node count for a matcher.

        Parameters
        ----------
        matcher : Matcher
            Of this cluster's `matchers`.
        alive : bool
            Whether terminating pods are excluded (topology spread) or counted (everything else).

        Returns
        -------
        int64[N]
            Read-only, and valid until the state changes.
        """
        excluded_pods = self.terminating if alive else None
        return self._counters.get(matcher, None, self.node_of, excluded_pods)

    def tally(self, matcher: Matcher, bins: Bins, *, alive: bool = False) -> Ints:
        """Return how much the pods of each domain count for a matcher.

        Parameters
        ----------
        matcher : Matcher
        bins : Bins
            The nodes that take part, by domain.
        alive : bool
            As in `counts`.

        Returns
        -------
        int64[bins.size]
            A copy of the current counts.
        """
        return self._counters.tally(matcher, bins, self.node_of, self.terminating if alive else None)

    def count_in_domain(self, matcher: Matcher, bins: Bins, n: int) -> int:
        """Return the entry of `tally` for node n's domain; 0 if `bins` excludes the node."""
        domain = bins.of[n]
        return 0 if domain == bins.size else self._counters.in_bin(matcher, bins, domain, self.node_of)

    def sparse_tally(self, matcher: Matcher, bins: Bins, *, alive: bool = False) -> dict[int, int] | None:
        """Return the nonzero entries of `tally` by domain; None if the matcher has more than a few pods."""
        return self._counters.sparse(matcher, bins, self.node_of, self.terminating if alive else None)

    def copy(self) -> State:
        """Return an independent copy."""
        other = object.__new__(type(self))
        other.cluster = self.cluster
        other.node_of = self.node_of.copy()
        other.terminating = self.terminating.copy()
        other.requested = self.requested.copy()
        other.nonzero = self.nonzero.copy()
        other.pod_count = self.pod_count.copy()
        other._totals = None
        other.nominations = self.nominations.copy()
        other._pods_on = self._pods_on.copy()
        other._counters = self._counters.copy()
        other.volumes = None if self.volumes is None else self.volumes.copy()
        other.claims = None if self.claims is None else self.claims.copy()
        other.quotas = None if self.quotas is None else self.quotas.copy()
        other.dirty_nodes = DirtyNodes()
        # a new version, because plugin caches for this state may refer to its live counters
        other.version = next(_versions)
        other.nominations_version = self.nominations_version
        return other


@cached(Dependency.STRUCTURE)
def _input_state(cluster: Cluster, state_type: type[State]) -> State:
    return state_type._of_input(cluster)  # noqa: SLF001
