"""Greedy's cycle for a group tree: nested placements, children in order, no backtracking.

Pod "p-0" is a member of group p. A composite's `minutes` is its age, and older children are tried first.
"""

import pytest
from support.builders.core import cluster, composite, group, node, pod
from support.runners.moves import format_moves

from kubestow.diagnosis.trace import explain
from kubestow.framework.build import build_cluster
from kubestow.framework.runs.diagnosis import diagnose
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.framework.runs.trace import trace_cluster


class TreeRound:
    """A round with group trees, and greedy's result for it."""

    def __init__(self, *objects, release="1.37", **options):
        self.snapshot = cluster(*objects, release=release, **options)
        self.cluster = build_cluster(self.snapshot)
        self.outcome = run_to_quiescence(self.cluster)

    @property
    def steps(self):
        return format_moves(self.cluster, self.outcome.steps)

    @property
    def placed(self):
        """Group -> the nodes of its new members."""
        nodes_by_group = {}
        for i, n in self.outcome.node_of_new.items():
            name = self.cluster.pods[i].pod.name.partition("-")[0]
            nodes_by_group.setdefault(name, []).append(self.cluster.node_names[n])
        return {name: sorted(nodes) for name, nodes in nodes_by_group.items()}

    @property
    def unscheduled(self):
        """Group -> the message and blocking plugins of its first unscheduled member."""
        reasons = {}
        for i in self.cluster.pending:
            name = self.cluster.pods[i].pod.name.partition("-")[0]
            if self.outcome.state.node_of[i] < 0 and name not in reasons:
                diagnosis = diagnose(self.cluster, self.outcome.state, i)
                reasons[name] = (diagnosis.message, diagnosis.blocked_by)
        return reasons


def racks(**cpu):
    """Return one node per rack; a rack's block is the first letter of its name: ``racks(a1=3, a2=5)``."""
    return [node(name, cpu=str(n)).label(rack=name, block=name[0]) for name, n in cpu.items()]


def leaf(name, count, *keys, min_count=None, parent="root", cpu="1", priority=None):
    """Return a gang with these topology keys, and its `count` pods."""
    pod_group = group(name, *keys, gang=min_count or count, parent=parent)
    members = pod(name).req(cpu=cpu).member(name).times(count)
    return [pod_group, members if priority is None else members.priority(priority)]


TWO_BLOCKS = (racks(a1=3, a2=5, b1=5, b2=5), composite("root", "block", gang=2))

# name -> (objects, nodes of the members of each group)
TREES = {
    "a block is feasible only if every child finds a rack there": (
        (*TWO_BLOCKS, leaf("p", 5, "rack"), leaf("q", 5, "rack")),
        {"p": ["b1"] * 5, "q": ["b2"] * 5},
    ),
    "child takes the fullest rack that fits it": (
        (racks(a1=4, a2=5), composite("root", "block", gang=2), leaf("p", 4, "rack"), leaf("q", 5, "rack")),
        {"p": ["a1"] * 4, "q": ["a2"] * 5},
    ),
    "child without a key is not moved for a later sibling": (
        (
            racks(a1=4, a2=5),
            composite("root", "block", gang=2),
            leaf("p", 3, cpu="1500m"),
            leaf("q", 4, "rack"),
        ),
        {},
    ),
    "early child exceeds its minCount and blocks its sibling": (
        (racks(a1=4), composite("root", gang=2), leaf("p", 4, min_count=2), leaf("q", 2)),
        {},
    ),
    "early child exceeds its minCount and sibling is optional": (
        (racks(a1=4), composite("root", gang=1), leaf("p", 4, min_count=2), leaf("q", 2)),
        {"p": ["a1"] * 4},
    ),
    "without a gang at the root children are placed as far as they can be": (
        (racks(a1=4), composite("root"), leaf("p", 5), leaf("q", 2)),
        {"q": ["a1"] * 2},
    ),
    "descendants of an infeasible group are undone": (
        (
            racks(a1=4),
            composite("root", gang=1),
            composite("left", gang=2, parent="root", minutes=3),
            composite("right", gang=1, parent="root", minutes=2),
            leaf("p", 2, parent="left"),
            leaf("q", 3, parent="left"),
            leaf("r", 4, parent="right"),
        ),
        {"r": ["a1"] * 4},
    ),
    "child racks lie within the parent's block": (
        (
            racks(a1=2, b1=2, b2=2),
            composite("root", gang=2),
            composite("left", "block", gang=2, parent="root"),
            leaf("p", 2, "rack", parent="left"),
            leaf("q", 2, "rack", parent="left"),
            leaf("r", 2, "rack"),
        ),
        {"p": ["b1"] * 2, "q": ["b2"] * 2, "r": ["a1"] * 2},
    ),
    "a running member of any child pins the tree": (
        (
            racks(a1=5, b1=9),
            composite("root", "block", gang=2),
            leaf("p", 2),
            leaf("q", 2),
            pod("runs").req(cpu="1").member("p").on("a1"),
        ),
        {"p": ["a1"] * 2, "q": ["a1"] * 2},
    ),
    "running child counts without new members": (
        (
            racks(a1=4),
            composite("root", gang=2),
            group("p", gang=2, parent="root"),
            pod("runs").req(cpu="1").member("p").on("a1").times(2),
            leaf("q", 2),
        ),
        {"q": ["a1"] * 2},
    ),
}


