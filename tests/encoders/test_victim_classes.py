"""Running pods share a victim class only if evicting either costs and frees the same."""

import pytest
from support.builders.core import budget, cluster, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, slice_on

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster

pytestmark = pytest.mark.quick

RESOURCE = "example.com/gpu"
A, B = node("a", cpu="2"), node("b", cpu="2")
V = pod("v").label(app="web").req(cpu="1").priority(0).on("a")
W = V.named("w")
PREEMPTOR = pod_with_claims("p", "wanted").req(cpu="2").priority(100)
DEVICES = [device_class(serves=RESOURCE), slice_on("a", gpu("g0"), gpu("g1")), slice_on("b", gpu("g2"))]


def holding(victim, name, device):
    """Return a pod and the claim that serves its extended resource, which only the pod's status names."""

    def record_claim(document):
        container = document["spec"]["containers"][0]["name"]
        mapping = {"containerName": container, "resourceName": RESOURCE, "requestName": "r"}
        status = {"resourceClaimName": name, "requestMappings": [mapping]}
        document["status"]["extendedResourceClaimStatus"] = status

    held = claim(name, has=[("r", "a", device)], at="a", users=[name], owner=name)
    return [victim.req(**{RESOURCE: "1"}).changed(record_claim), held]


def victim_classes(*objects):
    indexed = build_cluster(cluster(A, B, DEVICES, claim("wanted"), PREEMPTOR, *objects))
    return sorted(sorted(indexed.pods[i].key for i in each.pods) for each in build_problem(indexed).victims)


def test_replicas_on_one_node_share_a_victim_class():
    assert victim_classes(V, W) == [["default/v", "default/w"]]


DIFFERENCES = {
    "node": [V, W.on("b")],
    "priority": [V, W.priority(1)],
    "request": [V, W.req(cpu="500m")],
    "terminating": [V, W.terminating()],
    "PDB": [V, W.label(app="db"), budget("db", app="db", allowed=1)],
    "device of an extended resource": [*holding(V, "v", "g0"), *holding(W, "w", "g1")],
}


@pytest.mark.parametrize("objects", DIFFERENCES.values(), ids=DIFFERENCES)
def test_pods_that_differ_in_one_property_have_separate_victim_classes(objects):
    assert victim_classes(*objects) == [["default/v"], ["default/w"]]
