"""The lower-priority pods of each node, shared by all preemptors of one priority.

Which pods may leave a node, and the order in which they are reprieved, do not depend on the preemptor's
requests. Both are computed on demand, and again after the node's pods or one of their PDBs have changed.

A *protected* pod has a lower priority but may not be evicted: it is exempt from eviction, is left to a
queueing system, or is guarded by a PDB that is exhausted (`reprieve_order.protected`).

To *reprieve* a pod is to put it back on its node in a dry run, so that it is not evicted. In array shapes, N
counts the nodes, and D the most potential victims of a node. A *moment* is a
point in a log of changes.
"""

from collections import defaultdict
from collections.abc import Collection
from itertools import chain
from typing import TYPE_CHECKING, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..index.caches import Dependency, cached, recently_used
from ..state.dirty_nodes import NEVER
from ..state.free_capacity import POD_SLOTS, FreeCapacity
from .importance import importance_of
from .reprieve_order import depends_on_terminating, exempt, lowest_guard, protected, violating

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State
    from .pdb_tracker import PdbTracker

NO_POD: Final = -1
"""In place of a pod."""

NO_GUARD: Final = 2**62
"""In place of a priority."""

_MAX_PRIORITIES: Final = 8
"""The number of priorities cached; the least recently used are dropped first."""

_NO_PODS: Final[frozenset[int]] = frozenset()

_FEW_NODES: Final = 64
"""Up to this many nodes are summed individually."""


