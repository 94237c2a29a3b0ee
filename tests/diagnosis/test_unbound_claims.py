"""Why a claim gets no volume, in every command that explains a pending pod."""

import pytest
from support.builders.dumps import load_objects, node, pod, raw

import kubestow as ks

ZONE = "topology.kubernetes.io/zone"
NODES = [node("n1", kubelet=False), node("n2", kubelet=False, zone="b", cpu="50m")]
STATIC, WAITS = "kubernetes.io/no-provisioner", {"volumeBindingMode": "WaitForFirstConsumer"}


def storage_class(provisioner="csi.example.com", **fields):
    return raw("StorageClass", "disk", "storage.k8s.io/v1", provisioner=provisioner, **fields)


def claim(class_name="disk", *, stored=True, annotations=None, **spec):
    spec |= {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "2Gi"}}}
    spec |= {} if class_name is None else {"storageClassName": class_name}
    metadata = {"annotations": annotations or {}}
    return raw("PersistentVolumeClaim", "shop/data", stored=stored, metadata=metadata, spec=spec)


def volume(phase="Available", size="2Gi", owner=None, zone=None, modes=("ReadWriteOnce",)):
    spec = {"capacity": {"storage": size}, "accessModes": list(modes), "storageClassName": "disk"}
    if owner:
        spec["claimRef"] = {"namespace": "shop", "name": owner, "uid": "earlier"}
    if zone:
        term = {"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}
        spec["nodeAffinity"] = {"required": {"nodeSelectorTerms": [term]}}
    return raw("PersistentVolume", "pv-1", spec=spec | {"hostPath": {"path": "/d"}}, status={"phase": phase})


IN_ZONE_C = {"allowedTopologies": [{"matchLabelExpressions": [{"key": ZONE, "values": ["c"]}]}]}
GONE = {"volume.kubernetes.io/selected-node": "gone"}
TRACKING = [
    storage_class(**WAITS),
    raw("CSIDriver", "csi.example.com", "storage.k8s.io/v1", spec={"storageCapacity": True}),
]
ONE_GI = raw(
    "CSIStorageCapacity",
    "shop/c",
    "storage.k8s.io/v1",
    storageClassName="disk",
    capacity="1Gi",
    nodeTopology={},
)
CASES = {
    "no default": ([claim(None), storage_class()], "no StorageClass is the default", "storageclass disk"),
    "no class": ([claim(None)], "no default StorageClass exists", "install a provisioner"),
    "empty class": ([claim(""), storage_class()], "turns provisioning off", "create a matching"),
    "silent provisioner": ([claim(), storage_class()], "has not created", "csi.example.com"),
    "not applied": ([claim(stored=False), storage_class()], "once it is applied", "--expand"),
    "selector": ([claim(selector={"matchLabels": {"a": "b"}}), storage_class()], "selector", "remove"),
    "no volume": ([claim(), storage_class(STATIC, **WAITS)], "no provisioner and no free", "create a"),
    "own released": (
        [claim(), storage_class(STATIC, **WAITS), volume("Released", owner="data")],
        "pv-1 is Released",
        "kubectl patch pv pv-1",
    ),
    "other released": ([claim(), volume("Released", owner="old")], "pv-1 is Released", "claimRef"),
    "named released": (
        [claim(volumeName="pv-1"), storage_class(), volume("Released", owner="data")],
        "pv-1 is Released",
        "claimRef",
    ),
    "named absent": ([claim(volumeName="pv-2"), volume()], "pv-2 does not exist", "create the missing"),
    "named taken": (
        [claim(volumeName="pv-1"), volume("Bound", owner="x")],
        "belongs to claim shop/x",
        "another",
    ),
    "too small": (
        [claim(), volume(size="1Gi")],
        "too small (it has 1Gi, and the claim requests 2Gi)",
        "create a",
    ),
    "access mode": ([claim(), volume(modes=["ReadOnlyMany"])], "lacks the access mode", "create a matching"),
    "elsewhere": ([claim(), storage_class(STATIC, **WAITS), volume(zone="c")], f"on {ZONE}=c", "on a node"),
    "full node": ([claim(), storage_class(STATIC, **WAITS), volume(zone="b")], "with a free volume", ""),
    "topology": ([claim(), storage_class(**WAITS, **IN_ZONE_C)], "allowedTopologies", "add a node"),
    "little storage": ([claim(), *TRACKING, ONE_GI], "reports too little", "request less"),
    "no report": ([claim(), *TRACKING], "the input has no CSIStorageCapacity", "driver is registered"),
    "lost node": ([claim(annotations=GONE), storage_class(**WAITS)], "node gone", "selected-node"),
}


@pytest.mark.parametrize("name", CASES)
def test_cause_names_the_reason_and_its_remedy(tmp_path, name):
    objects, reason, remedy = CASES[name]
    cluster = load_objects(tmp_path, *NODES, pod("shop/db", claim="data"), *objects, expand=False)
    cause = ks.explain(cluster, "db").document["rootCause"]
    assert reason in cause["text"]
    assert remedy in cause.get("remedy", "")


@pytest.mark.parametrize(
    "disk_class, is_named",
    [(storage_class(), True), (storage_class(**WAITS), False), (storage_class(STATIC), False)],
)
def test_full_zone_names_the_class_that_chose_it(tmp_path, disk_class, is_named):
    bound = claim(volumeName="pv-1", annotations={"pv.kubernetes.io/bind-completed": "yes"})
    objects = pod("shop/db", claim="data"), volume("Bound", zone="b"), bound, disk_class
    text = ks.explain(load_objects(tmp_path, *NODES, *objects), "db").document["rootCause"]["text"]
    assert ("StorageClass disk chose the zone" in text) == is_named


def test_migrated_volume_names_the_label_of_its_missing_driver(tmp_path):
    disk = volume("Bound", zone="b")
    del disk["spec"]["hostPath"]
    disk["spec"]["awsElasticBlockStore"] = {"volumeID": "vol-1"}
    bound = claim(volumeName="pv-1", annotations={"pv.kubernetes.io/bind-completed": "yes"})
    metadata = {"annotations": {"storage.alpha.kubernetes.io/migrated-plugins": "kubernetes.io/aws-ebs"}}
    migrated = raw("CSINode", "n2", "storage.k8s.io/v1", metadata=metadata, spec={"drivers": []})
    cluster = load_objects(tmp_path, *NODES, pod("shop/db", claim="data"), disk, bound, migrated)
    cause = ks.explain(cluster, "db").document["rootCause"]
    assert "require topology.ebs.csi.aws.com/zone=b; node n2 is there" in cause["text"]
    assert "driver runs on that node" in cause["remedy"]


@pytest.mark.parametrize("name", ["no default", "own released"])
def test_commands_share_the_diagnosis(tmp_path, name):
    objects, reason, _ = CASES[name]
    cluster = load_objects(tmp_path, *NODES, pod("shop/db", claim="data"), *objects)
    answers = (
        ks.pending(cluster, workers=1),
        ks.why(cluster, "db", workers=1),
        ks.suggest(cluster, "db", workers=1),
        ks.fit(cluster, "db", workers=1),
    )
    for answer in answers:
        assert reason in " ".join(str(answer).split())


def test_moved_pod_with_a_new_claim_has_the_same_diagnosis(tmp_path):
    template = {"spec": claim()["spec"]}
    running = pod("shop/db", "n1", volumes=[{"name": "v", "ephemeral": {"volumeClaimTemplate": template}}])
    cluster = load_objects(
        tmp_path, NODES[0], node("n3", kubelet=False), running, storage_class(STATIC, **WAITS)
    )
    answers = (
        ks.drain(cluster, ["n1"], workers=1),
        ks.what_if(cluster, {"changes": [{"remove": "n1"}]}, workers=1),
    )
    for answer in answers:
        assert "has no provisioner and no free volume" in str(answer.to_dict())
