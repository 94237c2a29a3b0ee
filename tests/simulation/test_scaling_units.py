"""what-if and simulate scale a kind by whole units if its row has `units` and `unitLabel`."""

import json
from collections import Counter

import pytest
from support.builders.what_if import changed, cluster, meta, node, pod, pod_spec, workload
from support.runners.simulation import Run, scenario

from kubestow.models.kubernetes.pod import Pod

NAME, INDEX = "leaderworkerset.sigs.k8s.io/name", "leaderworkerset.sigs.k8s.io/group-index"
SPEC = {"replicas": 2, "leaderWorkerTemplate": {"size": 2, "workerTemplate": {"spec": pod_spec()}}}
NEW = {
    "apiVersion": "leaderworkerset.x-k8s.io/v1",
    "kind": "LeaderWorkerSet",
    "metadata": meta("web"),
    "spec": SPEC,
}
RUNNING = [
    NEW | {"metadata": meta("web", uid="1")},
    *(pod(f"web-{k}", "a", "StatefulSet/web", labels={NAME: "web", INDEX: k}) for k in "01"),
    *(pod(f"web-{k}-1", "a", f"StatefulSet/web-{k}", labels={NAME: "web", INDEX: k}) for k in "01"),
]
STATEFUL_SETS = [
    workload("StatefulSet", "web", owner="LeaderWorkerSet/web", replicas=2),
    *(workload("StatefulSet", f"web-{k}", owner=f"Pod/web-{k}", ordinals={"start": 1}) for k in "01"),
]
ROW = {
    "group": "example.com",
    "kind": "Herd",
    "podSets": [{"template": "spec.member", "count": ["spec.size"]}],
    "units": "spec.copies",
    "unitLabel": "copy",
    "startsTogether": True,
}
HERD = {"copies": 2, "size": 2, "member": {"spec": pod_spec()}}
INPUTS = {
    "manifest": [NEW],
    "pods": RUNNING,
    "pods and StatefulSets": [*RUNNING, *STATEFUL_SETS],
    "new kind": [
        {"apiVersion": "example.com/v1", "kind": "Herd", "metadata": meta("web"), "spec": HERD},
        {"apiVersion": "kubestow/v1", "kind": "WorkloadKind", "metadata": {"name": "herd"}, "spec": ROW},
    ],
}


@pytest.mark.parametrize("counts", [[3], [1], [0, 3], [3, 2], [4]], ids=str)
@pytest.mark.parametrize("name", INPUTS)
def test_commands_keep_the_same_units(name, counts, tmp_path):
    objects = [*INPUTS[name], node("a", cpu="7")]
    steps = [{"scale": f"{objects[0]['kind']} shop/web", "replicas": count} for count in counts]
    events = [{"at": f"{10_000 + k}ms", **step} for k, step in enumerate(steps)]
    document = {"duration": "200s", "cluster": {"objects": objects}, "events": events}
    simulated = Run(scenario(tmp_path, json.dumps(document))).simulation.world.objects.all(Pod)
    predicted = changed(cluster(*objects), *steps)
    for pods in (predicted.snapshot.pods, simulated):
        units = Counter(item.metadata.labels["copy" if name == "new kind" else INDEX] for item in pods)
        assert units == {str(k): 2 for k in range(counts[-1])}
    assert 4 + len(predicted.new_pods) - len(predicted.removed) == 2 * counts[-1]
    assert sum(bool(item.spec.node_name) for item in simulated) == 2 * min(counts[-1], 3)  # only whole units


@pytest.mark.parametrize("name", ["manifest", "new kind"])
def test_created_units_recover_from_a_drain(name, tmp_path):
    objects = [*INPUTS[name], node("a"), node("b")]
    document = {"duration": "600s", "cluster": {"objects": objects}, "events": [{"at": "60s", "drain": "a"}]}
    pods = Run(scenario(tmp_path, json.dumps(document))).simulation.world.objects.all(Pod)
    assert [item.spec.node_name for item in pods] == ["b"] * 4
    if name == "manifest":
        assert {item.name for item in pods} == {item.name for item in cluster(*objects).pods}


def test_setting_the_number_of_units_scales():
    edit = {"set": "lws/web", "field": "spec.replicas", "value": 3}
    assert len(changed(cluster(node("a"), *RUNNING), edit).new_pods) == 2


def test_what_if_notes_the_pods_that_admission_rejects():
    quota = {
        "apiVersion": "v1",
        "kind": "ResourceQuota",
        "metadata": meta("q"),
        "spec": {"hard": {"cpu": "4"}},
    }
    [note] = changed(cluster(node("a"), quota, *RUNNING), {"scale": "lws/web", "replicas": 3}).notes
    assert note.startswith("LeaderWorkerSet shop/web cannot create 2 of its pods")
