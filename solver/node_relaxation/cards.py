"""Extra knapsack dimensions for devices that pods share, such as GPUs divided by memory.

A *card* is such a device, and a *share* is the amount that a pod takes of one. Adding up a node's cards
ignores that each share must fit on a single card. So shares and cards are measured with a function f instead.
For example, two cards of 10 hold only two shares of 6, not three; f(6) = f(10) = 1 expresses that.

Give each share size a value, and let f(a) be the highest total value of any shares that fit in the amount a.
Then f is superadditive, so the f of a card's shares add up to at most the f of its capacity. The values that
make this tightest are the dual values of the cutting-stock LP over all cards (Gilmore and Gomory, 1961).
"""

from __future__ import annotations

import math
from collections import defaultdict
from itertools import islice
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.checkpoints import with_checkpoints
from ..arrays.capacities import capacities_of
from ..arrays.shares import Shares, build_shares, capacity_names
from ..bounds.lp_relaxation import solve_inequalities

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.definitions.arrays import Ints
    from ..arrays.model import ArrayModel

# Amounts are rounded down to a grid of at most this many steps.
_GRID: Final = 2_000
# Values are multiplied by this and rounded to integers, which keeps 1/2, 1/3, ..., 1/10 exact.
_SCALE: Final = 5_040
# Dual values are clipped to this, which only an LP in numerical trouble exceeds.
_MAX_DUAL: Final = 1e3
# A set of shares for one card enters the LP if its value exceeds the card's dual value times this factor,
# plus a margin for rounding errors.
_MIN_GAIN: Final = 1.001
# How many priorities, from the lowest, get a dimension, and the most rounds of column generation for each.
_LEVELS: Final = 3
_ROUNDS: Final = 150
_LP_SECONDS: Final = 1.0
# How many sizes of shares get a dimension for evictions, and its units for one share.
_SLOT_SIZES: Final = 3
_SLOT: Final = 60


def card_dimensions(model: ArrayModel) -> Iterator[tuple[Ints, Ints]]:
    """Yield the demands by class and the capacities by node of each dimension."""
    for shares in relaxed_shares(model):
        is_in_model = shares is model.shares  # the array model has its own total
        yield from islice(dimensions_of(model, shares), int(is_in_model), None)


def dimensions_of(model: ArrayModel, shares: Shares) -> Iterator[tuple[Ints, Ints]]:
    """Yield the dimensions of some cards, starting with their total."""
    total = shares.free.sum(axis=1), shares.release.sum(axis=1)
    yield _dimension(model, shares.amount_per_card * shares.n_cards, *total)
    yield from _eviction_dimensions(model, shares)
    yield from _packing_dimensions(model, shares)


def relaxed_shares(model: ArrayModel) -> list[Shares]:
    """Return the array model's cards or, if they omit some requests, the cards by each capacity."""
    problem = model.problem
    tables = [model.shares]
    if model.is_round and not capacities_of(problem).uncounted <= {
        *model.shares.requests,
        *model.shares.leaders,
    }:
        tables = problem.memo(
            "shares", lambda: [build_shares(problem, name) for name in capacity_names(problem)]
        )
    return [shares for shares in tables if shares.cards]


def _dimension(model: ArrayModel, demand: Ints, free: Ints, release: Ints) -> tuple[Ints, Ints]:
    """Return the demands of pods and victims, and each node's capacity once its victims have left."""
    capacity, first = free.copy(), model.n_pod_classes
    np.add.at(capacity, model.victim_node[first:], release * model.class_size[first:])
    return np.append(demand, release), capacity


def _packing_dimensions(model: ArrayModel, shares: Shares) -> Iterator[tuple[Ints, Ints]]:
    """Yield the dimensions that measure shares and cards with a function f."""
    classes = model.problem.classes
    capacities = shares.free.copy()  # by node and card, once all victims have left
    # The array model's classes are the pending ones, followed by those of victims.
    released = shares.release * model.class_size[model.n_pod_classes :, None]
    np.add.at(capacities, model.victim_node[model.n_pod_classes :], released)
    # Round down to the grid. Shares that fit a card still do so afterwards, so this is a relaxation.
    grid_step = max(int(np.gcd.reduce(shares.amount_per_card)), math.ceil(int(capacities.max()) / _GRID))
    sizes, releases, capacities = (
        shares.amount_per_card // grid_step,
        shares.release // grid_step,
        capacities // grid_step,
    )
    priorities = np.array([cls.priority for cls in classes])
    # Values that suit the pods of one priority and above give the tightest bound for that priority's tier.
    # Cards are scarcest for the lowest priorities, so only those get a dimension.
    for priority in np.unique(priorities[shares.n_cards > 0])[:_LEVELS]:
        competing = np.flatnonzero((sizes > 0) & (sizes <= capacities.max()) & (priorities >= priority))
        f = _best_values(
            sizes[competing], shares.n_cards[competing], model.class_size[competing], capacities.ravel()
        )
        if f.any():
            pod_demand = f[np.minimum(sizes, capacities.max())] * shares.n_cards
            victim_demand = f[releases].sum(axis=1)
            yield np.append(pod_demand, victim_demand), f[capacities].sum(axis=1)


