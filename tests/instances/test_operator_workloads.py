"""Operators' kinds are read through the table of kinds."""

import json

import pytest
from support.builders.ecosystem import KUEUE, RACK, nodes, obj, queue, solve, template
from support.releases import each_release  # noqa: F401

from kubestow.api.saving import save_snapshot
from kubestow.instances.anonymous.secrets import without_secrets
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.live.client import Response
from kubestow.instances.live.cluster import Target
from kubestow.instances.live.fetch import ClusterReader
from kubestow.instances.manifests import load_snapshot, snapshot_of
from kubestow.models.errors import InputError
from kubestow.models.kubernetes.custom_workloads import to_custom_workload
from kubestow.models.kubernetes.requests import pod_requests
from kubestow.models.kubernetes.workload_kinds import KindTable
from kubestow.models.kubernetes.workload_units import workload_units
from kubestow.runtime.progress import ignore_progress


def job_set(meta=None, annotations=None, **spec):
    job = {"spec": {"parallelism": 3, "completions": 2, "template": template(annotations)}}
    jobs = [{"name": "w", "replicas": 2, "template": job}]
    return obj("jobset.x-k8s.io/v1alpha2", "JobSet", "acme", meta, replicatedJobs=jobs, **spec)


def leader_worker_set(replicas=2, **fields):
    group = {"size": 3, "workerTemplate": template(), **fields}
    version = "leaderworkerset.x-k8s.io/v1"
    return obj(version, "LeaderWorkerSet", "acme", replicas=replicas, leaderWorkerTemplate=group)


ROLES = {"Master": {"template": template()}, "Worker": {"replicas": 4, "template": template()}}
PYTORCH = obj("kubeflow.org/v1", "PyTorchJob", "acme", pytorchReplicaSpecs=ROLES)
RAY = {
    "headGroupSpec": {"template": template()},
    "workerGroupSpecs": [{"groupName": "g", "minReplicas": 2, "numOfHosts": 3, "template": template()}],
}
RENDER = obj("example.com/v1", "Render", "acme", pools=[{"name": "a", "size": 3, "template": template()}])
RENDER_KIND = obj("kubestow/v1", "WorkloadKind", "render") | {
    "spec": {
        "group": "example.com",
        "kind": "Render",
        "startsTogether": True,
        "podSets": [{"each": "spec.pools", "namePath": "name", "count": ["size"]}],
    }
}


@pytest.mark.parametrize(
    "objects, pods",
    [
        ([job_set()], 4),
        ([leader_worker_set()], 6),
        ([PYTORCH], 5),
        ([obj("ray.io/v1", "RayCluster", "acme", **RAY)], 7),
        ([obj("ray.io/v1", "RayJob", "acme", rayClusterSpec=RAY), PYTORCH], 12),
        (
            [obj("workload.codeflare.dev/v1beta2", "AppWrapper", "acme", components=[{"template": PYTORCH}])],
            5,
        ),
        ([RENDER, RENDER_KIND], 3),
        ([RENDER_KIND, RENDER], 3),
        ([job_set({"uid": "stored"})], 0),
        ([job_set(suspend=True)], 0),
        ([job_set(managedBy=KUEUE + "multikueue")], 0),
    ],
)
def test_unsubmitted_workload_gets_its_pods(objects, pods):
    snapshot = snapshot_of(objects)
    assert (len(snapshot.pods), snapshot.ignored) == (pods, {})


def test_workload_unit_starts_all_or_nothing():
    assert len(solve([*nodes(a1x=5), leader_worker_set()]).plan.placed()) == 3
    assert not solve([*nodes(a1x=2), RENDER, RENDER_KIND]).plan.placed()


def test_queued_job_set_slices_default_to_its_jobs():
    item = job_set(
        {"labels": {KUEUE + "queue-name": "acme"}}, {KUEUE + "podset-slice-required-topology": RACK}
    )
    assert len(solve([*nodes(a1x=2, a2x=2), *queue(), item]).plan.placed()) == 4
    assert not solve([*nodes(a1x=3, a2x=1), *queue(), item]).plan.placed()


