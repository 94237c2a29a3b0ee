"""Warm starts from the previous round, and when its bounds stay valid."""

from dataclasses import replace
from datetime import timedelta

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import budget, cluster, group, node, pod

from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import Bind
from kubestow.solver.api import solve_round
from kubestow.solver.warm import WarmStart, is_restriction, start_from

NODES = (node("n-1", cpu="4"), node("n-2", cpu="4"))
RUNNING = pod("runs").req(cpu="1").on("n-1").started(5)
BIG, SMALL = pod("big").req(cpu="4").priority(5), pod("small").req(cpu="2").priority(5)
PENDING = (BIG, SMALL, pod("other").req(cpu="3").priority(5))
ROUND = cluster(*NODES, RUNNING, *PENDING)
GANG = cluster(*NODES, group("g", gang=2), pod("a").req(cpu="1").member("g"), pod("b").member("g"))


def changed(snapshot=ROUND, *, pods=(), without=(), now=None, **fields):
    """Return a round with some pods replaced or removed, or at a later time."""
    new = {item.name: item for item in (each.build() for each in pods)}
    remaining = tuple(new.get(each.name, each) for each in snapshot.pods if each.name not in without)
    later = snapshot.now + (now or timedelta())
    return replace(snapshot, pods=remaining, now=later, **fields)


HOLDS = [
    pytest.param(ROUND, changed(), id="everything is as it was"),
    pytest.param(ROUND, changed(now=timedelta(hours=1)), id="only time has passed"),
    pytest.param(ROUND, changed(without=["small"]), id="a pod no longer waits"),
    pytest.param(ROUND, changed(pods=[SMALL.unschedulable()]), id="an attempt has left its condition"),
]

DOES_NOT_HOLD = [
    pytest.param(changed(without=["small"]), ROUND, id="an extra pending pod"),
    pytest.param(ROUND, changed(without=["runs"]), id="a running pod has gone"),
    pytest.param(ROUND, changed(pods=[SMALL.on("n-2")]), id="a pod was bound"),
    pytest.param(ROUND, changed(pods=[SMALL.req(cpu="1")]), id="a pod asks for less"),
    pytest.param(ROUND, changed(pods=[RUNNING.terminating()]), id="a running pod terminates"),
    pytest.param(ROUND, changed(nodes=ROUND.nodes[:1]), id="a node has gone"),
    pytest.param(
        ROUND,
        changed(pod_disruption_budgets=(budget("b", app="x", allowed=1).build(),)),
        id="a budget has come",
    ),
    pytest.param(GANG, changed(GANG, without=["a"]), id="a member of a group no longer waits"),
]


@pytest.mark.parametrize("before, now", HOLDS)
def test_bounds_carry_over_to_restricted_round(before, now):
    solved = solve_round(before, OPTIONS)
    bounds = WarmStart.of(solved, build_cluster(now)).bounds
    assert [(b.tier, b.value) for b in bounds] == [(t.name, t.bound) for t in solved.plan.tiers]


@pytest.mark.parametrize("before, now", DOES_NOT_HOLD)
def test_bounds_are_dropped_after_other_changes(before, now):
    assert not is_restriction(build_cluster(now), build_cluster(before))
    assert WarmStart.of(solve_round(before, OPTIONS), build_cluster(now)).bounds == ()


def test_unchanged_round_is_not_searched_again():
    """Two of three pods fit, and the second round reuses that proof."""
    first = solve_round(ROUND, OPTIONS)
    again = solve_round(changed(now=timedelta(seconds=5)), OPTIONS, after=first)
    assert first.plan.stats.variables > again.plan.stats.variables == 0
    assert again.plan.tiers == first.plan.tiers


def test_start_maps_steps_by_name():
    solved = solve_round(ROUND, OPTIONS)
    now = build_cluster(replace(ROUND, nodes=ROUND.nodes[::-1], pods=ROUND.pods[::-1]))
    start = start_from(solved, now)
    named = {now.pods[m.pod].key: now.node_names[m.node] for m in start.moves if isinstance(m, Bind)}
    assert named == solved.plan.placed()


def test_fully_applied_plan_gives_no_start():
    solved = solve_round(ROUND, OPTIONS)
    placed = solved.plan.placed()
    bound = [
        each.on(placed[f"default/{each.build().name}"])
        for each in PENDING
        if f"default/{each.build().name}" in placed
    ]
    assert start_from(solved, build_cluster(changed(pods=bound))) is None
