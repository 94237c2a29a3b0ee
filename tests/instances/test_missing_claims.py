"""`--expand` creates the claims that the pending pods of an input lack."""

import pytest

import kubestow as ks
from kubestow.instances.manifests import snapshot_of


def manifest(api_version, kind, name, metadata=(), **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name, **dict(metadata)}, **fields}


def pod(name="trial", metadata=(), status=None, **spec):
    spec = {"containers": [{"name": "main", "image": "app"}], **spec}
    return manifest("v1", "Pod", name, metadata, spec=spec, status=status or {})


DRA = "resource.k8s.io/v1"
ENTRIES = [{"name": "gpu", "resourceClaimTemplateName": "one-gpu"}]
ONE_GPU = {"devices": {"requests": [{"name": "gpu", "exactly": {"deviceClassName": "gpu"}}]}}
SLICE = {
    "driver": "gpu.example.com",
    "nodeName": "a",
    "pool": {"name": "a", "generation": 1, "resourceSliceCount": 1},
    "devices": [{"name": "gpu-0"}, {"name": "gpu-1"}],
}
CLUSTER = [
    manifest("v1", "Node", "a", status={"allocatable": {"cpu": "8", "pods": "10"}}),
    manifest(DRA, "ResourceSlice", "a", spec=SLICE),
    manifest(DRA, "DeviceClass", "gpu", spec={}),
    manifest(DRA, "ResourceClaimTemplate", "one-gpu", spec={"spec": ONE_GPU}),
    manifest("storage.k8s.io/v1", "StorageClass", "disk", provisioner="disk.example.com")
    | {"volumeBindingMode": "WaitForFirstConsumer"},
]
DISK = {
    "storageClassName": "disk",
    "accessModes": ["ReadWriteOnce"],
    "resources": {"requests": {"storage": "1Gi"}},
}
SCRATCH = [{"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": DISK}}}]
GENERATED = {"device": {"resourceClaims": ENTRIES}, "ephemeral volume": {"volumes": SCRATCH}}


def load(*objects, expand=True):
    return snapshot_of([*CLUSTER, *objects], expand=expand)


def placed(snapshot):
    return len(ks.greedy(ks.Cluster(snapshot)).placed)


def claim_names(snapshot):
    return [claim.name for claim in snapshot.resource_claims]


@pytest.mark.parametrize("spec", GENERATED.values(), ids=GENERATED)
def test_standalone_pod_with_claim_template_is_placed_with_expand(spec):
    snapshot = load(pod(**spec))
    assert placed(snapshot) == 1
    assert not snapshot.notes


@pytest.mark.parametrize("spec", GENERATED.values(), ids=GENERATED)
def test_pod_without_expand_stays_pending_with_note(spec):
    snapshot = load(pod(**spec), expand=False)
    assert placed(snapshot) == 0
    [note] = snapshot.notes
    assert "default/trial; use --expand" in note


def test_each_pod_gets_its_own_claim():
    snapshot = load(*(pod(name, resourceClaims=ENTRIES) for name in "xyz"))
    assert claim_names(snapshot) == ["x-gpu", "y-gpu", "z-gpu"]
    assert placed(snapshot) == len(SLICE["devices"])


def test_members_of_a_pod_group_share_the_claim_of_the_group():
    spec = {"schedulingPolicy": {"basic": {}}, "resourceClaims": ENTRIES}
    group = manifest("scheduling.k8s.io/v1alpha2", "PodGroup", "team", spec=spec)
    members = [pod(name, resourceClaims=ENTRIES, schedulingGroup={"podGroupName": "team"}) for name in "xyz"]
    snapshot = load(group, *members)
    assert claim_names(snapshot) == ["team-gpu"]
    assert placed(snapshot) == 3


NO_CLAIM = {
    "bound": pod(resourceClaims=ENTRIES, nodeName="a"),
    "finished": pod(resourceClaims=ENTRIES, status={"phase": "Failed"}),
    "terminating": pod(metadata={"deletionTimestamp": "2026-01-01T00:00:00Z"}, resourceClaims=ENTRIES),
    "needs none": pod(resourceClaims=ENTRIES, status={"resourceClaimStatuses": [{"name": "gpu"}]}),
    "unknown template": pod(resourceClaims=[{"name": "gpu", "resourceClaimTemplateName": "other"}]),
}


@pytest.mark.parametrize("item", NO_CLAIM.values(), ids=NO_CLAIM)
def test_pod_that_the_controller_skips_gets_no_claim(item):
    assert claim_names(load(item)) == []


def test_unrelated_claim_with_the_generated_name_is_kept():
    snapshot = load(manifest(DRA, "ResourceClaim", "trial-gpu", spec=ONE_GPU), pod(resourceClaims=ENTRIES))
    assert claim_names(snapshot) == ["trial-gpu", "trial-gpu-1"]
    assert snapshot.resource_claims[0].metadata.controller is None
    assert placed(snapshot) == 1


def test_owned_claim_that_the_status_lacks_is_reused():
    owner = {"apiVersion": "v1", "kind": "Pod", "name": "trial", "uid": "1", "controller": True}
    claim = manifest(DRA, "ResourceClaim", "trial-gpu-x7k2p", {"ownerReferences": [owner]}, spec=ONE_GPU)
    snapshot = load(claim, pod(metadata={"uid": "1"}, resourceClaims=ENTRIES))
    assert claim_names(snapshot) == ["trial-gpu-x7k2p"]
    assert placed(snapshot) == 1


def test_claims_beyond_quota_are_skipped_with_note():
    hard = {"gpu.deviceclass.resource.k8s.io/devices": "1"}
    quota = manifest("v1", "ResourceQuota", "gpus", spec={"hard": hard})
    snapshot = load(quota, *(pod(name, resourceClaims=ENTRIES) for name in "xy"))
    assert claim_names(snapshot) == ["x-gpu"]
    [note] = snapshot.notes
    assert note.startswith("the claims of pod default/y cannot be created: ResourceQuota default/gpus")
