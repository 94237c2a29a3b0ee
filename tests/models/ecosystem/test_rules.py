"""An unknown name makes the answer conditional for the pods that its object governs, and only for those."""

import json
from dataclasses import replace

import pytest
import yaml
from click.testing import CliRunner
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
from kubestow.cli import main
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
    pod = obj("v1", "Pod", "acme", meta, **template(ceiling=1)["spec"]) | {"status": {"mood": "fine"}}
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


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        *("solve -", "compare -", "explain -", "explain - acme-0", "explain - acme-0 --why", "trace -"),
        *(
            "suggest - --all-pending",
            "provision -",
            "provision - --consolidate",
            "fit - --pod acme-0",
            "drain - a1x",
        ),
        *("rebalance - --goal admit", "what-if - --cordon a1x", "study - --workers 1"),
    ],
)
def test_condition_reaches_every_command_unless_declared_harmless(command):
    group = obj("scheduling.x-k8s.io/v1alpha1", "PodGroup", "acme", ceiling=1)
    members = pods("acme", 4, {"scheduling.x-k8s.io/pod-group": "acme"})
    members[3]["spec"]["nodeName"] = "a1x"
    check_condition(command, [*nodes(a1x=1, b1x=1), group, *members])


@pytest.mark.slow
def test_simulation_names_the_rules_of_later_objects():
    events = [{"at": "1s", "add": [job_set(replicated_job("a", 2), ceiling=1)]}]
    text = check_condition(
        "simulate -", {"name": "s", "cluster": {"objects": nodes(a1x=2)}, "duration": "10s", "events": events}
    )
    assert "2 pods scheduled" in text


def check_condition(command, document):
    def output(*flags):
        result = CliRunner().invoke(main, [*command.split(), *flags], input=json.dumps(document))
        assert result.exit_code in (0, 1), result.output
        return result.stdout

    [condition] = json.loads(output("-o", "json"))["conditions"]
    assert condition["cause"].endswith("field spec.ceiling")
    assert not json.loads(output("-o", "json", "--assume-harmless", "ceiling")).get("conditions")
    text = output()
    assert "conditional" in "".join(text.splitlines()[:2])  # a long headline wraps
    return text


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


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "solve -",
        "compare -",
        "trace -",
        "explain -",
        "explain - new-0",
        "explain - new-0 --why",
        "what-if - --cordon b1x",
        "suggest - new-0",
        "fit - --pod new-0 --evict",
    ],
)
def test_rule_of_a_victim_reaches_every_command_that_preempts(command):
    victim = obj("v1", "Pod", "old", {"uid": "1"}, **template(ceiling=1, nodeName="a1x")["spec"])
    check_condition(command, [*nodes(a1x=1, b1x=0), victim, *pods("new", 1, priority=5)])


@pytest.mark.slow
def test_rebalance_names_the_rule_of_a_pod_that_stays_pending():
    check_condition("rebalance - --goal admit", [*nodes(a1x=0), job_set(replicated_job("a"), ceiling=1)])


@pytest.mark.slow
@pytest.mark.parametrize("rows", ["csv", "parquet"])
def test_condition_reaches_saved_results_and_metrics(tmp_path, monkeypatch, rows):
    def run(command):
        result = CliRunner().invoke(main, command.split())
        assert result.exit_code == 0, result.output
        return result

    monkeypatch.chdir(tmp_path)
    pod = obj("v1", "Pod", "acme", {"uid": "1"}, **template(ceiling=1)["spec"])
    (tmp_path / "c.json").write_text(json.dumps([*nodes(a1x=1), pod]))
    (tmp_path / "plan.json").write_text(run("solve c.json -o json").stdout)
    (tmp_path / "study.yaml").write_text("name: s\ninstances: [c.json]")
    run(f"study study.yaml --into runs --workers 1 --rows {rows}")
    cause = "not modelled: the Pod field spec.ceiling"
    for command in ("check plan.json", "study-report runs"):
        assert f"; conditional: {cause}" in " ".join(run(command).stdout.split())
        assert json.loads(run(f"{command} -o json").stdout)["conditions"][0]["cause"] == cause
    assert cause in run("apply-plan plan.json -o script").stderr
    assert "kubestow_round_conditions 1.0" in run("exporter c.json --once").stdout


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
