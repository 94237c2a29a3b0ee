"""Preemption dry runs that depend only on capacity, vectorised over nodes and cached between preemptors.

A dry run removes the evictable pods of a node, and then puts back (*reprieves*) as many as possible while the
preemptor still fits. Preemptors with equal priority and requests get the same result, and few nodes change
between their attempts. For each node, the cache stores whether the preemptor can fit and the cost of the
victims.

An entry is recomputed on demand after the node's potential victims, nominated pods, capacities or
*forced victim* have changed. A forced victim is a pod that must leave because of another filter, such as a
host port conflict (see `dry_runs`).

In array shapes, N counts all nodes, K the nodes of one call, M their potential victims and R the requested
resources. A victim's *position* is the index of its node among the K nodes. A *moment* is a point in a log of
changed nodes (`DirtyNodes`).
"""

from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..definitions.resources import submatrix
from ..index.caches import recently_used
from ..plugins.base import NodeCapacity
from ..plugins.node_resources_fit import ResourceRequests
from ..state.dirty_nodes import NEVER
from .candidate_cost import OFFSET, CandidateCost
from .importance import importance_of
from .potential_victims import PotentialVictims, VictimList

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ..index.cluster import Cluster
    from ..state.state import State
    from .pdb_tracker import PdbTracker

_MAX_CLASSES: Final = 64
"""The number of classes whose runs are cached; the least recently used are dropped first."""

_LATEST: Final = np.iinfo(np.int64).max
"""A start time after all others, which excludes a pod from a minimum."""


class DryRunInputs(NamedTuple):
    """The inputs of one preemption attempt.

    Attributes
    ----------
    state : State
    i : int
        The preemptor.
    pdb_tracker : PdbTracker
    requests : ResourceRequests
        The preemptor's requests.
    victims : PotentialVictims
        The pods of lower priority than the preemptor, in this state.
    capacities : tuple of NodeCapacity
        Limits of other filters that behave like resources (`FilterPlugin.as_capacity`).
    """

    state: "State"
    i: int
    pdb_tracker: "PdbTracker"
    requests: ResourceRequests
    victims: PotentialVictims
    capacities: tuple[NodeCapacity, ...] = ()


class CapacityDryRuns:
    """The capacity-only dry runs of one preemptor class.

    Attributes
    ----------
    fits : bool[N]
        The nodes that have evictable pods, and on which the preemptor fits once these are gone.
    evicts : bool[N]
        The nodes in `fits` on which at least one pod must be evicted.
    costs : int64[6, N]
        One row for each field of `CandidateCost`; valid for the nodes in `evicts`.
    """

    __slots__ = ("_capacities", "_inputs", "_moment", "costs", "evicts", "fits")

    def __init__(self, n_nodes: int, capacities: tuple[NodeCapacity, ...]) -> None:
        self._capacities = capacities  # holding them keeps the ids in the key of `shared_runs` valid
        # For each node, what its result was computed for: the `PotentialVictims.versions` entry, the forced
        # victim, and the spare amount of each capacity. Version 0 marks a result as stale.
        self._inputs: Ints = np.zeros((2 + len(capacities), n_nodes), dtype=np.int64)
        self._moment = NEVER
        self.fits: Bools = np.zeros(n_nodes, dtype=np.bool_)
        self.evicts: Bools = np.zeros(n_nodes, dtype=np.bool_)
        self.costs: Ints = np.zeros((len(CandidateCost._fields), n_nodes), dtype=np.int64)

    def update(self, attempt: DryRunInputs, nodes: Ints, forced: Ints) -> None:
        """Recompute the stale results of `nodes`; `forced` holds each node's forced victim, or -1."""
        log = attempt.state.nominations.dirty_nodes
        changed_nominations = log.since(self._moment)
        # If the log does not reach back far enough, any node may have changed.
        self._inputs[0, slice(None) if changed_nominations is None else changed_nominations] = 0
        self._moment = log.moment
        attempt.victims.prepare(attempt.state, attempt.pdb_tracker, nodes)
        stale = np.zeros(len(nodes), dtype=np.bool_)
        inputs = attempt.victims.versions[nodes], forced, *(each.spare[nodes] for each in attempt.capacities)
        for stored, current in zip(self._inputs, inputs, strict=True):
            stale |= stored[nodes] != current
            stored[nodes] = current
        nodes, forced = nodes[stale], forced[stale]
        if not nodes.size:
            return
        self.fits[nodes] = self.evicts[nodes] = False
        # Protected pods rule out many nodes, whose other pods need not be listed.
        freed = attempt.victims.evictable_usage  # the last row is the number of evictable pods
        spare = spare_capacity(attempt, freed, nodes)
        has_capacity = np.logical_and.reduce(spare >= 0) & (freed[-1].take(nodes) > 0)
        nodes, forced, spare = nodes[has_capacity], forced[has_capacity], spare.compress(has_capacity, axis=1)
        self.fits[nodes], victims = _dry_run(attempt, nodes, forced, spare)
        if victims.pods.size:
            self._record_costs(attempt.state.cluster, nodes, victims)

    def _record_costs(self, cluster: "Cluster", nodes: Ints, victims: VictimList) -> None:
        """Compute and store the `CandidateCost` of each of `nodes` that has victims."""
        importance = importance_of(cluster)
        count = np.bincount(victims.positions)
        with_victims = count.nonzero()[0]
        nodes = nodes[with_victims]
        # The victims are sorted by node, so `reduceat` from each node's first victim aggregates by node.
        first = victims.positions.searchsorted(with_victims)
        priorities = importance.priorities[victims.pods]
        highest = np.maximum.reduceat(priorities, first)
        starts = np.where(
            priorities == highest.repeat(count[with_victims]), importance.starts[victims.pods], _LATEST
        )
        self.evicts[nodes] = True
        self.costs[:, nodes] = (  # in the order of the fields of `CandidateCost`
            np.add.reduceat(victims.violates, first, dtype=np.int64),
            highest,
            np.add.reduceat(priorities + OFFSET, first),
            count[with_victims],
            -np.minimum.reduceat(starts, first),
            cluster.name_ranks[nodes],
        )


