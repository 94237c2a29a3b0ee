"""Local search over the set of nodes in use: close some nodes, and open cheaper ones.

This module only proposes exchanges. `provision` and `rebalance` each test a proposal by packing their pods
with the compiled local search.

An *offer* is a node of the problem of which a further copy can be opened. The *tie cost* decides between
node sets of equal price. Array shapes use N for the problem's nodes, B for nodes in use and P for pods.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...models.kubernetes.node import ZONE
from ...runtime.work import MOVE, charge
from ...solver.arrays.counters import CLUSTER_KEY

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools, Ints
    from ...runtime.deadline import Deadline
    from ...solver.arrays.model import ArrayModel
    from ...solver.bounds.safe_bounds import Floats

# Failures after which an exchange is no longer proposed.
_MAX_FAILURES: Final = 8
# If the filters reject a packing, each exchange that led to it is charged this many failures. Perhaps only a
# few of them are at fault, so one rejection alone bans none.
_FAILURES_PER_REJECTION: Final = _MAX_FAILURES // 2
# Random exchanges are drawn until one has never failed, `_CANDIDATES` are usable, or `_DRAWS` are used up.
_CANDIDATES: Final = 8
_DRAWS: Final = 400
# The most nodes that a small exchange closes, and the most that it opens.
_SMALL_EXCHANGE: Final = 4
# Share of the draws that stay within one zone, if pods have constraints over zones.
_WITHIN_ZONE: Final = 0.9
# Share of the draws that replace many nodes by copies of one.
_REPLACING_MANY: Final = 0.1
# Once the price is optimal, each draw raises the closing weights to one of these powers. A higher power
# favours the nodes with the highest weights more strongly.
_GREEDINESS: Final = (1, 3, 8)

# Chances that a small exchange stops growing once it is valid: before and after it has opened a node.
_STOP_WITHOUT_OPENING: Final = 0.5
_STOP_AFTER_OPENING: Final = 0.8
# Chance of opening a node that alone restores enough capacity and still leaves a saving, if there is one.
_OPEN_SUFFICIENT_NODE: Final = 0.7

_FailureKey = tuple[tuple[int, ...], ...]


class Exchange(NamedTuple):
    """Nodes to close, as positions in `Layout.nodes`, and nodes of the problem to open."""

    closing: list[int]
    opening: list[int]


@dataclass(frozen=True, kw_only=True)
class Layout:
    """The nodes in use and their pods. Several nodes in use may be copies of one node of the problem.

    Attributes
    ----------
    nodes : int64[B]
        The problem's node behind each node in use.
    closable : bool[B]
        Whether the search may close each node in use.
    pod_class, pod_position : int64[P]
        Each placed pod's class, and the position of its node in `nodes`.
    max_openable : int64[N]
        How many further copies of each node of the problem can be opened.
    tie_costs : int64[N]
        What using a node adds to the cost that breaks ties in price. It may be negative, or an estimate.
    """

    nodes: Ints
    closable: Bools
    pod_class: Ints
    pod_position: Ints
    max_openable: Ints
    tie_costs: Ints


class NodeExchange(ABC):
    """Lowers the price of the nodes in use, and then the tie cost. A subclass holds the best packing.

    Parameters
    ----------
    prices : int64[N]
        The price of each node of the problem.
    """

    def __init__(self, model: ArrayModel, prices: Ints, seed: int) -> None:
        self.model = model
        self.prices = prices
        self.random = np.random.default_rng(seed)
        self.zones = model.problem.cluster.domains(ZONE).ids
        keys = {counter.key for counter in (*model.counters, *model.gangs.counters)} - {CLUSTER_KEY}
        self.has_zonal_rules = not all(map(model.keys.is_per_node, keys))
        self._failures: Counter[_FailureKey] = Counter()
        self._successes: set[_FailureKey] = set()
        # How many of the emptiest nodes to close at once. It doubles with each success and halves with each
        # failure. Below 2, no such batch is proposed. At 0, doubling has no effect, so batches stay off until
        # `_next_exchange` has to draw a random exchange, and resets it to 1.
        self._batch_size = 1

    @property
    @abstractmethod
    def node_costs(self) -> tuple[int, int]:
        """The price and the tie cost of the best packing."""

    @abstractmethod
    def layout(self) -> Layout:
        """Describe the best packing."""

    @abstractmethod
    def permits(self, layout: Layout, exchange: Exchange) -> bool:
        """Whether the nodes after an exchange respect the user's limits."""

    @abstractmethod
    def attempt(self, layout: Layout, exchange: Exchange, failures: int, deadline: Deadline) -> bool:
        """Pack the pods after an exchange, keep the result if it is better, and return whether it is.

        An exchange that has had more `failures` deserves more effort.
        """

    def exchange_nodes(self, lower_bound: tuple[int, int], deadline: Deadline) -> bool:
        """Try exchanges until `node_costs` reach `lower_bound`; return False if none is left.

        While the tie cost is within its bound, only exchanges that lower the price are tried.
        """
        proposals = None
        while not deadline.expired and self.node_costs > lower_bound:
            proposals = proposals or _Proposals(self, self.layout())
            layout = proposals.layout
            (price, tie_cost), (min_price, min_tie_cost) = self.node_costs, lower_bound
            savings = range(int(tie_cost <= min_tie_cost), price - min_price + 1)
            exchange = self._next_exchange(proposals, savings)
            if exchange is None:
                return False
            key = _failure_key(layout, exchange)
            if self.attempt(layout, exchange, self._failures[key], deadline):
                self._successes.add(key)
                self._batch_size *= 2
                proposals = None
            else:
                self._failures[key] += 1
                self._batch_size //= 2
        return True

    def count_successes_as_failures(self) -> None:
        """Count the successful exchanges as failures, because the scheduler's filters rejected the result."""
        self._failures.update(dict.fromkeys(self._successes, _FAILURES_PER_REJECTION))
        self._successes.clear()
        self._batch_size = 0

    def _next_exchange(self, proposals: _Proposals, savings: range) -> Exchange | None:
        """Return a large exchange that is likely to succeed, or else a random one that has seldom failed.

        `savings` has the useful reductions of the price. A saving of 0 must lower the tie cost.
        """
        layout = proposals.layout

        def failures(exchange: Exchange) -> int:
            return self._failures[_failure_key(layout, exchange)]

        for exchange in (proposals.downsizing, proposals.closing_emptiest(self._batch_size)):
            if savings.stop > 1 and exchange and not failures(exchange) and self.permits(layout, exchange):
                return exchange
        self._batch_size = max(self._batch_size, 1)
        candidates: list[Exchange] = []
        for _ in range(_DRAWS if layout.closable.any() else 0):
            exchange = proposals.draw(savings)
            if exchange and failures(exchange) < _MAX_FAILURES and self.permits(layout, exchange):
                candidates.append(exchange)
                if len(candidates) == _CANDIDATES or not failures(exchange):
                    break
        return min(candidates, key=failures, default=None)


