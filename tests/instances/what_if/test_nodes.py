"""Removing, adding and cordoning nodes."""

import pytest
from support.builders.what_if import changed, cluster, node, pod, workload

from kubestow.models.errors import KubestowError

POD_ON_N2 = pod("far", on="n2")
ON_N1 = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [
    {"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["n1"]}]}
]}}  # fmt: skip


@pytest.mark.parametrize(
    "item, outcome",
    [
        pytest.param(
            pod("p", "n1", "ReplicaSet/web"), "recreated", id="a pod with a controller is recreated"
        ),
        pytest.param(
            pod("p", "n1", "Frob/web"), "recreated", id="a pod with an unknown controller is recreated"
        ),
        pytest.param(pod("p", "n1"), "lost", id="a pod without a controller is lost"),
        pytest.param(pod("p", "n1", "DaemonSet/web"), "removed", id="daemon pod is removed with its node"),
        pytest.param(
            pod("p", owner="DaemonSet/web", affinity={"nodeAffinity": ON_N1}),
            "removed",
            id="a pending daemon pod is removed with its node",
        ),
        pytest.param(pod("p", "n1", "Node/n1"), "removed", id="mirror pod is removed with its node"),
        pytest.param(
            pod("p", "n1", "Job/web", phase="Succeeded"), "removed", id="finished pod is removed but not lost"
        ),
        pytest.param(
            pod("p", "n1", "ReplicaSet/web", terminating=True),
            "removed",
            id="a terminating pod already has its replacement",
        ),
        pytest.param(
            pod("p", "n1", "StatefulSet/web", terminating=True),
            "recreated",
            id="a terminating StatefulSet pod is recreated",
        ),
        pytest.param(pod("p", "n2"), "stays", id="a pod elsewhere stays"),
        pytest.param(pod("p"), "stays", id="a pending pod stays"),
        pytest.param(pod("p", owner="DaemonSet/web"), "stays", id="daemon pod without a target node stays"),
    ],
)
@pytest.mark.parametrize("change", [{"remove": "n1"}, {"zoneDown": "a"}], ids=["removed", "zone down"])
def test_pod_on_removed_node_is_recreated_lost_or_removed(change, item, outcome):
    after = changed(cluster(node("n1"), node("n2", "b"), POD_ON_N2, item), change)
    assert [each.name for each in after.snapshot.nodes] == ["n2"]
    assert after.lost_nodes == ("n1",)
    assert after.recreated == ({"shop/p": "n1"} if outcome == "recreated" else {})
    assert after.lost == (("shop/p",) if outcome == "lost" else ())
    assert after.removed == (("shop/p",) if outcome == "removed" else ())
    remaining = {each.name: each for each in after.snapshot.pods}
    assert ("p" in remaining) == (outcome in ("recreated", "stays"))
    assert remaining["far"].spec.node_name == "n2"


def test_recreated_pod_is_pending_and_otherwise_unchanged():
    before = cluster(node("n1"), pod("p", "n1", "ReplicaSet/web", created="2026-01-01T00:00:00Z"), POD_ON_N2)
    [recreated] = [each for each in changed(before, {"remove": "n1"}).snapshot.pods if each.name == "p"]
    original = before.pods[0]
    assert (recreated.spec.node_name, recreated.status.phase) == (None, "Pending")
    assert recreated.metadata.creation_timestamp == before.now
    assert recreated.spec == original.spec.model_copy(update={"node_name": None})
    assert recreated.metadata.labels == original.metadata.labels


def test_nomination_to_removed_node_is_cleared():
    nominated = pod("p")
    nominated["status"]["nominatedNodeName"] = "n1"
    after = changed(cluster(node("n1"), node("n2"), nominated), {"remove": "n1"})
    assert after.snapshot.pods[0].status.nominated_node_name is None


def test_zone_down_accepts_custom_label_key():
    before = cluster(node("n1"), node("n2"))
    after = changed(before, {"zoneDown": "n2", "key": "kubernetes.io/hostname"})
    assert [each.name for each in after.snapshot.nodes] == ["n1"]


