"""The verifier's knapsack bounds are validated against enumeration."""

from itertools import product

import numpy as np
import pytest
from support.sweeps import few_or_all

from kubestow.certificates.knapsacks import knapsack as knapsack_module
from kubestow.certificates.knapsacks.knapsack import ConditionalLimits, Items, Knapsack

# `_WIDTHS` lists how many states each of the knapsack's successive searches keeps. This many drops none here.
ALL_STATES = 2**18


def random_knapsack(seed, max_profit):
    """Return a knapsack of up to 9 items and 3 dimensions, and its maximum profit."""
    rng = np.random.default_rng(seed)
    n_items, n_dimensions, n_rules = rng.integers(1, 10), rng.integers(1, 4), rng.integers(3)
    max_demand = rng.choice([4, 20, 2**50])  # the largest tests arithmetic with large integers
    demand = rng.integers(max_demand, size=(n_items, n_dimensions))
    demand = np.where(rng.random((n_items, n_dimensions)) < 0.9, demand, 0)
    capacity = rng.integers(max_demand, 5 * max_demand, size=n_dimensions)
    # Profits that are nearly proportional to demand make a knapsack hard: no item is clearly the best.
    relative_size = demand.mean(axis=1) / max_demand
    profit = 1 + (relative_size * rng.uniform(0.8, 1, n_items) * max_profit).astype(np.int64)
    items = Items(profit, demand, copies=rng.choice([1, 1, 2, 5], size=n_items))
    counts, carries = rng.integers(2, size=(2, n_items, n_rules))
    rules = ConditionalLimits(counts=counts, carries=carries, spare=rng.integers(4, size=n_rules))
    return Knapsack(items, capacity, lambda: rules), optimum_by_enumeration(items, capacity, rules)


def optimum_by_enumeration(items, capacity, rules):
    """Return the maximum profit over all selections, each of which is a number of copies for each item."""
    selections = np.array(list(product(*(range(copies + 1) for copies in items.copies))))
    fits = (selections @ items.demand <= capacity).all(axis=1)
    # A rule applies if a selected item `carries` it. It then allows `spare` of the items that it `counts`.
    is_inactive = selections @ rules.carries == 0
    is_within_limit = selections @ rules.counts <= rules.spare
    obeys_rules = (is_inactive | is_within_limit).all(axis=1)
    return (selections @ items.profit)[fits & obeys_rules].max()


def final_bound(knapsack, optimum):
    """Tighten the bound as far as possible, in small steps so that intermediate bounds are checked too."""
    while not knapsack.finished:
        assert knapsack.bound >= optimum
        knapsack.tighten(amount=knapsack.bound // 7, spend=lambda work: None)
    return knapsack.bound


@pytest.mark.parametrize("seed", range(few_or_all(60, 3000)))
def test_bound_descends_to_the_optimum(seed, monkeypatch):
    """A search that drops most states comes first, and an exact one follows."""
    monkeypatch.setattr(knapsack_module, "_WIDTHS", (2, ALL_STATES))
    knapsack, optimum = random_knapsack(seed, max_profit=10 if seed % 2 == 0 else 10**6)
    assert final_bound(knapsack, optimum) == optimum


@pytest.mark.parametrize("seed", range(few_or_all(30, 1000)))
def test_bound_stays_valid_with_rounded_profits_and_dropped_states(seed, monkeypatch):
    """Profits of 55 bits are always rounded. Even seeds also drop all states but one."""
    kept_states = 1 if seed % 2 == 0 else ALL_STATES
    monkeypatch.setattr(knapsack_module, "_WIDTHS", (kept_states,))
    knapsack, optimum = random_knapsack(seed, max_profit=2**55)
    assert final_bound(knapsack, optimum) >= optimum


def test_items_are_ordered_exactly_if_their_efficiencies_are_equal_as_floats():
    size = 2**30 - 2
    items = Items(np.array([size - 1, size, 1]), np.array([[size], [size + 1], [0]]), np.ones(3, np.int64))
    knapsack = Knapsack(items, np.array([2**30]), pytest.fail)
    assert knapsack._order.tolist() == [2, 1, 0]  # noqa: SLF001