def _eviction_dimensions(model: ArrayModel, shares: Shares) -> Iterator[tuple[Ints, Ints]]:
    """Yield dimensions that count *slots*: how many shares of one size the free part of each card holds.

    Running pods cannot change their card, so free capacity on different cards never adds up to a slot. A
    victim releases the most slots per eviction that any set of its card's victims does.
    """
    first = model.n_pod_classes
    nodes, n_pods = model.victim_node[first:], model.class_size[first:]
    victims_by_card: dict[tuple[int, int], list[int]] = defaultdict(list)
    for victim, card in np.argwhere(shares.release).tolist():
        victims_by_card[nodes[victim], card] += [victim] * n_pods[victim]
    sizes = np.unique(shares.amount_per_card[shares.amount_per_card > 0])
    if not victims_by_card or not len(sizes):
        return
    sizes = sizes[:: math.ceil(len(sizes) / _SLOT_SIZES), None]
    released = np.zeros((len(sizes), len(nodes)), dtype=np.int64)
    for (node, card), victims in with_checkpoints(victims_by_card.items()):
        free, largest_first = shares.free[node, card], -np.sort(-shares.release[victims, card])
        gained = (free + np.cumsum(largest_first)) // sizes - free // sizes
        per_eviction = -(-_SLOT * gained // np.arange(1, len(victims) + 1))  # rounded up
        released[:, np.unique(victims)] += per_eviction.max(axis=1, keepdims=True)
    for size, victim_demand in zip(sizes, released, strict=True):
        demand = _SLOT * (shares.amount_per_card // size) * shares.n_cards
        dimension = _dimension(model, demand, _SLOT * (shares.free // size).sum(axis=1), victim_demand)
        if max(each.max() for each in dimension) < 2**40:  # sums must be exact as floats
            yield dimension


def _best_values(sizes: Ints, counts: Ints, pods: Ints, cards: Ints) -> Ints:
    """Maximise the placed pods by column generation, and return f, by amount, for the final dual values.

    Class k has `pods[k]` pods, which each take `counts[k]` shares of `sizes[k]`. `cards` are the capacities.
    """
    distinct, size_of = np.unique(sizes, return_inverse=True)
    capacities, copies = np.unique(cards[cards > 0], return_counts=True)
    values = np.zeros(cards.max() + 1, dtype=np.int64)
    # A row for each size has the shares needed minus those cut from cards. One for each capacity follows.
    rows: list[tuple[dict[int, int], int]] = [({}, limit) for limit in [0] * len(distinct) + copies.tolist()]
    for k, (row, count) in enumerate(zip(size_of, counts, strict=True)):
        rows[row][0][k] = count
    upper, cost = pods.tolist(), dict.fromkeys(range(len(pods)), -1)
    for _ in range(_ROUNDS if len(distinct) else 0):
        if (duals := solve_inequalities(rows, upper, cost, _LP_SECONDS).duals) is None:
            break
        prices = np.rint(np.clip(-duals, 0, _MAX_DUAL) * _SCALE).astype(np.int64)
        size_prices, card_prices = np.split(prices, [len(distinct)])
        values, last = _knapsack(distinct, size_prices, len(values))
        rounding_margin = len(distinct)  # each price is rounded to an integer
        improving = np.flatnonzero(values[capacities] > _MIN_GAIN * card_prices + rounding_margin)
        if not len(improving):
            break
        for k in improving.tolist():
            left, column = capacities[k], len(upper)
            while last[left] >= 0:
                terms = rows[last[left]][0]
                terms[column] = terms.get(column, 0) - 1
                left -= distinct[last[left]]
            rows[len(distinct) + k][0][column] = 1
            upper.append(copies[k] + 1)  # never attained, so that the row has the dual value
    return values


def _knapsack(sizes: Ints, prices: Ints, length: int) -> tuple[Ints, Ints]:
    """Solve the knapsack with unlimited copies for every capacity below `length`.

    Return the best value by capacity, and the index of one size in that solution; -1 if it is empty. Without
    one copy of that size, the solution is optimal for the capacity that is left, so it can be traced back.
    """
    values, last = np.zeros(length, dtype=np.int64), np.full(length, -1)
    for k in np.flatnonzero(prices).tolist():
        size, price = int(sizes[k]), int(prices[k])
        while size < length:  # doubling covers any number of copies
            better = np.flatnonzero(values[:-size] + price > values[size:])
            values[better + size] = values[better] + price
            last[better + size] = k
            size, price = 2 * size, 2 * price
    return values, last