def test_cordon_and_uncordon_change_only_nodes():
    taint = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
    before = cluster(node("n1"), node("n2", unschedulable=True, taints=[taint]), pod("p", "n1"))
    after = changed(before, {"cordon": "n1"}, {"uncordon": "n2"})
    assert [each.spec.unschedulable for each in after.snapshot.nodes] == [True, False]
    assert after.snapshot.nodes[1].spec.taints == ()
    assert after.snapshot.pods == before.pods


# -- adding nodes --

GPU = {"name": "gpu-0"}
SLICE = {
    "apiVersion": "resource.k8s.io/v1", "kind": "ResourceSlice", "metadata": {"name": "n1-gpus"},
    "spec": {"driver": "gpu.example.com", "nodeName": "n1", "devices": [GPU],
             "pool": {"name": "n1", "generation": 1, "resourceSliceCount": 1}},
}  # fmt: skip
LIMITS = {
    "apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": {"name": "n1"},
    "spec": {"drivers": [{"name": "disk", "nodeID": "1", "topologyKeys": []}]},
}  # fmt: skip


@pytest.mark.parametrize("source", ["like:n1", "n1"], ids=["a node of the input", "a node group"])
def test_node_copy_omits_pods_and_transient_state(source):
    taints = [
        {"key": "team", "value": "x", "effect": "NoSchedule"},
        {"key": "node.kubernetes.io/not-ready", "effect": "NoExecute"},
    ]
    template = [node("n1", unschedulable=True, taints=taints), SLICE, LIMITS]
    if source == "n1":
        after = changed(cluster(node("n0")), {"addNodes": source, "count": 2}, groups=template)
    else:
        after = changed(cluster(*template, pod("p", "n1")), {"addNodes": source, "count": 2})
    assert after.new_nodes == ("n1-new-1", "n1-new-2")
    first = after.snapshot.nodes[-2]
    assert first.metadata.labels == {
        "kubernetes.io/hostname": "n1-new-1",
        "kubernetes.io/os": "linux",
        "kubernetes.io/arch": "amd64",
        "beta.kubernetes.io/os": "linux",
        "beta.kubernetes.io/arch": "amd64",
        "topology.kubernetes.io/zone": "a",
    }
    assert [taint.key for taint in first.spec.taints] == ["team"]
    assert not first.spec.unschedulable
    assert first.status.allocatable["cpu"] == 4
    assert not [each for each in after.snapshot.pods if each.spec.node_name == first.name]
    slices = after.snapshot.resource_slices[-2:]
    assert [(each.spec.node_name, each.spec.pool.name) for each in slices] == [
        ("n1-new-1", "n1-new-1"),
        ("n1-new-2", "n1-new-2"),
    ]
    assert [each.name for each in after.snapshot.csi_nodes[-2:]] == ["n1-new-1", "n1-new-2"]


def test_removed_node_can_be_copied():
    after = changed(cluster(node("n1"), SLICE), {"remove": "n1"}, {"addNodes": "like:n1"})
    assert [each.name for each in after.snapshot.nodes] == ["n1-new-1"]
    assert [each.spec.node_name for each in after.snapshot.resource_slices] == ["n1-new-1"]


def test_new_nodes_get_unused_names():
    after = changed(
        cluster(node("n1"), node("n1-new-1")), {"addNodes": "like:n1"}, {"addNodes": "like:n1", "count": 2}
    )
    assert after.new_nodes == ("n1-new-2", "n1-new-3", "n1-new-4")


@pytest.mark.parametrize(
    "change, message",
    [
        ({"remove": "n9"}, "test: changes[0]: remove: there is no Node n9 in the input"),
        ({"cordon": "n9"}, "there is no Node n9"),
        ({"zoneDown": "z"}, "no node has the label topology.kubernetes.io/zone=z; available: a, b"),
        ({"addNodes": "like:n9"}, "there is no Node n9"),
        ({"addNodes": "big"}, "there is no node group 'big'; available: none"),
        ({"addNodes": "like:n1", "count": 0}, "cannot add 0 nodes"),
    ],
)
def test_invalid_node_change_raises(change, message):
    with pytest.raises(KubestowError) as error:
        changed(cluster(node("n1"), node("n2", "b"), workload("DaemonSet", "agent")), change)
    assert message in str(error.value)
