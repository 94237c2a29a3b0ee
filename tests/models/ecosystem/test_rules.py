"""An unknown name makes the answer conditional for the pods that its object governs, and only for those."""

from dataclasses import replace

import pytest
import yaml
from support.builders.ecosystem import (
    KUEUE,
    hypernode,
    job,
    job_set,
    leader_set,
    nodes,
    obj,
    pod_set,
    pods,
    quota_queue,
    replicated_job,
    template,
    with_saved_copies,
    workload,
)

import kubestow
from kubestow.api.notes import conditions_on
from kubestow.instances.manifests import snapshot_of
from kubestow.models.conditions import conditions_of

VOLCANO, KAI = "scheduling.volcano.sh/v1beta1", "scheduling.run.ai/v2"
BYSTANDER = obj("v1", "Pod", "bystander", **template()["spec"])
# By key prefix: objects that all govern two pending pods.
CLUSTERS = {
    "jobset.sigs.k8s.io": lambda: [job_set(replicated_job("a", 2))],
    "leaderworkerset.sigs.k8s.io": lambda: [leader_set(2)],
    "ray.io": lambda: [
        obj(
            "ray.io/v1",
            "RayJob",
            "acme",
            rayClusterSpec={"workerGroupSpecs": [{"groupName": "a", "replicas": 2, "template": template()}]},
        )
    ],
    "training.kubeflow.org": lambda: [
        obj(
            "kubeflow.org/v1",
            "TFJob",
            "acme",
            tfReplicaSpecs={"Worker": {"replicas": 2, "template": template()}},
        )
    ],
    "kueue.x-k8s.io": lambda: [*quota_queue(8), workload(pod_set(2))],
    "volcano.sh": lambda: [
        obj(VOLCANO, "Queue", "root"),
        obj(VOLCANO, "Queue", "default", parent="root"),
        hypernode("rack", 1, {"exactMatch": {"name": "a1x"}}),
        obj("batch.volcano.sh/v1alpha1", "Job", "acme", tasks=[{"replicas": 2, "template": template()}]),
    ],
    "kai.scheduler": lambda: [
        obj(KAI, "Queue", "root"),
        obj(KAI, "Queue", "team", parentQueue="root"),
        obj(f"{KAI}alpha2", "PodGroup", "acme", queue="team"),
        *pods("acme", 2, annotations={"pod-group-name": "acme"}),
    ],
    "scheduling.x-k8s.io": lambda: [
        obj("scheduling.x-k8s.io/v1alpha1", "PodGroup", "acme"),
        *pods("acme", 2, {"scheduling.x-k8s.io/pod-group": "acme"}),
    ],
}
GOVERNORS = [
    pytest.param(prefix, k, id=f"{prefix}-{item['kind']}-{k}")
    for prefix, build in CLUSTERS.items()
    for k, item in enumerate(build())
    if item["kind"] != "Pod"
]


def causes(objects, harmless=(), **options):
    """Count the pods of each condition, which must be the same in every saved copy."""
    counts = []
    for copy in with_saved_copies([*nodes(a1x=8), BYSTANDER, *objects]):
        conditions = conditions_on(replace(snapshot_of(copy, **options), harmless=harmless))
        counts.append({item.cause.removeprefix("not modelled: "): len(item.pods) for item in conditions})
    assert counts[1:] == counts[:-1]
    return counts[0]


@pytest.mark.parametrize("prefix, index", GOVERNORS)
def test_unknown_field_label_and_annotation_are_named(prefix, index):
    objects = CLUSTERS[prefix]()
    assert causes(objects) == {}
    item = objects[index]
    item["spec"]["ceiling"] = {}
    item["metadata"] |= {"labels": {f"{prefix}/a": "1"}, "annotations": {f"beta.{prefix}/b": "1"}}
    names = (f"the {item['kind']} field spec.ceiling", f"{prefix}/a", f"beta.{prefix}/b")
    assert causes(objects) == dict.fromkeys(names, 2)


@pytest.mark.parametrize("prefix", CLUSTERS)
def test_unknown_kind_and_node_key_affect_only_the_projects_pods(prefix):
    objects = [
        *CLUSTERS[prefix](),
        obj(f"{prefix}/v1", "Ceiling", "acme"),
        *nodes({f"{prefix}/a": "1"}, b1x=1),
    ]
    assert causes(objects) == {"Ceiling objects": 2, f"{prefix}/a": 2}


