"""Bounds when greedy's inadmissible outcome beats every plan found.

An outcome is inadmissible if it breaks a rule that plans must keep. The search's bounds cover only plans, so
they are loosened to cover greedy's values too. A tier counts as proven if its bound then equals greedy's
value: nothing that is at least as good in the tiers above does better there.
"""

import pytest
from support.builders.core import cluster, pod

from kubestow.framework.build import build_cluster
from kubestow.outcomes.bound import Bound, Source, tiers_of
from kubestow.outcomes.objective import ObjectiveVector, TierValue
from kubestow.outcomes.outcome import Outcome
from kubestow.solver.search.incumbent import Incumbent

NAMES = (("scheduled[priority=0]", "max"), ("violations", "min"), ("evicted", "min"))


def valuation(*values):
    tiers = tuple(TierValue(name, sense, v) for (name, sense), v in zip(NAMES, values, strict=True))
    return ObjectiveVector(tiers, {}, within_limits=True)


# Each triple is (placed, violations, evicted).
@pytest.mark.parametrize(
    "plan_values, greedy_values, plan_bounds, expected_bounds, expected_proven",
    [
        pytest.param(
            (5, 3, 9),
            (5, 2, 9),
            (5, 3, 0),
            (5, 2, 9),
            (True, True, True),
            id="greedy beats the proven 3 violations, so no plan reaches it and all its tiers are proven",
        ),
        pytest.param(
            (5, 3, 9),
            (5, 2, 7),
            (5, 1, 4),
            (5, 1, 4),
            (True, False, False),
            id="bounds that already cover greedy's values are unchanged",
        ),
        pytest.param(
            (5, 3, 9),
            (5, 2, 7),
            (5, 2, 8),
            (5, 2, 7),
            (True, True, True),
            id="no plan has under 2 violations or 8 evictions, so greedy's 2 and 7 are proven",
        ),
        pytest.param(
            (4, 3, 9),
            (5, 0, 0),
            (7, 3, 9),
            (7, 0, 0),
            (False, True, True),
            id="a plan might place 7, but none that places 4 or more matches greedy in the lower tiers",
        ),
        pytest.param(
            (4, 0, 9),
            (5, 1, 9),
            (5, 0, 9),
            (5, 0, 0),
            (True, False, False),
            id="the 9 evictions assumed no violation, and say nothing about plans with one",
        ),
    ],
)
def test_bounds_are_relaxed_to_admit_greedy_outcome(
    plan_values, greedy_values, plan_bounds, expected_bounds, expected_proven
):
    costs, greedy = valuation(*plan_values).costs, valuation(*greedy_values)
    bounds = {
        name: Bound(name, plan_bounds[k], Source.CP_SAT, costs[:k]) for k, (name, _) in enumerate(NAMES)
    }
    round_ = build_cluster(cluster(pod("p").times(9)))
    tiers = tiers_of(greedy, Incumbent.inheriting(round_, Outcome(admissible=False), greedy, bounds).bounds())
    assert tuple(tier.bound for tier in tiers) == expected_bounds
    assert tuple(tier.proven for tier in tiers) == expected_proven
