"""List-valued device attributes (KEP-5491)."""

import pytest
from support.builders.core import cluster, node
from support.builders.devices import (
    DRIVER,
    allocated,
    claim,
    device_class,
    gpu,
    pod_with_claims,
    request,
    slice_on,
)
from support.oracle.feasibility import Case, both_engines

from kubestow.framework.dra.checker_view import PublishedDevices

CANNOT_ALLOCATE = "UAU DynamicResources: cannot allocate all claims"
ATTRIBUTES = f'device.attributes["{DRIVER}"]'


def allocate_request(*devices, match=None, distinct=None, count=2, selectors=(), **more):
    resource_claim = claim("c", request("r", *selectors, count=count), match=match, distinct=distinct)
    return allocated(
        node("a"), device_class(), slice_on("a", *devices), pod_with_claims("p", "c"), resource_claim, **more
    )


@pytest.mark.parametrize(
    "numa, match, distinct",
    [
        pytest.param([0, 0], True, False, id="two single values that are equal"),
        pytest.param([[0, 1], 1], True, False, id="a single value among several"),
        pytest.param([[0, 1], [1, 2]], True, False, id="two lists with a value in common"),
        pytest.param([[0, 1], [2, 3]], False, True, id="two disjoint lists"),
        pytest.param([[0, 0], 0], True, False, id="duplicate values count once"),
        pytest.param([[0], ["0"]], False, True, id="values of different types differ"),
        pytest.param([["v1.2.3", "v2.0.0"], "v2.0.0"], True, False, id="versions"),
        pytest.param([[True], False], False, True, id="Booleans"),
    ],
)
def test_constraints_compare_lists_by_intersection(numa, match, distinct):
    devices = [gpu(f"g{k}", numa=value) for k, value in enumerate(numa)]
    both = {"c": ["r=g0", "r=g1"]}
    assert allocate_request(*devices, match="numa") == (both if match else CANNOT_ALLOCATE)
    assert allocate_request(*devices, distinct="numa") == (both if distinct else CANNOT_ALLOCATE)


def test_match_constraint_needs_value_common_to_all_devices():
    devices = [gpu("g0", numa=[0, 1]), gpu("g1", numa=[1, 2]), gpu("g2", numa=[0, 2]), gpu("g3", numa=[1])]
    assert allocate_request(*devices, match="numa", count=3) == {"c": ["r=g0", "r=g1", "r=g3"]}


@pytest.mark.parametrize(
    "more", [{"gates": "DRAListTypeAttributes=false"}, {"release": "1.34"}], ids=["gate off", "1.34"]
)
def test_unsupported_list_attribute_counts_as_missing(more):
    devices = [gpu("g0", numa=[0, 1]), gpu("g1", numa=[1])]
    assert allocate_request(*devices, match="numa", **more) == CANNOT_ALLOCATE
    assert allocate_request(*devices, distinct="numa", **more) == CANNOT_ALLOCATE
    assert allocate_request(*devices, **more) == {"c": ["r=g0", "r=g1"]}


@pytest.mark.parametrize(
    "expression, expected",
    [
        pytest.param(f"{ATTRIBUTES}.numa.includes(1)", ["r=g0", "r=g1"], id="a list includes a value"),
        pytest.param(f"{ATTRIBUTES}.numa.includes(0)", ["r=g0"], id="a list lacks a value"),
        pytest.param(f"{ATTRIBUTES}.slot.includes(7)", ["r=g1"], id="a single value includes itself"),
        pytest.param(f'{ATTRIBUTES}.brand.includes("x")', ["r=g0"], id="strings"),
        pytest.param(f"{ATTRIBUTES}.ready.includes(true)", ["r=g0", "r=g1"], id="Booleans"),
        pytest.param(f'{ATTRIBUTES}.driver.includes(semver("2.0.0"))', ["r=g1"], id="list of versions"),
        pytest.param(
            f"{ATTRIBUTES}.numa.exists(n, n == 0) && 1 in {ATTRIBUTES}.numa", ["r=g0"], id="list operators"
        ),
    ],
)
def test_selectors_read_list_attributes(expression, expected):
    devices = [
        gpu("g0", numa=[0, 1], slot=6, brand=["x", "y"], ready=True, driver="v1.2.3"),
        gpu("g1", numa=[1], slot=7, brand="z", ready=[False, True], driver=["v1.2.3", "v2.0.0"]),
    ]
    assert allocate_request(*devices, count=len(expected), selectors=[expression]) == {"c": expected}


def test_checker_parses_list_attributes():
    snapshot = cluster(node("a"), slice_on("a", gpu("g0", numa=[0, 1], v=["v1.0.0"])))
    [device] = snapshot.resource_slices[0].spec.devices
    values = {
        name: PublishedDevices(snapshot).compared_values(item) for name, item in device.attributes.items()
    }
    assert values == {"numa": {("int", 0), ("int", 1)}, "v": {("version", "1.0.0")}}


def pair(name, constraint="match"):
    """Return a claim for two devices with a "match" or a "distinct" constraint on `numa`."""
    return claim(name, request("r", count=2), **{constraint: "numa"})


A, B, GPU = node("a"), node("b"), device_class()
P, Q = pod_with_claims("p", "x"), pod_with_claims("q", "y")
CASES = [
    Case(
        "two claims on one node, each with a value of its own",
        cluster(
            A,
            GPU,
            slice_on("a", *(gpu(f"g{k}", numa=n) for k, n in enumerate([[0, 1], 0, [1, 2], 2]))),
            pair("x"),
            pair("y"),
            P,
            Q,
        ),
        {"aa"},
        ("p", "q"),
    ),
    Case(
        "one device cannot serve two values",
        cluster(
            A,
            GPU,
            slice_on("a", *(gpu(f"g{k}", numa=n) for k, n in enumerate([[0, 1], 0, 1]))),
            pair("x"),
            pair("y"),
            P,
            Q,
        ),
        set(),
        ("p", "q"),
    ),
    Case(
        "lists that have a value in common are not distinct",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0", numa=[0, 1]), gpu("g1", numa=[1, 2])),
            slice_on("b", gpu("g0", numa=[0, 1]), gpu("g1", numa=[2])),
            pair("x", "distinct"),
            P,
        ),
        {"b"},
    ),
    Case(
        "three devices need a value that all of them have",
        cluster(
            A,
            B,
            GPU,
            slice_on("a", gpu("g0", numa=[0, 1]), gpu("g1", numa=[1, 2]), gpu("g2", numa=[0, 2])),
            slice_on("b", gpu("g0", numa=[0, 1]), gpu("g1", numa=[1, 2]), gpu("g2", numa=[1])),
            claim("x", request("r", count=3), match="numa"),
            P,
        ),
        {"b"},
    ),
]


@both_engines
@pytest.mark.parametrize("case", CASES, ids=Case.title)
def test_list_constraints_determine_allowed_nodes(engine, case):
    assert engine(case) == case.allowed
