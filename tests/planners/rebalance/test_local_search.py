"""Freeing nodes and admitting pods by local search alone."""

import random
from contextlib import nullcontext
from itertools import pairwise
from typing import NamedTuple

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.generators.moves import moves_round
from support.sweeps import few_or_all

from kubestow.encoders.build import build_problem
from kubestow.models.kubernetes.node import ZONE
from kubestow.planners.packing.aggregate import relaxation as relaxation_module
from kubestow.planners.packing.lexicographic import LexicographicResult
from kubestow.planners.rebalance.decoding import replay_error
from kubestow.planners.rebalance.local_method import LocalMoves
from kubestow.planners.rebalance.local_search import MoveLocalSearch
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.planners.rebalance.search import MoveSearch
from kubestow.runtime.deadline import NEVER, Deadline, use_clock
from kubestow.runtime.work import metering
from kubestow.solver.kernel import search as search_kernel
from kubestow.solver.kernel.compiler import load_kernel
from kubestow.solver.kernel.search import run_task
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.scheduler import schedule


def run_local_search(snapshot, request, work):
    """Return the state after local search alone, which replays each plan that it keeps."""
    round_ = move_round(snapshot, request)
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    if not problem.classes:
        pytest.skip("no pod can move")
    with metering():
        state = MoveSearch(problem, SolveOptions(time_limit=work, workers=1)).state
        schedule(state, [LocalMoves(state)])
    return state


class Freed(NamedTuple):
    """The free nodes and the moves of local search, and the aggregate relaxation's bound on free nodes."""

    free: int
    moves: int
    bound: int


def search(snapshot, work=0.1, **request_options):
    """Free nodes by local search. `work` is its limit, in deterministic seconds."""
    state = run_local_search(snapshot, MoveRequest(goal="free-nodes", **request_options), work)
    bound = state.relaxation.solve("freeNodes", (), state.options, Deadline.after(600)).bound
    return Freed(state.value("freeNodes"), state.value("moves"), bound)


def loaded(*loads, template=None, pending=()):
    """Build a node of 10 CPUs for each string. Each digit is a pod: "62" runs pods of 6 and 2 CPUs."""
    pods = [
        (template or pod("p")).named(f"p{n}-{k}").owned().req(cpu=cpu).on(f"n{n}")
        for n, load in enumerate(loads)
        for k, cpu in enumerate(load)
    ]
    return cluster(*(node(f"n{n}", cpu="10") for n in range(len(loads))), *pods, *pending)


def test_the_nodes_with_fewest_pods_are_freed():
    assert search(loaded("1111", "6", "221", "5")) == Freed(free=2, moves=2, bound=2)


def test_relaxed_optimum_is_packed_when_no_exchange_is_left(monkeypatch):
    monkeypatch.setattr(MoveLocalSearch, "start", lambda *_: None)
    monkeypatch.setattr(MoveLocalSearch, "exchange_nodes", lambda *_: False)
    assert search(loaded("1111", "6", "221", "5"), work=0.4).free == 2


def test_relaxed_optimum_replaces_freed_nodes_that_need_more_moves(monkeypatch):
    monkeypatch.setattr(MoveLocalSearch, "start", lambda self, end: self._close_in_batches([0, 2], end))
    monkeypatch.setattr(MoveLocalSearch, "exchange_nodes", lambda *_: False)
    # The moves get a turn once the tier above, which has no bound here, has stalled.
    assert search(loaded("1111", "6", "221", "5"), work=2) == Freed(free=2, moves=2, bound=2)


@pytest.mark.slow
def test_a_pod_of_a_remaining_node_makes_way():
    assert search(loaded("71", "71", "51", "4"), work=0.4).free == 1
    assert search(loaded("62", "62", "4"), work=0.4) == Freed(free=1, moves=2, bound=1)


def test_the_linear_relaxation_bounds_if_cp_sat_times_out(monkeypatch):
    monkeypatch.setattr(relaxation_module, "solve_lexicographic", lambda *_: LexicographicResult())
    assert search(loaded("1111", "6", "221", "5")).bound == 2


def test_the_bound_counts_whole_pods():
    assert search(loaded(*"666666")) == Freed(free=0, moves=0, bound=0)


@pytest.mark.parametrize("skew, free", [(1, 2), (3, 3)])
def test_the_bound_keeps_spread_pods_in_their_zones(skew, free):
    web = pod("web").label(app="x").owned().req(cpu="1").spread("zone", select={"app": "x"}, max_skew=skew)
    nodes = [node(f"n{n}", zone=zone, cpu="10") for n, zone in enumerate("aabb")]
    assert search(cluster(*nodes, *(web.named(f"p{n}").on(f"n{n}") for n in range(4)))).bound == free


