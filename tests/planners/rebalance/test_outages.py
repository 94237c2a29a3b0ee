"""Plans of moves stop as few workloads as their goal allows, however many moves that takes."""

import pytest
from support.builders.core import cluster, node, pod

import kubestow as ks
from kubestow.planners.check.moves import check_moves


def replica(workload, number, host):
    return pod(f"{workload}-{number}").owned(f"ReplicaSet/{workload}").req(cpu="1").on(host)


def pairs_of_nodes(n_pairs):
    """In each pair, one node runs an only replica, and the other two replicas of web. One can be freed."""
    objects = [node("fixed", cpu="1"), replica("web", "fixed", "fixed").volume(emptyDir={})]
    for k in range(n_pairs):
        objects += [node(f"a{k}", cpu="3"), node(f"b{k}", cpu="3"), replica(f"db{k}", 0, f"a{k}")]
        objects += [replica("web", 2 * k + each, f"b{k}") for each in (0, 1)]
    return cluster(*objects)


@pytest.mark.parametrize("n_pairs", [1, pytest.param(150, marks=pytest.mark.slow)])
@pytest.mark.parametrize("goal", ["free-nodes", "pack"])
def test_more_moves_are_preferred_to_an_outage(goal, n_pairs):
    snapshot = pairs_of_nodes(n_pairs)
    answer = ks.rebalance(snapshot, goal, workers=1).answer
    assert [(t.name, t.value) for t in answer.optimal.tiers[1:]] == [("outages", 0), ("moves", 2 * n_pairs)]
    assert answer.execution.outages == ()
    assert all(holds is not False for _, holds, _ in check_moves(snapshot, answer))


def test_consolidation_prefers_more_moves_to_an_outage():
    snapshot = pairs_of_nodes(1)
    answer = ks.consolidate(snapshot, workers=1).answer
    assert [move.source for move in answer.optimal.moves] == ["b0", "b0"]
    assert answer.status == "OPTIMAL"
    assert all(holds is not False for _, holds, _ in check_moves(snapshot, answer))


def test_outage_that_the_goal_requires_is_counted_and_certified():
    tiers = ks.rebalance(pairs_of_nodes(1), "free-nodes", max_moves=1, workers=1).answer.optimal.tiers
    assert (tiers[1].name, tiers[1].value, tiers[1].proof) == ("outages", 1, "certified")
