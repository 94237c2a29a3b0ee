"""Made-up pods and rules keep their origin, and the cluster's record reaches every command."""

import json

import pytest
from support.builders import ecosystem
from support.builders.dumps import CREATED, load_folder, node, pod, pod_spec, raw, workload

import kubestow as ks
from kubestow.instances.anonymous.secrets import without_secrets
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.writing import snapshot_json
from kubestow.models.kubernetes.annotations import SELECTED_NODE
from kubestow.models.lifecycle.node_states import ISSUE_BY_KUBELET_MESSAGE, issues_of

SEARCH = {"workers": 1, "time_limit": 600}
LATER = "2026-03-01T11:00:00Z"


def heard_at(time, item=None):
    item = item or node("a")
    item["status"]["conditions"] = [{"type": "Ready", "status": "True", "lastHeartbeatTime": time}]
    return item


def queued_job(*, without_label=None, **spec):
    [host] = ecosystem.nodes(a1x=2)
    host["metadata"]["labels"].pop(without_label, None)
    template = {
        "metadata": {"annotations": {"kueue.x-k8s.io/podset-preferred-topology": ecosystem.RACK}},
        "spec": pod_spec("1", restartPolicy="Never", **spec),
    }
    meta = {"labels": {"kueue.x-k8s.io/queue-name": "acme"}}
    job = raw("Job", "default/train", "batch/v1", metadata=meta, spec={"suspend": True, "template": template})
    return snapshot_of([heard_at(LATER, host), *ecosystem.queue(), job])


@pytest.mark.parametrize("is_saved", [False, True])
def test_level_of_a_kueue_topology_is_not_a_rule_of_the_job(is_saved):
    snapshot = queued_job(without_label=ecosystem.BLOCK)
    if is_saved:
        snapshot = snapshot_of([json.loads(snapshot_json(snapshot))])
    [cause] = ks.pending(snapshot, **SEARCH).summary.causes
    assert not cause.fixes
    assert cause.fact.also[0].values == {"label": ecosystem.BLOCK, "origin": "Kueue's Topology acme"}
    assert "Kueue's Topology acme" in [
        row.get("origin") for row in ks.why(snapshot, "train-0", **SEARCH).to_dict()["core"]
    ]


@pytest.mark.slow
def test_patch_of_a_jobs_own_affinity_omits_kueues_terms():
    terms = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "disk", "operator": "Exists"}]}]}
    snapshot = queued_job(
        affinity={"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
    )
    fix = ks.pending(snapshot, **SEARCH).summary.causes[0].unconfirmed
    assert [step.object for step in fix.steps] == ["Job default/train"]
    assert "nodeAffinity" in str(fix.kubectl)
    assert "matchExpressions" not in str(fix.kubectl)


@pytest.mark.parametrize("in_template", [{}, {"disk": "ssd"}])
def test_selector_is_dropped_only_if_the_template_has_it(in_template):
    owner = workload("ReplicaSet", "shop/web", 1, reports=1, template=pod_spec(nodeSelector=in_template))
    snapshot = snapshot_of([node("a"), owner, pod("shop/web-0", nodeSelector={"disk": "ssd"})])
    assert bool(ks.pending(snapshot, **SEARCH).summary.causes[0].fixes) == bool(in_template)


def test_pod_of_a_suspended_job_is_not_reported_as_untried():
    summary = ks.pending(queued_job(), **SEARCH).summary
    assert (summary.pending, summary.observations) == (1, ())


def test_solve_notes_that_no_scheduler_has_tried_a_pod():
    plan = ks.solve(snapshot_of([heard_at(LATER), pod("shop/web-0")]), **SEARCH).plan
    assert any("the cluster recorded" in note for note in plan.notes)


@pytest.mark.parametrize("phrase, issue", ISSUE_BY_KUBELET_MESSAGE.items())
def test_snapshot_keeps_only_why_a_node_is_not_ready(phrase, issue):
    sick = node("a")
    sick["status"]["conditions"] = [
        {"type": "Ready", "status": "False", "message": f"secret {phrase} secret"}
    ]
    plain = list(without_secrets([sick]))
    for saved in (plain, list(anonymous([sick], Anonymiser()))):
        assert "secret" not in str(saved)
        assert issues_of(snapshot_of(saved).nodes[0]) == (issue,)


@pytest.mark.parametrize("now, doubted", [(CREATED, []), (LATER, ["shop/first", "shop/second"])])
def test_silent_provisioner_is_a_condition_for_all_pods_that_need_it(now, doubted):
    objects = [heard_at(now)]
    for name, provisioner in (("first", "silent"), ("second", "silent"), ("third", "other")):
        spec = {
            "storageClassName": name,
            "accessModes": ["ReadWriteOnce"],
            "resources": {"requests": {"storage": "1Gi"}},
        }
        meta = {"annotations": {SELECTED_NODE: "a"} if name == "first" else {}}
        objects += [
            raw(
                "StorageClass",
                name,
                "storage.k8s.io/v1",
                provisioner=provisioner,
                volumeBindingMode="WaitForFirstConsumer",
            ),
            raw("PersistentVolumeClaim", f"shop/{name}", metadata=meta, spec=spec),
            pod(f"shop/{name}", claim=name),
        ]
    conditions = ks.solve(snapshot_of(objects), **SEARCH).plan.conditions
    assert sorted(key for each in conditions if "provisioner" in each.cause for key in each.pods) == doubted


@pytest.mark.parametrize("now, steps", [(CREATED, []), (LATER, ["terminating"])])
def test_victim_is_force_deleted_only_if_it_is_overdue(now, steps):
    victim, nominee = pod("shop/old", "a", cpu="4"), pod("shop/new", owner="new", cpu="4", priority=9)
    victim["metadata"]["deletionTimestamp"] = CREATED
    victim["status"]["conditions"] = [
        {"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"}
    ]
    nominee["status"]["nominatedNodeName"] = "a"
    [cause] = ks.pending(snapshot_of([heard_at(now), victim, nominee]), **SEARCH).summary.causes
    assert [step.kind for fix in cause.fixes or () for step in fix.steps] == steps


@pytest.mark.parametrize("is_listed", [False, True])
def test_collector_pod_of_a_bundle_counts_only_if_the_cluster_lists_it(tmp_path, is_listed):
    ping = pod("shop/ping", "a")
    ping["metadata"]["labels"]["troubleshoot-role"] = "run-collector"
    files = {
        "cluster-resources/nodes.json": [node("a")],
        "cluster-resources/pods/shop.json": [ping] * is_listed,
        "ping/ping.json": ping,
    }
    assert len(load_folder(tmp_path, files).snapshot.pods) == is_listed


@pytest.mark.parametrize("priority, rule", [(9, "extra-right"), (0, "shortage")])
def test_one_pod_has_the_extra_right_that_the_summary_names(priority, rule):
    leaving = pod("shop/old", "a", cpu="4", priority=9)
    if priority:
        leaving["metadata"]["deletionTimestamp"] = CREATED
    snapshot = snapshot_of([node("a"), leaving, pod("shop/new", owner="new", cpu="4", priority=priority)])
    assert ks.pending(snapshot, **SEARCH).summary.causes[0].fact.rule == rule
    assert ks.explain(snapshot, "new").to_dict()["rootCause"]["rule"] == rule
