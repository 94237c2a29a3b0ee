"""The DynamicResources filter and the model allow the same placements.

The filter's allocator takes the first devices that it finds. When every binding order is tried, it still
reaches each placement that the model allows in these cases.
"""

import pytest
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
    taint_rule,
    zone,
)
from support.oracle.feasibility import Case, admits, both_engines

from kubestow.framework.build import build_cluster

GPU = device_class()
A, B, C = node("a", zone="z1"), node("b", zone="z1"), node("c", zone="z2")
p, q = pod_with_claims("p", "x"), pod_with_claims("q", "y")
X, Y = claim("x"), claim("y")
TWO_PODS = ("p", "q")
CARD = {"card": {"memory": "4"}}
FULL = gpu("full", takes=CARD, model="full")
HALVES = [gpu(f"half-{k}", takes={"card": {"memory": "2"}}, model="half") for k in range(2)]
SHARED = gpu("g0", shared=True, capacity={"memory": "4"})
EXCLUSIVE_HOLDER = [
    claim("held", has=[("r", "a", "g0")], at="a", users=["v"]),
    pod_with_claims("v", "held").on("a"),
]
SHARE_HOLDER = [
    claim("held", has=[("r", "a", "g0", {"shareID": "s"})], at="a", users=["v"]),
    EXCLUSIVE_HOLDER[1],
]


def capacity_claim(amount, name="x"):
    return claim(name, request("r", capacity={"memory": amount}))


