"""The topology view of a round: domains, nodes, pods and devices."""

import pytest
from support.builders.core import KEYS, cluster, group, node, pod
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
from support.runners.groups import rack

from kubestow.framework.build import build_cluster
from kubestow.models.errors import InputError
from kubestow.reports.placement.domains import default_topology_key, topology
from kubestow.solver.api import solve_greedy_round, solve_round
from kubestow.solver.options import SolveOptions

OPTIONS = SolveOptions(workers=1)
MEMBER = pod("m").req(cpu="2").priority(10).member("g")
RACKS = [rack("r1", ("a", 4), ("b", 4)), rack("r10", ("c", 4)), rack("r2", ("d", 4))]


def solved_topology(*objects, key=None):
    snapshot = cluster(*objects)
    return topology(solve_round(snapshot, OPTIONS), key)


# name -> (objects, the key that is chosen)
KEYS_OF_ROUNDS = {
    "key required by most pod groups": (
        [
            node("a").label(rack="r1", row="w1", block="b1"),
            [group("g", "row"), group("h", "rack"), group("i", "rack", "block")],
            [pod(name).member(name) for name in "ghi"],
        ],
        "rack",
    ),
    "tie goes to the key with more domains": (
        [
            node("a").label(rack="r1", block="b1"),
            node("b").label(rack="r2", block="b1"),
            group("g", "block", "rack"),
            MEMBER,
        ],
        "rack",
    ),
    "key that no node has is skipped": (
        [node("a", zone="z1"), group("g", "rack"), MEMBER],
        KEYS["zone"],
    ),
    "key of a group without pending pods is skipped": (
        [node("a").label(rack="r1"), group("g", "rack"), pod("old").member("g").on("a"), pod("p")],
        None,
    ),
    "preferred key if none is required": (
        [
            node("a", zone="z1").label(rack="r1"),
            group("g", schedulingConstraints={"topology": [{"key": "rack", "mode": "Preferred"}]}),
            MEMBER,
        ],
        "rack",
    ),
    "the key that selects device access": (
        [
            node("a", zone="z1").label({KEYS["region"]: "e"}),
            device_class(),
            slice_("net", gpu("n0"), nodeSelector=zone("z1")),
            pod("p").spread("region"),
        ],
        KEYS["zone"],
    ),
    "topology spread key": ([node("a").label(rack="r1"), pod("p").spread("rack")], "rack"),
    "the key of a pod affinity": (
        [node("a").label(rack="r1"), pod("p").label(app="x").affinity("rack")],
        "rack",
    ),
    "hostname is never chosen": ([node("a"), pod("p").label(app="x").anti("hostname")], None),
    "zones by default": ([node("a", zone="z1"), pod("p")], KEYS["zone"]),
}


@pytest.mark.parametrize("name", KEYS_OF_ROUNDS)
def test_default_key_follows_constraints_of_round(name):
    objects, key = KEYS_OF_ROUNDS[name]
    assert default_topology_key(build_cluster(cluster(objects))) == key


def test_domains_and_nodes_sort_naturally():
    view = solved_topology(RACKS, group("g", "rack"), MEMBER)
    assert [d.domain for d in view.domains] == ["r1", "r2", "r10"]
    assert [n.node for n in view.domains[0].nodes] == ["a", "b"]


def test_unlabelled_nodes_form_last_domain():
    view = solved_topology(RACKS, node("x"), group("g", "rack"), MEMBER)
    assert view.domains[-1].domain is None
    assert [n.node for n in view.domains[-1].nodes] == ["x"]


def test_without_key_all_nodes_are_one_domain():
    view = solved_topology(node("a"), node("b"), pod("p"))
    assert view.key is None
    assert [len(d.nodes) for d in view.domains] == [2]


def test_explicit_key_defines_domains():
    assert [
        d.domain for d in solved_topology(node("a"), node("b"), pod("p"), key=KEYS["hostname"]).domains
    ] == [
        "a",
        "b",
    ]


def test_key_that_no_node_has_is_refused():
    with pytest.raises(InputError, match="no node has the label rack; available: kubernetes"):
        solved_topology(node("a"), pod("p"), key="rack")


def test_enclosing_domain_is_shown_if_unique():
    nodes = [node("a").label(rack="r1", block="b1"), node("b").label(rack="r1", block="b1")]
    nodes += [node("c").label(rack="r2", block="b1"), node("d").label(rack="r2", block="b2")]
    view = solved_topology(nodes, group("g", "rack", "block"), MEMBER, key="rack")
    assert [d.within for d in view.domains] == [{"block": "b1"}, {}]


def test_pods_are_placed_running_or_evicted():
    victim = pod("v").req(cpu="4").priority(0).on("a")
    survivor = pod("s").req(cpu="1").priority(20).on("b")
    view = solved_topology(
        rack("r1", ("a", 4), ("b", 4)), victim, survivor, pod("p").req(cpu="4").priority(10)
    )
    (domain,) = view.domains
    assert [[(p.pod, p.state) for p in n.pods] for n in domain.nodes] == [
        [("default/p", "placed"), ("default/v", "evicted")],
        [("default/s", "running")],
    ]


def test_greedy_plan_has_topology_view():
    snapshot = cluster(rack("r1", ("a", 4)), group("g", "rack", gang=2), MEMBER.times(2))
    view = topology(solve_greedy_round(snapshot))
    assert [p.pod_group for p in view.domains[0].nodes[0].pods] == ["default/g", "default/g"]


