"""The output of `explain`: filter verdicts, shortfalls and the order of nodes."""

import re

import pytest
from support.builders import devices
from support.builders.core import budget, cluster, group, node, pod
from support.builders.storage import PROVISIONING_CLASS, WAIT, bound, claim, csi_node, volume
from support.paths import DATA

from kubestow.diagnosis.trace import explain
from kubestow.framework.runs.trace import trace
from kubestow.instances.manifests import load_snapshot
from kubestow.models.errors import KubestowError

SAMPLE = DATA / "conformance"
INSTANCES = [path for family in sorted(SAMPLE.iterdir()) for path in sorted(family.glob("*.instance.*"))[::3]]

ZONE = "topology.kubernetes.io/zone"
ONLY_PENDING = "; only pending pods can be explained"

P = pod("p").req(cpu="2").label(app="web").priority(10)
SMALL_NODE = node("n", cpu="1", zone="z1")
LARGE_NODE = node("n", cpu="8", zone="z1")


def shortfalls(*objects, name="p", **more):
    """Return the shortfall texts of each node, in output order."""
    document = explain(cluster(*objects), name, **more)
    return {
        row["node"]: [
            item["text"] for part in (row, *row.get("also", ())) for item in part.get("missing", ())
        ]
        for row in document["nodes"]
    }


def row(*objects, node="n", name="p", **more):
    return next(row for row in explain(cluster(*objects), name, **more)["nodes"] if row["node"] == node)


# -- upstream's messages --