@pytest.mark.parametrize("name", TREES)
def test_greedy_places_tree_children_in_order(name):
    objects, placed = TREES[name]
    assert TreeRound(*objects).placed == placed


def test_1_36_places_groups_without_parents():
    objects, placed = TREES["early child exceeds its minCount and blocks its sibling"]
    assert placed == {}
    assert TreeRound(*objects, release="1.36").placed == {"p": ["a1"] * 4}


HIGH = 10


def high_priority_leaf(name, count, parent="root"):
    return leaf(name, count, parent=parent, priority=HIGH)


def victim(name, cpu, on, priority=0):
    return pod(name).req(cpu=str(cpu)).priority(priority).on(on)


# name -> (objects, steps). A victim is first marked as terminating, and then leaves.
PREEMPTING = {
    "root preempts for all children before binding": (
        (
            racks(a1=4),
            composite("root", gang=2),
            high_priority_leaf("p", 2),
            high_priority_leaf("q", 2),
            victim("v", 1, "a1"),
        ),
        ["mark v", "leave v", "bind p-0 a1", "bind p-1 a1", "bind q-0 a1", "bind q-1 a1"],
    ),
    "preemption uses the block chosen without victims": (
        (
            racks(a1=4, b1=3),
            composite("root", "block", gang=2),
            high_priority_leaf("p", 2),
            high_priority_leaf("q", 2),
            victim("v", 1, "a1"),
            victim("w", 1, "b1"),
        ),
        ["mark v", "leave v", "bind p-0 a1", "bind p-1 a1", "bind q-0 a1", "bind q-1 a1"],
    ),
    "no eviction for a tree that would still not fit": (
        (
            racks(a1=4),
            composite("root", gang=2),
            high_priority_leaf("p", 2),
            high_priority_leaf("q", 3),
            victim("v", 1, "a1"),
        ),
        [],
    ),
    "no eviction for a tree with missing groups": (
        (
            racks(a1=4),
            composite("root", gang=1),
            composite("left", gang=2, parent="root"),
            high_priority_leaf("p", 2, parent="left"),
            group("q", gang=9, parent="left"),
            pod("q").priority(HIGH).member("q"),
            group("r", parent="root"),
            victim("v", 4, "a1"),
        ),
        [],
    ),
}


@pytest.mark.parametrize("name", PREEMPTING)
def test_root_preempts_for_whole_tree(name):
    objects, steps = PREEMPTING[name]
    assert TreeRound(*objects).steps == steps


INSUFFICIENT_CPU = "0/1 nodes are available: 1 Insufficient cpu."
FIT_PLUGINS = ("NodeResourcesFit",)
GANG_PLUGINS = ("GangScheduling",)
NO_PLACEMENT = "0/1 placements are available, first placement status: minCount (2) cannot be satisfied: "

