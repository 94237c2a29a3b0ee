"""Ordering moves whose targets are given."""

import pytest
from support.builders.core import budget, node, pod
from support.builders.movable_pods import move_cluster_of, targets
from support.runners.moves import format_moves

from kubestow.framework.state.state import State
from kubestow.outcomes.depth_first import Verdict
from kubestow.planners.moves.replay import replay_changes
from kubestow.planners.moves.sequence import sequence

V = pod("v").label(app="web").owned().req(cpu="2").on("a")
W = V.named("w")
DB = pod("x").label(app="db").owned().anti("zone").on("a")
ZONES = (node("a", zone="1"), node("b", zone="2"), node("c", zone="3"))
X = pod("x").label(app="db").owned().anti("zone").on("a")
Y = X.named("y").on("b")


def find_order(move_cluster, effort=2_000, **target_nodes):
    ordering = sequence(
        move_cluster,
        State.initial(move_cluster.cluster),
        targets(move_cluster, **target_nodes),
        effort=effort,
    )
    if ordering.moves:
        run = replay_changes(move_cluster, ordering.moves)
        assert not run.fault
        for i, target in targets(move_cluster, **target_nodes).items():
            assert run.end.node_of[move_cluster.replacement_of(i)] == target
    return ordering


def format_order(move_cluster, ordering):
    return ", ".join(format_moves(move_cluster.cluster, ordering.moves)) or None


@pytest.mark.parametrize(
    "allowed, order",
    [
        pytest.param(
            2,
            "mark v, leave v, mark w, leave w, bind v-moved b, bind w-moved b",
            id="one batch if the budget allows all",
        ),
        pytest.param(
            1,
            "mark v, leave v, bind v-moved b, mark w, leave w, bind w-moved b",
            id="one at a time if the budget allows one",
        ),
        pytest.param(0, None, id="proven impossible if the budget allows none"),
    ],
)
def test_batch_size_follows_pdb(allowed, order):
    move_cluster = move_cluster_of(node("a"), node("b"), V, W, budget("web", allowed=allowed, app="web"))
    ordering = find_order(move_cluster, v="b", w="b")
    assert format_order(move_cluster, ordering) == order
    assert (ordering.verdict is Verdict.NONE_EXISTS) == (order is None)


def test_pod_that_frees_target_moves_first():
    move_cluster = move_cluster_of(*ZONES, X, Y, budget("db", allowed=1, app="db"))
    ordering = find_order(move_cluster, x="b", y="c")
    assert (
        format_order(move_cluster, ordering)
        == "mark y, leave y, bind y-moved c, mark x, leave x, bind x-moved b"
    )


def test_swapping_pods_leave_together():
    move_cluster = move_cluster_of(*ZONES, X, Y, budget("db", allowed=2, app="db"))
    ordering = find_order(move_cluster, x="b", y="a")
    assert (
        format_order(move_cluster, ordering)
        == "mark x, leave x, mark y, leave y, bind x-moved b, bind y-moved a"
    )


def test_swap_is_impossible_one_pod_at_a_time():
    move_cluster = move_cluster_of(*ZONES, X, Y, budget("db", allowed=1, app="db"))
    assert find_order(move_cluster, x="b", y="a").verdict is Verdict.NONE_EXISTS


def test_search_at_effort_limit_proves_nothing():
    move_cluster = move_cluster_of(*ZONES, X, Y, budget("db", allowed=1, app="db"))
    ordering = find_order(move_cluster, x="b", y="a", effort=1)
    assert ordering.verdict is Verdict.LIMIT_REACHED


def test_pod_moves_before_its_affinity_target_leaves():
    """A pod with affinity to another pod moves before that pod leaves the zone."""
    affinity_target = pod("f").label(app="friend").owned().on("a")
    dependent = pod("g").owned().affinity("zone", {"app": "friend"}).req(cpu="1").on("c")
    move_cluster = move_cluster_of(
        node("a", zone="1"), node("b", zone="1"), node("c", zone="1"), node("d"), affinity_target, dependent
    )
    ordering = find_order(move_cluster, f="d", g="b")
    assert (
        format_order(move_cluster, ordering)
        == "mark g, leave g, bind g-moved b, mark f, leave f, bind f-moved d"
    )
