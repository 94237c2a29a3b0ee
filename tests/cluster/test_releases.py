"""The detected release against the running kube-scheduler, and custom resources on a real API server."""

import json
from random import Random

from support.builders import ecosystem
from support.control_plane.client import poll_until
from support.control_plane.objects import bare_pod, documented_role, node


def greedy(cluster, *flags):
    return json.loads(cluster.kubestow("solve", "--live", "--scheduler", "greedy", "-o", "json", *flags))


def test_greedy_matches_real_placements_and_messages(cluster):
    cluster.add(node("n1", 3), node("n2", 5), node("n3", 8), node("n4", taint="gpu"))
    cluster.plane.stop_scheduler()
    random = Random(1)
    # Distinct priorities fix the queue order. The last pod exceeds every node.
    for k, cpu in enumerate([*(random.randrange(900, 2000) for _ in range(8)), 9000]):
        cluster.shell(f"kubectl create priorityclass order-{k} --value {50 - k}")
        cluster.add(bare_pod(f"p{k}", cpu, priorityClassName=f"order-{k}"))
    plan = greedy(cluster)
    cluster.plane.start_scheduler()
    assert f"using kube-scheduler {cluster.plane.release}, the release of the API server" in str(
        plan["notes"]
    )
    cluster.await_unschedulable("p8")
    poll_until(lambda: sum("nodeName" in pod["spec"] for pod in cluster.pods()) == 8)
    assert {b["pod"]: [b["node"]] for b in plan["bindings"]} == {
        f"shop/p{k}": cluster.nodes_of(f"p{k}") for k in range(8)
    }
    actual, predicted = (
        cluster.pods("p8")[0]["status"]["conditions"][0]["message"],
        plan["unschedulable"][0]["message"],
    )
    assert actual.split("preemption:")[1] == predicted.split("preemption:")[1]


def test_documented_role_reads_kueue_workloads(cluster):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    definition = ecosystem.obj(
        "apiextensions.k8s.io/v1",
        "CustomResourceDefinition",
        "workloads.kueue.x-k8s.io",
        group="kueue.x-k8s.io",
        scope="Namespaced",
        names={"kind": "Workload", "plural": "workloads"},
        versions=[{"name": "v1beta2", "served": True, "storage": True, "schema": schema}],
    )
    cluster.add(node("n1", 2, rack="a"), node("n2", 3, rack="b"))
    cluster.shell(f"kubectl create -f {cluster.save(definition, 'crd.json')}")
    try:
        queued = cluster.save(ecosystem.workload(ecosystem.pod_set(3, required="rack")))
        poll_until(lambda: cluster.shell(f"kubectl create -f {queued}", None).returncode == 0)
        plan = greedy(
            cluster, "--kubeconfig", cluster.account("gangs", documented_role("deploy/exporter.yaml"))
        )
        assert [binding["node"] for binding in plan["bindings"]] == ["n2"] * 3
    finally:
        cluster.shell("kubectl delete -f crd.json")