def test_groups_report_counts_and_domains():
    view = solved_topology(
        RACKS,
        group("g", "rack", gang=2),
        group("h", gang=3),
        MEMBER.named("old").on("a"),
        MEMBER.times(3),
        pod("n").req(cpu="4").member("h").times(3),
        pod("late").member("h").gated(),
    )
    g, h = view.groups
    # `waiting` counts the members that were pending before the round, and `standing` those on nodes after it.
    assert (g.waiting, g.placed, g.standing) == (3, 3, 3 + 1)  # with the member `old`
    assert (g.min_count, g.domains) == (2, ("r1",))
    assert (h.waiting, h.placed, h.standing) == (3 + 1, 0, 0)  # with the member `late`
    assert (h.min_count, h.domains) == (3, ())


def test_amounts_cover_cpu_and_requested_extended_resources():
    view = solved_topology(
        node("a", cpu="4").offer({"example.com/gpu": "2", "example.com/fpga": "1"}),
        pod("p").req({"cpu": "500m", "example.com/gpu": "1"}),
    )
    (only,) = view.domains[0].nodes
    assert [(a.resource, a.requested, a.allocatable) for a in only.amounts] == [
        ("cpu", 500, 4000),
        ("example.com/gpu", 1, 2),
    ]


GPUS = [node("a", zone="z1"), node("b", zone="z1"), node("c", zone="z2"), device_class()]


def states(devices):
    return [(d.device, d.state, d.placed, d.holders) for d in devices]


def test_devices_are_listed_where_accessible():
    view = solved_topology(
        GPUS,
        slice_on("a", gpu("g0")),
        slice_("net", gpu("n0"), nodeSelector=zone("z1")),
        slice_("far", gpu("f0"), allNodes=True),
        slice_on("c", gpu("old"), name="c-old", generation=0),
        slice_on("c", gpu("g0")),
    )
    z1, z2 = view.domains
    assert [d.device for d in z1.nodes[0].devices] == ["a/g0"]
    assert [d.device for d in z1.devices] == ["net/n0"]
    assert [d.device for d in z2.nodes[0].devices] == ["c/g0"]
    assert [d.device for d in view.devices] == ["far/f0"]


def test_devices_report_state_and_holders():
    view = solved_topology(
        GPUS,
        slice_on("a", gpu("g0"), gpu("g1"), gpu("g2"), gpu("g3")),
        claim("held", has=[("r", "a", "g0")], at="a", users=["v"]),
        pod_with_claims("v", "held").priority(20).on("a"),
        claim("idle", has=[("r", "a", "g1")], at="a"),
        [claim("x"), group("g", gang=1), pod_with_claims("p", "x").member("g")],
    )
    assert states(view.domains[0].nodes[0].devices) == [
        ("a/g0", "taken", False, ("default/v",)),
        ("a/g1", "taken", False, ("claim default/idle",)),
        ("a/g2", "taken", True, ("default/g",)),
        ("a/g3", "free", False, ()),
    ]


def test_device_of_victim_is_shown_with_new_holder():
    view = solved_topology(
        GPUS[:1],
        device_class(),
        slice_on("a", gpu("g0")),
        claim("held", has=[("r", "a", "g0")], at="a", users=["v"]),
        pod_with_claims("v", "held").priority(0).on("a"),
        claim("x"),
        pod_with_claims("p", "x").priority(10),
    )
    assert states(view.domains[0].nodes[0].devices) == [("a/g0", "taken", True, ("default/p",))]


def test_admin_access_leaves_device_free():
    view = solved_topology(
        GPUS, slice_on("a", gpu("g0")), claim("x", request("r", admin=True)), pod_with_claims("p", "x")
    )
    assert states(view.domains[0].nodes[0].devices) == [("a/g0", "free", False, ())]


def test_shared_device_has_several_holders():
    shared = gpu("g0", shared=True, capacity={"memory": "4"})
    view = solved_topology(
        GPUS[:1],
        device_class(),
        slice_on("a", shared),
        [claim(c, request("r", capacity={"memory": "2"})) for c in "xy"],
        pod_with_claims("p", "x"),
        pod_with_claims("q", "y"),
    )
    assert states(view.domains[0].nodes[0].devices) == [("a/g0", "taken", True, ("default/p", "default/q"))]


def test_allocated_partition_marks_full_card_spent():
    full = gpu("full", takes={"card": {"memory": "4"}}, model="full")
    halves = [gpu(f"half-{k}", takes={"card": {"memory": "2"}}, model="half") for k in range(2)]
    view = solved_topology(
        GPUS[:1],
        device_class(),
        slice_on("a", full, *halves, counters={"card": {"memory": "4"}}),
        claim("x", first_of("r", alternative("half", model("half")))),
        pod_with_claims("p", "x"),
    )
    assert [d.state for d in view.domains[0].nodes[0].devices] == ["spent", "taken", "free"]


def test_group_claim_is_attributed_to_group():
    view = solved_topology(
        GPUS[:1],
        device_class(),
        slice_on("a", gpu("g0")),
        claim("x"),
        group("g", gang=2, resourceClaims=[{"name": "e0", "resourceClaimName": "x"}]),
        [pod_with_claims(name, "x").member("g") for name in "pq"],
    )
    assert states(view.domains[0].nodes[0].devices) == [("a/g0", "taken", True, ("default/g",))]