@pytest.mark.slow
@pytest.mark.parametrize("path", INSTANCES, ids=lambda path: f"{path.parent.name}/{path.name[:3]}")
def test_explanation_matches_scheduler_trace(path):
    snapshot = load_snapshot([path])
    cycles = trace(snapshot)["cycles"]
    for position in sorted({len(cycles) // 3, len(cycles) * 2 // 3, len(cycles) - 1}):
        recorded = cycles[position]
        explanation = explain(snapshot, recorded["pod"])
        assert [explanation[key] for key in ("result", "node")] == [
            recorded[key] for key in ("result", "node")
        ]
        assert explanation["message"] == recorded.get("message", "")
        if recorded.get("error"):
            continue
        rejected = {row["node"]: row for row in explanation["nodes"] if not row["fits"]}
        assert {
            name: {key: row[key] for key in ("plugin", "code", "reasons")} for name, row in rejected.items()
        } == recorded["filter"]
        assert {row["node"] for row in explanation["nodes"] if row["fits"]} == set(recorded["feasible"])
        totals = {row["node"]: row["total"] for row in explanation["nodes"] if row["fits"]}
        assert recorded.get("totals", totals) == totals
        victims = [
            victim["pod"]
            for row in rejected.values()
            if (row["preemption"] or {}).get("chosen")
            for victim in row["preemption"]["victims"]
        ]
        assert victims == recorded["victims"]


# -- shortfalls --

TWO_ZONES = [node("n", cpu="8", zone="z1"), node("m", cpu="1", zone="z2")]


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param([SMALL_NODE, P], ["2 cpu requested, 1 of 1 free: 1 short"], id="a resource"),
        pytest.param(
            [SMALL_NODE, P.req(memory="12Gi"), pod("v").req(memory="1Gi").on("n")],
            ["2 cpu requested, 1 of 1 free: 1 short", "12Gi memory requested, 7Gi of 8Gi free: 5Gi short"],
            id="two resources",
        ),
        pytest.param(
            [LARGE_NODE, P.req({"example.com/gpu": "2"})],
            ["2 example.com/gpu requested, 0 of 0 free: 2 short"],
            id="a resource that the node does not have",
        ),
        pytest.param(
            [LARGE_NODE, P.req(memory="17123456789")],
            ["15.95Gi memory requested, 8Gi of 8Gi free: 7.95Gi short"],
            id="long numbers are rounded",
        ),
        pytest.param(
            [node("n", pods="1"), pod("v").on("n"), P.req(cpu="1")],
            ["1 pod requested, 0 of 1 free: 1 short"],
            id="a slot",
        ),
        pytest.param([LARGE_NODE.cordoned(), P], ["the node is cordoned"], id="a cordoned node"),
        pytest.param(
            [
                LARGE_NODE.taint("dedicated", "gpu")
                .taint("old", effect="NoExecute")
                .taint("x", effect="PreferNoSchedule"),
                P,
            ],
            ["no toleration of dedicated=gpu:NoSchedule", "no toleration of old:NoExecute"],
            id="every taint, not only the first",
        ),
        pytest.param(
            [LARGE_NODE.label(disk="hdd"), P.select(disk="ssd", fast="yes")],
            ["disk=ssd required, the node has disk=hdd", "fast=yes required, the node has no fast"],
            id="labels of a node selector",
        ),
        pytest.param(
            [
                LARGE_NODE.label(disk="hdd", size="3"),
                P.changed(
                    lambda d: d["spec"].update(
                        affinity={
                            "nodeAffinity": {
                                "requiredDuringSchedulingIgnoredDuringExecution": {
                                    "nodeSelectorTerms": [
                                        {
                                            "matchExpressions": [
                                                {"key": "a", "operator": "Exists"},
                                                {"key": "b", "operator": "Exists"},
                                            ]
                                        },
                                        {
                                            "matchExpressions": [
                                                {
                                                    "key": "disk",
                                                    "operator": "NotIn",
                                                    "values": ["hdd", "tape"],
                                                },
                                                {"key": "size", "operator": "Gt", "values": ["2"]},
                                            ]
                                        },
                                    ]
                                }
                            }
                        }
                    )
                ),
            ],
            ["disk notin (hdd,tape) required, the node has disk=hdd"],
            id="the conditions of the nearest term",
        ),
        pytest.param(
            [
                LARGE_NODE,
                pod("v").host_port(80).on("n"),
                pod("w").host_port(80, protocol="UDP").on("n"),
                P.host_port(80),
            ],
            ["host port 80/TCP is taken by default/v"],
            id="a host port",
        ),
        pytest.param(
            [*TWO_ZONES, pod("v").label(app="web").times(3).on("n"), P.spread("zone")],
            [f"skew would be 4 in {ZONE}=z1 (3 there, 0 in the smallest domain): 3 over maxSkew 1"],
            id="a spread constraint",
        ),
        pytest.param(
            [*TWO_ZONES, pod("v").label(app="web").times(3).on("n"), P.spread("zone", min_domains=5)],
            [
                f"skew would be 4 in {ZONE}=z1 (3 there, minimum taken as 0: "
                "eligible domains 2 < minDomains 5): 3 over maxSkew 1"
            ],
            id="fewer domains than minDomains",
        ),
        pytest.param(
            [node("n", cpu="8"), node("m", cpu="1", zone="z2"), P.spread("zone")],
            ["the node has no label topology.kubernetes.io/zone"],
            id="a spread constraint whose label the node lacks",
        ),
        pytest.param(
            [*TWO_ZONES, P.affinity("zone", {"app": "db"})],
            ["no pod with app=db in topology.kubernetes.io/zone=z1"],
            id="pod affinity",
        ),
        pytest.param(
            [node("n", cpu="8"), P.affinity("zone", {"app": "db"})],
            ["the node has no label topology.kubernetes.io/zone"],
            id="pod affinity on a node without the label",
        ),
        pytest.param(
            [*TWO_ZONES, pod("v").label(app="db").times(6).on("n"), P.anti("zone", {"app": "db"})],
            ["default/v-0, default/v-1, default/v-2 and 3 more in topology.kubernetes.io/zone=z1"],
            id="pod anti-affinity",
        ),
        pytest.param(
            [LARGE_NODE, pod("v").anti("hostname", {"app": "web"}).on("n"), P],
            ["default/v in kubernetes.io/hostname=n, whose anti-affinity rejects this pod"],
            id="existing pod's anti-affinity",
        ),
        pytest.param(
            [LARGE_NODE, pod("v").anti("hostname", {"app": "web"}).on("n"), P.affinity("zone")],
            ["default/v in kubernetes.io/hostname=n, whose anti-affinity rejects this pod"],
            id="the first pod of a group does not miss its affinity to itself",
        ),
        pytest.param(
            [LARGE_NODE, pod("v").disk("d").on("n"), P.disk("d")],
            ["a disk of the pod is held by default/v"],
            id="a disk",
        ),
        pytest.param(
            [SMALL_NODE.cordoned(), P],
            ["the node is cordoned", "2 cpu requested, 1 of 1 free: 1 short"],
            id="all filters run, not only the first that rejects",
        ),
    ],
)
def test_explanation_lists_shortfalls_on_node(objects, expected):
    assert shortfalls(*objects)["n"] == expected


