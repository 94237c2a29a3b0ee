"""The lower-priority pods of each node, shared by all preemptors of one priority.

Which pods may leave a node, and the order in which they are reprieved, do not depend on the preemptor's
requests. Both are computed on demand, and again after the node's pods or one of their PDBs have changed.

A *protected* pod has a lower priority but may not be evicted: it is exempt from eviction, is left to a
queueing system, or is guarded by a PDB that is exhausted (`reprieve_order.protected`).

To *reprieve* a pod is to put it back on its node in a dry run, so that it is not evicted. In array shapes, N
counts the nodes and R the resources. A *moment* is a point in a log of changes.
"""

from dataclasses import dataclass
from itertools import count
from typing import TYPE_CHECKING, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..index.caches import Dependency, cached, recently_used
from ..state.dirty_nodes import NEVER
from .importance import importance_of
from .reprieve_order import protected, violating

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State
    from .pdb_tracker import PdbTracker

_MAX_PRIORITIES: Final = 8
"""The number of priorities cached; the least recently used are dropped first."""

_versions = count(1)


@dataclass(frozen=True, slots=True, eq=False)
class VictimList:
    """A flat list of M potential victims on K nodes, sorted by node and then in reprieve order.

    Attributes
    ----------
    pods, positions : int64[M]
        The pods, and the position of each pod's node among the K nodes.
    violates : bool[M]
        Whether each eviction would violate a PDB if all these pods were evicted.
    """

    pods: Ints
    positions: Ints
    violates: Bools


