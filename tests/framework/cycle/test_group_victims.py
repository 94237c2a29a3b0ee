"""Preemption by a single pod in 1.37, when groups must be evicted as a whole."""

import pytest
from support.builders.core import budget, cluster, composite, group, node, pod

from kubestow.solver.api import solve_greedy

A, B, C = (node(name, cpu="2") for name in "abc")
ATOMIC_GROUP = group("g", disruptionMode="PodGroup")
MEMBERS = [pod(f"m{n}").req(cpu="2").label(app="m").member("g").on(n) for n in "ab"]
SMALL_MEMBERS = [pod(f"m{n}").req(cpu="1").member("g").on(n) for n in "ab"]
P = pod("p").req(cpu="2").priority(10)
TREE_MEMBERS = [pod(f"m{n}").req(cpu="2").priority(0).member(f"g{n}").on(n) for n in "ab"]


def tree(top="single", middle="single", leaves="single", **spec):
    """Return two one-member groups under two nested composite groups, with these disruption modes."""
    return [
        composite("top", gang=1, disruptionMode=top, **spec),
        composite("middle", gang=1, parent="top", disruptionMode=middle),
        *(group(f"g{n}", gang=1, parent="middle", disruptionMode=leaves) for n in "ab"),
    ]


def evicted(*objects, release="1.37", gates=""):
    """Return the names of the evicted pods, and whether the plan is admissible."""
    plan = solve_greedy(cluster(*objects, release=release, gates=gates))
    return {item.pod.partition("/")[2] for item in plan.evictions}, plan.stats.admissible


@pytest.mark.parametrize(
    "objects, victims",
    [
        pytest.param(
            [A, B, ATOMIC_GROUP, *MEMBERS, P], {"ma", "mb"}, id="members on other nodes are evicted too"
        ),
        pytest.param(
            [
                A,
                ATOMIC_GROUP,
                pod("m1").req(cpu="1").member("g").on("a"),
                pod("m2").req(cpu="1").member("g").on("a"),
                P,
            ],
            {"m1", "m2"},
            id="all members are on the node",
        ),
        pytest.param(
            [A, B, ATOMIC_GROUP, *SMALL_MEMBERS, pod("v").req(cpu="1").on("a"), P.req(cpu="1")],
            set(),
            id="preemptor fits without evictions",
        ),
        pytest.param(
            [
                A,
                B,
                ATOMIC_GROUP,
                *SMALL_MEMBERS,
                pod("v").req(cpu="1").on("a"),
                pod("w").req(cpu="1").on("b"),
                P.req(cpu="1"),
            ],
            {"v"},
            id="single pod is evicted before a group",
        ),
        pytest.param(
            [A, B, C, ATOMIC_GROUP, *MEMBERS, pod("v").req(cpu="2").on("c"), P],
            {"v"},
            id="one victim costs less than two",
        ),
        pytest.param(
            [A, B, ATOMIC_GROUP, MEMBERS[0], MEMBERS[1].priority(10), P],
            set(),
            id="member of equal priority protects the group",
        ),
        pytest.param(
            [A, B, group("g", disruptionMode="PodGroup", priority=10), *MEMBERS, P],
            set(),
            id="a high group priority protects all members",
        ),
        pytest.param([A, B, *tree(), *TREE_MEMBERS, P], {"ma"}, id="groups of a tree are evicted separately"),
        pytest.param(
            [A, B, *tree(leaves="all"), *TREE_MEMBERS, P],
            {"ma"},
            id="child groups in mode all are evicted separately",
        ),
        pytest.param(
            [A, B, *tree(middle="all"), *TREE_MEMBERS, P],
            {"ma", "mb"},
            id="all descendants of a composite group are evicted",
        ),
        pytest.param(
            [A, B, *tree(top="all"), *TREE_MEMBERS, P],
            {"ma", "mb"},
            id="topmost disruption mode overrides those below",
        ),
        pytest.param(
            [A, B, *tree(top="all", priority=10), *TREE_MEMBERS, P],
            set(),
            id="the topmost group's priority counts",
        ),
        pytest.param(
            [
                A,
                B,
                C,
                ATOMIC_GROUP,
                *MEMBERS,
                budget("m", allowed=1, app="m"),
                pod("v").req(cpu="2").priority(9).on("c"),
                P,
            ],
            {"v"},
            id="evicting the whole group would violate a PDB",
        ),
    ],
)
def test_victims_respect_group_disruption_mode(objects, victims):
    assert evicted(*objects) == (victims, True)


def test_composite_group_is_ignored_without_gate():
    victims, _ = evicted(A, B, *tree(top="all"), *TREE_MEMBERS, P, gates="CompositePodGroup=false")
    assert victims == {"ma"}


@pytest.mark.parametrize(
    "options",
    [
        pytest.param({"release": "1.36"}, id="1.36 evicts single pods"),
        pytest.param(
            {"gates": "WorkloadAwarePreemption=false"}, id="single pods are evicted without the gate"
        ),
    ],
)
def test_members_are_evicted_singly_in_1_36_or_without_gate(options):
    victims, _ = evicted(A, B, ATOMIC_GROUP, *MEMBERS, P, **options)
    assert victims == {"ma"}