def test_shortfall_fields_hold_exact_amounts():
    [item] = row(LARGE_NODE, P.req(memory="17123456789"))["missing"]
    assert item == {
        "what": "memory",
        "wanted": "17123456789",
        "free": "8Gi",
        "allocatable": "8Gi",
        "short": "8533522197",
        "text": "15.95Gi memory requested, 8Gi of 8Gi free: 7.95Gi short",
    }


ZONED = node("n", zone="z1")
CLAIM_USER = P.req(cpu="1").claim("c")


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [bound("c", modes=["ReadWriteOncePod"]), node("m"), pod("w").claim("c").on("m")],
            ["claim default/c is held by default/w"],
            id="ReadWriteOncePod claim",
        ),
        pytest.param(
            [bound("c", zones=["z2"])], ["claim default/c is bound to a volume"], id="inaccessible volume"
        ),
        pytest.param(
            [claim("c"), volume("v", zones=["z2"])], ["claim default/c is not bound yet"], id="no volume"
        ),
        pytest.param(
            [bound("c", labels={"topology.kubernetes.io/zone": "z2"})],
            [f"volume c is in {ZONE}=z2, the node has {ZONE}=z1"],
            id="a volume of another zone",
        ),
        pytest.param(
            [bound("c"), bound("d"), csi_node("n", volumes=1), pod("w").claim("d").on("n")],
            ["1 more volumes of csi.test, 1 of 1 attached: 1 too many"],
            id="more volumes than the node attaches",
        ),
    ],
)
def test_explanation_lists_volume_shortfalls(objects, expected):
    assert shortfalls(ZONED, WAIT, PROVISIONING_CLASS, *objects, CLAIM_USER)["n"] == expected


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [devices.claim("c")],
            ["not enough free devices on this node for default/c"],
            id="no device for the claim",
        ),
        pytest.param(
            [node("m"), devices.claim("c", has=[("r", "m", "g")], at="m")],
            ["the devices of claim default/c are not accessible from this node"],
            id="devices elsewhere",
        ),
    ],
)
def test_explanation_lists_device_shortfalls(objects, expected):
    user = devices.pod_with_claims("p", "c")
    assert (
        shortfalls(
            node("n"), devices.device_class(), devices.slice_on("m", devices.gpu("g")), *objects, user
        )["n"]
        == expected
    )


def test_member_is_explained_after_earlier_members():
    gang = [pod(f"p-{k}").req(cpu="1").member("g") for k in range(3)]
    document = explain(cluster(node("n", cpu="2"), group("g", gang=3), gang), "p-2")
    assert (document["result"], document["podGroup"]) == ("unschedulable", "default/g")
    assert document["message"].startswith("0/1 nodes are available: 1 Insufficient cpu. no new claims")
    [node_row] = document["nodes"]
    assert [item["text"] for item in node_row["missing"]] == ["1 cpu requested, 0 of 2 free: 1 short"]


# -- the order --


