"""Capacity-only dry runs, cached across the attempts of preemptors with equal priority and requests.

Few nodes change between two such attempts. The cache holds whether the preemptor fits with the nominated pods
once all lower-priority pods are gone, and the victims' cost. It is recomputed lazily: for a node whose pods,
nominations or forced victim (`dry_runs`) changed, and for all nodes after a budget is charged.

Arrays of potential victims are flat, ordered by node and then by descending importance.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..plugins.node_resources_fit import Wanted
from ..rules.eviction_limits import spared
from ..state.dirty_nodes import NEVER, Moment
from ..vocabulary.arrays import Bools, Ints
from ..vocabulary.resources import block
from .budget_ledger import SEVERAL
from .candidate_cost import OFFSET, CandidateCost
from .importance import importance_of

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ..index.cluster import Cluster
    from ..state.state import State
    from .budget_ledger import Ledger

_MOST_CLASSES: Final = 64
"""The number of classes whose runs are cached; the least recently used are dropped first."""


class Attempt(NamedTuple):
    """One preemptor of a class in one state.

    Attributes
    ----------
    state : State
    i : int
        The preemptor.
    ledger : Ledger
    wanted : Wanted
        The preemptor's requests.
    """

    state: "State"
    i: int
    ledger: "Ledger"
    wanted: Wanted


@dataclass(frozen=True, slots=True, eq=False)
class Leaving:
    """The pods of lower priority (M) on some nodes (K).

    Attributes
    ----------
    pods, at : int64[M]
        The pods, and the place of each one's node among the nodes.
    breaks : bool[M]
        Whose eviction would break a budget, were they all evicted.
    """

    pods: Ints
    at: Ints
    breaks: Bools


class RoomRuns:
    """The capacity-only dry runs of one preemptor class.

    Attributes
    ----------
    fits : bool[N]
        Nodes that have lower-priority pods and fit the preemptor without them.
    evicts : bool[N]
        Those of them where not all pods can stay, and none is guarded, spared or under two budgets.
    costs : int64[6, N]
        A row for each of `CandidateCost`, where `evicts`.
    """

    __slots__ = ("_forced", "_known", "_moments", "_paid", "costs", "evicts", "fits")

    def __init__(self, n_nodes: int) -> None:
        self._known: Bools = np.zeros(n_nodes, dtype=np.bool_)
        self._moments: tuple[Moment, Moment] = (NEVER, NEVER)
        self._paid: Hashable = None
        self._forced: Ints = np.full(n_nodes, -1, dtype=np.int64)
        self.fits: Bools = np.zeros(n_nodes, dtype=np.bool_)
        self.evicts: Bools = np.zeros(n_nodes, dtype=np.bool_)
        self.costs: Ints = np.zeros((len(CandidateCost._fields), n_nodes), dtype=np.int64)

    def learn(self, attempt: Attempt, nodes: Ints, forced: Ints) -> None:
        """Compute the missing results for some nodes, given each one's forced victim or -1; int64[K] both."""
        self._forget(attempt.state, attempt.ledger)
        new = ~self._known[nodes] | (self._forced[nodes] != forced)
        nodes, forced = nodes[new], forced[new]
        if not nodes.size:
            return
        self.fits[nodes], victims = _try(attempt, nodes, forced)
        self._known[nodes] = True
        self._forced[nodes] = forced
        self.evicts[nodes] = False
        if victims.pods.size:
            self._weigh(attempt.state.cluster, nodes, victims)

    def _forget(self, state: "State", ledger: "Ledger") -> None:
        """Invalidate results that may have changed."""
        logs = (state.dirty_nodes, state.nominations.dirty_nodes)
        changed = [log.since(moment) for log, moment in zip(logs, self._moments, strict=True)]
        if ledger.moment != self._paid:
            changed = [None]
        for dirty in changed:
            if dirty is None:
                self._known[:] = False
            else:
                self._known[dirty] = False
        self._paid = ledger.moment
        self._moments = (logs[0].moment, logs[1].moment)

    def _weigh(self, cluster: "Cluster", nodes: Ints, victims: Leaving) -> None:
        """Record the costs of some nodes, given that a node's first victim is its most important."""
        importance = importance_of(cluster)
        count = np.bincount(victims.at)
        found = count.nonzero()[0]
        first, nodes = victims.at.searchsorted(found), nodes[found]
        priorities = importance.priorities[victims.pods]
        self.evicts[nodes] = True
        self.costs[:, nodes] = (
            np.add.reduceat(victims.breaks, first, dtype=np.int64),
            priorities[first],
            np.add.reduceat(priorities + OFFSET, first),
            count[found],
            -importance.starts[victims.pods[first]],
            cluster.name_ranks[nodes],
        )


class RoomRunsByClass:
    """The runs of the classes that have preempted last."""

    __slots__ = ("_kept",)

    def __init__(self) -> None:
        self._kept: dict[Hashable, RoomRuns] = {}

    def of(self, attempt: Attempt, *, forcing: bool) -> RoomRuns:
        """Return the runs of equivalent preemptors; new ones if its own nomination does not count for it.

        A class that is `forcing` victims out has its own, so that it does not invalidate those of others.
        """
        cluster, wanted = attempt.state.cluster, attempt.wanted
        if attempt.i in attempt.state.nominated:
            return RoomRuns(cluster.n_nodes)
        info = cluster.pods[attempt.i]
        key = info.priority, tuple(wanted.rows), tuple(wanted.amounts), info.cls if forcing else None
        runs = self._kept.pop(key, None) or RoomRuns(cluster.n_nodes)
        if len(self._kept) >= _MOST_CLASSES:
            del self._kept[next(iter(self._kept))]
        self._kept[key] = runs
        return runs


