"""`check` judges answers that version 0.2 stored by the current rules.

Each answer is a JSON file beside its cluster. In `statefulset-certificate`, `gang-rule-names` and
`gang-domains`, pods differ in labels that no selector reads. Version 0.2 put such pods into separate classes,
and its answers name those.
"""

import json

import pytest
from support.paths import DATA

import kubestow as ks

ANSWERS = DATA / "compat" / "answers-0.2"


def stored(name):
    return json.loads((ANSWERS / f"{name}.json").read_text())


def check(name, document=None):
    return ks.check(document or stored(name), ANSWERS / f"{name}.yaml")


def test_version_1_certificate_may_name_each_statefulset_pod():
    checked = check("statefulset-certificate")
    verified = [
        claim for claim in checked.to_dict()["claims"] if "verified by its certificate" in claim["how"]
    ]
    assert checked.holds
    assert len(verified) == len(stored("statefulset-certificate")["certificates"]) > 0


@pytest.mark.slow
@pytest.mark.parametrize("name", ["gang-rule-names", "gang-domains"])
def test_core_of_gang_with_unselected_labels_holds(name):
    assert check(name).holds


def test_core_with_wrong_domain_capacity_fails():
    document = stored("gang-domains")
    document["domains"][0]["room"] += 100
    assert not check("gang-domains", document).holds


def test_core_of_pod_that_never_preempts_holds_with_its_policy():
    """Version 0.2 did not name `preemptionPolicy: Never` in a core, so `check` adds it to the claim."""
    checked = check("never-preempts")
    assert checked.holds
    assert any("with its preemptionPolicy" in claim["claim"] for claim in checked.to_dict()["claims"])


def test_core_fails_if_the_pods_can_wait_for_a_terminating_pod():
    """The stored "impossible" no longer holds: a plan may now wait until the terminating pods are gone."""
    assert not check("awaitable-pod").holds
