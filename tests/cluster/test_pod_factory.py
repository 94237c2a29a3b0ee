"""The pod factory creates the pods that the real controllers and admission plugins create."""

import json

import pytest
from support.control_plane.client import collection, poll_until
from support.control_plane.objects import PVC_SPEC, USES_GPU, bare_pod, gpu, node, resource, workload

from kubestow import load
from kubestow.instances.node_pods import NewNodePodFactory
from kubestow.models.kubernetes.requests import pod_requests
from kubestow.models.lifecycle.pod_factory import PodFactory

RUNTIME = {
    "handler": "sandbox",
    "overhead": {"podFixed": {"cpu": "250m"}},
    "scheduling": {
        "nodeSelector": {"sandbox": "yes"},
        "tolerations": [{"key": "sandbox", "operator": "Exists"}],
    },
}


def dump(cluster):
    return json.loads(cluster.kubestow("snapshot"))


def snapshot_of(cluster, document, **options):
    return load(
        cluster.save(document, "cluster.json"), kube_version=cluster.plane.release, **options
    ).snapshot


def demands(pod):
    spec = pod.spec
    tolerations = {item.key for item in spec.tolerations if not item.key.startswith("node.kubernetes.io/")}
    return (
        pod_requests(pod),
        pod.priority,
        spec.node_selector,
        tolerations,
        len(pod.status.resource_claim_statuses),
    )


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet", "Job"])
def test_expanded_pods_are_admitted_like_real_ones(cluster, kind):
    limits = {"limits": [{"type": "Container", "default": {"memory": "1Gi"}}]}
    cluster.add(
        node("n1", sandbox="yes"),
        gpu("n1"),
        resource("v1", "LimitRange", "defaults", spec=limits),
        resource("node.k8s.io/v1", "RuntimeClass", kind.lower(), **RUNTIME),
    )
    poll_until(
        lambda: b"1Gi" in cluster.api.send("POST", f"{collection('Pod')}?dryRun=All", bare_pod("probe", 1))[1]
    )
    claims = {"volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": PVC_SPEC}]}
    spec = {"runtimeClassName": kind.lower(), "priorityClassName": "mid", **USES_GPU}
    spec["volumes"] = [{"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": PVC_SPEC}}}]
    item = workload("web", 500, 1, kind, claims if kind == "StatefulSet" else None, **spec)
    item["metadata"]["namespace"] = "shop"
    document = dump(cluster)
    predicted = snapshot_of(cluster, {**document, "items": [*document["items"], item]}, expand=True)
    cluster.run(item)
    real = snapshot_of(cluster, dump(cluster))
    assert list(map(demands, predicted.pods)) == list(map(demands, real.pods))
    assert [claim.spec for claim in predicted.resource_claims] == [
        claim.spec for claim in real.resource_claims
    ]
    assert len(predicted.persistent_volume_claims) == len(real.persistent_volume_claims) > 0


def test_new_node_gets_pods_of_its_daemon_sets(cluster):
    cluster.add(node("n1"))
    cluster.run(workload("agent", 100, kind="DaemonSet", priorityClassName="high"))
    before = snapshot_of(cluster, dump(cluster))
    cluster.add(node("n2"))
    cluster.await_running("agent", 2)
    after = snapshot_of(cluster, dump(cluster))
    [predicted] = NewNodePodFactory(before, after).of(after.nodes[1], ("n1",))
    [real] = (pod for pod in after.pods if pod.spec.node_name == "n2")
    assert demands(predicted) == demands(real)


def test_replacement_comes_from_current_template(cluster):
    cluster.add(node("n1"))
    cluster.run(workload("db", 1000, 1, "StatefulSet", {"updateStrategy": {"type": "OnDelete"}}))
    cluster.shell("kubectl set resources sts db -n shop --requests=cpu=3")
    poll_until(lambda: cluster.api.list("StatefulSet", "apps/v1")[0]["status"]["observedGeneration"] == 2)
    before = snapshot_of(cluster, dump(cluster))
    cluster.shell("kubectl delete pod db-0 -n shop --wait=false")
    cluster.await_running("db")
    [old], [real] = before.pods, snapshot_of(cluster, dump(cluster)).pods
    assert demands(PodFactory(before).replacement(old)) == demands(real) != demands(old)


def test_quota_admits_as_many_pods_as_fit_promises(cluster):
    quota = resource("v1", "ResourceQuota", "team", spec={"hard": {"requests.cpu": "3"}})
    cluster.add(node("n1", 16), quota)
    poll_until(
        lambda: (
            b"exceeded" in cluster.api.send("POST", f"{collection('Pod')}?dryRun=All", bare_pod("p", 4000))[1]
        )
    )
    item = workload("web", 1000, 5)
    item["metadata"]["namespace"] = "shop"
    assert cluster.ask("fit", "--pod", cluster.save(item, "web.json"))["optimal"]["copies"] == 3
    cluster.add(item)
    poll_until(lambda: "exceeded quota" in str(cluster.api.list("ReplicaSet", "apps/v1")))
    cluster.await_running("web", 3)
