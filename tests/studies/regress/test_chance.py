"""The test that separates a random scheduler's loss from chance."""

from itertools import combinations
from random import Random

import pytest

from kubestow.models.inputs.suite import MAX_RUNS, SUITE_TIERS, KnownTier
from kubestow.studies.regress.chance import (
    LEVEL,
    first_significant,
    is_settled,
    probability_of_costs,
    tier_in_doubt,
)

TIERS = [KnownTier(name=name, sense=sense, value=0, by="") for name, sense in (("a", "max"), ("b", "min"))]


def runs(first, second=None):
    return list(zip(first, second or [0] * len(first), strict=True))


@pytest.mark.parametrize("seed", range(5))
def test_probability_matches_enumeration_of_all_splits(seed):
    random = Random(seed)
    pooled = [random.randrange(4) for _ in range(9)]

    def wins(chosen):
        others = [pooled[k] for k in range(9) if k not in chosen]
        return sum((pooled[k] > other) + (pooled[k] >= other) for k in chosen for other in others)

    splits = [wins(chosen) >= wins(range(5, 9)) for chosen in combinations(range(9), 4)]
    assert probability_of_costs(pooled[:5], pooled[5:]) == pytest.approx(sum(splits) / len(splits))


@pytest.mark.parametrize(
    "recorded, current, expected",
    [
        pytest.param(runs([5]), runs([4]), ("a", True), id="single runs"),
        pytest.param(runs([5] * 10), runs([4] * 9 + [5]), ("a", True), id="nine losses"),
        pytest.param(runs([5] * 10), runs([4] * 8 + [5] * 2), None, id="eight losses"),
        pytest.param(runs([5] * 10), runs([6] * 10, [3] * 10), ("a", False), id="first tier decides"),
        pytest.param(runs([4, 5] * 5), runs([5] * 10, [3] * 10), ("b", True), id="below a noisy tier"),
        pytest.param(runs([5, 6, 7]), runs([4, 4, 4]), ("a", True), id="few runs, all worse"),
        pytest.param(runs([5, 6, 7]), runs([4, 4, 5]), None, id="few runs that overlap"),
    ],
)
def test_first_tier_beyond_chance_decides(recorded, current, expected):
    assert first_significant(TIERS, recorded, current) == expected


@pytest.mark.slow
def test_unchanged_scheduler_fails_no_more_often_than_claimed():
    random, n_checks = Random(0), 2000
    samples = ([runs([random.randrange(6) for _ in range(10)]) for _ in "ab"] for _ in range(n_checks))
    failures = sum(first_significant(TIERS, *pair) == ("a", True) for pair in samples)
    assert failures <= 1 + LEVEL * n_checks


def test_runs_stop_once_the_rest_cannot_raise_a_doubt():
    recorded = runs([5] * 10)
    assert [is_settled(TIERS, recorded, runs([5] * n), 10) for n in (5, 6)] == [False, True]
    assert not is_settled(TIERS, recorded, runs([4] * 9), 10)


@pytest.mark.parametrize("losses, expected", [(4, ""), (5, "a"), (8, "a"), (9, "")])
def test_loss_is_in_doubt_between_chance_and_failure(losses, expected):
    assert tier_in_doubt(TIERS, runs([5] * 10), runs([4] * losses + [5] * (10 - losses))) == expected


def fails_with_more_runs(recorded, draw):
    current = [draw() for _ in range(10)]
    while len(current) < MAX_RUNS and tier_in_doubt(TIERS, runs(recorded), runs(current)):
        current += [draw() for _ in range(10)]
    return first_significant(TIERS, runs(recorded), runs(current)) == ("a", True)


@pytest.mark.slow
def test_more_runs_catch_a_loss_in_four_of_five_runs_and_raise_few_false_alarms():
    random = Random(0)
    caught = sum(fails_with_more_runs([5] * 10, lambda: 5 - (random.random() < 0.8)) for _ in range(100))
    records = ([random.randrange(6) for _ in range(10)] for _ in range(1000))
    alarms = sum(fails_with_more_runs(each, lambda: random.randrange(6)) for each in records)
    assert caught >= 98
    assert alarms <= 2


def test_gain_in_exposure_or_preferences_does_not_excuse_a_loss_in_spread():
    tiers = [TIERS[0], *(KnownTier(name=name, sense="min", value=0, by="") for name in SUITE_TIERS)]
    assert first_significant(tiers, [(5, 1, 1, 0, 1, 0)], [(5, 0, 2, 0, 0, 1)]) == ("unmet[spread]", True)
    assert first_significant(tiers, [(5, 1, 1, 0, 1, 0)], [(6, 1, 1, 0, 1, 1)]) == ("a", False)


@pytest.mark.parametrize(
    "current, expected",
    [
        ((6, 0, 2, 2), ("violations[priority=1]", True)),
        ((6, 1, 2, 1), ("violations[priority=9]", True)),
        ((6, 1, 2, 0), ("scheduled[priority=9]", False)),
        ((6, 0, 2, 1), ("scheduled[priority=9]", False)),
        ((4, 0, 2, 2), ("scheduled[priority=9]", True)),
    ],
)
@pytest.mark.parametrize("n_runs", [1, 10])
def test_more_pods_do_not_excuse_more_violations(current, expected, n_runs):
    tiers = [
        KnownTier(name=f"{kind}[priority={priority}]", sense=sense, value=0, by="")
        for priority in (9, 1)
        for kind, sense in (("scheduled", "max"), ("violations", "min"))
    ]
    assert first_significant(tiers, [(5, 0, 2, 1)] * n_runs, [current] * n_runs) == expected
