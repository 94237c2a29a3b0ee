"""Optimal plans of hand-written rounds with volumes."""

import pytest
from support.assertions.plans import check_optimal
from support.builders.core import cluster, node, pod
from support.builders.storage import WAIT, attachment, bound, claim, csi_node, volume

ROUNDS = {
    "the small claim leaves the large volume to the large one": (
        [
            node("a"),
            node("b"),
            WAIT,
            volume("large", 10, on="a"),
            volume("small", 2, on="b"),
            claim("x", 1),
            claim("y", 5),
            pod("p").claim("x").created(2),
            pod("q").claim("y").created(1),
        ],
        2,
    ),
    "the binding order decides which volume remains": (
        [
            node("a"),
            WAIT,
            volume("v", 1, modes=("ReadWriteOnce", "ReadWriteMany"), labels={"media": "ssd"}),
            volume("w", 2, modes=("ReadWriteMany",)),
            claim("x", modes=("ReadWriteMany",)),
            claim("y", select={"media": "ssd"}),
            pod("p").claim("x").priority(10),
            pod("q").claim("y"),
        ],
        2,
    ),
    "three claims that fit only two volumes cannot all be bound": (
        [
            node("a"),
            WAIT,
            volume("v", 1, labels={"media": "ssd"}),
            volume("w", 2, labels={"media": "ssd"}),
            volume("u", 3),
            claim("x", 1),
            claim("y", 1, select={"media": "ssd"}),
            claim("z", 2, select={"media": "ssd"}),
            pod("p").claim("x", "y"),
            pod("q").claim("z"),
        ],
        1,
    ),
    "an already attached volume counts twice against the limit unless its pod binds first": (
        [
            node("a"),
            csi_node("a", volumes=2),
            bound("x"),
            bound("y"),
            attachment("a", "x"),
            pod("p").claim("y").priority(10),
            pod("q").claim("x"),
        ],
        2,
    ),
    "an exclusive claim is freed on one node and used on another": (
        [
            node("a", cpu="1"),
            node("b", cpu="1"),
            bound("x", modes=("ReadWriteOncePod",)),
            pod("v").claim("x").req(cpu="1").priority(-10).on("a"),
            pod("p").claim("x").req(cpu="1").priority(5).select(hostname="b"),
            pod("q").req(cpu="1").priority(10).select(hostname="a"),
        ],
        2,
    ),
}


@pytest.mark.parametrize("name", ROUNDS)
def test_volume_round_has_expected_optimum(name):
    objects, placed = ROUNDS[name]
    plan, _ = check_optimal(cluster(objects, name=name))
    assert len(plan.placed()) == placed
