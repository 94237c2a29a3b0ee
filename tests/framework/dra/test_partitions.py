"""Shared counters in both slice layouts, device taints and shared capacity."""

import pytest
from support.builders.core import cluster, node
from support.builders.devices import (
    DRIVER,
    allocated,
    claim,
    device_class,
    gpu,
    model,
    pod_with_claims,
    request,
    slice_,
    slice_on,
    taint_rule,
)
from support.runners.filters import run_pass

from kubestow.framework.build import build_cluster
from kubestow.framework.dra.state import ClaimState

CANNOT_ALLOCATE = "UAU DynamicResources: cannot allocate all claims"
INVALID_POOL = "UAU DynamicResources: invalid resource pools were encountered"
CARD = {"card": {"memory": "40Gi"}}


def partition(name, memory, **more):
    return gpu(name, takes={"card": {"memory": memory}}, **more)


WHOLE, HALF_0, HALF_1 = (
    partition("whole", "40Gi", kind="whole"),
    partition("half-0", "20Gi"),
    partition("half-1", "20Gi"),
)
ONE_SLICE = [slice_on("a", WHOLE, HALF_0, HALF_1, counters=CARD)]
SEPARATE_COUNTERS = [
    slice_("counters", pool="a", of=2, counters=CARD, nodeName="a"),
    slice_on("a", WHOLE, HALF_0, HALF_1, of=2),
]
COUNTERS_WITHOUT_NODE = [slice_("counters", pool="a", of=2, counters=CARD), SEPARATE_COUNTERS[1]]


def claim_holding(device):
    return claim("held", has=[("r", "a", device)], at="a", users=["q"])


def pod_with(*claims):
    return pod_with_claims("p", *(item.name for item in claims)), *claims


@pytest.mark.parametrize(
    "slices",
    [
        pytest.param(ONE_SLICE, id="counters in the devices' slice"),
        pytest.param(SEPARATE_COUNTERS, id="counters in a slice of their own"),
        pytest.param(COUNTERS_WITHOUT_NODE, id="counters in a slice without a node"),
    ],
)
@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param([*pod_with(claim("c"))], {"c": ["r=whole"]}, id="the whole card comes first"),
        pytest.param(
            [claim_holding("half-0"), *pod_with(claim("c"))],
            {"c": ["r=half-1"]},
            id="one half remains if the other is allocated",
        ),
        pytest.param(
            [claim_holding("whole"), *pod_with(claim("c"))],
            CANNOT_ALLOCATE,
            id="nothing remains if whole device is allocated",
        ),
        pytest.param(
            [*pod_with(claim("c", request("r", count=2)))],
            {"c": ["r=half-0", "r=half-1"]},
            id="request for two devices gets both halves",
        ),
        pytest.param(
            [*pod_with(claim("c", request("r", count=3)))],
            CANNOT_ALLOCATE,
            id="three devices exceed the counters",
        ),
        pytest.param(
            [claim_holding("half-0"), *pod_with(claim("c", request("r", admin=True)))],
            {"c": ["r=half-0"]},
            id="adminAccess needs counters too",
        ),
        pytest.param(
            [*pod_with(claim("c", request("r", mode="All")))],
            CANNOT_ALLOCATE,
            id="mode All exceeds the counters",
        ),
    ],
)
def test_partitions_are_limited_by_shared_counters(slices, objects, expected):
    assert allocated(node("a"), node("b"), device_class(), *slices, *objects) == expected


def test_no_partition_without_the_gate():
    objects = [node("a"), device_class(), slice_on("a", WHOLE), *pod_with(claim("c"))]
    assert allocated(*objects, gates="DRAPartitionableDevices=false") == CANNOT_ALLOCATE


