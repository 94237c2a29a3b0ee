"""VolumeBinding: bound volumes, matching of free volumes, and provisioning."""

import pytest
from support.builders.core import node, pod
from support.builders.storage import (
    NOW,
    PROVISIONING_CLASS,
    WAIT,
    bound,
    claim,
    csi_driver,
    csi_node,
    storage_capacity,
    storage_class,
    volume,
)
from support.runners.filters import PodProbe, run_pass

from kubestow.models.kubernetes.storage import PersistentVolume

PREFIX = "UAU VolumeBinding: "
AFFINITY_CONFLICT = PREFIX + "node(s) didn't match PersistentVolume's node affinity"
NO_VOLUME = PREFIX + "node(s) didn't find available persistent volumes to bind"
FULL = PREFIX + "node(s) did not have enough free storage"
MISSING_VOLUME = PREFIX + "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"
NODES = (node("a", zone="z1"), node("b", zone="z2"))


def everywhere(text):
    return {"a": text, "b": text}


def rejected(*objects):
    return PodProbe(NODES, WAIT, PROVISIONING_CLASS, NOW, objects).rejected


@pytest.mark.parametrize(
    "objects, text",
    [
        pytest.param(
            [pod("p").ephemeral("data")],
            'waiting for ephemeral volume controller to create the persistentvolumeclaim "p-data"',
            id="ephemeral claim does not exist yet",
        ),
        pytest.param(
            [claim("p-data", owner="somebody"), pod("p").ephemeral("data")],
            "PVC default/p-data was not created for pod default/p (pod is not owner)",
            id="ephemeral claim belongs to another pod",
        ),
        pytest.param(
            [claim("x", to="v", phase="Lost"), pod("p").claim("x")],
            'persistentvolumeclaim "x" bound to non-existent persistentvolume "v"',
            id="a claim lost its volume",
        ),
        pytest.param(
            [claim("x", deleted=True), pod("p").claim("x")],
            'persistentvolumeclaim "x" is being deleted',
            id="claim is being deleted",
        ),
        pytest.param(
            [claim("x", storage="now"), pod("p").claim("x")],
            "pod has unbound immediate PersistentVolumeClaims",
            id="unbound claim with immediate binding",
        ),
        pytest.param(
            [claim("x", storage=""), pod("p").claim("x")],
            "pod has unbound immediate PersistentVolumeClaims",
            id="an unbound claim without a class",
        ),
        pytest.param(
            [claim("x", storage="unknown"), pod("p").claim("x")],
            "pod has unbound immediate PersistentVolumeClaims",
            id="an unbound claim of an unknown class",
        ),
        pytest.param(
            [claim("x", to="v", complete=False), volume("v"), pod("p").claim("x")],
            "pod has unbound immediate PersistentVolumeClaims",
            id="claim names a volume but binding is incomplete",
        ),
    ],
)
def test_pre_filter_rejects_unusable_claim(objects, text):
    assert rejected(objects) == everywhere(PREFIX + text)


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param([bound("x", on="a")], {"b": AFFINITY_CONFLICT}, id="volume accessible from some nodes"),
        pytest.param([bound("x")], {}, id="volume accessible from all nodes"),
        pytest.param([claim("x"), volume("v", on="a")], {"b": NO_VOLUME}, id="matching volume exists"),
        pytest.param(
            [claim("x", 2), volume("v", 1, on="a"), volume("w", 2, on="b")],
            {"a": NO_VOLUME},
            id="large enough",
        ),
        pytest.param(
            [claim("x"), volume("v", on="a", phase="Released"), volume("w", on="b", phase=None)],
            {"a": NO_VOLUME},
            id="volume is available or has no status",
        ),
        pytest.param(
            [claim("x"), volume("v", on="a", deleted=True), volume("w", on="b")],
            {"a": NO_VOLUME},
            id="the volume must not be terminating",
        ),
        pytest.param(
            [claim("x"), volume("v", storage="make", on="a"), volume("w", on="b")],
            {"a": NO_VOLUME},
            id="volume must have the claim's class",
        ),
        pytest.param(
            [
                claim("x", modes=("ReadWriteMany",)),
                volume("v", on="a"),
                volume("w", on="b", modes=("ReadWriteOnce", "ReadWriteMany")),
            ],
            {"a": NO_VOLUME},
            id="volume must have all access modes",
        ),
        pytest.param(
            [claim("x", block=True), volume("v", on="a"), volume("w", on="b", block=True)],
            {"a": NO_VOLUME},
            id="volume must have the claim's mode",
        ),
        pytest.param(
            [
                claim("x", select={"media": "ssd"}),
                volume("v", on="a", labels={"media": "hdd"}),
                volume("w", on="b", labels={"media": "ssd"}),
            ],
            {"a": NO_VOLUME},
            id="volume must match the selector",
        ),
        pytest.param(
            [claim("x"), volume("v", on="a", to="default/y"), volume("w", on="b")],
            {"a": NO_VOLUME},
            id="volume must not be reserved for another claim",
        ),
        pytest.param(
            [
                claim("x", modes=("ReadWriteMany",), select={"no": "where"}),
                volume("v", on="a", to="default/x", phase="Released"),
            ],
            {"b": NO_VOLUME},
            id="volume reserved for the claim ignores labels and modes",
        ),
        pytest.param(
            [claim("x"), volume("v", on="a", to="default/x"), volume("w", on="b")],
            {"b": NO_VOLUME},
            id="a reserved volume excludes all others",
        ),
        pytest.param(
            [claim("x", 2), volume("v", 1, on="a", to="default/x"), volume("w", 2, on="b")],
            {"a": NO_VOLUME},
            id="a reserved volume that is too small is ignored",
        ),
        pytest.param([claim("x", storage="make")], {}, id="volume is provisioned"),
        pytest.param(
            [storage_class("zoned", zones=["z1"]), claim("x", storage="zoned")],
            {"b": NO_VOLUME},
            id="volume is provisioned in the class's zones",
        ),
        pytest.param(
            [
                storage_class("zoned", zones=["z1"]),
                claim("x", storage="zoned"),
                volume("v", storage="zoned", on="b"),
            ],
            {},
            id="existing volume is bound outside the class's zones",
        ),
        pytest.param(
            [claim("x", storage="make", selected="a")],
            {"b": NO_VOLUME},
            id="provisioning has selected a node",
        ),
        pytest.param(
            [claim("x", storage="make", selected="gone")],
            {"a": NO_VOLUME, "b": NO_VOLUME},
            id="provisioning has selected a deleted node",
        ),
        pytest.param(
            [storage_class("d", default=True), claim("x", storage=None)],
            {},
            id="default class provisions a volume",
        ),
    ],
)
def test_claim_needs_matching_volume_or_provisioner(objects, expected):
    assert rejected(objects, pod("p").claim("x")) == expected


