"""Trees of composite pod groups: reasons to wait, the order of children, and gangs."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, composite, group, node
from support.builders.group_trees import ONE_READY_OF_TWO, ROOT_NEEDING_TWO, TREES, invalid, pods, quorum

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.composites import ancestors_of, composites, gang_of, tree_of
from kubestow.framework.rules.groups import groups
from kubestow.framework.rules.hierarchy import overlooked_parents
from kubestow.framework.runs.diagnosis import diagnose
from kubestow.framework.state.state import State


def index_with(*objects, release="1.37", **options):
    return build_cluster(cluster(node("a"), *objects, release=release, **options))


def waiting_reasons(cluster_index):
    """Return the reason for which each PodGroup waits, by name."""
    return {group.name: group.waiting_reason for group in groups(cluster_index)}


PROFILES = {"profiles": [{"schedulerName": "default-scheduler"}, {"schedulerName": "other"}]}


@pytest.mark.parametrize("name", TREES)
def test_all_groups_of_tree_share_waiting_reason(name):
    objects, reason = TREES[name]
    cluster_index = index_with(*objects, configuration=PROFILES)
    assert set(waiting_reasons(cluster_index).values()) == {reason}
    assert all(root.waiting_reason == reason for root in composites(cluster_index))


def test_diagnosis_names_incomplete_tree():
    cluster_index = index_with(ROOT_NEEDING_TWO, *ONE_READY_OF_TWO)
    state = State.initial(cluster_index)
    diagnoses = [diagnose(cluster_index, state, i) for i in cluster_index.pending]
    assert {(item.message, item.blocked_by) for item in diagnoses} == {(quorum("root"), ("GangScheduling",))}


@pytest.mark.parametrize(
    "options",
    [
        pytest.param({"release": "1.36"}, id="release 1.36"),
        pytest.param({"release": "1.34"}, id="release 1.34"),
        pytest.param({"gates": "CompositePodGroup=false"}, id="with the gate off"),
    ],
)
def test_groups_are_independent_without_tree_support(options):
    cluster_index = index_with(ROOT_NEEDING_TWO, *ONE_READY_OF_TWO, **options)
    assert waiting_reasons(cluster_index) == {
        "x": None,
        "y": "waiting for minCount pods from a gang to appear in scheduling queue",
    }
    assert composites(cluster_index) == ()
    assert not any(item.parent for item in groups(cluster_index))


def test_children_come_in_the_order_of_their_creation_then_by_name():
    cluster_index = index_with(
        composite("root", gang=2, minutes=9),
        group("undated", parent="root"),  # without a creation time, it counts as the oldest
        composite("young", parent="root", minutes=1),
        composite("old", parent="root", minutes=5),
        group("y", parent="young"),
        group("x", parent="old"),
        pods("undated", 1),
        pods("y", 1),
        pods("x", 1),
    )
    (root,) = composites(cluster_index)
    assert [child.name for child in root.children] == ["undated", "old", "young"]
    assert [item.name for item in root.composites_in_subtree()] == ["old", "young", "root"]
    assert [leaf.name for leaf in root.leaves()] == ["undated", "x", "y"]


def test_gang_of_pod_is_topmost_gang():
    cluster_index = index_with(
        composite("root"),
        composite("whole", gang=1, parent="root"),
        group("x", gang=1, parent="whole"),
        group("y", gang=1, parent="root"),
        group("z", parent="root"),
        group("alone", gang=1),
        *(pods(name, 1) for name in ("x", "y", "z", "alone")),
    )
    by_name = {item.name: item for item in groups(cluster_index)}
    gang_by_group = {
        info.pod.name.removesuffix("-pod-0"): gang_of(cluster_index, info.index)
        for info in cluster_index.pods
    }
    (top_gang,) = (item for item in ancestors_of(cluster_index, by_name["x"]) if item.gang)
    assert gang_by_group == {
        "x": top_gang.index,
        "y": by_name["y"].index,
        "z": None,
        "alone": by_name["alone"].index,
    }
    assert tree_of(cluster_index, by_name["alone"]) is None
    assert tree_of(cluster_index, by_name["z"]) is tree_of(cluster_index, by_name["x"])
    indices = [
        item.index for item in (*groups(cluster_index), *composites(cluster_index)[0].composites_in_subtree())
    ]
    assert indices == list(range(len(indices)))


def test_ignored_parents_are_reported_before_1_37():
    pod_groups = group("x", parent="root"), group("y", parent="root"), group("alone")
    (note,) = overlooked_parents(cluster(*pod_groups))
    assert note == (
        "kube-scheduler 1.36 does not support CompositePodGroups: 2 PodGroups are "
        "scheduled without the parent; "
        "group hierarchies need --kube-version 1.37"
    )
    assert overlooked_parents(cluster(*pod_groups, release="1.37")) == []
    assert overlooked_parents(cluster(group("alone"))) == []


def test_too_deep_translated_tree_reports_its_own_limit():
    chain = [composite("c0"), *(composite(f"c{k}", parent=f"c{k - 1}") for k in range(1, 32))]
    snapshot = cluster(node("a"), *chain, group("x", parent="c31"), pods("x", 1), release="1.37")
    translated = tuple(
        item.model_copy(update={"spec": item.spec.model_copy(update={"translated_from": "KAI"})})
        for item in snapshot.composite_pod_groups
    )
    cluster_index = build_cluster(replace(snapshot, composite_pod_groups=translated))
    assert waiting_reasons(cluster_index) == {
        "x": invalid('composite pod group "c0" has more than 32 levels')
    }
