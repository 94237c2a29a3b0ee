"""A pod that has a node but has not started is explained by its claims and the kubelet's own words."""

import pytest
from support.builders import dumps

import kubestow as ks

pytestmark = pytest.mark.slow

NOT_FOUND = 'Failed to pull image "app": rpc error: code = NotFound'


def stuck(reason="ContainerCreating", message=None, **spec):
    waiting = {"reason": reason} | ({"message": message} if message else {})
    status = {"phase": "Pending", "containerStatuses": [{"name": "main", "state": {"waiting": waiting}}]}
    return dumps.pod("shop/db", "a", **spec) | {"status": status}


def event(message, minute, uid="uid-Pod-db", version="v1", **fields):
    pod = {"kind": "Pod", "namespace": "shop", "name": "db", "uid": uid}
    time = f"2026-03-01T09:0{minute}:00Z"
    old = {"involvedObject": pod, "message": message, "lastTimestamp": time}
    new = {"regarding": pod, "note": message, "eventTime": time}
    return (
        dumps.raw("Event", f"shop/e{minute}", version, type="Warning")
        | (old if version == "v1" else new)
        | fields
    )


def explained(tmp_path, *objects):
    result = ks.pending(dumps.load_objects(tmp_path, dumps.node("a"), *objects), workers=1)
    [group] = result.summary.starting
    assert not any("Event" in note for note in result.notes)
    return group, " ".join(str(result).split())


@pytest.mark.parametrize(
    "mode, annotations, volume, words",
    [
        ("WaitForFirstConsumer", {}, "", "nodeName bypasses the scheduler"),
        ("WaitForFirstConsumer", {"volume.kubernetes.io/selected-node": "a"}, "", "claims are not bound"),
        ("Immediate", {}, "", "claims are not bound"),
        ("WaitForFirstConsumer", {}, "pv", "the kubelet waits for"),
    ],
)
def test_unbound_claim_of_a_pod_with_a_node_is_named(tmp_path, mode, annotations, volume, words):
    disks = dumps.raw("StorageClass", "disks", "storage.k8s.io/v1", provisioner="d", volumeBindingMode=mode)
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    spec |= {"storageClassName": "disks", "volumeName": volume}
    claim = dumps.raw("PersistentVolumeClaim", "shop/data", spec=spec, metadata={"annotations": annotations})
    assert words in explained(tmp_path, disks, claim, stuck(claim="data"))[0].text


@pytest.mark.parametrize(
    "objects, message",
    [
        (
            [stuck("ImagePullBackOff", 'Back-off pulling "app"'), event(NOT_FOUND, 1), event("Error", 2)],
            "Failed to pull image ...: rpc error: code = NotFound",
        ),
        (
            [stuck("CreateContainerConfigError", 'secret "s" not found'), event("old", 1)],
            'secret "s" not found',
        ),
        ([stuck(), event("new", 2, version="events.k8s.io/v1"), event("old", 1)], "new"),
        (
            [
                stuck(),
                event("of a predecessor", 1, uid="other"),
                event("no node", 2, reason="FailedScheduling"),
            ],
            "",
        ),
        (
            [
                stuck(),
                event(["odd"], 1),
                event("odd", 2, involvedObject="Pod"),
                event("fine", 3, type="Normal"),
            ],
            "",
        ),
    ],
)
def test_kubelets_message_is_quoted(tmp_path, objects, message):
    group, text = explained(tmp_path, *objects)
    assert group.message == message
    assert (f'the kubelet reported: "{message}"' in text) == bool(message)