def test_unknown_names_in_a_replicated_job_have_upstreams_paths():
    entry = replicated_job("a", pod=template(nodeSelecter={}))
    entry["template"]["spec"]["ceiling"] = 1
    entry["template"]["metadata"] = {"annotations": {"jobset.sigs.k8s.io/a": "1"}}
    path = "spec.replicatedJobs.template.spec.ceiling"
    assert causes([job_set(entry)]) == {f"the JobSet field {path}": 1, "jobset.sigs.k8s.io/a": 1}
    note = snapshot_of([job_set(entry)]).notes[0]
    assert "spec.replicatedJobs[0].template.spec.template.spec.nodeSelecter: unknown field" in note


@pytest.mark.parametrize("meta, expected", [({"uid": "1"}, {"the Pod field spec.ceiling": 1}), ({}, {})])
def test_unknown_pod_field_is_a_rule_only_if_it_was_stored(meta, expected):
    pod = obj("v1", "Pod", "acme", meta, **template(ceiling=1)["spec"])
    assert causes([pod]) == expected
    assert (
        causes([obj("batch/v1", "Job", "acme", meta, template=template(ceiling=1))], expand=True) == expected
    )


@pytest.mark.parametrize("value, pod_count", [("mutex", 1), ("binpack", None)])
def test_neutral_value_is_no_condition(value, pod_count):
    key = "hami.io/gpu-scheduler-policy"
    assert causes(pods("acme", 1, annotations={key: value})).get(key) == pod_count


@pytest.mark.parametrize("scheduler, pod_count", [("hami-scheduler", 1), ("default-scheduler", None)])
def test_unknown_nvidia_annotation_counts_only_for_a_gpu_scheduler(scheduler, pod_count):
    objects = pods("acme", 1, annotations={"nvidia.com/a": "1"}, schedulerName=scheduler)
    assert causes(objects).get("nvidia.com/a") == pod_count


@pytest.mark.parametrize("pattern", ["ceiling", "spec.ceiling", "JobSet.spec.ceiling", "JobSet.*"])
def test_declared_field_is_harmless(pattern):
    objects = [job_set(replicated_job("a"), meta={"labels": {"jobset.sigs.k8s.io/a": "1"}}, ceiling=1)]
    assert causes(objects, (pattern,)) == {"jobset.sigs.k8s.io/a": 1}


def test_rule_of_a_victim_is_a_condition():
    snapshot = snapshot_of(
        [*nodes(a1x=1), *pods("acme", 1, {"volcano.sh/cooldown-time": "1h"}, nodeName="a1x")]
    )
    [condition] = conditions_of(snapshot, (), victims=snapshot.pods)
    assert (condition.cause, condition.pods) == (
        "not modelled: volcano.sh/cooldown-time",
        ("default/acme-0",),
    )


@pytest.mark.slow
def test_fit_names_the_rules_of_its_file_and_of_the_queue(tmp_path):
    queue, new = quota_queue(8), job(2, {})
    queue[2]["spec"]["ceiling"] = 1
    new["metadata"]["labels"][f"{KUEUE}a"] = "1"
    (tmp_path / "job.yaml").write_text(yaml.safe_dump(new))
    result = kubestow.fit(snapshot_of([*nodes(a1x=4), *queue]), tmp_path / "job.yaml", workers=1)
    assert [item.cause.split()[-1] for item in result.conditions] == ["spec.ceiling", f"{KUEUE}a"]


@pytest.mark.parametrize("marked", [0, 1])
def test_workloads_of_one_name_keep_their_own_conditions(marked):
    workloads = [job_set(replicated_job("a", 2)), leader_set(3)]
    assert workloads[0]["metadata"]["name"] == workloads[1]["metadata"]["name"]
    workloads[marked]["spec"]["ceiling"] = 1
    assert list(causes(workloads).values()) == [2 + marked]