def shared_runs(
    cache: "dict[Hashable, CapacityDryRuns]", attempt: DryRunInputs, *, forcing: bool
) -> CapacityDryRuns:
    """Return the cached runs of preemptors with the same priority, requests and kinds of capacities.

    A preemptor that is itself nominated gets uncached runs, because it must ignore its own nomination. Those
    with forced victims (`forcing`) get a separate entry, so that they do not invalidate the others' results.
    """
    cluster, requests = attempt.state.cluster, attempt.requests
    new_runs = partial(CapacityDryRuns, cluster.n_nodes, attempt.capacities)
    if attempt.i in attempt.state.nominated:
        return new_runs()
    priority, kinds = cluster.pods[attempt.i].priority, (id(each.usage) for each in attempt.capacities)
    key: Hashable = priority, tuple(requests.rows), tuple(requests.amounts), forcing, *kinds
    return recently_used(cache, key, new_runs, _MAX_CLASSES)


def _dry_run(attempt: DryRunInputs, nodes: Ints, forced: Ints, spare: Ints) -> tuple[Bools, VictimList]:
    """Reprieve as many pods as possible on some nodes, given their `spare_capacity` without any of them.

    Returns
    -------
    fits : bool[K]
        See `CapacityDryRuns.fits`.
    victims : VictimList
        The victims on the nodes where the preemptor fits.
    """
    requests = attempt.requests
    potential = attempt.victims.on(nodes)
    pods, positions = potential.pods, potential.positions
    usage = attempt.state.cluster.usage.take(pods, axis=0).T[requests.row_index]
    n_evictable = attempt.victims.evictable_usage[-1].take(nodes)
    if len(usage) and not np.count_nonzero(spare[-1] < n_evictable):  # usually no node lacks pod slots
        usage, spare = np.ascontiguousarray(usage), spare[:-1]
    else:
        usage = np.concatenate((usage, np.ones((1, len(pods)), dtype=np.int64)))
    for capacity in attempt.capacities:  # each adds a row, like one more resource
        amounts = capacity.usage[pods][None]
        usage = np.concatenate((usage, amounts))
        spare = np.concatenate(
            (spare, capacity.spare[nodes] + _sum_by_position(amounts, positions, len(nodes)))
        )
    is_forced = pods == forced[positions]
    # A node is usable if it has no forced victim, or if that victim is among the evictable pods.
    usable = forced < 0
    usable[positions[is_forced]] = True
    fits: Bools = usable & np.logical_and.reduce(spare >= 0)
    is_victim = fits[positions]
    may_stay = (is_victim & ~is_forced).nonzero()[0]
    _reprieve(is_victim, may_stay, positions, usage, spare)
    return fits, VictimList(pods[is_victim], positions[is_victim], potential.violates[is_victim])


