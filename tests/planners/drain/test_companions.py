"""A drain is impossible only if moving its gangs' members on other nodes cannot help."""

import pytest
from support.builders.what_if import cluster, meta, node, pod
from support.runners.drains import drain

from kubestow.planners.check.moves import check_drain
from kubestow.planners.drain import companions
from kubestow.planners.moves.task import DrainOptions
from kubestow.solver.options import SolveOptions


def gang(name, key=None):
    spec = {"schedulingPolicy": {"gang": {"minCount": 2}}}
    spec |= {"schedulingConstraints": {"topology": [{"key": key}]}} if key else {}
    return {
        "apiVersion": "scheduling.k8s.io/v1alpha2",
        "kind": "PodGroup",
        "metadata": meta(name),
        "spec": spec,
    }


def member(name, cpu, on):
    return pod(name, on, f"ReplicaSet/{name[0]}", cpu, schedulingGroup={"podGroupName": name[0]})


def drained(*objects):
    snapshot = cluster(*objects)
    answer = drain(snapshot, ["old"], DrainOptions(), SolveOptions(workers=1))
    assert all(finding.holds is not False for finding in check_drain(snapshot, answer))
    moves = {
        move.pod: move.target for stage in answer.stages for batch in stage.batches for move in batch.moves
    }
    return answer, moves


MAKES_WAY = (node("old"), node("x"), gang("a"), member("a1", "4", "old"), member("a2", "2", "x"))


def test_member_on_another_node_makes_way():
    answer, moves = drained(*MAKES_WAY, node("y", cpu="2"))
    assert (answer.verdict, moves) == ("possible", {"shop/a1": "x", "shop/a2": "y"})


@pytest.mark.parametrize("spare", [["1"], ["1", "1"]], ids=["total capacity", "every order"])
def test_drain_stays_impossible_if_the_member_cannot_make_way(spare):
    answer, _ = drained(*MAKES_WAY, *(node(f"y{k}", cpu=cpu) for k, cpu in enumerate(spare)))
    assert answer.verdict == "impossible"


def test_drain_is_undecided_if_the_members_are_too_many_to_search(monkeypatch):
    monkeypatch.setattr(companions, "_MAX_EXHAUSTIVE_COMPANIONS", 0)
    answer, _ = drained(*MAKES_WAY, node("y0", cpu="1"), node("y1", cpu="1"))
    assert (answer.verdict, answer.obstacles) == ("undecided", ())


@pytest.mark.slow
def test_two_gangs_move_whole_and_a_third_leaves_its_member_in_place():
    objects = [node("old", "r1", "12"), node("x", "r1", "12"), node("y", "r2", "8"), node("z", "r2", "8")]
    zone = "topology.kubernetes.io/zone"
    for name, key, leaving, other in (("a", zone, "4", "1"), ("b", zone, "4", "1"), ("c", None, "2", "10")):
        objects += [gang(name, key), member(f"{name}1", leaving, "old"), member(f"{name}2", other, "x")]
    answer, moves = drained(*objects)
    assert answer.verdict == "possible"
    assert sorted(moves) == ["shop/a1", "shop/a2", "shop/b1", "shop/b2", "shop/c1"]
    assert not any("c2" in text for text in answer.assumptions)