@pytest.mark.parametrize(
    "objects, order",
    [
        pytest.param(
            [node("a", cpu="1"), node("b", cpu="1500m"), node("c", cpu="500m"), P],
            "b a c",
            id="a smaller shortfall comes first",
        ),
        pytest.param(
            [node("a", cpu="1").cordoned(), node("b", cpu="100m"), P],
            "b a",
            id="one rejecting filter ranks before two",
        ),
        pytest.param(
            [
                node("a", cpu="8").cordoned(),
                node("b", cpu="8"),
                pod("v").req(cpu="8").priority(50).on("b"),
                P,
            ],
            "b a",
            id="a resolvable rejection comes before an unresolvable one",
        ),
        pytest.param([node("b", cpu="1"), node("a", cpu="1"), P], "a b", id="ties are ordered by name"),
        pytest.param(
            [node("a", cpu="1"), node("b", cpu="8"), node("c", cpu="4"), P],
            "b c a",
            id="feasible nodes come first, by score",
        ),
    ],
)
def test_nodes_are_ordered_closest_to_fitting_first(objects, order):
    assert list(shortfalls(*objects)) == order.split()


# -- preemption --


def running_pod(*, priority=0, name="v", on="n"):
    return pod(name).req(cpu="1").priority(priority).label(app=name).on(on)


def test_explanation_lists_victims_per_node():
    nodes = [node(name, cpu="2") for name in ("n", "m", "o")] + [node("x", cpu="1"), node("y").cordoned()]
    running = [
        running_pod(name="a", on="n"), running_pod(name="b", on="n", priority=5),
        running_pod(name="c", on="m"), running_pod(name="d", on="m"),
        running_pod(name="e", on="o", priority=20), running_pod(name="f", on="o"),
    ]  # fmt: skip
    rows = explain(cluster(nodes, running, budget("k", app="a", allowed=0), P), "p")["nodes"]
    assert {row["node"]: row["preemption"] for row in rows} == {
        "n": {
            "helps": True,
            "victims": [{"pod": "default/b", "priority": 5}, {"pod": "default/a", "priority": 0}],
            "violations": 1,
            "violates": ["default/k"],
            "chosen": False,
        },
        "m": {
            "helps": True,
            "victims": [{"pod": "default/c", "priority": 0}, {"pod": "default/d", "priority": 0}],
            "violations": 0,
            "chosen": True,
        },
        "o": {"helps": False, "reasons": ["Insufficient cpu"]},
        "x": {"helps": False, "reasons": ["Preemption is not helpful for scheduling"]},
        "y": {"helps": False, "reasons": ["Preemption is not helpful for scheduling"]},
    }


def test_non_preempting_pod_is_reported_once():
    document = explain(cluster(node("n", cpu="2"), running_pod().req(cpu="2"), P.never()), "p")
    assert document["message"].endswith("preemption: not eligible due to preemptionPolicy=Never.")
    assert [row["preemption"] for row in document["nodes"]] == [None]


# -- schedulable pods --


def test_schedulable_pod_shows_node_and_scores():
    document = explain(cluster(node("a", cpu="8"), node("b", cpu="4"), node("c", cpu="1"), P), "p")
    assert (document["result"], document["node"], document["message"]) == ("bound", "a", "")
    first, second, third = document["nodes"]
    assert (first["node"], first["chosen"], second["chosen"], third["fits"]) == ("a", True, False, False)
    assert first["total"] == sum(first["scores"].values()) > second["total"]


def test_a_single_node_needs_no_scores():
    [only] = explain(cluster(LARGE_NODE, P), "p")["nodes"]
    assert only == {"node": "n", "fits": True, "scores": None, "total": None, "chosen": True}


def test_the_nominated_node_is_taken_without_scores():
    document = explain(cluster(node("a", cpu="8"), node("b", cpu="8"), P.nominated("b")), "p")
    assert [(r["node"], r["chosen"], r["scores"]) for r in document["nodes"]] == [
        ("a", False, None),
        ("b", True, None),
    ]