class PotentialVictims:
    """The pods of each node that are below one priority. Call `follow` before any query.

    Attributes
    ----------
    has_pods : bool[N]
        Whether a node has any, protected or not.
    max_free : FreeCapacity
        The capacity that is free once they are all gone.
    pods : int64[N, D]
        A row for each node on which `prepare` was called: the pods that are not protected, the last to be
        reprieved first, and then `NO_POD`.
    sizes, n_compliant : int64[N]
        How many pods a row has, and how many of its first ones violate no PDB if all are evicted.
    guards : int64[N]
        The `lowest_guard` of the pods that a row omits, or `NO_GUARD`.
    is_stale : bool[N]
        Whether a node's row must be prepared before it is read.
    versions : int64[N]
        How often each row has been computed.
    """

    def __init__(self, cluster: Cluster, priority: int) -> None:
        self._importance, n_nodes = importance_of(cluster), cluster.n_nodes
        self._priority = priority
        self._rank_of = self._importance.ranks.data.__getitem__
        self._is_lower = (self._importance.priorities < priority).tobytes()  # by pod
        self._moment = NEVER
        # The PDB tracker as of the last call to `follow`, to find out what has changed since.
        self._pdb_moment: tuple[int, int] | None = None
        self._last_allowed: Ints | None = None
        self._last_charged_pods: frozenset[int] = frozenset()
        # Budget -> node -> how many potential victims there would charge it.
        self._charges: defaultdict[int, dict[int, int]] = defaultdict(dict)
        self._lower_on: list[list[int] | None] = [None] * n_nodes  # as of that call; None if not listed yet
        self._pods_on: list[tuple[int, ...]] = [()] * n_nodes  # of any priority, as of that call
        self._terminating: Bools = np.zeros(len(cluster.pods), dtype=np.bool_)  # likewise, if it matters
        self._usage: Ints = np.zeros((len(cluster.resources) + 1, n_nodes), dtype=np.int64)
        self.max_free = FreeCapacity(self._usage)
        self.is_stale: Bools = np.ones(n_nodes, dtype=np.bool_)
        self.has_pods: Bools = np.zeros(n_nodes, dtype=np.bool_)
        self.pods: Ints = np.full((n_nodes, 1), NO_POD)
        self.sizes: Ints = np.zeros(n_nodes, dtype=np.int64)
        self.n_compliant: Ints = np.zeros(n_nodes, dtype=np.int64)
        self.guards: Ints = np.full(n_nodes, NO_GUARD)
        self.versions: Ints = np.zeros(n_nodes, dtype=np.int64)

    def follow(self, state: State, pdb_tracker: PdbTracker) -> None:
        """Invalidate the nodes whose pods or PDBs have changed since the last call."""
        if self._moment is not state.dirty_nodes.moment:
            self._follow_pods(state)
        if pdb_tracker.moment != self._pdb_moment:
            self._follow_pdbs(state, pdb_tracker)

    def _follow_pods(self, state: State) -> None:
        cluster, pods_on = state.cluster, state.pods_by_node
        dirty = state.dirty_nodes.since(self._moment)
        self._moment = state.dirty_nodes.moment
        nodes = range(cluster.n_nodes) if dirty is None else set(dirty)
        if depends_on_terminating(cluster):
            self._follow_terminating(state, nodes)
        changed = [n for n in nodes if pods_on[n] is not self._pods_on[n]]
        is_bulk = len(changed) > max(_FEW_NODES, cluster.n_nodes // 4)
        for n in changed:
            earlier_pods, pods_now = self._pods_on[n], pods_on[n]
            self._pods_on[n] = pods_now
            # The queue is in order of priority, so most changes add a pod that is no potential victim.
            if pods_now and not self._is_lower[pods_now[-1]] and pods_now[:-1] == earlier_pods:
                continue
            earlier, self._lower_on[n] = self._lower_on[n], None
            if is_bulk and earlier is None:
                continue  # its row is stale already
            if (lower := self._lower_priority_pods(n)) != earlier:
                self.is_stale[n] = True
                if not is_bulk:
                    self._usage[:-1, n] = np.add.reduce(cluster.usage.take(lower, axis=0))
                    self._usage[POD_SLOTS, n] = self.has_pods[n] = len(lower)
        if is_bulk:
            pods = np.flatnonzero((state.node_of >= 0) & (self._importance.priorities < self._priority))
            self._usage[:] = 0
            np.add.at(self._usage[:-1].T, state.node_of[pods], cluster.usage[pods])
            self._usage[POD_SLOTS] = np.bincount(state.node_of[pods], minlength=cluster.n_nodes)
            self.has_pods = self._usage[POD_SLOTS] > 0

    def _follow_terminating(self, state: State, nodes: Collection[int]) -> None:
        """Invalidate those of some nodes on which a pod was marked as terminating, or is no longer."""
        now, before = state.terminating.data, self._terminating.data
        if len(nodes) > _FEW_NODES:
            marked = (state.terminating != self._terminating).nonzero()[0].tolist()
        else:
            marked = [j for n in nodes for j in state.pods_by_node[n] if now[j] != before[j]]
        for j in marked:
            before[j] = now[j]
            if (n := state.node_of.item(j)) >= 0:
                self.is_stale[n] = True

    def _follow_pdbs(self, state: State, pdb_tracker: PdbTracker) -> None:
        """Invalidate the nodes with a pod that was newly charged, or whose PDB's allowance has changed.

        An allowance does not matter to a node as long as it covers all potential victims there.
        """
        allowed = np.array(pdb_tracker.allowed, dtype=np.int64)
        charged_pods = pdb_tracker.charged_pods
        if self._last_allowed is not None:
            for budget in np.flatnonzero(allowed != self._last_allowed).tolist():
                lowest = min(allowed.item(budget), self._last_allowed.item(budget))
                self.is_stale[[n for n, count in self._charges[budget].items() if count > lowest]] = True
            nodes = state.node_of[list(charged_pods ^ self._last_charged_pods)]
            self.is_stale[nodes[nodes >= 0]] = True
        self._pdb_moment = pdb_tracker.moment
        self._last_allowed = allowed
        self._last_charged_pods = charged_pods

    def _lower_priority_pods(self, n: int) -> list[int]:
        if (lower := self._lower_on[n]) is None:
            is_lower = self._is_lower
            lower = self._lower_on[n] = [j for j in self._pods_on[n] if is_lower[j]]
        return lower

    def prepare(self, state: State, pdb_tracker: PdbTracker, nodes: Ints) -> None:
        """Compute the rows of those of the given nodes that have no valid one."""
        for n in nodes[self.is_stale.take(nodes)].tolist():
            pods, n_violating, self.guards[n] = self._in_reprieve_order(state, pdb_tracker, n)
            if (missing := len(pods) - self.pods.shape[1]) > 0:
                self.pods = np.pad(self.pods, ((0, 0), (0, missing)), constant_values=NO_POD)
            row = pods[::-1] + [NO_POD] * (self.sizes.item(n) - len(pods))  # the rest is `NO_POD` already
            self.pods[n, : len(row)] = row
            self.sizes[n] = len(pods)
            self.n_compliant[n] = len(pods) - n_violating
            self.versions[n] += 1
            self.is_stale[n] = False

    def _in_reprieve_order(self, state: State, pdb_tracker: PdbTracker, n: int) -> tuple[list[int], int, int]:
        """Return a node's evictable pods, how many of the first would violate a PDB, and its `guards`."""
        cluster, allowed = state.cluster, pdb_tracker.allowed
        lower, guard = sorted(self._lower_priority_pods(n), key=self._rank_of), None
        charges = list(map(pdb_tracker.budgets_to_charge, lower)) if allowed else []
        counts: dict[int, int] = {}
        for budget in chain.from_iterable(charges):
            counts[budget] = counts.get(budget, 0) + 1
        exceeded = set()
        for budget, count in counts.items():
            self._charges[budget][n] = count
            if count > allowed[budget]:
                exceeded.add(budget)
        protected_pods, violating_pods = exempt(cluster, state, lower), _NO_PODS
        if exceeded:  # only the pods of these PDBs can violate one, or be protected by a guard
            at_risk = [j for j, own in zip(lower, charges, strict=True) if not exceeded.isdisjoint(own)]
            protected_pods |= protected(cluster, state, at_risk, self._priority, pdb_tracker)
            if at_risk := [j for j in at_risk if j not in protected_pods]:
                violating_pods = violating(cluster, state, at_risk, self._priority, pdb_tracker)
        if protected_pods:
            lower = [j for j in lower if j not in protected_pods]
            guard = lowest_guard(cluster, protected_pods)
        if violating_pods:
            lower.sort(key=lambda j: j not in violating_pods)
        return lower, len(violating_pods), NO_GUARD if guard is None else guard


def potential_victims(state: State, i: int, pdb_tracker: PdbTracker) -> PotentialVictims:
    """Return the current potential victims of pod i."""
    cluster, priority = state.cluster, state.cluster.pods[i].priority
    victims = recently_used(
        _by_priority(cluster), priority, lambda: PotentialVictims(cluster, priority), _MAX_PRIORITIES
    )
    victims.follow(state, pdb_tracker)
    return victims


@cached(Dependency.NODES | Dependency.PODS | Dependency.START_TIMES)
def _by_priority(cluster: Cluster) -> dict[int, PotentialVictims]:
    return {}