def test_missing_volume_is_reported_by_volume_zone_first():
    missing = 'UAU VolumeZone: persistentvolume "gone" not found'
    assert rejected(claim("x", to="gone"), pod("p").claim("x")) == everywhere(missing)
    configuration = {"profiles": [{"plugins": {"multiPoint": {"disabled": [{"name": "VolumeZone"}]}}}]}
    probe = PodProbe(NODES, claim("x", to="gone"), pod("p").claim("x"), configuration=configuration)
    assert probe.rejected == everywhere(MISSING_VOLUME)


@pytest.mark.parametrize(
    "reports, expected",
    [
        pytest.param([], {"a": FULL, "b": FULL}, id="no capacity without a CSIStorageCapacity"),
        pytest.param([storage_capacity(1, zone="z1")], {"a": FULL, "b": FULL}, id="too little"),
        pytest.param([storage_capacity(2, zone="z1")], {"b": FULL}, id="enough in one zone"),
        pytest.param(
            [storage_capacity(1, zone="z1"), storage_capacity(2, zone="z1")],
            {"b": FULL},
            id="one report suffices",
        ),
        pytest.param(
            [storage_capacity(5, largest=1, zone="z1")],
            {"a": FULL, "b": FULL},
            id="maximum volume size is too small",
        ),
        pytest.param(
            [storage_capacity(1, largest=2, zone="z1")],
            {"b": FULL},
            id="maximum volume size overrides capacity",
        ),
        pytest.param(
            [storage_capacity(5)], {"a": FULL, "b": FULL}, id="capacity without a topology matches no node"
        ),
        pytest.param(
            [storage_capacity(5, storage="wait", zone="z1")],
            {"a": FULL, "b": FULL},
            id="capacity of another class",
        ),
    ],
)
def test_provisioning_needs_storage_capacity(reports, expected):
    objects = [claim("x", 2, "make"), reports, pod("p").claim("x")]
    assert rejected(csi_driver(capacity=True), objects) == expected
    assert rejected(csi_driver(capacity=False), objects) == {}


