"""The heuristic and the bound of the goal `spread`, which evens out the number of pods on nodes."""

from random import Random

import pytest
from support.builders.core import cluster, node, pod
from support.oracle.exhaustive_moves import best_moves
from support.sweeps import few_or_all

from kubestow.encoders.build import build_problem
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.decoding import passes_replay
from kubestow.planners.rebalance.evenness import min_squared_loads
from kubestow.planners.rebalance.levelling import levelling_moves
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.runtime.deadline import NEVER
from kubestow.solver.options import SolveOptions


@pytest.mark.slow
@pytest.mark.parametrize("max_moves, spread, moves", [(None, 50 * 4**2 + 50, 125), (25, 1350, 25)])
def test_two_pools_are_levelled_and_proven_by_counting(max_moves, spread, moves):
    """Every other node is empty. The rest have 8 pods in zone a, and 2 in zone b."""
    nodes = [node(f"{zone}{k}", zone=zone, cpu="32") for zone in "ab" for k in range(50)]
    pods = [
        pod(f"{zone}-{k}-{j}")
        .owned()
        .req(cpu=f"{100 + 8 * k + j}m")
        .nodes("zone", "In", zone)
        .on(f"{zone}{k}")
        for zone, load in (("a", 8), ("b", 2))
        for k in range(25)
        for j in range(load)
    ]
    request = MoveRequest(goal="spread", max_moves=max_moves)
    answer = rebalance(cluster(*nodes, *pods), request, SolveOptions(time_limit=60, workers=1))
    assert [(tier.value, tier.proven) for tier in answer.optimal.tiers] == [(spread, True), (moves, True)]
    assert {each.name for each in answer.stats.methods} <= {
        "levelling",
        "aggregate relaxation",
        "second opinion",
    }


@pytest.mark.parametrize("seed", range(few_or_all(20, 300)))
def test_levelling_is_valid_and_the_bound_admits_the_optimum(seed):
    random = Random(seed)
    nodes = [node(f"n{n}", zone=zone, cpu=random.choice("145")) for n, zone in enumerate("aabb")]
    template = pod("p").label(app="web").owned().req(cpu="1")
    variants = [template.anti("hostname"), *(template.nodes("zone", "In", zone) for zone in "aab")]
    pods = [random.choice(variants).named(f"p{k}").on(f"n{random.choice('002')}") for k in range(4)]
    round_ = move_round(cluster(*nodes, *pods), MoveRequest(goal="spread"))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    assert passes_replay(problem, levelling_moves(problem, NEVER))
    spread, moves = best_moves(round_.cluster, round_.mobility.replacement_by_pod, "spread").costs
    assert min_squared_loads(problem, moves)[-1] <= spread
