"""Attachment limits in the NodeVolumeLimits filter and in the model."""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.storage import PROVISIONING_CLASS, attachment, bound, claim, csi_driver, csi_node
from support.oracle.feasibility import Case, admits, both_engines

from kubestow.framework.build import build_cluster

TWO_PODS, THREE_PODS = ("p", "q"), ("p", "q", "r")
A, B = node("a"), node("b")
X, Y, Z = (bound(name) for name in "xyz")

# Each case lists the feasible placements, with one letter for the node of each pod: "ab" is p on a and q on
# b.
# The pods are just p, unless the case names others. `csi_node("a", volumes=1)` limits the default driver on
# a.
CASES = [
    Case("no limit", cluster(A, X, pod("p").claim("x")), {"a"}),
    Case(
        "a driver that must be installed",
        cluster(A, B, csi_driver(required=True), csi_node("b", volumes=None), X, pod("p").claim("x")),
        {"b"},
    ),
    Case("limit of zero", cluster(A, B, csi_node("a", volumes=0), X, pod("p").claim("x")), {"b"}),
    Case(
        "two pods of one class with separate volumes",
        cluster(A, B, csi_node("a", volumes=1), X, Y, pod("p").claim("x"), pod("q").claim("y")),
        {"ab", "ba", "bb"},
        TWO_PODS,
    ),
    Case(
        "volume attached by a pod without the filter counts for the next",
        cluster(
            A,
            csi_node("a", volumes=0),
            X,
            pod("p").claim("x").scheduler("unlimited"),
            pod("q").claim("x"),
            configuration={
                "profiles": [
                    {"schedulerName": "default-scheduler"},
                    {
                        "schedulerName": "unlimited",
                        "plugins": {"multiPoint": {"disabled": [{"name": "NodeVolumeLimits"}]}},
                    },
                ]
            },
        ),
        {"aa"},
        TWO_PODS,
    ),
    Case(
        "two volumes each",
        cluster(
            A,
            B,
            csi_node("a", volumes=3),
            [bound(f"x{k}") for k in range(4)],
            pod("p").claim("x0", "x1"),
            pod("q").claim("x2", "x3"),
        ),
        {"ab", "ba", "bb"},
        TWO_PODS,
    ),
    Case(
        "a volume that both use counts once",
        cluster(A, csi_node("a", volumes=1), X, pod("p").claim("x"), pod("q").claim("x").req(cpu="1")),
        {"aa"},
        TWO_PODS,
    ),
    Case(
        "one shared and one private volume",
        cluster(
            A,
            B,
            csi_node("a", volumes=2),
            csi_node("b", volumes=1),
            X,
            Y,
            Z,
            pod("p").claim("x", "y"),
            pod("q").claim("x", "z"),
        ),
        set(),
        TWO_PODS,
    ),
    Case(
        "shared and private volumes within the limit",
        cluster(A, csi_node("a", volumes=3), X, Y, Z, pod("p").claim("x", "y"), pod("q").claim("x", "z")),
        {"aa"},
        TWO_PODS,
    ),
    Case(
        "volume of a running pod is already attached",
        cluster(A, csi_node("a", volumes=1), X, pod("v").claim("x").on("a"), pod("p").claim("x")),
        {"a"},
    ),
    Case(
        "no new volume above the limit",
        cluster(
            A,
            B,
            csi_node("a", volumes=0),
            X,
            Y,
            pod("v").claim("x").on("a"),
            pod("p").claim("y"),
            pod("q").claim("x"),
        ),
        {"ba", "bb"},
        TWO_PODS,
    ),
    Case(
        "pod without volumes fits above the limit",
        cluster(A, csi_node("a", volumes=0), X, pod("v").claim("x").on("a"), pod("p")),
        {"a"},
    ),
    Case(
        "unbound claims count for their class's driver",
        cluster(
            A,
            B,
            PROVISIONING_CLASS,
            csi_node("a", volumes=1),
            claim("x", storage="make"),
            claim("y", storage="make"),
            pod("p").claim("x"),
            pod("q").claim("y"),
        ),
        {"ab", "ba", "bb"},
        TWO_PODS,
    ),
    Case(
        "attachment counts toward the limit",
        cluster(A, B, csi_node("a", volumes=1), X, Y, attachment("a", "y"), pod("p").claim("x")),
        {"b"},
    ),
    Case(
        "an inline CSI volume does not count toward its driver's limit",
        cluster(
            A,
            csi_node("a", volumes=1, other=0),
            X,
            pod("p").claim("x"),
            pod("q").volume(csi={"driver": "other"}),
        ),
        {"aa"},
        TWO_PODS,
    ),
    # p's driver may attach one volume on each node. q's may attach one on a, and none on b.
    Case(
        "each driver has its own limit",
        cluster(
            A,
            B,
            csi_node("a", volumes=1, other=1),
            csi_node("b", volumes=1, other=0),
            X,
            bound("y", handle=None, csi={"driver": "other", "volumeHandle": "y"}),
            pod("p").claim("x"),
            pod("q").claim("y"),
        ),
        {"aa", "ba"},
        TWO_PODS,
    ),
    Case(
        "three pods of one class with a limit of two",
        cluster(
            A,
            B,
            csi_node("a", volumes=2),
            csi_node("b", volumes=1),
            X,
            Y,
            Z,
            pod("p").claim("x"),
            pod("q").claim("y"),
            pod("r").claim("z"),
        ),
        {"aab", "aba", "baa"},
        THREE_PODS,
    ),
]


@both_engines
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_filter_and_model_allow_same_nodes(engine, case):
    assert engine(case) == case.allowed


@pytest.mark.parametrize(
    "running, victims, fits",
    [
        pytest.param([pod("v").claim("y")], "", False, id="a volume stays with its pod"),
        pytest.param([pod("v").claim("y")], "v", True, id="evicting the pod frees its volume"),
        pytest.param(
            [pod("v").claim("y"), pod("w").claim("y")], "v", False, id="a volume with a remaining user stays"
        ),
        pytest.param(
            [pod("v").claim("y"), pod("w").claim("y")], "vw", True, id="evicting all users frees the volume"
        ),
        pytest.param(
            [pod("v").claim("y"), pod("w").claim("z")],
            "v",
            False,
            id="one eviction is not enough above the limit",
        ),
        pytest.param(
            [pod("v").claim("y"), pod("w").claim("z")], "vw", True, id="all volume users must be evicted"
        ),
        pytest.param([pod("v").claim("x")], "", True, id="new pod shares a victim's volume"),
        pytest.param(
            [pod("v").claim("x", "y")], "", True, id="new pod shares a volume on a node above its limit"
        ),
    ],
)
def test_evicting_all_users_frees_attachment(running, victims, fits):
    running = [item.priority(0).on("a") for item in running]
    cluster_index = build_cluster(
        cluster(A, csi_node("a", volumes=1), X, Y, Z, running, pod("p").claim("x").priority(10))
    )
    index = {info.pod.name: info.index for info in cluster_index.pods}
    assert admits(cluster_index, {index["p"]: 0}, [index[v] for v in victims]) == fits
