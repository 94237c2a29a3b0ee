"""A spread constraint that fell back is soft, and costs its skew above maxSkew (KEP-3990).

Each row is a round with its exact optimum, explained by a comment. Tiers that a row omits are 0.
"""

from dataclasses import replace

import pytest
from support.assertions.expected_optima import Row, both_engines, low, scheduled, web
from support.assertions.plans import OPTIONS, solve_and_replay
from support.builders.core import cluster, node

ROWS = [
    Row(
        "a constraint that fell back costs its skew above maxSkew",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2", cpu="0"),
            web.req(cpu="1").spread("zone", fallback=["PreemptionFailed"]).unschedulable().times(3),
        ),
        # KEP-3990: 3 - 0 - maxSkew
        {scheduled(0): 3, "fallback": 2},
    ),
    Row(
        "a constraint that fell back is still satisfied if possible",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2"),
            web.req(cpu="1").spread("zone", fallback=["PreemptionFailed"]).unschedulable().times(3),
        ),
        # two pods in one zone, one in the other
        {scheduled(0): 3},
    ),
    Row(
        "the constraint stays hard unless all criteria hold",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2", cpu="0"),
            web.req(cpu="1")
            .spread("zone", fallback=["PreemptionFailed", "NodeProvisioningFailed"])
            .unschedulable()
            .condition("NodeProvisioningInProgress", "True")
            .times(3),
        ),
        {scheduled(0): 1},
    ),
    Row(
        "with the gate off the criteria are ignored",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2", cpu="0"),
            web.req(cpu="1").spread("zone", fallback=["PreemptionFailed"]).unschedulable().times(3),
            gates="PodTopologySpreadFallbackMode=false",
        ),
        {scheduled(0): 1},
    ),
    Row(
        "a new pod whose constraint is still hard counts in the domain",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2", cpu="0"),
            web.named("q").req(cpu="1").spread("zone", select={"app": "web"}, max_skew=2).times(2),
            web.req(cpu="1").spread("zone", fallback=["PreemptionFailed"]).unschedulable(),
        ),
        # all three are in z1: 3 - 0 - 1
        {scheduled(0): 3, "fallback": 2},
    ),
    Row(
        "a new pod without the constraint counts in the domain",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2", cpu="0"),
            web.named("q").req(cpu="1").times(2),
            web.req(cpu="1").spread("zone", fallback=["PreemptionFailed"]).unschedulable(),
        ),
        {scheduled(0): 3, "fallback": 2},
    ),
    Row(
        "new pods without the constraint can balance the domains",
        cluster(
            node("a", zone="z1", cpu="2"),
            node("b", zone="z2", cpu="2"),
            web.named("v").req(cpu="1").on("a"),
            web.named("q").req(cpu="1").times(2),
            web.req(cpu="1").spread("zone", fallback=["PreemptionFailed"]).unschedulable(),
        ),
        # two pods in each zone, in any arrangement
        {scheduled(0): 3},
    ),
    Row(
        "a node without the key costs more than the fullest domain",
        cluster(
            node("a", zone="z1"),
            node("b", zone="z2", cpu="0"),
            node("c").without("zone"),
            web.named("v").on("a"),
            web.req(cpu="1").spread("zone", fallback=["PreemptionFailed"]).unschedulable(),
        ),
        # a costs 2 - 0 - 1; c would cost one more than the worst possible skew
        {scheduled(0): 1, "fallback": 1},
    ),
    Row(
        "a node without the key is used if no other fits",
        cluster(
            node("a", zone="z1", cpu="0"),
            node("c").without("zone"),
            web.named("v").on("a"),
            web.req(cpu="1").spread("zone", fallback=["PreemptionFailed"]).unschedulable(),
        ),
        # the worst possible skew costs 2 - 0 - 1, and the missing key one more
        {scheduled(0): 1, "fallback": 2},
    ),
    Row(
        "an eviction costs more than breaking a constraint that fell back",
        cluster(
            node("a", zone="z1", cpu="3"),
            node("b", zone="z2", cpu="1"),
            low.named("v").on("b"),
            web.req(cpu="1")
            .priority(100)
            .spread("zone", fallback=["PreemptionFailed"])
            .unschedulable()
            .times(3),
        ),
        # evicting v would keep the skew at 1; the tier of evictions is above that of fallbacks
        {scheduled(100): 3, "fallback": 2},
    ),
]


@both_engines
@pytest.mark.parametrize("row", ROWS, ids=Row.title)
def test_fallback_round_has_expected_optimum(row, engine):
    """Both the exhaustive search and the solver reach the row's values."""
    assert engine(row.snapshot) == row.tiers


two_zones = (node("a", zone="z1"), node("b", zone="z2", cpu="0"))
FALLEN_BACK_POD = web.req(cpu="1").spread("zone", fallback=["PreemptionFailed"]).unschedulable()


@pytest.mark.parametrize(
    "snapshot, applied, skew",
    [
        pytest.param(cluster(two_zones, FALLEN_BACK_POD), False, 1, id="within maxSkew: not needed"),
        pytest.param(
            cluster(two_zones, web.named("v").on("a"), FALLEN_BACK_POD), True, 2, id="its step breaks maxSkew"
        ),
        pytest.param(
            cluster(node("c").without("zone"), two_zones[1], FALLEN_BACK_POD),
            True,
            None,
            id="a node without the key",
        ),
        pytest.param(cluster(two_zones[1], FALLEN_BACK_POD), False, None, id="the pod stays pending"),
    ],
)
def test_fallback_is_applied_only_if_needed(snapshot, applied, skew):
    for plan in solve_and_replay(snapshot):
        assert [(f.applied, f.skew, f.max_skew) for f in plan.fallbacks] == [(applied, skew, 1)]


@pytest.mark.parametrize("prefer", ["none", "pack", "spread", "scores"])
def test_fallback_cost_outranks_preferences(prefer):
    """No preference, such as using fewer nodes, justifies a skew above maxSkew."""
    snapshot = cluster(
        node("a", zone="z1"),
        node("b", zone="z2"),
        web.named("q").req(cpu="1").nodes("hostname", "In", "a").times(2),
        FALLEN_BACK_POD.priority(10),
    )
    optimal, _ = solve_and_replay(snapshot, replace(OPTIONS, prefer=prefer))
    assert optimal.placed()["default/web"] == "b"
