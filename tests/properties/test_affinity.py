"""Inter-pod affinity and host ports where the order or an eviction matters.

Each row is a round with its exact optimum, explained by a comment. Tiers that a row omits are 0.
"""

import pytest
from support.assertions.expected_optima import Row, both_engines, evicted, high, low, scheduled, web
from support.builders.core import cluster, node, pod

ROWS = [
    Row(
        "pods with affinity to each other are all placed in the zone of the first",
        cluster(
            node("a", zone="z1", cpu="2"),
            node("b", zone="z2", cpu="1"),
            web.req(cpu="1").affinity("zone").times(3),
        ),
        # the first pod chooses the zone and the others must follow, so b is unusable
        {scheduled(0): 2},
    ),
    Row(
        "a self-matching pod stays pending while a matching pod runs in a full zone",
        cluster(
            node("a", zone="z1", cpu="0"),
            node("b", zone="z2"),
            web.named("r").on("a"),
            web.req(cpu="1").affinity("zone"),
        ),
        # the first-pod rule holds only when no pod of the cluster matches
        {},
    ),
    Row(
        "a self-matching pod may use any zone once the last matching pod is evicted",
        cluster(
            node("a", zone="z1", cpu="1"),
            node("b", zone="z2", cpu="2"),
            low.named("v").label(app="web").on("a"),
            web.named("p").req(cpu="2").priority(10).affinity("zone"),
            pod("q").req(cpu="1").priority(10),
        ),
        # q preempts v on a, then p may start on b
        {scheduled(10): 2, evicted(10, 0): 1},
    ),
    Row(
        "the affinity target binds first, whatever the queue order",
        cluster(
            node("a", zone="z1", cpu="2"),
            high.named("p").affinity("zone", {"app": "db"}),
            pod("db").label(app="db").req(cpu="1").priority(0),
        ),
        # db first
        {scheduled(100): 1, scheduled(0): 1},
    ),
    Row(
        "two pods whose affinity matches only the other both stay pending",
        cluster(
            node("a", zone="z1"),
            pod("p").label(app="x").affinity("zone", {"app": "y"}),
            pod("q").label(app="y").affinity("zone", {"app": "x"}),
        ),
        # both terms would hold in the end state, but neither pod can be bound first
        {},
    ),
    Row(
        "a victim satisfies the affinity of a pod that binds before it leaves",
        cluster(
            node("a", zone="z1", cpu="2"),
            low.named("v").label(app="db").on("a"),
            high.named("x").never().affinity("zone", {"app": "db"}),
            high,
        ),
        # x binds while v still runs, then high preempts v
        {scheduled(100): 2, evicted(100, 0): 1},
    ),
    Row(
        "a running pod's anti-affinity rejects matching pods until it is evicted",
        cluster(
            node("a", zone="z1", cpu="2"),
            low.named("v").anti("zone", {"app": "web"}).on("a"),
            high.label(app="web"),
        ),
        {scheduled(100): 1, evicted(100, 0): 1},
    ),
    Row(
        "one pod's anti-affinity separates two pods, whichever is bound first",
        cluster(
            node("a", zone="z1"),
            pod("p").label(app="x").anti("zone", {"app": "y"}),
            pod("q").label(app="y"),
        ),
        # p's term rejects q if p is bound first, and rejects p if q is
        {scheduled(0): 1},
    ),
    Row(
        "equal host ports conflict only if the protocols match and the addresses overlap",
        cluster(
            node("a"),
            pod("all").host_port(80),
            pod("one").host_port(80, ip="10.0.0.1"),
            pod("two").host_port(80, ip="10.0.0.2"),
            pod("udp").host_port(80, protocol="UDP"),
        ),
        # "all" conflicts with "one" and "two", so those two and "udp" are placed
        {scheduled(0): 3},
    ),
    Row(
        "evicting a pod frees its host port",
        cluster(node("a"), low.named("v").host_port(80).on("a"), high.host_port(80)),
        {scheduled(100): 1, evicted(100, 0): 1},
    ),
]


@both_engines
@pytest.mark.parametrize("row", ROWS, ids=Row.title)
def test_affinity_round_has_expected_optimum(row, engine):
    """Both the exhaustive search and the solver reach the row's values."""
    assert engine(row.snapshot) == row.tiers
