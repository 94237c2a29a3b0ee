"""The model's minimum `fallback` cost of a placement equals the cost by definition."""

from itertools import count, product

import pytest
from support.builders.core import cluster, node, pod
from support.oracle.feasibility import admits
from support.oracle.valuation import fallback_excess

from kubestow.framework.build import build_cluster

CRITERIA = ["PreemptionFailed"]

FALLEN_BACK_POD = pod("p").label(app="web").spread("zone", fallback=CRITERIA).unschedulable()
THREE_ZONES = [node(name, zone=f"z-{name}") for name in "abc"]

ROUNDS = {
    "three zones, three pods": cluster(THREE_ZONES, FALLEN_BACK_POD.times(3)),
    "with running pods": cluster(
        THREE_ZONES, pod("v").label(app="web").on("a").times(2), FALLEN_BACK_POD.times(2)
    ),
    "with a matching pod that has no constraint": cluster(
        THREE_ZONES, FALLEN_BACK_POD.times(2), pod("q").label(app="web")
    ),
    "with a second maxSkew": cluster(
        THREE_ZONES,
        FALLEN_BACK_POD,
        pod("q").label(app="web").spread("zone", max_skew=2, fallback=CRITERIA).unschedulable().times(2),
    ),
    "with a matching pod whose constraint is still hard": cluster(
        THREE_ZONES,
        FALLEN_BACK_POD.times(2),
        pod("q").label(app="web").spread("zone", select={"app": "web"}, max_skew=2).times(2),
    ),
    "fewer domains than minDomains": cluster(
        THREE_ZONES,
        pod("p").label(app="web").spread("zone", min_domains=4, fallback=CRITERIA).unschedulable().times(3),
    ),
    "a selector that does not match the pod": cluster(
        THREE_ZONES,
        pod("v").label(app="web").on("a").times(3),
        pod("p")
        .label(app="api")
        .spread("zone", select={"app": "web"}, fallback=CRITERIA)
        .unschedulable()
        .times(2),
    ),
    "a node without the key": cluster(
        node("a", zone="z1"), node("b"), node("c", zone="z2"), FALLEN_BACK_POD.times(3)
    ),
    "a node that does not count": cluster(
        node("a", zone="z1"),
        node("b", zone="z2").without("hostname"),
        node("c", zone="z2"),
        FALLEN_BACK_POD.spread("hostname", max_skew=3, fallback=CRITERIA).times(3),
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("snapshot", ROUNDS.values(), ids=ROUNDS)
def test_minimum_fallback_cost_matches_definition(snapshot):
    cluster = build_cluster(snapshot)
    assert cluster.pending
    placements = [
        dict(zip(cluster.pending, nodes, strict=True))
        for nodes in product(range(cluster.n_nodes), repeat=len(cluster.pending))
    ]
    feasible = [placed for placed in placements if admits(cluster, placed)]
    assert feasible
    for placed in feasible:
        min_cost = next(k for k in count() if admits(cluster, placed, (), {"fallback": k}))
        assert min_cost == fallback_excess(cluster, placed, ())
