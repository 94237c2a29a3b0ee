"""At any limit the result is a plan, no worse than greedy's, with bounds that no known plan beats."""

from dataclasses import replace
from functools import cache

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.plans import SHORT_SOLVE_OPTIONS, failure_report, solve_and_replay
from support.generators.devices import small_devices, small_mixed
from support.generators.groups import small_groups
from support.generators.rounds import small
from support.sweeps import few_or_all

from kubestow.solver.api import solve

LIMITS = [1e-6, 0.01, 0.05, 0.2]
ROUNDS = [
    *((small, seed) for seed in range(few_or_all(6, 25))),
    *(
        (make, seed)
        for make in (small_groups, small_devices, small_mixed)
        for seed in range(few_or_all(4, 10))
    ),
]


@cache
def best_known_plan(make, seed):
    return solve(make(seed), SHORT_SOLVE_OPTIONS)


@pytest.mark.parametrize("limit", LIMITS)
@pytest.mark.parametrize("make, seed", ROUNDS)
@retry_until_applicable
def test_bounds_are_valid_at_any_work_limit(make, seed, limit):
    """The bound of a tier admits the best known value, as long as the tiers above are equal."""
    snapshot = make(seed)
    best_known = best_known_plan(make, seed)
    limited, greedy = solve_and_replay(snapshot, replace(SHORT_SOLVE_OPTIONS, work_limit=limit))
    # `vector()` lists the costs of the tiers, so the lower one is better.
    assert limited.vector() <= greedy.vector(), failure_report(snapshot, "worse than greedy", plan=limited)
    assert (limited.status == "OPTIMAL") == all(t.proven for t in limited.tiers)
    require(best_known.stats.admissible and limited.stats.admissible)
    for limited_tier, best_tier in zip(limited.tiers, best_known.tiers, strict=True):
        sign = -1 if limited_tier.sense == "max" else 1
        assert sign * limited_tier.bound <= sign * best_tier.value, failure_report(
            snapshot,
            f"{limited_tier.name}: bound {limited_tier.bound}, known {best_tier.value}",
            plan=limited,
        )
        assert limited_tier.proven == (limited_tier.bound == limited_tier.value)
        if limited_tier.value != best_tier.value:
            # Both runs have a limit, so either may be ahead. The one behind must not claim a proof.
            worse = min if limited_tier.sense == "max" else max
            assert not worse(limited_tier, best_tier, key=lambda tier: tier.value).proven
            break
