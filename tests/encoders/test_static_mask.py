"""Filters that do not depend on placed pods reach the model as a mask from the framework's plugins.

The filter and the model share that mask, so these cases only check that the model receives it.
"""

import pytest
from support.builders.core import cluster, node, pod
from support.oracle.feasibility import Case, both_engines

CASES = [
    Case(
        "an unconstrained pod goes everywhere",
        cluster(node("a"), node("b").label(x="y"), pod("p")),
        {"a", "b"},
    ),
    Case("a node selector", cluster(node("a", zone="z1"), node("b"), pod("p").select(zone="z1")), {"a"}),
    Case(
        "required node affinity, terms are alternatives",
        cluster(
            [node(n, zone=f"z-{n}") for n in "abc"],
            pod("p").nodes("zone", "In", "z-a").nodes("zone", "NotIn", "z-a", "z-b"),
        ),
        {"a", "c"},
    ),
    Case("a label that no node has", cluster(node("a"), pod("p").select(disk="ssd")), set()),
    Case(
        "NoSchedule rejects a node, and PreferNoSchedule does not",
        cluster(
            node("a").taint("k", "v"),
            node("b").taint("k", "v", effect="PreferNoSchedule"),
            node("c"),
            pod("p"),
        ),
        {"b", "c"},
    ),
    Case("a tolerated taint", cluster(node("a").taint("k", "v"), pod("p").tolerate("k", "v")), {"a"}),
    Case("a cordoned node", cluster(node("a").cordoned(), node("b"), pod("p")), {"b"}),
]


@both_engines
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_filter_and_model_allow_same_nodes(engine, case):
    assert engine(case) == case.allowed
