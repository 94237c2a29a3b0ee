"""Queueing hints for members of a group that lacks members or its PodGroup."""

import pytest
from support.builders.core import composite, group, node, pod

from kubestow.framework.hints.verdicts import judge
from kubestow.models.inputs.recordings import HintCase
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.scheduling import PodGroup


def member(name, group="g"):
    builder = pod(name)
    return builder.changed(lambda d: d["spec"].update(schedulingGroup={"podGroupName": group}))


def pod_group(min_count, name="g"):
    policy = {"basic": {}} if min_count is None else {"gang": {"minCount": min_count}}
    return PodGroup.model_validate({"metadata": {"name": name}, "spec": {"schedulingPolicy": policy}})


@pytest.mark.parametrize(
    "old, new, queue",
    [
        pytest.param(None, member("b").build(), True, id="member added"),
        pytest.param(None, member("b").on("n").build(), True, id="assigned member added"),
        pytest.param(None, member("b", "other").build(), False, id="a member of another group"),
        pytest.param(None, pod("b").build(), False, id="pod without group"),
        pytest.param(member("b").on("n").build(), None, False, id="member deleted"),
        pytest.param(None, pod_group(2), True, id="group added"),
        pytest.param(None, pod_group(2, "other"), False, id="other group added"),
        pytest.param(pod_group(3), pod_group(2), True, id="minCount decreased"),
        pytest.param(pod_group(2), pod_group(3), False, id="minCount increased"),
        pytest.param(
            pod_group(3, "other"), pod_group(2, "other"), False, id="minCount of other group decreased"
        ),
        pytest.param(pod_group(None), pod_group(None), False, id="basic group updated"),
        pytest.param(None, node("n").build(), False, id="node added"),
    ],
)
def test_gang_member_is_requeued_by_changes_to_its_group(old, new, queue):
    case = HintCase("case", "GangScheduling", member("a").build(), old, new)
    assert judge(case).queue == queue
    for gate in ("GangScheduling", "GenericWorkload"):
        assert not judge(case, FeatureGates.parse(f"{gate}=false")).queue


def test_pod_without_group_is_not_requeued():
    for new in (member("b").build(), pod_group(2)):
        assert not judge(HintCase("case", "GangScheduling", pod("a").build(), None, new)).queue


ROOT, INNER = composite("root"), composite("inner", parent="root")
OWN_GROUP, SIBLING = group("g", gang=2, parent="inner"), group("beside", gang=3, parent="root")
STANDALONE_GROUP, OTHER_TREE_GROUP = group("alone", gang=2), group("else", gang=2, parent="other")
TREE = (ROOT, INNER, OWN_GROUP, SIBLING, STANDALONE_GROUP, OTHER_TREE_GROUP, composite("other"))

# name -> (old, new, whether a member of `g` is requeued with tree support, and without it)
CHANGES = {
    "member of the group added": (None, member("b").build(), True, True),
    "member of another group in the tree added": (None, member("b", "beside").build(), True, False),
    "assigned member of the tree added": (None, member("b", "beside").on("n").build(), True, False),
    "a pod of a group of another tree": (None, member("b", "else").build(), False, False),
    "a pod of a group without a tree": (None, member("b", "alone").build(), False, False),
    "member of a missing group added": (None, member("b", "gone").build(), False, False),
    "own group added": (None, OWN_GROUP, True, True),
    "other group of the tree added": (None, SIBLING, True, False),
    "group of another tree added": (None, OTHER_TREE_GROUP, False, False),
    "root added": (None, ROOT, True, False),
    "ancestor composite group added": (None, INNER, True, False),
    "composite group added elsewhere in the tree": (None, composite("new", parent="root"), True, False),
    "root of another tree added": (None, composite("other"), False, False),
    "group with a missing parent added": (None, composite("new", parent="gone"), False, False),
    "minCount of another group in the tree decreased": (
        SIBLING,
        group("beside", gang=1, parent="root"),
        True,
        False,
    ),
    "minCount of another group in the tree increased": (
        SIBLING,
        group("beside", gang=4, parent="root"),
        False,
        False,
    ),
    "a composite pod group changes": (composite("root", gang=2), composite("root", gang=1), False, False),
    "composite pod group deleted": (composite("new", parent="root"), None, False, False),
}


def tree_without(changed):
    """Return the objects of `TREE` except the one that `changed` replaces."""
    return tuple(
        item for item in TREE if changed is None or (item.kind, item.key) != (changed.kind, changed.key)
    )


@pytest.mark.parametrize("name", CHANGES)
def test_tree_member_is_requeued_by_additions_to_its_tree(name):
    old, new, in_trees, without_trees = CHANGES[name]
    case = HintCase("case", "GangScheduling", member("a").build(), old, new, objects=tree_without(new))
    assert judge(case, version=KubeVersion.V1_37).queue == in_trees
    assert judge(case, version=KubeVersion.V1_36).queue == without_trees
    gate_off = FeatureGates.parse("CompositePodGroup=false")
    assert judge(case, gate_off, KubeVersion.V1_37).queue == without_trees


def test_last_missing_parent_requeues_tree():
    case = HintCase("case", "GangScheduling", member("a").build(), None, ROOT, objects=(INNER, OWN_GROUP))
    assert judge(case, version=KubeVersion.V1_37).queue
    case = HintCase("case", "GangScheduling", member("a").build(), None, INNER, objects=(OWN_GROUP,))
    assert not judge(case, version=KubeVersion.V1_37).queue  # the root is not there yet
