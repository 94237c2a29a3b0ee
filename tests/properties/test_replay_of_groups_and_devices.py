"""The replay rejects invalid placements, allocations and deallocations."""

import pytest
from support.assertions.plans import OPTIONS
from support.assertions.tampering import Tampering, set_fields, with_steps
from support.builders.core import cluster, group, node, pod
from support.builders.devices import (
    DRIVER,
    claim,
    device_class,
    gpu,
    pod_with_claims,
    request,
    slice_,
    slice_on,
)

from kubestow.framework.build import build_cluster
from kubestow.models.plan import Binding, Placement, Step
from kubestow.outcomes.replay import ReplayFailure, replay
from kubestow.solver.api import solve

# Rack r1 has a (g0 free, g1 used by v) and b (g0 allocated to an unused claim). Rack r2 has c (g0 free).
ROUND = cluster(
    [node(name, cpu="1").label(rack=rack) for name, rack in (("a", "r1"), ("b", "r1"), ("c", "r2"))],
    device_class("gpu"),
    slice_on("a", gpu("g0"), gpu("g1")),
    slice_on("b", gpu("g0")),
    slice_on("c", gpu("g0")),
    claim("held", has=[("r", "a", "g1")], at="a", users=["v"]),
    claim("idle", has=[("r", "b", "g0")], at="b"),
    pod_with_claims("v", "held").on("a"),
    group("g", "rack", gang=2),
    claim("x"),
    claim("y"),
    claim("z"),
    pod_with_claims("m", "x").req(cpu="1").member("g"),
    pod_with_claims("n", "y").req(cpu="1").member("g"),
    pod("w").req(cpu="9"),
)
DEALLOCATE = Step(deallocate="default/idle")
BIND_M, BIND_N = Step(bind="default/m", node="a"), Step(bind="default/n", node="b")
STEPS = (DEALLOCATE, BIND_M, BIND_N)


def allocation(name, node, *devices, **more):
    """Return an entry of a plan's `allocations`."""
    results = [{"request": "r", "driver": DRIVER, "pool": p, "device": d, **more} for p, d in devices]
    return {"claim": f"default/{name}", "node": node, "devices": results}


X, Y = allocation("x", "a", ("a", "g0")), allocation("y", "b", ("b", "g0"))


def allocations(*entries):
    return set_fields(allocations=lambda _: entries)


def combined(*changes):
    def change(plan):
        for single_change in changes:
            plan = single_change(plan)
        return plan

    return change


TAMPERINGS = [
    Tampering(
        "a claim is not deallocated first",
        with_steps(BIND_M, BIND_N),
        "step 1 binds default/n to b: DynamicResources: cannot allocate all claims",
    ),
    Tampering(
        "an unknown claim",
        with_steps(Step(deallocate="default/no"), BIND_M),
        "step 0 names an unknown claim",
    ),
    Tampering(
        "a claim deallocated twice",
        with_steps(DEALLOCATE, DEALLOCATE),
        "step 1 deallocates default/idle, which is not allocated",
    ),
    Tampering(
        "a claim without devices deallocated",
        with_steps(Step(deallocate="default/x")),
        "step 0 deallocates default/x, which is not allocated",
    ),
    Tampering(
        "the claim of a running pod deallocated",
        with_steps(Step(deallocate="default/held"), *STEPS),
        "step 0 deallocates default/held, which is reserved for other pods",
    ),
    Tampering(
        "a device of another node",
        allocations(allocation("x", "a", ("c", "g0")), Y),
        "step 1 binds default/m to a with device gpu.example.com/c/g0, which the node cannot access",
    ),
    Tampering(
        "a device that another claim has",
        allocations(allocation("x", "a", ("a", "g1")), Y),
        "step 1 binds default/m to a with device gpu.example.com/a/g1, which is unavailable",
    ),
    Tampering(
        "more devices than the claim asks for",
        allocations(allocation("x", "a", ("a", "g0"), ("a", "g1")), Y),
        "step 1 binds default/m to a with 2 devices for r, not 1",
    ),
    Tampering("no device", allocations(allocation("x", "a"), Y), "with request r allocated 0 times"),
    Tampering(
        "an unknown request",
        allocations({**X, "devices": [{**X["devices"][0], "request": "s"}]}, Y),
        "with request r allocated 0 times",
    ),
    Tampering(
        "admin access that was not requested",
        allocations(allocation("x", "a", ("a", "g0"), adminAccess=True), Y),
        "with device gpu.example.com/a/g0 in a mode that r does not request",
    ),
    Tampering(
        "a share of a device that cannot be shared",
        allocations(allocation("x", "a", ("a", "g0"), shareID="s"), Y),
        "with device gpu.example.com/a/g0 in a mode that r does not request",
    ),
    Tampering(
        "consumed capacity that was not requested",
        allocations(allocation("x", "a", ("a", "g0"), consumedCapacity={"gpu.example.com/memory": "1"}), Y),
        "with device gpu.example.com/a/g0 with amounts that r does not request",
    ),
    Tampering(
        "an allocation that names the wrong node",
        allocations(allocation("x", "b", ("a", "g0")), Y),
        "with devices that are not allocated for node a",
    ),
    Tampering(
        "an unknown device",
        allocations(allocation("x", "a", ("a", "g7")), Y),
        "allocations do not match the steps",
    ),
    Tampering("an allocation is not listed", allocations(Y), "allocations do not match the steps"),
    Tampering("an allocation is listed twice", allocations(X, X, Y), "allocations do not match the steps"),
    Tampering(
        "devices for an unused claim",
        allocations(X, Y, allocation("z", "c", ("c", "g0"))),
        "claim default/z is allocated but no pod uses it",
    ),
    Tampering(
        "half a gang", combined(with_steps(BIND_M), allocations(X)), "gang default/g has only 1 of 2 members"
    ),
    Tampering(
        "a gang in two racks",
        combined(
            with_steps(BIND_M, Step(bind="default/n", node="c")),
            allocations(X, allocation("y", "c", ("c", "g0"))),
        ),
        "pod group default/g is in more than one domain of rack: r1, r2",
    ),
    Tampering(
        "a placement is not listed",
        set_fields(placements=lambda _: ()),
        "placements do not match the domains",
    ),
    Tampering(
        "a placement is listed twice",
        set_fields(placements=lambda plan: plan.placements * 2),
        "placements do not match the domains",
    ),
    Tampering(
        "another domain",
        set_fields(
            placements=lambda _: (Placement(pod_group="default/g", key="rack", domain="r2", scheduled=2),)
        ),
        "placements do not match the domains",
    ),
    Tampering(
        "another number of members",
        set_fields(
            placements=lambda _: (Placement(pod_group="default/g", key="rack", domain="r1", scheduled=3),)
        ),
        "placements do not match the domains",
    ),
]


