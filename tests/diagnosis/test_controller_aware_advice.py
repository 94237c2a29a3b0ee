"""Advice allows for autoscalers, the disruption controller, shared claims and the rules of queues."""

import pytest
from rich.console import Console, Group
from support.builders import dumps

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.reports.terminal.assumptions import assumptions_section

SEARCH = {"workers": 1, "time_limit": 600}
NODES = [dumps.node("a"), dumps.node("b")]
HPA, KEDA = ("HorizontalPodAutoscaler", "autoscaling/v2"), ("ScaledObject", "keda.sh/v1alpha1")


def words(result):
    return " ".join(str(result).split())


def drain(replicas, limit, *extra, **fields):
    selector = {"matchExpressions": [{"key": "app", "operator": "In", "values": ["web"]}]}
    budget = dumps.raw(
        "PodDisruptionBudget", "ml/keep", "policy/v1", spec={"selector": selector, **limit}, **fields
    )
    pods = [dumps.pod(f"ml/web-{k}", "b" if k else "a") for k in range(replicas)]
    workload = dumps.workload("ReplicaSet", "ml/web", replicas, reports=replicas)
    return ks.drain(snapshot_of([*NODES, workload, budget, *pods, *extra]), ["a"], **SEARCH).answer


def autoscaler(kind, version, **spec):
    return dumps.raw(
        kind, "ml/auto", version, spec={"scaleTargetRef": {"kind": "ReplicaSet", "name": "web"}, **spec}
    )


def finished_job_pod():
    pod = dumps.pod("ml/backup-0", "b") | {"status": {"phase": "Succeeded"}}
    pod["metadata"]["labels"] |= {"job-name": "backup", "controller-uid": "j"}
    pod["metadata"]["ownerReferences"][0] |= {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "name": "backup",
        "uid": "j",
    }
    return pod


@pytest.mark.parametrize(
    "autoscalers, spec",
    [
        ([autoscaler(*HPA, maxReplicas=3)], '{"minReplicas":2}'),
        ([autoscaler(*HPA, maxReplicas=1)], '{"minReplicas":2,"maxReplicas":2}'),
        ([autoscaler(*KEDA), autoscaler(*HPA, maxReplicas=100)], '{"minReplicaCount":2}'),
    ],
)
def test_more_replicas_are_set_in_the_autoscaler(autoscalers, spec):
    fix, kind = drain(1, {"minAvailable": 1}, *autoscalers).fixes[0], autoscalers[0]["kind"]
    assert fix.steps[0].object == f"{kind} ml/auto"
    assert fix.kubectl == (
        f"""kubectl patch {kind.lower()} auto -n ml --type=merge -p '{{"spec":{spec}}}'""",
    )


def test_failed_sync_is_fixed_by_selector_or_integer():
    condition = {"type": "DisruptionAllowed", "status": "False", "reason": "SyncFailed"}
    status = {"disruptionsAllowed": 0, "conditions": [condition]}
    narrower, integer = drain(3, {"minAvailable": "51%"}, finished_job_pod(), status=status).fixes
    assert '["web"]},{"key":"job-name","operator":"DoesNotExist"}]' in narrower.kubectl[0]
    assert integer.steps[0].text == "minAvailable 2 instead of 51%"


@pytest.mark.parametrize(
    "limit, fails",
    [({"minAvailable": "51%"}, True), ({"maxUnavailable": 1}, True), ({"minAvailable": 2}, False)],
)
def test_budget_that_cannot_sync_is_a_condition(limit, fails):
    assert ("pods of Job ml/backup" in dumps.causes(drain(3, limit, finished_job_pod()))) == fails


