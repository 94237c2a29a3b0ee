"""After the commands of `suggest`, the pod runs."""

from datetime import UTC, datetime, timedelta

import pytest
from support.control_plane.client import collection, poll_until
from support.control_plane.objects import (
    DRA,
    GPU_CLAIM_SPEC,
    HOST,
    USES_GPU,
    ZONE,
    bare_pod,
    budget,
    gpu,
    node,
    resource,
    selector,
    workload,
)

from kubestow.instances.manifests import snapshot_of
from kubestow.models.inputs.changes import ChangeSet, Patch
from kubestow.models.inputs.step_costs import DEFAULT_COSTS
from kubestow.planners.suggest.kubectl import kubectl_lines

KINDS = ("Pod", "Deployment", "StatefulSet", "Job", "DaemonSet")
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"


def in_team(item):
    """Add the label `team`, which the constraints below name in their matchLabelKeys.

    The API server merges that label into the selectors of an admitted pod. The pod then differs from its
    template, and the suggested commands have to cope with that.
    """
    item["spec"].get("template", item)["metadata"]["labels"]["team"] = "a"
    return item


SPREAD = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", "minDomains": 2}
SPREAD |= {"labelSelector": {}, "matchLabelKeys": ["team"]}
SSD = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "disk", "operator": "Exists"}]}]}


def affinity(kind, *apps):
    terms = [
        {"topologyKey": HOST, "labelSelector": selector(app), "matchLabelKeys": ["team"]} for app in apps
    ]
    return {"affinity": {kind: {REQUIRED: terms}}}


POD_FIELDS_BY_STEP = {
    "toleration": {"tolerations": [{"key": "other", "value": "without-operator"}]},
    "nodeSelector": {"nodeSelector": {"disk": "ssd"}},
    "nodeAffinity": {"affinity": {"nodeAffinity": {REQUIRED: SSD}}},
    "podAffinity": affinity("podAffinity", "absent"),
    "podAntiAffinity": affinity("podAntiAffinity", "absent", "filler"),
    "maxSkew": {"topologySpreadConstraints": [SPREAD]},
    "minDomains": {"topologySpreadConstraints": [SPREAD]},
    "scheduleAnyway": {"topologySpreadConstraints": [SPREAD]},
    "request": {"cpu": 3000, **affinity("podAntiAffinity", "absent")},
    "priority": {"cpu": 3000},
    "terminating": {"cpu": 3000},
    "uncordon": {},
}
"""For each kind of step that `suggest` can propose, the fields of a pod that needs this step.

For "toleration", "terminating" and "uncordon", the test also puts an obstacle on the node.
"""

KINDS_BY_STEP = {
    **dict.fromkeys(POD_FIELDS_BY_STEP, KINDS),
    # A DaemonSet creates no pod for a node that these exclude.
    **dict.fromkeys(("toleration", "nodeSelector", "nodeAffinity"), KINDS[:-1]),
    # These commands touch neither the pod nor its owner.
    **dict.fromkeys(("terminating", "uncordon"), ("Pod",)),
}
"""The kinds of workload with which each step is tested."""


def script_suggesting_only(cluster, step, *flags):
    """Return the kubectl commands that `suggest` proposes for the web pod if `step` is the only option."""
    poll_until(lambda: any("Unschedulable" in str(pod["status"]) for pod in cluster.pods("web")))
    costs = {other: "never" for other in DEFAULT_COSTS if other != step}
    file = cluster.save({"kind": "StepCosts", "costs": costs}, "costs.json")
    [answer] = cluster.ask("suggest", "--all-pending", "--others-may-wait", "--costs", file, *flags)[
        "answers"
    ]
    script = "\n".join(answer["suggestions"][0]["kubectl"])
    assert all(line.count("kubectl ") <= 2 and len(line) < 350 for line in script.splitlines())
    return script