class PotentialVictims:
    """The pods of each node that are below one priority. Call `follow` before any query.

    Attributes
    ----------
    usage : int64[R + 1, N]
        The total usage of each node's lower-priority pods; the last row is their number.
    evictable_usage : int64[R + 1, N]
        The same without protected pods; valid for the nodes that `prepare` was called with.
    versions : int64[N]
        Changes with a node's list of victims; 0 if the list is not prepared.
    """

    def __init__(self, cluster: "Cluster", priority: int) -> None:
        self.importance = importance_of(cluster)
        self._priority = priority
        self._is_lower = (self.importance.priorities < priority).tobytes()  # by pod
        self._moment = NEVER
        # The PDB tracker as of the last call to `follow`, to find out what has changed since.
        self._pdb_moment: tuple[int, int] | None = None
        self._last_allowed: Ints | None = None
        self._last_charged_pods: frozenset[int] = frozenset()
        self._nodes_of_budget: dict[int, set[int]] = {}
        self.usage: Ints = np.zeros((len(cluster.resources) + 1, cluster.n_nodes), dtype=np.int64)
        self.evictable_usage: Ints = np.zeros_like(self.usage)
        self._max_free: Ints = np.zeros_like(self.usage)
        self._max_free_versions = (0, 0)  # of the state and its nominations
        self.versions: Ints = np.zeros(cluster.n_nodes, dtype=np.int64)
        # A row for each node: `_sizes` pods, of which the first `_n_violating` would break a PDB.
        self._pods: Ints = np.zeros((cluster.n_nodes, 0), dtype=np.int64)
        self._sizes: Ints = np.zeros(cluster.n_nodes, dtype=np.int64)
        self._n_violating: Ints = np.zeros(cluster.n_nodes, dtype=np.int64)

    def follow(self, state: "State", pdb_tracker: "PdbTracker") -> None:
        """Invalidate the nodes whose pods or PDBs have changed since the last call."""
        dirty = state.dirty_nodes.since(self._moment)
        self._moment = state.dirty_nodes.moment
        cluster = state.cluster
        # Sum all nodes at once if the changed ones are unknown (None) or more than a quarter.
        if dirty is None or len(dirty) * 4 > cluster.n_nodes:
            pods = np.flatnonzero((state.node_of >= 0) & (self.importance.priorities < self._priority))
            self.usage[:] = 0
            np.add.at(self.usage[:-1].T, state.node_of[pods], cluster.usage[pods])
            self.usage[-1] = np.bincount(state.node_of[pods], minlength=cluster.n_nodes)
            self.versions[slice(None) if dirty is None else dirty] = 0
        else:
            for n in set(dirty):
                self._sum_into(self.usage, n, cluster, self._lower_priority_pods(state, n))
                self.versions[n] = 0
        if pdb_tracker.moment != self._pdb_moment:
            self._follow_pdbs(state, pdb_tracker)

    def _follow_pdbs(self, state: "State", pdb_tracker: "PdbTracker") -> None:
        """Invalidate the nodes with a pod that was newly charged, or whose PDB's allowance has changed."""
        allowed = np.array(pdb_tracker.allowed, dtype=np.int64)
        charged_pods = pdb_tracker.charged_pods
        if self._last_allowed is not None:
            for budget in np.flatnonzero(allowed != self._last_allowed).tolist():
                affected_nodes = self._nodes_of_budget.pop(budget, ())
                self.versions[list(affected_nodes)] = 0
            nodes = state.node_of[list(charged_pods ^ self._last_charged_pods)]
            self.versions[nodes[nodes >= 0]] = 0
        self._pdb_moment = pdb_tracker.moment
        self._last_allowed = allowed
        self._last_charged_pods = charged_pods

    def _lower_priority_pods(self, state: "State", n: int) -> list[int]:
        is_lower = self._is_lower
        return [j for j in state.pods_on(n) if is_lower[j]]

    def max_free(self, state: "State", i: int) -> Ints:
        """Return the free capacity and pod slots without these pods, but with pod i's competitors.

        Pod i must have this priority, and no nomination. The result (int64[R + 1, N]) is shared.
        """
        if self._max_free_versions != (versions := (state.version, state.nominations_version)):
            self._max_free_versions, cluster, free = versions, state.cluster, self._max_free
            np.subtract(cluster.allocatable, state.requested, out=free[:-1])
            np.subtract(cluster.allowed_pods, state.pod_count, out=free[-1])
            free += self.usage
            if state.nominated:
                competitors = state.nominations.competing_usage(i)
                free[:-1] -= competitors.usage
                free[-1] -= competitors.count
        return self._max_free

    @staticmethod
    def _sum_into(table: Ints, n: int, cluster: "Cluster", pods: list[int]) -> None:
        """Write the total usage and the number of `pods` into column n of `table`."""
        table[:-1, n] = cluster.usage.take(pods, axis=0).sum(axis=0)
        table[-1, n] = len(pods)

    def prepare(self, state: "State", pdb_tracker: "PdbTracker", nodes: Ints) -> None:
        """Compute the victim lists of those of the given nodes that have no valid one."""
        cluster = state.cluster
        for n in nodes[self.versions[nodes] == 0].tolist():
            lower = sorted(self._lower_priority_pods(state, n), key=self.importance.ranks.item)
            if pdb_tracker.allowed:
                for j in lower:
                    for budget in pdb_tracker.budgets_to_charge(j):
                        self._nodes_of_budget.setdefault(budget, set()).add(n)
            if protected_pods := protected(cluster, state, lower, self._priority, pdb_tracker):
                lower = [j for j in lower if j not in protected_pods]
                self._sum_into(self.evictable_usage, n, cluster, lower)
            else:
                self.evictable_usage[:, n] = self.usage[:, n]
            if violating_pods := violating(cluster, state, lower, self._priority, pdb_tracker):
                lower.sort(key=lambda j: j not in violating_pods)  # violating pods are reprieved first
            if len(lower) > self._pods.shape[1]:
                self._pods = np.pad(self._pods, ((0, 0), (0, len(lower) - self._pods.shape[1])))
            self._pods[n, : len(lower)] = lower
            self._sizes[n] = len(lower)
            self._n_violating[n] = len(violating_pods)
            self.versions[n] = next(_versions)

    def on(self, nodes: Ints) -> VictimList:
        """Return the evictable pods of some prepared nodes."""
        sizes = self._sizes[nodes]
        positions = np.arange(len(nodes)).repeat(sizes)
        first_of_node = sizes.cumsum() - sizes
        ranks_on_node = np.arange(len(positions)) - first_of_node[positions]
        victim_nodes = nodes[positions]
        flat_indices = victim_nodes * self._pods.shape[1] + ranks_on_node
        return VictimList(
            pods=self._pods.take(flat_indices),
            positions=positions,
            violates=ranks_on_node < self._n_violating[victim_nodes],
        )


def potential_victims(state: "State", i: int, pdb_tracker: "PdbTracker") -> PotentialVictims:
    """Return the current potential victims of pod i."""
    cluster, priority = state.cluster, state.cluster.pods[i].priority
    victims = recently_used(
        _by_priority(cluster), priority, lambda: PotentialVictims(cluster, priority), _MAX_PRIORITIES
    )
    victims.follow(state, pdb_tracker)
    return victims


@cached(Dependency.NODES | Dependency.PODS | Dependency.START_TIMES)
def _by_priority(cluster: "Cluster") -> dict[int, PotentialVictims]:
    return {}
