"""Plans count on no pod that cannot be created, and name the capacity that waiting pods will need."""

import json
from datetime import UTC, datetime

import pytest
from support.builders.dumps import causes, load_objects, node, pod, pod_spec, raw, workload
from support.docs.manual import run

import kubestow as ks
from kubestow.instances.parsing.unmodelled_names import unlisted_record
from kubestow.models.kubernetes.snapshot_info import SnapshotInfo

NODES = [node(name, kubelet=False) for name in ("n1", "n2", "n3")]
FAILURE = {"type": "ReplicaFailure", "status": "True", "reason": "FailedCreate"}
PRIORITY, RUNTIME = {"priorityClassName": "gone"}, {"runtimeClassName": "gone"}


def priority_class(name, value=1, **options):
    return raw("PriorityClass", name, "scheduling.k8s.io/v1", value=value, **options)


SYSTEM = [
    priority_class("system-cluster-critical", 2_000_000_000),
    priority_class("system-node-critical", 2_000_001_000),
]
KATA = raw("RuntimeClass", "kata", "node.k8s.io/v1", handler="kata")
FULL_QUOTA = raw("ResourceQuota", "shop/pods", spec={"hard": {"pods": "1"}})


def web(*, fails=False, **spec):
    replicas = workload("ReplicaSet", "shop/web", 2 if fails else 1, reports=1, template=pod_spec(**spec))
    replicas["status"]["conditions"] = [FAILURE] if fails else []
    return [replicas, pod("shop/web-0", "n1", priority=5, **spec)]


def text(result):
    return " ".join(str(result).split())


UNCREATABLE = {
    "creation-fails": (web(fails=True), "correct the error in the events of ReplicaSet shop/web"),
    "no-priority-class": ([*web(**PRIORITY), *SYSTEM], "create PriorityClass gone"),
    "no-runtime-class": ([*web(**RUNTIME), KATA], "create RuntimeClass gone"),
}


@pytest.mark.parametrize("reason", UNCREATABLE)
def test_pod_that_cannot_be_recreated_is_not_moved(tmp_path, reason):
    objects, remedy = UNCREATABLE[reason]
    cluster = load_objects(tmp_path, *NODES, *objects)
    answer = ks.drain(cluster, ["n1"], workers=1).answer
    assert (answer.verdict, answer.conditions) == ("impossible", ())
    assert [(each.reason, each.remedy) for each in answer.staying] == [(reason, remedy)]
    [unmovable] = ks.rebalance(cluster, "free-nodes", workers=1).answer.unmovable
    assert unmovable.remedy == remedy


@pytest.mark.parametrize("is_forbidden, verdict", [(False, "impossible"), (True, "possible")])
def test_live_listing_without_any_runtime_class_shows_that_it_is_gone(tmp_path, is_forbidden, verdict):
    info = SnapshotInfo.raw(datetime(2026, 3, 1, 9, tzinfo=UTC), server_version="v1.35.0", pod_count=1)
    failures = [unlisted_record("RuntimeClass", "node.k8s.io")] * is_forbidden
    cluster = load_objects(tmp_path, *NODES, *web(**RUNTIME), *SYSTEM, info, *failures)
    answer = ks.drain(cluster, ["n1"], workers=1).answer
    assert (answer.verdict, "RuntimeClass gone" in causes(answer)) == (verdict, is_forbidden)


def test_remedy_for_a_template_names_the_deployment(tmp_path):
    replicas, pinned = web(nodeName="n1")
    owner = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "site", "controller": True}
    replicas["metadata"]["ownerReferences"] = [owner | {"uid": "uid-Deployment-site"}]
    site = workload("Deployment", "shop/site", 1, reports=1, template=pod_spec(nodeName="n1"))
    answer = ks.drain(load_objects(tmp_path, *NODES, site, replicas, pinned), ["n1"], workers=1).answer
    assert [each.remedy for each in answer.staying] == ["remove nodeName from Deployment shop/site"]


