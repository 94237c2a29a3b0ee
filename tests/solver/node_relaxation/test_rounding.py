"""Rounding the linear form, and the repair of the overload that it causes."""

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.runners.kernels import ensure_compiled, model_of

import kubestow as ks
from kubestow.runtime.deadline import Deadline
from kubestow.runtime.work import metering
from kubestow.solver.arrays.model import OUT, Assignment
from kubestow.solver.kernel import relaxation, search
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.node_relaxation.linear_master import LinearMaster
from kubestow.solver.node_relaxation.program import build_program
from kubestow.solver.node_relaxation.rounding import _matched


@pytest.mark.parametrize(
    "weights, expected_nodes",
    [((1.4, 2.3, 0.3), [0, 0, 1, 2]), ((0.2, 2.2, 1.6), [1, 2]), ((0, 4, 0), [1, 1, 2, 2])],
)
def test_largest_remainders_get_the_last_pods_and_equal_nodes_take_turns(weights, expected_nodes):
    """The weights are those of the small node, of the two large ones, and of absence."""
    nodes = node("a", cpu="2"), node("b", cpu="3"), node("c", cpu="3")
    program = build_program(model_of(cluster(*nodes, pod("p").req(cpu="1").times(4))))
    plan = np.array([[0, 0], [0, 1]]), np.zeros(0, dtype=np.int64)
    master = LinearMaster(program, [], relaxation.run_task, 0, plan)
    master.columns.weight[:] = weights
    assert sorted(master.rounded()[:, 1]) == expected_nodes


@pytest.mark.parametrize(
    "targets, expected_items",
    [([2, 5], [12, 10, 11]), ([2, 7], [12, 10, 11]), ([5], [10, 12, 11]), ([1, 2, 5], [11, 12, 10])],
)
def test_pods_of_merged_classes_keep_their_nodes_or_at_least_stay_placed(targets, expected_items):
    assert _matched([10, 11, 12], [5, OUT, 2], targets) == expected_items


def test_one_eviction_relieves_several_overloaded_nodes():
    """The hint overloads each of 80 full nodes by a quarter of a victim."""
    names = [f"n{k:02}" for k in range(80)]
    model = model_of(
        cluster(
            [node(name, cpu="4") for name in names],
            [pod(f"victim-{name}").req(cpu="4").on(name) for name in names],
            pod("new").req(cpu="1").priority(9).times(80),
        )
    )
    nodes = np.append(np.arange(80), model.victim_node[1:])
    local = LocalSearch(model, ensure_compiled(search), seed=0)
    with metering():
        assert local.adopt(Assignment(nodes, np.zeros_like(nodes)), (0, 0, 80), Deadline.after(1))
    assert local.best.costs[:3] == (0, 0, 20)


@pytest.mark.slow
def test_rounding_improves_the_plan_of_a_large_round_with_small_pods():
    plan = ks.solve(ks.generate("fleet", 1, nodes=1000, shape="saas"), work_limit=8).plan
    assert {method.name: method.plans for method in plan.stats.methods}["rounding"] > 0
