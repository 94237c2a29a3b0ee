"""What the cluster recorded is shown if it differs from the prediction."""

import json
from datetime import datetime
from io import StringIO

import pytest
from rich.console import Console
from support.builders import dumps
from support.docs.manual import run

import kubestow as ks
from kubestow.models.pending import Observation, PendingSummary
from kubestow.reports.diagnosis.pending import pending_report

pytestmark = pytest.mark.slow
NOW = "2026-03-01T14:00:00Z"
NO_CPU = "0/1 nodes are available: 1 Insufficient cpu."
SYSTEM = dumps.pod("kube-system/dns", "n1", owner="dns")


def with_condition(pod, kind="PodScheduled", status="False", reason="Unschedulable", **fields):
    pod["status"]["conditions"] = [{"type": kind, "status": status, "reason": reason, **fields}]
    return pod


@pytest.fixture
def load(tmp_path):
    def loaded(*objects):
        host = dumps.node("n1")
        host["status"]["conditions"] = [{"type": "Ready", "status": "True"}]
        for item in (item for item in objects if item.get("spec", {}).get("nodeName")):
            bound = {"type": "PodScheduled", "status": "True"}
            item["status"]["conditions"] = [*item["status"].get("conditions", [])[:1], bound]
        return dumps.load_objects(tmp_path, host, *objects, now=datetime.fromisoformat(NOW))

    return loaded


def explained(cluster):
    result = ks.pending(cluster, workers=1, time_limit=60)
    return result.summary, " ".join(str(result).split())


@pytest.mark.parametrize(
    "others, message, likely",
    [([], NO_CPU, "partial"), ([SYSTEM], NO_CPU, "stale"), ([SYSTEM], NO_CPU.replace("1", "3"), "changed")],
)
def test_verdict_on_a_pod_that_fits_is_shown_with_its_likely_reason(load, others, message, likely):
    cluster = load(*others, with_condition(dumps.pod("shop/web"), message=f"{message} preemption: none"))
    summary, text = explained(cluster)
    assert [(o.kind, o.message, o.likely) for o in summary.observations] == [("rejected", message, likely)]
    assert "would place 1" in text
    assert ("request less than 100m cpu" in text) == (likely == "partial")
    assert message in " ".join(str(ks.explain(cluster, "web")).split())
    assert any("recorded another outcome" in note for note in ks.compare(cluster, workers=1).notes)


@pytest.mark.parametrize("message, kinds", [(NO_CPU, []), ("0/1 nodes: 1 node(s) had taints", ["different"])])
def test_verdict_on_a_pending_pod_is_shown_only_if_its_reason_differs(load, message, kinds):
    summary, _ = explained(load(SYSTEM, with_condition(dumps.pod("shop/web", cpu="5"), message=message)))
    assert [each.kind for each in summary.observations] == kinds


@pytest.mark.parametrize("stored", [True, False])
def test_old_pod_without_a_verdict_points_to_the_scheduler(load, stored):
    scheduler = dumps.pod("kube-system/kube-scheduler-n1", "n1", owner="static")
    scheduler["metadata"]["labels"]["component"] = "kube-scheduler"
    summary, text = explained(load(scheduler, dumps.pod("shop/web", stored=stored)))
    assert bool(summary.observations) == stored
    assert ("not tried by any scheduler for 6 h" in text) == stored
    assert ("kube-system/kube-scheduler-n1 is not ready" in text) == stored


@pytest.mark.parametrize("running", [[], [dumps.pod("shop/old", "n1")]])
def test_statuses_that_no_cluster_wrote_are_no_record(tmp_path, running):
    pods = [dumps.pod("shop/web"), with_condition(dumps.pod("shop/api", owner="api"))]
    cluster = dumps.load_objects(tmp_path, dumps.node("n1"), *running, *pods, now=datetime.fromisoformat(NOW))
    assert not explained(cluster)[0].observations
    assert not any("recorded" in note for note in ks.compare(cluster, workers=1).notes)