@pytest.mark.parametrize("namespace, is_owned", [("ml", False), ("ml", True), ("other", False)])
def test_claim_that_holds_the_device_is_named(namespace, is_owned):
    api, driver = "resource.k8s.io/v1", "gpu.example.com"
    pool = {"name": "a", "generation": 1, "resourceSliceCount": 1}
    spec = {"devices": {"requests": [{"name": "g", "exactly": {"deviceClassName": driver}}]}}
    user = {"name": "user", "uid": "uid-Pod-user"}
    results = [{"request": "g", "driver": driver, "pool": "a", "device": "g"}]
    status = {"allocation": {"devices": {"results": results}}, "reservedFor": [user | {"resource": "pods"}]}
    meta = {"ownerReferences": [user | {"apiVersion": "v1", "kind": "Pod"}] if is_owned else []}
    objects = [
        dumps.raw("DeviceClass", driver, api, spec={}),
        dumps.raw(
            "ResourceSlice",
            "a",
            api,
            spec={"driver": driver, "nodeName": "a", "pool": pool, "devices": [{"name": "g"}]},
        ),
        dumps.raw("ResourceClaim", f"{namespace}/held", api, metadata=meta, spec=spec, status=status),
        dumps.raw("ResourceClaim", "ml/new", api, spec=spec),
        dumps.pod(f"{namespace}/user", "a", resourceClaims=[{"name": "g", "resourceClaimName": "held"}]),
        dumps.pod("ml/p", owner="p", resourceClaims=[{"name": "g", "resourceClaimName": "new"}]),
    ]
    text = words(ks.pending(snapshot_of([*NODES, *objects]), **SEARCH))
    assert f"held by ResourceClaim {namespace}/held" in text


@pytest.mark.parametrize("queue", ["root", "team", "leaf"])
def test_kai_job_in_a_parent_queue_is_told_the_leaves(queue):
    resources = {"cpu": {"quota": -1, "limit": -1}}
    queues = [
        dumps.raw("Queue", name, "scheduling.run.ai/v2", spec={"parentQueue": parent, "resources": resources})
        for name, parent in {"root": "", "team": "root", "leaf": "team"}.items()
    ]
    pod = dumps.pod("ml/p", schedulerName="kai-scheduler")
    pod["metadata"]["labels"]["kai.scheduler/queue"] = queue
    text = words(ks.pending(snapshot_of([*NODES, *queues, pod]), **SEARCH))
    assert (f"Queue {queue} is a parent" in text) == ("use a leaf: leaf" in text) == (queue != "leaf")


@pytest.mark.slow
@pytest.mark.parametrize("min_partitions, sizes", [(1, ["3"]), (2, [])])
def test_volcano_job_shrinks_by_whole_partitions(min_partitions, sizes):
    api, policy = "scheduling.volcano.sh/v1beta1", {"partitionSize": 3, "minPartitions": min_partitions}
    task = {"name": "w", "replicas": 6, "partitionPolicy": policy, "template": {"spec": dumps.pod_spec("1")}}
    job = dumps.raw("Job", "ml/train", "batch.volcano.sh/v1alpha1", spec={"minAvailable": 6, "tasks": [task]})
    owner = {
        "apiVersion": job["apiVersion"],
        "kind": "Job",
        "name": "train",
        "uid": "uid-Job-train",
        "controller": True,
    }
    spec = {"minMember": 6, "minResources": {"cpu": "6"}}
    group = dumps.raw("PodGroup", "ml/train-1", api, metadata={"ownerReferences": [owner]}, spec=spec)
    queue = dumps.raw("Queue", "default", api, spec={"capability": {"cpu": "5"}})
    result = ks.suggest(snapshot_of([*NODES, job, group, queue]), None, **SEARCH)
    steps = [step for each in result.answer.answers[0].suggestions for step in each.steps]
    assert [step.text.split()[1] for step in steps if step.kind == "minCount"] == sizes
    assert "spec.capability[cpu] from 5 to 6" in words(result)
    assert "conditional: not modelled: minResources" in words(result)
    assert "# in task w of Job/train, let container main request 833m cpu" in words(result)


def test_wrapped_assumption_keeps_its_indent():
    console = Console(width=16, force_terminal=True, color_system=None)
    with console.capture() as capture:
        console.print(Group(*assumptions_section(["pods stay unready"])))
    assert capture.get().splitlines()[2:] == ["  - pods stay", "    unready"]
