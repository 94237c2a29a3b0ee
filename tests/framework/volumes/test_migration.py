"""Translation of in-tree volumes to their CSI drivers."""

import pytest
from support.builders.storage import volume

from kubestow.framework.volumes.migration import handle_of, plugin_of, translated_affinity
from kubestow.models.kubernetes.storage import PersistentVolumeSpec

ZONE, REGION = "topology.kubernetes.io/zone", "topology.kubernetes.io/region"
OLD_ZONE, OLD_REGION = "failure-domain.beta.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/region"
EBS_ZONE = "topology.ebs.csi.aws.com/zone"


def gce(**labels):
    return {"gcePersistentDisk": {"pdName": "d"}}, labels


@pytest.mark.parametrize(
    "source, labels, handle",
    [
        pytest.param({"awsElasticBlockStore": {"volumeID": "vol-1"}}, {}, "vol-1", id="an EBS volume"),
        pytest.param(
            {"awsElasticBlockStore": {"volumeID": "aws://eu-west-1a/vol-1"}},
            {},
            "vol-1",
            id="EBS volume as URL",
        ),
        pytest.param(
            {"awsElasticBlockStore": {"volumeID": "aws:///vol-1"}}, {}, "vol-1", id="EBS URL without zone"
        ),
        pytest.param({"awsElasticBlockStore": {"volumeID": "aws://eu/disk"}}, {}, "", id="invalid EBS URL"),
        pytest.param(*gce(), "projects/UNSPECIFIED/zones/UNSPECIFIED/disks/d", id="a GCE disk"),
        pytest.param(
            *gce(**{ZONE: "eu-1-a"}), "projects/UNSPECIFIED/zones/eu-1-a/disks/d", id="zonal GCE disk"
        ),
        pytest.param(
            *gce(**{OLD_ZONE: "eu-1-b", ZONE: "eu-1-a"}),
            "projects/UNSPECIFIED/zones/eu-1-b/disks/d",
            id="the old label comes first",
        ),
        pytest.param(
            *gce(**{ZONE: "eu-1-a__eu-1-b"}),
            "projects/UNSPECIFIED/regions/eu-1/disks/d",
            id="regional GCE disk",
        ),
        pytest.param(*gce(**{ZONE: "eu-1-a__us-1-b"}), "", id="GCE disk in two regions"),
        pytest.param(*gce(**{ZONE: "x__y"}), "", id="GCE disk in malformed zones"),
        pytest.param({"azureDisk": {"diskName": "d", "diskURI": "/uri"}}, {}, "/uri", id="an Azure disk"),
        pytest.param({"cinder": {"volumeID": "c"}}, {}, "c", id="a Cinder volume"),
        pytest.param({"portworxVolume": {"volumeID": "p"}}, {}, "p", id="a Portworx volume"),
        pytest.param({"vsphereVolume": {"volumePath": "x"}}, {}, "", id="vSphere volume has no handle"),
    ],
)
def test_in_tree_volume_translates_to_csi_handle(source, labels, handle):
    spec = PersistentVolumeSpec.model_validate(source)
    assert plugin_of(spec).startswith("kubernetes.io/")
    assert handle_of(spec, labels) == handle


def in_tree_volume(*conditions, labels=(), plugin="awsElasticBlockStore"):
    """An in-tree volume with one term of node affinity."""
    terms = [{"matchExpressions": [{"key": k, "operator": "In", "values": list(v)} for k, v in conditions]}]
    affinity = {"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}} if conditions else {}
    source = {"awsElasticBlockStore": {"volumeID": "vol"}, "portworxVolume": {"volumeID": "vol"}}
    return volume("v", labels=dict(labels), **{plugin: source[plugin]}, **affinity)


@pytest.mark.parametrize(
    "persistent_volume, expected",
    [
        pytest.param(in_tree_volume((ZONE, ["z1"])), {EBS_ZONE: ("z1",)}, id="zone label"),
        pytest.param(in_tree_volume((OLD_ZONE, ["z1"])), {EBS_ZONE: ("z1",)}, id="deprecated zone label"),
        pytest.param(
            in_tree_volume((OLD_ZONE, ["z1"]), (OLD_REGION, ["r"])),
            {EBS_ZONE: ("z1",), REGION: ("r",)},
            id="an old region becomes a new one",
        ),
        pytest.param(
            in_tree_volume((ZONE, ["z1"]), (OLD_REGION, ["r"])),
            {EBS_ZONE: ("z1",), OLD_REGION: ("r",)},
            id="old region is kept if zone label is current",
        ),
        pytest.param(
            in_tree_volume((ZONE, ["z1"]), labels={ZONE: "z2"}),
            {EBS_ZONE: ("z1",)},
            id="affinity overrides labels",
        ),
        pytest.param(
            in_tree_volume(("disk", ["ssd"]), labels={ZONE: "z1__z2"}),
            {"disk": ("ssd",), EBS_ZONE: ("z1", "z2")},
            id="labels are added",
        ),
        pytest.param(
            in_tree_volume(labels={OLD_ZONE: "z1"}), {EBS_ZONE: ("z1",)}, id="labels without affinity"
        ),
        pytest.param(in_tree_volume(), None, id="no affinity and no labels"),
        pytest.param(
            in_tree_volume((ZONE, ["z1"]), plugin="portworxVolume"),
            {ZONE: ("z1",)},
            id="a driver without a label of its own",
        ),
    ],
)
def test_in_tree_affinity_translates_to_driver_labels(persistent_volume, expected):
    affinity = translated_affinity(persistent_volume)
    if expected is None:
        assert affinity is None
    else:
        (term,) = affinity.terms
        assert {item.key: item.values for item in term.labels} == expected