@pytest.mark.parametrize(
    "step, kind", [(step, kind) for step, kinds in KINDS_BY_STEP.items() for kind in kinds]
)
def test_pod_runs_after_suggested_commands(cluster, step, kind):
    cluster.add(node("n1", taint="team" if step == "toleration" else None))
    cluster.run(in_team(bare_pod("filler", 2000, nodeName="n1")))
    if step == "uncordon":
        cluster.shell("kubectl cordon n1; kubectl wait node/n1 '--for=jsonpath={.spec.taints[0].key}'")
    flags = []
    if step == "terminating":  # only a stuck pod is an obstacle, so ask once its deletion is overdue
        flags = ["--now", f"{datetime.now(UTC) + timedelta(hours=1):%Y-%m-%dT%H:%M:%SZ}"]
        cluster.plane.kubelet.frozen.add("n1")
        cluster.shell("kubectl delete pod filler -n shop --wait=false")
    extra = {"backoffLimit": 0} if kind == "Job" else None
    cluster.add(in_team(workload("web", kind=kind, extra=extra, **{"cpu": 1000, **POD_FIELDS_BY_STEP[step]})))
    cluster.shell(script_suggesting_only(cluster, step, *flags))
    if step == "terminating":
        assert not cluster.api.has("/api/v1/namespaces/shop/pods/filler")
    cluster.plane.kubelet.frozen.clear()
    cluster.await_running("web")


def test_pod_survives_if_its_replacement_is_refused(cluster):
    limits = {"limits": [{"type": "Container", "min": {"cpu": "4500m"}}]}
    cluster.add(node("n1"), bare_pod("web", 5000))
    script, before = script_suggesting_only(cluster, "request"), cluster.uids()
    cluster.add(resource("v1", "LimitRange", "minimum", spec=limits))
    poll_until(
        lambda: cluster.api.send("POST", f"{collection('Pod')}?dryRun=All", bare_pod("probe", 1))[0] == 403
    )
    assert "minimum cpu" in cluster.shell(script, code=1).stderr
    assert cluster.uids() == before


def test_suggested_pdb_change_allows_preemption(cluster):
    cluster.add(node("n1"), gpu("n1"))
    cluster.run(workload("holder", 1000, **USES_GPU))
    cluster.add(budget("holder", minAvailable=1), bare_pod("web", 1000, priorityClassName="high", **USES_GPU))
    cluster.shell(script_suggesting_only(cluster, "budget", "--max-violations", 0))
    cluster.shell("kubectl wait -n shop pdb/holder '--for=jsonpath={.status.disruptionsAllowed}=1'")
    cluster.apply(cluster.ask("solve", "--max-violations", 0))
    cluster.await_running("web")


def test_idle_claim_is_deallocated(cluster):
    """The solver deallocates idle claims by itself, so the command is generated from the change."""
    cluster.add(node("n1"), gpu("n1"), resource(DRA, "ResourceClaim", "idle", spec=GPU_CLAIM_SPEC))
    device = {"request": "gpu", "driver": "gpu.example.com", "pool": "n1", "device": "gpu-0"}
    status = {"status": {"allocation": {"devices": {"results": [device]}}}}
    cluster.api.call("PATCH", f"{collection('ResourceClaim', DRA)}/idle/status", status)
    cluster.add(bare_pod("web", 1000, **USES_GPU))
    cluster.await_unschedulable("web")
    change = Patch("ResourceClaim/shop/idle", {"status": {"allocation": None}})
    cluster.shell(*kubectl_lines(snapshot_of([node("n1")]), ChangeSet(name="free", changes=(change,))))
    cluster.await_running("web")


def test_job_without_retries_survives_the_suggested_move(cluster):
    rule = {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}
    cluster.add(node("n1"))
    cluster.run(
        workload("train", 2000, kind="Job", extra={"backoffLimit": 0, "podFailurePolicy": {"rules": [rule]}})
    )
    cluster.add(node("n2"), bare_pod("web", 3000, nodeSelector={HOST: "n1"}))
    cluster.shell(script_suggesting_only(cluster, "move"))
    cluster.await_running("web")
    poll_until(lambda: cluster.nodes_of("train") == ["n2"])