def test_the_bound_counts_a_host_port_within_each_pool():
    nodes = [node(f"n{n}", cpu="10").label(pool=pool) for n, pool in enumerate("aabb")]
    pods = [pod(f"p{n}").owned().host_port(80).select(pool=pool).on(f"n{n}") for n, pool in enumerate("aab")]
    large = [pod(f"q{n}").owned().req(cpu="6").select(pool="b").on(f"n{n}") for n in (2, 3)]
    assert search(cluster(*nodes, *pods, *large)) == Freed(free=0, moves=0, bound=0)


def test_the_bound_counts_anti_affinity():
    apart = pod("p").label(app="x").anti("hostname", {"app": "x"})
    assert search(loaded(*"111", template=apart)) == Freed(free=0, moves=0, bound=0)


@pytest.mark.parametrize("skew, free", [(1, 2), (2, 4)])
def test_the_bound_counts_hostname_spread(skew, free):
    web = pod("p").label(app="x").spread("hostname", select={"app": "x"}, max_skew=skew)
    freed = search(loaded(*"1111", "", "", template=web))
    assert (freed.free, freed.bound) == (free, free)


def test_pods_follow_their_affinity_target_to_its_new_node():
    fixed = pod("fixed").req(cpu="1").on("n0")
    cache = pod("cache").label(app="cache").owned().req(cpu="1").on("n1")
    web = pod("web").owned().req(cpu="2").affinity("hostname", {"app": "cache"}).on("n1")
    assert search(cluster(node("n0"), node("n1"), fixed, cache, web)) == Freed(free=1, moves=2, bound=1)


@pytest.mark.slow
def test_many_pods_are_packed_exactly_by_the_compiled_repair():
    snapshot = loaded(*["32", "41", "311", "221"] * 20)
    # Each of the 80 nodes is half full.
    assert run_local_search(snapshot, MoveRequest(goal="free-nodes"), work=2).value("freeNodes") == 40


def shuffled_packing(seed, full_nodes=30, spare_nodes=3, n_only_replicas=0):
    """Build a round whose pods fill `full_nodes` to 99.5 % in CPU and memory, but run on all nodes."""
    rng, requests = random.Random(seed), []
    for _ in range(full_nodes):
        cpus, memories = (pairwise([0, *sorted(rng.sample(range(1, 995), 7)), 995]) for _ in range(2))
        requests += [(b - a, d - c) for (a, b), (c, d) in zip(cpus, memories, strict=True)]
    free, pods = [(1000, 1000)] * (full_nodes + spare_nodes), []
    for k, (cpu, memory) in enumerate(sorted(requests, key=max, reverse=True)):
        n = max(range(len(free)), key=lambda n: min(free[n][0] - cpu, free[n][1] - memory))
        free[n] = free[n][0] - cpu, free[n][1] - memory
        owner = f"ReplicaSet/db{k}" if k % 8 == 0 and k // 8 < n_only_replicas else "ReplicaSet/web"
        pods.append(pod(f"p{k}").owned(owner).req(cpu=f"{cpu}m", memory=f"{memory}Mi").on(f"n{n}"))
    assert min(map(min, free)) >= 0
    return cluster(*(node(f"n{n}", cpu="1", memory="1000Mi") for n in range(len(free))), *pods)


def new_search(snapshot, kernel=run_task, **request_options):
    round_ = move_round(snapshot, MoveRequest(goal="free-nodes", **request_options))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    return MoveLocalSearch(problem, MoveSearch(problem, SolveOptions()).state.relaxation, kernel, seed=0)


def compiled_search(snapshot, **request_options):
    return new_search(snapshot, load_kernel(search_kernel, NEVER), **request_options)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_nodes_are_freed_at_once_although_most_pods_must_move(seed):
    local = compiled_search(shuffled_packing(seed))
    assert local.switch_nodes({0: 0, 1: 0, 2: 0}, NEVER)
    n_moves = local.placement.n_moves
    local.try_returning_pods(NEVER)
    assert local.costs[0] == -3
    assert local.placement.n_moves < n_moves


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_only_replicas_return_to_the_nodes_that_stay_in_use(monkeypatch, seed):
    local = compiled_search(shuffled_packing(seed, n_only_replicas=20))
    placement, replicas = local.placement, local._only_replicas  # noqa: SLF001
    with monkeypatch.context() as patch:
        patch.setattr(local, "_keeping_only_replicas", lambda _: nullcontext())
        assert any(local.switch_nodes({0: 0, 1: 0, 2: 0}, NEVER) for _ in range(5))
    n_on_freed_nodes = int((placement.origin[replicas] < 3).sum())
    assert local.n_outages > n_on_freed_nodes
    for _ in range(10):
        local.try_returning_only_replicas(NEVER)
    assert local.costs[:2] == (-3, n_on_freed_nodes)


