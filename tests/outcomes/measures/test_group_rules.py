"""Checking a round's result against the rules of pod groups."""

import pytest
from support.builders.core import composite, group, node, pod
from support.runners.groups import GroupRound

from kubestow.outcomes.measures.group_rules import group_violation_messages, placements_of

NODES = [
    node("a").label(rack="r1", row="1"),
    node("b").label(rack="r1", row="2"),
    node("c").label(rack="r2", row="1"),
    node("lost"),  # in no rack
]


def members(*, running=(), pending=3):
    """Return members of group g: running0, running1, ... on the nodes `running`, and pending p0, p1, ..."""
    return [
        *(pod(f"running{k}").member("g").on(n) for k, n in enumerate(running)),
        *(pod(f"p{k}").member("g") for k in range(pending)),
    ]


def errors_and_domains(objects, placed, victims=(), release="1.34"):
    """Return the rule violations and the chosen domains if `placed` are bound and `victims` evicted.

    A domain is (group, topology key, the key's value, number of new members).
    """
    round_ = GroupRound(NODES, *objects, release=release)
    index = round_.cluster.pod_index
    assignment = {index[f"default/{p}"]: round_.cluster.node_index[n] for p, n in placed.items()}
    evicted = [index[f"default/{p}"] for p in victims]
    domains = [
        (d.group.key, d.key, d.domain, d.scheduled)
        for d in placements_of(round_.cluster, assignment, evicted)
    ]
    return list(group_violation_messages(round_.cluster, assignment, evicted)), domains


GANG = group("g", gang=2)
RACK = group("g", "rack")
RACK_GANG = group("g", "rack", gang=3)
ATOMIC_GROUP = group("g", disruptionMode="PodGroup")
QUORUM = "gang default/g has only {} of {} members"


@pytest.mark.parametrize(
    "objects, placed, victims, errors",
    [
        pytest.param([GANG, *members()], {}, (), [], id="gang without new members"),
        pytest.param(
            [GANG, *members()], {"p0": "a"}, (), [QUORUM.format(1, 2)], id="one of two required members"
        ),
        pytest.param([GANG, *members()], {"p0": "a", "p1": "lost"}, (), [], id="both required members"),
        pytest.param([GANG, *members()], {"p0": "a", "p1": "b", "p2": "c"}, (), [], id="more than enough"),
        pytest.param([GANG, *members(running=["a"])], {"p0": "b"}, (), [], id="running members count"),
        pytest.param(
            [GANG, *members(running=["a"])],
            {"p0": "b"},
            ["running0"],
            [QUORUM.format(1, 2)],
            id="evicted members do not count",
        ),
        pytest.param(
            [GANG, *members(running=["a", "b"])],
            {},
            ["running0"],
            [],
            id="gang without new members may fall below quorum",
        ),
        pytest.param([group("g"), *members()], {"p0": "a"}, (), [], id="the basic policy has no quorum"),
        pytest.param(
            [group("g", gang=9), *members()],
            {"p0": "a"},
            (),
            [
                "default/p0 is placed, but pod group default/g is blocked: "
                "waiting for minCount pods from a gang to appear in scheduling queue",
                QUORUM.format(1, 9),
            ],
            id="waiting group may not gain members",
        ),
        pytest.param([RACK, *members()], {"p0": "a", "p1": "b"}, (), [], id="one rack"),
        pytest.param(
            [RACK, *members()],
            {"p0": "a", "p1": "c"},
            (),
            ["pod group default/g is in more than one domain of rack: r1, r2"],
            id="two racks",
        ),
        pytest.param(
            [RACK, *members()],
            {"p0": "lost"},
            (),
            ["pod group default/g: default/p0 is on lost, which lacks the label rack"],
            id="no rack",
        ),
        pytest.param(
            [RACK, *members(running=["a"])],
            {"p0": "c"},
            (),
            ["pod group default/g is in more than one domain of rack: r1, r2"],
            id="different rack than running member",
        ),
        pytest.param(
            [RACK, *members(running=["a"])],
            {"p0": "c"},
            ["running0"],
            [],
            id="different rack than evicted member",
        ),
        pytest.param(
            [RACK, *members(running=["a", "c"])], {}, (), [], id="already in two racks without new members"
        ),
        pytest.param(
            [RACK, *members(running=["a", "lost"])],
            {"p0": "b"},
            (),
            ["pod group default/g: default/running1 is on lost, which lacks the label rack"],
            id="running member on node without the key",
        ),
        pytest.param(
            [group("g", "rack", "row"), *members()],
            {"p0": "a", "p1": "b"},
            (),
            ["pod group default/g is in more than one domain of row: 1, 2"],
            id="each key is a rule of its own",
        ),
        pytest.param(
            [ATOMIC_GROUP, *members(running=["a", "c"])], {}, ["running0", "running1"], [], id="evicted whole"
        ),
        pytest.param(
            [ATOMIC_GROUP, *members(running=["a", "c"])],
            {},
            ["running1"],
            [
                "pod group default/g must be evicted as a whole: "
                "default/running1 is evicted but default/running0 is not"
            ],
            id="not evicted whole",
        ),
        pytest.param(
            [ATOMIC_GROUP, *members(running=["a", "c"]), pod("dying").member("g").on("b").terminating()],
            {},
            ["running0", "running1"],
            [],
            id="evicted whole except for terminating member",
        ),
        pytest.param(
            [ATOMIC_GROUP, *members(running=["a"]), pod("dying").member("g").on("b").terminating()],
            {"p0": "c"},
            ["dying"],
            [],
            id="terminating member is not an eviction",
        ),
        pytest.param(
            [ATOMIC_GROUP, *members(running=["a"]), pod("gone").member("g").on("nowhere")],
            {},
            ["running0"],
            [],
            id="evicted whole except for member on missing node",
        ),
        pytest.param(
            [ATOMIC_GROUP, *members(running=["a"])],
            {"p0": "c"},
            ["running0"],
            ["default/p0 is placed, and its pod group default/g is evicted"],
            id="an evicted group gains no member",
        ),
    ],
)
def test_group_rule_violations_are_reported(objects, placed, victims, errors):
    actual, _ = errors_and_domains(objects, placed, victims)
    assert actual == errors


