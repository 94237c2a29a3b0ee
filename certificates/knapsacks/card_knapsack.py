"""Upper bounds on the knapsack of a node whose shared devices (*cards*) are bins.

Its bound is the least of several, which are computed from the cheapest on, and only as far as needed:

1. Each card is a knapsack of its own, solved by dynamic programming over its capacity.
2. The same, but the cards and the other pods share one of the node's dimensions.
3. The node's ordinary knapsack, which adds up the cards.
4. That knapsack with a dimension for each card, and an item for each choice of cards. This one is exact.

In the first two, amounts are rounded down to a grid. A pod on several cards is cut into equal *parts*, whose
profits are rounded up and whose demands are rounded down.
"""

from __future__ import annotations

import math
from collections import Counter
from itertools import combinations, combinations_with_replacement, islice
from typing import TYPE_CHECKING, Final

import numpy as np

from .knapsack import ConditionalLimits, Items, Knapsack

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ...framework.definitions.arrays import Ints
    from .cards import Card

# The most steps of the grids of a card and of a node's dimension.
_CARD_STEPS: Final = 1_024
_DIMENSION_STEPS: Final = 128
# The most items of the exact knapsack.
_MAX_ITEMS: Final = 120
# Sums of larger profits could overflow.
_MAX_PROFIT: Final = 2**62
# The work of adding an item to a table, and the table's cells for each further unit.
_ITEM_WORK: Final = 30
_CELLS_PER_WORK: Final = 100


