"""Preemption dry runs that depend only on capacity, vectorised over nodes.

A dry run removes the evictable pods of a node, and then puts back (*reprieves*) each in turn if the preemptor
still fits. One step here reprieves a pod on every node, from one column of `PotentialVictims.pods`.

A *forced victim* is a pod that must leave because of another filter, such as a host port conflict (see
`dry_runs`). In array shapes, N counts all nodes, K those of one batch, D the pods of a node, P all
pods and R the resources. A *position* is an index into the K nodes.
"""

from collections.abc import Hashable
from functools import reduce
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..index.caches import Dependency, ProbationCache, cached
from ..loops.dry_runs import EARLINESS, WEIGHT
from ..plugins.base import NodeCapacity
from ..plugins.node_resources_fit import NodeResourcesFit, ResourceRequests, Shortages
from ..state.free_capacity import POD_SLOTS
from .candidate_cost import OFFSET, Candidate
from .importance import importance_of
from .potential_victims import NO_POD, PotentialVictims

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State
    from .pdb_tracker import PdbTracker

_FIRST_DEPTH: Final = 24
"""The number of pods that leave each node at first. If these free enough, all the others are reprieved."""

MAX_TABLES: Final = 32
"""The number of `DryRunTable`s kept; the least recently used are dropped first."""

# Rows of `DryRunTable.costs`, and of a table's inputs.
_VIOLATIONS, _COUNT = 0, 3
_FORCED, _VERSION = -2, -1

_NEVER_FITS: Final = 2**62
_SIGN_BIT: Final = 63


class DryRunInputs(NamedTuple):
    """The inputs of one preemption attempt.

    Attributes
    ----------
    i : int
        The preemptor.
    requests : ResourceRequests
        The preemptor's requests.
    victims : PotentialVictims
        The pods of lower priority than the preemptor, in this state.
    capacities : tuple of NodeCapacity
        Limits of other filters that behave like resources (`FilterPlugin.as_capacity`).
    forced : int64[N] or None
        The forced victim of each node, or `NO_POD`; None if no node has one.
    """

    state: State
    i: int
    pdb_tracker: PdbTracker
    fit: NodeResourcesFit
    requests: ResourceRequests
    victims: PotentialVictims
    capacities: tuple[NodeCapacity, ...] = ()
    forced: Ints | None = None

    @property
    def key(self) -> Hashable:
        """Equal for preemptors whose dry runs are alike, as long as the capacities' arrays are held."""
        return self.victims, self.requests, *[id(capacity.usage) for capacity in self.capacities]

    def shortages(self) -> Shortages:
        """Return the shortages that remain once all lower-priority pods are gone."""
        return self.fit.shortages(self.requests, self.victims.max_free.of(self.state, self.i))

    def fitting(self, among: Bools) -> Bools:
        """Return those nodes of a mask on which no shortage remains."""
        return self.fit.fitting(self.requests, self.victims.max_free.of(self.state, self.i), among)


class CapacityDryRuns:
    """The dry runs of one preemptor on some nodes (int64[K], at least one).

    Attributes
    ----------
    fits : bool[K]
        Whether the preemptor fits once the evictable pods are gone.
    helps : bool[K]
        Whether it fits, and at least one pod must be evicted.
    is_compliant : bool[K]
        Whether it `helps`, and no victim violates a PodDisruptionBudget.
    """

    def __init__(self, inputs: DryRunInputs, nodes: Ints) -> None:
        self._cluster, self._nodes, self._victims = inputs.state.cluster, nodes, inputs.victims
        self._table = table = dry_run_table(inputs)
        table.update(inputs, nodes)
        self.fits: Bools = table.fits.take(nodes)
        self.helps: Bools = self.fits & (table.costs[_COUNT].take(nodes) != 0)
        self.is_compliant: Bools = self.helps & (table.costs[_VIOLATIONS].take(nodes) == 0)

    def cheapest(self, positions: Ints) -> Candidate:
        """Return the candidate of the lowest `CandidateCost` among some that `helps` marks, at least one."""
        table = self._table
        best = table.cheapest_node(self._cluster, self._nodes[positions])
        pods = self._victims.pods[best].take(table.evicts[best].nonzero()[0])
        return candidate_of(self._cluster, best, pods[::-1], table.costs.item(_VIOLATIONS, best))


