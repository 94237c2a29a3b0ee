"""The NodePorts filter and the model allow the same placements."""

import pytest
from support.builders.core import cluster, node, pod
from support.oracle.feasibility import Case, both_engines

TWO_PODS = ("p", "q")

CASES = [
    Case("no host port", cluster(node("a"), pod("v").host_port(80).on("a"), pod("p")), {"a"}),
    Case("a free port", cluster(node("a"), pod("v").host_port(80).on("a"), pod("p").host_port(81)), {"a"}),
    Case(
        "port in use on one node and free on another",
        cluster(node("a"), node("b"), pod("v").host_port(80).on("a"), pod("p").host_port(80)),
        {"b"},
    ),
    Case(
        "another protocol",
        cluster(node("a"), pod("v").host_port(80).on("a"), pod("p").host_port(80, protocol="UDP")),
        {"a"},
    ),
    Case(
        "another address",
        cluster(
            node("a"), pod("v").host_port(80, ip="10.0.0.1").on("a"), pod("p").host_port(80, ip="10.0.0.2")
        ),
        {"a"},
    ),
    Case(
        "specific address conflicts with the wildcard",
        cluster(node("a"), pod("v").host_port(80, ip="10.0.0.1").on("a"), pod("p").host_port(80)),
        set(),
    ),
    Case(
        "a terminating pod holds its port",
        cluster(node("a"), pod("v").host_port(80).on("a").terminating(), pod("p").host_port(80)),
        set(),
    ),
    Case(
        "two new pods of one class",
        cluster(node("a"), node("b"), pod("p").host_port(80), pod("q").host_port(80)),
        {"ab", "ba"},
        TWO_PODS,
    ),
    Case(
        "two new pods with different requests",
        cluster(
            node("a"), node("b"), pod("p").host_port(80), pod("q").host_port(80).host_port(81).req(cpu="1")
        ),
        {"ab", "ba"},
        TWO_PODS,
    ),
]


@both_engines
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_filter_and_model_allow_same_nodes(engine, case):
    assert engine(case) == case.allowed
