"""Preemption dry runs that depend only on capacity, vectorised over nodes.

A dry run removes the evictable pods of a node, and then puts back (*reprieves*) each in turn if the preemptor
still fits. One step here reprieves a pod on every node, from one row of `PotentialVictims.pods`.

A *forced victim* is a pod that must leave because of another filter, such as a host port conflict (see
`dry_runs`). In array shapes, N counts all nodes, K those of one batch, D the pods of a node, P all
pods and R the resources. A *position* is an index into the K nodes.
"""

from functools import reduce
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..index.caches import Dependency, cached
from ..plugins.base import NodeCapacity
from ..plugins.node_resources_fit import NodeResourcesFit, ResourceRequests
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

    state: "State"
    i: int
    pdb_tracker: "PdbTracker"
    fit: NodeResourcesFit
    requests: ResourceRequests
    victims: PotentialVictims
    capacities: tuple[NodeCapacity, ...] = ()
    forced: Ints | None = None

    def shortages(self) -> list[tuple[str, Bools]]:
        """Return the shortages that remain once all lower-priority pods are gone."""
        return self.fit.shortages(self.requests, self.victims.max_free.of(self.state, self.i))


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
        self._cluster, self._nodes, victims = inputs.state.cluster, nodes, inputs.victims
        victims.prepare(inputs.state, inputs.pdb_tracker, nodes)
        self._pods, amounts, spare = _remove_pods(inputs, nodes)
        self.fits: Bools = reduce(np.bitwise_or, spare) >= 0  # the sign bit marks any shortage
        if inputs.forced is not None:
            forced = inputs.forced[nodes]
            is_forced = (self._pods == forced) & (forced != NO_POD)
            self.fits &= (forced == NO_POD) | is_forced.any(axis=0)  # else it may not be evicted
            amounts[:, 0][is_forced] = _NEVER_FITS
        self._evicts = _reprieve(amounts, spare)
        self._counts = -np.add.reduce(self._evicts)
        is_violating = np.arange(len(self._pods))[:, None] >= victims.n_compliant[nodes]
        self._violations = -np.add.reduce(self._evicts * is_violating)
        self.helps: Bools = np.logical_and(self.fits, self._counts)
        self.is_compliant: Bools = self.helps & (self._violations == 0)

    def cheapest(self, positions: Ints) -> Candidate:
        """Return the candidate of the lowest `CandidateCost` among some that `helps` marks, at least one."""
        weights = _weights(self._cluster).take(self._pods) & self._evicts
        for field in (self._violations, np.maximum.reduce(weights), np.add.reduce(weights), self._counts):
            positions = _with_lowest(field[positions], positions)
        ranks = importance_of(self._cluster).ranks
        if len(positions) > 1:
            # The most important victim has the lowest rank, which is the higher the later it started.
            victim_ranks = np.where(self._evicts[:, positions], ranks[self._pods[:, positions]], _NEVER_FITS)
            positions = _with_lowest(-np.minimum.reduce(victim_ranks), positions)
            positions = _with_lowest(self._cluster.name_ranks[self._nodes[positions]], positions)
        best = positions.item(0)
        in_reprieve_order = self._pods[:, best].compress(self._evicts[:, best]).tolist()[::-1]
        victims = tuple(sorted(in_reprieve_order, key=ranks.item))
        return Candidate(self._nodes.item(best), victims, self._violations.item(best))


def _remove_pods(inputs: DryRunInputs, nodes: Ints) -> tuple[Ints, Ints, Ints]:
    """Remove the evictable pods of some nodes, except those that all nodes are certain to reprieve.

    Returns
    -------
    pods : int64[D, K]
    amounts : int64[D, R, K]
        What they use of the resources of which some node has too little; there is at least one.
    spare : int64[R, K]
        What is left of these after placing the preemptor.
    """
    cluster, requests = inputs.state.cluster, inputs.requests
    free = inputs.fit.free_capacity(inputs.state, inputs.i)
    demands = (*zip(requests.rows, requests.amounts, strict=True), (POD_SLOTS, 1))
    rows = [(_usage(cluster, r), free[r][nodes] - amount) for r, amount in demands]
    rows += [(capacity.usage, capacity.spare[nodes]) for capacity in inputs.capacities]
    rows = [(usage, spare) for usage, spare in rows if spare[spare.argmin()] < 0] or rows[:1]
    sizes = inputs.victims.sizes[nodes]
    max_depth = max(sizes.item(sizes.argmax()), 1)
    depth = max_depth if inputs.forced is not None else min(_FIRST_DEPTH, max_depth)
    while True:
        pods = inputs.victims.pods[:depth].take(nodes, axis=1)
        amounts = np.empty((depth, len(rows), len(nodes)), dtype=np.int64)
        for row, (usage, _) in enumerate(rows):
            amounts[:, row] = usage.take(pods)
            if len(usage) == len(cluster.pods):  # it has no entry for `NO_POD`
                amounts[:, row] *= pods != NO_POD
        spare = np.add.reduce(amounts) + [spare for _, spare in rows]
        if depth == max_depth or spare.min() >= 0:
            return pods, amounts, spare
        depth = min(2 * depth, max_depth)


def _reprieve(amounts: Ints, spare: Ints) -> Ints:
    """Put back the pods of `_remove_pods` from the last row up; return -1 for victims, else 0; int64[D, K].

    Such a mask of bits selects amounts several times faster than a Boolean one.
    """
    evicts = np.empty((len(amounts), spare.shape[1]), dtype=np.int64)
    by_resource = list(spare)  # views
    for usage, is_victim in zip(amounts[::-1], evicts[::-1], strict=True):
        spare -= usage
        np.right_shift(reduce(np.bitwise_or, by_resource), _SIGN_BIT, out=is_victim)
        spare += usage & is_victim
    return evicts


def _with_lowest(values: Ints, positions: Ints) -> Ints:
    """Return those of some positions that have the lowest of their `values`."""
    return positions.compress(values == values[values.argmin()])


@cached(Dependency.PODS, any_queue=True)
def _usage(cluster: "Cluster", r: int) -> Ints:
    """Return what each pod uses of a resource or of `POD_SLOTS`, and then 0 for `NO_POD`; int64[P + 1]."""
    return np.append(np.ones(len(cluster.pods), dtype=np.int64) if r == POD_SLOTS else cluster.usage[:, r], 0)


@cached(Dependency.PODS, any_queue=True)
def _weights(cluster: "Cluster") -> Ints:
    """Return each pod's priority plus `OFFSET`; int64[P]."""
    return importance_of(cluster).priorities + OFFSET
