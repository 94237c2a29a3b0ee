"""On small rounds of every kind, the solver's plan is no worse than greedy's, and both pass the replay."""

import pytest
from hypothesis import given, settings
from support.assertions.plans import VERY_SHORT, failure_report, solve_and_replay
from support.generators.devices import small_devices, small_mixed
from support.generators.group_trees import small_trees
from support.generators.groups import small_groups
from support.generators.rounds import small, small_rounds
from support.generators.variants import evicted_whole, group_preemption
from support.generators.volumes import small_volumes
from support.sweeps import cases, few_or_all, seeds

SWEEPS = [
    (small, seeds(25, 300)),
    (small_devices, seeds(13, 200)),
    (small_mixed, seeds(8, 80)),
    (small_volumes, seeds(13, 60)),
    (small_groups, seeds(15, 200)),
    (small_trees, seeds(10, 40)),
    (group_preemption(small_groups), seeds(10, 60, first=2000)),
    (evicted_whole(small_groups), seeds(8, 40)),
]


def check_not_worse(snapshot):
    """Assert that the optimal plan is lexicographically no worse than greedy's."""
    optimal, greedy = solve_and_replay(snapshot, VERY_SHORT)
    assert [t.name for t in optimal.tiers] == [t.name for t in greedy.tiers]
    assert optimal.vector() <= greedy.vector(), failure_report(
        snapshot, f"greedy has {greedy.vector()}, the optimal plan {optimal.vector()}"
    )
    assert optimal.stats.verified
    assert greedy.stats.verified
    # Down to the first differing tier, greedy's values must also respect the bounds.
    if greedy.stats.admissible:
        for optimal_tier, greedy_tier in zip(optimal.tiers, greedy.tiers, strict=True):
            sign = -1 if optimal_tier.sense == "max" else 1
            assert sign * optimal_tier.bound <= sign * greedy_tier.value, failure_report(
                snapshot,
                f"{optimal_tier.name}: bound {optimal_tier.bound}, greedy attains {greedy_tier.value}",
            )
            if optimal_tier.value != greedy_tier.value:
                break
    return optimal, greedy


@pytest.mark.parametrize("generator, seed", cases(SWEEPS))
def test_plan_of_seeded_round_is_no_worse_than_greedy(generator, seed):
    check_not_worse(generator(seed))


@pytest.mark.slow
@settings(max_examples=few_or_all(15, 30))
@given(snapshot=small_rounds)
def test_plan_of_hypothesis_round_is_no_worse_than_greedy(snapshot):
    check_not_worse(snapshot)
