"""Converting a solution's device counts into allocations for each claim."""

from collections import Counter

import pytest
from support.builders.core import cluster, group, node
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

from kubestow.solver.api import solve
from kubestow.solver.options import SolveOptions

GPU = device_class()
A, B = node("a", zone="z1"), node("b", zone="z1")
p, q = pod_with_claims("p", "x"), pod_with_claims("q", "y")


def solved(*objects):
    plan = solve(cluster(*objects), SolveOptions(workers=1))
    assert plan.status == "OPTIMAL"
    return plan


def devices_by_claim(plan):
    """Return each claim's devices as `request=pool/device`."""
    return {
        item["claim"].partition("/")[2]: [
            f"{d['request']}={d['pool']}/{d['device']}" for d in item["devices"]
        ]
        for item in plan.allocations
    }


def node_by_claim(plan):
    return {item["claim"].partition("/")[2]: item["node"] for item in plan.allocations}


def test_each_device_is_allocated_once():
    """Twelve pods of one class, two devices each, on three nodes of eight."""
    nodes = [node(n) for n in "abc"]
    slices = [slice_on(n, *(gpu(f"g{k}") for k in range(8))) for n in "abc"]
    claims = [claim(f"c{k}", request("r", count=2)) for k in range(12)]
    plan = solved(nodes, GPU, slices, claims, [pod_with_claims(f"p{k:02d}", f"c{k}") for k in range(12)])
    uses = Counter(device for devices in devices_by_claim(plan).values() for device in devices)
    assert len(plan.bindings) == 12
    assert len(uses) == 24
    assert set(uses.values()) == {1}
    node_by_pod = {b.pod: b.node for b in plan.bindings}
    assert all(
        claim_node == node_by_pod[f"default/p{int(name[1:]):02d}"]
        for name, claim_node in node_by_claim(plan).items()
    )


def test_match_constraint_holds_for_each_pod_of_class():
    """Devices alternate between links 0 and 1, and each pod must get a pair on one link."""
    devices = [gpu(f"g{k}", link=k % 2) for k in range(4)]
    pairs = [claim(c, request("r", count=2), match="link") for c in "xy"]
    allocated = devices_by_claim(solved(A, GPU, slice_on("a", *devices), pairs, p, q))
    links = sorted(sorted(int(device[-1]) % 2 for device in devices) for devices in allocated.values())
    assert links == [[0, 0], [1, 1]]


def test_alternatives_are_divided_over_a_class():
    devices = [gpu("g0", model="m"), gpu("g1", model="n"), gpu("g2", model="n")]
    claims = [
        claim(c, first_of("r", alternative("s", model("m")), alternative("t", model("n")))) for c in "xyz"
    ]
    allocated = devices_by_claim(
        solved(A, GPU, slice_on("a", *devices), claims, p, q, pod_with_claims("s", "z"))
    )
    assert sorted(device for devices in allocated.values() for device in devices) == [
        "r/s=a/g0",
        "r/t=a/g1",
        "r/t=a/g2",
    ]


def test_all_mode_allocates_every_device_once():
    devices = [gpu("g0", model="m"), gpu("g1", model="n"), gpu("g2", model="m")]
    plan = solved(A, GPU, slice_on("a", *devices), claim("x", request("r", mode="All")), p)
    assert devices_by_claim(plan) == {"x": ["r=a/g0", "r=a/g1", "r=a/g2"]}


def test_allocation_keeps_request_order():
    plan = solved(
        A, GPU, slice_on("a", gpu("g0", model="m"), gpu("g1")), claim("x", request("s"), request("r")), p
    )
    assert [device.partition("=")[0] for device in devices_by_claim(plan)["x"]] == ["s", "r"]


def test_admin_access_does_not_consume_device():
    """Two claims share one device, because admin access ignores other allocations."""
    plan = solved(A, GPU, slice_on("a", gpu("g0")), claim("x"), claim("y", request("r", admin=True)), p, q)
    assert devices_by_claim(plan) == {"x": ["r=a/g0"], "y": ["r=a/g0"]}
    by_claim = {item["claim"]: item["devices"][0] for item in plan.allocations}
    assert by_claim["default/y"]["adminAccess"] is True
    assert not by_claim["default/x"].get("adminAccess")


def test_shares_have_distinct_ids_and_consumed_capacity():
    shared = gpu("g0", shared=True, capacity={"memory": "4"})
    claims = [claim(c, request("r", capacity={"memory": "2"})) for c in "xy"]
    plan = solved(A, GPU, slice_on("a", shared), claims, p, q)
    results = [item["devices"][0] for item in plan.allocations]
    assert len({result["shareID"] for result in results}) == 2
    assert [result["consumedCapacity"] for result in results] == [{"memory": "2"}] * 2


def test_allocation_has_node_only_for_local_devices():
    plan = solved(A, B, GPU, slice_("net", gpu("n0"), nodeSelector=zone("z1")), claim("x"), p)
    assert node_by_claim(plan) == {"x": None}
    local = solved(A, GPU, slice_on("a", gpu("g0")), claim("x"), p)
    assert node_by_claim(local) == {"x": "a"}


def test_shared_claim_is_allocated_once():
    plan = solved(A, GPU, slice_on("a", gpu("g0"), gpu("g1")), claim("x"), p, pod_with_claims("q", "x"))
    assert len(plan.bindings) == 2
    assert devices_by_claim(plan) == {"x": ["r=a/g0"]}


def test_unscheduled_gang_gets_no_allocation():
    plan = solved(
        A,
        GPU,
        slice_on("a", gpu("g0")),
        group("g", gang=2),
        claim("x"),
        claim("y"),
        p.member("g"),
        q.member("g"),
    )
    assert plan.allocations == ()


# name -> (claims and running pods, the steps of the plan that are no binding)
STEPS = {
    "an idle claim gives its device back first": (
        [claim("idle", has=[("r", "a", "g0")], at="a"), claim("x")],
        [{"deallocate": "default/idle"}],
    ),
    "an unneeded device stays allocated": ([claim("idle", has=[("r", "b", "g0")], at="b"), claim("x")], []),
    "a victim's claim gives it back by itself": (
        [
            claim("held", has=[("r", "a", "g0")], at="a", users=["v"]),
            pod_with_claims("v", "held").priority(0).on("a"),
            claim("x"),
        ],
        [{"mark": "default/v"}, {"leave": "default/v"}],
    ),
    "the pod's own claim is allocated elsewhere": (
        [claim("x", has=[("r", "b", "g0")], at="b", users=["p"])],
        [{"deallocate": "default/x"}],
    ),
}


@pytest.mark.parametrize("name", STEPS)
def test_claims_are_deallocated_only_if_needed(name):
    objects, steps = STEPS[name]
    slices = [slice_on(n, gpu("g0")) for n in "ab"]
    plan = solved(A, B, GPU, slices, objects, p.priority(10).select(hostname="a"))
    assert plan.placed() == {"default/p": "a"}
    assert [step.model_dump() for step in plan.steps if step.bind is None] == steps
