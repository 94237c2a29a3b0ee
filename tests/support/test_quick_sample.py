"""`make test` keeps the first rows of a test, each on its first seed."""

import pytest

from support.quick_sample import QUICK_ROWS, QUICK_SEEDS


@pytest.mark.parametrize("seed", range(100, 102 + QUICK_SEEDS))
@pytest.mark.parametrize("family", ["spread", "volumes"])
def test_only_later_seeds_of_each_family_are_slow(request, family, seed):
    assert bool(request.node.get_closest_marker("slow")) == (seed >= 100 + QUICK_SEEDS)


@pytest.mark.parametrize("row", range(2 + QUICK_ROWS))
def test_only_later_rows_are_slow(request, row):
    assert bool(request.node.get_closest_marker("slow")) == (row >= QUICK_ROWS)
