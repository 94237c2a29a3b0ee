"""Emptying a set of nodes together."""

from support.builders import cluster, node, pod

from kubestow.encoders.build import build_problem
from kubestow.planners.disruption.rebalance.decoding import outcome_of, replays
from kubestow.planners.disruption.rebalance.round import MoveWishes, move_round
from kubestow.planners.disruption.rebalance.starts import largest_first
from kubestow.solver.deadline import NEVER


def pods_after(loads, emptied):
    nodes = [node(f"n{n}") for n in range(len(loads))]
    pods = [
        pod(f"p{n}-{k}").owned().req(cpu=cpu).on(f"n{n}")
        for n, load in enumerate(loads)
        for k, cpu in enumerate(load)
    ]
    round_ = move_round(cluster(*nodes, *pods), MoveWishes(goal="free-nodes"))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    moves = largest_first(problem, emptied, NEVER)
    assert replays(problem, moves)
    return outcome_of(problem, moves)[1].pod_count.tolist()


def test_small_pods_do_not_take_the_place_of_a_large_one():
    assert pods_after(["11", "3", "1", "2"], [0, 1]) == [0, 0, 2, 3]


def test_a_node_that_cannot_be_emptied_takes_other_pods():
    assert pods_after(["3", "1", "4"], [0, 1]) == [2, 0, 1]
