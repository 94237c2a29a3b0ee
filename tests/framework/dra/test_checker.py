"""Violations that the allocation checker reports for claim `c` on node `a`."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, node
from support.builders.devices import (
    DRIVER,
    alternative,
    claim,
    device_class,
    first_of,
    gpu,
    model,
    request,
    slice_,
    slice_on,
    taint_rule,
    zone,
)

from kubestow.framework.dra.allocation import Allocation, DeviceResult
from kubestow.framework.dra.checker import NewAllocation, faults
from kubestow.framework.dra.devices import DeviceId
from kubestow.models.kubernetes.label_selectors import NodeSelector

ON_A = NodeSelector.model_validate(
    {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a"]}]}]}
)
CARD = {"card": {"memory": "40Gi"}}


def result(name, request="r", pool="a", driver=DRIVER, **more):
    return DeviceResult(request, DeviceId(driver, pool, name), **more)


def share(name, amount, id_="1", **more):
    return result(name, share=id_, consumed=((f"{DRIVER}/mem", amount),), **more)


def violations(objects, resource_claim, *results, selector=ON_A, existing=None, gates="", release="1.36"):
    """Return the checker's messages for allocating `results` to `resource_claim` on node `a`."""
    nodes = [node("a", zone="z1"), node("b", zone="z2"), device_class()]
    snapshot = cluster(*nodes, *objects, resource_claim, gates=gates, release=release)
    new = NewAllocation("default/c", resource_claim.spec.devices, Allocation(results, selector), "a")
    return list(faults(snapshot, [new], existing))


SLICE = slice_on(
    "a", gpu("g0", model="a", numa=0), gpu("g1", model="b", numa=0), gpu("g2", model="a", numa=1)
)
PARTITIONS = [gpu(f"h{k}", takes={"card": {"memory": "20Gi"}}) for k in range(3)]
SHARED = gpu(
    "s", shared=True, capacity={"mem": ("40", {"default": "4", "validRange": {"min": "4", "step": "4"}})}
)
EXISTING_ALLOCATIONS = {"default/held": Allocation((result("g0"),), ON_A)}

