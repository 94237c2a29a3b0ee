"""The InterPodAffinity filter and the model allow the same placements.

Cases in which the order of steps or an eviction matters are in tests/properties.
"""

import pytest
from support.builders.core import cluster, namespace, node, pod
from support.oracle.feasibility import Case, both_engines

web = pod("p").label(app="web")
other = pod("q").label(app="web")
TWO_PODS = ("p", "q")

CASES = [
    Case("no terms", cluster(node("a", zone="z1"), web), {"a"}),
    Case(
        "only nodes with a matching pod",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2"),
            pod("v").label(app="db").on("a"),
            web.affinity("zone", {"app": "db"}),
        ),
        {"a"},
    ),
    Case(
        "the whole domain of a match",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z1"),
            pod("v").label(app="db").on("a"),
            web.affinity("zone", {"app": "db"}),
        ),
        {"a", "b"},
    ),
    Case("no pod matches", cluster(node("a", zone="z1"), web.affinity("zone", {"app": "db"})), set()),
    Case(
        "first self-matching pod",
        cluster(node("a", zone="z1"), node("b", zone="z2"), web.affinity("zone")),
        {"a", "b"},
    ),
    Case(
        "first self-matching pod still needs the key",
        cluster(node("a"), node("b", zone="z2"), web.affinity("zone")),
        {"b"},
    ),
    Case(
        "self-matching pod with a running match",
        cluster(node("a", zone="z1"), node("b", zone="z2"), other.named("v").on("a"), web.affinity("zone")),
        {"a"},
    ),
    Case(
        "match on a node without the key satisfies no term",
        cluster(node("a"), node("b", zone="z2"), other.named("v").on("a"), web.affinity("zone")),
        # a pod on a node without the key is in no domain, so p counts as the first matching pod
        {"b"},
    ),
    Case(
        "terminating match satisfies affinity",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2"),
            pod("v").label(app="db").on("b").terminating(),
            web.affinity("zone", {"app": "db"}),
        ),
        {"b"},
    ),
    Case(
        "two terms need one pod that satisfies both",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2"),
            pod("v").label(app="db").on("a"),
            pod("w").label(tier="front").on("a"),
            pod("u").label(app="db", tier="front").on("b"),
            web.affinity("zone", {"app": "db"}).affinity("hostname", {"tier": "front"}),
        ),
        {"b"},
    ),
    Case(
        "a term without namespaces ignores a match in another namespace",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2"),
            pod("v", namespace="other").label(app="db").on("a"),
            web.affinity("zone", {"app": "db"}),
            other.affinity("zone", {"app": "db"}, namespaces=["other"]),
        ),
        set(),
        TWO_PODS,
    ),
    Case(
        "a namespace selector",
        cluster(
            namespace("other", team="blue"),
            node("a", zone="z1"),
            node("b", zone="z2"),
            pod("v", namespace="other").label(app="db").on("a"),
            web.affinity("zone", {"app": "db"}, namespace_selector={"team": "blue"}),
        ),
        {"a"},
    ),
    Case(
        "anti-affinity to a running pod",
        cluster(node("a", zone="z1"), node("b", zone="z2"), other.named("v").on("a"), web.anti("zone")),
        {"b"},
    ),
    Case(
        "anti-affinity on a node without the key",
        cluster(
            node("a"),
            node("b", zone="z2"),
            other.named("v").on("a"),
            other.named("w").on("b"),
            web.anti("zone"),
        ),
        {"a"},
    ),
    Case(
        "running pod has anti-affinity",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z1"),
            node("c", zone="z2"),
            pod("v").anti("zone", {"app": "web"}).on("a"),
            web,
        ),
        {"c"},
    ),
    Case(
        "two pods of a class with mutual anti-affinity",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z1"),
            node("c", zone="z2"),
            web.anti("zone"),
            other.anti("zone"),
        ),
        {"ac", "bc", "ca", "cb"},
        TWO_PODS,
    ),
    Case(
        "one-sided anti-affinity fails in both orders",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2"),
            web.anti("zone", {"app": "db"}),
            pod("q").label(app="db"),
        ),
        {"ab", "ba"},
        TWO_PODS,
    ),
    Case(
        "one new pod satisfies the other's affinity",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2"),
            web.affinity("zone", {"app": "db"}),
            pod("q").label(app="db"),
        ),
        {"aa", "bb"},
        TWO_PODS,
    ),
    Case(
        "a group stays together",
        cluster(node("a", zone="z1"), node("b", zone="z2"), web.affinity("zone"), other.affinity("zone")),
        {"aa", "bb"},
        TWO_PODS,
    ),
    Case(
        "a group of two classes stays together",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2"),
            web.affinity("zone"),
            other.affinity("zone").req(cpu="1"),
        ),
        {"aa", "bb"},
        TWO_PODS,
    ),
    Case(
        "namespace selector matching empty labels selects all namespaces",
        cluster(
            namespace("other", team="blue"),
            node("a", zone="z1"),
            node("b", zone="z2"),
            pod("v", namespace="other").label(app="db").on("a"),
            web.anti(
                "zone",
                {"app": "db"},
                namespace_selector={"matchExpressions": [{"key": "team", "operator": "DoesNotExist"}]},
            ),
        ),
        # upstream also matches the namespace selector against an empty label set
        {"b"},
    ),
]


@both_engines
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_filter_and_model_allow_same_nodes(engine, case):
    assert engine(case) == case.allowed
