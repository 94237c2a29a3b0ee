"""Pending pods that could help to place a pod, and the plans that place it."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, group, node, pod
from support.builders.storage import claim as volume_claim
from support.generators.why import OPTIONS

from kubestow.diagnosis.why.placeable import placeable
from kubestow.diagnosis.why.pod_dependencies import enabling_pods
from kubestow.framework.build import build_cluster
from kubestow.outcomes.replay import inadmissible, replay_moves

P = pod("p").req(cpu="2").priority(10)
Q = pod("q").req(cpu="1").priority(10)
N = node("n", cpu="2", zone="z")
HELD = pod("v").req(cpu="2").on("n").priority(20)


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param([N, P, Q], set(), id="an unrelated pod"),
        pytest.param(
            [N, P.affinity("zone", {"app": "q"}), Q.label(app="q")], {"q"}, id="its affinity target"
        ),
        pytest.param(
            [
                N,
                P.affinity("zone", {"app": "q"}),
                Q.label(app="q").affinity("zone", {"app": "r"}),
                Q.named("r").label(app="r"),
                Q.named("s"),
            ],
            {"q", "r"},
            id="transitive affinity targets",
        ),
        pytest.param(
            [N, P.label(app="p").spread("zone"), Q.label(app="p"), Q.named("r")],
            {"q"},
            id="pod that its spread constraint counts",
        ),
        pytest.param([N, HELD, P, Q.priority(30)], {"q"}, id="a preemptor of higher priority"),
        pytest.param([N, HELD, P, Q.priority(30).never()], set(), id="preemptor without victims"),
        pytest.param([N, HELD.priority(5), P, Q.priority(30)], set(), id="a victim that it can evict itself"),
        pytest.param(
            [N, HELD.priority(5).anti("zone", {"app": "p"}), P.label(app="p"), Q.priority(30)],
            {"q"},
            id="pod that blocks it from other nodes",
        ),
        pytest.param(
            [N, volume_claim("c"), P.claim("c"), Q.claim("c"), Q.named("r")], {"q"}, id="shared claim"
        ),
        pytest.param(
            [
                N,
                P.affinity("zone", {"app": "q"}),
                group("g", gang=2),
                Q.label(app="q").member("g"),
                Q.named("r").member("g"),
            ],
            {"q", "r"},
            id="whole groups are included",
        ),
    ],
)
def test_enabling_pods_are_those_that_can_affect_placement(objects, expected):
    indexed = build_cluster(cluster(*objects))
    helper_pods = enabling_pods(indexed, [indexed.pod_index["default/p"]])
    assert {indexed.pods[i].pod.name for i in helper_pods} == expected


@pytest.mark.parametrize(
    "objects, placed, evicted",
    [
        pytest.param([N, P], {"p"}, set(), id="free capacity"),
        pytest.param([N, HELD.priority(5), P], {"p"}, {"v"}, id="after an eviction"),
        pytest.param(
            [N, P.affinity("zone", {"app": "q"}).req(cpu="1"), Q.label(app="q")],
            {"p", "q"},
            set(),
            id="with its affinity target",
        ),
        pytest.param(
            [node("n", cpu="3"), HELD.named("w").req(cpu="3"), P, Q.priority(30)],
            {"p", "q"},
            {"w"},
            id="after another pod's preemption",
        ),
    ],
)
def test_plan_places_pod_with_the_pods_that_it_needs(objects, placed, evicted):
    answer = placeable(replace(cluster(*objects), asked=("default/p",)), OPTIONS)
    indexed, plan = answer.cluster, answer.outcome
    assert {indexed.pods[i].pod.name for i in plan.placed} == placed
    assert {indexed.pods[v].pod.name for v in plan.victims} == evicted
    assert not replay_moves(indexed, plan.moves, plan.allocations).error
    assert not list(inadmissible(indexed, plan.moves))


def test_gang_goes_to_domain_with_capacity():
    nodes = [node("a", cpu="2").label(rack="r1"), node("b", cpu="4").label(rack="r2")]
    running = pod("v").req(cpu="3").on("b").priority(1)
    snapshot = cluster(*nodes, running, group("g", "rack", gang=2), P.member("g").times(2))
    answer = placeable(replace(snapshot, asked=("default/p-0",)), OPTIONS)
    indexed, plan = answer.cluster, answer.outcome
    assert {indexed.node_names[n] for n in plan.placed.values()} == {"b"}
    assert [indexed.pods[v].pod.name for v in plan.victims] == ["v"]
