"""Soft constraints of pod groups: the tiers `desiredCount` and `preferredTopology`.

For every placement of the pending pods, three values must agree: the framework's on the end state, the
oracle's, and the minimum that the model admits.
"""

from itertools import count, product

import pytest
from support.builders.core import cluster, group, node, pod
from support.oracle.feasibility import admits
from support.oracle.group_valuation import desired_shortfall, is_broken, preferred_excess

from kubestow.framework.build import build_cluster
from kubestow.framework.state.state import State
from kubestow.models import tiers
from kubestow.outcomes.measures.group_preferences import (
    desired_count_shortfall,
    preferred_topology_excess,
)

RACKS = [
    node(n, cpu=cpu).label(rack=r) for n, cpu, r in (("a", "4", "r1"), ("b", "1", "r2"), ("c", "2", "r2"))
]
member = pod("m").req(cpu="1").priority(10).member("g")
PREFER_RACK = {"schedulingConstraints": {"topology": [{"key": "rack", "mode": "Preferred"}]}}

ROUNDS = {
    "desiredCount: exceeds capacity": cluster(RACKS, group("g", "rack", desired=5), member.times(2)),
    "desiredCount: larger members": cluster(
        RACKS, group("g", "rack", desired=4), member.req(cpu="2").times(2)
    ),
    "desiredCount: with running members": cluster(
        RACKS, group("g", "rack", desired=4), member.named("old").on("c"), member
    ),
    "desiredCount: with other pending and running pods": cluster(
        RACKS,
        group("g", "rack", desired=4),
        pod("other").req(cpu="2").on("a"),
        member,
        pod("p").req(cpu="1"),
    ),
    "desiredCount: slots run out before cpu": cluster(
        node("a", cpu="9", pods="2").label(rack="r1"),
        node("b", cpu="9", pods="4").label(rack="r2"),
        group("g", "rack", desired=4),
        member,
        pod("p"),
    ),
    "desiredCount: ineligible nodes add no capacity": cluster(
        node("a", cpu="9").label(rack="r1").taint("off"),
        node("b", cpu="2").label(rack="r1"),
        node("c", cpu="3").label(rack="r2"),
        group("g", "rack", desired=4),
        member,
    ),
    "desiredCount: ignored without a key": cluster(RACKS, group("g", desired=9), member),
    "desiredCount: not set for a gang": cluster(RACKS, group("g", "rack", gang=1), member),
    "desiredCount: members without requests take slots": cluster(
        node("a", pods="1").label(rack="r1"),
        node("b", pods="3").label(rack="r2"),
        group("g", "rack", desired=4),
        pod("m").member("g"),
    ),
    "desiredCount: freed capacity counts": cluster(
        node("a", cpu="2").label(rack="r1"),
        node("b", cpu="1").label(rack="r2"),
        group("g", "rack", desired=3),
        member,
        pod("v").req(cpu="1").priority(0).on("a"),
    ),
    "preferred: two racks": cluster(RACKS, group("g", **PREFER_RACK), member.times(3)),
    "preferred: with a running member": cluster(
        RACKS, group("g", **PREFER_RACK), member.named("old").on("a"), member.times(2)
    ),
    "preferred: nodes without the label are one domain": cluster(
        RACKS[:1], node("x"), node("y"), group("g", **PREFER_RACK), member.times(2)
    ),
    "preferred: two groups, two keys": cluster(
        [node("a").label(rack="r1", row="w1"), node("b").label(rack="r2", row="w1")],
        group("g", **PREFER_RACK),
        group(
            "h",
            gang=2,
            schedulingConstraints={
                "topology": [{"key": "rack", "mode": "Preferred"}, {"key": "row", "mode": "Preferred"}]
            },
        ),
        member,
        pod("n").member("h").times(2),
    ),
    "preferred: group without new members may be split": cluster(
        RACKS, group("g", **PREFER_RACK), [member.named(f"old-{n}").on(n) for n in "ac"], member
    ),
}


def end_states(cluster):
    """Yield each valid placement of some or all pending pods, with its end state."""
    nodes = range(cluster.n_nodes + 1)
    for chosen in product(nodes, repeat=len(cluster.pending)):
        placed = {i: n for i, n in zip(cluster.pending, chosen, strict=True) if n < cluster.n_nodes}
        if is_broken(cluster, placed, ()) or not admits(cluster, placed):
            continue
        state = State.initial(cluster)
        for i, n in placed.items():
            state.place(i, n)
        yield placed, state


@pytest.mark.slow
@pytest.mark.parametrize("name", ROUNDS)
def test_preference_cost_agrees_in_framework_model_and_oracle(name):
    cluster = build_cluster(ROUNDS[name])
    tier, framework_cost, oracle_cost = (
        (tiers.DESIRED_COUNT, desired_count_shortfall, desired_shortfall)
        if name.startswith("desiredCount")
        else (tiers.PREFERRED_TOPOLOGY, preferred_topology_excess, preferred_excess)
    )
    costs = []
    for placed, end_state in end_states(cluster):
        cost = framework_cost(cluster, end_state, placed)
        assert cost == oracle_cost(cluster, placed, ())
        assert cost == next(k for k in count() if admits(cluster, placed, (), {tier: k})), placed
        costs.append(cost)
    assert costs


@pytest.mark.slow
def test_sample_rounds_have_varying_costs():
    """Guards the comparison above against rounds in which every cost is equal."""
    for name in ("desiredCount: exceeds capacity", "preferred: two racks"):
        cluster = build_cluster(ROUNDS[name])
        framework_cost = (
            desired_count_shortfall if name.startswith("desiredCount") else preferred_topology_excess
        )
        assert (
            len({framework_cost(cluster, end_state, placed) for placed, end_state in end_states(cluster)}) > 1
        )


# name -> (nodes, placements, shortfall)
SHORTFALLS = {
    "no member is placed": (RACKS, {}, 0),
    "r1 fits four": (RACKS, {"m-0": "a"}, 1),
    "r2 fits three": (RACKS, {"m-0": "b"}, 2),
    "placed members are not counted twice": (RACKS, {"m-0": "a", "m-1": "a"}, 1),
}


@pytest.mark.parametrize("name", SHORTFALLS)
def test_desired_count_shortfall_matches_worked_examples(name):
    nodes, placed, shortfall = SHORTFALLS[name]
    cluster_ = build_cluster(cluster(nodes, group("g", "rack", desired=5), member.times(2)))
    end_state = State.initial(cluster_)
    node_of = {cluster_.pod_index[f"default/{p}"]: cluster_.node_index[n] for p, n in placed.items()}
    for i, n in node_of.items():
        end_state.place(i, n)
    assert desired_count_shortfall(cluster_, end_state, node_of) == shortfall


@pytest.mark.parametrize(
    "nodes, excess",
    [("", 0), ("a", 0), ("bc", 0), ("ab", 1), ("abc", 1)],
    ids=["none", "one", "r2", "two", "three"],
)
def test_preferred_topology_counts_domains_beyond_first(nodes, excess):
    cluster_ = build_cluster(cluster(RACKS, group("g", **PREFER_RACK), member.times(3)))
    end_state = State.initial(cluster_)
    node_of = {i: cluster_.node_index[n] for i, n in zip(cluster_.pending, nodes, strict=False)}
    for i, n in node_of.items():
        end_state.place(i, n)
    assert preferred_topology_excess(cluster_, end_state, node_of) == excess
