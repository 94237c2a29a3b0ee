"""Pods are matched to owners by group, kind, name and UID; pods of unknown owners stay."""

import pytest
from support.runners.simulation import Run, scenario

NODE = (
    "  - {apiVersion: v1, kind: Node, metadata: {name: n-1}, status: {allocatable: {cpu: '9', pods: '9'}}}\n"
)


def owned(name, owner):
    return (
        f"  - {{apiVersion: v1, kind: Pod, metadata: {{name: {name}, labels: {{app: web}}, ownerReferences: "
        f"[{{{owner}, controller: true}}]}}, spec: {{nodeName: n-1, containers: [{{name: m}}]}}, "
        "status: {phase: Running}}\n"
    )


def workload(kind, replicas, uid="u-1"):
    return (
        f"  - apiVersion: apps/v1\n    kind: {kind}\n    metadata: {{name: web, uid: {uid}}}\n    spec: "
        f"{{replicas: {replicas}, selector: {{matchLabels: {{app: web}}}}, template: {{metadata: {{labels: "
        "{app: web}}, spec: {containers: [{name: m}]}}}\n"
    )


def run(tmp_path, objects, events=""):
    text = f"kind: Scenario\nduration: 2m\ncluster:\n  objects:\n{NODE}{objects}"
    return Run(scenario(tmp_path, text + (f"events:\n{events}" if events else "")))


def pods(result):
    return sorted(pod.name for pod in result.simulation.world.objects.pods_on("n-1").values())


OF_SET = "apiVersion: apps/v1, kind: StatefulSet, name: web, uid: %s"


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(owned("web-0", OF_SET % "u-1"), ["web-0"], id="pod of a missing workload stays"),
        pytest.param(
            owned("web-5", OF_SET % "u-1") + workload("StatefulSet", 0),
            [],
            id="surplus pod is deleted",
        ),
        pytest.param(
            owned("web-5", OF_SET % "u-2") + workload("StatefulSet", 0),
            ["web-5"],
            id="pod with another owner uid stays",
        ),
        pytest.param(
            owned("web-5", "kind: StatefulSet, name: web") + workload("StatefulSet", 0),
            [],
            id="owner reference without uid or group matches",
        ),
        pytest.param(
            owned("web-5", "apiVersion: apps.kruise.io/v1beta1, kind: StatefulSet, name: web, uid: u-1")
            + workload("StatefulSet", 0),
            ["web-5"],
            id="pod of another API group stays",
        ),
        pytest.param(
            owned("web-5", "apiVersion: apps/v1beta2, kind: StatefulSet, name: web, uid: u-1")
            + workload("StatefulSet", 0),
            [],
            id="the version does not matter",
        ),
        pytest.param(
            owned("x", "apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: u-2")
            + workload("ReplicaSet", 1),
            ["web-0", "x"],
            id="pod of another owner is not a replica",
        ),
    ],
)
def test_controller_deletes_only_its_own_pods(tmp_path, objects, expected):
    assert pods(run(tmp_path, objects)) == expected


def test_stateful_set_deletes_ordinals_below_its_start(tmp_path):
    stateful_set = workload("StatefulSet", "1, ordinals: {start: 1}")
    assert pods(run(tmp_path, owned("web-0", OF_SET % "u-1") + stateful_set)) == ["web-1"]


def test_missing_workload_is_noted_once(tmp_path):
    result = run(tmp_path, owned("a", OF_SET % "u-1") + owned("b", OF_SET % "u-1"))
    text = "StatefulSet default/web is not in the input: its pods are replaced by copies"
    assert result.record.notes == [text]
    assert [e["what"] for e in result.of("Note")] == [text]


def test_deleting_workload_deletes_its_pods(tmp_path):
    objects = owned("web-0", OF_SET % "u-1") + workload("StatefulSet", 1)
    result = run(tmp_path, objects, "- {at: 10s, delete: StatefulSet default/web}\n")
    assert pods(result) == []
    assert result.record.notes == []
