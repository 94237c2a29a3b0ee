"""Answers about managed clusters name the driver, zone, offer or platform at fault."""

import pytest
from support.control_plane.objects import HOST, bare_pod, node

import kubestow as ks
from kubestow.instances.manifests import snapshot_of

ZONE = "topology.kubernetes.io/zone"
EBS = "ebs.csi.aws.com"
VOLUMES = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]


def storage(kind, name, **fields):
    return {
        "apiVersion": "storage.k8s.io/v1",
        "kind": kind,
        "metadata": {"name": name, "uid": name},
        **fields,
    }


def claim(mode="ReadWriteOnce", **fields):
    spec = {"accessModes": [mode], "storageClassName": "disk", "resources": {"requests": {"storage": "1Gi"}}}
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "data"},
        "spec": spec | fields,
    }


def disk_class(provisioner=EBS, mode="WaitForFirstConsumer"):
    return storage("StorageClass", "disk", provisioner=provisioner, volumeBindingMode=mode)


def conditions(objects):
    return " ".join(item.cause for item in ks.solve(snapshot_of(objects), workers=1).conditions)


@pytest.mark.parametrize(
    "provisioner, installed, is_missing",
    [("kubernetes.io/aws-ebs", [], True), (EBS, [EBS], False), ("rancher.io/local-path", [], False)],
)
def test_csi_driver_on_no_node_is_a_condition(provisioner, installed, is_missing):
    csi_node = storage(
        "CSINode", "n1", spec={"drivers": [{"name": name, "nodeID": "n1"} for name in installed]}
    )
    objects = [node("n1"), csi_node, disk_class(provisioner), claim(), bare_pod("db", 100, volumes=VOLUMES)]
    assert ("no node runs the CSI driver" in conditions(objects)) == is_missing


@pytest.mark.parametrize(
    "mode, selector, may_hang",
    [("ReadWriteOnce", {}, True), ("ReadWriteMany", {}, False), ("ReadWriteOnce", {HOST: "n1"}, False)],
)
def test_shared_read_write_once_disk_is_a_condition(mode, selector, may_hang):
    pods = [bare_pod(name, 100, volumes=VOLUMES, nodeSelector=selector) for name in "ab"]
    assert (
        "Multi-Attach" in conditions([node("n1"), node("n2"), disk_class(), claim(mode), *pods])
    ) == may_hang


def zonal_claim(name, zone):
    term = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}
    spec = {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": "1Gi"}, "storageClassName": "disk"}
    spec |= {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
    volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": spec}
    metadata = {"name": name, "annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
    return volume, claim(volumeName=name) | {"metadata": metadata}


LOGS = {"name": "logs", "persistentVolumeClaim": {"claimName": "logs"}}


@pytest.mark.parametrize(
    "spec", [{"volumes": VOLUMES, "nodeSelector": {"pool": "db"}}, {"volumes": [*VOLUMES, LOGS]}]
)
def test_volume_in_the_wrong_zone_names_the_binding_mode(spec):
    nodes = [node("n1", pool="db", **{ZONE: "a"}), node("n2", **{ZONE: "b"})]
    claims = (*zonal_claim("data", "b"), *zonal_claim("logs", "a"))
    snapshot = snapshot_of([*nodes, disk_class(mode="Immediate"), *claims, bare_pod("db", 100, **spec)])
    [cause] = ks.pending(snapshot, workers=1).summary.causes
    assert f"{ZONE}=b" in cause.text
    assert "WaitForFirstConsumer" in cause.remedy


def test_pod_among_fargate_nodes_needs_a_profile():
    key = "eks.amazonaws.com/compute-type"
    fargate = node("n1", **{key: "fargate"})
    fargate["spec"] = {"taints": [{"key": key, "value": "fargate", "effect": "NoSchedule"}]}
    [cause] = ks.pending(snapshot_of([fargate, bare_pod("dns", 100)]), workers=1).summary.causes
    assert "Fargate profile" in cause.remedy


@pytest.mark.parametrize(
    "pod, detail, remedy",
    [
        (bare_pod("web", 900_000), "900 cpu requested", "lower the request"),
        (bare_pod("web", 100, nodeSelector={"team": "a"}), "team=a required", "that label"),
    ],
)
def test_rejected_offer_says_what_it_lacks(pod, detail, remedy):
    [refusal] = ks.provision(snapshot_of([node("n1"), pod]), workers=1).answer.refusals
    assert detail in refusal.detail
    assert remedy in refusal.remedy


def test_pod_affinity_names_the_shortage_on_the_node_that_it_allows():
    full, client = node("n1"), bare_pod("client", 100, nodeName="n1")
    full["status"]["capacity"]["pods"] = "1"
    client["metadata"]["labels"] = {"app": "client"}
    term = {"labelSelector": {"matchLabels": {"app": "client"}}, "topologyKey": HOST}
    pod = bare_pod(
        "web", 100, affinity={"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    )
    [cause] = ks.pending(snapshot_of([full, node("n2"), client, pod]), workers=1).summary.causes
    assert cause.fact.rule == "affinity"
    assert [item["what"] for item in cause.details.second.missing] == ["pods"]
