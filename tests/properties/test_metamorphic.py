"""Irrelevant changes to a round or to the search options give consistent bounds.

No value of one run beats an applicable bound of another, so proven tiers agree. The comparison holds for any
admissible plan, proven or not, and therefore does not depend on the machine's speed.
"""

from dataclasses import replace
from random import Random

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.plans import (
    OPTIONS,
    SHORT_SOLVE_OPTIONS,
    check_bounds_agree,
    failure_report,
    most_are_proven,
    skip_unless_admissible,
)
from support.builders.combined_rounds import side_by_side
from support.generators.devices import small_mixed, tiny_devices, tiny_mixed
from support.generators.groups import small_groups, tiny_groups
from support.generators.metamorphic import from_documents, padded, renamed, scaled, shuffled, to_documents
from support.generators.rounds import small, tiny
from support.generators.volumes import tiny_volumes
from support.sweeps import few_or_all

from kubestow.solver.api import solve

GENERATORS = {
    tiny: few_or_all(6, 12),
    small: few_or_all(4, 8),
    tiny_groups: few_or_all(5, 10),
    small_groups: few_or_all(3, 5),
    tiny_devices: few_or_all(5, 10),
    tiny_mixed: few_or_all(4, 8),
    small_mixed: few_or_all(2, 4),
    tiny_volumes: few_or_all(4, 8),
}
"""The number of rounds of each generator."""

ROUNDS = [pytest.param(make, seed, id=make(seed).name) for make, n in GENERATORS.items() for seed in range(n)]

CHANGES = [shuffled, renamed, scaled, padded]

OTHER_OPTIONS = {
    "another seed": replace(SHORT_SOLVE_OPTIONS, seed=17),
    "three workers": replace(OPTIONS, workers=3, time_limit=1),  # a work limit implies one worker
    "hardly any time": replace(SHORT_SOLVE_OPTIONS, work_limit=0.03),
}


@pytest.mark.parametrize("make, seed", ROUNDS)
@retry_until_applicable
def test_irrelevant_changes_keep_bounds_consistent(make, seed):
    snapshot, rng = make(seed), Random(seed)
    before = solve(snapshot, SHORT_SOLVE_OPTIONS)
    require(before.stats.admissible)
    documents = to_documents(snapshot)
    plans = {
        change.__name__: solve(from_documents(change(documents, rng), snapshot), SHORT_SOLVE_OPTIONS)
        for change in CHANGES
    }
    for label, after in admissible_only(plans).items():
        check_bounds_agree(snapshot, before, after, label)


@pytest.mark.slow
@pytest.mark.parametrize("make, seed", ROUNDS)
@retry_until_applicable
def test_search_options_keep_bounds_consistent(make, seed):
    snapshot = make(seed)
    usual = solve(snapshot, SHORT_SOLVE_OPTIONS)
    require(usual.stats.admissible)
    other_plans = {label: solve(snapshot, options) for label, options in OTHER_OPTIONS.items()}
    plans = {"usual": usual, **admissible_only(other_plans)}
    for label, plan in plans.items():
        for other in plans.values():
            check_bounds_agree(snapshot, plan, other, label)


def admissible_only(plans):
    """Return the admissible plans by label, and reject the round if there are none."""
    admissible = {label: plan for label, plan in plans.items() if plan.stats.admissible}
    require(admissible)
    return admissible


def copies_are_independent(snapshot):
    """Whether two copies of a round are independent.

    They are coupled by a constraint that counts nodes the pod cannot use, an affinity term over all
    namespaces, or a device that several nodes can access.
    """
    text = str(to_documents(snapshot))
    devices_are_local = all(item.spec.node_name for item in snapshot.resource_slices)
    coupling_fields = ("'nodeAffinityPolicy': 'Ignore'", "'namespaceSelector'", "DeviceTaintRule")
    return devices_are_local and not any(field in text for field in coupling_fields)


def check_copies(snapshot):
    """Check two copies against twice the values and bounds of one, down to the first unproven tier."""
    twice = side_by_side(snapshot, snapshot, name=f"twice {snapshot.name}")
    single_plan, doubled_plan = solve(snapshot, SHORT_SOLVE_OPTIONS), solve(twice, SHORT_SOLVE_OPTIONS)
    skip_unless_admissible(single_plan, doubled_plan)
    for single, doubled in zip(single_plan.tiers, doubled_plan.tiers, strict=True):
        assert single.name == doubled.name
        sign = -1 if single.sense == "max" else 1
        assert sign * doubled.value >= sign * 2 * single.bound, failure_report(
            twice, f"{single} and {doubled}", plan=doubled_plan
        )
        assert sign * 2 * single.value >= sign * doubled.bound, failure_report(
            twice, f"{single} and {doubled}", plan=doubled_plan
        )
        if not (single.proven and doubled.proven):
            break


COPIED = [
    (make, seed)
    for make in (tiny, small, tiny_groups, tiny_devices)
    for seed in range(few_or_all(12, 20))
    if copies_are_independent(make(seed))
]


@pytest.mark.parametrize("make, seed", COPIED)
def test_two_copies_double_values_and_bounds(make, seed):
    check_copies(make(seed))


@pytest.mark.slow
def test_most_metamorphic_rounds_are_proven():
    """Also, enough rounds qualify for the test of two copies."""
    rounds = [make(seed) for make, n in GENERATORS.items() for seed in range(n)]
    assert most_are_proven([(snapshot, solve(snapshot, SHORT_SOLVE_OPTIONS)) for snapshot in rounds])
    assert len(COPIED) >= 25
