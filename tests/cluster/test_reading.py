"""snapshot, --live and the exporter, with no more than the documented permissions."""

import json

import pytest
from support.control_plane.objects import GPU, bare, documented_role, gpu, node, workload


@pytest.fixture
def busy(cluster):
    cluster.add(node("n1"), gpu("n1"))
    cluster.run(workload("web", 3000, **GPU))
    cluster.add(bare("big", 2000))
    cluster.await_unschedulable("big")
    return cluster


def test_a_snapshot_and_the_live_cluster_agree_with_the_scheduler(busy):
    config, file = busy.account("reader", documented_role("live.md")), busy.folder / "snapshot.json.gz"
    busy.kubestow("snapshot", "--kubeconfig", config, "-o", file)
    stored = json.loads(busy.kubestow("solve", file, "--kube-version", busy.plane.release, "-o", "json"))
    live = busy.ask("solve", "--kubeconfig", config)
    assert live.get("notes") == busy.ask("solve").get("notes")
    assert stored["unschedulable"] == live["unschedulable"]
    real = busy.pods("big")[0]["status"]["conditions"][0]["message"]
    assert live["unschedulable"][0]["message"].partition(".")[0] == real.partition(".")[0]


def test_the_exporter_runs_with_its_role(busy):
    config = busy.account("exporter", documented_role("deploy/exporter.yaml"))
    metrics = busy.kubestow("exporter", "--live", "--once", "--kubeconfig", config).splitlines()
    assert {"kubestow_pods_pending 1.0", "kubestow_round_errors_total 0.0"} <= set(metrics)