CASES = [
    # -- matching requests --
    Case("a device of the node", cluster(A, B, GPU, slice_on("b", gpu("g0")), X, p), {"b"}),
    Case(
        "request needs its full count",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0"), gpu("g1")),
            claim("x", request("r", count=2)),
            p,
        ),
        {"b"},
    ),
    Case(
        "class selector limits devices",
        cluster(
            A,
            B,
            device_class("gpu", model("m")),
            slice_on("a", gpu("g0", model="n")),
            slice_on("b", gpu("g0", model="m")),
            X,
            p,
        ),
        {"b"},
    ),
    Case(
        "request selector limits devices",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0", model="n")),
            slice_on("b", gpu("g0", model="m")),
            claim("x", request("r", model("m"))),
            p,
        ),
        {"b"},
    ),
    Case(
        "failing selector excludes the node",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0", model="m")),
            claim("x", request("r", model("m"))),
            p,
        ),
        {"b"},
    ),
    Case(
        "two requests need two devices",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0"), gpu("g1")),
            claim("x", request("r"), request("s")),
            p,
        ),
        {"b"},
    ),
    Case(
        "two claims of a pod need two devices",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0"), gpu("g1")),
            X,
            Y,
            pod_with_claims("p", "x", "y"),
        ),
        {"b"},
    ),
    Case(
        "later request is more selective",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", model="m"), gpu("g1", model="n")),
            claim("x", request("r"), request("s", model("m"))),
            p,
        ),
        {"a"},
    ),
    Case("a class that does not exist", cluster(A, slice_on("a", gpu("g0")), X, p), set()),
    Case("a claim that does not exist", cluster(A, GPU, slice_on("a", gpu("g0")), p), set()),
    Case(
        "a claim that is being deleted",
        cluster(A, GPU, slice_on("a", gpu("g0")), claim("x", deletionTimestamp="2026-03-01T12:00:00Z"), p),
        set(),
    ),
    Case(
        "device of an older generation is ignored",
        cluster(A, GPU, slice_on("a", gpu("g0"), name="old", generation=0), slice_on("a", name="new"), X, p),
        set(),
    ),
    # -- each device once --
    Case(
        "two pods and one device", cluster(A, B, GPU, slice_on("a", gpu("g0")), X, Y, p, q), set(), TWO_PODS
    ),
    Case(
        "two pods and a device each",
        cluster(A, B, GPU, slice_on("a", gpu("g0")), slice_on("b", gpu("g0")), X, Y, p, q),
        {"ab", "ba"},
        TWO_PODS,
    ),
    Case(
        "two of one class on one node",
        cluster(A, GPU, slice_on("a", gpu("g0"), gpu("g1")), X, Y, p, q),
        {"aa"},
        TWO_PODS,
    ),
    Case(
        "a running pod keeps its device",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0")),
            claim("held", has=[("r", "a", "g0")], at="a", users=["v"]),
            pod_with_claims("v", "held").on("a"),
            X,
            p,
        ),
        {"b"},
    ),
    Case(
        "a pod missing from the input keeps its device",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0")),
            claim("held", has=[("r", "a", "g0")], at="a", users=["away"]),
            X,
            p,
        ),
        {"b"},
    ),
    Case(
        "selective and unselective claims",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", model="m"), gpu("g1", model="n")),
            X,
            claim("y", request("r", model("m"))),
            p,
            q,
        ),
        {"aa"},
        TWO_PODS,
    ),
    # -- constraints --
    Case(
        "matchAttribute",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0", link=0), gpu("g1", link=1)),
            slice_on("b", gpu("g0", link=1), gpu("g1", link=1)),
            claim("x", request("r", count=2), match="link"),
            p,
        ),
        {"b"},
    ),
    Case(
        "matchAttribute also compares types",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", link=1), gpu("g1", link="1")),
            claim("x", request("r", count=2), match="link"),
            p,
        ),
        set(),
    ),
    Case(
        "a device without the attribute matches nothing",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", link=1), gpu("g1")),
            claim("x", request("r", count=2), match="link"),
            p,
        ),
        set(),
    ),
    Case(
        "matchAttribute over some requests",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", link=0), gpu("g1", link=1), gpu("g2", link=1)),
            claim("x", request("r"), request("s", count=2), match="link", over=["s"]),
            p,
        ),
        {"a"},
    ),
    Case(
        "two pods with independent matchAttribute constraints",
        cluster(
            A,
            GPU,
            slice_on("a", *(gpu(f"g{k}", link=k % 2) for k in range(4))),
            claim("x", request("r", count=2), match="link"),
            claim("y", request("r", count=2), match="link"),
            p,
            q,
        ),
        {"aa"},
        TWO_PODS,
    ),
    Case(
        "two pods and only one matching pair",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", link=0), gpu("g1", link=0), gpu("g2", link=1), gpu("g3", link=2)),
            claim("x", request("r", count=2), match="link"),
            claim("y", request("r", count=2), match="link"),
            p,
            q,
        ),
        set(),
        TWO_PODS,
    ),
    Case(
        "distinctAttribute",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0", link=1), gpu("g1", link=1)),
            slice_on("b", gpu("g0", link=0), gpu("g1", link=1)),
            claim("x", request("r", count=2), distinct="link"),
            p,
        ),
        {"b"},
    ),
    Case(
        "a device without the attribute is not distinct",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", link=1), gpu("g1")),
            claim("x", request("r", count=2), distinct="link"),
            p,
        ),
        set(),
    ),
    # -- counters --
    Case(
        "a whole card or its halves",
        cluster(
            A,
            GPU,
            slice_on("a", FULL, *HALVES, counters=CARD),
            claim("x", request("r", model("full"))),
            claim("y", request("r", model("half"))),
            p,
            q,
        ),
        set(),
        TWO_PODS,
    ),
    Case(
        "both halves",
        cluster(
            A,
            GPU,
            slice_on("a", FULL, *HALVES, counters=CARD),
            claim("x", request("r", model("half"))),
            claim("y", request("r", model("half"))),
            p,
            q,
        ),
        {"aa"},
        TWO_PODS,
    ),
    Case(
        "allocated half blocks the whole card",
        cluster(
            A,
            GPU,
            slice_on("a", FULL, *HALVES, counters=CARD),
            claim("held", has=[("r", "a", "half-0")], at="a", users=["v"]),
            pod_with_claims("v", "held").on("a"),
            claim("x", request("r", model("full"))),
            p,
        ),
        set(),
    ),
    Case(
        "counters in a separate slice",
        cluster(
            A,
            GPU,
            slice_on("a", FULL, *HALVES, of=2),
            slice_("counters", pool="a", of=2, counters=CARD, nodeName="a"),
            claim("x", request("r", model("full"))),
            claim("y", request("r", model("half"))),
            p,
            q,
        ),
        set(),
        TWO_PODS,
    ),
    Case(
        "partitions are unavailable without the gate",
        cluster(
            A, GPU, slice_on("a", FULL, *HALVES, counters=CARD), X, p, gates="DRAPartitionableDevices=false"
        ),
        set(),
    ),
    # -- capacity --
    Case(
        "shares within the capacity",
        cluster(A, GPU, slice_on("a", SHARED), capacity_claim("2"), capacity_claim("2", "y"), p, q),
        {"aa"},
        TWO_PODS,
    ),
    Case(
        "shares above the capacity",
        cluster(A, GPU, slice_on("a", SHARED), capacity_claim("2"), capacity_claim("3", "y"), p, q),
        set(),
        TWO_PODS,
    ),
    Case(
        "missing capacity request takes the whole device",
        cluster(A, GPU, slice_on("a", SHARED), X, capacity_claim("1", "y"), p, q),
        set(),
        TWO_PODS,
    ),
    Case(
        "amounts are rounded by the policy",
        cluster(
            A,
            GPU,
            slice_on(
                "a",
                gpu(
                    "g0", shared=True, capacity={"memory": ("4", {"default": "1", "validValues": ["1", "3"]})}
                ),
            ),
            capacity_claim("2"),
            capacity_claim("2", "y"),
            p,
            q,
        ),
        set(),
        TWO_PODS,
    ),
    Case(
        "running share uses capacity",
        cluster(
            A,
            GPU,
            slice_on("a", SHARED),
            claim(
                "held",
                has=[("r", "a", "g0", {"shareID": "s", "consumedCapacity": {"gpu.example.com/memory": "3"}})],
                at="a",
                users=["v"],
            ),
            pod_with_claims("v", "held").on("a"),
            capacity_claim("2"),
            p,
        ),
        set(),
    ),
    Case(
        "exclusive device is filtered by capacity",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0", capacity={"memory": "4"})),
            slice_on("b", gpu("g0", capacity={"memory": "8"})),
            capacity_claim("6"),
            p,
        ),
        {"b"},
    ),
    Case(
        "a capacity that the device does not have",
        cluster(
            A, GPU, slice_on("a", gpu("g0", shared=True, capacity={"cores": "4"})), capacity_claim("1"), p
        ),
        set(),
    ),
    Case(
        "no share of a device that was allocated exclusively",
        cluster(
            A, B, GPU, slice_on("a", SHARED), slice_on("b", SHARED), *EXCLUSIVE_HOLDER, capacity_claim("1"), p
        ),
        {"b"},
    ),
    # Unlike in the previous case, the device stays available. It no longer allows shares, and the allocator
    # skips such a device only if another claim holds it exclusively.
    Case(
        "exclusive use of a device with earlier shares",
        cluster(A, GPU, slice_on("a", gpu("g0")), *SHARE_HOLDER, X, p),
        {"a"},
    ),
    # -- taints --
    Case(
        "a tainted device",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0", taints=[("worn", "NoSchedule")])),
            slice_on("b", gpu("g0")),
            X,
            p,
        ),
        {"b"},
    ),
    Case(
        "tolerated device taint",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", taints=[("worn", "NoExecute")])),
            claim("x", request("r", tolerate=["worn"])),
            p,
        ),
        {"a"},
    ),
    Case(
        "tainted by a rule",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0")),
            taint_rule("rule", "worn", pool="a"),
            X,
            p,
        ),
        {"b"},
    ),
    Case(
        "device taints are ignored without the gate",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", taints=[("worn", "NoSchedule")])),
            X,
            p,
            gates="DRADeviceTaints=false",
        ),
        {"a"},
    ),
    # -- all devices --
    Case(
        "all devices of a node",
        cluster(A, B, GPU, slice_on("a", gpu("g0"), gpu("g1")), claim("x", request("r", mode="All")), p),
        {"a"},
    ),
    Case(
        "mode All with one device in use",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0"), gpu("g1")),
            slice_on("b", gpu("g0")),
            claim("held", has=[("r", "a", "g0")], at="a", users=["v"]),
            pod_with_claims("v", "held").on("a"),
            claim("x", request("r", mode="All")),
            p,
        ),
        {"b"},
    ),
    Case(
        "mode All with one tainted device",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0"), gpu("g1", taints=[("worn", "NoSchedule")])),
            claim("x", request("r", mode="All")),
            p,
        ),
        set(),
    ),
    Case(
        "mode All on an incomplete pool",
        cluster(A, GPU, slice_on("a", gpu("g0"), of=2), claim("x", request("r", mode="All")), p),
        set(),
    ),
    Case("one device of an incomplete pool", cluster(A, GPU, slice_on("a", gpu("g0"), of=2), X, p), set()),
    Case(
        "one device of an incomplete pool in 1.34",
        cluster(A, GPU, slice_on("a", gpu("g0"), of=2), X, p, release="1.34"),
        {"a"},
    ),
    Case(
        "pool in which another node's device uses unknown counters",
        cluster(
            A,
            B,
            GPU,
            slice_("one", gpu("g0"), pool="both", of=2, nodeName="a"),
            slice_("two", gpu("g1", takes=CARD), pool="both", of=2, nodeName="b"),
            X,
            p,
        ),
        set(),
    ),
    Case(
        "count of two needs two devices even if one is shared",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", SHARED),
            slice_on("b", SHARED, gpu("g1", shared=True, capacity={"memory": "4"})),
            claim("x", request("r", count=2, capacity={"memory": "1"})),
            claim("y", request("r", count=2, capacity={"memory": "1"})),
            p,
            q,
        ),
        {"bb"},
        TWO_PODS,
    ),
    Case(
        "two shares of a device for one request in 1.34",
        cluster(
            A,
            GPU,
            slice_on("a", SHARED),
            claim("x", request("r", count=2, capacity={"memory": "1"})),
            p,
            release="1.34",
        ),
        {"a"},
    ),
    Case(
        "mode All together with a single-device request",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0")),
            claim("x", request("r", mode="All")),
            Y,
            p,
            q,
        ),
        {"ab", "ba"},
        TWO_PODS,
    ),
    Case(
        "mode All with more devices than a claim can hold",
        cluster(
            A, GPU, slice_on("a", *(gpu(f"g{k}") for k in range(33))), claim("x", request("r", mode="All")), p
        ),
        set(),
    ),
    # -- firstAvailable --
    Case(
        "the second alternative",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0", model="n")),
            claim("x", first_of("r", alternative("s", model("m")), alternative("t", model("n")))),
            p,
        ),
        {"a"},
    ),
    Case(
        "no alternative",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0", model="o")),
            claim("x", first_of("r", alternative("s", model("m")), alternative("t", model("n")))),
            p,
        ),
        set(),
    ),
    Case(
        "an alternative of two devices",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0", model="n")),
            slice_on("b", gpu("g0", model="n"), gpu("g1", model="n")),
            claim("x", first_of("r", alternative("s", model("m")), alternative("t", model("n"), count=2))),
            p,
        ),
        {"b"},
    ),
    Case(
        "without its gate there are no alternatives",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0")),
            claim("x", first_of("r", alternative("s"))),
            p,
            gates="DRAPrioritizedList=false",
        ),
        set(),
    ),
    # -- adminAccess --
    Case(
        "adminAccess ignores other claims",
        cluster(A, GPU, slice_on("a", gpu("g0")), X, claim("y", request("r", admin=True)), p, q),
        {"aa"},
        TWO_PODS,
    ),
    Case(
        "adminAccess cannot use one device twice",
        cluster(
            A,
            GPU,
            slice_on("a", gpu("g0")),
            claim("x", request("r", admin=True), request("s", admin=True)),
            p,
        ),
        set(),
    ),
    # -- devices of several nodes --
    Case(
        "a device of a zone",
        cluster(A, B, C, GPU, slice_("net", gpu("n0"), nodeSelector=zone("z1")), X, p),
        {"a", "b"},
    ),
    Case(
        "one device for all nodes",
        cluster(A, C, GPU, slice_("net", gpu("n0"), allNodes=True), X, Y, p, q),
        set(),
        TWO_PODS,
    ),
    Case(
        "per-device node selection",
        cluster(
            A, B, GPU, slice_("each", gpu("g0", extra={"nodeName": "b"}), perDeviceNodeSelection=True), X, p
        ),
        {"b"},
    ),
    # -- claims of several pods --
    Case(
        "users of a claim go where its device is",
        cluster(
            A, B, GPU, slice_on("a", gpu("g0")), slice_on("b", gpu("g0")), X, p, pod_with_claims("q", "x")
        ),
        {"aa", "bb"},
        TWO_PODS,
    ),
    Case(
        "users of a claim go where its device is accessible",
        cluster(
            A, B, C, GPU, slice_("net", gpu("n0"), nodeSelector=zone("z1")), X, p, pod_with_claims("q", "x")
        ),
        {"aa", "ab", "ba", "bb"},
        TWO_PODS,
    ),
    Case(
        "allocated claim restricts its users to its node",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0")),
            claim("x", has=[("r", "a", "g0")], at="a", users=["v"]),
            pod_with_claims("v", "x").on("a"),
            p,
        ),
        {"a"},
    ),
    Case(
        "the claim of a pod group",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0")),
            slice_on("b", gpu("g0")),
            X,
            group("g", resourceClaims=[{"name": "e0", "resourceClaimName": "x"}]),
            [pod_with_claims(n, "x").member("g") for n in TWO_PODS],
        ),
        {"aa", "bb"},
        TWO_PODS,
    ),
    # -- extended resources --
    Case(
        "an extended resource that a class serves",
        cluster(
            A,
            B,
            device_class("gpu", serves="example.com/gpu"),
            slice_on("a", gpu("g0")),
            pod("p").req({"example.com/gpu": "1"}),
        ),
        {"a"},
    ),
    Case(
        "node that offers the extended resource needs no device",
        cluster(
            A,
            B.offer({"example.com/gpu": "1"}),
            device_class("gpu", serves="example.com/gpu"),
            pod("p").req({"example.com/gpu": "1"}),
        ),
        {"b"},
    ),
    Case(
        "claims are ignored without DRA",
        cluster(A, B, GPU, X, p, gates="DynamicResourceAllocation=false"),
        {"a", "b"},
    ),
]


