"""The verifier's bounds for a node with shared devices are validated against enumeration."""

from itertools import combinations, combinations_with_replacement, product

import numpy as np
import pytest
from support.sweeps import seeds

from kubestow.certificates.knapsacks.card_knapsack import CardKnapsack
from kubestow.certificates.knapsacks.cards import Card, Holding
from kubestow.certificates.knapsacks.knapsack import ConditionalLimits, Items

# Items 0 and 1 request shares, item 2 needs no card, and the others are running pods that hold some.
N_ITEMS, HOLDERS = 6, (3, 4, 5)


def fits_cards(selection, cards, columns, choose):
    free = [c.capacity - sum(h.amount for h in c.holdings if selection[list(h.pods)].any()) for c in cards]
    pods = columns[:2].repeat(selection[:2], axis=0)
    for choice in product(*(choose(range(len(cards)), count) for _, count, _ in pods)):
        used = [
            sum(share * own.count(k) for own, (share, _, _) in zip(choice, pods, strict=True))
            for k in range(len(cards))
        ]
        if np.less_equal(used, free).all():
            return True
    return False


@pytest.mark.parametrize("seed", seeds(few=40, full=1000))
@pytest.mark.parametrize("may_repeat", [False, True])
def test_every_bound_holds_and_the_last_is_the_optimum(may_repeat, seed):
    rng = np.random.default_rng(seed)
    copies = np.append(rng.integers(1, 3, size=3), [1] * len(HOLDERS))
    items = Items(rng.integers(1, 20, size=N_ITEMS), rng.integers(1, 4, size=(N_ITEMS, 1)), copies)
    capacity = rng.integers(6, 20, size=1)
    columns = np.column_stack((np.zeros((N_ITEMS, 2), np.int64), np.arange(N_ITEMS)))
    columns[:2, 0], columns[:2, 1] = rng.integers(2, 8, size=2), rng.integers(1, 3, size=2)
    cards = []
    for _ in range(2):
        holders = [
            tuple(rng.permutation(HOLDERS)[: rng.integers(1, 3)].tolist()) for _ in range(rng.integers(3))
        ]
        cards.append(
            Card(int(rng.integers(8, 12)), [Holding(int(rng.integers(1, 5)), pods) for pods in holders])
        )
    choose = combinations_with_replacement if may_repeat else combinations
    optimum = max(
        selection @ items.profit
        for selection in np.array(list(product(*map(range, copies + 1))))
        if selection @ items.demand <= capacity and fits_cards(selection, cards, columns, choose)
    )
    no_rules = ConditionalLimits(*np.zeros((2, N_ITEMS, 0), np.int64), np.zeros(0, np.int64))
    knapsack = CardKnapsack(items, capacity, lambda: no_rules, cards, columns, 1, may_repeat=may_repeat)
    while not knapsack.finished:
        assert knapsack.bound >= optimum
        knapsack.tighten(knapsack.bound // 7, lambda work: None)
    assert knapsack.bound == optimum
