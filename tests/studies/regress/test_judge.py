"""Comparing objective vectors with the best known ones, and updating those."""

from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubestow.models.inputs.suite import KnownTier
from kubestow.models.plan import Tier
from kubestow.studies.regress.judge import judge_vector, recorded_and_new_bounds
from kubestow.studies.regress.update import best_of, first_known

NAMES = (("scheduled", "max"), ("violations", "min"), ("fallback", "min"))


def vector(*cells):
    """Return the tiers of a new run; each cell is a value, or a pair of value and bound."""
    result = []
    for (name, sense), cell in zip(NAMES, cells, strict=False):
        value, bound = cell if isinstance(cell, tuple) else (cell, None)
        result.append(Tier(name=name, sense=sense, value=value, bound=bound, proven=value == bound))
    return tuple(result)


def best_known(*cells):
    """Return the tiers that version 1.0 stored; the cells are as in `vector`."""
    return first_known(vector(*cells), "1.0")


def verdict(before, now):
    return judge_vector("optimal", before, now, "2.0").verdict


def without_middle_tier(stored):
    first, _, last = stored
    return first, last


# (id, stored tiers, tiers of the new run, verdict)
VERDICTS = [
    ("the same values are equal", best_known(3, 1), vector(3, 1), "equal"),
    ("the first tier that differs decides", best_known(3, 1), vector(4, 9), "better"),
    ("lower value of a minimised tier is better", best_known(3, 1), vector(3, 0), "better"),
    ("lower value of a maximised tier is worse", best_known(3, 1), vector(2, 0), "worse"),
    ("higher value of a minimised tier is worse", best_known(3, 1), vector(3, 2), "worse"),
    ("same value with a better bound is tighter", best_known((3, 5)), vector((3, 4)), "tighter"),
    ("a first bound is tighter than none", best_known(3), vector((3, 4)), "tighter"),
    ("looser bound is not a regression", best_known((3, 4)), vector((3, 5)), "equal"),
    ("a value beyond a stored bound", best_known((3, 3)), vector(4), "contradiction"),
    ("a stored value beyond a new bound", best_known(4), vector((3, 3)), "contradiction"),
    ("a min tier below a stored bound", best_known(3, (2, 2)), vector(3, 1), "contradiction"),
    ("bounds below the first difference do not apply", best_known(3, (2, 2)), vector(4, 1), "better"),
    ("tier without a stored value", best_known(3), vector(3, 2), "incomplete"),
    ("tier without a stored value is 0", best_known(3), vector(3, 0), "incomplete"),
    ("stored tier is missing from the run", best_known(3, 2), vector(3), "incomplete"),
    ("new tier below a better tier", best_known(3), vector(4, 2), "incomplete"),
    ("new tier below a worse tier", best_known(3), vector(2, 2), "worse"),
    (
        "bounds below a new tier do not apply",
        without_middle_tier(best_known(3, 1, (2, 2))),
        vector(3, 1, 1),
        "incomplete",
    ),
]


@pytest.mark.parametrize(
    "before, now, expected", [row[1:] for row in VERDICTS], ids=[row[0] for row in VERDICTS]
)
def test_verdict_compares_vector_with_best_known(before, now, expected):
    assert verdict(before, now) == expected


def test_contradiction_names_both_versions():
    [message] = judge_vector("optimal", best_known((3, 3)), vector(4), "2.0").contradictions
    assert message == "scheduled is 4 by 2.0, beyond the bound 3 that 1.0 proved"
    [message] = judge_vector("optimal", best_known(4), vector((3, 3)), "2.0").contradictions
    assert message == "scheduled was 4 by 1.0, beyond the bound 3 that 2.0 proves"


# (id, greedy's stored tiers, its new tiers, the optimal scheduler's stored tiers, its new tiers, messages)
GREEDY = [
    ("greedy attains a bound", best_known(3), vector(3), best_known((3, 3)), vector((3, 3)), []),
    (
        "greedy is beyond a stored bound",
        best_known(3),
        vector(4),
        best_known((3, 3)),
        vector(4),
        ["greedy's scheduled is 4 by 2.0, beyond the bound 3 that 1.0 proved of any plan"],
    ),
    (
        "stored greedy value is beyond a new bound",
        best_known(4),
        vector(3),
        best_known(4),
        vector((3, 3)),
        ["greedy's scheduled was 4, beyond the bound 3 that 2.0 proves of any plan"],
    ),
    (
        "stored greedy value is beyond a stored bound",
        best_known(4),
        vector(3),
        best_known((3, 3)),
        vector(3),
        ["greedy's scheduled was 4, beyond the bound 3 that 1.0 proved of any plan"],
    ),
    (
        "bound of both versions is reported once",
        best_known(4),
        vector(4),
        best_known((3, 3)),
        vector((3, 3)),
        ["greedy's scheduled is 4 by 2.0, beyond the bound 3 that 1.0 proved of any plan"],
    ),
    (
        "bound applies only if the tiers above are equal",
        best_known(2, 0),
        vector(2, 0),
        best_known(3, (1, 1)),
        vector(3, (1, 1)),
        [],
    ),
    (
        "greedy is below a bound on a min tier with the same tiers above",
        best_known(3, 0),
        vector(3, 0),
        best_known(3, (1, 1)),
        vector(3, 1),
        ["greedy's violations is 0 by 2.0, beyond the bound 1 that 1.0 proved of any plan"],
    ),
]


