"""Rules that controllers and admission apply to new pods, in the input and in its snapshots."""

import re
from datetime import UTC, datetime

import pytest
import yaml
from support.builders.ecosystem import (
    BLOCK,
    HOST,
    KUEUE,
    job,
    job_set,
    leader_set,
    nodes,
    obj,
    placed_count,
    pod_set,
    pods,
    quota_queue,
    replicated_job,
    solve,
    template,
    with_saved_copies,
    workload,
)

import kubestow
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import InputError
from kubestow.models.kubernetes import jobset, lws
from kubestow.models.kubernetes.annotations import RUNS_FOR
from kubestow.outcomes.queues.conditions import STARTS_IN_PART

EXCLUSIVE_JOBS = {"annotations": {jobset.EXCLUSIVE: BLOCK}}
EXCLUSIVE_GROUPS = {"annotations": {lws.EXCLUSIVE: BLOCK}}
QUEUED = {"labels": {f"{KUEUE}queue-name": "acme"}}
CLAIM = {
    "metadata": {"name": "data"},
    "spec": {
        "storageClassName": "b",
        "accessModes": ["ReadWriteMany"],
        "resources": {"requests": {"storage": "1"}},
    },
}
STORAGE_IN_BLOCK_B = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "metadata": {"name": "b"},
    "provisioner": "acme.io",
    "volumeBindingMode": "WaitForFirstConsumer",
    "allowedTopologies": [{"matchLabelExpressions": [{"key": BLOCK, "values": ["b"]}]}],
}


def label_values(workload, key):
    return [pod.metadata.labels.get(key) for pod in snapshot_of([workload]).pods]


def after(status):
    return replicated_job("b", 2, dependsOn=[{"name": "a", "status": status}])


@pytest.mark.parametrize(
    "second, order, placed",
    [
        (after("Complete"), "AnyOrder", 1),
        (after("Ready"), "AnyOrder", 1),
        (replicated_job("b", 2), "InOrder", 1),
        (replicated_job("b", 2), "AnyOrder", 3),
    ],
)
def test_jobset_creates_only_jobs_that_wait_for_no_other(second, order, placed):
    new = job_set(replicated_job("a"), second, startupPolicy={"startupPolicyOrder": order})
    assert placed_count([*nodes(a1x=4), new]) == placed


def test_queued_jobset_with_a_dependency_is_conditional():
    new = job_set(replicated_job("a"), after("Complete"), meta=QUEUED)
    [condition, _starts_in_part] = solve([*nodes(a1x=1), *quota_queue(8), new]).conditions
    assert "dependsOn" in condition.cause


def test_jobset_numbers_its_jobs_by_replicated_job_group_and_set():
    new = job_set(replicated_job("a"), replicated_job("b", groupName="x"), replicated_job("c", 2, replicas=2))
    indices = ("job-index", "job-group-index", "job-global-index")
    assert ["".join(label_values(new, jobset.PREFIX + key)) for key in indices] == [
        "000011",
        "001122",
        "012233",
    ]


@pytest.mark.parametrize(
    "size, policy, subgroups",
    [(4, "LeaderWorker", "0011"), (5, "LeaderWorker", "00011"), (5, "LeaderExcluded", "-0011")],
)
def test_leader_worker_set_numbers_its_subgroups(size, policy, subgroups):
    new = leader_set(size, subGroupPolicy={"subGroupSize": 2, "subGroupPolicyType": policy})
    assert "".join(value or "-" for value in label_values(new, lws.SUBGROUP_INDEX)) == subgroups