@pytest.mark.parametrize(
    "kind, step", [("Deployment", "rollout"), ("DaemonSet", "rollout"), ("Deployment", "matchLabelKeys")]
)
def test_stuck_rollout_completes_after_suggested_commands(cluster, kind, step):
    surge = {"updateStrategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}
    spread = [SPREAD | {"labelSelector": selector("web"), "matchLabelKeys": []}]
    fields = {"cpu": 3000} if step == "rollout" else {"cpu": 100, "topologySpreadConstraints": spread}
    cluster.add(
        node("n1"), workload("web", kind=kind, extra=surge if kind == "DaemonSet" else None, **fields)
    )
    cluster.await_running("web")
    cluster.shell(f"kubectl set image {kind}/web -n shop main=example.com/app:2")
    cluster.shell(script_suggesting_only(cluster, step))
    cluster.shell(f"kubectl rollout status {kind}/web -n shop --timeout=60s")
    cluster.await_running("web")


def test_pod_runs_once_its_spread_honours_taints(cluster):
    cluster.add(node("n1"), node("n2", zone="b", taint="team"))
    cluster.run(in_team(bare_pod("filler", 100, nodeName="n1")))
    cluster.add(in_team(workload("web", 100, topologySpreadConstraints=[SPREAD | {"minDomains": 1}])))
    cluster.shell(script_suggesting_only(cluster, "nodeTaintsPolicy"))
    cluster.await_running("web")


def run_fix(cluster, fixes, kind):
    """Run the commands of the first confirmed fix that has only steps of one kind."""
    fix = next(each for each in fixes if {step["kind"] for step in each["steps"]} == {kind})
    cluster.shell("\n".join(fix["kubectl"]))


def run_fix_of_explain(cluster, kind):
    cluster.await_unschedulable("web")
    run_fix(cluster, cluster.ask("explain", "--time-limit", 300, "--workers", 1)["causes"][0]["fixes"], kind)


def test_moved_pods_do_not_return_to_the_node_that_scores_best(cluster):
    cluster.add(node("n1", 16))
    cluster.run(workload("scan", 1000, 2), workload("db", 1000, kind="StatefulSet"))
    cluster.add(node("n2", 3), budget("scan", maxUnavailable=1), bare_pod("web", 16000))
    run_fix_of_explain(cluster, "move")
    cluster.await_running("web")
    assert (cluster.nodes_of("scan"), cluster.nodes_of("db"), cluster.cordoned()) == (["n2"] * 2, ["n2"], [])


@pytest.mark.parametrize("kind", ["budget", "replicas", "duplicateBudget", "budgetSelector", "nodeSelector"])
def test_kubectl_drains_the_node_after_the_fix(cluster, kind):
    cluster.add(node("n1"))
    cluster.run(workload("web", 100, nodeSelector={HOST: "n1"} if kind == "nodeSelector" else {}))
    cluster.add(
        node("n2"),
        budget("web", **{"minAvailable" if kind in ("budget", "replicas") else "maxUnavailable": 1}),
    )
    if kind == "duplicateBudget":
        cluster.add(budget("second", selector=selector("web"), maxUnavailable=1))
    if kind == "budgetSelector":
        cluster.api.create(workload("web", 100, kind="Job", nodeSelector={HOST: "n2"}))
        cluster.await_running("web", 2)
        poll_until(lambda: "SyncFailed" in str(cluster.api.list("PodDisruptionBudget", "policy/v1")))
    run_fix(cluster, cluster.ask("drain", "n1", "--time-limit", 300, "--workers", 1, code=1)["fixes"], kind)
    cluster.shell("kubectl rollout status deploy/web -n shop --timeout=60s; kubectl drain n1 --timeout=60s")
    poll_until(lambda: set(cluster.nodes_of("web")) == {"n2"})


@pytest.mark.parametrize("extra", [None, {"updateStrategy": {"type": "RollingUpdate"}}])
def test_outdated_pod_of_a_stateful_set_runs_once_it_is_recreated(cluster, extra):
    cluster.add(node("n1"), workload("web", 5000, kind="StatefulSet", extra=extra))
    cluster.await_unschedulable("web")
    cluster.shell("kubectl set resources sts web -n shop --requests=cpu=1")
    cluster.shell("kubectl wait sts/web -n shop '--for=jsonpath={.status.observedGeneration}=2'")
    run_fix_of_explain(cluster, "recreate")
    cluster.await_running("web")


def test_daemon_pod_preempts_after_the_fix_of_explain(cluster):
    cluster.add(node("n1"))
    cluster.run(workload("work", 4000))
    cluster.add(workload("web", 1000, kind="DaemonSet"))
    run_fix_of_explain(cluster, "priority")
    cluster.await_running("web")
