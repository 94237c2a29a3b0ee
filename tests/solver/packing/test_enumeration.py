"""Meet-in-the-middle enumeration against brute force."""

from itertools import product

import numpy as np
import pytest

from kubestow.solver.packing import enumeration
from kubestow.solver.packing.enumeration import loads_between


@pytest.mark.parametrize("seed", range(30))
def test_exactly_the_patterns_within_the_window_are_listed(seed):
    random = np.random.default_rng(seed)
    weights, copies = random.integers(0, 9, (1 + seed % 3, 5)), random.integers(0, 4, 5)
    capacity = random.integers(10, 30, len(weights))
    floor = capacity - random.integers(0, 10, len(weights))
    every = product(*(range(n + 1) for n in copies))
    wanted = [x for x in every if ((floor <= weights @ x) & (weights @ x <= capacity)).all()]
    assert sorted(map(tuple, loads_between(weights, copies, floor, capacity, 10_000))) == wanted


@pytest.mark.parametrize("limit, most", [("MOST_HALVES", 100), ("MOST_PAIRS", 100), (None, 19)])
def test_nothing_is_listed_beyond_a_limit(monkeypatch, limit, most):
    three_of_six = np.ones((1, 6), dtype=int), np.ones(6, dtype=int), np.array([3]), np.array([3])
    assert len(loads_between(*three_of_six, 20)) == 20
    if limit:
        monkeypatch.setattr(enumeration, limit, 2)
    assert loads_between(*three_of_six, most) is None