@pytest.mark.parametrize("fields, together", [({}, True), ({"restartPolicy": "None"}, False)])
def test_restart_policy_decides_whether_a_unit_restarts_together(fields, together):
    snapshot = snapshot_of([leader_worker_set(**fields)])
    units = workload_units(snapshot.pods, snapshot.custom_resources)
    expected = [("acme-0", 3, together), ("acme-1", 3, together)]
    assert [(unit.name, len(unit.pods), unit.restarts_together) for unit in units] == expected


@pytest.mark.parametrize(
    "item, message",
    [
        (leader_worker_set(size="three"), "leaderWorkerTemplate.size: must be an integer"),
        (leader_worker_set(workerTemplate=7), "must be a pod template"),
        (leader_worker_set(replicas=10**9), "the limit is"),
    ],
)
def test_invalid_workload_field_error_names_field(item, message):
    with pytest.raises(InputError, match=message):
        snapshot_of([item])


def test_anonymous_workload_gives_the_same_plan():
    objects = list(
        anonymous([*nodes(a1x=5), to_custom_workload(leader_worker_set(), KindTable())], Anonymiser())
    )
    assert "acme" not in str(objects)
    assert len(solve(objects).plan.placed()) == 3


SPARK = obj(
    "sparkoperator.k8s.io/v1beta2",
    "SparkApplication",
    "acme",
    type="Python",
    driver={"coreRequest": "500m", "memory": "512m"},
    executor={"instances": 2, "cores": 2, "memory": "2g", "gpu": {"name": "nvidia.com/gpu", "quantity": 1}},
)
CRON_JOB = obj(
    "batch/v1", "CronJob", "acme", jobTemplate={"spec": {"parallelism": 2, "template": template()}}
)
TASKS = {"tasks": [{"name": "t", "replicas": 3, "template": template()}]}
JOB_TEMPLATE = obj("flow.volcano.sh/v1alpha1", "JobTemplate", "first", **TASKS)
FLOWS = [{"name": "first"}, {"name": "second", "dependsOn": {"targets": ["first"]}}]
JOB_FLOW = obj("flow.volcano.sh/v1alpha1", "JobFlow", "acme", flows=FLOWS)
STEP = {"name": "a", "template": "work", "arguments": {"parameters": [{"name": "cpu", "value": "2"}]}}


def workflow(**main):
    work = {"name": "work", "container": {"resources": {"requests": {"cpu": "{{inputs.parameters.cpu}}"}}}}
    templates = [{"name": "main", **main}, work]
    return obj("argoproj.io/v1alpha1", "Workflow", "acme", entrypoint="main", templates=templates)


@pytest.mark.parametrize(
    "objects, pods",
    [
        ([CRON_JOB], 2),
        ([CRON_JOB | {"metadata": {"name": "acme", "uid": "stored"}}], 0),
        ([CRON_JOB | {"spec": CRON_JOB["spec"] | {"suspend": True}}], 0),
        ([obj("batch.volcano.sh/v1alpha1", "CronJob", "acme", jobTemplate={"spec": TASKS})], 3),
        ([JOB_FLOW, JOB_TEMPLATE], 3),
        ([JOB_TEMPLATE, JOB_FLOW], 3),
        ([JOB_FLOW], 0),
        ([workflow(steps=[[STEP, STEP | {"withItems": [1, 2]}], [STEP]])], 3),
        ([workflow(dag={"tasks": [STEP, STEP | {"depends": "a"}]})], 1),
        ([workflow(steps=[[{"template": "work"}]])], 0),
    ],
)
def test_cron_jobs_and_workflows_give_their_first_pods(objects, pods):
    snapshot = snapshot_of(objects, expand=True)
    assert len(snapshot.pods) == pods
    assert bool(snapshot.ignored) == (not pods)


def test_recursive_workflow_is_rejected():
    with pytest.raises(InputError, match="at most 10000 steps"):
        snapshot_of([workflow(steps=[[{"template": "main"}]])])


def test_spark_pods_request_their_memory_overhead():
    driver, executor, _ = (pod_requests(pod) for pod in snapshot_of([SPARK]).pods)
    assert (driver["cpu"], driver["memory"]) == (500, (512 + 384) * 2**20)
    assert (executor["cpu"], executor["memory"], executor["nvidia.com/gpu"]) == (
        2000,
        (2048 + 819) * 2**20,
        1,
    )