@pytest.mark.parametrize("release", ["1.34", "1.36"])
@pytest.mark.parametrize(
    "slices, reason",
    [
        pytest.param([slice_on("a", WHOLE)], "counter set card not found", id="missing counter set"),
        pytest.param(
            [slice_on("a", WHOLE, counters={"card": {"cores": "1"}})],
            "counter memory not found in counter set card",
            id="missing counter",
        ),
        pytest.param(
            [
                slice_("x", pool="a", of=3, counters=CARD),
                slice_("y", pool="a", of=3, counters=CARD),
                slice_on("a", WHOLE, HALF_0, HALF_1, of=3),
            ],
            "duplicate counter set name card",
            id="duplicate counter set",
        ),
    ],
)
def test_inconsistent_counters_invalidate_pool(release, slices, reason):
    result = allocated(node("a"), device_class(), *slices, *pod_with(claim("c")), release=release)
    assert result == (f"error: pool a is invalid: {reason}" if release == "1.34" else INVALID_POOL)


def test_newer_counter_generation_hides_old_devices():
    newer = slice_("counters", pool="a", of=2, generation=2, counters=CARD)
    assert (
        allocated(node("a"), device_class(), newer, SEPARATE_COUNTERS[1], *pod_with(claim("c")))
        == CANNOT_ALLOCATE
    )


def test_pool_with_separate_counters_is_complete_across_nodes():
    slices = [
        slice_("counters", pool="net", of=3, counters=CARD, allNodes=True),
        slice_("net-a", partition("x", "10Gi"), pool="net", of=3, nodeName="a"),
        slice_("net-b", partition("y", "10Gi"), pool="net", of=3, nodeName="b"),
    ]
    objects = [node("a"), node("b"), device_class(), *slices]
    assert allocated(*objects, *pod_with(claim("c", request("r", mode="All")))) == {"c": ["r=x"]}


TAINTS = [("bad", "NoSchedule")]


@pytest.mark.parametrize(
    "devices, rules, demand, expected",
    [
        pytest.param(
            [gpu("g0", taints=TAINTS), gpu("g1")], [], {}, {"c": ["r=g1"]}, id="tainted device is skipped"
        ),
        pytest.param(
            [gpu("g0", taints=TAINTS)],
            [],
            {"tolerate": ["bad"]},
            {"c": ["r=g0"]},
            id="a tolerated taint is accepted",
        ),
        pytest.param(
            [gpu("g0", taints=TAINTS)],
            [],
            {"tolerate": [""]},
            {"c": ["r=g0"]},
            id="an empty key tolerates all",
        ),
        pytest.param(
            [gpu("g0", taints=TAINTS)],
            [],
            {"tolerate": ["worse"]},
            CANNOT_ALLOCATE,
            id="other key does not tolerate taint",
        ),
        pytest.param(
            [gpu("g0", taints=[("bad", "NoExecute"), ("b", "NoSchedule")])],
            [],
            {"tolerate": ["bad"]},
            CANNOT_ALLOCATE,
            id="every taint must be tolerated",
        ),
        pytest.param(
            [gpu("g0", taints=[("bad", "None")])], [], {}, {"c": ["r=g0"]}, id="effect None only informs"
        ),
        pytest.param(
            [gpu("g0"), gpu("g1", taints=TAINTS)],
            [],
            {"mode": "All"},
            CANNOT_ALLOCATE,
            id="mode All fails on tainted device",
        ),
        pytest.param(
            [gpu("g0"), gpu("g1")],
            [taint_rule("t", "bad", device="g0")],
            {},
            {"c": ["r=g1"]},
            id="taint rule by device name",
        ),
        pytest.param(
            [gpu("g0")],
            [taint_rule("t", "bad", device="g0", pool="b")],
            {},
            {"c": ["r=g0"]},
            id="taint rule for another pool",
        ),
        pytest.param(
            [gpu("g0", model="a"), gpu("g1", model="b")],
            [taint_rule("t", "bad", "NoExecute", model("a"))],
            {},
            {"c": ["r=g1"]},
            id="a rule by selector",
        ),
        pytest.param(
            [gpu("g0"), gpu("g1", model="a")],
            [taint_rule("t", "bad", "NoExecute", model("a"))],
            {},
            {"c": ["r=g0"]},
            id="rule skips devices on which its selector fails",
        ),
        pytest.param(
            [gpu("g0")],
            [taint_rule("t", "bad", deviceClassName="gpu")],
            {},
            CANNOT_ALLOCATE,
            id="a rule by class",
        ),
        pytest.param(
            [gpu("g0")],
            [taint_rule("t", "bad", deviceClassName="none")],
            {},
            {"c": ["r=g0"]},
            id="taint rule for an unknown class",
        ),
    ],
)
def test_tainted_device_needs_toleration(devices, rules, demand, expected):
    objects = [node("a"), device_class(), slice_on("a", *devices), *rules]
    assert allocated(*objects, *pod_with(claim("c", request("r", **demand)))) == expected