@both_engines
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_filter_and_model_allow_same_nodes(engine, case):
    assert engine(case) == case.allowed


# name -> (objects, the minimum sum of alternative ranks with all pods on the node)
RANKS = {
    "the first choice": (
        [
            slice_on("a", gpu("g0", model="m")),
            claim("x", first_of("r", alternative("s", model("m")), alternative("t", model("n")))),
            p,
        ],
        0,
    ),
    "the second choice": (
        [
            slice_on("a", gpu("g0", model="n")),
            claim("x", first_of("r", alternative("s", model("m")), alternative("t", model("n")))),
            p,
        ],
        1,
    ),
    "one claim for each alternative": (
        [
            slice_on("a", gpu("g0", model="m"), gpu("g1", model="n")),
            [
                claim(c, first_of("r", alternative("s", model("m")), alternative("t", model("n"))))
                for c in "xy"
            ],
            p,
            q,
        ],
        1,
    ),
    "ranks of several requests add up": (
        [
            slice_on("a", gpu("g0", model="o"), gpu("g1", model="o")),
            claim(
                "x",
                *(
                    first_of(
                        r,
                        alternative("s", model("m")),
                        alternative("t", model("n")),
                        alternative("u", model("o")),
                    )
                    for r in ("r0", "r1")
                ),
            ),
            p,
        ],
        4,
    ),
}


