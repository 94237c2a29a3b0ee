"""The autoscaler orders a node only if the pod's ResourceClaims and volumes can be satisfied there."""

import json

import pytest
from support.runners.simulation import Run, scenario

AUTOSCALER = {
    "scanInterval": "10s",
    "groups": [
        {
            "name": "big",
            "template": {"allocatable": {"cpu": "4", "pods": "9"}},
            "max": 3,
            "provisioning": "5s",
        }
    ],
}


def manifest(api_version, kind, name, **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def pod(name, cpu, **spec):
    containers = [{"name": "m", "resources": {"requests": {"cpu": str(cpu)}}}]
    return manifest("v1", "Pod", name, spec={"containers": containers, **spec})


NODE_WITH_ONE_FREE_CPU = [
    manifest("v1", "Node", "n-1", status={"allocatable": {"cpu": "2", "pods": "9"}}),
    pod("here", cpu=1, nodeName="n-1") | {"status": {"phase": "Running"}},
]


def two_devices(**reachable_from):
    """Return two devices, their class, and the template of a claim for one of them."""
    pool = {"name": "p", "generation": 1, "resourceSliceCount": 1}
    slice_spec = {"driver": "d", "pool": pool, "devices": [{"name": "a"}, {"name": "b"}], **reachable_from}
    claim_spec = {"devices": {"requests": [{"name": "r", "exactly": {"deviceClassName": "card"}}]}}
    return [
        manifest("resource.k8s.io/v1", "DeviceClass", "card"),
        manifest("resource.k8s.io/v1", "ResourceSlice", "cards", spec=slice_spec),
        manifest("resource.k8s.io/v1", "ResourceClaimTemplate", "one", spec={"spec": claim_spec}),
    ]


def pods_with_device(count, cpu):
    claims = [{"name": "c", "resourceClaimTemplateName": "one"}]
    return [pod(f"work-{k}", cpu, resourceClaims=claims) for k in range(count)]


def unbound_volume_claim(**storage_class_fields):
    """Return the claim `data`, with a StorageClass that provisions its volume once its pod has a node."""
    driver = {"name": "csi.test", "nodeID": "n-1", "allocatable": {"count": 3}}
    claim_spec = {
        "storageClassName": "s",
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Gi"}},
    }
    return [
        manifest(
            "storage.k8s.io/v1",
            "StorageClass",
            "s",
            provisioner="csi.test",
            volumeBindingMode="WaitForFirstConsumer",
            **storage_class_fields,
        ),
        manifest("storage.k8s.io/v1", "CSINode", "n-1", spec={"drivers": [driver]}),
        manifest("v1", "PersistentVolumeClaim", "data", spec=claim_spec),
    ]


POD_WITH_VOLUME = pod(
    "work-0", cpu=2, volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]
)
ONLY_HOST_N_1 = [{"matchLabelExpressions": [{"key": "host", "values": ["n-1"]}]}]


@pytest.mark.parametrize(
    "objects, n_ordered",
    [
        pytest.param(
            two_devices(allNodes=True) + pods_with_device(count=1, cpu=2),
            1,
            id="devices that every node reaches",
        ),
        pytest.param(
            two_devices(allNodes=True) + pods_with_device(count=3, cpu=4),
            2,
            id="two devices are enough for two new nodes, one after the other",
        ),
        pytest.param(
            two_devices(nodeName="n-1") + pods_with_device(count=1, cpu=2), 0, id="devices of another node"
        ),
        pytest.param(
            [*unbound_volume_claim(), POD_WITH_VOLUME], 1, id="volume provisioned at the pod's node"
        ),
        pytest.param(
            [*unbound_volume_claim(allowedTopologies=ONLY_HOST_N_1), POD_WITH_VOLUME],
            0,
            id="volume provisioned elsewhere",
        ),
    ],
)
def test_node_is_ordered_only_if_claims_can_be_met(tmp_path, objects, n_ordered):
    cluster = {"objects": NODE_WITH_ONE_FREE_CPU + objects}
    document = {"kind": "Scenario", "duration": "1m", "autoscaler": AUTOSCALER, "cluster": cluster}
    result = Run(scenario(tmp_path, json.dumps(document)))
    assert sum(event["nodes"] for event in result.of("ScaleUp")) == n_ordered
