"""NodeVolumeLimits: limits on attached volumes, and CSI drivers that must be installed.

The keywords of `csi_node` are driver names with their limits. `volumes=1` stands for the driver of the test
volumes, so `other=0` limits an unrelated driver. `bound("x")` is a claim with its volume.

In expected statuses, "U" is the code Unschedulable (preemption may help), and "UAU" is
UnschedulableAndUnresolvable (it cannot).
"""

import pytest
from support.builders.core import node, pod
from support.builders.storage import (
    PROVISIONING_CLASS,
    attachment,
    bound,
    claim,
    csi_driver,
    csi_node,
    volume,
)
from support.runners.filters import PodProbe, run_pass

FULL = "U NodeVolumeLimits: node(s) exceed max volume count"
EBS = "kubernetes.io/aws-ebs"


def ebs_volume(name, volume_id):
    """A claim with the in-tree EBS volume that it is bound to."""
    return (
        claim(name, storage="", to=name),
        volume(
            name,
            storage="",
            to=f"default/{name}",
            phase="Bound",
            awsElasticBlockStore={"volumeID": volume_id},
        ),
    )


@pytest.mark.parametrize(
    "objects, rejected",
    [
        pytest.param([csi_node("a", volumes=1), bound("x"), pod("p").claim("x")], {}, id="up to the limit"),
        pytest.param(
            [csi_node("a", volumes=0), bound("x"), pod("p").claim("x")], {"a": FULL}, id="beyond the limit"
        ),
        pytest.param([bound("x"), pod("p").claim("x")], {}, id="without a CSINode there is no limit"),
        pytest.param(
            [csi_node("a", volumes=None), bound("x"), pod("p").claim("x")], {}, id="no limit without a count"
        ),
        pytest.param(
            [csi_node("a", other=0), bound("x"), pod("p").claim("x")], {}, id="another driver's limit"
        ),
        pytest.param([csi_node("a", volumes=0), pod("p").disk("d")], {}, id="pod without CSI volumes"),
        pytest.param(
            [csi_node("a", volumes=1), bound("x"), bound("y"), pod("p").claim("x", "y")],
            {"a": FULL},
            id="all volumes of the pod count",
        ),
        pytest.param(
            [csi_node("a", volumes=1), bound("x"), pod("p").claim("x", "x")],
            {},
            id="volume used twice counts once",
        ),
        pytest.param(
            [csi_node("a", volumes=1), bound("x"), pod("p").claim("x"), pod("v").claim("x").on("a")],
            {},
            id="volume of a pod on the node is already attached",
        ),
        pytest.param(
            [
                csi_node("a", volumes=0),
                bound("x"),
                bound("y"),
                pod("p").claim("x"),
                pod("v").claim("x", "y").on("a"),
            ],
            {},
            id="a node over its limit accepts a pod without new volumes",
        ),
        pytest.param(
            [
                csi_node("a", volumes=1),
                bound("x"),
                bound("y"),
                pod("p").claim("x"),
                pod("v").claim("y").on("a").terminating(),
            ],
            {"a": FULL},
            id="a terminating pod's volume is attached",
        ),
        pytest.param(
            [csi_node("a", volumes=0), PROVISIONING_CLASS, claim("x", storage="make"), pod("p").claim("x")],
            {"a": FULL},
            id="an unbound claim counts for its class's provisioner",
        ),
        pytest.param(
            [
                csi_node("a", volumes=1),
                PROVISIONING_CLASS,
                claim("x", storage="make"),
                pod("p").claim("x"),
                pod("v").claim("x").on("a"),
            ],
            {},
            id="shared unbound claim counts once",
        ),
        pytest.param(
            [csi_node("a", volumes=1), bound("x"), bound("y"), pod("p").claim("x"), attachment("a", "y")],
            {"a": FULL},
            id="an attachment counts without a pod",
        ),
        pytest.param(
            [
                csi_node("a", volumes=2),
                bound("x"),
                bound("y"),
                pod("p").claim("x"),
                pod("v").claim("y").on("a"),
                attachment("a", "y"),
            ],
            {},
            id="an attachment of a pod's volume counts once",
        ),
        # As upstream: no pod on the node uses x, so it counts both as attached and as new.
        pytest.param(
            [csi_node("a", volumes=1), bound("x"), pod("p").claim("x"), attachment("a", "x")],
            {"a": FULL},
            id="attachment of an incoming volume counts twice",
        ),
        pytest.param(
            [
                csi_node("a", volumes=1),
                bound("x"),
                bound("y"),
                pod("p").claim("x"),
                attachment("elsewhere", "y"),
            ],
            {},
            id="an attachment elsewhere does not count",
        ),
        pytest.param(
            [
                csi_node("a", volumes=0),
                PROVISIONING_CLASS,
                claim("p-data", storage="make", owner=""),
                pod("p").ephemeral("data"),
            ],
            {"a": FULL},
            id="the claim of an ephemeral volume counts",
        ),
        pytest.param(
            [csi_node("a", **{"ebs.csi.aws.com": 0}), ebs_volume("x", "vol-1"), pod("p").claim("x")],
            {"a": FULL},
            id="migrated in-tree volume counts for its CSI driver",
        ),
        pytest.param(
            [
                csi_node("a", **{"ebs.csi.aws.com": 1}),
                ebs_volume("x", "aws://eu/vol-1"),
                pod("p").claim("x"),
                pod("v").volume(awsElasticBlockStore={"volumeID": "vol-1"}).on("b"),
                pod("w").volume(awsElasticBlockStore={"volumeID": "vol-1"}).on("a"),
            ],
            {},
            id="inline and persistent forms of a volume count once",
        ),
        pytest.param(
            [
                csi_node("a", **{"csi.vsphere.vmware.com": 0}),
                pod("p").volume(vsphereVolume={"volumePath": "x"}),
            ],
            {},
            id="some in-tree plugins are not counted",
        ),
    ],
)
def test_filter_enforces_attachment_limit(objects, rejected):
    assert PodProbe(node("a"), node("b"), objects).rejected == rejected


