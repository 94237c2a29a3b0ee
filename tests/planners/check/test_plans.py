"""Without a certificate, `check` accepts a plan's bound only if counting proves it."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod

from kubestow.models.certificate import Case, Certificate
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


BOUNDS_CLAIM = "the bounds agree with the values, the proven flags and the status"


@pytest.mark.parametrize(
    "tier_edit, plan_edit, claim",
    [
        ({"bound": 99}, {}, BOUNDS_CLAIM),
        ({"proven": False}, {}, BOUNDS_CLAIM),
        ({}, {"status": "FEASIBLE"}, BOUNDS_CLAIM),
        ({}, {"bindings": ()}, "the steps form the stated plan"),
        ({"value": 3, "bound": 3}, {}, "the steps form the stated plan"),
    ],
)
def test_edit_outside_the_steps_is_not_blamed_on_the_filters(tier_edit, plan_edit, claim):
    snapshot = cluster(ONE_NODE, POD.times(2))
    plan = solve(snapshot, OPTIONS)
    tiers = (plan.tiers[0].model_copy(update=tier_edit), *plan.tiers[1:])
    steps, *others = check_plan(snapshot, plan.model_copy(update={"tiers": tiers, **plan_edit}))
    assert (steps.claim, steps.holds) == ("every step passes every filter", True)
    assert [each.claim for each in others if each.holds is False] == [claim]


def test_step_that_a_filter_rejects_is_blamed_on_the_filters():
    plan = solve(cluster(ONE_NODE, POD.times(2)), OPTIONS)
    steps, *_ = check_plan(cluster(node("a", cpu="1"), POD.times(2)), plan)
    assert (steps.claim, steps.holds) == ("every step passes every filter", False)


def test_certificate_for_a_round_without_nodes_is_invalid():
    snapshot = cluster(POD)
    plan = solve(snapshot, OPTIONS)
    certificate = Certificate(tier=plan.tiers[0].name, cases=(Case(multipliers={}),))
    findings = check_plan(snapshot, plan.model_copy(update={"certificates": (certificate,)}))
    assert [each.explanation for each in findings if each.holds is False] == [
        "invalid certificate: the tier has no bound that a certificate can prove"
    ]


def test_mismatch_names_a_changed_input_as_a_possible_cause():
    plan = solve(cluster(ONE_NODE, POD.times(2)), OPTIONS)
    finding = check_plan(cluster(ONE_NODE, POD.times(3)), plan)[1]
    assert finding.holds is False
    assert finding.explanation.startswith("either the input has changed, or ")