def test_only_replica_returns_although_a_conflicting_pod_has_taken_its_node():
    db = pod("db").label(app="db").owned("ReplicaSet/db").req(cpu="1").on("n0")
    web = pod("web").owned("ReplicaSet/web").req(cpu="1").anti("hostname", {"app": "db"})
    local = new_search(cluster(node("n0"), node("n1"), db, web.named("a").on("n1"), web.named("b").on("n1")))
    local.load(1 - local.placement.origin, np.ones(2, dtype=bool))
    assert local.costs == (0, 1, 3)
    assert local.try_returning_only_replicas(NEVER) == 1
    assert local.costs == (0, 0, 0)


@pytest.mark.slow
def test_repacking_beyond_the_move_limit_changes_nothing():
    local = compiled_search(shuffled_packing(0), max_moves=30)
    assert not local.switch_nodes({0: 0, 1: 0, 2: 0}, NEVER)
    assert local.costs == (0, 0)


@pytest.mark.slow
@pytest.mark.parametrize("n_only_replicas, n_outages", [(1, 0), (4, 1)])
def test_repacking_moves_an_only_replica_only_if_it_must(monkeypatch, n_only_replicas, n_outages):
    """The pod of n2 fits once a pod of n0 or n1 has gone to the other, or two have swapped."""
    hosts = [("n0", "2"), ("n1", "6"), ("n1", "2"), ("n0", "6")]
    pods = [
        pod(f"p{k}")
        .owned(f"ReplicaSet/db{k}" if k < n_only_replicas else "ReplicaSet/web")
        .req(cpu=cpu)
        .on(host)
        for k, (host, cpu) in enumerate(hosts)
    ]
    larger = pod("web-1").owned("ReplicaSet/web").req(cpu="4").on("n2")
    idle = pod("web-2").owned("ReplicaSet/web").on("n0")
    monkeypatch.setattr(MoveLocalSearch, "_reinsert", lambda *_: None)
    local = compiled_search(cluster(*(node(f"n{n}", cpu="10") for n in range(3)), *pods, larger, idle))
    assert local.switch_nodes({2: 0}, NEVER)
    assert min(local.n_outages, 1) == n_outages


def test_search_for_free_nodes_tries_no_exchange_that_only_saves_moves(monkeypatch):
    local = new_search(loaded("1111", "6", "221", "5", "3", "11"))
    assert local.switch_nodes({0: 0}, NEVER)  # any other node would need fewer moves
    savings = set()
    monkeypatch.setattr(local, "attempt", lambda _, e, *__: savings.add(len(e.closing) - len(e.opening)))
    with metering():
        local.exchange_nodes((4, 99), Deadline.after(0.02))
        assert savings == {1}
        local.exchange_nodes((4, 0), Deadline.after(0.02))
        assert savings == {0, 1}


def planted_gaps(full_nodes, large_pods):
    """Build a round in which the pending pods fit only if the running pods are packed exactly.

    Ten pods of random sizes fill each of the `full_nodes`. Two of each ten are then displaced to spare nodes.
    Each pending pod needs a whole spare node, so all displaced pods must move into the gaps.
    """
    rng, pods = random.Random(1), []
    for n in range(full_nodes):
        cuts = sorted(rng.sample(range(1, 40), 9))
        sizes = sorted(end - start for start, end in pairwise([0, *cuts, 40]))
        hosts = [n] * len(sizes)
        # A small and a medium pod go to the spare nodes, which follow the full ones and take turns.
        hosts[1] = full_nodes + (2 * n) % large_pods
        hosts[5] = full_nodes + (2 * n + 1) % large_pods
        for k, (cpu, host) in enumerate(zip(sizes, hosts, strict=True)):
            pods.append(pod(f"p{n}-{k}").owned().req(cpu=str(cpu)).on(f"n{host}"))
    nodes = (node(f"n{n}", cpu="40") for n in range(full_nodes + large_pods))
    return cluster(*nodes, *pods, *(pod(f"large{k}").req(cpu="40") for k in range(large_pods)))


@pytest.mark.slow
def test_admission_repacks_moved_pods_into_exact_gaps():
    state = run_local_search(planted_gaps(full_nodes=30, large_pods=10), MoveRequest(goal="admit"), work=4)
    assert (state.value("scheduled[priority=0]"), state.value("moves")) == (10, 2 * 30)


