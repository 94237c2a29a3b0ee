"""Applying the answer of `drain`, `rebalance` or a consolidation gives the planned end state."""

import pytest
from support.control_plane.objects import (
    DRA,
    GPU_CLAIM_SPEC,
    PVC_SPEC,
    USES_GPU,
    anti_affinity,
    bare_pod,
    budget,
    documented_role,
    gpu,
    node,
    resource,
    workload,
)
from support.fakes.lossy_kubectl import lossy_kubectl


def test_steered_drain_survives_lost_responses_with_documented_role(cluster):
    cluster.add(node("n1", 8))
    cluster.run(workload("large", 3000), workload("small", 2000, 2))
    cluster.add(node("n2", 4), node("n3", 3), budget("small", maxUnavailable=1))
    answer, before = cluster.ask("drain", "n1"), cluster.uids()
    assert answer["execution"]["needsSteering"]
    assert cluster.ask("check", cluster.save(answer))["holds"]
    config = cluster.account("mover", documented_role("apply.md"))

    assert "would evict" in cluster.apply(answer, APPLY="", KUBECONFIG=config).stdout
    assert (cluster.uids(), cluster.cordoned(), cluster.leftovers()) == (before, [], [])

    cluster.apply(answer, KUBECONFIG=config, KUBECTL=lossy_kubectl(cluster.folder))
    assert (cluster.nodes_of("large"), cluster.nodes_of("small")) == (["n3"], ["n2", "n2"])
    assert (cluster.cordoned(), cluster.leftovers()) == (["n1"], [])
    assert "stale" in cluster.apply(answer, code=1).stderr


def test_volumes_devices_ordered_pods_and_jobs_move(cluster):
    cluster.add(node("n1"), gpu("n1", 2), resource(DRA, "ResourceClaim", "shared", spec=GPU_CLAIM_SPEC))
    claims = {"volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": PVC_SPEC}]}
    ignore = {"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}
    job = {"completionMode": "Indexed", "podFailurePolicy": {"rules": [ignore]}}
    cluster.run(
        workload("db", 500, 2, "StatefulSet", claims),
        workload("train", 500, **USES_GPU),
        workload("pair", 500, 2, resourceClaims=[{"name": "gpu", "resourceClaimName": "shared"}]),
        workload("batch", 500, 1, "Job", job),
        workload("agent", 100, kind="DaemonSet"),
    )
    cluster.add(node("n2"), node("n3", zone="b"), gpu("n3", 2))
    cluster.await_running("agent", 3)
    cluster.apply(cluster.ask("drain", "n1"))
    assert (cluster.nodes_of("db"), cluster.nodes_of("train")) == (["n2", "n2"], ["n3"])
    assert cluster.nodes_of("pair") == ["n3", "n3"]
    assert cluster.nodes_of("batch") in (["n2"], ["n3"])


@pytest.mark.parametrize("steering", ["gates", "cordons"])
def test_rolling_drain_maintains_each_node_while_it_is_empty(cluster, steering):
    cluster.add(node("n1"))
    cluster.run(workload("web", 1000, 2))
    cluster.add(node("n2"), budget("web", maxUnavailable=1))
    listing = 'echo "on $1: [$(kubectl get pods -A --field-selector "spec.nodeName=$1" -o name)]"'
    (cluster.folder / "maintain.sh").write_text(listing)
    answer = cluster.ask("drain", "--all-nodes", "--rolling", 1)
    output = cluster.apply(answer, "--steering", steering, MAINTAIN="sh maintain.sh").stdout
    assert {"on n1: []", "on n2: []"} <= set(output.splitlines())
    cluster.await_running("web", 2)
    assert (cluster.cordoned(), cluster.leftovers()) == ([], [])


@pytest.mark.parametrize("kind", ["Deployment", "Pod"])
def test_pending_pod_is_admitted_and_recreated_only_if_it_has_a_controller(cluster, kind):
    """The script deletes a Deployment's pending pod to steer its replacement. It keeps a bare pod."""
    cluster.add(node("n1"))
    cluster.run(workload("web", 1000, priorityClassName="mid"))
    cluster.add(node("n2", 2), workload("big", 3500, kind=kind))
    cluster.await_unschedulable("big")
    before = cluster.uids("big")
    cluster.apply(cluster.ask("rebalance", "--goal", "admit"))
    assert (cluster.nodes_of("big"), cluster.nodes_of("web")) == (["n1"], ["n2"])
    was_recreated = cluster.uids("big") != before
    assert was_recreated == (kind == "Deployment")
    assert (cluster.cordoned(), cluster.leftovers()) == ([], [])


def test_consolidation_needs_its_new_node(cluster):
    cluster.add(node("n1", 8, pool="c8"))
    cluster.run(workload("web", 1000))
    groups = [
        {"name": f"c{n}", "price": n, "template": {"allocatable": {"cpu": str(n), "memory": "16Gi"}}}
        for n in (2, 8)
    ]
    offers = cluster.save({"kind": "NodeGroups", "nodeGroups": groups}, "offers.json")
    answer = cluster.ask("provision", "--consolidate", "--node-groups", offers, "--group-label", "pool")
    [planned] = answer["optimal"]["bought"][0]["nodes"]
    assert cluster.ask("check", cluster.save(answer))["holds"]
    assert f"node {planned} does not exist" in cluster.apply(answer, code=1).stderr
    cluster.add(node("bought", 2, pool="c2"))
    cluster.apply(answer, "--node", f"{planned}=bought")
    assert (cluster.nodes_of("web"), cluster.cordoned()) == (["bought"], ["n1"])


def test_only_moved_workloads_are_gated(cluster):
    """The script adds its scheduling gate only to new pods of the workloads that it moves.

    Right after the eviction, the test creates an unrelated pod that fits no node. Its reason must be
    "Unschedulable", which shows that the scheduler tried it, and not "SchedulingGated".
    """
    cluster.add(node("n1"))
    cluster.run(workload("web", 1000, **anti_affinity("web")))
    cluster.add(node("n2"))
    cluster.run(bare_pod("keeper", 1000, nodeName="n2"))
    cluster.save(workload("other", 64000), "other.json")
    create = "kubectl create -n shop -f other.json"
    record_reason = (
        "until kubectl get pods -n shop -l app=other -o yaml | grep reason: >reason; do sleep 0.1; done"
    )
    answer = cluster.ask("rebalance", "--goal", "free-nodes")
    cluster.apply(
        answer, KUBECTL=cluster.kubectl_with_write_hook("*/eviction*", f"{create}; {record_reason}")
    )
    assert (cluster.folder / "reason").read_text().split() == ["reason:", "Unschedulable"]
    assert (cluster.nodes_of("web"), cluster.cordoned()) == (["n2"], ["n1"])
