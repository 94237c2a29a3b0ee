"""New pods are created as their controller and admission would create them."""

import json

import pytest
from support.builders.lifecycle import (
    EPHEMERAL,
    FAST,
    KATA,
    MEMBER,
    STORAGE,
    USES_GPU,
    ZONE,
    cluster,
    gang,
    gpus,
    limit_range,
    quota,
    replicas,
    spread,
    with_metadata,
)
from support.builders.what_if import changed, node, pod, priority_class, workload
from support.runners.simulation import Run

import kubestow
from kubestow.models.inputs.scenario import SECOND, Scenario
from kubestow.models.kubernetes.requests import pod_requests


def containers(**resources):
    return {"containers": [{"name": "main", "resources": resources}]}


HIGH = {"matchExpressions": [{"scopeName": "PriorityClass", "operator": "In", "values": ["high"]}]}

# name -> (fields of the pod template, other objects, how many copies fit)
# The one node has 4 CPUs. A pod requests 1 unless the template sets its containers, and KATA adds 1 more.
COPIES = {
    "plain": ({}, [], 4),
    "default request": (containers(), [limit_range(defaultRequest={"cpu": "2"})], 2),
    "max is the default": (containers(), [limit_range(max={"cpu": "4"})], 1),
    "own limit before the default": (containers(limits={"cpu": "1"}), [limit_range(default={"cpu": "2"})], 4),
    "below min": ({}, [limit_range(min={"cpu": "2"})], 0),
    "above the default limit": ({}, [limit_range(default={"cpu": "500m"})], 0),
    "overhead": ({"runtimeClassName": "kata"}, [KATA], 2),
    "runtime elsewhere": (
        {"runtimeClassName": "kata"},
        [KATA | {"scheduling": {"nodeSelector": {"vm": "y"}}}],
        0,
    ),
    "quota": ({}, [quota({"requests.cpu": "3"})], 3),
    "quota in use": ({}, [quota({"pods": "3"}) | {"status": {"used": {"pods": "2"}}}], 1),
    "quota needs limits": ({}, [quota({"limits.cpu": "9"})], 0),
    "other scope": ({}, [quota({"pods": "1"}, scopes=["BestEffort"])], 4),
    "priority scope": (
        {"priorityClassName": "high"},
        [priority_class("high", 9), quota({"pods": "1"}, scopeSelector=HIGH)],
        1,
    ),
    "devices": (USES_GPU, gpus("a", 3), 3),
    "device quota": (USES_GPU, [*gpus("a", 3), quota({"gpu.deviceclass.resource.k8s.io/devices": "2"})], 2),
    "ephemeral volume": (EPHEMERAL, [FAST], 4),
    "storage quota": (EPHEMERAL, [FAST, quota({"requests.storage": "2Gi"})], 2),
}


@pytest.mark.parametrize("template, objects, copies", COPIES.values(), ids=COPIES)
def test_fit_expand_and_simulate_agree_on_admitted_pods(template, objects, copies):
    objects = [node("a"), workload("Deployment", "web", template=template, replicas=5), *objects]
    answer = kubestow.fit(cluster(*objects), "deploy/web", workers=1).to_dict()["optimal"]
    assert (answer["copies"], answer["proven"]) == (copies, True)
    assert len(kubestow.solve(cluster(*objects, expand=True), workers=1).to_dict()["bindings"]) == copies
    assert (
        len(Run(Scenario(name="new", snapshot=cluster(*objects), duration=30 * SECOND)).of("PodBound"))
        == copies
    )


CRON = {
    "apiVersion": "batch/v1",
    "kind": "CronJob",
    "metadata": {"name": "c"},
    "spec": {"jobTemplate": {"spec": workload("Job", "j")["spec"]}},
}

# name -> (the file's objects, how many copies fit)
# Two nodes hold 8 pods of 1 CPU. The quota allows 3 volume claims, and there are 2 GPUs, one for each gang.
FILES = {
    **{kind: ([workload(kind, "web")], 8) for kind in ("Deployment", "ReplicaSet", "Job")},
    "CronJob": ([CRON], 8),
    "StatefulSet": (
        [workload("StatefulSet", "web", volumeClaimTemplates=[{"metadata": {"name": "d"}, "spec": STORAGE}])],
        3,
    ),
    "gang with a claim": ([gang(2, **USES_GPU), pod("p", **MEMBER, **USES_GPU)], 2),
}


@pytest.mark.parametrize("items, copies", FILES.values(), ids=FILES)
def test_fit_reads_any_workload(items, copies, tmp_path):
    path = tmp_path / "template.json"
    path.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    snapshot = cluster(
        node("a"), node("b", zone="b"), FAST, quota({"persistentvolumeclaims": "3"}), *gpus("ab")
    )
    assert kubestow.fit(snapshot, path, workers=1).to_dict()["optimal"]["copies"] == copies


