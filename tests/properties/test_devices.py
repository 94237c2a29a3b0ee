"""Optimal plans of hand-written rounds with devices, and with devices and pod groups."""

import pytest
from support.assertions.plans import check_optimal
from support.builders.core import cluster, group, node, pod
from support.builders.devices import (
    alternative,
    claim,
    device_class,
    first_of,
    gpu,
    model,
    pod_with_claims,
    request,
    slice_,
    slice_on,
    zone,
)

GPU = device_class("gpu")
HIGH = 10
# p is older, so it is first in the queue, and greedy gives it the first choice of devices.
p, q = pod_with_claims("p", "x").created(minutes=9), pod_with_claims("q", "y").created(minutes=1)
CARD = {"card": {"memory": "4"}}
FULL = gpu("full", takes={"card": {"memory": "4"}}, size="full")
HALVES = [gpu(f"half-{k}", takes={"card": {"memory": "2"}}, size="half") for k in range(2)]


def has_size(size):
    return f'device.attributes["gpu.example.com"].size == "{size}"'


# name -> (objects, (pods placed, evictions, other tiers that are not 0))
ROUNDS = {
    "the more selective claim gets the first device": (
        [
            node("a"),
            GPU,
            slice_on("a", gpu("g0", model="a"), gpu("g1", model="b")),
            claim("x"),
            claim("y", request("r", model("a"))),
            p,
            q,
        ],
        (2, 0, {}),
    ),
    "two matching devices go to the claim with matchAttribute": (
        [
            node("a"),
            GPU,
            slice_on("a", gpu("g0", link=0), gpu("g1", link=0), gpu("g2", link=1)),
            claim("x"),
            claim("y", request("r", count=2), match="link"),
            p,
            q,
        ],
        (2, 0, {}),
    ),
    "one claim takes its second alternative so that another is allocated": (
        [
            node("a"),
            GPU,
            slice_on("a", gpu("g0", model="a"), gpu("g1", model="b")),
            claim("x", first_of("r", alternative("a", model("a")), alternative("b", model("b")))),
            claim("y", request("r", model("a"))),
            p,
            q,
        ],
        (2, 0, {"firstAvailable": 1}),
    ),
    "the first alternative is used if available": (
        [
            node("a"),
            node("b"),
            GPU,
            slice_on("a", gpu("g0", model="b")),
            slice_on("b", gpu("g0", model="a")),
            claim("x", first_of("r", alternative("a", model("a")), alternative("b", model("b")))),
            p,
        ],
        (1, 0, {}),
    ),
    "all devices of a node are left free for the claim that wants all": (
        [
            node("a"),
            node("b"),
            GPU,
            slice_on("a", gpu("g0"), gpu("g1", model="m")),
            slice_on("b", gpu("g0")),
            claim("x"),
            claim("y", request("r", 'device.attributes["gpu.example.com"].?model.hasValue()', mode="All")),
            p,
            q.select(hostname="a"),
        ],
        (2, 0, {}),
    ),
    "mode All with a violated constraint is an error, so no alternative is tried": (
        [
            node("a"),
            GPU,
            slice_on("a", gpu("g0", link=0), gpu("g1", link=1)),
            claim("x", first_of("r", alternative("all", mode="All"), alternative("one")), match="link"),
            p,
        ],
        (0, 0, {}),
    ),
    "the second alternative is reached if another claim holds a device": (
        [
            node("a"),
            GPU,
            slice_on("a", gpu("g0", link=0), gpu("g1", link=1)),
            claim("x", first_of("r", alternative("all", mode="All"), alternative("one")), match="link"),
            p,
            claim("y"),
            q,
        ],
        (2, 0, {"firstAvailable": 1}),
    ),
    "two halves of a card are preferred to the full card": (
        [
            node("a"),
            GPU,
            slice_on("a", FULL, *HALVES, counters=CARD),
            claim("x", request("r", has_size("full"))),
            p,
            claim("y", request("r", has_size("half"))),
            q,
            claim("z", request("r", has_size("half"))),
            pod_with_claims("s", "z"),
        ],
        (2, 0, {}),
    ),
    # `of` is the number of slices that the pool announces.
    "counters in a separate slice are shared in the same way": (
        [
            node("a"),
            GPU,
            slice_on("a", FULL, *HALVES, of=2),
            slice_("counters", pool="a", of=2, counters=CARD, nodeName="a"),
            claim("x", request("r", has_size("full"))),
            p,
            claim("y", request("r", has_size("half"))),
            q,
            claim("z", request("r", has_size("half"))),
            pod_with_claims("s", "z"),
        ],
        (2, 0, {}),
    ),
    "shares of a device fit as long as its capacity lasts": (
        [node("a"), GPU, slice_on("a", gpu("g0", shared=True, capacity={"memory": "4"}))]
        + [claim(c, request("r", capacity={"memory": "2"})) for c in "xyz"]
        + [p, q, pod_with_claims("s", "z")],
        (2, 0, {}),
    ),
    "a claim of two pods is allocated where both fit": (
        [
            node("a", cpu="1", zone="z1"),
            node("b", cpu="4", zone="z1"),
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0")),
            claim("x"),
            p.req(cpu="1"),
            pod_with_claims("q", "x").req(cpu="1"),
        ],
        (2, 0, {}),
    ),
    "network-attached devices keep their pods in one zone": (
        [
            node("a", cpu="1", zone="z1"),
            node("b", cpu="1", zone="z1"),
            node("c", cpu="9", zone="z2"),
            GPU,
            slice_("net", gpu("n0"), nodeSelector=zone("z1")),
            claim("x"),
            p.req(cpu="1"),
            pod_with_claims("q", "x").req(cpu="1"),
            pod_with_claims("s", "x").req(cpu="1"),
        ],
        (2, 0, {}),
    ),
    "a device is freed by an eviction": (
        [
            node("a"),
            GPU,
            slice_on("a", gpu("g0")),
            claim("held", has=[("r", "a", "g0")], at="a", users=["v"]),
            pod_with_claims("v", "held").priority(0).on("a"),
            claim("x"),
            p.priority(HIGH),
        ],
        (1, 1, {}),
    ),
    "evicting one of two users frees no device": (
        [
            node("a"),
            GPU,
            slice_on("a", gpu("g0")),
            claim("held", has=[("r", "a", "g0")], at="a", users=["v", "w"]),
            pod_with_claims("v", "held").priority(0).on("a"),
            pod_with_claims("w", "held").priority(HIGH).on("a"),
            claim("x"),
            p.priority(HIGH),
        ],
        (0, 0, {}),
    ),
    "an unused claim is deallocated at no cost": (
        [
            node("a"),
            GPU,
            slice_on("a", gpu("g0")),
            claim("idle", has=[("r", "a", "g0")], at="a"),
            claim("x"),
            p,
        ],
        (1, 0, {}),
    ),
    "a pending pod's claim is reallocated on another node": (
        [
            node("a", cpu="1"),
            node("b"),
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0")),
            claim("x", has=[("r", "a", "g0")], at="a", users=["p"]),
            p.req(cpu="2"),
        ],
        (1, 0, {}),
    ),
    "adminAccess ignores other claims' allocations": (
        [node("a"), GPU, slice_on("a", gpu("g0")), claim("x"), claim("y", request("r", admin=True)), p, q],
        (2, 0, {}),
    ),
    "a tainted device goes to the claim that tolerates it": (
        [
            node("a"),
            GPU,
            slice_on("a", gpu("g0", taints=[("worn", "NoSchedule")]), gpu("g1")),
            claim("x", request("r", tolerate=["worn"])),
            claim("y"),
            p,
            q,
        ],
        (2, 0, {}),
    ),
    "devices serve an extended resource that no node offers": (
        [
            node("a"),
            device_class("gpu", serves="example.com/gpu"),
            slice_on("a", gpu("g0"), gpu("g1")),
            pod("p").req({"example.com/gpu": "1"}).times(3),
        ],
        (2, 0, {}),
    ),
    "a gang's members share the claim of their group": (
        [node("a", cpu="1", zone="z1"), node("b", cpu="1", zone="z1"), node("c", cpu="1", zone="z2"), GPU]
        + [slice_("net", gpu("n0"), nodeSelector=zone("z1")), slice_on("c", gpu("g0")), claim("x")]
        + [group("g", gang=2, resourceClaims=[{"name": "e0", "resourceClaimName": "x"}])]
        + [pod_with_claims(name, "x").req(cpu="1").member("g") for name in ("p", "q")],
        (2, 0, {}),
    ),
    "a gang that cannot have all its devices takes none": (
        [node("a"), GPU, slice_on("a", gpu("g0"), gpu("g1")), group("g", gang=3)]
        + [claim(c) for c in "xyzw"]
        + [pod_with_claims(f"m{k}", c).member("g") for k, c in enumerate("xyz")]
        + [pod_with_claims("other", "w")],
        (1, 0, {}),
    ),
}


@pytest.mark.parametrize("name", ROUNDS)
def test_device_round_has_expected_optimum(name):
    objects, (placed, evicted, others) = ROUNDS[name]
    plan, _ = check_optimal(cluster(objects, name=name))
    assert len(plan.placed()) == placed
    assert len(plan.evictions) == evicted
    # The tiers of one priority, such as `scheduled[priority=0]`, have brackets; the counts above cover them.
    other_tiers = {t.name: t.value for t in plan.tiers if t.value and "[" not in t.name}
    assert other_tiers == others