def test_device_taints_are_ignored_without_gate():
    objects = [node("a"), device_class(), slice_on("a", gpu("g0", taints=TAINTS)), *pod_with(claim("c"))]
    assert allocated(*objects, gates="DRADeviceTaints=false") == {"c": ["r=g0"]}


RANGE = {"default": "10", "validRange": {"min": "4", "max": "30", "step": "4"}}
VALUES = {"default": "10", "validValues": ["5", "10", "20"]}


def shared(policy=None, total="40"):
    return gpu("g0", shared=True, capacity={"mem": (total, policy)})


@pytest.mark.parametrize(
    "policy, requested, consumed",
    [
        pytest.param(None, "7", "7", id="requested amount is used without policy"),
        pytest.param(None, None, "40", id="no request takes the whole capacity"),
        pytest.param(RANGE, None, "10", id="default need not be a valid step"),
        pytest.param(RANGE, "1", "4", id="the minimum of a range"),
        pytest.param(RANGE, "9", "12", id="rounded up to the next step"),
        pytest.param(RANGE, "12", "12", id="exact step is not rounded"),
        pytest.param(RANGE, "31", None, id="request above maximum fails"),
        pytest.param({**RANGE, "default": None}, None, None, id="the whole capacity exceeds the range"),
        pytest.param(VALUES, "6", "10", id="rounded up to the next listed value"),
        pytest.param(VALUES, "21", None, id="request above all valid values fails"),
        pytest.param({"default": "10"}, "11", "11", id="a policy with nothing but a default"),
    ],
)
def test_request_policy_determines_consumed_capacity(policy, requested, consumed):
    demand = claim("c", request("r", capacity=None if requested is None else {"mem": requested}))
    cycle = run_pass(
        node("a"), device_class(), slice_on("a", shared(policy)), pod_with_claims("p", "c"), demand
    )["p"]
    if consumed is None:
        assert cycle["result"] == "unschedulable"
    else:
        (device,) = cycle["allocations"][0]["devices"]
        assert device["consumedCapacity"] == {"mem": consumed}


def test_claims_share_a_device_until_it_is_full():
    requested = [claim(f"c{k}", request("r", capacity={"mem": "15"})) for k in range(3)]
    pods = [pod_with_claims(f"p{k}", f"c{k}") for k in range(3)]
    cycles = run_pass(node("a"), device_class(), slice_on("a", shared()), *pods, *requested)
    assert [cycles[f"p{k}"]["result"] for k in range(3)] == ["bound", "bound", "unschedulable"]
    shares = [cycles[f"p{k}"]["allocations"][0]["devices"][0]["shareID"] for k in range(2)]
    assert len(set(shares)) == 2


@pytest.mark.parametrize(
    "device, demand, expected",
    [
        pytest.param(
            shared(), {"capacity": {"cores": "1"}}, CANNOT_ALLOCATE, id="capacity that the device lacks"
        ),
        pytest.param(
            shared(),
            {"capacity": {"x.example.com/mem": "1"}},
            CANNOT_ALLOCATE,
            id="a capacity in another domain",
        ),
        pytest.param(
            gpu("g0", capacity={"mem": "40"}),
            {"capacity": {"mem": "40"}},
            {"c": ["r=g0"]},
            id="exclusive device with enough capacity",
        ),
        pytest.param(
            gpu("g0", capacity={"mem": "40"}),
            {"capacity": {"mem": "41"}},
            CANNOT_ALLOCATE,
            id="exclusive device with too little capacity",
        ),
        pytest.param(
            shared(),
            {"mode": "All", "capacity": {"mem": "41"}},
            CANNOT_ALLOCATE,
            id="mode All selects devices with the capacity",
        ),
    ],
)
def test_capacity_request_filters_devices(device, demand, expected):
    objects = [
        node("a"),
        device_class(),
        slice_on("a", device),
        *pod_with(claim("c", request("r", **demand))),
    ]
    assert allocated(*objects) == expected