@pytest.mark.parametrize("name", RANKS)
def test_model_finds_minimum_first_available_rank(name):
    """The tier `firstAvailable`: the best sum of ranks that the model admits."""
    objects, min_rank = RANKS[name]
    cluster_index = build_cluster(cluster(A, GPU, *objects))
    placed = dict.fromkeys(cluster_index.pending, 0)
    feasible_ranks = [
        k for k in range(min_rank + 1) if admits(cluster_index, placed, (), {"firstAvailable": k})
    ]
    assert feasible_ranks == [min_rank]


def allocated_claim(*users):
    return claim("held", has=[("r", "a", "g0")], at="a", users=users)


# A claim's "users" are the pods that it is reserved for.
# name -> (objects, victims, whether p can then use the device)
RELEASE_CASES = {
    "only user is evicted": (
        [allocated_claim("v"), pod_with_claims("v", "held").priority(0).on("a")],
        ["v"],
        True,
    ),
    "only user stays": ([allocated_claim("v"), pod_with_claims("v", "held").priority(0).on("a")], [], False),
    "one of two users is evicted": (
        [allocated_claim("v", "w"), [pod_with_claims(n, "held").priority(0).on("a") for n in "vw"]],
        ["v"],
        False,
    ),
    "both users are evicted": (
        [allocated_claim("v", "w"), [pod_with_claims(n, "held").priority(0).on("a") for n in "vw"]],
        ["v", "w"],
        True,
    ),
    "claim has no user": ([allocated_claim()], [], True),
    # The pending users fit no node. PostFilter then deallocates a claim that is reserved for that one pod
    # alone, but not one that another pod has reserved too.
    "one pending user": (
        [allocated_claim("late"), pod_with_claims("late", "held").select(zone="no")],
        [],
        True,
    ),
    "two pending users": (
        [
            allocated_claim("late", "later"),
            [pod_with_claims(n, "held").select(zone="no") for n in ("late", "later")],
        ],
        [],
        False,
    ),
}


@pytest.mark.parametrize("name", RELEASE_CASES)
def test_device_is_free_if_its_claim_can_be_deallocated(name):
    objects, victims, is_free = RELEASE_CASES[name]
    cluster_index = build_cluster(cluster(A, GPU, slice_on("a", gpu("g0")), X, p.priority(10), *objects))
    evicted = [cluster_index.pod_index[f"default/{v}"] for v in victims]
    assert admits(cluster_index, {cluster_index.pod_index["default/p"]: 0}, evicted) == is_free