class DryRunTable:
    """The last dry run on each node, for the preemptors of one priority that have equal requests.

    A preemption changes one node, so the next one finds most results here. A result is valid while its inputs
    are the same: the spare capacity, the row of potential victims, and the forced victim.

    Attributes
    ----------
    fits : bool[N]
    costs : int64[5, N]
        Numbers that order the nodes as the fields of `CandidateCost` do, without the node's name.
    evicts : bool[N, D]
        Which pods of each node's row in `PotentialVictims.pods` are victims, once it has had a dry run.
    last_node : int
        The highest node of the last dry runs, or -1.
    """

    def __init__(self, inputs: DryRunInputs) -> None:
        cluster, n_nodes = inputs.state.cluster, inputs.state.cluster.n_nodes
        # Holding the capacities' arrays keeps their ids valid as a part of this table's key.
        self._usages = [_usage(cluster, r) for r in (*inputs.requests.rows, POD_SLOTS)]
        self._usages += [capacity.usage for capacity in inputs.capacities]
        self._inputs: Ints = np.empty((len(self._usages) + 2, n_nodes), dtype=np.int64)
        self._inputs[_VERSION] = -1
        self.fits: Bools = np.empty(n_nodes, dtype=np.bool_)
        self.costs: Ints = np.empty((5, n_nodes), dtype=np.int64)
        self.evicts: Bools = np.empty((n_nodes, inputs.victims.pods.shape[1]), dtype=np.bool_)
        self.last_node = -1

    def update(self, inputs: DryRunInputs, nodes: Ints) -> None:
        """Repeat the dry runs on those of some nodes whose inputs have changed."""
        inputs.victims.prepare(inputs.state, inputs.pdb_tracker, nodes)
        self.last_node = nodes.item(-1)
        current = _node_inputs(inputs, nodes)
        stale = (current != self._inputs.take(nodes, axis=1)).any(axis=0).nonzero()[0]
        if not stale.size:
            return
        if len(stale) < len(nodes):
            nodes, current = nodes[stale], current.take(stale, axis=1)
        self._run(inputs, nodes, current)
        for stored, values in zip(self._inputs, current, strict=True):
            stored[nodes] = values

    def cheapest_node(self, cluster: Cluster, nodes: Ints) -> int:
        """Return the one of some nodes whose result has the lowest `CandidateCost`."""
        for field in (*self.costs, cluster.name_ranks):
            values = field.take(nodes)
            if len(nodes := nodes.compress(values == values[values.argmin()])) == 1:
                break
        return nodes.item(0)

    def _widen_evicts(self, depth: int) -> None:
        if depth > self.evicts.shape[1]:
            earlier, self.evicts = self.evicts, np.zeros((len(self.evicts), depth), dtype=np.bool_)
            self.evicts[:, : earlier.shape[1]] = earlier

    def _run(self, inputs: DryRunInputs, nodes: Ints, node_inputs: Ints) -> None:
        cluster, victims, forced = inputs.state.cluster, inputs.victims, node_inputs[_FORCED]
        has_forced = inputs.forced is not None and forced.max() != NO_POD
        pods, amounts, spare = self._remove_pods(inputs, nodes, node_inputs[:_FORCED], all_pods=has_forced)
        fits = reduce(np.bitwise_or, spare) >= 0  # the sign bit marks any shortage
        if has_forced:
            is_forced = (pods == forced) & (forced != NO_POD)
            fits &= (forced == NO_POD) | is_forced.any(axis=0)  # else it may not be evicted
            amounts[:, 0][is_forced] = _NEVER_FITS
        evicts = _reprieve(amounts, spare)
        is_violating = np.arange(len(pods))[:, None] >= victims.n_compliant[nodes]
        weights = pod_table(cluster)[pods, WEIGHT] & evicts
        self.fits[nodes] = fits
        costs = (
            -np.add.reduce(evicts * is_violating),
            np.maximum.reduce(weights),
            np.add.reduce(weights),
            -np.add.reduce(evicts),
            np.maximum.reduce(pod_table(cluster)[pods, EARLINESS] & evicts),
        )
        for stored, values in zip(self.costs, costs, strict=True):
            stored[nodes] = values
        self._widen_evicts(len(pods))
        rows = np.zeros((len(nodes), self.evicts.shape[1]), dtype=np.bool_)
        rows[:, : len(pods)] = evicts.T
        self.evicts[nodes] = rows

    def _remove_pods(
        self, inputs: DryRunInputs, nodes: Ints, spare_before: Ints, *, all_pods: bool
    ) -> tuple[Ints, Ints, Ints]:
        """Remove the evictable pods of some nodes; without `all_pods`, not those that all nodes reprieve.

        Returns
        -------
        pods : int64[D, K]
        amounts : int64[D, R, K]
            What they use of the resources of which some node has too little; there is at least one.
        spare : int64[R, K]
            What is left of these after placing the preemptor.
        """
        rows = (spare_before.min(axis=1) < 0).nonzero()[0].tolist() or [0]
        sizes = inputs.victims.sizes[nodes]
        max_depth = max(sizes.item(sizes.argmax()), 1)
        depth = max_depth if all_pods else min(_FIRST_DEPTH, max_depth)
        while True:
            pods = inputs.victims.pods[nodes, :depth].T.copy()
            amounts = np.empty((depth, len(rows), len(nodes)), dtype=np.int64)
            for k, row in enumerate(rows):
                amounts[:, k] = self._usages[row].take(pods)
                if len(self._usages[row]) == len(inputs.state.cluster.pods):  # it has no entry for `NO_POD`
                    amounts[:, k] *= pods != NO_POD
            spare = np.add.reduce(amounts) + spare_before[rows]
            if depth == max_depth or spare.min() >= 0:
                return pods, amounts, spare
            depth = min(2 * depth, max_depth)


