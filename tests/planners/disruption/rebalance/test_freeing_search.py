"""Freeing nodes by local search alone."""

import pytest
from support.builders.core import cluster, node, pod
from support.generators.moves import moves_round
from support.sweeps import few_or_all

from kubestow.encoders.build import build_problem
from kubestow.planners.disruption.rebalance.decoding import outcome_of, replay_error
from kubestow.planners.disruption.rebalance.local_search import FreeingSearch
from kubestow.planners.disruption.rebalance.relaxation import MoveRelaxation
from kubestow.planners.disruption.rebalance.round import MoveRequest, move_round
from kubestow.planners.disruption.rebalance.value import free_nodes
from kubestow.planners.packing.aggregate import relaxation as relaxation_module
from kubestow.solver.backends.lexicographic import LexicographicResult
from kubestow.solver.deadline import Deadline
from kubestow.solver.options import SolveOptions


def search(snapshot, **request_options):
    """Return the free nodes and the moves of a replayed plan, and the bound on free nodes."""
    round_ = move_round(snapshot, MoveRequest(goal="free-nodes", **request_options))
    problem, deadline = build_problem(round_.cluster, mobility=round_.mobility), Deadline.after(600)
    if not problem.classes:
        pytest.skip("no pod can move")
    relaxation = MoveRelaxation(problem, ["freeNodes", "moves"])
    freeing = FreeingSearch(problem, relaxation, 0, deadline)
    freeing.selection.improve(8, deadline, displace=True)
    moves = freeing.plan(deadline)
    assert not replay_error(problem, moves)
    outcome, end = outcome_of(problem, moves)
    free = free_nodes(round_.cluster, round_.mobility, end).sum()
    return (
        free,
        len(outcome.victims),
        relaxation.solve("freeNodes", (), SolveOptions(workers=1), deadline).bound,
    )


def loaded(*loads, template=None):
    """Build nodes of 10 CPUs; each digit is a pod's request."""
    pods = [
        (template or pod("p")).named(f"p{n}-{k}").owned().req(cpu=cpu).on(f"n{n}")
        for n, load in enumerate(loads)
        for k, cpu in enumerate(load)
    ]
    return cluster(*(node(f"n{n}", cpu="10") for n in range(len(loads))), *pods)


def test_the_nodes_with_fewest_pods_are_freed():
    assert search(loaded("1111", "6", "221", "5")) == (2, 2, 2)


def test_a_pod_of_a_remaining_node_makes_way():
    assert search(loaded("71", "71", "51", "4"))[0] == 1
    assert search(loaded("62", "62", "4")) == (1, 2, 1)


def test_the_linear_relaxation_bounds_if_cp_sat_times_out(monkeypatch):
    monkeypatch.setattr(relaxation_module, "solve_lexicographic", lambda *_: LexicographicResult())
    assert search(loaded("1111", "6", "221", "5"))[2] == 2


def test_the_bound_counts_whole_pods():
    assert search(loaded(*"666666")) == (0, 0, 0)


@pytest.mark.parametrize("skew, free", [(1, 2), (3, 3)])
def test_the_bound_keeps_spread_pods_in_their_zones(skew, free):
    web = pod("web").label(app="x").owned().req(cpu="1").spread("zone", select={"app": "x"}, max_skew=skew)
    nodes = [node(f"n{n}", zone=zone, cpu="10") for n, zone in enumerate("aabb")]
    assert search(cluster(*nodes, *(web.named(f"p{n}").on(f"n{n}") for n in range(4))))[2] == free


def test_the_bound_counts_a_host_port_within_each_pool():
    nodes = [node(f"n{n}", cpu="10").label(pool=pool) for n, pool in enumerate("aabb")]
    pods = [pod(f"p{n}").owned().host_port(80).select(pool=pool).on(f"n{n}") for n, pool in enumerate("aab")]
    large = [pod(f"q{n}").owned().req(cpu="6").select(pool="b").on(f"n{n}") for n in (2, 3)]
    assert search(cluster(*nodes, *pods, *large)) == (0, 0, 0)


def test_the_bound_counts_anti_affinity():
    apart = pod("p").label(app="x").anti("hostname", {"app": "x"})
    assert search(loaded(*"111", template=apart)) == (0, 0, 0)


@pytest.mark.parametrize("skew, free", [(1, 2), (2, 4)])
def test_the_bound_counts_hostname_spread(skew, free):
    web = pod("p").label(app="x").spread("hostname", select={"app": "x"}, max_skew=skew)
    counts = search(loaded(*"1111", "", "", template=web))
    assert (counts[0], counts[2]) == (free, free)


def test_pods_follow_their_affinity_target_to_its_new_node():
    fixed = pod("fixed").req(cpu="1").on("n0")
    cache = pod("cache").label(app="cache").owned().req(cpu="1").on("n1")
    web = pod("web").owned().req(cpu="2").affinity("hostname", {"app": "cache"}).on("n1")
    assert search(cluster(node("n0"), node("n1"), fixed, cache, web)) == (1, 2, 1)


@pytest.mark.slow
def test_many_pods_are_packed_exactly_by_the_compiled_repair():
    free, _, bound = search(loaded(*["32", "41", "311", "221"] * 20))
    assert free == bound == 40


@pytest.mark.parametrize("seed", range(few_or_all(20, 600)))
def test_plans_replay_and_respect_the_limit_and_the_bound(seed):
    max_moves, waiting = 99 if seed % 3 else 1, seed % 2 == 0
    free, moves, bound = search(moves_round(seed, waiting=waiting), most=max_moves, waiting=waiting)
    assert free <= bound
    assert moves <= max_moves