@pytest.mark.slow
def test_admission_moves_pods_of_other_nodes_to_make_way():
    snapshot = loaded("62", "62", "4", pending=[pod("large").req(cpu="10")])
    state = run_local_search(snapshot, MoveRequest(goal="admit"), work=0.1)
    assert (state.value("scheduled[priority=0]"), state.value("moves")) == (1, 2)


@pytest.mark.slow
def test_admission_stays_within_the_move_limit():
    snapshot = loaded("11", "11", "11", pending=[pod(f"large{k}").req(cpu="10") for k in range(2)])
    state = run_local_search(snapshot, MoveRequest(goal="admit", max_moves=3), work=0.1)
    assert (state.value("scheduled[priority=0]"), state.value("moves")) == (1, 2)


@pytest.mark.slow
def test_pods_swap_nodes_if_neither_can_move_first():
    snapshot = loaded("54", "63", "2")
    freed = search(snapshot, work=0.4)
    assert (freed.free, freed.moves) == (1, 3)


@pytest.mark.parametrize("seed", range(few_or_all(20, 600)))
def test_admission_plans_replay_and_respect_the_limit(seed):
    max_moves = 99 if seed % 3 else 1
    state = run_local_search(
        moves_round(seed, waiting=True), MoveRequest(goal="admit", max_moves=max_moves), work=0.1
    )
    assert not replay_error(state.problem, state.incumbent.best.moves)
    assert state.value("moves") <= max_moves


@pytest.mark.parametrize("seed", range(few_or_all(20, 600)))
def test_plans_replay_and_respect_the_limit_and_the_bound(seed):
    max_moves, waiting = 99 if seed % 3 else 1, seed % 2 == 0
    free, moves, bound = search(moves_round(seed, waiting=waiting), max_moves=max_moves, waiting=waiting)
    assert free <= bound
    assert moves <= max_moves


def test_first_placement_reopens_only_the_nodes_that_leftover_pods_need():
    local = new_search(loaded("6", "6", "6", "2", "2"))
    # The third pod of 6 CPUs fits on neither of the first two nodes. That is mended even after the deadline.
    with metering():
        assert local._close_most([2, 3, 4], Deadline(0))  # noqa: SLF001
    assert local.placement.may_receive_pods.tolist() == [True, True, True, False, False]


def test_first_placement_keeps_its_gain_if_patient_tries_are_too_slow(monkeypatch):
    """Two pods fit on a node. The start closes all nodes but one, and a patient try takes all its time."""
    local = new_search(loaded(*["4"] * 12))
    now, insert_each = [0.0], local.placement.insert_each

    def slow_if_patient(pods, *, patience, deadline, **settings):
        if patience > 1:
            now[0] = max(now[0], deadline.at)
        insert_each(pods, patience=patience, deadline=deadline, **settings)

    monkeypatch.setattr(local.placement, "insert_each", slow_if_patient)
    with use_clock(lambda: now[0]):
        assert local._close_most(range(1, 12), Deadline(10))  # noqa: SLF001
    assert (local.placement.may_receive_pods.sum(), now[0] <= 10) == (6, True)


def test_first_placement_moves_a_pod_that_could_stay_out_of_a_needed_zone():
    nodes = node("a1", zone="a", cpu="2"), node("a2", zone="a", cpu="2"), node("b", zone="b", cpu="2")
    tied = pod("tied").owned().req(cpu="2").select({ZONE: "a"}).on("a2")
    snapshot = cluster(*nodes, pod("free").owned().req(cpu="2").on("a1"), tied)
    local = new_search(snapshot)
    assert local._close_most([1], NEVER)  # noqa: SLF001
    assert (local.placement.may_receive_pods.tolist(), local.placement.n_moves) == ([True, False, True], 2)


def test_pending_pods_that_fit_are_placed_without_a_step_for_each(monkeypatch):
    monkeypatch.setattr(MoveLocalSearch, "_try_inserting", pytest.fail)
    snapshot = loaded("6", "2", pending=[pod("new").req(cpu="1").times(12)])
    state = run_local_search(snapshot, MoveRequest(goal="admit"), work=1)
    assert state.value("scheduled[priority=0]") == 12


@pytest.mark.slow
def test_large_round_is_searched_locally_before_a_model_is_built():
    round_ = move_round(shuffled_packing(0), MoveRequest(goal="free-nodes"))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    with metering():
        searcher = MoveSearch(problem, SolveOptions(time_limit=3, workers=1))
        searcher.run()
    assert searcher.state.is_large
    assert (searcher.state.value("freeNodes"), searcher.state.has_model) == (3, False)
