"""The best pods for every room, against all choices; the pods named are worth what they are said to be."""

from itertools import product

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubestow.solver.departures.knapsack import Knapsack

CLASSES = st.lists(st.tuples(st.integers(0, 4), st.integers(0, 3), st.integers(0, 9)), max_size=3)


@given(CLASSES, st.integers(0, 9))
def test_it_equals_all_choices(classes, units):
    need, most, prices = (tuple(column) for column in zip(*classes, strict=True)) if classes else ((), (), ())
    sack = Knapsack(need, most, prices, units)
    choices = list(product(*(range(number + 1) for number in most)))
    for room in range(units + 1):
        best = max(
            sum(n * p for n, p in zip(often, prices, strict=True))
            for often in choices
            if sum(n * each for n, each in zip(often, need, strict=True)) <= room
        )
        assert sack.profit[room] == best
    rooms = np.arange(units + 1)
    pods = sack.pods(rooms)
    assert (pods @ np.array(need, dtype=int).reshape(-1) <= rooms).all()
    assert (pods <= np.array(most, dtype=int).reshape(-1)).all()
    assert (pods @ np.array(prices, dtype=int).reshape(-1) == sack.profit).all()


@pytest.mark.parametrize("seed", range(10))
def test_two_resources_agree_with_enumeration(seed):
    random = np.random.default_rng(seed)
    need, prices = random.integers(0, 5, (2, 3)), random.integers(0, 9, 3)
    sack, loads = Knapsack(need, [3, 3, 3], prices.tolist(), [7, 6]), np.array(list(np.ndindex(4, 4, 4)))
    capacities = np.array(list(np.ndindex(8, 7)))
    for capacity, pods in zip(capacities, sack.pods(capacities.T), strict=True):
        best = (loads @ prices)[(loads @ need.T <= capacity).all(axis=1)].max()
        assert sack.profit[tuple(capacity)] == pods @ prices == best
        assert (need @ pods <= capacity).all()
