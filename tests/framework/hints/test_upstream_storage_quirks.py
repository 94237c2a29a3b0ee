"""Gaps and quirks of upstream's queueing hints for volumes and ResourceClaims.

A hint decides whether a change from `old` to `new` requeues a pending pod that the plugin rejected. An `old`
of None is a creation, and a `new` of None a deletion.
"""

import pytest
from support.builders.changes import Queue, hint
from support.builders.core import node, pod

from kubestow.models.kubernetes.resource_api import ResourceClaim, ResourceSlice
from kubestow.models.kubernetes.storage import (
    CSIDriver,
    CSINode,
    CSIStorageCapacity,
    PersistentVolume,
    VolumeAttachment,
)
from kubestow.models.kubernetes.storage import PersistentVolumeClaim as Claim

QUEUE, SKIP = "Queue", "QueueSkip"
ZONE = "topology.kubernetes.io/zone"


def row(expected, plugin, pending_pod, old=None, new=None, *, description):
    return pytest.param(expected, plugin, pending_pod, old, new, id=description)


def volume(zones):
    return PersistentVolume.model_validate({"metadata": {"name": "v", "labels": {ZONE: zones}}})


def capacity(fields):
    return CSIStorageCapacity.model_validate({"metadata": {"name": "c"}, **fields})


def drivers(*entries):
    return CSINode.model_validate({"metadata": {"name": "n"}, "spec": {"drivers": list(entries)}})


def driver(**spec):
    return CSIDriver.model_validate({"metadata": {"name": "d"}, "spec": spec})


ATTACHED = VolumeAttachment.model_validate({"metadata": {"name": "a"}, "spec": {"attacher": "unknown"}})
LIMITED = {"name": "d", "allocatable": {"count": 1}}
UNLIMITED = {"name": "d"}


@pytest.mark.parametrize(
    "expected, plugin, pending_pod, old, new",
    [
        *(
            row(
                expected,
                plugin,
                pod("me").ephemeral("v0"),
                None,
                Claim.model_validate({"metadata": {"name": "me-v0"}}),
                description=f"{plugin} and the claim of an ephemeral volume: {expected}",
            )
            for expected, plugin in (
                (SKIP, "VolumeRestrictions"),
                (SKIP, "VolumeZone"),
                (QUEUE, "VolumeBinding"),
                (QUEUE, "NodeVolumeLimits"),
            )
        ),
        *(
            row(
                expected,
                "VolumeZone",
                pod("me").claim("c"),
                volume(before),
                volume(after),
                description=f"a volume's zones go from {before} to {after}",
            )
            for expected, before, after in (
                # "__" separates zones, whose order does not matter.
                (SKIP, "z0__z1", "z1__z0"),
                (QUEUE, "z0", "z0__z1"),
                # A label with an empty zone is malformed, and counts as no zones at all.
                (SKIP, "z0__", "__z1"),
                (QUEUE, "z0", "z0__"),
            )
        ),
        row(
            QUEUE,
            "VolumeBinding",
            pod("me"),
            *[PersistentVolume.model_validate({"metadata": {"name": "v"}})] * 2,
            description="any update of any volume requeues",
        ),
        row(
            QUEUE,
            "VolumeBinding",
            pod("me"),
            node("n"),
            node("n").label(any="thing"),
            description="any new label on any node requeues",
        ),
        row(
            SKIP,
            "VolumeBinding",
            pod("me").volume(csi={"driver": "d"}),
            None,
            driver(),
            description="a new CSIDriver does not requeue",
        ),
        row(
            QUEUE,
            "VolumeBinding",
            pod("me").volume(csi={"driver": "d"}),
            driver(storageCapacity=True),
            driver(),
            description="a CSIDriver that turns storageCapacity off requeues",
        ),
        *(
            row(
                expected,
                "VolumeBinding",
                pod("me"),
                capacity(before),
                capacity(after),
                description=f"a capacity goes from {before} to {after}",
            )
            for expected, before, after in (
                (QUEUE, {"capacity": "1Gi"}, {"capacity": "2Gi"}),
                (SKIP, {"capacity": "1Gi"}, {"capacity": "1024Mi"}),
                (SKIP, {"capacity": 1, "maximumVolumeSize": 1}, {"capacity": 9, "maximumVolumeSize": 1}),
                (QUEUE, {"capacity": 9, "maximumVolumeSize": 1}, {"capacity": 2}),
                (SKIP, {"capacity": "1Gi"}, {}),
                (QUEUE, {}, {"capacity": "1Gi"}),
            )
        ),
        row(
            QUEUE,
            "NodeVolumeLimits",
            pod("me").claim("c"),
            ATTACHED,
            None,
            description="a detached volume of any driver requeues every pod with a claim",
        ),
        row(
            QUEUE,
            "NodeVolumeLimits",
            pod("me").volume(awsElasticBlockStore={"volumeID": "aws://z/none"}),
            ATTACHED,
            None,
            description="a pod with a malformed EBS volume is requeued by any detached volume",
        ),
        row(
            SKIP,
            "NodeVolumeLimits",
            pod("me").volume(awsElasticBlockStore={"volumeID": "aws://z/vol-1"}),
            ATTACHED,
            None,
            description="a pod with a valid EBS volume ignores the detached volume of another driver",
        ),
        *(
            row(
                expected,
                "NodeVolumeLimits",
                pod("me").claim("c"),
                drivers(*before),
                drivers(*after),
                description=f"drivers go from {before} to {after}",
            )
            for expected, before, after in (
                (QUEUE, [], [LIMITED]),
                (SKIP, [], [UNLIMITED]),
                (SKIP, [LIMITED], [UNLIMITED]),
                (QUEUE, [UNLIMITED], [LIMITED]),
            )
        ),
    ],
)
def test_volume_hint_reproduces_upstream_quirk(expected, plugin, pending_pod, old, new):
    assert hint(plugin, pending_pod, old, new) == expected