@pytest.fixture(scope="module")
def plan():
    """The round's plan, with a fixed order of steps and a fixed choice of devices."""
    solved = solve(ROUND, OPTIONS)
    assert len(solved.placed()) == 2
    bindings = (Binding(pod="default/m", node="a"), Binding(pod="default/n", node="b"))
    return combined(with_steps(*STEPS), allocations(X, Y), set_fields(bindings=lambda _: bindings))(solved)


def test_untampered_plan_replays(plan):
    replay(build_cluster(ROUND), plan)


@pytest.mark.parametrize("row", TAMPERINGS, ids=Tampering.title)
def test_tampered_plan_is_rejected(plan, row):
    with pytest.raises(ReplayFailure) as failure:
        replay(build_cluster(ROUND), row.change(plan))
    assert row.message in str(failure.value)


def test_replay_rejects_gang_bound_before_its_last_victim_leaves():
    """The same steps in another order are refused: w would leave after the first member is bound."""
    snapshot = cluster(
        node("a", cpu="1"),
        node("b", cpu="1"),
        group("g", gang=2),
        pod("v").req(cpu="1").priority(0).on("a"),
        pod("w").req(cpu="1").priority(0).on("b"),
        pod("m").req(cpu="1").priority(5).member("g").times(2),
    )
    plan = solve(snapshot, OPTIONS)
    assert len(plan.evictions) == 2
    replay(build_cluster(snapshot), plan)
    eviction_steps = {
        name: (Step(mark=f"default/{name}"), Step(leave=f"default/{name}")) for name in ("v", "w")
    }
    bind_steps = {b.node: Step(bind=b.pod, node=b.node) for b in plan.nominations}
    reordered = with_steps(*eviction_steps["v"], bind_steps["a"], *eviction_steps["w"], bind_steps["b"])(plan)
    with pytest.raises(ReplayFailure, match="default/w is evicted but no preemptor is placed on its node"):
        replay(build_cluster(snapshot), reordered)


def test_shared_claim_is_checked_on_node_of_first_user():
    """The claim gets all devices of node a, where its first user goes; those of b do not matter."""
    snapshot = cluster(
        [node("a", cpu="1"), node("b", cpu="1"), device_class("gpu")],
        slice_on("b", gpu("g0")),
        slice_("net", gpu("n0"), allNodes=True),
        claim("x", request("r", mode="All")),
        pod_with_claims("q", "x").req(cpu="1").created(1).select(hostname="b"),
        pod_with_claims("p", "x").req(cpu="1").created(9).select(hostname="a"),
    )
    plan = solve(snapshot, OPTIONS)
    assert [a["devices"][0]["device"] for a in plan.allocations] == ["n0"]
    assert len(plan.placed()) == 2
