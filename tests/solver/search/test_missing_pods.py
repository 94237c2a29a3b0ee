"""CP-SAT around a few missing pods places them, or proves that it cannot."""

from dataclasses import replace

import numpy as np
import pytest
from support.assertions.plans import OPTIONS, check_bounds_agree
from support.builders.core import budget, cluster, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on
from support.generators.families import TINY, cluster_or_skip
from support.runners.search_params import set_search_parameters
from support.sweeps import seeds

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.outcomes.outcome import Outcome
from kubestow.solver import api
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.lns.missing_pods import PlanByClass
from kubestow.solver.lns.subround import Subround
from kubestow.solver.search import missing_pods

ALONE = replace(OPTIONS, work_limit=20, methods=["missing-pods"])


@pytest.fixture(autouse=True)
def without_a_whole_model(monkeypatch):
    set_search_parameters(monkeypatch, small_model=0, max_model=0)


def values(plan):
    return {tier.name: (tier.value, tier.bound) for tier in plan.tiers}


def numa_round(*taken_devices):
    """One pod needs any device, and then another needs two of one NUMA node. Running pods hold some."""
    objects = [
        node("n"),
        device_class(),
        slice_on("n", *(gpu(f"d{k}", numa=k // 2) for k in range(4))),
        claim("single", request("r")),
        claim("pair", request("r", count=2), match="numa"),
        pod_with_claims("single", "single").priority(1),
        pod_with_claims("pair", "pair"),
    ]
    for device in taken_devices:
        objects.append(pod_with_claims(device, device).priority(10).on("n"))
        objects.append(claim(device, request("r"), has=[("r", "n", device)], at="n", users=[device]))
    return cluster(*objects)


def test_pod_that_local_search_has_pinned_is_placed():
    """The allocator gives the first pod a device of the only free pair, which the array model cannot see."""
    without = replace(ALONE, work_limit=0.1, methods=["local-search"])
    assert list(api.solve(numa_round("d2"), without).placed()) == ["default/single"]
    plan = api.solve(numa_round("d2"), replace(ALONE, methods=None))
    assert (plan.status, len(plan.placed())) == ("OPTIMAL", 2)


def test_pod_whose_free_devices_are_in_different_numa_nodes_is_proven_unplaceable():
    assert values(api.solve(numa_round("d0", "d2"), ALONE))["scheduled[priority=0]"] == (0, 0)


def test_pods_in_the_way_move_to_other_nodes():
    nodes = node("a", cpu="8").label(pool="x"), node("b", cpu="3")
    pods = pod("first").req(cpu="3").priority(1), pod("confined").req(cpu="8").select(pool="x")
    snapshot = cluster(*nodes, *pods)
    assert len(api.solve_greedy(snapshot).placed()) == 1
    assert api.solve(snapshot, ALONE).placed() == {"default/first": "b", "default/confined": "a"}


def test_subround_has_only_its_nodes_pods_and_what_is_left_of_a_budget():
    nodes = [node(f"n{k}", cpu="1") for k in range(3)]
    running = [pod(f"old-{k}").label(app="old").req(cpu="1").on(f"n{k}") for k in range(3)]
    pdb = budget("old", app="old", allowed=2)
    indexed = build_cluster(cluster(*nodes, *running, pdb, pod("new").priority(1).req(cpu="1").times(3)))
    problem, (plan, _) = build_problem(indexed), greedy_outcome(indexed)
    subround = Subround.around(problem, plan, {0}, ())
    [cls], [victim] = subround.problem.classes, subround.problem.victims
    assert (cls.size, cls.mask.tolist(), victim.node) == (1, [True, False, False], 0)
    assert (subround.problem.budgets[0].allowed, len(subround.fixed_moves)) == (0, 6)


@pytest.mark.parametrize("max_size, n_victims", [(4, 2), (3, 0)])
def test_relaxation_frees_the_capacity_of_victims_that_it_has_no_room_for(max_size, n_victims):
    running = [pod(f"old-{k}").req(cpu="1").on(f"n{k}") for k in range(2)]
    snapshot = cluster(
        node("n0", cpu="1"), node("n1", cpu="1"), *running, pod("new").priority(1).req(cpu="1")
    )
    problem = build_problem(build_cluster(snapshot))
    relaxation = PlanByClass(problem, Outcome()).relaxation(1, max_size)
    assert len(relaxation.victims) == n_victims
    assert (relaxation.max_free == problem.max_free).all()


@pytest.mark.slow
@pytest.mark.parametrize("first_size", [1, 2_000])
@pytest.mark.parametrize("generator", TINY, ids=lambda generator: generator.__name__)
@pytest.mark.parametrize("seed", seeds(2, 100, first=61_000))
def test_bounds_hold_for_the_optimal_plan(seed, generator, first_size, monkeypatch):
    snapshot = generator(seed)
    cluster_or_skip(snapshot)
    monkeypatch.setattr(missing_pods, "_FIRST_SIZE", first_size)
    plan = api.solve(snapshot, replace(ALONE, work_limit=0.3))
    set_search_parameters(monkeypatch, small_model=1_200, max_model=500_000)
    check_bounds_agree(snapshot, plan, api.solve(snapshot, OPTIONS))


@pytest.mark.parametrize("n_kinds, n_nodes", [(1, 8), (4, 2)])
def test_a_neighbourhood_has_fewer_nodes_if_they_offer_more_kinds_of_devices(n_kinds, n_nodes):
    objects = [device_class(), claim("c", request("r", count=2), match="numa"), pod_with_claims("p", "c")]
    for name in "abcdefghij":
        objects += [node(name), slice_on(name, *(gpu(f"d{k}", numa=k % n_kinds) for k in range(8)))]
    problem = build_problem(build_cluster(cluster(*objects)))
    chosen = PlanByClass(problem, Outcome()).neighbourhood(problem.classes, 8, np.random.default_rng(0))
    assert len(chosen.nodes) == n_nodes
