"""Unmodelled fields, keys and kinds of a live cluster, read with the documented permissions."""

from support.builders import ecosystem
from support.control_plane.client import poll_until
from support.control_plane.objects import documented_role, node


def definition(item, scope):
    group, _, version = item["apiVersion"].partition("/")
    plural = f"{item['kind'].lower()}s"
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    return ecosystem.obj(
        "apiextensions.k8s.io/v1",
        "CustomResourceDefinition",
        f"{plural}.{group}",
        group=group,
        scope=scope,
        names={"kind": item["kind"], "plural": plural},
        versions=[{"name": version, "served": True, "storage": True, "schema": schema}],
    )


def test_live_answer_names_unmodelled_rules(cluster):
    tasks = [{"replicas": 1, "template": ecosystem.template(), "topologyPolicy": "restricted"}]
    job = ecosystem.obj(
        "batch.volcano.sh/v1alpha1", "Job", "a", {"annotations": {"volcano.sh/a": "1"}}, tasks=tasks
    )
    overlay = ecosystem.obj("karpenter.sh/v1alpha1", "NodeOverlay", "a")
    unknown = ecosystem.obj("future.volcano.sh/v1", "Ceiling", "a")

    def saved(name, *items):
        return cluster.save({"apiVersion": "v1", "kind": "List", "items": items}, name)

    cluster.add(node("n1", 2))
    definitions = saved(
        "crds.json",
        definition(job, "Namespaced"),
        definition(overlay, "Cluster"),
        definition(unknown, "Cluster"),
    )
    cluster.shell(f"kubectl create -f {definitions}")
    try:
        objects = saved("objects.json", job, overlay, unknown)
        poll_until(lambda: cluster.shell(f"kubectl apply -f {objects}", None).returncode == 0)
        account = cluster.account("unmodelled", documented_role("deploy/exporter.yaml"))
        answer = cluster.ask("provision", "--kubeconfig", account)
        assert {item["cause"].removeprefix("not modelled: ") for item in answer["conditions"]} == {
            "NodeOverlay objects",
            "the Job field spec.tasks.topologyPolicy",
            "volcano.sh/a",
            "Ceiling objects could not be listed; allow that in your ClusterRole (docs/live.md)",
        }
        assert "not modelled: Ceiling objects" in [
            item["cause"] for item in cluster.ask("solve")["conditions"]
        ]
    finally:
        cluster.shell(f"kubectl delete -f {definitions}")
