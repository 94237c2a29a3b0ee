"""Local search by itself: its incremental cost, its plans, and the bounds beside it."""

import itertools
import sys
from random import Random

import pytest
from support.builders import cluster, group, key, node, pod
from support.devices import alternative, claim, device_class, first_of, gpu, slice_on, user
from support.proof import OPTIONS

from kubestow.encoders.build import build_problem
from kubestow.encoders.domains.master import domain_masters
from kubestow.framework.build import build_cluster
from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of
from kubestow.solver.backends import cpsat
from kubestow.solver.bounds.pool_relaxation import PoolRelaxation
from kubestow.solver.deadline import NEVER, use_clock
from kubestow.solver.lns.neighbourhoods import Neighbourhoods
from kubestow.solver.local import search as descent
from kubestow.solver.local.building import build_layout
from kubestow.solver.local.decoding import decode
from kubestow.solver.local.filtering import Filters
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


def test_pods_that_are_checked_by_the_filters_still_move():
    problem = state_of(*(node(f"n{k}") for k in range(6)), pod("writer").disk("data").times(8)).problem
    layout, filters = build_layout(problem, ["scheduled[priority=0]", "fallback"]), Filters(problem)
    for item in layout.items:
        item.join(filters)
    descent.Descent(layout, 2, [0] * 6, Random(0)).run(200, NEVER)
    assert [len(pods) for pods in layout.pods] == [1] * 6


@pytest.mark.skipif(sys.platform != "linux", reason="blocks need fork")
def test_merged_blocks_lower_the_cost_and_pass_the_filters(monkeypatch):
    problem = build_problem(build_cluster(snapshot_of(deployments(30, 1, demand=1.2))))
    state, gains, merge = Search(problem, OPTIONS).state, [], descent.search_blocks
    names = list(state.incumbent.valuation.by_name())
    search = descent.Descent(build_layout(problem, names), len(names), [0] * 30, Random(0))
    search.layout.restore([item.home for item in search.layout.items])

    def noted(layout, *given, **more):
        before, moves = layout.cost, merge(layout, *given, **more)
        gains.append(before - layout.cost)
        search.stopped = len(gains) == 4
        return moves

    monkeypatch.setattr(descent, "block_count", lambda *_: 2)
    monkeypatch.setattr(descent, "search_blocks", noted)
    ticks = itertools.count()
    with use_clock(lambda: next(ticks) / 50):
        search.run(10_000, NEVER)
    assert min(gains) >= 0 < max(gains)
    assert decode(problem, search.layout, Filters(problem), state.incumbent.best).outcome()


def test_the_gang_relaxation_counts_whole_gangs_in_each_zone():
    gangs = [
        each
        for name in "abc"
        for each in (group(name, key("zone"), gang=2), pod(name).req(cpu="4").member(name).times(2))
    ]
    state = state_of(*(node(f"n{k}", zone=str(k // 3)) for k in range(6)), *gangs)
    assert state.pools.bound("scheduled[priority=0]", [], NEVER) == 6
    assert state.gangs.bound("scheduled[priority=0]", [], NEVER) == 4


def test_refining_domains_sees_that_a_zonal_gang_takes_the_only_large_node():
    nodes = node("large", cpu="4", zone="a"), *(node(f"small{k}", cpu="2", zone=str(k)) for k in range(2))
    zonal = group("zonal", key("zone"), gang=2), pod("zonal").req(cpu="2").member("zonal").times(2)
    free = group("free", gang=1), pod("free").req(cpu="4").member("free")
    master = domain_masters(state_of(*nodes, *zonal, *free).problem)[0]()
    master.model.maximize(master.grouped[0].expression())

    def bound():
        return cpsat.solve(cpsat.new_solver(OPTIONS, 600), master.model, if_infeasible="proof").bound

    assert bound() == 3
    master.refine()
    assert bound() == 2


def test_a_pod_with_device_alternatives_leaves_devices_for_the_others():
    objects = (
        node("n"),
        device_class(),
        slice_on("n", gpu("a"), gpu("b")),
        claim("either", first_of("r", alternative("two", count=2), alternative("one"))),
        claim("single", first_of("r", alternative("one"))),
        user("first", "either").priority(10),
        user("second", "single"),
    )
    state = state_of(*objects)
    search = LocalSearch(state)
    search.improve(NEVER)
    assert len(state.incumbent.best.placed) == 2
    assert search.complete
