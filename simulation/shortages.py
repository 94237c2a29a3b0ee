"""Prove that a pod or a gang still lacks resources, by counting the copies of its pods that fit.

This holds if only NodeResourcesFit and filters that read nothing but the node apply to it. The counts of all
such pods are kept for each node, and updated where its free capacity has changed. K is the number of distinct
demands, N that of the nodes, and R that of the resources, with the pod slots as the last.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

import numpy as np

from ..framework.cycle.runtime import framework_for
from ..framework.index.caches import Dependency, cached
from ..framework.plugins.base import StaticFilter
from ..framework.plugins.node_resources_fit import resource_demand
from ..framework.rules.affinity_groups import matching_carriers

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..framework.definitions.arrays import Bools, Ints
    from ..framework.index.cluster import Cluster
    from ..framework.state.state import State

_UNLIMITED: Final = np.iinfo(np.int64).max


@dataclass(frozen=True, slots=True)
class Demand:
    """A row of `Shortages`, and the priority below which its pods may evict others; None if they may not."""

    row: int
    evicts_below: int | None


class _Counts:
    """How many copies of each demand fit on each node (`by_node`, int64[K, N]), given a free capacity."""

    def __init__(self, n_nodes: int) -> None:
        self.by_node: Ints = np.zeros((0, n_nodes), dtype=np.int64)
        self.totals: list[int] = []
        self.version = -1
        self._totals: Ints = np.zeros(0, dtype=np.int64)
        self._free: Ints | None = None

    def update(self, demands: Ints, eligible: Bools, free: Ints) -> None:
        n_known = len(self.by_node)
        if self._free is not None and len(nodes := (free != self._free).any(axis=0).nonzero()[0]):
            counts = _copies(demands[:n_known], free[:, nodes]) * eligible[:n_known, nodes]
            self._totals += (counts - self.by_node[:, nodes]).sum(axis=1)
            self.by_node[:, nodes] = counts
        if n_known < len(demands):
            counts = _copies(demands[n_known:], free) * eligible[n_known:]
            self.by_node = np.concatenate((self.by_node, counts))
            self._totals = np.concatenate((self._totals, counts.sum(axis=1)))
        self._free, self.totals = free, self._totals.tolist()


def _copies(demands: Ints, free: Ints) -> Ints:
    """Return how often each demand, int64[K, R], fits into each free capacity, int64[R, N]."""
    amounts = demands[:, :, None]
    quotients = np.where(amounts > 0, free // np.maximum(amounts, 1), _UNLIMITED)
    copies: Ints = np.maximum(quotients.min(axis=1), 0)
    return copies


class Shortages:
    """The demands of pending pods in one revision of the index."""

    def __init__(self, cluster: Cluster) -> None:
        self._rows: dict[int, int | None] = {}  # by class
        self._demands: Ints = np.zeros((0, len(cluster.resources) + 1), dtype=np.int64)
        self._eligible: Bools = np.zeros((0, cluster.n_nodes), dtype=np.bool_)
        self._counts: dict[int | None, _Counts] = {}  # by the priority below which pods are evicted

    def demand(self, cluster: Cluster, state: State, i: int) -> Demand | None:
        """Return the demand of pod i; None if more than resources decides whether it fits."""
        info = cluster.pods[i]
        if info.cls not in self._rows:
            self._rows[info.cls] = None
            if depends_only_on_resources(cluster, state, i):
                self._rows[info.cls] = len(self._demands)
                amounts = (*(resource_demand(cluster, i) or ()), 1)
                self._demands = np.vstack((self._demands, amounts))
                self._eligible = np.vstack((self._eligible, framework_for(cluster, i).statically_passing(i)))
        row = self._rows[info.cls]
        may_evict = info.preempts and info.priority > cluster.lowest_priority
        return None if row is None else Demand(row, info.priority if may_evict else None)

    def n_fitting(self, state: State, demand: Demand, *, evicting: bool) -> int:
        """Return how many pods fit, ignoring nominations; with `evicting`, once all victims are gone."""
        return self._current(state, demand.evicts_below if evicting else None).totals[demand.row]

    def n_fitting_by_domain(self, state: State, demand: Demand, domains: Sequence[Ints]) -> list[int]:
        """Return how many pods fit in each of some sets of nodes."""
        by_node = self._current(state, None).by_node[demand.row]
        return [int(by_node[nodes].sum()) for nodes in domains]

    def n_fitting_by_node(self, state: State, demand: Demand) -> Ints:
        """Return how many pods fit on each node; valid until the next query."""
        by_node: Ints = self._current(state, None).by_node[demand.row]
        return by_node

    def max_pods(self, state: State, pods: Mapping[int, int]) -> int:
        """Bound how many of some pods fit together, given their numbers by row.

        For each resource, the smallest requests fill each node, and the sum of the nodes.
        """
        rows = list(pods)
        nodes = self._current(state, None).by_node[rows].any(axis=0)
        free = np.maximum(free_capacity(state, None)[:, nodes], 0)
        sums = np.sort(np.repeat(self._demands[rows], list(pods.values()), axis=0), axis=0).cumsum(axis=0).T
        by_node = [needed.searchsorted(offered, "right") for needed, offered in zip(sums, free, strict=True)]
        pooled = (sums <= np.minimum(free, sums[:, -1:]).sum(axis=1, dtype=object)[:, None]).all(axis=0)
        return min(int(np.min(by_node, axis=0).sum()), int(pooled.sum()))

    def has_full_node(self, state: State, demand: Demand) -> bool:
        """Whether NodeResourcesFit rejects a node."""
        by_node = self._current(state, None).by_node[demand.row]
        return bool(np.count_nonzero(by_node) < np.count_nonzero(self._eligible[demand.row]))

    def _current(self, state: State, evicts_below: int | None) -> _Counts:
        counts = self._counts.get(evicts_below)
        if counts is None:
            counts = self._counts[evicts_below] = _Counts(state.cluster.n_nodes)
        if counts.version != state.version or len(counts.totals) < len(self._demands):
            counts.update(self._demands, self._eligible, free_capacity(state, evicts_below))
            counts.version = state.version
        return counts


def free_capacity(state: State, evicts_below: int | None) -> Ints:
    """Return the free amounts, int64[R, N], once the pods below a priority are gone."""
    cluster = state.cluster
    free = np.concatenate((cluster.allocatable - state.requested, [cluster.allowed_pods - state.pod_count]))
    if evicts_below is not None:
        victims = np.flatnonzero((state.node_of >= 0) & (_priorities(cluster) < evicts_below))
        nodes = state.node_of[victims]
        np.add.at(free[:-1].T, nodes, cluster.usage[victims])
        free[-1] += np.bincount(nodes, minlength=cluster.n_nodes)
    return free


def lowest_running_priority(cluster: Cluster, state: State) -> int:
    """Return the lowest priority of the pods on nodes, which is very high if there are none."""
    return int(_priorities(cluster)[state.node_of >= 0].min(initial=_UNLIMITED))


@cached(Dependency.PODS)
def _priorities(cluster: Cluster) -> Ints:
    return np.array([info.priority for info in cluster.pods], dtype=np.int64)


def depends_only_on_resources(cluster: Cluster, state: State, i: int) -> bool:
    """Whether NodeResourcesFit is pod i's last filter in every state, and the others read only the nodes."""
    framework, info = framework_for(cluster, i), cluster.pods[i]
    if cluster.dtype is object or state.claims is not None or info.usage != info.request:
        return False
    cycle = framework.pre_filter(state, i)
    filters = [plugin for plugin, _ in cycle.active_filters]
    if cycle.rejected is not None or cycle.excluded_nodes is not None:
        return False
    return (
        filters[-1:] == [framework.resources_filter]
        and all(isinstance(plugin, StaticFilter) for plugin in filters[:-1])
        and not matching_carriers(cluster, "required_anti_affinity", i)
    )
