"""Parsed constraints, terms and PodDisruptionBudgets that plugins and encoders share."""

import pytest
from support.builders.core import budget, key, namespace, node, pod
from support.runners.filters import PodProbe, profile

from kubestow.framework.rules.affinity import (
    existing_term_matches,
    incoming_term_matches,
    required_affinity,
    required_anti_affinity,
)
from kubestow.framework.rules.budgets import budgets
from kubestow.framework.rules.spread import (
    constraints_of,
    eligible_nodes,
    fallen_back_constraints,
    group_key,
    hard_constraints,
    spread_matches,
)

WEB = {"app": "web"}
P = pod("p").label(WEB)
NODES = [
    node("a", zone="z1"),
    node("b", zone="z2").without("hostname"),
    node("c"),
    node("d", zone="z1").taint("x"),
]


def eligible(p, index):
    probe = PodProbe(*NODES, p)
    return eligible_nodes(probe.cluster, probe.pod, constraints_of(probe.cluster, probe.pod)[index]).tolist()


@pytest.mark.parametrize(
    "p, index, expected",
    [
        pytest.param(P.spread("zone"), 0, [True, True, False, True], id="nodes with the key"),
        pytest.param(
            P.spread("zone").spread("hostname"),
            0,
            [True, False, False, True],
            id="nodes with the keys of all hard constraints",
        ),
        pytest.param(
            P.spread("zone", node_taints="Honor"),
            0,
            [True, True, False, False],
            id="nodes allowed by the inclusion policies",
        ),
        pytest.param(
            P.spread("zone").spread("hostname", fallback=("PreemptionFailed",)).unschedulable(),
            0,
            [True, True, False, True],
            id="key of a fallen-back constraint is not required by others",
        ),
        pytest.param(
            P.spread("zone").spread("hostname", fallback=("PreemptionFailed",)).unschedulable(),
            1,
            [True, False, False, True],
            id="fallen-back constraint requires all original keys",
        ),
    ],
)
def test_eligible_nodes_follow_keys_and_policies(p, index, expected):
    assert eligible(p, index) == expected


@pytest.mark.parametrize(
    "one, other, same",
    [
        pytest.param(P.spread("zone"), P.named("q").spread("zone"), True, id="equal constraints"),
        pytest.param(
            P.spread("zone"),
            pod("q").label(app="db").spread("zone", select=WEB),
            True,
            id="whether the pod matches itself does not matter",
        ),
        pytest.param(P.spread("zone"), P.named("q").spread("zone", max_skew=2), False, id="another maxSkew"),
        pytest.param(
            P.spread("zone"), P.named("q").spread("zone", min_domains=2), False, id="another minDomains"
        ),
        pytest.param(P.spread("zone"), P.named("q").spread("hostname"), False, id="another key"),
        pytest.param(
            P.spread("zone"), P.named("q").spread("zone", select={"app": "db"}), False, id="another selector"
        ),
        pytest.param(
            P.spread("zone"), P.named("q").spread("zone").spread("hostname"), False, id="other eligible nodes"
        ),
    ],
)
def test_only_equivalent_constraints_share_group_key(one, other, same):
    probe = PodProbe(*NODES, one, other)
    first, second = (
        group_key(probe.cluster, i, hard_constraints(probe.cluster, i)[0]) for i in probe.cluster.pending
    )
    assert (first == second) == same


def test_spread_matches_counts_pods_of_the_namespace_that_the_selector_names():
    probe = PodProbe(
        node("a", zone="z1"),
        P.spread("zone").spread("zone", select={}).spread("zone", select=None),
        pod("w").label(WEB).on("a"),
        pod("x", namespace="other").label(WEB).on("a"),
        pod("y").on("a"),
    )
    matched = [
        [
            probe.cluster.pods[j].pod.name
            for j in probe.cluster.bound
            if spread_matches(probe.cluster, c, probe.pod, j)
        ]
        for c in hard_constraints(probe.cluster, probe.pod)
    ]
    assert matched == [["w"], [], []]


def test_a_profile_without_the_plugin_has_no_constraints():
    disabled = profile(multiPoint={"disabled": [{"name": "PodTopologySpread"}]})
    probe = PodProbe(node("a"), P.spread("zone"), configuration=disabled)
    assert constraints_of(probe.cluster, probe.pod) == ()
    only_scores = profile(filter={"disabled": [{"name": "PodTopologySpread"}]})
    probe = PodProbe(node("a"), P.spread("zone"), configuration=only_scores)
    assert hard_constraints(probe.cluster, probe.pod) == ()
    assert fallen_back_constraints(probe.cluster, probe.pod) == ()


def test_namespace_selector_differs_for_incoming_and_existing_pod():
    """The same term is matched against pod w, once as the incoming pod's term and once as an existing pod's.

    The anti-affinity term selects namespaces without the label `team`, which w's namespace has. But
    kube-scheduler also tests an incoming pod's namespace selector against an empty label set, so there it
    accepts every namespace. The affinity term has no namespace selector, and matches both ways.
    """
    unlabelled = {"matchExpressions": [{"key": "team", "operator": "DoesNotExist"}]}
    probe = PodProbe(
        namespace("default", team="t"),
        node("a"),
        P.anti("hostname", namespace_selector=unlabelled).affinity("zone"),
        pod("w").label(WEB).on("a"),
    )
    (anti_term,) = required_anti_affinity(probe.cluster, probe.pod)
    (affinity_term,) = required_affinity(probe.cluster, probe.pod)
    w = probe.cluster.pod_index["default/w"]
    assert incoming_term_matches(probe.cluster, anti_term, w)
    assert not existing_term_matches(probe.cluster, anti_term, w)
    assert incoming_term_matches(probe.cluster, affinity_term, w)
    assert existing_term_matches(probe.cluster, affinity_term, w)
    assert (anti_term.topology_key, affinity_term.topology_key) == (key("hostname"), key("zone"))


def test_budget_with_empty_selector_is_dropped_and_negative_allowance_becomes_zero():
    probe = PodProbe(node("a"), pod("p"), budget("all", {}, allowed=1), budget("web", WEB, allowed=-1))
    assert [(b.key, b.allowed) for b in budgets(probe.cluster)] == [("default/web", 0)]
