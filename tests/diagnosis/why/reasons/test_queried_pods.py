"""Queried pods form the top tier, so the best plan places one of them if possible."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, group, node, pod
from support.generators.why import OPTIONS, round_with_queried_pod
from support.oracle.placing import best_tiers
from support.sweeps import few_or_all

from kubestow.framework.build import build_cluster
from kubestow.solver.api import solve

P = pod("p").req(cpu="2")


def mismatch(seed):
    """Return the actual and the optimal tiers if they differ, or None."""
    snapshot = round_with_queried_pod(seed)
    if snapshot is None:
        return None
    plan = solve(snapshot, OPTIONS)
    if not plan.stats.admissible:
        return None  # greedy's outcome beats every plan
    expected = best_tiers(build_cluster(snapshot))
    actual = {tier.name: tier.value for tier in plan.tiers if tier.value}
    return None if actual == expected else (actual, expected)


@pytest.mark.parametrize("seed", range(400, 406))
def test_plan_for_queried_pod_matches_exhaustive_search(seed):
    assert mismatch(seed) is None


@pytest.mark.slow
@pytest.mark.parametrize("start", [520, 500, 540, 560, 580][: few_or_all(1, 5)])
def test_plans_for_queried_pods_match_on_many_seeds(start):
    assert {seed: actual for seed in range(start, start + 20) if (actual := mismatch(seed))} == {}


def solve_for(*objects, queried):
    keys = tuple(f"default/{name}" for name in queried)
    return solve(replace(cluster(*objects), asked=keys), OPTIONS)


def test_queried_pod_outranks_higher_priority_pods():
    plan = solve_for(node("n", cpu="2"), P.named("a").priority(9), P.named("b"), queried=["b"])
    assert plan.placed() == {"default/b": "n"}
    assert (plan.tiers[0].name, plan.tiers[0].value, plan.tiers[0].proven) == ("asked", 1, True)


def test_unplaceable_queried_pod_is_proven():
    plan = solve_for(node("n", cpu="1"), P, queried=["p"])
    assert (plan.tiers[0].value, plan.tiers[0].bound, plan.status) == (0, 0, "OPTIMAL")


def test_one_of_several_queried_pods_suffices():
    plan = solve_for(
        node("n", cpu="2"), P.times(3), pod("q").req(cpu="2").priority(5), queried=["p-0", "p-1"]
    )
    assert plan.tiers[0].value == 1
    assert len(plan.placed()) == 1


def test_queried_gang_starts_whole():
    members = [P.named(f"m{k}").member("g") for k in range(2)]
    objects = [node("n", cpu="4"), group("g", gang=2), *members, P.named("a").priority(9).req(cpu="3")]
    plan = solve_for(*objects, queried=["m0", "m1"])
    assert set(plan.placed()) == {"default/m0", "default/m1"}


def test_ordinary_round_has_no_asked_tier():
    assert "asked" not in [tier.name for tier in solve(cluster(node("n"), P), OPTIONS).tiers]
