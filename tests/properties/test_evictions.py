"""Victims, their preemptors and the order of steps.

Each row is a round with its exact optimum, explained by a comment. Tiers that a row omits are 0.
"""

import pytest
from support.assertions.expected_optima import Row, both_engines, evicted, high, low, scheduled, web
from support.builders.core import cluster, node, pod

ROWS = [
    Row(
        "a pod binds while a victim is terminating",
        cluster(
            node("a", zone="z1", cpu="3"),
            node("b", zone="z2", cpu="1"),
            pod("v").label(app="db", group="g").req(cpu="2").priority(0).on("a"),
            pod("x")
            .label(app="api", group="g")
            .req(cpu="1")
            .priority(0)
            .affinity("zone", {"app": "db"})
            .spread("zone", select={"group": "g"}),
            pod("p").req(cpu="2").priority(100),
        ),
        # x binds while v is terminating: affinity still counts v, but spread no longer does
        {scheduled(100): 1, scheduled(0): 1, evicted(100, 0): 1},
    ),
    Row(
        "a pod that needs the victim in the spread minimum binds before the mark",
        cluster(
            node("a", zone="z1", cpu="2"),
            node("b", zone="z2", cpu="2"),
            pod("v").label(app="web").req(cpu="2").priority(0).on("b"),
            pod("w").label(app="web").req(cpu="1").priority(100).on("a"),
            web.named("x").req(cpu="1").priority(100).spread("zone", max_skew=1),
            pod("p").req(cpu="2").priority(100),
        ),
        # x goes to z1 while v is the one web pod of z2 (2 - 1 = 1); once v is marked it would be 2 - 0
        {scheduled(100): 2, evicted(100, 0): 1},
    ),
    Row(
        "a pod with affinity to the victim needs another pod as preemptor",
        cluster(
            node("a", cpu="1"),
            node("b", cpu="1"),
            pod("v").label(app="db", group="g").priority(0).on("a"),
            pod("x")
            .label(app="api", group="g")
            .priority(10)
            .affinity("hostname", {"app": "db"})
            .spread("hostname", select={"group": "g"}),
            pod("q").req(cpu="1").priority(10),
        ),
        # x binds while v is terminating; q must be v's preemptor on a, though it also fits on b
        {scheduled(10): 2, evicted(10, 0): 1},
    ),
    Row(
        "no pod that was bound in the round is evicted in it",
        cluster(
            node("a", cpu="1", pods="1"),
            low.named("p").priority(10),
            high.named("q").never(),
        ),
        # q takes the only pod slot, and p stays pending
        {scheduled(100): 1},
    ),
    Row(
        "a victim must have a preemptor on its own node",
        cluster(
            node("a", zone="z1", cpu="1"),
            node("b", zone="z2", cpu="1"),
            pod("v").label(app="web").req(cpu="1").priority(0).on("a"),
            high.label(app="web").anti("zone").select(zone="z2").req(cpu="1"),
            pod("w").priority(100).req(cpu="1").on("b"),
        ),
        # w cannot be evicted, so b stays full; the pod cannot use a, so it cannot preempt v
        {},
    ),
    Row(
        "anti-affinity across nodes frees a zone only through a preemptor on the victim's node",
        cluster(
            node("a", zone="z1", cpu="1"),
            node("b", zone="z1", cpu="1"),
            pod("v").label(app="web").req(cpu="1").priority(0).on("a"),
            high.named("p").label(app="web").anti("zone").nodes("hostname", "In", "b"),
            high.named("q").nodes("hostname", "In", "a"),
        ),
        # q takes v's place on a; that also lets p into the zone
        {scheduled(100): 2, evicted(100, 0): 1},
    ),
    Row(
        "a terminating pod's capacity is used at no cost",
        cluster(node("a", cpu="1"), low.named("v").on("a").terminating(), high),
        # v leaves anyway
        {scheduled(100): 1},
    ),
    Row(
        "a preemptor waits for a terminating pod of equal priority",
        cluster(node("a", cpu="1"), low.named("v").priority(100).on("a").terminating(), high),
        # v leaves anyway
        {scheduled(100): 1},
    ),
    Row(
        "a stuck pod of equal priority stays for the round",
        cluster(node("a", cpu="1"), low.named("v").priority(100).on("a").terminating(minutes_ago=6), high),
        # no pod may wait for its capacity
        {},
    ),
    Row(
        "preemptionPolicy Never places a pod only where it fits",
        cluster(node("a", cpu="1"), low.named("v").on("a"), high.never()),
        # with the default policy it would evict v
        {},
    ),
    Row(
        "a pod that never preempts may use the capacity that a preemptor leaves free",
        cluster(
            node("a", cpu="2"),
            low.named("v").req(cpu="2").on("a"),
            high.named("p"),
            high.named("q").priority(50).never(),
        ),
        # p preempts v, and q uses the rest of the node
        {scheduled(100): 1, scheduled(50): 1, evicted(50, 0): 1},
    ),
    Row(
        "the victim belongs to the lowest pending priority above its own",
        cluster(
            node("a", cpu="1"),
            node("b", cpu="1"),
            low.named("v").priority(20).on("a"),
            low.named("w").priority(-10).on("b"),
            high.named("p"),
            high.named("q").priority(10).req(cpu="4"),
        ),
        # w is cheaper than v: its eviction counts in the tier of priority 10, below that of priority 100
        {scheduled(100): 1, evicted(10, -10): 1},
    ),
    Row(
        "a nomination in the input does not reserve the node",
        cluster(
            node("a", cpu="1"), high.named("p").nominated("a"), high.named("q").label(app="web").created(9)
        ),
        # either pod may get the node
        {scheduled(100): 1},
    ),
    Row(
        "an over-committed node accepts a pod without requests",
        cluster(
            node("a", cpu="1"), low.named("v").req(cpu="2").on("a"), pod("p").priority(0), low.named("q")
        ),
        # the filter compares only what the pod requests
        {scheduled(0): 1},
    ),
    Row(
        "gated pods and pods of another scheduler are not scheduled",
        cluster(
            node("a", cpu="1"), low, high.named("g").gated(), high.named("f").scheduler("other-scheduler")
        ),
        # only low is in the queue
        {scheduled(0): 1},
    ),
]


@both_engines
@pytest.mark.parametrize("row", ROWS, ids=Row.title)
def test_eviction_round_has_expected_optimum(row, engine):
    """Both the exhaustive search and the solver reach the row's values."""
    assert engine(row.snapshot) == row.tiers
