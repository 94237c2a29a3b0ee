"""The goal `skew`, which moves pods to minimise the total excess over their spread constraints' maxSkew."""

from random import Random
from typing import NamedTuple

import pytest
from support.builders.core import cluster, node, pod
from support.oracle.exhaustive_moves import best_moves
from support.sweeps import few_or_all

from kubestow.encoders.build import build_problem
from kubestow.framework.state.moves import Bind
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.decoding import passes_replay
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.planners.rebalance.skew_repair import Descent, SkewBounds
from kubestow.runtime.deadline import NEVER
from kubestow.solver.options import SolveOptions

OPTIONS = SolveOptions(time_limit=60, workers=1)


def replicas(app, node_names, *keys, **rule):
    """Return a replica on each named node ("aab": two on a, one on b), spread over the topology `keys`."""
    template = pod(app).label(app=app).owned().req(cpu="1")
    for key in keys:
        template = template.spread(key, select={"app": app}, **rule)
    return [template.named(f"{app}-{k}").on(node_name) for k, node_name in enumerate(node_names)]


class Repair(NamedTuple):
    """The excess skew that the baseline heuristic leaves, and the excess and moves of the optimal plan."""

    heuristic_skew: int
    skew: int
    moves: int


def repaired(*objects, **request_options):
    answer = rebalance(cluster(*objects), MoveRequest(goal="skew", **request_options), OPTIONS)
    assert answer.optimal.proven
    skew, moves = answer.optimal.tiers
    return Repair(answer.heuristic.tiers[0].value, skew.value, moves.value)


ZONES = [node(zone, zone=zone, cpu="8") for zone in "abc"]


@pytest.mark.parametrize(
    "max_moves, expected",
    [(None, Repair(heuristic_skew=4, skew=0, moves=2)), (1, Repair(heuristic_skew=4, skew=1, moves=1))],
)
def test_replicas_return_to_a_zone_after_its_outage(max_moves, expected):
    assert repaired(*ZONES, *replicas("web", "aaabbb", "zone"), max_moves=max_moves) == expected


def test_another_pod_makes_way_in_a_full_zone():
    nodes = [*ZONES[:1], node("b", zone="b", cpu="1")]
    assert repaired(*nodes, *replicas("web", "aa", "zone"), *replicas("other", "b")) == Repair(
        heuristic_skew=1, skew=0, moves=2
    )


def test_one_move_serves_zone_and_node_constraints():
    nodes = [node(name, zone=name[0], cpu="8") for name in ("a1", "a2", "b1", "b2")]
    assert repaired(*nodes, *replicas("web", ["a1", "a1", "a2", "b1"], "zone", "hostname")) == Repair(
        heuristic_skew=2, skew=0, moves=1
    )


@pytest.mark.parametrize("key", ["zone", "hostname"])
@pytest.mark.parametrize(
    "repelled_app, max_moves, expected",
    [
        pytest.param("nobody", None, ["cache", "web"], id="cache moves first"),
        pytest.param("nobody", 1, [], id="the limit allows no pair"),
        pytest.param("web", None, [], id="cache's move is undone if web cannot follow"),
    ],
)
def test_descent_moves_a_pod_after_the_pod_that_its_affinity_needs(key, repelled_app, max_moves, expected):
    """A web pod should move to b, but needs a cache pod there. A pod on b may repel it."""
    web = [each.affinity(key, {"app": "cache"}) for each in replicas("web", "aa", "zone")]
    guard = pod("guard").anti("hostname", {"app": repelled_app}).on("b")
    snapshot = cluster(*ZONES[:2], *web, *replicas("cache", "aa"), guard)
    round_ = move_round(snapshot, MoveRequest(goal="skew", max_moves=max_moves))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    moves = Descent(problem).run(NEVER)
    assert passes_replay(problem, moves)
    bound = [round_.cluster.pods[step.pod] for step in moves if isinstance(step, Bind)]
    assert [info.labels["app"] for info in bound] == expected


@pytest.mark.slow
def test_a_large_cluster_is_repaired_and_proven_by_counting():
    nodes = [node(f"{zone}{k}", zone=zone, cpu="32") for zone in "abc" for k in range(20)]
    node_names = [[f"{zone}{(app + k) % 20}" for zone in "ab" for k in range(3)] for app in range(60)]
    pods = [each for app in range(60) for each in replicas(f"app{app}", node_names[app], "zone", "hostname")]
    answer = rebalance(cluster(*nodes, *pods), MoveRequest(goal="skew"), OPTIONS)
    # Each of the 60 apps has 3 + 3 + 0 replicas in the zones, and needs 2 moves to reach 2 + 2 + 2.
    assert [(tier.value, tier.proven) for tier in answer.optimal.tiers] == [(0, True), (120, True)]
    assert {method.name for method in answer.stats.methods} <= {"skew repair", "second opinion"}


@pytest.mark.parametrize("seed", range(few_or_all(25, 400)))
def test_plan_and_bounds_agree_with_the_exhaustive_search(seed):
    random = Random(seed)
    zones = random.choice(["aab", "abc", "abb"])
    nodes = [node(f"n{n}", zone=zone, cpu=random.choice("145")) for n, zone in enumerate(zones)]
    pods = []
    for app, count in zip("xy", random.choice([(4, 0), (3, 1), (2, 2)]), strict=True):
        keys = random.choice([["zone"], ["hostname"], ["zone", "hostname"], []])
        node_names = [f"n{random.choice('0001')}" for _ in range(count)]
        pods += replicas(app, node_names, *keys, min_domains=random.choice([None, None, 3]))
    if random.random() < 0.4:
        pods.append(pod("bare").label(app="x").on(f"n{random.randrange(3)}"))
    snapshot, request = (
        cluster(*nodes, *pods),
        MoveRequest(goal="skew", max_moves=random.choice([None, None, 1])),
    )
    round_ = move_round(snapshot, request)
    skew, moves = best_moves(
        round_.cluster, round_.mobility.replacement_by_pod, "skew", most=request.max_moves
    ).costs
    repair = repaired(*nodes, *pods, max_moves=request.max_moves)
    assert (repair.skew, repair.moves) == (skew, moves)
    bounds = SkewBounds(build_problem(round_.cluster, mobility=round_.mobility))
    assert bounds.min_total_excess <= skew
    assert bounds.min_moves(skew) <= moves
