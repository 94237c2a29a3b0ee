"""Without a certificate, `check` accepts a plan's bound only if counting proves it."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod

from kubestow.planners.check.plans import check_plan
from kubestow.solver.api import solve

POD = pod("p").req(cpu="1")
ONE_NODE = node("a", cpu="2")


def verdict(snapshot, plan, tier):
    findings = check_plan(snapshot, plan.model_copy(update={"certificates": ()}))
    [finding] = [each for each in findings if each.claim.startswith(f"{tier.name} is at ")]
    return finding.holds


@pytest.mark.parametrize("weight_by", ["", "cpu"])
@pytest.mark.parametrize("pods, expected", [(2, True), (3, None)])
def test_placement_bound_is_accepted_only_if_it_covers_all_pods(pods, expected, weight_by):
    snapshot = replace(cluster(ONE_NODE, POD.times(pods)), weight_by=weight_by)
    plan = solve(snapshot, OPTIONS)
    assert verdict(snapshot, plan, plan.tiers[0]) is expected


def test_eviction_bound_of_one_is_not_accepted_by_counting():
    snapshot = cluster(ONE_NODE, pod("v").req(cpu="2").on("a"), POD.priority(9))
    plan = solve(snapshot, OPTIONS)
    [tier] = [each for each in plan.tiers if each.sense == "min" and each.bound == 1]
    assert verdict(snapshot, plan, tier) is None


def test_bound_that_greedy_beats_by_one_is_refuted():
    plan = solve(cluster(ONE_NODE, POD.times(3)), OPTIONS)
    assert verdict(cluster(node("a", cpu="3"), POD.times(3)), plan, plan.tiers[0]) is False
