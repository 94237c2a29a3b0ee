"""Local search by itself: its incremental cost, its plans, and the bounds beside it."""

from random import Random

import pytest
from support.builders import cluster, group, key, node, pod
from support.proof import OPTIONS

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.solver.bounds.pool_relaxation import PoolRelaxation
from kubestow.solver.deadline import NEVER
from kubestow.solver.lns.neighbourhoods import Neighbourhoods
from kubestow.solver.local.items import Spread
from kubestow.solver.search.local_search import LocalSearch
from kubestow.solver.search.tier_search import Search


def state_of(*objects):
    return Search(build_problem(build_cluster(cluster(*objects))), OPTIONS).state


def searched(*objects):
    """Return the non-zero tiers after local search alone, started from the empty plan."""
    state = state_of(*objects)
    search = LocalSearch(state)
    for _ in range(4):
        search.improve(NEVER)
    return {name: value for name, value in state.incumbent.valuation.by_name().items() if value}


@pytest.mark.parametrize("seed", range(2))
def test_a_planted_exact_packing_is_found_beside_unusual_pods(seed):
    random = Random(seed)
    cuts = [[0, *sorted(random.sample(range(100, 4000, 100), 5)), 4000] for _ in range(100)]
    sizes = [cut[k + 1] - cut[k] for cut in cuts for k in range(6)]
    pods = [pod(f"p{k}").req(cpu=f"{size}m") for k, size in enumerate(sizes)]
    unusual = pod("port").host_port(80).times(3), pod("apart").label(app="x").anti("hostname").times(3)
    assert searched(*(node(f"n{k}") for k in range(100)), *pods, *unusual) == {"scheduled[priority=0]": 606}


def test_a_gang_takes_the_zone_that_needs_fewest_evictions():
    nodes = [node(f"n{k}", zone=str(k // 2)) for k in range(6)]
    running = [
        pod(f"old{k}").req(cpu="1").times(count).on(f"n{k}") for k, count in enumerate([3, 1, 1, 2, 1, 4])
    ]
    gang = pod("train").req(cpu="4").priority(5).member("g").times(2)
    found = searched(*nodes, *running, group("g", key("zone"), gang=2), gang)
    assert found == {"scheduled[priority=5]": 2, "evicted[priority=5,victim=0]": 3}


def test_a_rule_without_a_counter_is_enforced_by_the_filters():
    writers = pod("writer").disk("data").times(3)
    assert searched(node("a"), node("b"), writers, pod("web").times(4)) == {"scheduled[priority=0]": 6}


def test_rounding_cuts_count_the_evictions_that_summed_capacity_hides():
    running = [pod(f"old{k}").req(cpu="1").times(2).on(f"n{k}") for k in range(10)]
    state = state_of(
        *(node(f"n{k}") for k in range(10)), *running, pod("big").req(cpu="4").priority(5).times(3)
    )
    held = [("scheduled[priority=5]", 3)]
    assert PoolRelaxation(state.problem).bound("evicted[priority=5,victim=0]", held, NEVER) == 6


def test_the_spread_counter_agrees_with_a_recount():
    random, spread, placed = Random(0), Spread([0, 1, 2], {0: 2, 1: 0, 2: 1}, 1, from_zero=False), []
    for _ in range(300):
        if placed and random.random() < 0.5:
            spread.change(placed.pop(random.randrange(len(placed))), -1, -1)
        else:
            placed.append(random.randrange(3))
            spread.change(placed[-1], 1, 1)
        counts = [running + placed.count(d) for d, running in enumerate([2, 0, 1])]
        assert spread.holds() == all(counts[d] - min(counts) <= 1 for d in placed)


def test_neighbourhoods_ignore_a_topology_key_that_no_usable_node_has():
    racks = [node(f"gpu{k}", zone=str(k)).taint("gpu") for k in range(2)]
    gang = group("g", key("zone"), gang=1), pod("train").member("g").on("gpu0")
    state = state_of(*racks, *gang, *(node(f"n{k}") for k in range(8)), pod("web").req(cpu="1"))
    operators = Neighbourhoods(state.model.variable_index, 0).operators
    assert [operator.name for operator in operators] == ["any", "scarce", "occupied"]


def test_a_gang_that_no_domain_can_hold_is_bounded_by_zero():
    gang = group("g", key("zone"), gang=3), pod("train").req(cpu="4").member("g").times(3)
    state = state_of(*(node(f"n{k}", zone=str(k // 2)) for k in range(6)), *gang)
    assert PoolRelaxation(state.problem).bound("scheduled[priority=0]", [], NEVER) == 0
