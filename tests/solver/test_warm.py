"""Warm starts from the previous round."""

from dataclasses import replace

from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod

from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import Bind
from kubestow.solver.api import solve_round
from kubestow.solver.warm import start_from

NODES = (node("n-1", cpu="4"), node("n-2", cpu="4"))
RUNNING = pod("runs").req(cpu="1").on("n-1").started(5)
BIG, SMALL = pod("big").req(cpu="4").priority(5), pod("small").req(cpu="2").priority(5)
PENDING = (BIG, SMALL, pod("other").req(cpu="3").priority(5))
ROUND = cluster(*NODES, RUNNING, *PENDING)


def changed(pods):
    """Return the round with some pods replaced."""
    new = {item.name: item for item in (each.build() for each in pods)}
    return replace(ROUND, pods=tuple(new.get(each.name, each) for each in ROUND.pods))


def test_warm_round_proves_the_same_tiers():
    first = solve_round(ROUND, OPTIONS)
    assert solve_round(ROUND, OPTIONS, after=first).plan.tiers == first.plan.tiers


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
