"""Optimal plans of hand-written rounds with trees of pod groups."""

import pytest
from support.assertions.plans import check_optimal
from support.builders.core import cluster, composite, group, node, pod


def racks(**cpu):
    """Return one node per rack; the first letter of its name is its block."""
    return [node(name, cpu=str(n)).label(rack=name, block=name[0]) for name, n in cpu.items()]


def leaf(name, count, *keys, min_count=None, parent="root", cpu="1"):
    pod_group = group(name, *keys, gang=min_count or count, parent=parent)
    return [pod_group, pod(name).req(cpu=cpu).priority(10).member(name).times(count)]


def victim(name, cpu, on):
    return pod(name).req(cpu=str(cpu)).priority(0).on(on)


# name -> (objects, pods placed, evictions)
ROUNDS = {
    "a child places only as many pods as leave capacity for its sibling": (
        (racks(a1=5), composite("root", gang=2), leaf("p", 4, min_count=2), leaf("q", 2)),
        5,
        0,
    ),
    "a tree that fits no single block stays pending entirely": (
        (racks(a1=3, b1=3), composite("root", "block", gang=2), leaf("p", 2), leaf("q", 2)),
        0,
        0,
    ),
    "a tree that needs one child places the larger one": (
        (racks(a1=3, b1=3), composite("root", "block", gang=1), leaf("p", 2), leaf("q", 3)),
        3,
        0,
    ),
    "a running member is evicted so that the tree can use another block": (
        (
            racks(a1=2, b1=4),
            composite("root", "block", gang=2),
            leaf("p", 2),
            leaf("q", 2),
            victim("old", 1, "a1").member("p"),
        ),
        4,
        1,
    ),
    "a parent may require a smaller domain than its children": (
        (
            racks(a1=4, a2=4),
            composite("root", gang=2),
            composite("tight", "rack", gang=2, parent="root"),
            leaf("p", 2, "block", parent="tight"),
            leaf("q", 2, "block", parent="tight"),
            leaf("r", 4, "block"),
        ),
        8,
        0,
    ),
    "equivalent groups each get their own rack": (
        (
            racks(a1=2, a2=2, b1=2),
            composite("root", gang=3),
            *(leaf(name, 2, "rack") for name in ("p", "q", "r")),
        ),
        6,
        0,
    ),
    "one of three equivalent groups with different parents stays pending": (
        (
            racks(a1=1, a2=1, b1=1),
            composite("root", "block", gang=1),
            composite("one", gang=1, parent="root"),
            composite("two", gang=1, parent="root"),
            *(
                leaf(name, 1, "rack", parent=parent)
                for name, parent in {"p": "one", "q": "two", "r": "two"}.items()
            ),
        ),
        2,
        0,
    ),
    "a tree evicts no more than it needs": (
        (
            racks(a1=4),
            composite("root", gang=2),
            leaf("p", 2),
            leaf("q", 1),
            victim("v", 1, "a1"),
            victim("w", 1, "a1"),
        ),
        3,
        1,
    ),
    "an intermediate group needs two of its three children": (
        (
            racks(a1=2, a2=2),
            composite("root", gang=1),
            composite("middle", "block", gang=2, parent="root"),
            leaf("p", 2, "rack", parent="middle"),
            leaf("q", 2, "rack", parent="middle"),
            leaf("r", 2, "rack", parent="middle"),
        ),
        4,
        0,
    ),
}


@pytest.mark.parametrize("name", ROUNDS)
def test_tree_round_has_expected_optimum(name):
    objects, placed, evictions = ROUNDS[name]
    snapshot = cluster(*objects, release="1.37")
    optimal, _ = check_optimal(snapshot)
    assert (len(optimal.placed()), len(optimal.evictions)) == (placed, evictions)