@pytest.mark.parametrize("anonymise", [False, True])
def test_snapshot_keeps_user_defined_kinds(tmp_path, anonymise):
    source, saved = tmp_path / "in.json", tmp_path / "out.json"
    source.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": [RENDER, RENDER_KIND]}))
    save_snapshot([str(source)], str(saved), "", ignore_progress, anonymise=anonymise)
    snapshot = load_snapshot(saved)
    assert (len(snapshot.pods), len(snapshot.pod_groups)) == (3, 1)
    assert any(name in saved.read_text() for name in ("Render", "acme", "example.com")) != anonymise


class RenderCluster:
    """A client whose cluster has one Render, under an irregular plural."""

    def get(self, path, query=None, retry=True):
        lists = {"/api/v1": [("nodes", "Node"), ("pods", "Pod")], "/apis/example.com/v1": [("rs", "Render")]}
        document = {
            "groups": [{"name": "example.com", "versions": [{"groupVersion": "example.com/v1"}]}],
            "resources": [{"name": n, "kind": kind, "verbs": ["list"]} for n, kind in lists.get(path, ())],
            "items": [RENDER] if path.endswith("/rs") else [],
        }
        return Response(document, None)


def test_live_cluster_lists_user_defined_kinds(tmp_path):
    (tmp_path / "kinds.json").write_text(json.dumps(RENDER_KIND))
    kinds = Target(kinds=str(tmp_path / "kinds.json")).workload_kinds()
    assert len(snapshot_of(without_secrets(ClusterReader(RenderCluster(), kinds=kinds).objects())).pods) == 3
    assert not snapshot_of(ClusterReader(RenderCluster()).objects()).pods


@pytest.mark.parametrize("entrypoint, cpu", [("main", 1000), ("work", 3000)])
def test_workflow_arguments_are_inputs_of_the_entrypoint_only(entrypoint, cpu):
    raw = workflow(steps=[[{"template": "work"}]])
    raw["spec"]["templates"][1]["inputs"] = {"parameters": [{"name": "cpu", "default": "1"}]}
    raw["spec"] |= {"entrypoint": entrypoint, "arguments": {"parameters": [{"name": "cpu", "value": "3"}]}}
    assert [pod_requests(pod)["cpu"] for pod in snapshot_of([raw]).pods] == [cpu]


@pytest.mark.parametrize(
    "sequence, pods",
    [
        ({"count": "3"}, 3),
        ({"start": "5", "count": 2}, 2),
        ({"start": "2", "end": "5"}, 4),
        ({"start": 1, "end": -1}, 3),
        ({"end": 2}, 3),
        ({"end": 0}, 1),
        ({"count": 0}, 0),
        ({"start": "{{steps.a.outputs.result}}", "end": "5"}, 0),
        ({"end": "{{steps.a.outputs.result}}"}, 0),
    ],
)
def test_workflow_sequence_gives_one_pod_per_number(sequence, pods):
    assert len(snapshot_of([workflow(steps=[[STEP | {"withSequence": sequence}]])]).pods) == pods


@pytest.mark.parametrize(
    "fields, workers",
    [
        ({"replicas": 3, "minReplicas": 1, "maxReplicas": 5}, 3),
        ({"replicas": 0, "minReplicas": 2}, 2),
        ({"replicas": 9, "maxReplicas": 2, "numOfHosts": 4}, 8),
        ({"replicas": 1, "maxReplicas": 0}, 0),
        ({"maxReplicas": 5}, 0),
        ({"replicas": 3, "minReplicas": 1, "suspend": True}, 0),
        ({"replicas": 3, "suspend": False}, 3),
    ],
)
def test_ray_worker_group_follows_its_bounds_and_suspension(fields, workers):
    groups = [{"groupName": "g", "template": template(), **fields}]
    cluster = obj("ray.io/v1", "RayCluster", "acme", **RAY | {"workerGroupSpecs": groups})
    assert len(snapshot_of([cluster]).pods) == 1 + workers