@pytest.mark.parametrize(
    "before, now, optimal_before, optimal_now, messages",
    [row[1:] for row in GREEDY],
    ids=[row[0] for row in GREEDY],
)
def test_greedy_is_validated_against_optimal_bounds(before, now, optimal_before, optimal_now, messages):
    bounds_on_any_plan = recorded_and_new_bounds(optimal_before, optimal_now, "2.0")
    judgement = judge_vector("greedy", before, now, "2.0", bounds_on_any_plan)
    assert list(judgement.contradictions) == messages
    assert (judgement.verdict == "contradiction") == bool(messages)


class Update(NamedTuple):
    stored: tuple[KnownTier, ...]
    new: tuple[Tier, ...]
    accept_worse: bool = False


def tiers(tier_values):
    return [(tier.value, tier.by, tier.bound, tier.bound_by) for tier in tier_values]


# (id, update, each stored tier afterwards as (value, its version, bound, its version))
UPDATES = [
    (
        "equal values keep their version",
        Update(best_known((3, 5), (1, 0)), vector((3, 6), (1, 0))),
        [(3, "1.0", 5, "1.0"), (1, "1.0", 0, "1.0")],
    ),
    (
        "a tighter bound has its own version",
        Update(best_known((3, 5)), vector((3, 4))),
        [(3, "1.0", 4, "2.0")],
    ),
    (
        "better vector replaces values from the first difference on, and keeps that tier's tighter bound",
        Update(best_known((3, 3), (5, 2), (0, 0)), vector((3, 3), (4, 1), (7, 3))),
        [(3, "1.0", 3, "1.0"), (4, "2.0", 2, "1.0"), (7, "2.0", 3, "2.0")],
    ),
    (
        "worse vector contributes only bounds, down to the first difference",
        Update(best_known((3, 9), (5, 2)), vector((2, 4), (0, 0))),
        [(3, "1.0", 4, "2.0"), (5, "1.0", 2, "1.0")],
    ),
    (
        "worse vector is stored with accept_worse",
        Update(best_known((3, 9), (5, 2)), vector((2, 9), (0, 0)), accept_worse=True),
        [(2, "2.0", 9, "1.0"), (0, "2.0", 0, "2.0")],
    ),
    (
        "a tier that is new has the new version",
        Update(best_known((3, 3)), vector((3, 3), (0, 0))),
        [(3, "1.0", 3, "1.0"), (0, "2.0", 0, "2.0")],
    ),
]


@pytest.mark.parametrize("update, expected", [row[1:] for row in UPDATES], ids=[row[0] for row in UPDATES])
def test_update_keeps_best_values_and_bounds(update, expected):
    assert tiers(best_of(update.stored, update.new, "2.0", accept_worse=update.accept_worse)) == expected


@st.composite
def valid_run_pairs(draw):
    """Draw two runs of one round, with plans from a small set and bounds that are valid for it."""
    plans = draw(st.lists(st.tuples(*[st.integers(0, 3)] * 3), min_size=1, max_size=6))

    def run():
        plan = draw(st.sampled_from(plans))
        cells = []
        for k, (_, sense) in enumerate(NAMES):
            same_prefix = [other[k] for other in plans if other[:k] == plan[:k]]
            slack = draw(st.integers(0, 2))
            cells.append((plan[k], max(same_prefix) + slack if sense == "max" else min(same_prefix) - slack))
        return vector(*cells)

    return run(), run()


def costs(tier_values):
    return [-tier.value if tier.sense == "max" else tier.value for tier in tier_values]


@pytest.mark.slow
@given(valid_run_pairs())
def test_valid_runs_never_contradict_and_better_one_is_kept(runs):
    first, second = runs
    before = first_known(first, "1.0")
    assert verdict(before, second) != "contradiction"
    after = best_of(before, second, "2.0", accept_worse=False)
    assert costs(after) == min(costs(first), costs(second))
    assert verdict(after, first) != "contradiction"
    assert verdict(after, second) != "contradiction"
    assert verdict(after, first) in ("equal", "worse")
    # Greedy's plan is also a plan of the round, so no valid bound contradicts it.
    assert not judge_vector(
        "greedy", before, first, "2.0", recorded_and_new_bounds(before, second, "2.0")
    ).contradictions
    assert best_of(after, second, "2.0", accept_worse=False) == after


def test_best_known_is_independent_of_run_order():
    one, other = vector((3, 5), (1, 0)), vector((3, 4), (0, 0))
    results = [
        best_of(first_known(a, "1.0"), b, "1.0", accept_worse=False) for a, b in ((one, other), (other, one))
    ]
    assert results[0] == results[1]
    assert results[0] == (
        KnownTier(name="scheduled", sense="max", value=3, by="1.0", bound=4, bound_by="1.0"),
        KnownTier(name="violations", sense="min", value=0, by="1.0", bound=0, bound_by="1.0"),
    )


def test_loss_against_a_recorded_inadmissible_result_is_no_contradiction():
    bounds = recorded_and_new_bounds(best_known((3, 3)), (), "2.0")
    assert judge_vector("given", best_known(4), vector(3), "2.0", bounds).verdict == "worse"
