"""Each rule of `five-constraints` changes only its own fields, and changes the optimum."""

import pytest

import kubestow as ks
from kubestow.instances.generators.registry import generate
from kubestow.instances.manifests import snapshot_of

OWN_FIELDS = {
    "skew": {"topologySpreadConstraints"},
    "min-domains": {"topologySpreadConstraints"},
    "rack": {"topology"},
    "sharing": {"allowMultipleAllocations"},
    "pdb": {"allowDisruptionByPriorityGreaterThanOrEqual", "PodDisruptionBudget"},
}


def objects(rule, seed=0, load=1.3):
    return generate("five-constraints", seed, rule=rule, load=load)


def without(value, names):
    """Remove the fields, and the objects of the kinds, that have these names."""
    if isinstance(value, list):
        return [
            without(each, names)
            for each in value
            if not isinstance(each, dict) or each.get("kind") not in names
        ]
    if isinstance(value, dict):
        return {key: without(each, names) for key, each in value.items() if key not in names}
    return value


def optimum(manifests):
    plan = ks.solve(snapshot_of(manifests), work_limit=2).plan
    return {
        tier.name: tier.value for tier in plan.tiers if tier.value and tier.name != "fallback"
    }, plan.status


def changes_optimum(one, other):
    """Whether, for some seed, both rounds are proven and differ in pods, violations or victims."""
    for seed in range(10):
        (first, first_status), (second, second_status) = optimum(one(seed)), optimum(other(seed))
        if first != second and first_status == second_status == "OPTIMAL":
            return True
    return False


@pytest.mark.parametrize("rule", OWN_FIELDS)
@pytest.mark.parametrize("seed", range(3))
def test_rule_changes_only_its_own_fields(rule, seed):
    treated, control = objects(rule, seed), objects("none", seed)
    assert treated != control
    assert without(treated, OWN_FIELDS[rule]) == without(control, OWN_FIELDS[rule])


@pytest.mark.parametrize("seed", range(3))
def test_higher_load_only_adds_pods_up_to_that_load(seed):
    lower, higher = ([o for o in objects("all", seed, load) if o["kind"] == "Pod"] for load in (0.9, 1.3))
    assert higher[: len(lower)] == lower
    cpu = sum(int(pod["spec"]["containers"][0]["resources"]["requests"]["cpu"]) for pod in higher)
    assert 0 <= cpu - 1.3 * 48 < 3


@pytest.mark.slow
@pytest.mark.parametrize("rule", OWN_FIELDS)
def test_switching_rule_off_changes_the_optimum(rule):
    assert changes_optimum(lambda seed: objects(rule, seed, 1.1), lambda seed: objects("none", seed, 1.1))


@pytest.mark.slow
@pytest.mark.parametrize(
    "rule, field",
    [
        ("min-domains", "minDomains"),
        ("min-domains", "fallbackCriteria"),
        ("pdb", "allowDisruptionByPriorityGreaterThanOrEqual"),
    ],
)
def test_each_part_of_a_rule_changes_the_optimum(rule, field):
    assert changes_optimum(
        lambda seed: objects(rule, seed), lambda seed: without(objects(rule, seed), {field})
    )


@pytest.mark.slow
def test_all_rules_together_give_a_valid_round():
    assert not snapshot_of(objects("all")).ignored
    assert optimum(objects("all", load=0.9))[1] == "OPTIMAL"


def test_missing_domains_of_spread_changes_only_min_domains():
    usual, missing = (generate("spread", density=1, min_domains=1, missing_domains=n) for n in (0, 1))
    assert without(usual, {"minDomains"}) == without(missing, {"minDomains"})
    rules = [rule for each in missing for rule in each.get("spec", {}).get("topologySpreadConstraints", ())]
    assert {rule["minDomains"] for rule in rules if "minDomains" in rule} == {4}