# name -> (objects, group -> (start of the message, blocking plugins) of its first unscheduled member)
DIAGNOSES = {
    "unfit member and unreachable quorum have different messages": (
        (racks(a1=4), composite("root", gang=2), leaf("p", 4, min_count=2), leaf("q", 2)),
        {
            "p": (f"{NO_PLACEMENT}1 scheduled, 0 remaining", GANG_PLUGINS),
            "q": (INSUFFICIENT_CPU, FIT_PLUGINS),
        },
    ),
    "untried member gets its parent's message": (
        (racks(a1=2), composite("root", gang=2), leaf("p", 3), leaf("q", 2)),
        {
            "p": (f"{NO_PLACEMENT.replace('(2)', '(3)')}2 scheduled, 0 remaining", GANG_PLUGINS),
            "q": (f"{NO_PLACEMENT}0 scheduled, 1 remaining", GANG_PLUGINS),
        },
    ),
}


@pytest.mark.parametrize("name", DIAGNOSES)
def test_unscheduled_tree_members_get_diagnosis(name):
    objects, expected = DIAGNOSES[name]
    reasons = TreeRound(*objects).unscheduled
    assert reasons.keys() == expected.keys()
    for group_name, (message_start, expected_plugins) in expected.items():
        message, plugins = reasons[group_name]
        assert message.startswith(message_start), reasons
        assert plugins == expected_plugins


def test_a_trace_names_the_group_and_the_placement_of_each_member():
    round_ = TreeRound(*TREES["a block is feasible only if every child finds a rack there"][0])
    cycles = trace_cluster(round_.cluster)["cycles"]
    entries = {(c["podGroup"], c["placement"], c["node"], c["result"]) for c in cycles}
    assert entries == {("default/p", "b1", "b1", "bound"), ("default/q", "b2", "b2", "bound")}
    assert len(cycles) == 10


def test_a_trace_has_an_entry_for_the_tree_with_the_groups_that_were_tried():
    round_ = TreeRound(*TWO_BLOCKS, leaf("p", 5, "rack"), leaf("q", 5, "rack"))
    [entry] = trace_cluster(round_.cluster)["groups"]
    assert entry["compositePodGroup"] == "default/root"
    assert (entry["result"], entry["placement"], entry["victims"]) == ("scheduled", "b", [])
    assert [pod["node"] for pod in entry["placements"][0]["members"]] == ["b1"] * 5 + ["b2"] * 5
    assert entry["groups"] == [
        {"compositePodGroup": "default/root", "placement": "b", "status": "Success"},
        {"podGroup": "default/p", "placement": "b1", "status": "Success"},
        {"podGroup": "default/q", "placement": "b2", "status": "Success"},
    ]


def test_trace_reports_status_of_unschedulable_tree():
    round_ = TreeRound(
        racks(a1=3), composite("root", "block", gang=2), leaf("p", 3, "rack"), leaf("q", 3, "rack")
    )
    [entry] = trace_cluster(round_.cluster)["groups"]
    assert (entry["result"], entry["reason"]) == ("unschedulable", "Unschedulable")
    assert [(group_entry["status"], "message" in group_entry) for group_entry in entry["groups"]] == [
        ("Unschedulable", True),
        ("Success", False),
        ("Unschedulable", True),
    ]


def test_explanation_shows_members_group_and_placement():
    round_ = TreeRound(*TREES["a block is feasible only if every child finds a rack there"][0])
    explanation = explain(round_.snapshot, "q-0")
    assert (explanation["result"], explanation["podGroup"], explanation["placement"]) == (
        "bound",
        "default/q",
        "b2",
    )
    (row,) = explanation["nodes"]
    assert row["node"] == "b2"


def test_inconsistent_members_fail_whole_tree():
    round_ = TreeRound(racks(a1=4), composite("root"), leaf("p", 1, priority=1), leaf("q", 1))
    cycles = trace_cluster(round_.cluster)["cycles"]
    assert {c["message"] for c in cycles} == {
        "all pods in a single pod group should match the priority of the pod group, got: 0 and 1"
    }
    assert all(c["error"] for c in cycles)
    assert round_.placed == {}
