"""Which way a tier is better: as the plans of every kind of round have it."""

import pytest
from support.generators.devices import tiny_mixed
from support.generators.groups import tiny_groups
from support.generators.guards import tiny_guards
from support.generators.rounds import tiny

from kubestow.framework.build import build_cluster
from kubestow.framework.planning.measures.preferences import PREFERENCE_VALUES
from kubestow.models.tiers import FREE_NODES, MOVED_MEMORY, MOVES, PRICE, sense_of
from kubestow.solver.plans.objective import evaluate_outcome
from kubestow.solver.plans.outcome import Outcome


@pytest.mark.parametrize("make", [tiny, tiny_groups, tiny_guards, tiny_mixed])
@pytest.mark.parametrize("prefer", PREFERENCE_VALUES)
def test_tiers_of_rounds_have_the_sense_of_their_values(make, prefer):
    for seed in range(5):
        found = evaluate_outcome(build_cluster(make(seed)), Outcome(), prefer).tiers
        assert {tier.name: sense_of(tier.name) for tier in found} == {t.name: t.sense for t in found}


def test_tiers_of_moves_and_unknown_ones():
    assert [sense_of(n) for n in (FREE_NODES, PRICE, MOVES, MOVED_MEMORY)] == ["max", "min", "min", "min"]
    assert sense_of("scheduled") is None
