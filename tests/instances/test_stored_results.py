"""One reader opens the results of every release, and `upgrade` marks those made by former rules."""

import json

import pytest
from support.paths import DATA

from kubestow.instances.stored_results import read_result, upgrade
from kubestow.models.errors import InputError
from kubestow.models.plan import Comparison

COMPAT = DATA / "compat"
KEYLESS = ["classesByAllLabels", "coreOmitsPreemptionPolicy"]
PACK = {"name": "pack", "value": 1}


@pytest.mark.parametrize(
    "file, rules",
    [
        ("0.1.0/why.json", KEYLESS),
        ("0.4.0/why.json", KEYLESS),
        ("0.5.0/why.json", []),
        ("0.2.0/comparison.json", []),
        ("0.5.0/comparison.json", ["runningByPodPriority"]),
        ("0.6.0/comparison.json", []),
        ("0.7.0/plan.json", []),
    ],
)
def test_stored_result_lists_its_former_rules(file, rules):
    assert read_result(COMPAT / file, "a result")[1].get("formerRules", []) == rules


@pytest.mark.parametrize("release", sorted(path.name for path in COMPAT.glob("0.*")))
def test_upgrade_is_idempotent_and_keeps_its_argument(release):
    for path in (COMPAT / release).glob("*.json"):
        stored = json.loads(path.read_text())
        upgraded = upgrade("f", stored)
        assert upgrade("f", upgraded) == upgraded
        assert stored == json.loads(path.read_text())


@pytest.mark.parametrize("proof, rules", [(None, ["packCountsAllPods"]), ("counting", None)])
def test_all_plans_may_count_every_pod_in_pack_if_the_optimal_one_states_no_proof(proof, rules):
    upgraded = upgrade("f", {"optimal": {"tiers": [PACK | {"proof": proof}]}, "greedy": {"tiers": [PACK]}})
    assert [upgraded[name].get("formerRules") for name in ("optimal", "greedy")] == [rules, rules]


def test_file_cannot_claim_former_rules_or_another_text():
    row = {"key": "k", "text": "evictions against a budget", "currentText": "forged"}
    upgraded = upgrade("f", {"formerRules": KEYLESS, "core": [row]})
    assert upgraded == {"core": [row | {"currentText": "PodDisruptionBudget violations"}]}


def test_former_rules_are_not_written_again():
    comparison = Comparison.model_validate(read_result(COMPAT / "0.5.0/comparison.json", "a result")[1])
    assert comparison.former_rules
    assert "formerRules" not in comparison.model_dump_json(by_alias=True)


@pytest.mark.parametrize("value", [None, 1, "x", [1], {"tiers": 1}])
@pytest.mark.parametrize("field", ["core", "otherCores", "optimal", "tiers"])
def test_malformed_field_is_left_unchanged(field, value):
    assert upgrade("f", {field: value}) == {field: value}


@pytest.mark.parametrize(
    "text, message",
    [
        ("", "is empty; expected a result; retry"),
        ("[]", "is not a result; retry"),
        ("a: !!int x", "is not an integer.*; retry"),
        ("{apiVersion: v1, kind: Pod}", "is a Kubernetes object, not a result; retry"),
        ("formatVersion: 2", "formatVersion: this release reads format version 1"),
    ],
)
def test_other_file_raises_with_its_name_and_the_cause(tmp_path, text, message):
    (tmp_path / "r.yaml").write_text(text)
    with pytest.raises(InputError, match=rf"r\.yaml: .*{message}"):
        read_result(tmp_path / "r.yaml", "a result", "retry")
