"""Rules of composite pod groups: checking a round's result, and the nodes open to one more member."""

import numpy as np
import pytest
from support.builders.core import cluster, composite, group, node, pod

from kubestow.framework.build import build_cluster
from kubestow.framework.state.state import State
from kubestow.outcomes.measures.group_rules import (
    broken_groups,
    group_violation_messages,
    nodes_for_member,
    placements_of,
)

NODES = [
    node(name).label(rack=name, block=block) for name, block in (("a1", "A"), ("a2", "A"), ("b1", "B"))
] + [node("off")]
PAIR = (
    composite("root", "block", gang=2),
    group("x", gang=1, parent="root"),
    group("y", gang=2, parent="root"),
)


def members(**running):
    """Three pods of each group, and running ones by group and node."""
    pending = [pod(name).member(name).times(3) for name in ("x", "y")]
    return [
        *pending,
        *(pod(f"{name}-runs").member(name).on(node_name) for name, node_name in running.items()),
    ]


def index_with(*objects):
    return build_cluster(cluster(NODES, *objects, release="1.37"))


def assignment(cluster_index, placed):
    return {
        cluster_index.pod_index[f"default/{name}"]: cluster_index.node_index[n] for name, n in placed.items()
    }


FULL_ASSIGNMENT = {"x-0": "a1", "y-0": "a1", "y-1": "a2"}

# name -> (objects, new pods with their nodes, victims, errors)
RESULTS = {
    "tree without new members breaks no rule": ([*PAIR, *members(x="a1")], {}, (), []),
    "enough children in one block": ([*PAIR, *members()], FULL_ASSIGNMENT, (), []),
    "child with too few members fails its parent": (
        [*PAIR, *members()],
        {"x-0": "a1", "y-0": "a1"},
        (),
        [
            "gang default/y has only 1 of 2 members",
            "composite pod group default/root has only 1 of 2 groups",
        ],
    ),
    "one child alone is not enough": (
        [*PAIR, *members()],
        {"x-0": "a1"},
        (),
        ["composite pod group default/root has only 1 of 2 groups"],
    ),
    "running child counts": ([*PAIR, *members(x="a1")], {"y-0": "a1", "y-1": "a2"}, (), []),
    "evicted child does not count": (
        [*PAIR, *members(x="a1")],
        {"y-0": "a1", "y-1": "a2"},
        ("x-runs",),
        ["composite pod group default/root has only 1 of 2 groups"],
    ),
    "children in two blocks": (
        [*PAIR, *members()],
        {**FULL_ASSIGNMENT, "x-0": "b1"},
        (),
        ["composite pod group default/root is in more than one domain of block: A, B"],
    ),
    "a running member of another child counts": (
        [*PAIR, *members(x="b1")],
        FULL_ASSIGNMENT,
        (),
        ["composite pod group default/root is in more than one domain of block: A, B"],
    ),
    "a node without the label": (
        [*PAIR, *members()],
        {**FULL_ASSIGNMENT, "x-0": "off"},
        (),
        ["composite pod group default/root: default/x-0 is on off, which lacks the label block"],
    ),
    "the rule holds for every group above": (
        [
            composite("top", gang=2),
            composite("root", parent="top"),
            group("x", gang=1, parent="root"),
            group("y", gang=2, parent="top"),
            *members(),
        ],
        {"x-0": "a1"},
        (),
        ["composite pod group default/top has only 1 of 2 groups"],
    ),
    "without a gang one child is enough": (
        [composite("root"), *PAIR[1:], *members()],
        {"x-0": "a1"},
        (),
        [],
    ),
}


@pytest.mark.parametrize("name", RESULTS)
def test_composite_rule_violations_are_reported(name):
    objects, placed, evicted, errors = RESULTS[name]
    cluster_index = index_with(*objects)
    result = (
        assignment(cluster_index, placed),
        [cluster_index.pod_index[f"default/{victim}"] for victim in evicted],
    )
    assert list(group_violation_messages(cluster_index, *result)) == errors
    assert bool(broken_groups(cluster_index, *result)) == bool(errors)


def test_a_composite_has_a_domain_of_its_own():
    cluster_index = index_with(*PAIR[:1], group("x", "rack", gang=1, parent="root"), *PAIR[2:], *members())
    placements = placements_of(cluster_index, assignment(cluster_index, FULL_ASSIGNMENT))
    assert [(item.group.name, item.key, item.domain, item.scheduled) for item in placements] == [
        ("x", "rack", "a1", 1),
        ("root", "block", "A", 3),
    ]


# name -> (objects, where one more pod of x may join)
JOINING = {
    "no node while a sibling is missing": ([*PAIR, *members()], ""),
    "block of the running sibling": (
        [*PAIR[:2], group("y", gang=1, parent="root"), *members(y="a1")],
        "a1 a2",
    ),
    "any node if one child suffices": ([composite("root"), *PAIR[1:], *members()], "a1 a2 b1 off"),
}


@pytest.mark.parametrize("name", JOINING)
def test_nodes_for_member_respects_tree_rules(name):
    objects, nodes = JOINING[name]
    cluster_index = index_with(*objects)
    mask = nodes_for_member(
        cluster_index, State.initial(cluster_index), cluster_index.pod_index["default/x-0"]
    )
    assert " ".join(np.array(cluster_index.node_names)[mask]) == nodes
