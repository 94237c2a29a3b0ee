"""The allocator's result for pod `p` with claims `c` (and `d`) on node `a`.

A result lists each claim's devices as "request=device", or is the status that rejects the node.
In expected statuses, "UAU" is the code UnschedulableAndUnresolvable: preemption cannot help.

`of=2` on a slice says that its pool has two slices, so the pool is incomplete if only one is given. `of=` on
a request names its device class. `over=` lists the requests that a constraint applies to.
"""

import pytest
from support.builders.core import node
from support.builders.devices import (
    allocated,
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

CANNOT_ALLOCATE = "UAU DynamicResources: cannot allocate all claims"
A, B = gpu("g0", model="a"), gpu("g1", model="b")
NUMA = (gpu("g0", numa=0), gpu("g1", numa=1), gpu("g2", numa=1))


def on_a(*devices, **more):
    return slice_on("a", *devices, **more)


def pod_with(*claims):
    return pod_with_claims("p", *(item.name for item in claims)), *claims


def reverse_constraints(item):
    """Put the constraints of a claim in the other order."""
    devices = item.spec.devices
    reordered = devices.model_copy(update={"constraints": devices.constraints[::-1]})
    return item.model_copy(update={"spec": item.spec.model_copy(update={"devices": reordered})})


OTHER_CLAIM = claim("held", has=[("r", "a", "g0")], at="a", users=["q"])
"""Another pod's claim, allocated device g0."""

ROWS = [
    # basic cases
    pytest.param(
        [on_a(A, B), *pod_with(claim("c", request("r", count=2)))],
        {"c": ["r=g0", "r=g1"]},
        id="devices are allocated in order",
    ),
    pytest.param(
        [on_a(A, B), *pod_with(claim("c", request("r", count=2), match="model"))],
        CANNOT_ALLOCATE,
        id="two devices of different models match no constraint",
    ),
    pytest.param(
        [on_a(A, B), *pod_with(claim("c", request("r1", model("a", "b")), request("r2", model("a"))))],
        {"c": ["r1=g1", "r2=g0"]},
        id="search backtracks for a more selective request",
    ),
    pytest.param(
        [
            on_a(A, B),
            *pod_with(
                claim("c", first_of("r", alternative("large", model("c")), alternative("small", count=2)))
            ),
        ],
        {"c": ["r/small=g0", "r/small=g1"]},
        id="second alternative is used if first fails",
    ),
    pytest.param(
        [on_a(A, B, gpu("g2")), OTHER_CLAIM, *pod_with(claim("c", request("r", mode="All")))],
        CANNOT_ALLOCATE,
        id="mode All fails if a device is in use",
    ),
    pytest.param(
        [on_a(A, of=2), *pod_with(claim("c", request("r", mode="All")))],
        "error: claim default/c, request r: asks for all devices, but resource pool gpu.example.com/a is "
        "currently being updated",
        id="all devices of an incomplete pool are an error",
    ),
    pytest.param(
        [
            on_a(gpu("new"), generation=5),
            on_a(gpu("old"), name="old", generation=4, of=3),
            *pod_with(claim("c")),
        ],
        {"c": ["r=new"]},
        id="a newer generation replaces all older slices",
    ),
    # order
    pytest.param(
        [
            slice_("z", gpu("late"), pool="one", allNodes=True, of=2),
            slice_("y", gpu("early"), pool="one", allNodes=True, of=2),
            *pod_with(claim("c")),
        ],
        {"c": ["r=early"]},
        id="slices are ordered by name",
    ),
    pytest.param(
        [
            slice_("s1", gpu("other"), driver="b.example.com", allNodes=True),
            slice_("s2", gpu("own"), driver="a.example.com", allNodes=True),
            device_class("any", "true"),
            *pod_with(claim("c", request("r", of="any"))),
        ],
        {"c": ["r=own"]},
        id="pools are ordered by driver and name",
    ),
    pytest.param(
        [on_a(A, B), *pod_with(claim("d"), claim("c"))],
        {"d": ["r=g0"], "c": ["r=g1"]},
        id="claims are allocated in pod order",
    ),
    # device ownership
    pytest.param(
        [on_a(A), OTHER_CLAIM, *pod_with(claim("c"))], CANNOT_ALLOCATE, id="a device belongs to one claim"
    ),
    pytest.param(
        [on_a(A, B), *pod_with(claim("c"), claim("d", request("r", count=2)))],
        CANNOT_ALLOCATE,
        id="claims of one pod do not share devices",
    ),
    pytest.param(
        [on_a(A), OTHER_CLAIM, *pod_with(claim("c", request("r", admin=True)))],
        {"c": ["r=g0"]},
        id="adminAccess ignores other claims",
    ),
    pytest.param(
        [on_a(A), *pod_with(claim("c", request("r", admin=True, count=2)))],
        CANNOT_ALLOCATE,
        id="adminAccess cannot use one device twice",
    ),
    pytest.param(
        [on_a(A), *pod_with(claim("c", request("r", admin=True)), claim("d"))],
        CANNOT_ALLOCATE,
        id="device used with adminAccess is unavailable to the next claim",
    ),
    pytest.param(
        [
            on_a(A),
            # The request has adminAccess, but only the allocation result counts, and it has none.
            claim("watched", request("r", admin=True), has=[("r", "a", "g0")], at="a"),
            *pod_with(claim("c")),
        ],
        CANNOT_ALLOCATE,
        id="allocation without adminAccess holds its device",
    ),
    # constraints
    pytest.param(
        [on_a(*NUMA), *pod_with(claim("c", request("r", count=2), match="numa"))],
        {"c": ["r=g1", "r=g2"]},
        id="matchAttribute takes the first pair that agrees",
    ),
    pytest.param(
        [on_a(*NUMA), *pod_with(claim("c", request("r", count=2), distinct="numa"))],
        {"c": ["r=g0", "r=g1"]},
        id="distinctAttribute takes the first pair that differs",
    ),
    pytest.param(
        [on_a(*NUMA), *pod_with(claim("c", request("r", count=3), distinct="numa"))],
        CANNOT_ALLOCATE,
        id="three devices cannot differ in two values",
    ),
    pytest.param(
        [on_a(gpu("g0"), gpu("g1", numa=1)), *pod_with(claim("c", match="numa"))],
        {"c": ["r=g1"]},
        id="a device without the attribute cannot be compared",
    ),
    pytest.param(
        [on_a(gpu("g0", x=1), gpu("g1", x=True)), *pod_with(claim("c", request("r", count=2), match="x"))],
        CANNOT_ALLOCATE,
        id="values of different types never match",
    ),
    pytest.param(
        [
            on_a(*NUMA),
            *pod_with(claim("c", request("r"), request("s", count=2), match="numa", over=["s"])),
        ],
        {"c": ["r=g0", "s=g1", "s=g2"]},
        id="constraint applies only to listed requests",
    ),
    pytest.param(
        [
            on_a(*NUMA),
            *pod_with(
                claim(
                    "c",
                    request("r"),
                    first_of("s", alternative("two", count=2), alternative("one")),
                    match="numa",
                    over=["r", "s/two"],
                )
            ),
        ],
        {"c": ["r=g0", "s/one=g1"]},
        id="a constraint can name one alternative",
    ),
    pytest.param(
        [on_a(*NUMA), *pod_with(claim("c", request("r", mode="All"), match="numa"))],
        "error: claim default/c, request r: cannot add device gpu.example.com/a/g1 because a claim "
        "constraint would not be satisfied",
        id="a constraint that not all devices can satisfy is an error",
    ),
    pytest.param(
        [
            on_a(gpu("g0", model="a", numa=0), gpu("g1", model="b", numa=1), gpu("g2", model="b", numa=0)),
            *pod_with(reverse_constraints(claim("c", request("r", count=2), match="numa", distinct="model"))),
        ],
        {"c": ["r=g0", "r=g2"]},
        id="rejected device does not affect another constraint",
    ),
    # allocation mode All
    pytest.param(
        [on_a(A, B), *pod_with(claim("c", request("r", model("b"), mode="All")))],
        {"c": ["r=g1"]},
        id="mode All selects matching devices",
    ),
    pytest.param(
        [on_a(A), *pod_with(claim("c", request("r", model("b"), mode="All")))],
        CANNOT_ALLOCATE,
        id="mode All requires at least one device",
    ),
    pytest.param(
        [
            on_a(A),
            slice_("far", gpu("x"), driver="nic.example.com", allNodes=True, of=2),
            *pod_with(claim("c", request("r", mode="All"))),
        ],
        "error: claim default/c, request r: asks for all devices, but resource pool nic.example.com/far is "
        "currently being updated",
        id="mode All checks reachable pools of every driver",
    ),
    pytest.param(
        [
            on_a(A, name="one", of=2),
            on_a(A, name="two", of=2),
            *pod_with(claim("c", request("r", mode="All"))),
        ],
        "error: claim default/c, request r: asks for all devices, but resource pool gpu.example.com/a is "
        "currently invalid",
        id="all devices of an invalid pool are an error",
    ),
    pytest.param(
        [
            slice_("s1", gpu("x"), pool="0", allNodes=True),
            on_a(A, name="one", of=2),
            on_a(A, name="two", of=2),
            *pod_with(claim("c")),
        ],
        {"c": ["r=x"]},
        id="an invalid pool is ignored if an earlier pool suffices",
    ),
    # device limit of a claim
    pytest.param(
        [
            on_a(*(gpu(f"g{k}") for k in range(34))),
            *pod_with(claim("c", request("r", count=16), request("s", count=17))),
        ],
        "error: claim default/c: number of requested devices 33 exceeds the claim limit of 32",
        id="a claim has at most 32 devices",
    ),
    pytest.param(
        [
            on_a(*(gpu(f"g{k:02}") for k in range(40))),
            *pod_with(
                claim(
                    "c",
                    first_of("r", alternative("many", count=20), alternative("few", count=10)),
                    request("s", count=20),
                )
            ),
        ],
        {"c": [f"r/few=g{k:02}" for k in range(10)] + [f"s=g{k:02}" for k in range(10, 30)]},
        id="alternative above the device limit is skipped",
    ),
    # node access
    pytest.param(
        [slice_on("b", A), *pod_with(claim("c"))],
        CANNOT_ALLOCATE,
        id="a node does not reach another node's devices",
    ),
    pytest.param(
        [slice_("net", A, nodeSelector=zone("z1")), *pod_with(claim("c"))],
        {"c": ["r=g0"]},
        id="network pool is accessible from selected nodes",
    ),
    pytest.param(
        [slice_("net", A, nodeSelector=zone("z2")), *pod_with(claim("c"))],
        CANNOT_ALLOCATE,
        id="a network pool is inaccessible from other nodes",
    ),
    pytest.param(
        [
            slice_(
                "net",
                gpu("far", extra={"nodeName": "b"}),
                gpu("near", extra={"nodeSelector": zone("z1")}),
                gpu("every", extra={"allNodes": True}),
                perDeviceNodeSelection=True,
            ),
            *pod_with(claim("c", request("r", mode="All"))),
        ],
        {"c": ["r=near", "r=every"]},
        id="with perDeviceNodeSelection each device has its own nodes",
    ),
    pytest.param(
        [
            slice_(
                "net",
                A,
                nodeSelector={"nodeSelectorTerms": [{"matchFields": [{"key": "x", "operator": "In"}]}]},
            ),
            *pod_with(claim("c")),
        ],
        "error: gather pool information: failed to perform node selection for slice net",
        id="invalid node selector is an error",
    ),
    # classes and selectors
    pytest.param(
        [on_a(A, B), *pod_with(claim("c", request("r", model("b"))))],
        {"c": ["r=g1"]},
        id="a request's selectors narrow its class",
    ),
    pytest.param(
        [on_a(A), *pod_with(claim("c", request("r", of="none")))],
        "UAU DynamicResources: request r: device class none does not exist",
        id="a class that does not exist",
    ),
    pytest.param(
        [on_a(A), *pod_with(claim("c", first_of("r", alternative("x"), alternative("y", of="none"))))],
        "UAU DynamicResources: request r/y: device class none does not exist",
        id="a missing class in an unused alternative",
    ),
    pytest.param(
        [on_a(gpu("g0"), B), *pod_with(claim("c", request("r", model("b"))))],
        "error: claim default/c: selector #0: CEL runtime error: no such key: model",
        id="a selector that fails on a device ends the attempt",
    ),
    pytest.param(
        [on_a(A, gpu("g9")), *pod_with(claim("c", request("r", model("a"))))],
        {"c": ["r=g0"]},
        id="a failing selector is not reached after a match",
    ),
    pytest.param(
        [
            on_a(gpu("g0"), gpu("g1", model="a")),
            OTHER_CLAIM,
            *pod_with(claim("c", request("r", model("a")))),
        ],
        {"c": ["r=g1"]},
        id="a failing selector is not run on a device in use",
    ),
    pytest.param(
        [
            device_class("odd", model("a")),
            on_a(gpu("g0")),
            *pod_with(claim("c", request("r", of="odd"))),
        ],
        "error: class odd: selector #0: CEL runtime error: no such key: model",
        id="error names the class and its failing selector",
    ),
]


@pytest.mark.parametrize("objects, expected", ROWS)
def test_allocator_selects_devices_or_reports_reason(objects, expected):
    assert allocated(node("a", zone="z1"), node("b", zone="z2"), device_class(), *objects) == expected


@pytest.mark.parametrize(
    "gates, requests, expected",
    [
        pytest.param(
            "DRAPrioritizedList=false",
            [first_of("r", alternative("x"))],
            "UAU DynamicResources: resource claim default/c, request r: has subrequests, but the "
            "DRAPrioritizedList feature is disabled",
            id="firstAvailable",
        ),
        pytest.param(
            "DRAAdminAccess=false",
            [request("r", admin=True)],
            "error: claim default/c, request r: admin access is requested, but the feature is disabled",
            id="adminAccess",
        ),
        pytest.param(
            "DRAConsumableCapacity=false",
            [request("r", capacity={"memory": "1Gi"})],
            "error: claim default/c, request r: has capacity requests, but the DRAConsumableCapacity feature "
            "is disabled",
            id="capacity requests",
        ),
        pytest.param(
            "DynamicResourceAllocation=false", [request("r")], {}, id="claims are ignored without DRA"
        ),
    ],
)
def test_request_with_disabled_feature_is_rejected_or_ignored(gates, requests, expected):
    objects = [node("a"), device_class(), on_a(A), *pod_with(claim("c", *requests))]
    assert allocated(*objects, gates=gates) == expected


def test_distinct_constraint_without_gate_is_an_error():
    result = allocated(
        node("a"),
        device_class(),
        on_a(A),
        *pod_with(claim("c", distinct="numa")),
        gates="DRAConsumableCapacity=false",
    )
    assert result == "error: claim default/c, constraint #0: empty constraint (unsupported constraint type?)"
