"""Local search keeps the work on lower tiers, and aims at the nodes with a reduced cost."""

import numpy as np
import pytest
from support.builders.core import cluster, group, node, pod

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.outcomes.outcome import Outcome
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import metering
from kubestow.solver.arrays.decoding import assignment_of
from kubestow.solver.kernel.search import INSERT_AT_COST
from kubestow.solver.local.effort import _luby
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.array_search import new_local_search

# Each node is full with one low pod of 3 CPUs and one of 1, except the last, which lacks the small one.
N_NODES = 12
LOW_PODS = {f"large-{k}": (3, k) for k in range(N_NODES)} | {f"small-{k}": (1, k) for k in range(N_NODES - 1)}


@pytest.fixture
def walk_and_start():
    """Yield a walk, and a solution that places all pods but the one of high priority."""
    index = build_cluster(
        cluster(
            [node(f"n{k:02}", cpu="4") for k in range(N_NODES)],
            [pod(name).req(cpu=str(cpu)) for name, (cpu, _) in LOW_PODS.items()],
            pod("high").req(cpu="4").priority(9),
        )
    )
    placed = {index.pod_index[f"default/{name}"]: k for name, (_, k) in LOW_PODS.items()}
    with metering():
        search = new_local_search(build_problem(index), SolveOptions(), NEVER)
        search.prices = lambda above: None if above else np.ones(search.model.capacity.shape)
        search.lower_bound = lambda above: len(LOW_PODS) if above else 0  # only the first tier is searched
        with search._walk() as (walk, _):  # noqa: SLF001
            yield walk, walk.load(assignment_of(search.model, Outcome(placed=placed)))


def test_a_gain_in_place_ejects_only_the_pods_in_its_way(walk_and_start):
    walk, start = walk_and_start
    result = walk.improve_in_place(start, 1, Deadline.after(0.05))
    assert (start.costs[0], result.costs[0]) == (1, 0)
    changed = start.assignment.nodes != result.assignment.nodes
    assert len(set(start.assignment.nodes[changed]) - {-1}) == 1  # the node that the new pod takes


def test_moves_aim_at_nodes_whose_free_capacity_has_a_price(walk_and_start):
    walk, start = walk_and_start
    walk.improve_in_place(start, 1, Deadline.after(0.05))
    assert set(walk.state.wasteful_nodes) == {N_NODES - 1}


def test_patience_follows_lubys_sequence():
    assert [_luby(position) for position in range(1, 16)] == [1, 1, 2, 1, 1, 2, 4, 1, 1, 2, 1, 1, 2, 4, 8]


def test_hint_that_puts_several_pods_on_a_node_without_their_affinity_is_repaired():
    index = build_cluster(
        cluster(
            [node(name, cpu="4") for name in "ab"],
            pod("cache").label(app="cache").req(cpu="1"),
            [pod(f"web-{k}").req(cpu="1").affinity("hostname", {"app": "cache"}) for k in range(2)],
        )
    )
    placed = {number: int("web" in key) for key, number in index.pod_index.items()}
    with metering():
        search = new_local_search(build_problem(index), SolveOptions(), NEVER)
        assert search.adopt(assignment_of(search.model, Outcome(placed=placed)), (0,), Deadline.after(0.05))
    assert len(set(search.best.assignment.nodes)) == 1


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("extra_cost, expected_costs", [(3, (1, 0, 0, 0)), (4, (0, 0, 0, 4))])
def test_an_insertion_at_the_cost_of_a_low_tier_spares_the_tiers_between(extra_cost, expected_costs, seed):
    """One victim of priority 5 would make room, and so would four of priority 0."""
    index = build_cluster(
        cluster(
            [node(name, cpu="4") for name in "ab"],
            pod("middle").req(cpu="4").priority(5).on("a"),
            [pod(f"low-{k}").req(cpu="1").on("b") for k in range(4)],
            pod("high").req(cpu="4").priority(9),
        )
    )
    with metering():
        search = new_local_search(build_problem(index), SolveOptions(seed=seed), NEVER)
        with search._walk() as (walk, _):  # noqa: SLF001
            walk.load(assignment_of(search.model, Outcome()))
            walk._run(INSERT_AT_COST, np.array([0]), 4, 64, extra_cost)  # noqa: SLF001
    assert tuple(walk.state.cost[1:5]) == expected_costs


def test_annealing_leaves_a_local_optimum_and_spares_the_tier_above():
    """Beside `high`, the node holds one gang of three pods, or two gangs of two."""
    index = build_cluster(
        cluster(
            node("a", cpu="14"),
            pod("high").req(cpu="2").priority(9),
            *(group(name, gang=size) for name, size in {"three": 3, "first": 2, "second": 2}.items()),
            pod("three").req(cpu="4").member("three").times(3),
            *(pod(name).req(cpu="3").member(name).times(2) for name in ("first", "second")),
        )
    )
    placed = {number: 0 for key, number in index.pod_index.items() if "three" in key or "high" in key}
    with metering():
        search = new_local_search(build_problem(index), SolveOptions(), NEVER)
        search.load(assignment_of(search.model, Outcome(placed=placed)), NEVER)
        tier, absent = search.model.costs.names.index("scheduled[priority=0]") + 1, []
        for _ in range(4):
            search.improve(tier, Deadline.after(0.05))
            absent.append((search.best.costs[0], search.best.costs[tier - 1]))
    assert (absent[0], absent[-1]) == ((0, 4), (0, 3))  # the first turn does not anneal