def claim(name, *, allocated=False, deleted=False, **labels):
    meta = {"name": name, "uid": f"uid-{name}", "labels": labels}
    if deleted:
        meta["deletionTimestamp"] = "2026-03-01T00:00:00Z"
    return ResourceClaim.model_validate({"metadata": meta, "status": {"allocation": {}} if allocated else {}})


def pod_using(*names):
    claims = [{"name": name, "resourceClaimName": name} for name in names]
    return pod("me").changed(lambda d: d["spec"].update(resourceClaims=claims))


@pytest.mark.parametrize(
    "expected, old, new, objects",
    [
        pytest.param(
            QUEUE,
            claim("b", allocated=True),
            claim("b"),
            [claim("a")],
            id="the deallocation of any claim requeues the pod",
        ),
        pytest.param(
            SKIP,
            claim("b", allocated=True),
            None,
            [claim("a")],
            id="deletion of allocated claim does not requeue",
        ),
        pytest.param(
            SKIP,
            claim("b", allocated=True),
            claim("b"),
            [],
            id="deallocation is ignored while pod's claim is missing",
        ),
        pytest.param(
            SKIP,
            claim("b", allocated=True),
            claim("b"),
            [claim("a", deleted=True)],
            id="deallocation is ignored while pod's claim is terminating",
        ),
        pytest.param(
            SKIP, claim("a"), claim("a", app="x"), [], id="label change of pod's claim does not requeue"
        ),
        pytest.param(QUEUE, None, claim("a"), [], id="pod's claim added"),
        pytest.param(SKIP, None, claim("b"), [claim("a")], id="other claim added"),
        pytest.param(
            QUEUE,
            claim("a"),
            claim("a", allocated=True),
            [],
            id="the status of the pod's own claim changes",
        ),
    ],
)
def test_claim_hint_reproduces_upstream_quirk(expected, old, new, objects):
    assert hint("DynamicResources", pod_using("a"), old, new, objects) == expected


def test_slice_hint_queues_pod_but_pre_enqueue_gates_it():
    pool = {"driver": "d", "pool": {"name": "p"}, "nodeName": "n"}
    resource_slice = ResourceSlice.model_validate({"metadata": {"name": "s"}, "spec": pool})
    assert hint("DynamicResources", pod_using("a"), None, resource_slice) == QUEUE
    queue = Queue(pod_using("a"))
    assert queue.add(resource_slice).where("me") == "unschedulable"
    assert [item.gating_plugin for item in queue.queue.unschedulable] == ["DynamicResources"]
    assert queue.add(claim("a")).where("me") == "active"