ROWS = [
    pytest.param([SLICE], claim("c"), [result("g0")], [], id="valid allocation"),
    pytest.param(
        [SLICE], claim("c"), [], ["claim default/c: request r is allocated 0 times, not once"], id="no device"
    ),
    pytest.param(
        [SLICE],
        claim("c"),
        [result("g0"), result("g1")],
        ["claim default/c: r has 2 devices, not 1"],
        id="one device too many",
    ),
    pytest.param(
        [SLICE],
        claim("c"),
        [result("g0"), result("g1", request="s")],
        ["claim default/c: has a result for the unknown request s"],
        id="unknown request",
    ),
    pytest.param(
        [SLICE],
        claim("c", first_of("r", alternative("x"), alternative("y"))),
        [result("g0", request="r/x"), result("g1", request="r/y")],
        ["claim default/c: request r is allocated 2 times, not once"],
        id="two alternatives",
    ),
    pytest.param(
        [SLICE],
        claim("c", first_of("r", alternative("x"), alternative("y"))),
        [result("g1", request="r/y")],
        [],
        id="the second alternative",
    ),
    pytest.param(
        [SLICE],
        claim("c"),
        [result("g9")],
        ["claim default/c: r has gpu.example.com/a/g9, which node a cannot access"],
        id="unknown device",
    ),
    pytest.param(
        [slice_on("b", gpu("g0"))],
        claim("c"),
        [result("g0", pool="b")],
        ["claim default/c: r has gpu.example.com/b/g0, which node a cannot access"],
        id="a device of another node",
    ),
    pytest.param(
        [slice_on("a", gpu("new"), generation=2), slice_on("a", gpu("old"), name="old")],
        claim("c"),
        [result("old")],
        ["claim default/c: r has gpu.example.com/a/old, which node a cannot access"],
        id="a device of an old generation",
    ),
    pytest.param(
        [SLICE],
        claim("c", request("r", model("b"))),
        [result("g0")],
        ["claim default/c: r has gpu.example.com/a/g0, which its selectors do not match"],
        id="device does not match selectors",
    ),
    pytest.param(
        [slice_on("a", gpu("g0"))],
        claim("c", request("r", model("b"))),
        [result("g0")],
        ["claim default/c: r has gpu.example.com/a/g0, which its selectors do not match"],
        id="a device on which a selector fails",
    ),
    pytest.param(
        [SLICE],
        claim("c", request("r", of="none")),
        [result("g0")],
        ["claim default/c: r has gpu.example.com/a/g0, which its selectors do not match"],
        id="a class that does not exist",
    ),
    pytest.param(
        [SLICE],
        claim("c"),
        [result("g0", admin=True)],
        ["claim default/c: r has gpu.example.com/a/g0 with adminAccess True, not False"],
        id="adminAccess not requested",
    ),
    pytest.param(
        [slice_on("a", gpu("g0", taints=[("bad", "NoSchedule")]))],
        claim("c"),
        [result("g0")],
        ["claim default/c: r has gpu.example.com/a/g0, whose taints it does not tolerate"],
        id="a taint",
    ),
    pytest.param(
        [SLICE, taint_rule("t", "bad", "NoSchedule", model("a"), deviceClassName="gpu")],
        claim("c"),
        [result("g0")],
        ["claim default/c: r has gpu.example.com/a/g0, whose taints it does not tolerate"],
        id="a taint by a rule",
    ),
    pytest.param(
        [SLICE, taint_rule("t", "bad")],
        claim("c", request("r", tolerate=["bad"])),
        [result("g0")],
        [],
        id="a taint that is tolerated",
    ),
    pytest.param(
        [SLICE],
        claim("c", request("r", count=2), match="model"),
        [result("g0"), result("g1")],
        ["claim default/c: devices differ in gpu.example.com/model"],
        id="devices that must match",
    ),
    pytest.param(
        [SLICE],
        claim("c", request("r", count=2), distinct="numa"),
        [result("g0"), result("g1")],
        ["claim default/c: devices have the same gpu.example.com/numa"],
        id="devices that must differ",
    ),
    pytest.param(
        [SLICE],
        claim("c", match="nothing"),
        [result("g0")],
        ["claim default/c: gpu.example.com/a/g0 lacks gpu.example.com/nothing, which a constraint compares"],
        id="an attribute that is missing",
    ),
    pytest.param(
        [SLICE],
        claim("c", request("r"), request("s", count=2), match="model", over=["s"]),
        [result("g1"), result("g0", request="s"), result("g2", request="s")],
        [],
        id="a constraint over one request",
    ),
    pytest.param(
        [SLICE],
        claim("c", request("r", model("a"), mode="All")),
        [result("g0")],
        ["claim default/c: r lacks gpu.example.com/a/g2, although it requests all devices"],
        id="one of all devices is missing",
    ),
    pytest.param(
        [slice_on("a", gpu("g0"), of=2)],
        claim("c", request("r", mode="All")),
        [result("g0")],
        [
            "claim default/c: r has gpu.example.com/a/g0, which node a cannot access",
            "claim default/c: r requests all devices, but pool gpu.example.com/a is incomplete",
        ],
        id="all devices of an incomplete pool",
    ),
    pytest.param(
        [slice_on("a", *(gpu(f"g{k}") for k in range(33)))],
        claim("c", request("r", count=33)),
        [result(f"g{k}") for k in range(33)],
        ["claim default/c: has 33 devices, more than 32"],
        id="too many devices",
    ),
    pytest.param(
        [SLICE],
        claim("c", request("r"), request("s")),
        [result("g0"), result("g0", request="s")],
        [
            "claim default/c: has gpu.example.com/a/g0 twice",
            "device gpu.example.com/a/g0: belongs to 2 claims",
        ],
        id="one device twice",
    ),
    pytest.param(
        [slice_on("a", *PARTITIONS, counters=CARD)],
        claim("c", request("r", count=3)),
        [result(f"h{k}") for k in range(3)],
        [
            "counter gpu.example.com/a/1/a-gpu.example.com/card/memory: 60Gi consumed, "
            "but the capacity is 40Gi"
        ],
        id="counters in the devices' slice",
    ),
    pytest.param(
        [slice_("counters", pool="a", of=2, counters=CARD), slice_on("a", *PARTITIONS, of=2)],
        claim("c", request("r", mode="All")),
        [result(f"h{k}") for k in range(3)],
        ["counter gpu.example.com/a/1/card/memory: 60Gi consumed, but the capacity is 40Gi"],
        id="a counter in a slice of its own",
    ),
    pytest.param(
        [slice_on("a", SHARED)],
        claim("c", request("r", capacity={"mem": "5"})),
        [share("s", 8)],
        [],
        id="a share",
    ),
    pytest.param(
        [slice_on("a", SHARED)],
        claim("c", request("r", capacity={"mem": "5"})),
        [share("s", 4)],
        ["claim default/c: r consumes 4 of gpu.example.com/mem of gpu.example.com/a/s: not a valid amount"],
        id="share smaller than requested",
    ),
    pytest.param(
        [slice_on("a", SHARED)],
        claim("c", request("r", capacity={"mem": "5"})),
        [share("s", 6)],
        ["claim default/c: r consumes 6 of gpu.example.com/mem of gpu.example.com/a/s: not a valid amount"],
        id="share is not a valid step",
    ),
    pytest.param(
        [slice_on("a", SHARED)],
        claim("c"),
        [share("s", 8)],
        ["claim default/c: r consumes 8 of gpu.example.com/mem of gpu.example.com/a/s without requesting it"],
        id="more than the default",
    ),
    pytest.param(
        [slice_on("a", SHARED)],
        claim("c"),
        [result("s", share="1")],
        ["claim default/c: r consumes no gpu.example.com/mem of gpu.example.com/a/s"],
        id="share without consumed capacity",
    ),
    pytest.param(
        [slice_on("a", SHARED)],
        claim("c", request("r", count=2, capacity={"mem": "24"})),
        [share("s", 24), share("s", 24, "2")],
        [
            "claim default/c: r has gpu.example.com/a/s twice",
            "device gpu.example.com/a/s: 48 of gpu.example.com/mem consumed, but the capacity is 40",
        ],
        id="two shares of one request exceed the capacity",
    ),
    pytest.param(
        [slice_on("a", gpu("g0", capacity={"mem": "4"}))],
        claim("c", request("r", capacity={"mem": "5"})),
        [result("g0")],
        ["claim default/c: r has gpu.example.com/a/g0, which lacks a requested capacity"],
        id="too little capacity",
    ),
    pytest.param(
        [SLICE],
        claim("c"),
        [result("g0", share="1")],
        ["claim default/c: r has gpu.example.com/a/g0 as a share, contrary to its allowMultipleAllocations"],
        id="share of exclusive device",
    ),
]


