"""Integer programs over patterns, on rounds whose higher tiers have no slack."""

import numpy as np
import pytest
from support.generators.variants import without_default_limits
from support.runners.kernels import ensure_compiled, model_of

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import metering
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.kernel import search as search_kernel
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.node_relaxation import relaxation, rounding
from kubestow.solver.node_relaxation.pattern_program import PatternProgram
from kubestow.solver.node_relaxation.slots import SlotSizes
from kubestow.solver.node_relaxation.spread_minima import SpreadMinima

pytestmark = pytest.mark.slow


def engines(shape):
    model = model_of(ks.generate("fleet", 0, nodes=100, shape=shape).snapshot)
    local = LocalSearch(model, ensure_compiled(search_kernel), seed=0)
    return local, relaxation.NodeRelaxation(model, ensure_compiled(relaxation_kernel), seed=0)


def test_bound_lags_only_once_the_plan_has_come_close():
    local, relaxed = engines("batch")
    with metering():
        local.construct(None, Deadline.after(0.2))
        costs, plan = local.best
        given, poor_cost = costs[: np.flatnonzero(costs)[-1]], 10_000
        while not relaxed.solved_master(given):  # the master is still far from its optimum then
            relaxed.improve(given, poor_cost, plan, Deadline.after(1e-3), NEVER)
        good_cost = relaxed.bound(given) + 1
    assert relaxed.lags_behind(given, good_cost)
    assert not relaxed.lags_behind(given, poor_cost - 1)


@pytest.mark.parametrize("exact_nodes", [40, 100])
def test_chosen_patterns_fit_their_nodes_and_keep_the_tiers_above(exact_nodes):
    local, relaxed = engines("batch")
    model, program = relaxed.model, relaxed.program
    with metering():
        local.construct(None, Deadline.after(0))
        costs, plan = local.best
        last = np.flatnonzero(costs)[-2]
        relaxed.improve(costs[:last], costs[last], plan, Deadline.after(1))
        master = relaxed.solved_master(costs[:last])
        patterns = master.patterns_of(*rounding.counts_of(model, program, plan))
        arguments = (
            patterns.block >= 0,
            costs[last] - 1,
            SpreadMinima(model, program),
            np.random.default_rng(0),
        )
        chosen = PatternProgram(master, patterns, *arguments).solve(SlotSizes(program), exact_nodes, 2, NEVER)
        hint = rounding.from_patterns(model, master, chosen, plan, arguments[0])
        assert local.adopt(hint, costs[: last + 1], Deadline.after(0))  # without time for a repair
    assert local.best.costs[: last + 1] < costs[: last + 1]


def test_campus_with_all_five_constraints_is_proven_above_its_lowest_priority(monkeypatch):
    monkeypatch.syspath_prepend(ks.__path__[0])  # the benchmarks are not installed
    from benchmarks.gate.campus import campus_cluster

    methods = "local-search,node-relaxation,dive,integer-program"  # `dive` is the earlier name of `patterns`
    snapshot = without_default_limits(snapshot_of(campus_cluster(1, n_nodes=60)))
    plan = ks.solve(snapshot, work_limit=5, methods=methods).plan
    open_tiers = {tier.name for tier in plan.tiers if not tier.proven}
    assert open_tiers <= {"scheduled[priority=0]", "fallback"}