# -- queue position --


def test_pods_before_it_in_the_queue_are_placed_first():
    snapshot = cluster(node("n", cpu="3"), P.named("first").priority(20), P)
    assert explain(snapshot, "p")["place"] == 2
    assert list(shortfalls(node("n", cpu="3"), P.named("first").priority(20), P).values()) == [
        ["2 cpu requested, 1 of 3 free: 1 short"]
    ]


def test_alone_option_ignores_earlier_pods():
    document = explain(cluster(node("n", cpu="3"), P.named("first").priority(20), P), "p", alone=True)
    assert (document["place"], document["queue"], document["result"]) == (None, 2, "bound")


def test_shortfall_counts_nominated_pod():
    nominated = P.named("first").priority(20).nominated("n")
    node_row = row(node("n", cpu="2"), running_pod(), nominated, P)
    assert node_row["nominated"] == ["default/first"]
    assert node_row["missing"][0]["text"] == "2 cpu requested, -1 of 2 free: 3 short"


# -- pods that are not tried --


@pytest.mark.parametrize(
    "pending_pod, result, message",
    [
        pytest.param(
            P.gated("example.com/wait"),
            "gated",
            "waiting for scheduling gates: [example.com/wait]",
            id="gates",
        ),
        pytest.param(
            P.scheduler("other"),
            "untried",
            "no scheduler profile matches the pod's schedulerName 'other'",
            id="no profile",
        ),
        pytest.param(
            P.member("nobody"),
            "untried",
            'waiting for pod\'s pod group "nobody" to appear in scheduling queue',
            id="missing pod group",
        ),
        pytest.param(
            P.member("pair"),
            "untried",
            "waiting for minCount pods from a gang to appear in scheduling queue",
            id="too few members",
        ),
    ],
)
def test_untried_pod_shows_reason_and_no_nodes(pending_pod, result, message):
    others = (group("pair", gang=2), P.named("other"))
    document = explain(cluster(LARGE_NODE, *others, pending_pod), "p")
    assert (document["place"], document["queue"]) == (None, 1)
    assert (document["result"], document["message"], document["nodes"]) == (result, message, [])


def test_cluster_without_nodes_has_no_rows():
    document = explain(cluster(P), "p")
    assert (document["message"], document["nodes"]) == ("no nodes available to schedule pods", [])


@pytest.mark.parametrize(
    "name, line",
    [
        pytest.param(
            "default/q",
            "there is no pod 'default/q'; did you mean default/p or default/twin?",
            id="unknown key",
        ),
        pytest.param(
            "web-7", "there is no pod 'web-7'; did you mean web-0, web-1 or web-2?", id="unknown name"
        ),
        pytest.param("xyz", "there is no pod 'xyz'", id="no similar name"),
        pytest.param("twin", "'twin' matches 2 pods: default/twin, other/twin", id="ambiguous name"),
        pytest.param("r", f"Pod default/r is already on node n{ONLY_PENDING}", id="a running pod"),
        pytest.param(
            "lost",
            f"Pod default/lost is already on node gone, which is not in the input{ONLY_PENDING}",
            id="pod on a missing node",
        ),
        pytest.param("done", f"Pod default/done has finished (Succeeded){ONLY_PENDING}", id="finished"),
        pytest.param("going", f"Pod default/going is being deleted{ONLY_PENDING}", id="deleted"),
    ],
)
def test_name_that_is_not_a_pending_pod_raises(name, line):
    snapshot = cluster(
        LARGE_NODE, P, pod("web").times(3), pod("twin"), pod("twin", namespace="other"), pod("r").on("n"),
        pod("lost").on("gone"), pod("going").terminating(),
        pod("done").changed(lambda d: d["status"].update(phase="Succeeded")),
    )  # fmt: skip
    with pytest.raises(KubestowError, match=f"^test: {re.escape(line)}$"):
        explain(snapshot, name)
