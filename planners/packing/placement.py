"""Pods on nodes that may be overloaded for a while, and the moves that remove the overload.

A `Layout` enforces topology spread, anti-affinity and host ports at every step. Capacity is a weighted
penalty, as in guided local search (Voudouris and Tsang, 1999). Other constraints are left to the filters that
turn a placement into a plan.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.affinity import required_affinity
from ...framework.rules.affinity_groups import term_matcher
from ...solver.bounds.capacities import capacities_of
from ...solver.local.building import usable_nodes
from ...solver.local.construction import usable_capacity_lost
from ...solver.local.coupling import rules_by_pod
from ...solver.local.items import OUT, Item, Region
from ...solver.local.layout import BitField, Layout
from ...solver.local.ties import affinity_ties
from ...solver.work import MOVE, charge

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...encoders.problem import PodClass, Problem
    from ...framework.vocabulary.arrays import Bools
    from ...solver.bounds.safe_bounds import Floats
    from ...solver.deadline import Deadline

# Target nodes that one repair step compares, and the best swaps that it tests against the layout.
_TARGETS: Final = 24
_SWAPS: Final = 8
# Growth of the weight of an overload that a step fails to reduce.
_GROWTH: Final = 1.3
# Penalty for moving one more running pod, as a share of the overload of the node under repair.
_MOVE_PENALTY: Final = 0.5


class Placement:
    """The node of each pending or movable pod, with undo. Pods are numbered by their position in `pods`.

    Attributes
    ----------
    pods, kind, origin, node : int64[P]
        The pending pod or replacement, its class, its node in the input and its node now, or `OUT`.
    allowed : bool[C, N]
    demand, free : float[D, P], float[D, N]
    open : bool[N]
        Nodes that may receive pods.
    pinned : bool[P]
        Pods that `repair` leaves alone.
    log : list of (int, int)
        Changed pods with their previous nodes.
    """

    def __init__(self, problem: Problem, seed: int) -> None:
        self.problem, self.random = problem, np.random.default_rng(seed)
        capacities, rules = capacities_of(problem), rules_by_pod(problem, 1)
        pairs = [(pod, cls.index) for cls in problem.classes for pod in cls.pods]
        self.pods, self.kind = np.array(pairs, dtype=np.int64).T.copy()
        self.allowed = np.array([_allowed(problem, cls) for cls in problem.classes])
        self.demand = capacities.demand[self.kind].T.astype(float, order="C")
        self.free = np.maximum(capacities.free, 0).astype(float)
        self.origin = np.full(len(pairs), OUT)
        self.open = np.ones(problem.cluster.n_nodes, dtype=np.bool_)
        self.pinned = np.zeros(len(pairs), dtype=np.bool_)
        self.log: list[tuple[int, int]] = []
        anywhere = Region(list(range(len(self.open))), self.open.tobytes())

        def item(pod: int) -> Item:
            return Item(pod, 0, 0, 0.0, 0, anywhere, OUT, 0, rules.get(pod))

        # A pod that stays counts for the constraints of other pods, but its own are not checked again.
        self._arriving = [item(problem.classes[c].pod) for _, c in pairs]
        self._staying: dict[int, Item] = {}
        self._usage = self.demand.copy()
        position = {pod: p for p, (pod, _) in enumerate(pairs)}
        if problem.mobility is not None:
            for v in problem.victims:
                for p in (position[problem.mobility.successors[pod]] for pod in v.pods):
                    self.origin[p], self._staying[p] = v.node, item(v.pod)
                    self._usage[:, p] = capacities.release[v.index]
        else:
            for tie, pods in affinity_ties(problem):
                for pod in pods & position.keys():
                    self._arriving[position[pod]].join(tie)
        items = [*self._arriving, *self._staying.values()]
        self._layout = Layout(items, [0] * len(self.open), [0.0] * len(self.open), 0, BitField(0, 0, 1))
        self.node, self.capacity = self.origin.copy(), self.free.copy()
        for p, staying in self._staying.items():
            self._layout.put(staying, int(self.origin[p]))
            self.capacity[:, self.origin[p]] += self._usage[:, p]
        self._layout.commit()
        self._scale = np.count_nonzero(self.demand, axis=1) / self.demand.sum(axis=1)
        self.size = self._scale @ self.demand

    @property
    def moved(self) -> Bools:
        """The running pods that have left their node."""
        return np.asarray((self.origin != OUT) & (self.node != self.origin))

    def assign(self, changes: dict[int, int], *, check: bool = True) -> bool:
        """Give pods new nodes, regardless of capacity, unless that breaks a constraint between pods."""
        layout, before = self._layout, [(p, int(self.node[p])) for p in changes]
        for p, node in before:
            if node != OUT:
                layout.take(self._item(p, node))
        valid = True
        for p, node in changes.items():
            if node != OUT:
                valid = valid and not layout.repels(self._item(p, node), node)
                layout.put(self._item(p, node), node)
        if valid := not check or (valid and layout.consistent(vacant_nodes=True)):
            self.log += before
            for p, old in before:
                self.node[p] = changes[p]
                for node, sign in ((old, 1), (changes[p], -1)):
                    if node != OUT:
                        amounts = self._usage if node == self.origin[p] else self.demand
                        self.free[:, node] += sign * amounts[:, p]
        else:
            layout.undo()
        layout.commit()
        return valid

    def undo(self) -> None:
        """Revert the changes in the log."""
        self.assign(dict(reversed(self.log)), check=False)
        self.log.clear()

    def admitting(self, p: int, nodes: Iterable[int], count: int) -> list[int]:
        """Return the first few of some nodes that the constraints between pods allow for a pod."""
        layout, item = self._layout, self._arriving[p]
        charge(2 * MOVE)
        if item.rules is None:
            return list(islice(nodes, count))
        if self.node[p] != OUT:
            layout.take(self._item(p, int(self.node[p])))
        found = list(islice((n for n in nodes if layout.fits(item, n)), count))
        layout.undo()
        return found

    def insert(self, p: int, remaining: Floats) -> bool:
        """Put a pod on the open node that best suits the `remaining` demand, or that it overloads least."""
        nodes = np.flatnonzero(self.open & self.allowed[self.kind[p]])
        free, demand = self.free.take(nodes, axis=1), self.demand[:, p]
        overload = self._scale @ np.maximum(demand[:, None] - free, 0)
        ranked = nodes[np.lexsort((usable_capacity_lost(free, demand, remaining), overload))]
        return any(self.assign({p: node}) for node in self.admitting(p, ranked.tolist(), _SWAPS))

    def repair(self, patience: int, deadline: Deadline, *, displace: bool = False) -> bool:
        """Relocate and swap pods until no node is overloaded; give up after `patience` steps without a gain.

        Pods that are still on their original node move only with `displace`.
        """
        if self.free.min(initial=0) >= 0:
            return True
        weights = np.repeat(self._scale[:, None], len(self.open), axis=1)
        least, idle = np.inf, 0
        while (overload := self._scale @ np.maximum(-self.free, 0)).any():
            total, nodes = overload.sum(), np.flatnonzero(overload)
            least, idle = (total, 0) if total < 0.99 * least else (least, idle + 1)
            if idle >= patience or deadline.expired:
                return False
            node = int(nodes[self.random.integers(len(nodes))])
            if not self._relieve(node, weights, displace=displace):
                weights[self.free[:, node] < 0, node] *= _GROWTH
        return True

    def _item(self, p: int, node: int) -> Item:
        return self._staying[p] if node == self.origin[p] else self._arriving[p]

    def _relieve(self, source: int, weights: Floats, *, displace: bool) -> bool:
        """Draw a pod of a node, and make its best relocation or swap if that lowers the weighted overload."""
        free, staying = self.free, self.node == self.origin
        movable = ~self.pinned if displace else ~(self.pinned | staying)
        here = np.flatnonzero((self.node == source) & movable)
        if not len(here):
            return False
        p = int(here[self.random.integers(len(here))])
        nodes = np.flatnonzero(self.open & self.allowed[self.kind[p]])
        nodes, short = nodes[nodes != source], (free[:, source] * self._scale).argmin()
        appeal = (free[short, nodes] * self._scale[short] + 0.01) * self.random.random(len(nodes)) ** 3
        nodes = np.array(self.admitting(p, nodes[np.argsort(-appeal)].tolist(), _TARGETS), dtype=np.int64)
        chosen = np.zeros(len(self.open) + 1, dtype=np.bool_)  # the last entry stands for OUT
        chosen[nodes] = True
        others = np.flatnonzero(chosen[self.node] & movable)
        others = others[self.allowed[self.kind[others], source]]
        targets = np.concatenate((self.node[others], nodes))
        shifted = np.repeat(self.demand[:, [p]], len(targets), axis=1)
        shifted[:, : len(others)] -= self.demand.take(others, axis=1)
        there, now = free.take(targets, axis=1), weights[:, source] @ np.maximum(-free[:, source], 0)
        added = np.maximum(shifted - there, 0) - np.maximum(-there, 0)
        after = (weights.take(targets, axis=1) * added).sum(axis=0)
        after += weights[:, source] @ np.maximum(-free[:, [source]] - shifted, 0)
        after[: len(others)] += _MOVE_PENALTY * now * staying[others]
        better = np.flatnonzero(after < now * (1 - 1e-9))
        return any(
            self.assign({p: int(targets[k])} | ({int(others[k]): source} if k < len(others) else {}))
            for k in better[np.argsort(after[better], kind="stable")[:_SWAPS]]
        )


def _allowed(problem: Problem, cls: PodClass) -> Bools:
    """Return the nodes of a class; if pods move, within any domains that satisfy its pod affinity now."""
    cluster, mask = problem.cluster, usable_nodes(problem, cls)
    terms = () if problem.mobility is None else required_affinity(cluster, cls.pod)
    for term in terms:
        domains, matcher = cluster.domains(term.topology_key), term_matcher(cluster, *terms)
        if matcher is not None and (matches := problem.state.tally(matcher, domains.bins)).any():
            mask &= domains.to_nodes(matches) > 0
    return np.asarray(mask)