@pytest.mark.parametrize(
    "migrated, rejected",
    [
        pytest.param((), {}, id="not migrated"),
        pytest.param(("kubernetes.io/portworx-volume",), {"a": FULL}, id="migrated"),
    ],
)
def test_portworx_counts_only_if_migrated(migrated, rejected):
    limits = csi_node("a", migrated=migrated, **{"pxd.portworx.com": 0})
    p = pod("p").volume(portworxVolume={"volumeID": "x"})
    assert PodProbe(node("a"), limits, p).rejected == rejected


def test_preemption_detaches_what_only_victims_use():
    cycles = run_pass(
        node("a"),
        csi_node("a", volumes=2),
        [bound(name) for name in ("x", "y", "z")],
        pod("v").claim("x").on("a").started(3),
        pod("w").claim("x").on("a").started(2),
        pod("u").claim("y").on("a").started(1),
        pod("p").claim("z").priority(10),
    )
    # v is reprieved, and w uses the same volume, so it is reprieved too.
    assert cycles["p"]["victims"] == ["default/u"]


def test_a_nominated_pod_holds_its_attachment():
    cycles = run_pass(
        node("a", cpu="2"),
        csi_node("a", volumes=1),
        bound("x"),
        bound("y"),
        pod("v").req(cpu="2").on("a"),
        pod("p").claim("x").req(cpu="1").priority(20),
        pod("q").claim("y").priority(10),
    )
    assert cycles["p"]["result"] == "nominated"
    assert cycles["q"]["filter"]["a"]["plugin"] == "NodeVolumeLimits"


ABSENT = "U NodeVolumeLimits: csi.test CSI driver is not installed on the node"
REQUIRED = csi_driver(required=True)


@pytest.mark.parametrize(
    "objects, rejected",
    [
        pytest.param([REQUIRED, bound("x")], {"a": ABSENT}, id="a node without a CSINode"),
        pytest.param(
            [REQUIRED, csi_node("a", other=1), bound("x")], {"a": ABSENT}, id="a CSINode without the driver"
        ),
        pytest.param(
            [REQUIRED, csi_node("a", volumes=None), bound("x")], {}, id="driver installed without a limit"
        ),
        pytest.param(
            [REQUIRED, csi_node("a", volumes=0), bound("x")],
            {"a": FULL},
            id="driver installed on a full node",
        ),
        pytest.param([csi_driver(), bound("x")], {}, id="driver does not require installation"),
        pytest.param(
            [REQUIRED, PROVISIONING_CLASS, claim("x", storage="make")],
            {"a": ABSENT},
            id="volume that is not provisioned yet",
        ),
        pytest.param(
            [REQUIRED, bound("x"), pod("v").claim("x").on("a")],
            {"a": ABSENT},
            id="already attached volume still needs the driver",
        ),
    ],
)
def test_required_driver_must_be_installed(objects, rejected):
    p = pod("p").claim("x")
    assert PodProbe(node("a"), *objects, p).rejected == rejected
    limit_rejections = {name: text for name, text in rejected.items() if text == FULL}
    assert PodProbe(node("a"), *objects, p, gates="VolumeLimitScaling=false").rejected == limit_rejections
    assert PodProbe(node("a"), *objects, p, release="1.34").rejected == limit_rejections
