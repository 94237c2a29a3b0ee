"""Dives on a round whose higher tiers have no slack."""

import numpy as np
import pytest
from support.runners.kernels import ensure_compiled, model_of

import kubestow as ks
from kubestow.solver.deadline import NEVER, Deadline
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.kernel import search as search_kernel
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.node_relaxation import relaxation, rounding
from kubestow.solver.work import metering

pytestmark = pytest.mark.slow


def engines(shape):
    model = model_of(ks.generate("fleet", 0, nodes=100, shape=shape).snapshot)
    local = LocalSearch(model, ensure_compiled(search_kernel), seed=0)
    return local, relaxation.NodeRelaxation(model, ensure_compiled(relaxation_kernel), seed=0)


def test_a_bound_lags_only_after_a_dive_and_close_to_the_plan():
    local, relaxed = engines("batch")
    with metering():
        local.construct(None, Deadline.after(0.2))
        costs, plan = local.best
        given, poor_cost = costs[: np.flatnonzero(costs)[-1]], 10_000
        while not relaxed.can_dive(given):  # the master is still far from its optimum then
            relaxed.improve(given, poor_cost, plan, Deadline.after(1e-3), NEVER)
        good_cost = relaxed.bound(given) + 1
        assert not relaxed.lags_behind(given, good_cost)
        relaxed.dive(given, poor_cost, plan, NEVER)
    assert relaxed.lags_behind(given, good_cost)
    assert not relaxed.lags_behind(given, poor_cost)


def test_repairs_make_dives_feasible_and_never_worse(monkeypatch):
    local, relaxed = engines("batch")
    starts = []
    monkeypatch.setattr(relaxation, "dive", lambda *arguments: starts.append(arguments[:4]))
    with metering():
        local.construct(None, Deadline.after(0.2))
        costs, plan = local.best
        last = np.flatnonzero(costs)[-1]
        relaxed.improve(costs[:last], costs[last], plan, Deadline.after(2))
        relaxed.dive(costs[:last], costs[last], plan, NEVER)

    def results():
        return [rounding.dive(*starts[0], np.random.default_rng(seed), NEVER) for seed in range(8)]

    repaired = results()
    monkeypatch.setattr(rounding, "_REPAIRS", ())
    pairs = [(before, after) for before, after in zip(results(), repaired, strict=True) if before]
    assert any(after.violation < 0.1 < before.violation for before, after in pairs)
    for before, after in pairs:
        assert after.cost + after.violation < before.cost + before.violation + 1
        assert sorted(after.patterns.block) == sorted(relaxed.program.type_of_node)  # one for each node