def spare_capacity(
    attempt: DryRunInputs, freed: Ints, nodes: Ints | slice, *, nominated: bool = True
) -> Ints:
    """Return the resources and pod slots that remain after placing the preemptor; int64[R + 1, K].

    Parameters
    ----------
    attempt : Attempt
    freed : int64[resources + 1, N]
        The usage and number of the pods that leave.
    nodes : int64[K] or slice
    nominated : bool
        Whether to subtract the requests of nominated pods.
    """
    state, requests = attempt.state, attempt.requests
    allocatable = submatrix(state.cluster.allocatable, requests.row_index, nodes)
    spare = np.empty((len(allocatable) + 1, allocatable.shape[1]), dtype=np.int64)
    free, slots = spare[:-1], spare[-1]  # views
    np.subtract(allocatable, submatrix(state.requested, requests.row_index, nodes), out=free)
    free += submatrix(freed, requests.row_index, nodes)
    free -= requests.demand
    np.subtract(state.cluster.allowed_pods[nodes], state.pod_count[nodes], out=slots)
    slots += freed[-1][nodes]
    slots -= 1
    if nominated and state.nominated:
        expected = state.nominations.competing_usage(attempt.i)
        free -= submatrix(expected.usage, requests.row_index, nodes)
        slots -= expected.count[nodes]
    return spare


def fits_without_victims(attempt: DryRunInputs) -> Bools:
    """Return the nodes with enough capacity for the preemptor once all lower-priority pods are gone."""
    state, requests, victims = attempt.state, attempt.requests, attempt.victims
    if attempt.i in state.nominated:  # it ignores its own nomination
        return np.asarray((spare_capacity(attempt, victims.usage, slice(None)) >= 0).all(axis=0))
    free = victims.max_free(state, attempt.i)
    fits: Bools = free[-1] > 0
    for r, amount in zip(requests.rows, requests.amounts, strict=True):
        fits &= free[r] >= amount
    return fits


def _prefix_sums(values: Ints) -> Ints:
    """Return the sums of the first 0 to M columns of int64[R, M]."""
    totals = np.zeros((len(values), values.shape[1] + 1), dtype=np.int64)
    values.cumsum(axis=1, out=totals[:, 1:])
    return totals


def _sum_by_position(values: Ints, positions: Ints, size: int) -> Ints:
    """Return the sum of `values` (int64[R, M]) for each of `size` nodes; int64[R, size].

    `positions` must be ascending. `np.bincount` is not used because it sums floats, which round.
    """
    edges = _prefix_sums(values).take(positions.searchsorted(np.arange(size + 1)), axis=1)
    return edges[:, 1:] - edges[:, :-1]


def _reprieve(is_victim: Bools, candidates: Ints, positions: Ints, usage: Ints, spare: Ints) -> None:
    """Reprieve pods in turn if the preemptor still fits.

    Each step reprieves the longest prefix that fits on each node, then drops the pods that no longer fit.

    Parameters
    ----------
    is_victim : bool[M]
        Cleared for the reprieved pods.
    candidates : int64[W]
        The indices among the M pods of those that may be reprieved, sorted by node and then reprieve order.
    positions : int64[M]
    usage : int64[R, M]
    spare : int64[R, K]
        The capacity left after removing all pods and placing the preemptor.
    """
    all_positions = np.arange(spare.shape[1])
    while candidates.size:
        node_positions, amounts = positions[candidates], usage.take(candidates, axis=1)
        totals = _prefix_sums(amounts)
        # The running totals go on from node to node, so each node's limit starts at its first candidate's.
        first = node_positions.searchsorted(all_positions)
        limits = spare + totals.take(first, axis=1)
        is_blocked = np.logical_or.reduce(totals[:, 1:] > limits.take(node_positions, axis=1))
        is_victim[candidates[~is_blocked]] = False
        # A node's first blocked pod is a victim, and the pods before it have used up some capacity.
        blocked = is_blocked.nonzero()[0]
        blocked_positions = node_positions[blocked]
        if not blocked.size:
            return
        first_blocked = blocked.take(blocked_positions.searchsorted(all_positions), mode="clip")
        spare = limits - totals.take(first_blocked, axis=1)  # valid on the nodes that have a blocked pod
        may_fit = np.logical_and.reduce(
            amounts.take(blocked, axis=1) <= spare.take(blocked_positions, axis=1)
        )
        candidates = candidates[blocked[may_fit]]
