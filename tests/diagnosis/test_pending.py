"""The summary that groups unscheduled pods by the root cause that blocks them."""

import shlex
from dataclasses import replace

import pytest
from support.docs.manual import run

import kubestow as ks
from kubestow.api.reporting import Report
from kubestow.reports.html.reading import read_document
from kubestow.runtime.progress import ignore_progress
from kubestow.solver.api import solve_greedy_round

NODE = """---
{{apiVersion: v1, kind: Node, metadata: {{name: {name}, labels: {{pool: {name}, zone: a}}}}, spec: {spec},
  status: {{allocatable: {{cpu: "2", memory: 2Gi, pods: "10"}}}}}}
"""
POD = """---
{{apiVersion: v1, kind: Pod, metadata: {{name: {name}, namespace: shop}}, spec: {{{spec}
  containers: [{{name: main, image: app, resources: {{requests: {{cpu: "{cpu}"}}}}}}]}}}}
"""
VOLUME = """---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {capacity: {storage: 1Gi},
  accessModes: [ReadWriteOnce], claimRef: {name: data, namespace: shop}, csi: {driver: d, volumeHandle: h},
  nodeAffinity: {required: {nodeSelectorTerms: [
    {matchExpressions: [{key: zone, operator: In, values: [c]}]}]}}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, status: {phase: Bound},
  metadata: {name: data, namespace: shop, annotations: {pv.kubernetes.io/bind-completed: "yes"}},
  spec: {volumeName: disk, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
"""
CLAIM = "volumes: [{name: v, persistentVolumeClaim: {claimName: %s}}],"
BY_NAME = """affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [
  {matchFields: [{key: metadata.name, operator: In, values: [full]}]}]}}},"""


def cluster_file(tmp_path, spec, cpu=1):
    nodes = {
        "full": "{}",
        "gpu": "{taints: [{key: gpu, effect: NoSchedule}]}",
        "old": "{unschedulable: true}",
    }
    text = "".join(NODE.format(name=name, spec=spec) for name, spec in nodes.items()) + VOLUME
    text += POD.format(name="running", spec="nodeName: full,", cpu=2)
    text += "".join(POD.format(name=f"web-{k}", spec=spec, cpu=cpu) for k in range(2))
    path = tmp_path / "my cluster.yaml"
    path.write_text(text)
    return path


@pytest.mark.parametrize(
    "spec, cpu, kind, text",
    [
        (
            "",
            1,
            "capacity",
            "not enough free cpu on eligible nodes; there is free capacity, but old is cordoned",
        ),
        ("", 3, "size", "more cpu is requested than any of the eligible nodes has"),
        (BY_NAME, 1, "pinned", "not enough free cpu on nodes selected by name: full"),
        ("nodeSelector: {pool: arm},", 1, "nodes", "no node matches pool=arm"),
        ("nodeSelector: {pool: old},", 1, "nodes", "all nodes with pool=old are cordoned"),
        (
            "nodeSelector: {pool: gpu},",
            1,
            "nodes",
            "taints such as gpu:NoSchedule exclude all nodes with pool=gpu",
        ),
        (CLAIM % "data", 1, "nodes", "the volumes are in zone=c, which has no nodes"),
        (CLAIM % "absent", 1, "rejected", "PersistentVolumeClaim shop/absent does not exist"),
        ("schedulingGates: [{name: later}],", 1, "held", "held by scheduling gate later"),
        ("schedulerName: other,", 1, "held", "no scheduler profile matches schedulerName other"),
    ],
)
def test_replicas_share_the_cause_that_removes_the_last_node(tmp_path, spec, cpu, kind, text):
    [cause] = ks.greedy(cluster_file(tmp_path, spec, cpu)).plan.pending_causes
    assert (cause.kind, cause.text, cause.pods) == (kind, text, ("shop/web-0", "shop/web-1"))


@pytest.mark.parametrize(
    "instance, sizes",
    [
        ("zone-spread-dead-end", [("order", 2)]),
        ("why-four-wait", [("gang", 3), ("size", 1), ("capacity", 1), ("pinned", 1)]),
        ("queued-jobs", [("quota", 4), ("quota", 2), ("gang", 2)]),
    ],
)
def test_summary_gives_each_unscheduled_pod_one_cause(instance, sizes):
    summary = ks.pending(instance, workers=1).summary
    assert [(cause.kind, len(cause.pods)) for cause in summary.causes] == sizes
    assert summary.pending - summary.scheduled == sum(size for _, size in sizes)
    assert summary.complete


def test_summary_without_time_to_search_says_that_an_order_may_place_more():
    result = ks.pending("zone-spread-dead-end", time_limit=1e-6)
    assert not result.summary.complete
    assert str(result).splitlines()[-2:] == [
        "Not decided within the time limit: whether any of these pods fit, but not in kube-scheduler's order",
        "  next: kubestow compare INSTANCE",
    ]


def test_next_command_repeats_the_input_options_and_runs(tmp_path):
    source = f"{shlex.quote(str(cluster_file(tmp_path, CLAIM % 'absent')))} --expand --kube-version 1.35"
    command = run(f"kubestow explain {source} -q").stdout.partition("next: ")[2].strip()
    assert command == f"kubestow explain {source} shop/web-0"
    assert "shop/web-0 fits nowhere" in run(command).stdout


def test_summary_names_are_the_unscheduled_pods():
    assert run("kubestow explain zone-spread-dead-end -o name").stdout == "pod/web-5\npod/web-6\n"


def test_comparison_and_its_page_show_the_causes_before_the_tiers():
    result = ks.compare("why-four-wait", workers=1)
    page = Report(read_document("result", result.to_dict()), None, None, (), ignore_progress).page(None)
    assert "more cpu is requested than any" in str(result)
    assert page.index("more cpu is requested than any") < page.index("Tiers, most important first")


def test_why_names_the_location_of_a_volume(tmp_path):
    assert "specific nodes (zone=c)" in str(ks.why(cluster_file(tmp_path, CLAIM % "data", 0), "web-0"))


@pytest.mark.parametrize(
    "operator, values, kind",
    [("In", ["a"], "pinned"), ("NotIn", ["b"], "capacity"), ("Exists", [], "capacity")],
)
def test_pod_is_pinned_only_if_it_requires_a_hostname(operator, values, kind):
    pod = ks.pod("p").req(cpu="3")
    cluster = ks.cluster(ks.node("a"), pod.named("old").on("a"), pod.nodes("hostname", operator, *values))
    assert [cause.kind for cause in ks.greedy(cluster).plan.pending_causes] == [kind]


def test_summary_exits_with_130_after_ctrl_c_during_the_search(monkeypatch):
    def interrupted_search(snapshot, *args, **keywords):
        solved = solve_greedy_round(snapshot)
        stats = solved.plan.stats.model_copy(update={"interrupted": True})
        return replace(solved, plan=solved.plan.model_copy(update={"stats": stats}))

    monkeypatch.setattr("kubestow.diagnosis.causes.summary.solve_round", interrupted_search)
    result = run("kubestow explain zone-spread-dead-end")
    assert result.exit_code == 130
    assert "Why pods stay pending" in result.stdout