@pytest.mark.slow
@pytest.mark.parametrize("option", ["", "--anonymise"])
@pytest.mark.parametrize("reason", UNCREATABLE)
def test_snapshot_keeps_the_evidence_against_a_replacement(tmp_path, reason, option):
    load_objects(tmp_path, *NODES, *UNCREATABLE[reason][0])
    saved = tmp_path / "saved.json"
    assert run(f"kubestow snapshot {tmp_path / 'dump.json'} {option} -o {saved}").exit_code == 0
    answer = json.loads(run(f"kubestow drain {saved} --all-nodes --rolling 1 --workers 1 -o json").stdout)
    assert [each["reason"] for each in answer["staying"]] == [reason]


@pytest.mark.slow
@pytest.mark.parametrize("reason", UNCREATABLE)
def test_what_if_is_conditional_on_a_pod_that_cannot_be_recreated(tmp_path, reason):
    load_objects(tmp_path, *NODES, *UNCREATABLE[reason][0])
    answer = run(f"kubestow what-if {tmp_path / 'dump.json'} --remove n1 --workers 1 -o json").stdout
    [condition] = json.loads(answer)["conditions"]
    assert "ReplicaFailure" in condition["cause"] or "Class gone" in condition["cause"]


@pytest.mark.parametrize(
    "objects, cause",
    [
        ([*web(fails=True), FULL_QUOTA], "waits for a ResourceQuota"),
        ([*web(**PRIORITY), priority_class("other")], "unless PriorityClass gone exists"),
        ([*web(**RUNTIME), *SYSTEM], "unless RuntimeClass gone exists"),
        ([web(**PRIORITY)[1], *SYSTEM], "unless PriorityClass gone exists"),
        (web(**PRIORITY, **RUNTIME), ""),
        ([*web(**PRIORITY), priority_class("other", stored=False)], ""),
        ([*web(**PRIORITY), *SYSTEM, priority_class("gone")], ""),
    ],
)
def test_weaker_evidence_against_a_replacement_is_at_most_a_condition(tmp_path, objects, cause):
    answer = ks.drain(load_objects(tmp_path, *NODES, *objects), ["n1"], workers=1).answer
    assert answer.verdict == "possible"
    assert cause in causes(answer)
    assert len(answer.conditions) == bool(cause)


@pytest.mark.slow
def test_removing_nodes_is_conditional_on_the_pods_that_a_workload_fails_to_create(tmp_path):
    answer = ks.consolidate(load_objects(tmp_path, *NODES, *web(fails=True)), workers=1).answer
    assert "ReplicaSet shop/web will need capacity" in causes(answer)


APART = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "db"}}}
WAITS = {
    "claim": {"claim": "absent"},
    "gate": {"schedulingGates": [{"name": "example.com/approval"}]},
    "scheduler": {"schedulerName": "absent"},
}


def waiting(cpu, **spec):
    pods = [pod(f"shop/db-{k}", owner="db", cpu=cpu, **spec) for k in range(2)]
    for each in pods:
        each["status"]["conditions"] = [{"type": "PodScheduled", "status": "False"}]
    return pods


def free_nodes(cluster, **options):
    return ks.rebalance(cluster, "free-nodes", **options)


@pytest.mark.slow
@pytest.mark.parametrize("plan", [ks.consolidate, free_nodes])
@pytest.mark.parametrize("wait", WAITS)
@pytest.mark.parametrize(
    "cpu, spec, n_pods",
    [
        ("3", {}, 1),
        ("1", {}, 0),
        ("9", {}, 0),
        (
            "1",
            {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [APART]}}},
            1,
        ),
        ("1", {"nodeSelector": {"kubernetes.io/hostname": "n3"}}, 2),
    ],
)
def test_emptying_nodes_that_waiting_pods_need_is_conditional(tmp_path, plan, wait, cpu, spec, n_pods):
    cluster = load_objects(tmp_path, *NODES, *web(), *waiting(cpu, **WAITS[wait], **spec))
    answer = plan(cluster, workers=1).answer
    assert sum(len(each.pods) for each in answer.conditions if "will need n" in each.cause) == n_pods


@pytest.mark.slow
@pytest.mark.parametrize("cpu, title", [("3", "as the cluster is now"), ("2", "after the plan")])
def test_reasons_why_nodes_stay_say_which_state_they_describe(tmp_path, cpu, title):
    pods = [pod(f"shop/web-{k}", f"n{k}", cpu=cpu) for k in (1, 2, 3)]
    assert f"Why nodes stay, {title}" in text(free_nodes(load_objects(tmp_path, *NODES, *pods), workers=1))