def _try(attempt: Attempt, nodes: Ints, forced: Ints) -> tuple[Bools, Leaving]:
    """Remove all lower-priority pods from some nodes, then reprieve as many as possible.

    Returns
    -------
    fits : bool[K]
        As that of `RoomRuns`.
    victims : Leaving
        Those of the plain nodes that fit.
    """
    state, i, ledger, wanted = attempt
    cluster, size = state.cluster, len(nodes)
    leaving = leaving_from(state, i, ledger, nodes)
    pods, at = leaving.pods, leaving.at
    usage = np.ones((len(wanted.rows) + 1, len(pods)), dtype=np.int64)  # the last row is for pod slots
    usage[:-1] = cluster.usage[pods].T[wanted.at]
    freed = _sums(usage, at, size)
    spare = freed + _spare(attempt, nodes)
    fits: Bools = (freed[-1] > 0) & (spare >= 0).all(axis=0)
    gone = (fits & _plain(attempt, leaving, size))[at]
    order = (at * 2 + ~leaving.breaks).argsort(kind="stable")  # pods that break a budget come first
    _put_back(gone, order[(gone & (pods != forced[at]))[order]], at, usage, spare)
    return fits, Leaving(pods[gone], at[gone], leaving.breaks[gone])


def leaving_from(state: "State", i: int, ledger: "Ledger", nodes: Ints) -> Leaving:
    """List the pods of lower priority, and which of them break a budget."""
    cluster = state.cluster
    importance = importance_of(cluster)
    lists = importance.on(state, nodes)
    pods = np.concatenate(lists)
    at = np.repeat(np.arange(len(nodes), dtype=np.int64), [len(pods) for pods in lists])
    lower = importance.priorities[pods] < cluster.pods[i].priority
    pods, at = pods[lower], at[lower]
    breaks = np.zeros(len(pods), dtype=np.bool_)
    budget = ledger.budget_of[pods]
    charged = np.flatnonzero(budget >= 0)
    if charged.size:
        # Of a node's pods under one budget, the first `allowed` may go.
        key = at[charged] * len(ledger.allowed) + budget[charged]
        order = key.argsort(kind="stable")
        charged, key = charged[order], key[order]
        turn = np.arange(len(key)) - key.searchsorted(key)
        breaks[charged] = turn >= np.array(ledger.allowed, dtype=np.int64)[budget[charged]]
    return Leaving(pods, at, breaks)


def _plain(attempt: Attempt, leaving: Leaving, size: int) -> Bools:
    """Return which nodes have no pod that is guarded, spared or under two budgets; bool[size]."""
    state, i, ledger, _ = attempt
    cluster, pods = state.cluster, leaving.pods
    special = ledger.budget_of[pods] == SEVERAL
    guarded = cluster.guards[pods] > cluster.pods[i].priority
    limit = spared(cluster)
    kept = guarded if limit is None else guarded | limit[pods]
    special |= kept & ~state.terminating[pods]
    plain: Bools = np.bincount(leaving.at, weights=special, minlength=size) == 0
    return plain


def _spare(attempt: Attempt, nodes: Ints) -> Ints:
    """Return the resources and pod slots left beside the preemptor and nominated pods; int64[R + 1, K]."""
    state, i, _, wanted = attempt
    free = block(state.cluster.allocatable, wanted.at, nodes) - block(state.requested, wanted.at, nodes)
    slots = state.cluster.allowed_pods[nodes] - state.pod_count[nodes]
    if state.nominated:
        expected = state.nominations.expected(i)
        free -= block(expected.usage, wanted.at, nodes)
        slots -= expected.count[nodes]
    return np.concatenate((free - wanted.need, slots[None] - 1))


def _running(values: Ints) -> Ints:
    """Return the sums of the first 0 to M columns of int64[R, M]."""
    sums = np.zeros((len(values), values.shape[1] + 1), dtype=np.int64)
    values.cumsum(axis=1, out=sums[:, 1:])
    return sums


def _sums(values: Ints, at: Ints, size: int) -> Ints:
    """Add up values (int64[R, M]) by place, where `at` ascends; exact, unlike bincount with weights."""
    edges = _running(values).take(at.searchsorted(np.arange(size + 1)), axis=1)
    return edges[:, 1:] - edges[:, :-1]


def _put_back(gone: Bools, waiting: Ints, at: Ints, usage: Ints, spare: Ints) -> None:
    """Reprieve pods in turn if the preemptor still fits.

    Each step drops the pods that no longer fit, then reprieves the longest prefix that fits on each node.

    Parameters
    ----------
    gone : bool[M]
        Cleared for the reprieved pods.
    waiting : int64[W]
        The pods that may be reprieved, by node and then in turn.
    at : int64[M]
    usage : int64[R, M]
    spare : int64[R, K]
        The capacity left after removing all pods and placing the preemptor; changed.
    """
    while True:
        waiting = waiting[(usage.take(waiting, axis=1) <= spare.take(at[waiting], axis=1)).all(axis=0)]
        if not waiting.size:
            return
        here, taken = at[waiting], usage.take(waiting, axis=1)
        sums = _running(taken)
        prefixes = sums[:, 1:] - sums.take(here.searchsorted(here), axis=1)
        stays = (prefixes <= spare.take(here, axis=1)).all(axis=0)
        spare -= _sums(taken * stays, here, spare.shape[1])
        gone[waiting[stays]] = False
        waiting = waiting[~stays]
