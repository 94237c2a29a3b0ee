"""Local search over purchases. Each candidate is packed by the local search of `solve`."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

import numpy as np

from ....models.kubernetes.node import ZONE
from ....solver.arrays.counters import CLUSTER_KEY
from ....solver.arrays.model import OUT
from ....solver.deadline import Deadline
from ....solver.local.search import LocalSearch
from ....solver.work import MOVE, charge
from ...packing.priced_model import base_model

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ....framework.definitions.arrays import Ints
    from ....solver.kernel.compiler import Kernel
    from .covering import Covering
    from .order import Floats
    from .supply import Packing, Supply

Exchange = tuple[list[int], list[int]]
"""The positions of the new nodes to close, and the offers to open."""

# Seconds of a first attempt to pack a purchase: a base, and more for each pod.
_FIRST_ATTEMPT: Final = 0.02
_ATTEMPT_PER_POD: Final = 2e-5
# Failures after which an exchange between the same offers is no longer tried. Each doubles its time.
_MAX_FAILURES: Final = 8
# Exchanges that are compared before one is tried, and the draws in which they must be found.
_CANDIDATES: Final = 8
_DRAWS: Final = 400
# The most nodes that a drawn exchange closes, and the most that it opens.
_EXCHANGED: Final = 4
# Share of the draws that stay within one zone, if pods have constraints over zones.
_WITHIN_ZONE: Final = 0.9
# Share of the draws that exchange many nodes.
_REMIXED: Final = 0.1
# Pods for which nodes are added, for each pod that no offer helps directly.
_DISPLACED: Final = 4
_NO_GOAL: Final = 2**62


class PurchaseSearch:
    """The best packing so far, and the steps that improve it."""

    def __init__(self, supply: Supply, covering: Covering, start: Packing, kernel: Kernel) -> None:
        self._supply, self._covering, self.kernel = supply, covering, kernel
        self.best, self.costs = start, supply.costs(start)
        problem = supply.sample.problem
        self._model = model = base_model(problem)
        self._random = np.random.default_rng(supply.provisioning.options.seed)
        self._n_levels = len(supply.levels)
        self._ideal = tuple(-n for n in supply.provisioning.max_placed)
        self._seconds = _FIRST_ATTEMPT + _ATTEMPT_PER_POD * len(supply.pod_class)
        self._zone = problem.cluster.domains(ZONE).ids
        counters = (*model.counters, *model.gangs.counters)
        self._zonal = any(c.key != CLUSTER_KEY and not model.keys.is_per_node(c.key) for c in counters)
        self._failures: Counter[tuple[tuple[int, ...], ...]] = Counter()
        self._successes: set[tuple[tuple[int, ...], ...]] = set()
        self._batch = 1

    def offer(self, packing: Packing) -> bool:
        """Keep a packing if it is the best so far."""
        costs = self._supply.costs(packing)
        if better := costs < self.costs and self._supply.limits.permit(self._supply.counts(packing.offers)):
            self.best, self.costs = packing, costs
        return better

    def restart(self, packing: Packing) -> None:
        """Return to a worse packing, because the filters rejected the best. The next attempts differ."""
        self.best, self.costs, self._batch = packing, self._supply.costs(packing), 0
        self._failures.update(dict.fromkeys(self._successes, _MAX_FAILURES // 2))
        self._successes.clear()

    def start_from(self, hint: Packing, deadline: Deadline) -> bool:
        """Pack a purchase, and add nodes while that places more pods; return whether that is the best."""
        supply, goal, levels = self._supply, self._ideal, self._n_levels
        best = current = self._pack(hint, goal, deadline.remaining / 2)
        zones = self._zone[supply.sample.nodes]
        allowed, gained, displaced = np.ones(self._covering.pod_limits.shape, dtype=np.bool_), False, False
        while (absent := supply.absent(current)).any() and not self._is_beaten(current):
            counts = supply.counts(current.offers)
            if not (added := self._covering.additional_nodes(counts, absent, allowed)) and gained:
                current, allowed[:], gained, displaced = supply.trimmed(best), True, False, False
                continue
            if not (added or displaced):
                added, displaced = (
                    self._covering.additional_nodes(counts, self._blocking_pods(current, absent)),
                    True,
                )
            if not added:
                break
            current = self._pack(supply.changed(current, (), added), goal, self._seconds)
            allowed[np.ix_(2 * supply.absent(current) > absent, np.isin(zones, zones[added]))] = False
            if supply.costs(current)[:levels] < supply.costs(best)[:levels]:
                best, gained = current, not deadline.expired
        return self._offer_trimmed(best)

    def _blocking_pods(self, packing: Packing, absent: Ints) -> Ints:
        """Count, by class, some pods that could leave an existing node which an absent pod may use."""
        supply, model = self._supply, self._model
        usable = np.logical_or.reduce([model.regions[k] for k in np.unique(model.region[absent > 0])])
        blocking = np.isin(packing.nodes, np.flatnonzero(usable[supply.existing]))
        pods = np.flatnonzero(blocking & self._covering.pod_limits[supply.pod_class].any(axis=1))
        chosen = self._random.permutation(pods)[: _DISPLACED * absent.sum()]
        return np.bincount(supply.pod_class[chosen], minlength=len(absent))

    def improve(self, floor: Sequence[int], deadline: Deadline) -> bool:
        """Exchange nodes until price and number reach a `floor`; return whether more time may help."""
        while not deadline.expired and self.costs[-2:] > tuple(floor):
            load, free = self._loads()
            exchange = (
                self._downsizing(load) or self._closing(load, free) or self._choose(load, free, floor[0])
            )
            if exchange is None:
                return False
            key = self._key(exchange)
            seconds = min(self._seconds * 2 ** self._failures[key], max(deadline.remaining, self._seconds))
            hint = self._supply.changed(self.best, *exchange)
            if self._offer_trimmed(self._pack(hint, self.costs[: self._n_levels], seconds)):
                self._successes.add(key)
                self._batch *= 2
            else:
                self._failures[key] += 1
                self._batch //= 2
        return True

    def _is_beaten(self, packing: Packing) -> bool:
        """Whether a packing with further nodes cannot be the best."""
        complete = self.costs[: self._n_levels] == self._ideal
        return complete and self._supply.costs(self._supply.trimmed(packing))[-2] >= self.costs[-2]

    def _offer_trimmed(self, packing: Packing) -> bool:
        """Offer a packing without its empty nodes, unless they help as domains or through their daemons."""
        trimmed = self._supply.trimmed(packing)
        gained = self.offer(packing)
        if len(trimmed.offers) < len(packing.offers):
            gained |= self.offer(self._pack(trimmed, self._supply.costs(packing)[: self._n_levels], 0))
        return gained

    def _pack(self, hint: Packing, goal: Sequence[int], seconds: float) -> Packing:
        """Place pods on the nodes of a hint, until each level reaches a cost or the time is up."""
        supply = self._supply
        if not len(supply.existing) + len(hint.offers):
            return hint
        priced = supply.fixed_model(hint.offers)
        floors = [priced.cost(name, -cost) for name, cost in zip(supply.levels, goal, strict=True)]
        local = LocalSearch(priced.model, self.kernel, int(self._random.integers(2**24)))
        local.floor = lambda given: floors[len(given)] if len(given) < len(floors) else _NO_GOAL
        deadline = Deadline.after(seconds)
        local.construct(priced.assignment(hint.nodes, priced.choice.kept, cards=hint.cards), deadline)
        for tier, floor in enumerate(floors, start=1):
            if local.best is not None and local.best.costs[tier - 1] > floor and not deadline.expired:
                local.improve(tier, deadline if tier == len(floors) else deadline.fraction(0.7))
        if local.best is None:
            return supply.empty(supply.counts(hint.offers))
        return supply.from_assignment(priced, local.best.assignment)

    # -- exchanges --

    def _loads(self) -> tuple[Floats, Floats]:
        """Return the used and the free capacity of each node of the best packing, (nodes, D)."""
        capacity = self._model.capacity[self._supply.sample_nodes(self.best.offers)].astype(float)
        load, placed = np.zeros_like(capacity), self.best.nodes != OUT
        np.add.at(load, self.best.nodes[placed], self._model.demand[self._supply.pod_class[placed]])
        return load, capacity - load

    def _key(self, exchange: Exchange) -> tuple[tuple[int, ...], ...]:
        """Return what failures are counted by: the offers, and the magnitude of a large exchange."""
        closed, opened = sorted(self.best.offers[exchange[0]].tolist()), sorted(exchange[1])
        if len(closed) <= _EXCHANGED:
            return tuple(closed), tuple(opened)
        return (len(closed).bit_length(),), tuple(sorted(set(closed))), tuple(sorted(set(opened)))

    def _is_permitted(self, exchange: Exchange, failures: int = _MAX_FAILURES) -> bool:
        offers = np.append(np.delete(self.best.offers, exchange[0]), np.array(exchange[1], dtype=np.int64))
        is_untried = self._failures[self._key(exchange)] < failures
        return is_untried and self._supply.limits.permit(self._supply.counts(offers))

    def _offers_for(self, classes: Ints) -> Ints:
        """Return the offers whose nodes take all of some classes."""
        return np.flatnonzero((self._covering.pod_limits[classes] > 0).all(axis=0))

    def _downsizing(self, load: Floats) -> Exchange | None:
        """Replace each node whose pods all fit on a cheaper one in its zone."""
        supply, first, exchange = self._supply, len(self._supply.existing), (list[int](), list[int]())
        offered, order = supply.sample.nodes, np.argsort(self.best.nodes, kind="stable")
        start = np.searchsorted(self.best.nodes[order], np.arange(first, len(load) + 1))
        for node, offer in enumerate(self.best.offers.tolist()):
            fitting = (self._model.capacity[offered] >= load[first + node]).all(axis=1)
            fitting &= (supply.prices < supply.prices[offer]) & (
                self._zone[offered] == self._zone[offered[offer]]
            )
            if fitting.any():
                offers = self._offers_for(supply.pod_class[order[start[node] : start[node + 1]]])
                if len(offers := offers[fitting[offers]]):
                    exchange[0].append(node)
                    exchange[1].append(int(offers[supply.prices[offers].argmin()]))
        return exchange if exchange[0] and self._is_permitted(exchange, 1) else None

    def _closing(self, load: Floats, free: Floats) -> Exchange | None:
        """Close several of the emptiest nodes at once, while that succeeds."""
        first = len(self._supply.existing)
        usage = (load / np.maximum(load + free, 1)).max(axis=1, initial=0)[first:]
        nodes = np.argsort(usage, kind="stable")[: self._batch]
        nodes = nodes[(np.cumsum((load + free)[first + nodes], axis=0) <= free.sum(axis=0)).all(axis=1)]
        exchange = nodes.tolist(), list[int]()
        return exchange if len(nodes) > 1 and self._is_permitted(exchange, 1) else None

    def _choose(self, load: Floats, free: Floats, floor: int) -> Exchange | None:
        """Return the exchange that has failed least often among a few."""
        candidates: list[Exchange] = []
        usage = (load / np.maximum(load + free, 1)).max(axis=1, initial=0)[len(self._supply.existing) :]
        for _ in range(_DRAWS * bool(len(usage))):
            exchange = self._draw(usage, load + free, free, self.costs[-2] - floor)
            if exchange is not None and self._is_permitted(exchange):
                candidates.append(exchange)
                if len(candidates) == _CANDIDATES or not self._failures[self._key(exchange)]:
                    break
        self._batch = max(self._batch, 1)
        return min(candidates, key=lambda each: self._failures[self._key(each)], default=None)

    def _draw(self, usage: Floats, capacity: Floats, free: Floats, max_saving: int) -> Exchange | None:
        """Draw nodes to close and to open, such that the cost falls and the total capacity suffices."""
        supply, random, best, first = self._supply, self._random, self.best, len(self._supply.existing)
        charge(2 * MOVE)
        waste = 1 - usage
        order = np.argsort(random.exponential(size=len(usage)) / (waste + 0.3 * waste.mean() + 1e-9))
        nodes, offered = supply.sample_nodes(best.offers), supply.sample.nodes
        near = np.ones(len(self._zone), dtype=np.bool_)
        if len(pods := np.flatnonzero(best.nodes == first + order[0])):
            near &= self._model.regions[self._model.region[supply.pod_class[random.choice(pods)]]]
        if self._zonal and random.random() < _WITHIN_ZONE:
            near &= self._zone == self._zone[nodes[first + order[0]]]
        order, offers = order[near[nodes[first + order]]], np.flatnonzero(near[offered])
        slack = free[near[nodes]].sum(axis=0)
        if len(order) > _EXCHANGED and random.random() < _REMIXED:
            return self._remix(order, int(random.choice(offers)), slack, max_saving)
        closing = order[: random.integers(1, _EXCHANGED + 1)]
        saving, opening = int(supply.prices[best.offers[closing]].sum()), list[int]()
        slack, supplied = slack - capacity[first + closing].sum(axis=0), self._model.capacity[offered]
        for step in range(_EXCHANGED + 1):
            gains = saving > 0 or len(opening) < len(closing)
            if (
                gains
                and saving <= max_saving
                and (slack >= 0).all()
                and random.random() < (0.8 if step else 0.5)
            ):
                return closing.tolist(), opening
            if not len(offers := offers[supply.prices[offers] <= saving]):
                break
            sufficient = offers[
                (supplied[offers] + slack >= 0).all(axis=1) & (supply.prices[offers] < saving)
            ]
            opening.append(
                int(random.choice(sufficient if len(sufficient) and random.random() < 0.7 else offers))
            )
            saving, slack = saving - int(supply.prices[opening[-1]]), slack + supplied[opening[-1]]
        return None

    def _remix(self, nodes: Ints, offer: int, slack: Floats, max_saving: int) -> Exchange | None:
        """Replace many of some nodes by nodes of one offer. Another mix of sizes may suit the pods better."""
        supply, nodes = self._supply, nodes[self.best.offers[nodes] != offer]
        capacity, price = self._model.capacity[supply.sample.nodes], max(int(supply.prices[offer]), 1)
        freed = np.cumsum(supply.prices[self.best.offers[nodes]])
        opened = np.minimum((freed - 1) // price, len(supply.pod_class))
        remaining_slack = (
            slack + opened[:, None] * capacity[offer] - np.cumsum(capacity[self.best.offers[nodes]], axis=0)
        )
        valid = np.flatnonzero(
            (remaining_slack >= 0).all(axis=1) & (opened > 0) & (freed - opened * price <= max_saving)
        )
        if not len(valid):
            return None
        last = self._random.choice(valid)
        return nodes[: last + 1].tolist(), [offer] * int(opened[last])
