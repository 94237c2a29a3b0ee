"""Guarded victims: allowDisruptionByPriorityGreaterThanOrEqual (KEP-4664).

A pod's guard is the lowest preemptor priority for which its PodDisruptionBudget may be violated.
Each row is a round with its exact optimum, explained by a comment. Tiers that a row omits are 0.
"""

import pytest
from support.assertions.expected_optima import Row, both_engines, evicted, high, low, scheduled, violations
from support.builders.core import budget, cluster, group, node
from support.generators.variants import without_default_limits

ROWS = [
    Row(
        "a guarded victim does not break its budget for a preemptor below the guard",
        cluster(
            node("a", cpu="1"),
            low.named("v").label(app="web").guard(100).on("a"),
            high.priority(50),
            budget("app", app="web", allowed=0),
        ),
        # evicting v would violate its budget, which priority 50 may not do
        {},
    ),
    Row(
        "a guarded victim breaks its budget for a preemptor that reaches the guard",
        cluster(
            node("a", cpu="1"),
            low.named("v").label(app="web").guard(100).on("a"),
            high,
            budget("app", app="web", allowed=0),
        ),
        {scheduled(100): 1, violations(100): 1, evicted(100, 0): 1},
    ),
    Row(
        "a guard without a violation does not matter",
        cluster(
            node("a", cpu="1"),
            low.named("v").label(app="web").guard(100).on("a"),
            high.priority(50),
            budget("app", app="web", allowed=1),
        ),
        {scheduled(50): 1, evicted(50, 0): 1},
    ),
    Row(
        "the unguarded victim counts as the violation, not the guarded one",
        cluster(
            node("a", cpu="2"),
            low.named("v").label(app="web").guard(100).on("a"),
            low.named("w").label(app="web").on("a"),
            high.priority(50).req(cpu="2"),
            budget("app", app="web", allowed=1),
        ),
        # both leave; v takes the one disruption, w violates
        {scheduled(50): 1, violations(50): 1, evicted(50, 0): 2},
    ),
    Row(
        "the pod that reaches the guard evicts one victim, and the lower-priority pod none",
        cluster(
            node("a", cpu="2"),
            low.named("v").label(app="web").guard(100).on("a"),
            low.named("w").label(app="web").guard(100).on("a"),
            high.named("p"),
            high.named("q").priority(50),
            budget("app", app="web", allowed=0),
        ),
        # both violations would count at priority 100, which needs only one
        {scheduled(100): 1, violations(100): 1, evicted(100, 0): 1},
    ),
    Row(
        "a pod that reaches the guard but fits anyway allows no violation for a lower priority",
        cluster(
            node("a", cpu="2"),
            low.named("v").label(app="web").guard(100).on("a"),
            high.named("p"),
            high.named("q").priority(50),
            budget("app", app="web", allowed=0),
        ),
        {scheduled(100): 1},
    ),
    Row(
        "a lower-priority pod uses capacity freed by the pod that reaches the guard",
        cluster(
            node("a", cpu="2"),
            low.named("v").req(cpu="2").label(app="web").guard(100).on("a"),
            high.named("p"),
            high.named("q").priority(50),
            budget("app", app="web", allowed=0),
        ),
        {scheduled(100): 1, violations(100): 1, evicted(100, 0): 1, scheduled(50): 1},
    ),
    Row(
        "a pod that reaches the guard but fits anyway allows no violation for a gang",
        cluster(
            node("a", cpu="3").label(rack="r"),
            node("b", cpu="2").label(rack="r"),
            low.named("v").req(cpu="2").label(app="web").guard(100).on("a"),
            high.named("m").priority(50).req(cpu="2").member("g").times(2),
            high.named("agent").nodes("hostname", "In", "a"),
            group("g", "rack", gang=2),
            budget("app", app="web", allowed=0),
        ),
        {scheduled(100): 1},
    ),
    Row(
        "a guarded victim counts at the lowest priority that reaches its guard",
        cluster(
            node("a", cpu="2"),
            low.named("v").label(app="web").guard(50).on("a"),
            low.named("w").label(app="web").guard(50).on("a"),
            high.named("p").priority(100),
            high.named("q").priority(50),
            high.named("r").priority(20),
            budget("app", app="web", allowed=0),
        ),
        # both violations count at 50, where q needs them; r is below the guard
        {scheduled(100): 1, scheduled(50): 1, violations(50): 2, evicted(50, 0): 2},
    ),
    Row(
        "a guarded victim within its budget counts at the lower priority",
        cluster(
            node("a", cpu="2"),
            low.named("v").label(app="web").guard(100).on("a"),
            high.named("p"),
            high.named("q").priority(50),
            budget("app", app="web", allowed=1),
        ),
        {scheduled(100): 1, scheduled(50): 1, evicted(50, 0): 1},
    ),
    Row(
        "the unguarded victim is the violation, since it counts at the lower priority",
        cluster(
            node("a", cpu="3"),
            low.named("v").label(app="web").guard(100).on("a"),
            low.named("w").label(app="web").on("a"),
            high.named("p"),
            high.named("q").priority(50).req(cpu="2"),
            budget("app", app="web", allowed=1),
        ),
        # v would count at 100; w counts at 50
        {scheduled(100): 1, scheduled(50): 1, violations(50): 1, evicted(50, 0): 2},
    ),
    Row(
        "a guarded pod stays if one of its two budgets is exhausted",
        cluster(
            node("a", cpu="1"),
            low.named("v").label(app="web", tier="front").guard(100).on("a"),
            high.priority(50),
            budget("app", app="web", allowed=1),
            budget("tier", tier="front", allowed=0),
        ),
        {},
    ),
    Row(
        "a pod that reaches the guard but never preempts allows no violation",
        cluster(
            node("a", cpu="2"),
            low.named("v").label(app="web").guard(100).on("a"),
            high.named("p").never(),
            high.named("q").priority(50),
            budget("app", app="web", allowed=0),
        ),
        # p takes the free half, v stays, and q remains pending
        {scheduled(100): 1},
    ),
    Row(
        "the preemptor chooses the node with the unguarded victim",
        cluster(
            node("a", cpu="1"),
            node("b", cpu="1"),
            low.named("v").label(app="web").guard(100).on("a"),
            low.named("w").label(app="db").on("b"),
            high.priority(50),
            budget("web", app="web", allowed=0),
            budget("db", app="db", allowed=0),
        ),
        # one violation on b, as in the proposal's example
        {scheduled(50): 1, violations(50): 1, evicted(50, 0): 1},
    ),
]


@both_engines
@pytest.mark.parametrize("row", ROWS, ids=Row.title)
def test_guard_round_has_expected_optimum(row, engine):
    """Both the exhaustive search and the solver reach the row's values."""
    assert engine(without_default_limits(row.snapshot)) == row.tiers