@pytest.mark.parametrize(
    "prefix, path",
    [
        ("jobset.sigs.k8s.io", "replicatedJobs.template.spec.template"),
        ("leaderworkerset.sigs.k8s.io", "leaderWorkerTemplate.workerTemplate"),
        ("ray.io", "rayClusterSpec.workerGroupSpecs.template"),
        ("training.kubeflow.org", "tfReplicaSpecs.Worker.template"),
        ("volcano.sh", "tasks.template"),
        ("kueue.x-k8s.io", "podSets.template"),
    ],
)
def test_key_beside_a_pod_templates_spec_is_named(prefix, path):
    objects = CLUSTERS[prefix]()
    part = objects[-1]["spec"]
    for name in path.split("."):
        part = part[name][0] if isinstance(part[name], list) else part[name]
    part["nodeSelector"] = {"a": "b"}
    field = f"spec.{path.replace('.Worker', '')}.nodeSelector"
    assert causes(objects) == {f"the {objects[-1]['kind']} field {field}": 2}


def test_hami_reads_only_its_own_prefix_on_nodes():
    [node] = nodes(b1x=1)
    node["metadata"]["annotations"] = {"nvidia.com/gpu-driver-upgrade-enabled": "true", "hami.io/a": "1"}
    names = causes([node, *pods("acme", 1, schedulerName="hami-scheduler")])
    assert [name for name in names if "/" in name] == ["hami.io/a"]


@pytest.mark.parametrize("version", ["1.36", "1.37"])
def test_rule_of_a_gangs_victim_is_a_condition(version):
    old = kubestow.pod("old").req(cpu="2").on("n").annotate("volcano.sh/a", "1")
    new = kubestow.pod("new").req(cpu="1").priority(5).member("g").times(2)
    group = kubestow.group("g", gang=2, priority=5)
    cluster = kubestow.cluster(kubestow.node("n", cpu="2"), old, group, new, kube_version=version)
    for result in (
        kubestow.trace(cluster),
        kubestow.explain(cluster, "new-0"),
        kubestow.explain(cluster, "new-1"),
    ):
        assert [item.pods for item in result.conditions] == [("default/old",)]


@pytest.mark.parametrize("value, pod_count", [([{"name": "a"}], 2), ([], 0)])
def test_known_kubernetes_field_of_a_new_template_affects_only_its_pods(value, pod_count):
    new = obj("batch/v1", "Job", "acme", parallelism=2, template=template(evictionResponders=value))
    assert causes([new], expand=True).get("the Pod field spec.evictionResponders", 0) == pod_count


@pytest.mark.parametrize(
    "field, class_spec, pod_counts",
    [
        ("nodeAllocatableResources", {}, [1]),
        ("ceiling", {"extendedResourceName": "example.com/card"}, [1]),
        ("ceiling", {}, []),
    ],
)
def test_device_field_affects_a_pod_without_claims_only_through_node_resources(field, class_spec, pod_counts):
    api, devices = "resource.k8s.io/v1", [{"name": "a", field: {"cpu": {}}}]
    pool = {"name": "a", "generation": 1, "resourceSliceCount": 1}
    cards = obj(
        api, "ResourceSlice", "a", {"uid": "1"}, driver="a.io", nodeName="a1x", pool=pool, devices=devices
    )
    assert list(causes([cards, obj(api, "DeviceClass", "a", **class_spec)]).values()) == pod_counts


def test_quota_that_a_status_overrides_is_a_condition():
    objects = CLUSTERS["kueue.x-k8s.io"]()
    objects[2]["status"] = {"effectiveQuotas": {"resourceGroups": []}}
    assert causes(objects) == {"the ClusterQueue field status.effectiveQuotas": 2}


def test_train_job_is_a_condition_even_without_pods():
    api = "trainer.kubeflow.org/v1alpha1"
    train_job = obj(api, "TrainJob", "acme", runtimeRef={"name": "torch"})
    assert causes([train_job]) == {"TrainJob objects": 1}
    assert causes([train_job], harmless=("TrainJob",)) == {}
    assert causes([obj(api, "ClusterTrainingRuntime", "torch")]) == {}
    result = kubestow.solve(snapshot_of([*nodes(a1x=1), train_job]), workers=1)
    assert [item.cause for item in result.conditions] == ["not modelled: TrainJob objects"]
