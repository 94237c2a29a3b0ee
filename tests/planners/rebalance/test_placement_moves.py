"""Turning a placement of local search into moves."""

from collections import Counter

import pytest
from support.builders.lifecycle import MEMBER, cluster, gang, replicas
from support.builders.what_if import budget, node, pod, workload

from kubestow.encoders.build import build_problem
from kubestow.outcomes.moves.allowances import Allowances
from kubestow.planners.rebalance.assignment import Relocations
from kubestow.planners.rebalance.decoding import batches, outcome_of, passes_replay
from kubestow.planners.rebalance.order import closest_moves
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.runtime.deadline import NEVER


@pytest.mark.parametrize(
    "planned, reached",
    [
        pytest.param("cde", "cde", id="a gang waits until another pod has left its target"),
        pytest.param("cce", "--e", id="a gang that does not fit stays, and the other pod moves"),
    ],
)
def test_moves_come_as_close_to_placement_as_the_rules_allow(planned, reached):
    snapshot = cluster(
        *(node(name, cpu="4") for name in "abcde"),
        gang(2),
        *replicas("ab", cpu="3", template=MEMBER),
        workload("ReplicaSet", "other", "2", (), replicas=1),
        pod("other", "d", "ReplicaSet/other", "2"),
    )
    round_ = move_round(snapshot, MoveRequest(goal="free-nodes"))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    victims = tuple(round_.cluster.pod_index[f"shop/{name}"] for name in ("web-0", "web-1", "other"))
    replacements = [round_.mobility.replacement_by_pod[i] for i in victims]
    class_of = {i: cls.index for cls in problem.classes for i in cls.pods}
    places = Counter(
        (class_of[i], round_.cluster.node_index[name]) for i, name in zip(replacements, planned, strict=True)
    )

    moves = closest_moves(problem, Relocations(victims, places), NEVER)

    assert passes_replay(problem, moves)
    _, end = outcome_of(problem, moves)
    assert "".join("abcde-"[n] for n in end.node_of[replacements]) == reached


def test_first_order_keeps_a_ready_replica_if_it_can():
    round_ = move_round(
        cluster(*(node(name, cpu="4") for name in "abc"), *replicas("ab")), MoveRequest(goal="pack")
    )
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    moves = closest_moves(problem, Relocations(tuple(round_.mobility.replacement_by_pod), {(0, 2): 2}), NEVER)
    assert len(moves) == 6
    assert not round_.mobility.rules.allowances.replicas.outages(moves)


def test_order_does_not_ask_an_exhausted_budget_about_each_replica(monkeypatch):
    calls, may_evict = [], Allowances.may_evict
    monkeypatch.setattr(Allowances, "may_evict", lambda *args: calls.append(1) or may_evict(*args))
    snapshot = cluster(
        node("a", cpu="30"), node("b", cpu="30"), budget(maxUnavailable=1), *replicas("a" * 30)
    )
    round_ = move_round(snapshot, MoveRequest(goal="pack"))
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    calls.clear()
    moves = closest_moves(
        problem, Relocations(tuple(round_.mobility.replacement_by_pod), {(0, 1): 30}), NEVER
    )
    assert (batches(moves), len(moves)) == (30, 90)
    assert len(calls) <= 2 * 30
