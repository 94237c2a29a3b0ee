"""Choose the nodes to use: close some, open cheaper ones, and repair the placement."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.spread import hard_constraints
from ...models.kubernetes.node import HOSTNAME
from ...solver.arrays.model import OUT
from ...solver.work import MOVE, charge

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.definitions.arrays import Bools, Ints
    from ...solver.bounds.safe_bounds import Floats
    from ...solver.deadline import Deadline
    from .placement import Placement

# Repair steps without a gain, and the draws of an exchange that count as much as one failed repair.
_PATIENCE: Final = 40
_DRAWS: Final = 60
# Running pods that one repair may move, at the lowest effort.
_DISPLACED: Final = 24
# A repair that fails during construction costs a node.
_CONSTRUCTION_PATIENCE: Final = 200
# Share of the draws that keep all pods within their spread domains.
_WITHIN_DOMAIN: Final = 0.9
# Node sets whose total capacity is checked before an exchange is tried.
_MAX_SETS: Final = 40
# Open nodes on which other pods are asked to make way for one pod.
_CROWDED_NODES: Final = 32


class NodeSelection:
    """Minimises the price of the open nodes, and then the moves.

    Parameters
    ----------
    kept : bool[N]
        Nodes that stay open.
    within_limits : callable
        Whether the placement, as it is now, respects the caller's limits on nodes and moves.

    Attributes
    ----------
    effort : int
        The factor on the patience of an exchange's repair. It also lets more running pods move.
    """

    def __init__(
        self, placement: Placement, prices: Ints, kept: Bools, within_limits: Callable[[], bool]
    ) -> None:
        self.placement, self._kept = placement, kept
        self._prices, self._within_limits = prices, within_limits
        self._displacements, self.effort = 0, 1
        self._residents = np.bincount(placement.origin[placement.origin != OUT], minlength=len(kept))
        cluster, classes = placement.problem.cluster, placement.problem.classes
        keys = {rule.topology_key for cls in classes for rule in hard_constraints(cluster, cls.pod)} - {
            HOSTNAME
        }
        self._domains = np.array([np.zeros(len(kept)), *(cluster.domains(key).ids for key in keys)]).T

    @property
    def cost(self) -> tuple[int, int]:
        """The price of the open nodes, and the number of moves."""
        return int(self._prices[self.placement.open].sum()), int(self.placement.moved.sum())

    @property
    def closable(self) -> Bools:
        """The open nodes that need not stay open."""
        return self.placement.open & ~self._kept

    def construct(self, deadline: Deadline) -> None:
        """Place the pending pods and the pods of closed nodes, opening a node for each that does not fit."""
        before = len(self.placement.node) + 1
        while before > (pending := int((self.placement.node == OUT).sum())):  # one pod may unblock another
            before = pending
            self._insert_all(deadline)
        self._return_pods(deadline)

    def _insert_all(self, deadline: Deadline) -> None:
        placement, problem = self.placement, self.placement.problem
        pods = np.flatnonzero(((placement.node == OUT) | ~placement.open[placement.node]) & ~placement.pinned)
        spreads = np.array([bool(hard_constraints(problem.cluster, c.pod)) for c in problem.classes])
        priority = np.array([c.priority for c in problem.classes])[placement.pod_class] * (
            placement.origin == OUT
        )
        keys = (
            -placement.size[pods],
            ~spreads[placement.pod_class[pods]],
            placement.follows[pods],
            -priority[pods],
        )
        order = np.lexsort((*keys, placement.origin[pods] != OUT))
        remaining, rejected = placement.demand[:, pods].sum(axis=1), set[int]()
        for p in pods[order].tolist():
            node = placement.node[p]
            placement.log.clear()
            if (placement.pod_class[p] not in rejected if node == OUT else not placement.open[node]) and not (
                placement.insert(p, remaining)
                and self._repair(_CONSTRUCTION_PATIENCE, deadline, displace=True)
                and self._within_limits()
            ):
                placement.undo()
                if node != OUT:
                    placement.open[node] = True
                elif not (self._open_for(p, remaining) or self._make_way(p, remaining, deadline)):
                    rejected.add(placement.pod_class[p])
            remaining -= placement.demand[:, p]

    def improve(self, patience: int, deadline: Deadline, *, displace: bool = False) -> None:
        """Exchange nodes until `patience` attempts in a row fail.

        With `displace`, pods of nodes that stay open may move too, if that lowers the price.
        """
        placement, (supply, demand) = self.placement, self._capacity_rows()
        slack, idle = placement.open @ supply - demand, 0
        failures = np.zeros(len(placement.open))
        while idle < patience * _DRAWS and not deadline.expired and self.closable.any():
            idle += 1
            if (drawn := self._draw(supply, slack, failures)) is None:
                continue
            if self._exchange(*drawn, deadline.fraction(0.5), displace=displace):
                slack, idle = placement.open @ supply - demand, 0
            else:
                failures[[*drawn[0], *drawn[1]]] += 1
                idle += _DRAWS
        self._return_pods(deadline)

    def _repair(self, patience: int, deadline: Deadline, *, displace: bool) -> bool:
        """Remove the overload without further moves if possible, and otherwise with them if allowed.

        The first attempt gets shorter each time that only the second succeeds.
        """
        placement = self.placement
        if not (displace and self._residents.any()):
            return placement.repair(patience, deadline)
        if placement.repair(2 + patience * 8 // (8 + self._displacements), deadline):
            return True
        repaired = placement.repair(patience, deadline, displace=_DISPLACED * (2 * self.effort - 1))
        self._displacements += repaired
        return repaired

    def _open_for(self, p: int, remaining: Floats) -> bool:
        """Put a pending pod on the closed node that holds the remaining demand at the lowest price."""
        placement = self.placement
        fitting = (placement.free >= placement.demand[:, [p]]).all(axis=0)
        nodes, requested = (
            np.flatnonzero(~placement.open & placement.allowed[placement.pod_class[p]] & fitting),
            placement.demand[:, p] > 0,
        )
        copies = (remaining[requested, None] / placement.free[requested][:, nodes]).max(axis=0, initial=1)
        ranked = nodes[np.argsort(self._prices[nodes] * copies, kind="stable")]
        for node in placement.admitting(p, ranked.tolist(), len(ranked)):
            placement.open[node] = True
            if self._within_limits() and placement.assign({p: node}):
                return True
            placement.open[node] = False
        return False

    def _make_way(self, p: int, remaining: Floats, deadline: Deadline) -> bool:
        """Put a pod that no closed node takes on an open one, and open nodes for the pods in its way."""
        placement, was_open = self.placement, self.placement.open.copy()
        movable = (
            (placement.origin == OUT)
            & ~placement.pinned
            & placement.allowed[:, ~placement.open].any(axis=1).take(placement.pod_class)
        )
        nodes = np.flatnonzero(placement.open & placement.allowed[placement.pod_class[p]])
        for node in placement.admitting(p, nodes.tolist(), _CROWDED_NODES):
            others = np.flatnonzero(movable & (placement.node == node))
            sufficient = (
                placement.free[:, node] + placement.demand[:, others].sum(axis=1) >= placement.demand[:, p]
            ).all()
            if sufficient and placement.assign({p: node}):
                for other in others[np.argsort(-placement.size[others])].tolist():
                    if placement.free[:, node].min() < 0:
                        fitting = (placement.free >= placement.demand[:, [other]]).all(
                            axis=0
                        ) & placement.allowed[placement.pod_class[other]]
                        targets = placement.admitting(
                            other, np.flatnonzero(placement.open & fitting).tolist(), 1
                        )
                        if not (targets and placement.assign({other: targets[0]})):
                            self._open_for(other, remaining)
                if placement.free[:, node].min() >= 0 and self._within_limits():
                    return True
                placement.undo()
                placement.open[:] = was_open
                if deadline.expired:
                    break
        return False

    def _return_pods(self, deadline: Deadline) -> None:
        """Cancel the moves off open nodes where the other moved pods can make way."""
        placement = self.placement
        for p in np.flatnonzero(
            placement.moved & placement.open[placement.origin] & ~placement.pinned
        ).tolist():
            placement.log.clear()
            if not (
                placement.assign({p: int(placement.origin[p])}) and placement.repair(_PATIENCE // 2, deadline)
            ):
                placement.undo()

    def _capacity_rows(self) -> tuple[Floats, Floats]:
        """Return, for some node sets and each dimension, each node's supply and the demand confined there."""
        placement = self.placement
        sizes = np.bincount(placement.pod_class[placement.node != OUT], minlength=len(placement.allowed))
        pods: Counter[bytes] = Counter({np.ones_like(placement.open).tobytes(): len(placement.node)})
        for mask, size in zip(placement.allowed, sizes, strict=True):
            pods[mask.tobytes()] += size
        supply, demand = (
            [placement.capacity],
            [np.zeros(len(placement.capacity))],
        )  # `_draw` uses these for one domain
        for key, _ in pods.most_common(_MAX_SETS):
            inside = np.frombuffer(key, dtype=np.bool_)
            confined = (
                ~np.any(placement.allowed & ~inside, axis=1).take(placement.pod_class)
                & (placement.node != OUT)
                & inside[placement.node]
            )
            total = np.minimum(placement.demand @ confined, (placement.capacity - placement.free) @ inside)
            supply.append((placement.capacity * inside)[total > 0])
            demand.append(total[total > 0])
        return np.vstack(supply).T.copy(), np.concatenate(demand)

    def _draw(self, supply: Floats, slack: Floats, failures: Floats) -> tuple[list[int], list[int]] | None:
        """Draw a few nodes to close and to open, such that the cost falls and the capacity suffices."""
        placement, random, prices, residents = (
            self.placement,
            self.placement.random,
            self._prices,
            self._residents,
        )
        charge(2 * MOVE)
        luck = random.exponential(size=len(failures)) * (1 + failures)
        nodes = np.flatnonzero(self.closable)
        nodes = nodes[np.argsort(luck[nodes] * (1 + residents[nodes]))]
        near = np.ones_like(placement.open)
        if random.random() < _WITHIN_DOMAIN:
            near &= (self._domains == self._domains[nodes[0]]).all(axis=1)
            nodes, slack = (
                nodes[near[nodes]],
                np.append(placement.free @ (placement.open & near), slack[len(placement.free) :]),
            )
        similar = (supply[nodes[:_DRAWS]] > 0) == (supply[nodes[0]] > 0)
        closing = nodes[np.argsort(-similar.sum(axis=1), kind="stable")[: random.integers(1, 4)]].tolist()
        price, moves = prices[closing].sum(), residents[closing].sum()
        slack = slack - supply[closing].sum(axis=0)
        if price and (slack >= 0).all() and random.random() * (1 + failures[closing].max()) < 1:
            return closing, []
        nodes, opening = np.flatnonzero(~placement.open & near), list[int]()
        if len(pods := np.flatnonzero(placement.node == closing[0])):
            p = int(pods[random.integers(len(pods))])
            nodes = nodes[placement.allowed[placement.pod_class[p], nodes] & (prices[nodes] <= price)]
            nodes = np.array(
                placement.admitting(p, nodes[np.argsort(luck[nodes])].tolist(), 128), dtype=np.int64
            )
        for _ in range(3):
            short = np.flatnonzero(slack < 0)
            sufficient = (supply[np.ix_(nodes, short)] + slack[short] >= 0).all(axis=1)
            cheaper = prices[nodes] < price
            if len(
                last := nodes[sufficient & (cheaper | (prices[nodes] == price) & (residents[nodes] > moves))]
            ):
                return closing, [*opening, int(max(last[:4], key=residents.__getitem__))]
            if not cheaper.any():
                break
            node = int(max(nodes[cheaper][:4], key=prices.__getitem__))
            opening.append(node)
            price, moves, slack = price - prices[node], moves - residents[node], slack + supply[node]
            nodes = nodes[nodes != node]
        return None

    def _exchange(
        self, closing: list[int], opening: list[int], deadline: Deadline, *, displace: bool
    ) -> bool:
        """Close and open nodes; change nothing unless all pods fit and the cost falls."""
        placement, before = self.placement, self.cost
        placement.log.clear()
        placement.open[closing], placement.open[opening] = False, True
        if self._within_limits():
            for p in np.flatnonzero(np.isin(placement.origin, opening) & ~placement.pinned).tolist():
                placement.assign({p: int(placement.origin[p])})
            pods = np.flatnonzero(np.isin(placement.node, closing))
            demand = placement.demand[:, pods].sum(axis=1)
            if (
                all(
                    placement.insert(p, demand)
                    for p in pods[np.lexsort((-placement.size[pods], placement.follows[pods]))].tolist()
                )
                and self.cost < before
                and self._repair(
                    self.effort * (_PATIENCE + len(pods)),
                    deadline,
                    displace=displace and self.cost[0] < before[0],
                )
                and self._within_limits()
            ):
                return True
        placement.undo()
        placement.open[closing], placement.open[opening] = True, False
        return False
