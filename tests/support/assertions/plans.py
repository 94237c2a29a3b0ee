"""Assertions about plans. A failure's message includes the round as a manifest."""

from dataclasses import replace

import pytest

from kubestow.framework.build import build_cluster
from kubestow.outcomes.replay import replay
from kubestow.solver.api import solve, solve_both
from kubestow.solver.options import SolveOptions
from support.builders.core import manifest
from support.oracle.exhaustive import best_plan
from support.runners.moves import format_moves

AMPLE_SECONDS = 600.0
"""A time limit that no tiny round reaches, even on a busy machine."""

OPTIONS = SolveOptions(workers=1, seed=0, time_limit=AMPLE_SECONDS)
"""One worker and a fixed seed, so that a run is the same on every machine."""

SHORT_SOLVE_OPTIONS = replace(OPTIONS, work_limit=2)
"""Caps the cost of small rounds; use it only for assertions that hold at any time limit."""

VERY_SHORT = replace(OPTIONS, work_limit=0.5)
"""For assertions that hold at any time limit, such as being no worse than greedy."""


def solve_and_replay(snapshot, options=OPTIONS):
    """Solve a round with both schedulers, and replay each plan on a freshly built cluster.

    Returns
    -------
    (Plan, Plan)
        The optimal plan and greedy's.
    """
    optimal, greedy = solve_both(snapshot, options)
    replay(build_cluster(snapshot), optimal, options.prefer)
    replay(build_cluster(snapshot), greedy, options.prefer)
    return optimal, greedy


def check_optimal(snapshot, options=OPTIONS):
    """Check a tiny round's plan against the exhaustive search, tier by tier; return both plans."""
    optimal, greedy = solve_and_replay(snapshot, options)
    best = best_plan(build_cluster(snapshot), options.prefer)
    names = [tier.name for tier in optimal.tiers]
    missing_tiers = [name for name in best.tiers if name not in names]
    assert not missing_tiers, failure_report(snapshot, f"the plan has no tiers {missing_tiers}")
    optimum = {name: value for name, (_, value) in best.tiers.items()}
    expected = {name: optimum.get(name, 0) for name in names}
    if not greedy.stats.admissible and greedy.vector() < costs_of(optimal, expected):
        # Greedy's outcome breaks a rule of plans, but it is better than every valid plan. The solver must
        # then return it, marked as inadmissible.
        expected = {tier.name: tier.value for tier in greedy.tiers}
        assert not optimal.stats.admissible, failure_report(
            snapshot, "greedy's inadmissible outcome is better"
        )
    else:
        assert optimal.stats.admissible, failure_report(
            snapshot, "greedy's inadmissible outcome is not better"
        )
    actual = {tier.name: tier.value for tier in optimal.tiers}
    for name in names:
        assert actual[name] == expected[name], failure_report(
            snapshot,
            f"{name}: the plan has {actual[name]}, the exhaustive search {expected[name]}",
            best,
            optimal,
        )
    open_tiers = [tier.name for tier in optimal.tiers if not tier.proven or tier.bound != tier.value]
    assert not open_tiers, failure_report(snapshot, f"not proven: {open_tiers}", best, optimal)
    assert optimal.status == "OPTIMAL"
    return optimal, greedy


def check_same(snapshot, one, other):
    """Assert that two plans of one round are proven optimal, with equal values in every tier."""
    for plan in (one, other):
        assert all(tier.proven for tier in plan.tiers), failure_report(snapshot, "not proven", plan=plan)
    for a, b in zip(one.tiers, other.tiers, strict=True):
        assert a.name == b.name
        assert a.value == b.value, failure_report(
            snapshot, f"{a.name}: {a.value} became {b.value}", plan=other
        )


def check_bounds_agree(snapshot, one, other, label="two runs"):
    """Assert that neither of two plans of one round beats a bound of the other; they need not be proven.

    A tier's bound holds for every plan that is no worse in the tiers above, so proven values must be equal.
    """
    names = [tier.name for tier in one.tiers]
    assert names == [tier.name for tier in other.tiers], failure_report(
        snapshot, f"{label}: other tiers", plan=other
    )
    for bounded, compared in ((one, other), (other, one)):
        for tier, compared_tier in zip(bounded.tiers, compared.tiers, strict=True):
            sign = -1 if tier.sense == "max" else 1
            assert sign * compared_tier.value >= sign * tier.bound, failure_report(
                snapshot, f"{label}: {tier} excludes {compared_tier}", plan=compared
            )
            if sign * compared_tier.value > sign * tier.value:
                break


def skip_unless_admissible(*plans):
    """Skip a comparison if greedy's inadmissible outcome is an answer, since it depends on tie-breaks."""
    if not all(plan.stats.admissible for plan in plans):
        pytest.skip("greedy's inadmissible outcome is better than every plan")


def most_are_proven(solved):
    """Whether 90 % of the (snapshot, plan) pairs have an admissible plan with a proven first tier.

    Unproven rounds are retried with a higher work limit.
    """

    def proven(plan):
        return plan.stats.admissible and plan.tiers[0].proven

    assert solved
    unproven = [snapshot for snapshot, plan in solved if not proven(plan)]
    for work_limit in (20, AMPLE_SECONDS):
        if len(unproven) > 0.1 * len(solved):
            options = replace(OPTIONS, work_limit=work_limit, tiers=1)
            unproven = [snapshot for snapshot in unproven if not proven(solve(snapshot, options))]
    return len(unproven) <= 0.1 * len(solved)


def costs_of(plan, values):
    """Order values by a plan's tiers so that the smaller vector is the better one."""
    return tuple(-values[t.name] if t.sense == "max" else values[t.name] for t in plan.tiers)


def failure_report(snapshot, problem, best=None, plan=None):
    """Return a failure message that includes the round's manifest, so that it can be reproduced."""
    lines = [f"{snapshot.name}: {problem}"]
    if plan is not None:
        lines.append(f"plan:  {[step.model_dump() for step in plan.steps]}")
        lines += [f"       {t.name} = {t.value}, bound {t.bound}" for t in plan.tiers if t.value or t.bound]
    if best is not None:
        cluster = build_cluster(snapshot)
        lines.append(f"exhaustive: {format_moves(cluster, best.moves)}")
        lines += [f"       {name} = {value}" for name, (_, value) in best.tiers.items() if value]
    return "\n".join([*lines, manifest(snapshot)])
