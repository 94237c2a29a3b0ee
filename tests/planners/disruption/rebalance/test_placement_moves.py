"""Turning a placement of local search into moves."""

from support.builders.lifecycle import MEMBER, cluster, gang, replicas
from support.builders.what_if import node, pod, workload

from kubestow.encoders.build import build_problem
from kubestow.planners.disruption.rebalance.decoding import outcome_of, passes_replay
from kubestow.planners.disruption.rebalance.placement import Placement
from kubestow.planners.disruption.rebalance.placement_moves import moves_towards
from kubestow.planners.disruption.rebalance.round import MoveRequest, move_round
from kubestow.solver.deadline import NEVER
from kubestow.solver.kernel.search import run_task


def test_gang_that_fails_in_first_pass_keeps_its_planned_nodes():
    snapshot = cluster(
        *(node(name, cpu="4") for name in "abcde"),
        gang(2),
        *replicas("ab", cpu="3", template=MEMBER),
        workload("ReplicaSet", "other", "2", (), replicas=1),
        pod("other", "d", "ReplicaSet/other", "2"),
    )
    round_ = move_round(snapshot, MoveRequest(goal="free-nodes"))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    placement = Placement(problem, run_task, seed=0)
    # The gang is tried first, but its second member fits on d only after the other pod has left.
    planned = {}
    for name, target in {"web-0": "c", "web-1": "d", "other": "e"}.items():
        replacement = round_.mobility.replacement_by_pod[round_.cluster.pod_index[f"shop/{name}"]]
        planned[replacement] = round_.cluster.node_index[target]
    nodes = placement.node.copy()
    nodes[[placement.position[replacement] for replacement in planned]] = list(planned.values())
    placement.assign(nodes)

    moves = moves_towards(placement, NEVER)

    assert passes_replay(problem, moves)
    outcome, _ = outcome_of(problem, moves)
    assert outcome.placed == planned
