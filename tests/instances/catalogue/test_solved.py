"""Both schedulers give the documented outcome on every bundled instance."""

from dataclasses import replace

import pytest

from kubestow.instances import catalogue
from kubestow.instances.catalogue import Outcome
from kubestow.instances.manifests import load_snapshot
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.plan import Plan
from kubestow.solver.api import solve_both

NAMES = catalogue.names()


def outcome(plan: Plan) -> Outcome:
    return Outcome(
        scheduled=len(plan.placed()),
        evictions=len(plan.evictions),
        violations=sum(bool(e.violates) for e in plan.evictions),
        fallbacks=sum(f.applied for f in plan.fallbacks),
    )


def solved(name: str, gates: FeatureGates) -> tuple[Plan, Plan]:
    snapshot = load_snapshot([str(catalogue.path(name))], feature_gates=gates)
    return solve_both(replace(snapshot, kube_version=catalogue.describe(name).kube_version))


@pytest.mark.parametrize("name", NAMES)
def test_outcomes_match_catalogue_entry(name):
    optimal, greedy = solved(name, FeatureGates())
    expect = catalogue.describe(name).expect
    assert outcome(greedy) == expect.greedy
    assert outcome(optimal) == expect.optimal
    assert optimal.status == "OPTIMAL"
    assert optimal.stats.verified
    assert optimal.vector() <= greedy.vector()


@pytest.mark.parametrize("name", [n for n in NAMES if catalogue.describe(n).without])
def test_outcomes_without_feature_gates_match_entry(name):
    without = catalogue.describe(name).without
    optimal, greedy = solved(name, FeatureGates(frozenset(without.feature_gates)))
    assert outcome(greedy) == without.greedy
    assert outcome(optimal) == without.optimal


def test_pdb_instance_has_different_victims():
    """The counts are equal, so compare the victims."""
    optimal, greedy = solved("budget-hits-the-wrong-pod", FeatureGates())
    assert [e.pod for e in greedy.evictions] == ["shop/trio-0"]
    assert [e.pod for e in optimal.evictions] == ["shop/trio-2"]


def test_gang_instance_has_different_victims():
    """Evicting only the job's last pod is inadmissible; evicting the batch pod is not."""
    optimal, greedy = solved("group-evicted-whole", FeatureGates())
    assert [e.pod for e in greedy.evictions] == ["shop/train-2"]
    assert [e.pod for e in optimal.evictions] == ["shop/batch-0"]
    assert (greedy.stats.admissible, optimal.stats.admissible) == (False, True)


def test_both_rejecting_plugins_are_named():
    optimal, _ = solved("hints-two-rejectors", FeatureGates())
    assert set(optimal.unschedulable[0].blocked_by) == {"NodeResourcesFit", "NodeAffinity"}
