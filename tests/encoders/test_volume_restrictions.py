"""The VolumeRestrictions filter and the model agree on disks and ReadWriteOncePod claims."""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.storage import PROVISIONING_CLASS, bound, claim
from support.oracle.feasibility import Case, admits, both_engines

from kubestow.framework.build import build_cluster

TWO_PODS = ("p", "q")
A, B = node("a"), node("b")
EXCLUSIVE = bound("x", modes=("ReadWriteOncePod",))

CASES = [
    Case(
        "a disk on another node is free", cluster(A, B, pod("v").disk("d").on("a"), pod("p").disk("d")), {"b"}
    ),
    Case(
        "two pods of one class write a disk",
        cluster(A, B, pod("p").disk("d"), pod("q").disk("d")),
        {"ab", "ba"},
        TWO_PODS,
    ),
    Case(
        "two pods of one class read a disk",
        cluster(A, B, pod("p").disk("d", read_only=True), pod("q").disk("d", read_only=True)),
        {"aa", "ab", "ba", "bb"},
        TWO_PODS,
    ),
    Case(
        "two classes, one of which writes",
        cluster(A, B, pod("p").disk("d", read_only=True), pod("q").disk("d").req(cpu="1")),
        {"ab", "ba"},
        TWO_PODS,
    ),
    Case("an exclusive claim", cluster(A, B, EXCLUSIVE, pod("p").claim("x")), {"a", "b"}),
    Case(
        "an exclusive claim in use anywhere",
        cluster(A, B, EXCLUSIVE, pod("v").claim("x").on("a"), pod("p").claim("x")),
        set(),
    ),
    Case(
        "two pods of one class use an exclusive claim",
        cluster(A, B, EXCLUSIVE, pod("p").claim("x"), pod("q").claim("x")),
        set(),
        TWO_PODS,
    ),
    Case(
        "two classes use an exclusive claim",
        cluster(A, B, EXCLUSIVE, pod("p").claim("x"), pod("q").claim("x").req(cpu="1")),
        set(),
        TWO_PODS,
    ),
    Case(
        "exclusive claims of one name in two namespaces",
        cluster(
            A,
            EXCLUSIVE,
            bound("x", namespace="other", handle="y", modes=("ReadWriteOncePod",)),
            pod("v", namespace="other").claim("x").on("a"),
            pod("p").claim("x"),
        ),
        {"a"},
    ),
    Case(
        "an exclusive claim that is bound with its pod",
        cluster(
            A,
            B,
            PROVISIONING_CLASS,
            claim("x", storage="make", modes=("ReadWriteOncePod",)),
            pod("p").claim("x"),
            pod("q").claim("x"),
        ),
        set(),
        TWO_PODS,
    ),
]


@both_engines
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_filter_and_model_allow_same_nodes(engine, case):
    assert engine(case) == case.allowed


@pytest.mark.parametrize(
    "holder, victims, allowed",
    [
        pytest.param(pod("v").disk("d").on("a"), (), "b", id="a disk stays with its pod"),
        pytest.param(pod("v").disk("d").on("a"), ("v",), "ab", id="evicting the pod frees its disk"),
        pytest.param(
            pod("v").disk("d").times(2).on("a"), ("v-0",), "b", id="all users of the disk must be evicted"
        ),
        pytest.param(pod("v").claim("x").on("a"), (), "", id="an exclusive claim stays with its pod"),
        pytest.param(
            pod("v").claim("x").on("a"), ("v",), "ab", id="evicting the pod frees its claim on all nodes"
        ),
    ],
)
def test_eviction_frees_disk_and_exclusive_claim(holder, victims, allowed):
    cluster_index = build_cluster(
        cluster(
            A,
            B,
            EXCLUSIVE,
            holder.priority(0),
            pod("p").disk("d").claim("x").priority(10),
            pod("q").priority(10),
        )
    )
    index = {info.pod.name: info.index for info in cluster_index.pods}
    # q goes to node a, so the victims have a preemptor even if p goes elsewhere
    admitted = {
        name
        for name, n in cluster_index.node_index.items()
        if admits(cluster_index, {index["p"]: n, index["q"]: 0}, [index[v] for v in victims])
    }
    assert admitted == set(allowed)