def _failure_key(layout: Layout, exchange: Exchange) -> _FailureKey:
    """Identify an exchange by its nodes of the problem.

    Large exchanges rarely repeat exactly. Two of them share a key if they involve the same distinct nodes,
    and close a similar number: both 8 to 15, both 16 to 31, and so on.
    """
    closed, opened = sorted(layout.nodes[exchange.closing].tolist()), sorted(exchange.opening)
    if len(closed) <= _SMALL_EXCHANGE:
        return tuple(closed), tuple(opened)
    return (len(closed).bit_length(),), tuple(sorted(set(closed))), tuple(sorted(set(opened)))


class _Proposals:
    """The exchanges for one layout that lower its cost and leave enough capacity in total."""

    def __init__(self, search: NodeExchange, layout: Layout) -> None:
        self.layout = layout
        self._search = search
        self._random = search.random
        self._prices = search.prices
        self._model = search.model
        self._closable = np.flatnonzero(layout.closable)
        self._offers = np.flatnonzero(layout.max_openable)
        # Capacity, load and free capacity have a row for each node in use and a column for each dimension.
        self._capacity = self._model.capacity[layout.nodes].astype(float)
        self._load = np.zeros_like(self._capacity)
        np.add.at(self._load, layout.pod_position, self._model.demand[layout.pod_class])
        self._free = self._capacity - self._load
        by_position = np.argsort(layout.pod_position, kind="stable")
        starts = np.searchsorted(layout.pod_position[by_position], np.arange(1, len(layout.nodes)))
        self._classes_on = np.split(layout.pod_class[by_position], starts)  # by node in use: each pod's class
        # A node's *size* is a sum over the dimensions: its capacity as a share of the total load. Each share
        # is weighted by that dimension's utilisation to the 4th power, so the scarcest dimension dominates.
        total_load = np.maximum(self._load.sum(axis=0), 1)
        utilisation = total_load / np.maximum(self._capacity.sum(axis=0), 1)
        size = self._model.capacity @ (utilisation**4 / total_load)
        self._price_per_size = (self._prices + 1e-9) / (size + 1e-12)
        self._closing_weights = self._weigh_closable()
        self.downsizing = self._downsizing()

    def _weigh_closable(self) -> Floats:
        """Weight the closable nodes: low use, a high price per size and a high tie cost favour closing."""
        nodes = self.layout.nodes[self._closable]
        utilisation = (self._load / np.maximum(self._capacity, 1)).max(axis=1, initial=0)
        waste = 1 - utilisation[self._closable]
        # Adding part of the mean gives full nodes a chance too.
        waste = np.maximum(waste + 0.3 * waste.sum() / max(len(waste), 1), 1e-9)
        ties = self.layout.tie_costs[nodes]
        # The divisor is smallest for the highest tie cost: costs of 3, 2 and 0 give divisors of 1, 2 and 4.
        tie_divisor = 1 + ties.max(initial=0) - ties
        return np.asarray(waste * self._price_per_size[nodes] / tie_divisor)

    def _feasible_nodes(self, pod_class: int) -> Bools:
        """Return the problem's nodes that are feasible for a class."""
        return self._model.node_masks[int(self._model.mask_of_class[pod_class])]

    def _downsizing(self) -> Exchange | None:
        """Replace each node whose pods all fit on a cheaper one in its zone."""
        zones, offers, stock = self._search.zones, self._offers, self.layout.max_openable.copy()
        capacity, prices = self._model.capacity[offers], self._prices[offers]
        exchange = Exchange(closing=[], opening=[])
        # Offers are mostly of a few types, which rule out most nodes at once.
        nodes, load = self.layout.nodes[self._closable], self._load[self._closable]
        may_fit = np.zeros(len(nodes), dtype=np.bool_)
        for price, zone, *amounts in set(
            map(tuple, np.column_stack((prices, zones[offers], capacity)).tolist())
        ):
            may_fit |= (price < self._prices[nodes]) & (zone == zones[nodes]) & (load <= amounts).all(axis=1)
        for position in self._closable[may_fit].tolist():
            node = self.layout.nodes[position]
            suitable = prices < self._prices[node]
            suitable &= (stock[offers] > 0) & (zones[offers] == zones[node])
            suitable &= (capacity >= self._load[position]).all(axis=1)
            if suitable.any():
                for pod_class in np.unique(self._classes_on[position]):
                    suitable &= self._feasible_nodes(pod_class)[offers]
            if suitable.any():
                cheapest = int(offers[suitable][prices[suitable].argmin()])
                exchange.closing.append(position)
                exchange.opening.append(cheapest)
                stock[cheapest] -= 1
        return exchange if exchange.closing else None

    def closing_emptiest(self, count: int) -> Exchange | None:
        """Close at least two and at most `count` of the emptiest nodes, and open none."""
        positions = self._closable[np.argsort(-self._closing_weights, kind="stable")[:count]]
        # Take them in order, as long as their total capacity is within what is free on all nodes together.
        is_spare = (np.cumsum(self._capacity[positions], axis=0) <= self._free.sum(axis=0)).all(axis=1)
        return Exchange(positions[is_spare].tolist(), []) if is_spare.sum() > 1 else None

    def draw(self, savings: range) -> Exchange | None:
        """Draw an exchange that lowers the price by one of `savings`; None if this draw finds none.

        It draws a first node to close, and involves only nodes that could take over from that one.
        """
        charge(2 * MOVE)  # count this draw against the work limit
        random, nodes, max_saving = self._random, self.layout.nodes, savings.stop - 1
        power = 1 if max_saving else _GREEDINESS[random.integers(len(_GREEDINESS))]
        # Sorting by exponential / weight**power draws the nodes one by one, with chances proportional to
        # weight**power. These keys are the `power`-th roots of those, so they sort the same way.
        keys = random.exponential(size=len(self._closable)) ** (1 / power) / self._closing_weights
        positions = self._closable[np.argsort(keys)]
        nearby = self._nearby_nodes(positions[0])
        positions = positions[nearby[nodes[positions]]]
        offers = self._offers[nearby[self._offers]]
        slack = self._free[nearby[nodes]].sum(axis=0)
        if len(positions) > _SMALL_EXCHANGE and len(offers) and random.random() < _REPLACING_MANY:
            return self._replace_many(positions, int(random.choice(offers)), slack, max_saving)
        closing = positions[: random.integers(1, _SMALL_EXCHANGE + 1)]
        return self._replace_few(closing, offers, slack, savings)

    def _nearby_nodes(self, position: int) -> Bools:
        """Return the problem's nodes that could take over from the node in use at `position`.

        These *nearby* nodes are feasible for one of its pods, chosen at random. If pods have constraints over
        zones, they are usually limited to its zone as well.
        """
        search, node = self._search, self.layout.nodes[position]
        nearby = np.ones(len(self._prices), dtype=np.bool_)
        if len(classes := self._classes_on[position]):
            nearby &= self._feasible_nodes(int(self._random.choice(classes)))
        if search.has_zonal_rules and self._random.random() < _WITHIN_ZONE:
            nearby &= search.zones == search.zones[node]
        nearby[node] = True  # a running pod may be on a node that it could not enter now
        return nearby

    def _replace_few(self, closing: Ints, offers: Ints, slack: Floats, savings: range) -> Exchange | None:
        """Close some nodes, and open random `offers` one by one until the exchange is valid.

        It is valid if it saves price, or else tie cost, and leaves enough capacity in total. A valid exchange
        sometimes opens a further node, because total capacity may not suffice to pack the pods.

        `slack` is the total free capacity of the nearby nodes in use, by dimension.
        """
        random, prices, capacity = self._random, self._prices, self._model.capacity
        layout, tie_costs = self.layout, self.layout.tie_costs
        opening: list[int] = []
        # The balance of the exchange so far. Each opened node lowers the savings and raises the slack.
        price_saving = int(prices[layout.nodes[closing]].sum())
        tie_saving = int(tie_costs[layout.nodes[closing]].sum())
        slack = slack - self._capacity[closing].sum(axis=0)
        for _ in range(_SMALL_EXCHANGE + 1):
            is_improvement = (price_saving, tie_saving) > (0, 0)
            is_valid = is_improvement and price_saving in savings and (slack >= 0).all()
            if is_valid and random.random() < (_STOP_AFTER_OPENING if opening else _STOP_WITHOUT_OPENING):
                return Exchange(closing.tolist(), opening)
            offers = offers[prices[offers] <= price_saving]
            if not len(offers):
                break
            leaves_saving = (prices[offers] < price_saving) | (tie_costs[offers] < tie_saving)
            restores_capacity = (capacity[offers] + slack >= 0).all(axis=1)
            sufficient = offers[leaves_saving & restores_capacity]
            if len(sufficient) and random.random() < _OPEN_SUFFICIENT_NODE:
                node = self._best_of_sample(sufficient, tie_costs)
            else:
                node = self._best_of_sample(offers, self._price_per_size)
            opening.append(node)
            price_saving -= int(prices[node])
            tie_saving -= int(tie_costs[node])
            slack = slack + capacity[node]
            if opening.count(node) == layout.max_openable[node]:
                offers = offers[offers != node]
        return None

    def _best_of_sample(self, nodes: Ints, costs: Ints | Floats) -> int:
        """Return the node with the lowest cost in a random sample.

        The sample's size runs from 1 (a random node) to twice the nodes (probably the best), and is usually
        small. For 50 nodes, it is at most 3 in about half of the calls, and at least 10 in three of ten.
        """
        exponent = self._random.random() ** 2
        size = int((2 * len(nodes)) ** exponent)
        sample = nodes[self._random.integers(len(nodes), size=size)]
        return int(sample[costs[sample].argmin()])

    def _replace_many(self, positions: Ints, offer: int, slack: Floats, max_saving: int) -> Exchange | None:
        """Close a random prefix of `positions`, and open as many copies of `offer` as still cost less.

        That changes the mix of nodes, which may pack better. `slack` is as in `_replace_few`.
        """
        positions = positions[self.layout.nodes[positions] != offer]
        price = max(int(self._prices[offer]), 1)
        # Entry k of these arrays is for closing the first k + 1 nodes.
        closed_price = np.cumsum(self._prices[self.layout.nodes[positions]])
        copies = np.minimum((closed_price - 1) // price, self.layout.max_openable[offer])
        slack = slack + copies[:, None] * self._model.capacity[offer]
        has_capacity = (slack >= np.cumsum(self._capacity[positions], axis=0)).all(axis=1)
        valid = np.flatnonzero(has_capacity & (copies > 0) & (closed_price - copies * price <= max_saving))
        if not len(valid):
            return None
        last = self._random.choice(valid)
        return Exchange(positions[: last + 1].tolist(), [offer] * int(copies[last]))