def candidate_of(cluster: Cluster, n: int, victims: Ints, n_violations: int) -> Candidate:
    """Return a candidate, given its victims in the order of reprieve."""
    return Candidate(
        n, tuple(sorted(victims.tolist(), key=importance_of(cluster).age_ranks.item)), n_violations
    )


def dry_run_table(inputs: DryRunInputs) -> DryRunTable:
    """Return the table of the preemptors that are like one; it is empty if there was none lately."""
    return _tables(inputs.state.cluster).get(inputs.key, lambda: DryRunTable(inputs))


@cached(Dependency.NODES | Dependency.PODS | Dependency.START_TIMES)
def _tables(cluster: Cluster) -> ProbationCache[Hashable, DryRunTable]:
    return ProbationCache(MAX_TABLES)


def _node_inputs(inputs: DryRunInputs, nodes: Ints) -> Ints:
    """Return a row of spare capacity for each resource, and then the rows `_FORCED` and `_VERSION`."""
    requests, free = inputs.requests, inputs.fit.free_capacity(inputs.state, inputs.i)
    demands = (*zip(requests.rows, requests.amounts, strict=True), (POD_SLOTS, 1))
    rows = [free[r].take(nodes) - amount for r, amount in demands]
    rows += [capacity.spare.take(nodes) for capacity in inputs.capacities]
    rows.append(np.full(len(nodes), NO_POD) if inputs.forced is None else inputs.forced.take(nodes))
    return np.array([*rows, inputs.victims.versions.take(nodes)], dtype=np.int64)


def _reprieve(amounts: Ints, spare: Ints) -> Ints:
    """Put back the removed pods from the last row up; return -1 for victims, else 0; int64[D, K].

    Such a mask of bits selects amounts several times faster than a Boolean one.
    """
    evicts = np.empty((len(amounts), spare.shape[1]), dtype=np.int64)
    by_resource = list(spare)  # views
    for usage, is_victim in zip(amounts[::-1], evicts[::-1], strict=True):
        spare -= usage
        np.right_shift(reduce(np.bitwise_or, by_resource), _SIGN_BIT, out=is_victim)
        spare += usage & is_victim
    return evicts


@cached(Dependency.PODS, any_queue=True)
def _usage(cluster: Cluster, r: int) -> Ints:
    """Return what each pod uses of a resource or of `POD_SLOTS`, and then 0 for `NO_POD`; int64[P + 1]."""
    return np.append(np.ones(len(cluster.pods), dtype=np.int64) if r == POD_SLOTS else cluster.usage[:, r], 0)


@cached(Dependency.PODS | Dependency.START_TIMES, any_queue=True)
def pod_table(cluster: Cluster) -> Ints:
    """Return each pod's usage, `WEIGHT` and `EARLINESS`; int64[P, R + 2].

    The weight is the priority plus `OFFSET`. The earliness is positive, and grows with priority and age.
    """
    importance = importance_of(cluster)
    earliness = len(cluster.pods) + 1 - importance.age_ranks
    return np.ascontiguousarray(np.column_stack((cluster.usage, importance.priorities + OFFSET, earliness)))