@pytest.mark.parametrize("objects, resource_claim, results, expected", ROWS)
def test_checker_reports_each_violation(objects, resource_claim, results, expected):
    assert violations(objects, resource_claim, *results) == expected


def test_1_34_allows_repeated_shares_and_incomplete_pools():
    twice = claim("c", request("r", count=2, capacity={"mem": "20"}))
    both = [share("s", 20), share("s", 20, "2")]
    assert violations([slice_on("a", SHARED)], twice, *both, release="1.34") == []
    incomplete_pool = slice_on("a", gpu("g0"), of=2)
    assert violations([incomplete_pool], claim("c"), result("g0"), release="1.34") == []


def test_device_of_another_claim_needs_admin_access():
    assert violations([SLICE], claim("c"), result("g0"), existing=EXISTING_ALLOCATIONS) == [
        "device gpu.example.com/a/g0: belongs to 2 claims"
    ]
    admin_claim = claim("c", request("r", admin=True))
    assert violations([SLICE], admin_claim, result("g0", admin=True), existing=EXISTING_ALLOCATIONS) == []


@pytest.mark.parametrize(
    "device, before, after, expected",
    [
        pytest.param(
            SHARED,
            result("s"),
            share("s", 20),
            ["device gpu.example.com/a/s: belongs to 2 claims"],
            id="exclusive use, then a share",
        ),
        pytest.param(gpu("s"), share("s", 20), result("s"), [], id="share, then exclusive use"),
    ],
)
def test_exclusive_use_conflicts_with_later_share(device, before, after, expected):
    existing = {"default/held": Allocation((before,), ON_A)}
    amount = None if after.share == "" else {"mem": "20"}
    resource_claim = claim("c", request("r", capacity=amount))
    assert violations([slice_on("a", device)], resource_claim, after, existing=existing) == expected


