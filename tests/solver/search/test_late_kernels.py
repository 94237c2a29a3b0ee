"""An engine that has no time to load its kernel before one horizon starts in the next."""

from math import inf

import pytest

import kubestow as ks
from kubestow.solver.kernel import relaxation, search
from kubestow.solver.search import array_search
from kubestow.solver.search.tier_search import RoundSearch


@pytest.mark.parametrize("late", [search, relaxation], ids=["search", "relaxation"])
def test_the_next_horizon_loads_it(monkeypatch, late):
    load, deadlines = array_search.load_kernel, []

    def load_late(module, deadline, **options):
        if module is late:
            deadlines.append(deadline.at)
        return None if module is late and deadline.at <= 1 else load(module, deadline, **options)

    monkeypatch.setattr(array_search, "load_kernel", load_late)
    monkeypatch.setattr(RoundSearch, "_horizons", lambda _: [1, inf])
    cluster = ks.generate("packing", 1, nodes=20, utilisation=1.2)
    ks.solve(cluster, work_limit=3, methods=["local-search", "node-relaxation"])
    assert deadlines[0] <= 1 < deadlines[-1]