def test_a_shared_device_belongs_to_one_claim_without_the_gate():
    pods = [pod_with_claims("p0", "c0"), pod_with_claims("p1", "c1")]
    cycles = run_pass(
        node("a"),
        device_class(),
        slice_on("a", shared()),
        *pods,
        claim("c0"),
        claim("c1"),
        gates="DRAConsumableCapacity=false",
    )
    assert [cycles[name]["result"] for name in ("p0", "p1")] == ["bound", "unschedulable"]


@pytest.mark.parametrize(
    "release, amount, expected",
    [
        pytest.param("1.34", "20", {"c": ["r=g0", "r=g0"]}, id="1.34 gives a request two shares of a device"),
        pytest.param("1.34", "21", CANNOT_ALLOCATE, id="1.34 limits repeated shares to capacity"),
        pytest.param("1.36", "20", CANNOT_ALLOCATE, id="1.36 gives a request one share of a device"),
    ],
)
def test_only_1_34_gives_request_two_shares_of_one_device(release, amount, expected):
    demand = claim("c", request("r", count=2, capacity={"mem": amount}))
    objects = [node("a"), device_class(), slice_on("a", shared()), *pod_with(demand)]
    assert allocated(*objects, release=release) == expected


def test_two_requests_have_shares_of_one_device():
    demand = claim("c", *(request(name, capacity={"mem": "20"}) for name in "rs"))
    objects = [node("a"), device_class(), slice_on("a", shared()), *pod_with(demand)]
    assert allocated(*objects) == {"c": ["r=g0", "s=g0"]}


def test_a_shared_device_takes_its_counters_once():
    device = gpu("g0", shared=True, capacity={"mem": "40"}, takes={"card": {"memory": "40Gi"}})
    objects = [node("a"), device_class(), slice_on("a", device, counters=CARD)]
    demand = claim("c", *(request(name, capacity={"mem": "20"}) for name in "rs"))
    assert allocated(*objects, *pod_with(demand)) == {"c": ["r=g0", "s=g0"]}


def share_of(device, amount):
    """Return another pod's claim, allocated a share of a device."""
    allocated_claim = claim("held", has=[("r", "a", device)], at="a", users=["q"])
    result = allocated_claim.status.allocation.devices.results[0]
    share = result.model_copy(update={"share_id": "x", "consumed_capacity": {"mem": amount}})
    devices = allocated_claim.status.allocation.devices.model_copy(update={"results": (share,)})
    allocation = allocated_claim.status.allocation.model_copy(update={"devices": devices})
    return allocated_claim.model_copy(
        update={"status": allocated_claim.status.model_copy(update={"allocation": allocation})}
    )


def test_input_shares_consume_capacity():
    objects = [node("a"), device_class(), slice_on("a", shared()), share_of("g0", 30)]
    assert ClaimState.of(build_cluster(cluster(*objects))).consumed(0) == {f"{DRIVER}/mem": 30}
    fits = claim("c", request("r", capacity={"mem": "10"}))
    assert allocated(*objects, *pod_with(fits)) == {"c": ["r=g0"]}
    exceeds = claim("c", request("r", capacity={"mem": "11"}))
    assert allocated(*objects, *pod_with(exceeds)) == CANNOT_ALLOCATE


def test_identical_shared_devices_differ_by_free_capacity():
    identical_devices = [gpu(name, shared=True, capacity={"mem": "40"}) for name in ("g0", "g1")]
    objects = [node("a"), device_class(), slice_on("a", *identical_devices), share_of("g1", 20)]
    demand = claim("c", request("r", capacity={"mem": "20"}), request("s", capacity={"mem": "40"}))
    assert allocated(*objects, *pod_with(demand)) == {"c": ["r=g1", "s=g0"]}