def test_existing_violation_is_not_reported():
    twice = {**EXISTING_ALLOCATIONS, "default/other": EXISTING_ALLOCATIONS["default/held"]}
    assert violations([SLICE], claim("c"), result("g1"), existing=twice) == []


@pytest.mark.parametrize(
    "location, selector, expected",
    [
        pytest.param({"allNodes": True}, None, [], id="device accessible from all nodes"),
        pytest.param(
            {"nodeSelector": zone("z1")},
            None,
            ["claim default/c: node b is selected but cannot access gpu.example.com/net/g0"],
            id="no selector although the device is in one zone",
        ),
        pytest.param(
            {"nodeSelector": zone("z1")},
            NodeSelector.model_validate(zone("z1")),
            [],
            id="selector for the device's zone",
        ),
        pytest.param(
            {"allNodes": True},
            NodeSelector.model_validate(zone("z2")),
            ["claim default/c: was allocated for node a, which its node selector excludes"],
            id="selector excludes the chosen node",
        ),
    ],
)
def test_allocation_selector_must_match_device_access(location, selector, expected):
    net = slice_("net", gpu("g0"), **location)
    assert violations([net], claim("c"), result("g0", pool="net"), selector=selector) == expected


def test_node_bound_device_is_inaccessible_from_other_nodes():
    net = slice_("net", gpu("g0", extra={"bindsToNode": True}), allNodes=True)
    assert violations([net], claim("c"), result("g0", pool="net"), selector=None) == [
        "claim default/c: node b is selected but cannot access gpu.example.com/net/g0"
    ]


def test_checker_follows_feature_gates():
    with_counters = slice_on("a", *PARTITIONS, counters=CARD)
    without_gate = violations(
        [with_counters], claim("c"), result("h0"), gates="DRAPartitionableDevices=false"
    )
    assert without_gate == ["claim default/c: r has gpu.example.com/a/h0, which node a cannot access"]
    without_counters = slice_on("a", PARTITIONS[0])
    without_gate = violations(
        [without_counters], claim("c"), result("h0"), gates="DRAPartitionableDevices=false"
    )
    assert without_gate == ["claim default/c: r has gpu.example.com/a/h0, which consumes counters"]
    tainted = slice_on("a", gpu("g0", taints=[("bad", "NoSchedule")]))
    assert violations([tainted], claim("c"), result("g0"), gates="DRADeviceTaints=false") == []
    shared = slice_on("a", SHARED)
    assert violations([shared], claim("c"), result("s"), gates="DRAConsumableCapacity=false") == []


def test_two_new_claims_cannot_share_exclusive_device():
    snapshot = cluster(node("a"), device_class(), SLICE)
    one = NewAllocation("default/c", claim("c").spec.devices, Allocation((result("g0"),), ON_A), "a")
    two = replace(one, key="default/d")
    assert list(faults(snapshot, [one, two])) == ["device gpu.example.com/a/g0: belongs to 2 claims"]


def test_selector_is_evaluated_for_each_distinct_device():
    two_of_model_a = claim("c", request("r", model("a"), count=2))
    assert violations([SLICE], two_of_model_a, result("g0"), result("g1")) == [
        "claim default/c: r has gpu.example.com/a/g1, which its selectors do not match"
    ]