def test_fit_admits_a_built_pod():
    built = kubestow.pod("p", namespace="shop")
    assert (
        kubestow.fit(cluster(node("a"), limit_range(default={"cpu": "2"})), built).to_dict()["optimal"][
            "copies"
        ]
        == 2
    )


@pytest.mark.slow
def test_fit_stops_doubling_without_time():
    """`fit` doubles the copies while they all fit, and heeds the time limit only from 256 pods on."""
    huge = node("a") | {"status": {"allocatable": {"cpu": "1000000", "pods": "1000000"}}}
    answer = kubestow.fit(cluster(huge, pod("p")), "p", time_limit=1e-6, workers=1).to_dict()
    assert (answer["tried"], answer["optimal"]["proven"]) == (256, False)


SIDECAR = {"name": "proxy", "restartPolicy": "Always", "resources": {"requests": {"cpu": "500m"}}}
# name -> (the running pod's spec, its annotations, the requests of a new pod of its workload)
SIBLINGS = {
    "sidecar": ({"initContainers": [SIDECAR]}, {}, {"cpu": 1500}),
    "added request": (containers(requests={"cpu": "1", "memory": "5"}), {}, {"cpu": 1000, "memory": 5}),
    "resized in place": ({"cpu": "2"}, {}, {"cpu": 1000}),
    "vertical autoscaler": ({"cpu": "2"}, {"vpaUpdates": "cpu"}, {"cpu": 2000}),
}


@pytest.mark.parametrize("change", [{"scale": "rs/web", "replicas": 2}, {"delete": "pod/old"}])
@pytest.mark.parametrize("spec, annotations, requests", SIBLINGS.values(), ids=SIBLINGS)
def test_a_new_pod_keeps_what_admission_added(change, spec, annotations, requests):
    old = with_metadata(pod("old", "a", "ReplicaSet/web", **spec), "annotations", annotations)
    after = changed(cluster(node("a"), workload("ReplicaSet", "web"), old), change).snapshot
    assert pod_requests(after.pods[-1]) == requests


def test_field_removed_from_template_is_not_treated_as_injected():
    snapshot = cluster(node("a"), *replicas("a", template={"initContainers": [SIDECAR]}))
    edit = {"set": "rs/web", "field": "spec.template.spec.initContainers", "value": None}
    assert pod_requests(changed(snapshot, edit, {"scale": "rs/web", "replicas": 2}).snapshot.pods[-1]) == {
        "cpu": 1000
    }


def test_a_deployment_stands_in_for_a_missing_replica_set():
    old = pod("old", "a", "ReplicaSet/web-7d4", labels={"pod-template-hash": "7d4"}, initContainers=[SIDECAR])
    after = changed(
        cluster(node("a"), workload("Deployment", "web"), old), {"scale": "deploy/web", "replicas": 2}
    )
    assert [pod_requests(item) for item in after.snapshot.pods] == [{"cpu": 1500}] * 2


def test_scaling_down_frees_quota():
    snapshot = cluster(node("a"), *replicas("aa"), quota({"pods": "2"}) | {"status": {"used": {"pods": "2"}}})
    answer = changed(snapshot, *({"scale": "rs/web", "replicas": n} for n in (0, 3)))
    assert len(answer.new_pods) == 2
    assert "cannot create 1 of its pods: ResourceQuota shop/team" in answer.notes[0]


# name -> (objects, the fate of the pod on node a if the node is deleted, and if it is only unreachable)
# `replicas("ab")` is a workload with one pod on node a and one on b.
FAILURES = {
    "plain": (replicas("ab"), "moves", "moves"),
    "spread": (replicas("ab", template=spread(ZONE)), "moves", "waits"),
    "spread that honours taints": (
        replicas("ab", template=spread(ZONE, nodeTaintsPolicy="Honor")),
        "moves",
        "moves",
    ),
    "spread that falls back": (
        replicas("ab", template=spread(ZONE, fallbackCriteria=["PreemptionFailed"])),
        "moves",
        "moves",
    ),
    "StatefulSet": (replicas("ab", "StatefulSet"), "moves", "waits"),
    "tolerates for ever": (
        replicas("ab", template={"tolerations": [{"operator": "Exists"}]}),
        "moves",
        "waits",
    ),
    "Job without retries": (replicas("a", "Job", backoffLimit=0), "lost", "lost"),
}


@pytest.mark.parametrize("objects, deleted, unreachable", FAILURES.values(), ids=FAILURES)
def test_an_outage_differs_from_deleting_nodes(objects, deleted, unreachable):
    scenarios = ({"changes": [{kind: "a"}]} for kind in ("zoneDown", "outage"))
    down, outage = kubestow.what_if(
        cluster(node("a"), node("b", zone="b"), *objects), *scenarios, workers=1
    ).answer.scenarios
    assert [item.change for item in (*down.pods, *outage.pods)] == [deleted, unreachable]
    assert any("--outage" in note for note in down.notes) == (deleted != unreachable)
