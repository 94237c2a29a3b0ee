"""Claims of pods whose node is removed."""

import pytest
from support.builders.what_if import changed, cluster, meta, node, pod

ALLOCATION = {"devices": {"results": [{"request": "r", "driver": "d", "pool": "p", "device": "x"}]}}


def device_claim(name, *users, owner=""):
    metadata = meta(name, owner)
    for reference in metadata["ownerReferences"]:
        reference["uid"] = f"uid-{reference['name']}"
    return {
        "apiVersion": "resource.k8s.io/v1", "kind": "ResourceClaim", "metadata": metadata,
        "spec": {"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "c"}}]}},
        "status": {
            "allocation": ALLOCATION,
            "reservedFor": [{"resource": "pods", "name": user, "uid": f"uid-{user}"} for user in users],
        },
    }  # fmt: skip


def with_uid(item):
    item["metadata"]["uid"] = f"uid-{item['metadata']['name']}"
    return item


@pytest.mark.parametrize(
    "owner, claim, expected",
    [
        pytest.param(
            "Job/j", device_claim("c", "p", owner="Pod/p"), (None, 0), id="its own claim is recreated"
        ),
        pytest.param("", device_claim("c", "p", owner="Pod/p"), None, id="claim of a lost pod is deleted"),
        pytest.param("Job/j", device_claim("c", "p"), (None, 0), id="the last user frees the devices"),
        pytest.param("Job/j", device_claim("c", "p", "q"), ("x", 1), id="remaining user keeps the devices"),
        pytest.param("Job/j", device_claim("c", "q"), ("x", 1), id="claim of other pods is unchanged"),
        pytest.param("Job/j", device_claim("c"), ("x", 0), id="idle claim is unchanged"),
    ],
)
def test_node_removal_releases_resource_claims(owner, claim, expected):
    before = cluster(node("n1"), node("n2"), with_uid(pod("p", "n1", owner)), with_uid(pod("q", "n2")), claim)
    claims = changed(before, {"remove": "n1"}).snapshot.resource_claims
    if expected is None:
        assert claims == ()
        return
    [status] = [item.status for item in claims]
    device = status.allocation and status.allocation.devices.results[0].device
    assert (device, len(status.reserved_for)) == expected


def volume_claim(name, owner=""):
    metadata = meta(name, owner, annotations={"pv.kubernetes.io/bind-completed": "yes"})
    for reference in metadata["ownerReferences"]:
        reference["uid"] = "uid-p"
    return {
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata,
        "spec": {
            "accessModes": ["ReadWriteOnce"], "storageClassName": "", "volumeName": "pv",
            "resources": {"requests": {"storage": "1Gi"}},
        },
        "status": {"phase": "Bound"},
    }  # fmt: skip


VOLUME = {
    "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "pv"},
    "spec": {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/d"}},
}  # fmt: skip


@pytest.mark.parametrize(
    "owner, claim, claims, volumes",
    [
        pytest.param("Job/j", volume_claim("p-v", "Pod/p"), [None], 0, id="an ephemeral claim is recreated"),
        pytest.param(
            "", volume_claim("p-v", "Pod/p"), [], 0, id="ephemeral claim and volume of a lost pod are deleted"
        ),
        pytest.param("Job/j", volume_claim("data"), ["pv"], 1, id="other claims keep their volumes"),
    ],
)
def test_node_removal_deletes_only_ephemeral_volumes(owner, claim, claims, volumes):
    before = cluster(node("n1"), node("n2"), with_uid(pod("p", "n1", owner)), claim, VOLUME)
    after = changed(before, {"remove": "n1"}).snapshot
    assert [item.spec.volume_name for item in after.persistent_volume_claims] == claims
    assert len(after.persistent_volumes) == volumes