def test_selector_of_a_controllers_label_survives_snapshots():
    term = {"topologyKey": HOST, "labelSelector": {"matchLabels": {lws.WORKER_INDEX: "0"}}}
    pod = template(affinity={"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}})
    assert placed_count([*nodes(a1x=4), leader_set(1, 2, workerTemplate=pod)]) == 1


@pytest.mark.slow
@pytest.mark.parametrize("block_b, jobs_placed, groups_placed", [(1, 0, 2), (2, 4, 4)])
def test_exclusive_group_needs_a_domain_to_itself(block_b, jobs_placed, groups_placed):
    cluster = nodes(a1x=4, b1x=block_b, c1x=1)
    assert (
        placed_count([*cluster, job_set(replicated_job("a", 2, replicas=2), meta=EXCLUSIVE_JOBS)])
        == jobs_placed
    )
    assert placed_count([*cluster, leader_set(2, 2, EXCLUSIVE_GROUPS)]) == groups_placed


@pytest.mark.slow
@pytest.mark.parametrize("second_node, placed", [("a2x", 4), ("b1x", 0)])
def test_exclusive_subgroups_stay_in_their_groups_domain(second_node, placed):
    meta = {"annotations": {lws.EXCLUSIVE: BLOCK, lws.SUBGROUP_EXCLUSIVE: HOST}}
    new = leader_set(4, meta=meta, subGroupPolicy={"subGroupSize": 2})
    assert placed_count([*nodes(a1x=4, **{second_node: 2}), new]) == placed


@pytest.mark.slow
@pytest.mark.parametrize("second_node, placed", [("a2x", 0), ("b1x", 2)])
def test_jobset_with_a_kueue_workload_keeps_its_exclusive_topology(second_node, placed):
    stored = job_set(
        replicated_job("a", replicas=2), meta=EXCLUSIVE_JOBS | QUEUED | {"uid": "1"}, suspend=True
    )
    owner = {
        "apiVersion": stored["apiVersion"],
        "kind": "JobSet",
        "name": "acme",
        "uid": "1",
        "controller": True,
    }
    record = workload(pod_set(2, "a"), meta={"ownerReferences": [owner]})
    objects = [*nodes(a1x=4, **{second_node: 2}), *quota_queue(8), stored, record]
    assert placed_count(objects, causes=() if placed else (STARTS_IN_PART,)) == placed
    stored["spec"]["suspend"] = False  # its pods then come from the Workload
    [condition] = solve([*nodes(a1x=4), *quota_queue(8), stored, record]).conditions
    assert "exclusive topology" in condition.cause


def test_node_selector_strategy_uses_the_labelled_nodes():
    meta = {"annotations": {jobset.EXCLUSIVE: BLOCK, jobset.NODE_SELECTOR: "true"}}
    cluster = [*nodes(a1x=4), *nodes({jobset.NAMESPACED_JOB: "default_acme-a-0"}, b1x=1)]
    objects = [*cluster, job_set(replicated_job("a"), meta=meta)]
    assert set(solve(objects).plan.placed().values()) == {"b1x"}
    assert placed_count(objects) == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    "new, copies",
    [
        (leader_set(2, meta=EXCLUSIVE_GROUPS), 2),
        (leader_set(1, volumeClaimTemplates=[CLAIM]), 2),
        (job_set(replicated_job("a", 2), meta=EXCLUSIVE_JOBS), 2),
        (job_set(replicated_job("a"), after("Ready")), 3),
    ],
)
def test_fit_applies_the_controllers_rules_to_each_copy(tmp_path, new, copies):
    (tmp_path / "new.yaml").write_text(yaml.safe_dump(new))
    cluster = snapshot_of([*nodes(a1x=8, b1x=2, c1x=1), STORAGE_IN_BLOCK_B])
    result = kubestow.fit(cluster, tmp_path / "new.yaml", workers=1)
    assert result.to_dict()["optimal"]["copies"] == copies


def test_claims_restrict_the_pods_that_mount_them():
    mounting = template()
    mounting["spec"]["containers"][0]["volumeMounts"] = [{"name": "data", "mountPath": "/data"}]
    cluster = [*nodes(a1x=8, b1x=1), STORAGE_IN_BLOCK_B]
    for size, placed in ((1, 2), (2, 0)):
        jobs = replicated_job("a", size, mounting), replicated_job("b")
        assert (
            placed_count([*cluster, job_set(*jobs, volumeClaimPolicies=[{"templates": [CLAIM]}])]) == placed
        )
    assert placed_count([*cluster, leader_set(1, 3, volumeClaimTemplates=[CLAIM])]) == 1


def test_error_names_upstreams_field():
    with pytest.raises(InputError, match=r"spec\.leaderWorkerTemplate\.subGroupPolicy\.subGroupSize"):
        snapshot_of([leader_set(2, subGroupPolicy={"subGroupSize": 0})])


@pytest.mark.parametrize("new", [job(1, {}), workload(pod_set(1)), leader_set(1, meta=QUEUED)])
@pytest.mark.parametrize("gates, placed", [("acme.io/budget", 0), ("", 1)])
def test_kueue_admits_no_gated_workload(new, gates, placed):
    gated = new | {"metadata": new["metadata"] | {"annotations": {f"{KUEUE}admission-gated-by": gates}}}
    assert placed_count([*nodes(a1x=4), *quota_queue(8), gated]) == placed


@pytest.mark.parametrize(
    "queue, meta, placed", [("default", {}, 0), ("acme", {}, 2), ("default", {"uid": "1"}, 2)]
)
def test_only_a_new_job_joins_the_default_local_queue(queue, meta, placed):
    new = obj("batch/v1", "Job", "acme", meta, parallelism=2, template=template())
    assert placed_count([*nodes(a1x=4), *quota_queue(1, queue), new], expand=True) == placed


@pytest.mark.parametrize("hour, evicted, placed", [(1, "", 0), (2, "", 1), (2, "2026-01-01T01:00:00Z", 0)])
def test_kai_preempts_only_after_the_delay(hour, evicted, placed):
    version = "scheduling.run.ai/v2alpha2"
    meta = {
        "creationTimestamp": "2026-01-01T00:00:00Z",
        "annotations": {"kai.scheduler/last-eviction-timestamp": evicted},
    }
    objects = [
        *nodes(a1x=1),
        obj("scheduling.run.ai/v2", "Queue", "team", resources={"cpu": {"quota": -1, "limit": -1}}),
        obj(version, "PodGroup", "old", queue="team"),
        obj(version, "PodGroup", "new", meta, queue="team", preemptionDelay="1h30m"),
        *pods("old", 1, annotations={"pod-group-name": "old"}, nodeName="a1x"),
        *pods("new", 1, annotations={"pod-group-name": "new"}, priority=50),
    ]
    assert placed_count(objects, now=datetime(2026, 1, 1, hour, tzinfo=UTC)) == placed


def test_expand_gives_a_daemon_set_a_pod_on_each_eligible_node_without_one():
    cluster = nodes(a1x=2, a2x=2, a3x=2, a4x=2, b1x=2)
    cluster[1]["spec"] = {"unschedulable": True}
    cluster[2]["spec"] = {"taints": [{"key": "acme", "effect": "NoSchedule"}]}
    pod = template(restartPolicy="Always", nodeSelector={BLOCK: "a"}) | {"metadata": {"labels": {"app": "a"}}}
    agent = obj("apps/v1", "DaemonSet", "agent", selector={"matchLabels": {"app": "a"}}, template=pod)
    [running] = pods("agent", 1, nodeName="a4x")
    running["metadata"]["ownerReferences"][0] |= {"apiVersion": "apps/v1", "kind": "DaemonSet"}
    assert sorted(solve([*cluster, agent, running], expand=True).plan.placed().values()) == ["a1x", "a2x"]


@pytest.mark.parametrize(
    "running, selector, placed",
    [([], {}, 1), ([], {BLOCK: "a"}, 0), (pods("old", 1, nodeName="a1x"), {}, 3)],
    ids=["added", "conflict", "plugin-is-off"],
)
def test_namespace_node_selector_applies_to_new_pods(running, selector, placed):
    meta = {"annotations": {"scheduler.alpha.kubernetes.io/node-selector": f"{BLOCK}=b"}}
    new = obj("batch/v1", "Job", "new", parallelism=3, template=template(nodeSelector=selector))
    objects = [*nodes(a1x=8, b1x=1), obj("v1", "Namespace", "default", meta), *running, new]
    assert placed_count(objects, expand=True) == placed


@pytest.mark.parametrize("on_pod, in_template, placed", [(1, 0, 1), (1, 1, 0), (0, 0, 0)])
def test_extended_resource_toleration_is_inferred_from_a_running_pod(on_pod, in_template, placed):
    gpu = "nvidia.com/gpu"
    tolerations = [{"key": gpu, "operator": "Exists", "effect": "NoSchedule"}]
    containers = [{"name": "main", "image": "acme", "resources": {"limits": {gpu: 1}}}]
    [node] = nodes(a1x=8)
    node["spec"] = {"taints": [{"key": gpu, "effect": "NoSchedule"}]}
    node["status"]["allocatable"][gpu] = 2
    objects = [
        node,
        obj(
            "batch/v1",
            "Job",
            "old",
            template=template(containers=containers, tolerations=in_template * tolerations),
        ),
        *pods("old", 1, containers=containers, tolerations=on_pod * tolerations, nodeName="a1x"),
        obj("batch/v1", "Job", "new", template=template(containers=containers)),
    ]
    assert placed_count(objects, expand=True) == placed


def simulated(tmp_path, cluster, *added):
    events = [{"at": "1s", "add": list(added)}]
    scenario = {"name": "s", "duration": "100s", "cluster": {"objects": cluster}, "events": events}
    (tmp_path / "s.yaml").write_text(yaml.safe_dump(scenario))
    return kubestow.simulate(tmp_path / "s.yaml")


@pytest.mark.slow
@pytest.mark.parametrize("cores, scheduled", [(1, 0), (2, 2)])
def test_simulated_job_joins_the_default_local_queue(tmp_path, cores, scheduled):
    new = obj("batch/v1", "Job", "acme", parallelism=2, template=template())
    assert f"{scheduled} pods scheduled" in str(
        simulated(tmp_path, [*nodes(a1x=4), *quota_queue(cores, "default")], new)
    )


@pytest.mark.slow
@pytest.mark.parametrize("scheduler", ["greedy", "optimal"])
@pytest.mark.parametrize("is_initial", [False, True])
@pytest.mark.parametrize(
    "status, cores, duration, created, scheduled",
    [
        ("Complete", 4, 20, 2, 2),
        ("Complete", 2, 60, 4, 4),
        ("Ready", 4, 20, 4, 4),
        ("Ready", 3, 20, 4, 2),
        ("Ready", 3, 60, 4, 4),
        ("Ready", 1, 60, 2, 0),
        ("InOrder", 4, 20, 4, 4),
    ],
)
def test_simulated_job_starts_after_its_dependency(
    tmp_path, scheduler, is_initial, status, cores, duration, created, scheduled
):
    first = replicated_job(
        "a", 2, pod=template() | {"metadata": {"annotations": {RUNS_FOR: str(30 * 10**9)}}}
    )
    new = job_set(first, after(status))
    if status == "InOrder":
        new = job_set(first, replicated_job("b", 2), startupPolicy={"startupPolicyOrder": status})
    scenario = {"name": "s", "duration": f"{duration}s", "cluster": {"objects": nodes(a1x=cores)}}
    if is_initial:
        scenario["cluster"]["objects"] = list(with_saved_copies([*nodes(a1x=cores), new]))[-1]
    else:
        scenario["events"] = [{"at": "1s", "add": [new]}]
    (tmp_path / "s.yaml").write_text(yaml.safe_dump(scenario))
    result = kubestow.simulate(tmp_path / "s.yaml", scheduler=scheduler)
    counts = re.findall(r"  pods (?:scheduled|pending at the end) +(\d+)", str(result))
    assert list(map(int, counts)) == [scheduled, created - scheduled]
    assert not result.conditions


@pytest.mark.slow
def test_simulated_dependency_on_several_waves_of_pods_is_conditional(tmp_path):
    first = replicated_job("a")
    first["template"]["spec"]["completions"] = 5
    result = simulated(
        tmp_path,
        nodes(a1x=8),
        job_set(first, after("Complete")),
        leader_set(2, meta={"name": "b"}),
    )
    [condition] = result.conditions
    assert "dependsOn" in condition.cause
    assert "3 pods scheduled" in str(result)


def test_kueue_admits_workloads_of_one_name_separately():
    workers = {"Worker": {"replicas": 3, "template": template()}}
    workloads = [
        job_set(replicated_job("a", 2)),
        obj("kubeflow.org/v1", "PyTorchJob", "acme", pytorchReplicaSpecs=workers),
    ]
    queues = quota_queue(2)
    [name] = (item["metadata"]["name"] for item in queues if item["kind"] == "LocalQueue")
    for item in workloads:
        item["metadata"]["labels"] = {"kueue.x-k8s.io/queue-name": name}
    assert len(kubestow.greedy(snapshot_of([*nodes(a1x=9), *queues, *workloads])).placed) == 2


@pytest.mark.parametrize(
    "enabled, options, placed", [(False, {}, 1), (True, {}, 0), (True, {"resources": {}}, 1)]
)
def test_ray_head_includes_its_autoscaler(enabled, options, placed):
    spec = {"enableInTreeAutoscaling": enabled, "autoscalerOptions": options}
    new = obj("ray.io/v1", "RayCluster", "acme", headGroupSpec={"template": template()}, **spec)
    assert placed_count([*nodes(a1x=1), new]) == placed


@pytest.mark.parametrize("key", ["ray.io/node-type", "ray.io/group", "training.kubeflow.org/replica-type"])
def test_anti_affinity_selects_the_operators_role_label(key):
    term = {"topologyKey": HOST, "labelSelector": {"matchLabels": {key: "worker"}}}
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    workers = {"replicas": 2, "template": template(affinity=affinity)}
    ray = obj("ray.io/v1", "RayCluster", "acme", workerGroupSpecs=[workers | {"groupName": "worker"}])
    gang = obj("kubeflow.org/v1", "TFJob", "acme", tfReplicaSpecs={"Worker": workers})
    new, placed = (ray, 1) if key.startswith("ray") else (gang, 0)
    assert placed_count([*nodes(a1x=4), new]) == placed


def test_queued_ray_job_is_conditional_on_its_submitter():
    new = obj(
        "ray.io/v1", "RayJob", "acme", QUEUED, rayClusterSpec={"headGroupSpec": {"template": template()}}
    )
    [condition] = solve([*nodes(a1x=1), *quota_queue(1), new]).conditions
    assert "submitter" in condition.cause