class CardKnapsack:
    """A node's knapsack, with the interface of `Knapsack`.

    `columns` are the items' `card_columns`. The first `n_resources` dimensions are not those of devices.
    """

    def __init__(
        self,
        items: Items,
        capacity: Ints,
        rules: Callable[[], ConditionalLimits],
        cards: Sequence[Card],
        columns: Ints,
        n_resources: int,
        *,
        may_repeat: bool,
    ) -> None:
        self._items, self._capacity, self._rules, self._may_repeat = items, capacity, rules, may_repeat
        self._share, self._count, pods = columns.T
        item_of = {pod: item for item, pod in enumerate(pods.tolist())}
        self._card_capacity = [card.capacity for card in cards]
        # By card: the amount of each holding, and its holders among the items. The others leave.
        self._holdings = [
            [
                (amount, [item_of[pod] for pod in holders if pod in item_of])
                for amount, holders in card.holdings
            ]
            for card in cards
        ]
        holders = [item for holdings in self._holdings for _, items in holdings for item in items]
        self._n_parts = self._count + np.bincount(np.array(holders, dtype=np.int64), minlength=len(pods))
        self._aggregate = Knapsack(items, capacity, rules)
        self._exact: Knapsack | None = None
        self.bound = self._aggregate.bound
        self.finished = self.is_exact = False
        is_binding = (items.copies @ items.demand.astype(float) > capacity)[:n_resources]
        self._tables: list[int | None] = [None, *np.flatnonzero(is_binding).tolist()]  # yet to be computed
        if (items.profit + self._n_parts) @ items.copies.astype(float) * (len(cards) + 1) >= _MAX_PROFIT:
            self._tables = []

    def tighten(self, amount: int, spend: Callable[[int], None]) -> None:
        """Compute the next bound, or go on with the current one until it is lower by `amount`."""
        if self._tables:
            self.bound = min(self.bound, self._table_bound(self._tables[0], spend))
            del self._tables[0]
            return
        if self._aggregate.finished and self._exact is None:
            self._exact = self._exact_knapsack()
        knapsack = self._exact or self._aggregate
        if knapsack.finished:
            self.finished, self.is_exact = True, knapsack is self._exact and knapsack.is_exact
            return
        knapsack.tighten(knapsack.bound - self.bound + amount, spend)
        self.bound = min(self.bound, knapsack.bound)

    def _table_bound(self, dimension: int | None, spend: Callable[[int], None]) -> int:
        """Return bound 1 or 2. A table has the best profit by a card's and the dimension's free capacity."""
        items, n_parts = self._items, np.maximum(self._n_parts, 1)
        profit, demand, width = -(-items.profit // n_parts), np.zeros_like(n_parts), 1
        if dimension is not None:
            unit = _unit(
                items.demand[:, dimension].tolist(), int(self._capacity[dimension]), _DIMENSION_STEPS
            )
            demand, width = (
                items.demand[:, dimension] // unit // n_parts,
                self._capacity[dimension] // unit + 1,
            )
        amounts = [*self._share.tolist(), *(amount for each in self._holdings for amount, _ in each)]
        unit = _unit(amounts, max(self._card_capacity), _CARD_STEPS)

        def add(table: Ints, item: int, amount: int = 0) -> None:
            spend(_ITEM_WORK + table.size // _CELLS_PER_WORK)
            target = table[amount:, demand[item] :]
            np.maximum(target, table[: len(target), : target.shape[1]] + profit[item], out=target)

        new_pods = np.zeros((max(self._card_capacity) // unit + 1, width), dtype=np.int64)
        for item in self._candidates(profit, demand):
            add(new_pods, item, self._share[item] // unit)
        total = np.zeros((1, width), dtype=np.int64)
        for item in np.flatnonzero(self._n_parts == 0).tolist():
            for _ in range(items.copies[item]):
                add(total, item)
        rest = np.arange(width)[:, None] - np.arange(
            width
        )  # of the dimension, by total and by one card's use
        for capacity, holdings in zip(self._card_capacity, self._holdings, strict=True):
            table = new_pods[: capacity // unit + 1].copy()
            for amount, holders in holdings:
                if_kept = table[: len(table) - amount // unit].copy()
                for item in holders:
                    add(if_kept, item)
                np.maximum(table[amount // unit :], if_kept, out=table[amount // unit :])
            total[0] = np.where(rest >= 0, total[0][rest] + table[-1], 0).max(axis=1)
        return int(total[0, -1])

    def _candidates(self, profit: Ints, demand: Ints) -> list[int]:
        """List the parts of new pods for one card, without those that better ones of their size displace."""
        new = np.flatnonzero(self._count)
        new = new[np.lexsort((demand[new], -profit[new]))]
        share, copies = self._share[new], (self._items.copies * (self._count if self._may_repeat else 1))[new]
        n_better = np.zeros_like(copies)
        for size, use in set(zip(share.tolist(), demand[new].tolist(), strict=True)):
            is_equal = (share == size) & (demand[new] == use)
            n_better[is_equal] = ((copies * (share == size) * (demand[new] <= use)).cumsum() - copies)[
                is_equal
            ]
        parts: list[int] = new.repeat(
            np.clip(max(self._card_capacity) // share - n_better, 0, copies)
        ).tolist()
        return parts

    def _exact_knapsack(self) -> Knapsack | None:
        """Return bound 4, or None if it has too many items."""
        choices = list(islice(self._choices(), _MAX_ITEMS + 1))
        if len(choices) > _MAX_ITEMS:
            return None
        items, rules = self._items, self._rules()
        # The last choice is empty, and stands in for all others if none fits.
        members = np.zeros((len(choices) + 1, len(items.profit)), dtype=np.int64)
        on_cards = np.zeros((len(choices) + 1, len(self._card_capacity)), dtype=np.int64)
        for row, (chosen, amounts) in enumerate(choices):
            members[row, list(chosen)], on_cards[row, list(amounts)] = 1, list(amounts.values())
        demand = np.hstack((members @ items.demand, on_cards))
        capacity = np.append(self._capacity, self._card_capacity)
        fits = (demand <= capacity).all(axis=1)
        members = members[fits]
        copies = np.maximum((members * items.copies).max(axis=1), 1)
        limits = ConditionalLimits(  # with a rule for each item, since its choices share its copies
            np.hstack((members @ rules.counts, members)),
            np.hstack((members @ rules.carries, members)),
            np.append(rules.spare, items.copies),
        )
        profit = members @ items.profit
        if not profit.any():
            self.bound, profit = 0, profit + 1
        return Knapsack(Items(profit, demand[fits], copies), capacity, lambda: limits)

    def _choices(self) -> Iterator[tuple[Sequence[int], Counter[int]]]:
        """Yield items that are taken together, with their amounts by card."""
        choose = combinations_with_replacement if self._may_repeat else combinations
        for item in np.flatnonzero(self._n_parts == self._count).tolist():  # all but the holders
            share = int(self._share[item])
            fitting = [card for card, capacity in enumerate(self._card_capacity) if share <= capacity]
            for cards in choose(fitting, int(self._count[item])):
                yield [item], Counter({card: share * n for card, n in Counter(cards).items()})
        holdings = [(card, a, set(items)) for card, each in enumerate(self._holdings) for a, items in each]
        groups: list[set[int]] = []  # the victims that common claims connect
        for _, _, holders in holdings:
            merged = holders.union(*(group for group in groups if group & holders))
            groups = [*(group for group in groups if not group & holders), merged]
        for group in groups:
            for size in range(1, len(group) + 1):
                for staying in combinations(sorted(group), size):
                    amounts = Counter[int]()
                    for card, amount, holders in holdings:
                        amounts[card] += 0 if holders.isdisjoint(staying) else amount
                    yield staying, amounts


def _unit(amounts: Sequence[int], capacity: int, max_steps: int) -> int:
    """Return the step of a grid, which is exact if the amounts have a large common divisor."""
    divisor = math.gcd(*amounts) or 1
    return divisor * (1 + capacity // divisor // (max_steps + 1))
