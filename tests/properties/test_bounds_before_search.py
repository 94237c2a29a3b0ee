"""The promises where relaxations and column generation come before the search, at sizes that need neither."""

import pytest
from support.assertions.plans import check_optimal
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.groups import tiny_groups
from support.generators.rounds import tiny
from support.runners.search_params import cp_sat_not_first, search_with
from support.sweeps import few_or_all

from kubestow.solver.search.params import SearchParams

ROUNDS = [
    *((tiny, seed) for seed in range(7000, 7000 + few_or_all(20, 60))),
    *((tiny_groups, seed) for seed in range(7000, 7000 + few_or_all(10, 25))),
    *((tiny_devices, seed) for seed in range(7000, 7000 + few_or_all(10, 25))),
    *((tiny_mixed, seed) for seed in range(7000, 7000 + few_or_all(8, 15))),
]


@pytest.mark.parametrize("size", [SearchParams().small_model, 0], ids=["as small models", "as large models"])
@pytest.mark.parametrize("make, seed", ROUNDS)
def test_the_plan_equals_the_exhaustive_search(make, seed, size, monkeypatch):
    cp_sat_not_first(monkeypatch)
    search_with(monkeypatch, small_model=size)
    check_optimal(make(seed))