@pytest.mark.parametrize(
    "reason, spec, words",
    [
        ("Insufficient cpu", {}, "the request is 100m cpu"),
        (
            "node(s) didn't match Pod's node affinity/selector",
            {"nodeSelector": {"a": "b"}},
            "with a=b is required",
        ),
        ("pod has unbound immediate PersistentVolumeClaims", {"claim": "data"}, "the claim shop/data"),
    ],
)
def test_without_nodes_the_rule_that_the_verdict_names_is_shown(tmp_path, reason, spec, words):
    pod = with_condition(dumps.pod("shop/web", **spec), message=f"0/1 nodes are available: 1 {reason}.")
    summary, text = explained(dumps.load_objects(tmp_path, pod))
    assert words in text
    assert summary.causes[0].remedy
    assert "next: kubestow explain --live" in text


def test_gain_below_a_nominated_pod_is_still_the_conclusion(load):
    victim = dumps.pod("shop/old", "n1", owner="old", cpu="4")
    victim["metadata"]["deletionTimestamp"] = NOW
    with_condition(victim, "DisruptionTarget", "True", "PreemptionByScheduler")
    preemptor = with_condition(dumps.pod("shop/import", owner="import", cpu="4", priority=1000))
    preemptor["status"]["nominatedNodeName"] = "n1"
    other = dumps.node("n2")
    other["status"]["allocatable"] = other["status"]["allocatable"] | {"cpu": "2"}
    pods = [dumps.pod(f"shop/{name}", owner=name, cpu=cpu) for name, cpu in zip("abc", "211", strict=True)]
    text = " ".join(str(ks.compare(load(other, victim, preemptor, *pods), workers=1)).split())
    assert "schedules 1 more pod of priority 0" in text


def test_overdue_volume_points_to_its_provisioner(load):
    waiting = {"provisioner": "disk.example.com", "volumeBindingMode": "WaitForFirstConsumer"}
    spec = {"storageClassName": "fast", "accessModes": ["ReadWriteOnce"]}
    spec |= {"resources": {"requests": {"storage": "1Gi"}}}
    selected = {"annotations": {"volume.kubernetes.io/selected-node": "n1"}}
    _, text = explained(
        load(
            dumps.raw("StorageClass", "fast", "storage.k8s.io/v1", **waiting),
            dumps.raw("PersistentVolumeClaim", "shop/data", spec=spec, metadata=selected),
            dumps.pod("shop/db", claim="data"),
        )
    )
    assert "claim shop/data has waited for 6 h for the provisioner disk.example.com" in text
    assert "not tried" not in text


def test_preemption_is_named_and_its_nominated_pod_is_no_gain(load):
    victim = dumps.pod("shop/cache-old", "n1", owner="cache", cpu="3")
    with_condition(victim, "DisruptionTarget", "True", "PreemptionByScheduler")
    victim["metadata"]["deletionTimestamp"] = NOW
    preemptor = with_condition(dumps.pod("shop/import", owner="import", cpu="3", priority=1000))
    preemptor["status"]["nominatedNodeName"] = "n1"
    cluster = load(victim, preemptor, with_condition(dumps.pod("shop/cache-new", owner="cache", cpu="3")))
    summary, text = explained(cluster)
    assert {cause.pods: cause.kind for cause in summary.causes}["shop/import",] == "terminating"
    assert "the scheduler preempted shop/cache-old" in text
    comparison = " ".join(str(ks.compare(cluster, workers=1)).split())
    assert "no gain over greedy" in comparison
    assert "first difference" not in comparison
    assert "more pod" not in comparison


def test_workload_that_cannot_create_pods_is_named_also_in_a_snapshot(load, tmp_path):
    workload = dumps.workload("Deployment", "shop/web", 2, reports=0)
    with_condition(workload, "ReplicaFailure", "True", "FailedCreate", message="exceeded quota: compute")
    workload["status"]["conditions"].append({"type": "Available", "status": "False"})
    load(workload)
    run(f"kubestow snapshot {tmp_path / 'dump.json'} -o {tmp_path / 'saved.json'}")
    for name, reason in (("dump.json", "exceeded quota: compute"), ("saved.json", "reason=FailedCreate")):
        _, text = explained(tmp_path / name)
        assert "no pod is pending, but 1 workload cannot create pods" in text
        assert "Deployment shop/web has failed to create pods" in text
        assert reason in text


