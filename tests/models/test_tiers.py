"""`sense_of` says whether each tier is maximised or minimised."""

import pytest
from support.generators.devices import tiny_mixed
from support.generators.groups import tiny_groups
from support.generators.guards import tiny_guards
from support.generators.rounds import tiny

from kubestow.framework.build import build_cluster
from kubestow.models.tiers import (
    FREE_NODES,
    MOVED_MEMORY,
    MOVES,
    PRICE,
    evicted,
    kind_of,
    scheduled,
    sense_of,
)
from kubestow.outcomes.measures.preferences import PREFERENCE_VALUES
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome


@pytest.mark.parametrize("make", [tiny, tiny_groups, tiny_guards, tiny_mixed])
@pytest.mark.parametrize("prefer", PREFERENCE_VALUES)
def test_sense_matches_evaluated_tiers(make, prefer):
    for seed in range(5):
        tiers = evaluate_outcome(build_cluster(make(seed)), Outcome(), prefer).tiers
        assert {tier.name: sense_of(tier.name) for tier in tiers} == {t.name: t.sense for t in tiers}


def test_move_tiers_have_sense_and_unknown_tiers_have_none():
    assert [sense_of(n) for n in (FREE_NODES, PRICE, MOVES, MOVED_MEMORY)] == ["max", "min", "min", "min"]
    assert sense_of("scheduled") is None


def test_kind_of_a_tier_ignores_its_priorities_and_takes_no_prefix_for_a_kind():
    names = [scheduled(-5), evicted(10, 0), MOVES, "scheduledEarly"]
    assert list(map(kind_of, names)) == ["scheduled", "evicted", "moves", "scheduledEarly"]
