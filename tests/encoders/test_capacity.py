"""Node capacity in the NodeResourcesFit filter and in the model's capacity rows."""

import pytest
from support.builders.core import cluster, node, pod
from support.oracle.feasibility import Case, both_engines

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster

TWO_PODS = ("p", "q")

CASES = [
    Case("a pod that requests nothing needs a slot only", cluster(node("a", cpu="0"), pod("p")), {"a"}),
    Case(
        "request fits to the last millicore",
        cluster(node("a", cpu="1500m"), pod("p").req(cpu="1500m")),
        {"a"},
    ),
    Case(
        "request exceeds capacity by one millicore",
        cluster(node("a", cpu="1499m"), pod("p").req(cpu="1500m")),
        set(),
    ),
    Case(
        "running pods use capacity",
        cluster(node("a", cpu="2"), node("b", cpu="2"), pod("v").req(cpu="1").on("a"), pod("p").req(cpu="2")),
        {"b"},
    ),
    Case("no slot left", cluster(node("a", pods="1"), node("b"), pod("v").on("a"), pod("p")), {"b"}),
    Case("a node with zero pod slots", cluster(node("a", pods="0"), pod("p")), set()),
    Case(
        "an over-committed node rejects a request for that resource",
        cluster(node("a", cpu="1"), node("b"), pod("v").req(cpu="2").on("a"), pod("p").req(cpu="1m")),
        {"b"},
    ),
    Case(
        "an over-committed node accepts requests for other resources",
        cluster(node("a", cpu="1"), pod("v").req(cpu="2").on("a"), pod("p").req(memory="1Gi")),
        {"a"},
    ),
    Case(
        "an extended resource that a node lacks",
        cluster(node("a"), node("b").offer({"example.com/gpu": "1"}), pod("p").req({"example.com/gpu": "1"})),
        {"b"},
    ),
    Case(
        "two pods that fit separately but not together",
        cluster(node("a", cpu="3"), node("b", cpu="2"), pod("p").req(cpu="2"), pod("q").req(cpu="2")),
        {"ab", "ba"},
        TWO_PODS,
    ),
    Case(
        "bytes past 2**31 with no common divisor",
        cluster(
            node("a", memory="4294967297"),
            node("b", memory="4294967296"),
            pod("p").req(memory="2147483648"),
            pod("q").req(memory="2147483649"),
        ),
        {"aa", "ab", "ba"},
        TWO_PODS,
    ),
    Case(
        "exbibytes",
        cluster(
            node("a", memory="6Ei"),
            node("b", memory="6917529027641081855"),
            pod("p").req(memory="3Ei"),
            pod("q").req(memory="3Ei"),
        ),
        # b lacks one byte of 6Ei
        {"aa", "ab", "ba"},
        TWO_PODS,
    ),
]


@both_engines
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_filter_and_model_allow_same_nodes(engine, case):
    assert engine(case) == case.allowed


@pytest.mark.parametrize("n_pods", [1, 2, 5, 12, 13, 300])
def test_a_class_is_limited_to_the_pods_that_fit_each_node(n_pods):
    nodes = (
        node("overcommitted", cpu="1"),
        node("exact", cpu="1500m"),
        node("short", cpu="1499m"),
        node("memory", cpu="64", memory="4Gi"),
        node("slots", cpu="64", pods="1"),
        node("large", cpu="200", memory="400Gi", pods="400"),
    )
    running = pod("v").req(cpu="2").on("overcommitted")
    snapshot = cluster(*nodes, running, pod("p").req(cpu="500m", memory="1Gi").times(n_pods))
    [cls] = build_problem(build_cluster(snapshot)).classes
    assert cls.limit.tolist() == [min(n, n_pods) for n in (0, 3, 2, 4, 1, 400)]
