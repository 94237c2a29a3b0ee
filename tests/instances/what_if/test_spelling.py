"""Changes given as options or in files are equivalent and round-trip."""

import pytest
from support.paths import ROOT

from kubestow.instances.parsing.documents import single_document
from kubestow.instances.what_if.file import load_changes, read_changes
from kubestow.instances.what_if.options import changes_of
from kubestow.models.errors import KubestowError
from kubestow.models.inputs.changes import (
    AddNodes,
    ChangeSet,
    CordonNode,
    DeletePod,
    Patch,
    RemoveNode,
    ScaleWorkload,
    SetField,
    UseProfile,
    ZoneDown,
)
from kubestow.reports.files.document import as_yaml

OPTIONS = (
    *("add-nodes", "remove", "cordon", "uncordon", "delete"),
    *("zone-down", "scale", "set", "profile", "node-groups"),
)


def from_options(**given):
    return changes_of({name: given.get(name.replace("-", "_"), ()) for name in OPTIONS})


@pytest.mark.parametrize(
    "option, text, change",
    [
        ("add_nodes", "big=3", AddNodes("big", 3)),
        ("add_nodes", "like:n1=2", AddNodes("like:n1", 2)),
        ("remove", "n1", RemoveNode("n1")),
        ("remove", "node/n1", RemoveNode("n1")),
        ("cordon", "n1", CordonNode("n1")),
        ("uncordon", "n1", CordonNode("n1", on=False)),
        ("delete", "p", DeletePod("pod/p")),
        ("delete", "pod/shop/p", DeletePod("pod/shop/p")),
        ("zone_down", "a", ZoneDown("a")),
        ("zone_down", "rack=r1", ZoneDown("r1", "rack")),
        ("scale", "deploy/web=20", ScaleWorkload("deploy/web", 20)),
        ("set", "pod/shop/p:spec.priority=20", SetField("pod/shop/p", "spec.priority", 20)),
        ("set", "pod/p:spec.x='20'", SetField("pod/p", "spec.x", "20")),
        ("set", "pod/p:spec.x=null", SetField("pod/p", "spec.x", None)),
        ("set", "pod/p:spec.x=", SetField("pod/p", "spec.x", "")),
        ("set", "pod/p:spec.x={a: [1]}", SetField("pod/p", "spec.x", {"a": [1]})),
        ("set", "pod/p:spec.x=a=b", SetField("pod/p", "spec.x", "a=b")),
    ],
)
def test_option_parses_to_change(option, text, change):
    assert from_options(**{option: [text]}).changes == (change,)


@pytest.mark.parametrize(
    "option, text",
    [
        ("add_nodes", "big"), ("add_nodes", "=3"), ("add_nodes", "big=x"), ("add_nodes", "big=-1"),
        ("remove", ""), ("zone_down", ""), ("zone_down", "=a"), ("zone_down", "a="),
        ("scale", "deploy/web"), ("scale", "deploy/web=many"),
        ("set", "pod/p"), ("set", "pod/p:spec.x"), ("set", "pod/p:=1"), ("set", "pod/p:a={"),
    ],
)  # fmt: skip
def test_malformed_option_error_names_option(option, text):
    with pytest.raises(KubestowError) as error:
        from_options(**{option: [text]})
    assert str(error.value).startswith(f"--{option.replace('_', '-')}: ")


def test_no_options_give_none_and_node_groups_alone_raise(tmp_path):
    assert from_options() is None
    file = tmp_path / "groups.yaml"
    file.write_text("apiVersion: v1\nkind: Node\nmetadata: {name: big}\n")
    with pytest.raises(KubestowError, match="--node-groups requires --add-nodes"):
        from_options(node_groups=[str(file)])
    [group] = from_options(node_groups=[str(file)], add_nodes=["big=1"]).node_groups
    assert group["metadata"] == {"name": "big"}


def test_options_apply_in_fixed_order():
    change_set = from_options(
        add_nodes=["g=1"], remove=["n"], zone_down=["z"], scale=["a/b=1"], set=["a/b:c=1"]
    )
    assert [type(change) for change in change_set.changes] == [
        SetField,
        ScaleWorkload,
        ZoneDown,
        RemoveNode,
        AddNodes,
    ]


ALL_CHANGES = ChangeSet(
    name="all",
    title="Everything at once",
    node_groups=({"apiVersion": "v1", "kind": "Node", "metadata": {"name": "big"}},),
    changes=(
        UseProfile({"kind": "KubeSchedulerConfiguration"}),
        SetField("pod/p", "spec.x", None),
        SetField("pod/p", "spec.y", [1, "1", {"a": True}]),
        Patch("pod/p", {"spec": {"x": None}}),
        ScaleWorkload("deploy/web", 0),
        CordonNode("n1"),
        CordonNode("n2", on=False),
        ZoneDown("a"),
        ZoneDown("r1", "rack"),
        RemoveNode("n3"),
        AddNodes("big", 3),
        AddNodes("like:n1"),
    ),
)


def test_change_set_round_trips_through_yaml(tmp_path):
    file = tmp_path / "kept.yaml"
    file.write_text(as_yaml(ALL_CHANGES.document()))
    assert load_changes(file) == ALL_CHANGES


def test_unnamed_change_set_takes_file_name(tmp_path):
    file = tmp_path / "zone-a.yaml"
    file.write_text("changes: [{zoneDown: a}]")
    assert load_changes(file) == ChangeSet(name="zone-a", changes=(ZoneDown("a"),))


def test_documented_example_file_parses():
    page = (ROOT / "docs" / "what-if.md").read_text(encoding="utf-8")
    text = page.partition("```yaml\n")[2].partition("```")[0]
    change_set = read_changes("page.yaml", single_document("page.yaml", text.encode(), "changes"))
    assert [next(iter(change.document())) for change in change_set.changes] == [
        "zoneDown",
        "addNodes",
        "scale",
        "patch",
    ]


@pytest.mark.parametrize(
    "document, message",
    [
        ([], "f.yaml: must be a map"),
        ({}, "f.yaml: changes: required"),
        ({"kind": "Scenario", "changes": []}, "kind: must be WhatIf, not 'Scenario'"),
        ({"changes": [{}]}, "changes[0]: must specify exactly one change of addNodes"),
        ({"changes": [{"remove": "a", "cordon": "b"}]}, "changes[0]: must specify exactly one change"),
        ({"changes": [{"remove": "a", "count": 1}]}, "changes[0].count: unknown field; choose from remove"),
        ({"changes": [{"scale": "deploy/web"}]}, "changes[0].replicas: required"),
        ({"changes": [{"set": "pod/p"}]}, "changes[0].field: required"),
        ({"chagnes": [], "changes": [{"remove": "a"}]}, "chagnes: unknown field"),
        ({"nodeGroups": ["big"], "changes": [{"remove": "a"}]}, "nodeGroups[0]: is not a Kubernetes object"),
    ],
)
def test_invalid_change_file_raises(document, message):
    with pytest.raises(KubestowError) as error:
        read_changes("f.yaml", document)
    assert message in str(error.value)