@pytest.mark.parametrize("app, is_named", [(None, True), ("wbe", True), ("web", False)])
@pytest.mark.parametrize("rule", ["topology spread", "pod anti-affinity"])
def test_selector_that_misses_its_own_replicas_is_named(load, rule, app, is_named):
    term = {"topologyKey": "kubernetes.io/hostname"}
    term |= {"labelSelector": {"matchLabels": {"app": app}}} if app else {}
    preferred = {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1, "podAffinityTerm": term}]}
    spec = {
        "topology spread": {
            "topologySpreadConstraints": [term | {"maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule"}]
        },
        "pod anti-affinity": {"affinity": {"podAntiAffinity": preferred}},
    }[rule]
    _, text = explained(load(dumps.node("n2"), *(dumps.pod(f"shop/web-{k}", "n1", **spec) for k in range(2))))
    assert (f"its {rule} over" in text) == ("spread 2/0" in text) == is_named


@pytest.mark.parametrize("is_bare", [True, False])
def test_missing_claims_hedge_a_blocked_drain_only_if_nothing_else_blocks_it(load, is_bare):
    other = dumps.pod("shop/debug", "n1", owner="debug")
    if is_bare:
        del other["metadata"]["ownerReferences"]
    cluster = load(dumps.node("n2"), other, dumps.pod("shop/db", "n1", claim="data"))
    answer = ks.drain(cluster, ["n1"], workers=1).answer
    assert (answer.verdict, bool(answer.conditions)) == ("impossible", not is_bare)


def test_missing_pods_hedge_the_fix_but_not_the_verdict(load):
    reporting = dumps.workload("Deployment", "shop/api", 3, reports=3)
    summary, text = explained(load(reporting, with_condition(dumps.pod("shop/web", cpu="5"))))
    assert not summary.conditions
    assert "unless pods that the input lacks hold the capacity" in text


def test_notes_take_three_lines_with_warnings_first_unless_verbose(tmp_path):
    pods = [SYSTEM, *(dumps.pod(f"shop/p{k}", schedulerName=f"other-{k}") for k in range(4))]
    kinds = [dumps.raw(f"Gadget{k}Policy", "shop/x", "example.com/v1") for k in range(40)]
    dumps.load_objects(tmp_path, dumps.node("n1"), *pods, *kinds)
    command = f"kubestow explain {tmp_path / 'dump.json'} -o json"
    result = run(command)
    lines = result.stderr.splitlines()
    assert len(lines) == 3
    assert all("has no profile" in line for line in lines)
    notes = json.loads(result.stdout)["notes"]
    assert lines[-1].endswith(f"(-v shows {len(notes) - 3} more notes)")
    verbose = run(f"{command} -v").stderr
    assert all(note in verbose for note in notes)


@pytest.mark.parametrize(
    "message, advice",
    [
        ('pods "web-1" is forbidden: exceeded quota: cpu, requested: cpu=1', "raise that quota"),
        ('pods "web-1" is forbidden: failed quota: cpu: must specify cpu for: main', "LimitRange"),
        ("insufficient quota to match these scopes: [{PriorityClass In [high]}]", "create a ResourceQuota"),
        ("admission webhook denied the request", "remove that obstacle"),
    ],
)
def test_refused_creation_gets_the_advice_for_its_message(message, advice):
    observation = Observation(kind="uncreated", objects=("Deployment shop/web",), message=message)
    summary = PendingSummary(
        instance="c",
        pending=0,
        scheduled=0,
        evictions=0,
        causes=(),
        complete=True,
        observations=(observation,),
    )
    console = Console(width=300, record=True, file=StringIO())
    console.print(pending_report(summary))
    assert advice in console.export_text()
