"""snapshot, --live and the exporter, with no more than the documented permissions."""

import json

import pytest
from support.control_plane.objects import USES_GPU, bare_pod, documented_role, gpu, node, workload


@pytest.fixture
def busy_cluster(cluster):
    cluster.add(node("n1"), gpu("n1"))
    cluster.run(workload("web", 3000, **USES_GPU))
    cluster.add(bare_pod("big", 2000))
    cluster.await_unschedulable("big")
    return cluster


def test_snapshot_and_live_cluster_agree_with_scheduler(busy_cluster):
    config, file = (
        busy_cluster.account("reader", documented_role("live.md")),
        busy_cluster.folder / "snapshot.json.gz",
    )
    busy_cluster.kubestow("snapshot", "--kubeconfig", config, "-o", file)
    stored = json.loads(
        busy_cluster.kubestow("solve", file, "--kube-version", busy_cluster.plane.release, "-o", "json")
    )
    live = busy_cluster.ask("solve", "--kubeconfig", config)
    assert live.get("notes") == busy_cluster.ask("solve").get("notes")
    assert stored["unschedulable"] == live["unschedulable"]
    real = busy_cluster.pods("big")[0]["status"]["conditions"][0]["message"]
    assert live["unschedulable"][0]["message"].partition(".")[0] == real.partition(".")[0]


def test_exporter_runs_with_its_role(busy_cluster):
    config = busy_cluster.account("exporter", documented_role("deploy/exporter.yaml"))
    metrics = busy_cluster.kubestow("exporter", "--live", "--once", "--kubeconfig", config).splitlines()
    assert {"kubestow_pods_pending 1.0", "kubestow_round_errors_total 0.0"} <= set(metrics)