def test_filter_reports_all_reasons():
    objects = [bound("x", on="b"), claim("y", 9, "make"), csi_driver(capacity=True)]
    both = AFFINITY_CONFLICT + "; node(s) did not have enough free storage"
    assert rejected(objects, pod("p").claim("x", "y")) == {"a": both, "b": FULL}
    assert rejected(bound("x", on="b"), claim("y"), pod("p").claim("x", "y")) == {
        "a": AFFINITY_CONFLICT + "; node(s) didn't find available persistent volumes to bind",
        "b": NO_VOLUME,
    }


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [volume("v", 5, on="a")], {"a": NO_VOLUME, "b": NO_VOLUME}, id="two claims need two volumes"
        ),
        pytest.param(
            [volume("v", 2, on="a"), volume("w", 5, on="a")],
            {"b": NO_VOLUME},
            id="smaller claim is matched first",
        ),
        pytest.param(
            [volume("v", 2, on="a"), volume("w", 5, on="b")],
            {"a": NO_VOLUME, "b": NO_VOLUME},
            id="volumes on different nodes do not suffice",
        ),
    ],
)
def test_two_claims_need_two_volumes_on_one_node(objects, expected):
    claims = [claim("large", 4), claim("small", 1)]
    assert rejected(claims, objects, pod("p").claim("large", "small")) == expected


def test_a_claim_that_is_used_twice_looks_for_two_volumes():
    """As upstream, the claim is matched once per pod volume, and each PersistentVolume only once."""
    p = pod("p").claim("x", "x")
    assert rejected(claim("x"), volume("v", on="a"), p) == everywhere(NO_VOLUME)
    assert rejected(claim("x"), volume("v", on="a"), volume("w", on="a"), p) == {"b": NO_VOLUME}


def test_claim_binds_smallest_volume_then_first_by_name():
    cycles = run_pass(
        node("a"),
        WAIT,
        volume("c", 5),
        volume("b", 2, labels={"media": "ssd"}),
        volume("a", 2),
        claim("x", 1),
        claim("y", 2, select={"media": "ssd"}),
        claim("z", 5),
        pod("p").claim("x").created(3),
        pod("q").claim("y").created(2),
        pod("r").claim("z").created(1),
    )
    # x binds first and fits every volume. Only b fits y and only c fits z, so x must have taken a.
    assert [cycles[name]["result"] for name in "pqr"] == ["bound", "bound", "bound"]


def test_volume_is_bound_only_once():
    cycles = run_pass(
        node("a"),
        WAIT,
        volume("v"),
        claim("x"),
        claim("y"),
        pod("p").claim("x").created(2),
        pod("q").claim("y").created(1),
    )
    assert cycles["p"]["result"] == "bound"
    assert cycles["q"]["filter"]["a"]["reasons"] == [
        "node(s) didn't find available persistent volumes to bind"
    ]


def test_pod_sharing_claim_follows_bound_volume():
    cycles = run_pass(
        NODES,
        WAIT,
        volume("v", on="b"),
        volume("w", 9, on="a"),
        claim("x"),
        pod("p").claim("x").select(hostname="b").created(2),
        pod("q").claim("x").created(1),
    )
    assert cycles["q"]["feasible"] == ["b"]
    assert cycles["q"]["filter"]["a"]["reasons"] == ["node(s) didn't match PersistentVolume's node affinity"]


def test_pod_sharing_claim_follows_provisioned_volume():
    cycles = run_pass(
        NODES,
        PROVISIONING_CLASS,
        claim("x", storage="make"),
        pod("p").claim("x").select(hostname="b").created(2),
        pod("q").claim("x").created(1),
    )
    assert cycles["q"]["feasible"] == ["b"]


def test_preemption_frees_no_volume():
    cycles = run_pass(node("a"), WAIT, claim("x"), pod("v").on("a"), pod("p").claim("x").priority(10))
    assert cycles["p"]["message"].endswith("1 Preemption is not helpful for scheduling.")


def in_tree(**fields):
    """A claim with the in-tree EBS volume in zone z1 that it is bound to."""
    claimed, persistent_volume = bound(
        "x", zones=["z1"], awsElasticBlockStore={"volumeID": "vol-1"}, **fields
    )
    dump = persistent_volume.model_dump(by_alias=True, exclude_unset=True, mode="json")
    return claimed, PersistentVolume.model_validate(dump | {"spec": dump["spec"] | {"csi": None}})


@pytest.mark.parametrize(
    "migrated, expected",
    [
        pytest.param((), {"b": AFFINITY_CONFLICT}, id="unmigrated volume uses the zone label"),
        pytest.param(
            ("kubernetes.io/aws-ebs",),
            {"a": AFFINITY_CONFLICT, "b": AFFINITY_CONFLICT},
            id="migrated volume uses the driver's label",
        ),
    ],
)
def test_migrated_volume_uses_driver_zone_label(migrated, expected):
    csi = csi_node("a", migrated=migrated, other=9)
    assert PodProbe(NODES, csi, in_tree(), pod("p").claim("x")).rejected == expected
    labelled = (NODES[0].label({"topology.ebs.csi.aws.com/zone": "z1"}), NODES[1])
    assert PodProbe(labelled, csi, in_tree(), pod("p").claim("x")).rejected == {"b": AFFINITY_CONFLICT}
