"""VolumeZone: the zone and region labels of bound volumes."""

import pytest
from support.builders.core import KEYS, node, pod
from support.builders.storage import NOW, PROVISIONING_CLASS, WAIT, bound, claim
from support.runners.filters import PodProbe

OLD_ZONE = "failure-domain.beta.kubernetes.io/zone"
WRONG_ZONE = "UAU VolumeZone: node(s) had no available volume zone"
ZONE, REGION = KEYS["zone"], KEYS["region"]


@pytest.mark.parametrize(
    "labels, allowed",
    [
        pytest.param({}, "abcd", id="a volume without labels"),
        pytest.param({ZONE: "z1"}, "ad", id="node without zone labels accepts any volume"),
        pytest.param({ZONE: "z1__z2"}, "abd", id="two zones"),
        pytest.param({ZONE: " z1 __ z3"}, "ad", id="spaces are ignored"),
        pytest.param({ZONE: "z1__"}, "abcd", id="malformed label is ignored"),
        pytest.param({REGION: "r1"}, "bd", id="a region, which other nodes lack"),
        pytest.param({ZONE: "z2", REGION: "r1"}, "bd", id="a zone and a region"),
        pytest.param({OLD_ZONE: "z1"}, "ad", id="deprecated volume label matches a current node label"),
        pytest.param({OLD_ZONE: "z3"}, "cd", id="deprecated volume label matches a deprecated node label"),
        pytest.param({ZONE: "z3"}, "d", id="current volume label does not match a deprecated node label"),
    ],
)
def test_filter_matches_volume_zone_labels(labels, allowed):
    nodes = [
        node("a", zone="z1"),
        node("b", zone="z2").label({REGION: "r1"}),
        node("c").label({OLD_ZONE: "z3"}),
        node("d"),
    ]
    probe = PodProbe(nodes, bound("x", labels=labels), pod("p").claim("x"))
    assert probe.rejected == {n: WRONG_ZONE for n in "abcd" if n not in allowed}


ONLY_ZONES = {
    "profiles": [
        {
            "plugins": {
                "multiPoint": {"disabled": [{"name": "VolumeBinding"}, {"name": "VolumeRestrictions"}]},
            }
        }
    ]
}


@pytest.mark.parametrize(
    "claimed, reason",
    [
        pytest.param(claim("x"), "", id="unbound claim that waits for its first consumer"),
        pytest.param(
            claim("x", storage="now"),
            "PersistentVolume had no name",
            id="unbound claim with immediate binding",
        ),
        pytest.param(
            claim("x", storage=""),
            "PersistentVolumeClaim had no pv name and storageClass name",
            id="unbound claim without a class",
        ),
        pytest.param(
            claim("x", storage="unknown"),
            'storageclass.storage.k8s.io "unknown" not found',
            id="unbound claim of an unknown class",
        ),
        pytest.param(claim("x", to="gone"), 'persistentvolume "gone" not found', id="missing volume"),
        pytest.param((), 'persistentvolumeclaim "x" not found', id="missing claim"),
    ],
)
def test_pre_filter_rejects_unresolvable_claim(claimed, reason):
    probe = PodProbe(
        node("a"), WAIT, PROVISIONING_CLASS, NOW, claimed, pod("p").claim("x"), configuration=ONLY_ZONES
    )
    assert probe.rejected == ({"a": f"UAU VolumeZone: {reason}"} if reason else {})
