"""Rules without code of their own in the array model: linear ones become limits, the filters place others."""

from contextlib import ExitStack

import pytest
from support.paths import ROOT

import kubestow as ks
from kubestow.instances.manifests import snapshot_of

ARRAY_METHODS = ["local-search", "node-relaxation", "patterns"]


@pytest.fixture
def first_tiers(monkeypatch):
    monkeypatch.syspath_prepend(ROOT)
    from benchmarks.rules import round_with

    def solve(rules, n_nodes, *methods):
        """Return the first tier of greedy, and of each set of methods."""
        round_ = round_with(rules, n_nodes)
        snapshot = snapshot_of(round_.items)
        with ExitStack() as stack:
            for extension in round_.extensions:
                stack.enter_context(extension)
            results = [ks.greedy(snapshot), *(ks.solve(snapshot, work_limit=8, methods=m) for m in methods)]
        return [result.plan.tiers[0] for result in results]

    return solve


@pytest.mark.slow
@pytest.mark.parametrize(
    "rules", ["own-node-budget", "own-rack-budget", "single-pod-volumes", "rack-devices", "shared-claims"]
)
def test_array_methods_prove_a_linear_rule_and_agree_with_cp_sat(first_tiers, rules):
    _, arrays, cp_sat = first_tiers(rules, 16, ARRAY_METHODS, ["cp-sat"])
    assert cp_sat.value <= arrays.value == arrays.bound <= cp_sat.bound


@pytest.mark.slow
def test_local_search_beats_greedy_under_a_rule_that_only_the_filters_know(first_tiers):
    greedy, local = first_tiers("shared-local-volumes", 100, ["local-search"])
    assert local.value > greedy.value


@pytest.mark.slow
@pytest.mark.parametrize("rules", ["claims-of-two-victims", "idle-claims"])
def test_array_methods_take_the_cards_of_released_claims(first_tiers, rules):
    greedy, arrays = first_tiers(rules, 16, ARRAY_METHODS)
    assert greedy.value < arrays.value == arrays.bound
