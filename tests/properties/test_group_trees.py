"""The promises with trees of pod groups in the mix."""

import pytest
from hypothesis import given, settings
from support.assertions.plans import HURRIED, check_optimal, solve_and_replay, told
from support.builders.core import cluster, composite, group, node, pod
from support.generators.group_trees import small_trees, tiny_tree_rounds, tiny_trees
from support.oracle.exhaustive import best_plan
from support.sweeps import few_or_all

from kubestow.framework.build import build_cluster

# In these the affinity of pods leaves so many solutions without an order that no limit of a test is enough.
ENDLESS = {15, 29, 125}


FIRST = few_or_all(30, 60)


@pytest.mark.parametrize("seed", sorted({*range(FIRST), *range(100, 100 + FIRST)} - ENDLESS))
def test_the_plan_equals_the_exhaustive_search(seed):
    """Equal in every tier, all proven; or greedy's inadmissible outcome is better, and is said to be so."""
    check_optimal(tiny_trees(seed))


@pytest.mark.slow
@settings(max_examples=few_or_all(8, 15))
@given(snapshot=tiny_tree_rounds)
def test_no_round_that_hypothesis_finds_is_solved_worse(snapshot):
    check_optimal(snapshot)


@pytest.mark.parametrize("seed", range(few_or_all(20, 40)))
def test_the_plan_is_never_worse_than_greedys(seed):
    """Lexicographically at least as good, and both plans pass their replay; at any time limit."""
    snapshot = small_trees(seed)
    optimal, greedy = solve_and_replay(snapshot, HURRIED)
    assert optimal.vector() <= greedy.vector(), told(snapshot, f"greedy has {greedy.vector()}", plan=optimal)


@pytest.mark.parametrize("seed", range(1000, few_or_all(1008, 1015)))
def test_pods_of_one_class_are_alike(seed):
    """The exhaustive search finds the same, whether it takes equal pods as equal or tries every one."""
    snapshot = tiny_trees(seed)
    by_class, one_by_one = (best_plan(build_cluster(snapshot), by_class=choice) for choice in (True, False))
    assert by_class.tiers == one_by_one.tiers, told(snapshot, "pods of one class differ")


def racks(**cpu):
    """One node for each rack; the block is its first letter."""
    return [node(name, cpu=str(n)).label(rack=name, block=name[0]) for name, n in cpu.items()]


def leaf(name, count, *keys, least=None, parent="root", cpu="1"):
    metadata = group(name, *keys, gang=least or count, parent=parent)
    return [metadata, pod(name).req(cpu=cpu).priority(10).member(name).times(count)]


def victim(name, cpu, on):
    return pod(name).req(cpu=str(cpu)).priority(0).on(on)


# name -> (objects, pods placed, evictions)
ROUNDS = {
    "a child takes no more than leaves room for its sibling": (
        (racks(a1=5), composite("root", gang=2), leaf("p", 4, least=2), leaf("q", 2)),
        5,
        0,
    ),
    "what does not fit into one block as a whole is left out as a whole": (
        (racks(a1=3, b1=3), composite("root", "block", gang=2), leaf("p", 2), leaf("q", 2)),
        0,
        0,
    ),
    "unless the tree may do without one child": (
        (racks(a1=3, b1=3), composite("root", "block", gang=1), leaf("p", 2), leaf("q", 3)),
        3,
        0,
    ),
    "greedy evicts a running member of a sibling to be elsewhere, where nobody takes its place": (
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
    "a parent may want a smaller domain than its child": (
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
    "of equal groups each has a rack to itself": (
        (
            racks(a1=2, a2=2, b1=2),
            composite("root", gang=3),
            *(leaf(name, 2, "rack") for name in ("p", "q", "r")),
        ),
        6,
        0,
    ),
    "of equal groups with different parents one is left out": (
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
    "a level between that needs two of three": (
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
def test_small_rounds(name):
    objects, placed, evictions = ROUNDS[name]
    snapshot = cluster(*objects, release="1.37")
    optimal, _ = check_optimal(snapshot) or solve_and_replay(snapshot)
    assert (len(optimal.placed()), len(optimal.evictions)) == (placed, evictions)
