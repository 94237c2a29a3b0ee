"""The verifier's knapsack bounds are validated against enumeration."""

from itertools import product

import numpy as np
import pytest
from support.sweeps import few_or_all

from kubestow.planners.certificates.by_node import knapsack as module
from kubestow.planners.certificates.by_node.knapsack import ConditionalLimits, Items, Knapsack


def random_knapsack(seed, max_profit):
    rng = np.random.default_rng(seed)
    n_items, n_dimensions, n_rules = rng.integers(1, 10), rng.integers(1, 4), rng.integers(3)
    unit = rng.choice([4, 20, 2**50])
    demand = rng.integers(unit, size=(n_items, n_dimensions)) * (rng.random((n_items, n_dimensions)) < 0.9)
    capacity = rng.integers(unit, 5 * unit, size=n_dimensions)
    profit = 1 + (demand.mean(axis=1) / unit * rng.uniform(0.8, 1, n_items) * max_profit).astype(np.int64)
    items = Items(profit, demand, rng.choice([1, 1, 2, 5], size=n_items))
    rules = ConditionalLimits(*rng.integers(2, size=(2, n_items, n_rules)), rng.integers(4, size=n_rules))
    selections = np.array(list(product(*map(range, items.copies + 1))))
    allowed = ((selections @ rules.carries == 0) | (selections @ rules.counts <= rules.spare)).all(axis=1)
    optimum = (selections @ profit)[allowed & (selections @ demand <= capacity).all(axis=1)].max()
    return Knapsack(items, capacity, lambda: rules), optimum


def final_bound(knapsack, optimum):
    while not knapsack.finished:
        assert knapsack.bound >= optimum
        knapsack.tighten(knapsack.bound // 7, lambda _: None)
    return knapsack.bound


@pytest.mark.parametrize("seed", range(few_or_all(60, 3000)))
def test_bound_descends_to_the_optimum(seed, monkeypatch):
    monkeypatch.setattr(module, "_WIDTHS", (2, 2**18))
    knapsack, optimum = random_knapsack(seed, (10, 10**6)[seed % 2])
    assert final_bound(knapsack, optimum) == optimum


@pytest.mark.parametrize("seed", range(few_or_all(30, 1000)))
def test_bound_stays_valid_with_rounded_profits_and_dropped_states(seed, monkeypatch):
    monkeypatch.setattr(module, "_WIDTHS", ((1,), (2**18,))[seed % 2])
    knapsack, optimum = random_knapsack(seed, 2**55)
    assert final_bound(knapsack, optimum) >= optimum