TREE = [
    composite("c", gang=1, disruptionMode="all"),
    *(group(name, gang=1, parent="c") for name in "gh"),
    *members(running=["a"]),
    pod("other").member("h").on("c"),
]


@pytest.mark.parametrize(
    "placed, victims, errors",
    [
        pytest.param({}, ["running0", "other"], [], id="all descendant pods are evicted"),
        pytest.param(
            {},
            ["running0"],
            [
                "composite pod group default/c must be evicted as a whole: default/running0 is evicted but "
                "default/other is not"
            ],
            id="only one child group is evicted",
        ),
        pytest.param(
            {"p0": "b"},
            ["running0", "other"],
            ["default/p0 is placed, and its composite pod group default/c is evicted"],
            id="child group gains a member",
        ),
    ],
)
def test_composite_group_must_be_evicted_whole(placed, victims, errors):
    actual, _ = errors_and_domains(TREE, placed, victims, release="1.37")
    assert actual == errors


@pytest.mark.parametrize(
    "objects, placed, victims, domains",
    [
        pytest.param([GANG, *members()], {"p0": "a", "p1": "b"}, (), [], id="no key, no domain"),
        pytest.param(
            [RACK_GANG, *members(running=["a"])],
            {"p0": "a", "p1": "b"},
            (),
            [("default/g", "rack", "r1", 2)],
            id="new members are counted",
        ),
        pytest.param(
            [group("g", "row", "rack"), *members()],
            {"p0": "c"},
            (),
            [("default/g", "row", "1", 1), ("default/g", "rack", "r2", 1)],
            id="one entry per key",
        ),
        pytest.param([RACK_GANG, *members(running=["a"])], {}, (), [], id="no new members"),
        pytest.param([RACK, *members()], {"p0": "a", "p1": "c"}, (), [], id="broken rules have no domain"),
        pytest.param(
            [RACK, *members(running=["a"])],
            {"p0": "c"},
            ["running0"],
            [("default/g", "rack", "r2", 1)],
            id="an evicted member pins no domain",
        ),
    ],
)
def test_placements_list_domains_of_new_members(objects, placed, victims, domains):
    _, actual = errors_and_domains(objects, placed, victims)
    assert actual == domains
