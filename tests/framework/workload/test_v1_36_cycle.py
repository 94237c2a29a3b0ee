"""The group cycle of kube-scheduler 1.36.2: gating, order, placements and messages.

The profile argument `workloadCycle` selects a variant of the cycle. "Proposal" is KEP-5732 as first proposed.
"Current" (`RULES_OF_1_37`) is the release's own cycle, or that of 1.37 for 1.34, which has none.
"""

import pytest
from support.builders.core import group, node, pod, workload
from support.builders.devices import claim, device_class, gpu, pod_with_claims, slice_on
from support.runners.groups import RULES_OF_1_37, GroupRound, profile, rack

from kubestow.framework.definitions import names
from kubestow.framework.workload.proposal import Proposal
from kubestow.framework.workload.v1_36.variant import V1_36
from kubestow.framework.workload.v1_37 import V1_37

# The endings of a member's message, which say why it may not preempt on its own.
ONLY_GROUP_PREEMPTS = (
    "no new claims to deallocate, preemption: not eligible due to workload aware preemption enabled"
)
NO_PREEMPTION_IN_PLACEMENT = (
    "no new claims to deallocate, preemption: "
    "not eligible due to placement-based pod group scheduling limitation"
)
NOT_PERMITTED = (
    "pod group is unschedulable, waiting for minCount pods from a gang to be scheduled, "
    "one or more plugins asked to wait and no plugin rejected pod"
)
NO_VICTIMS = "No preemption victims found for incoming preemptor"


class Round(GroupRound):
    """A round of 1.36."""

    def __init__(self, *objects, **options):
        super().__init__(*objects, **{"release": "1.36", **options})


def member(name="p", *, cpu="2", of="g"):
    return pod(name).member(of).req(cpu=cpu)


# -- variants --


@pytest.mark.parametrize(
    "release, configuration, variant",
    [
        pytest.param("1.34", None, Proposal, id="1.34 defaults to Proposal"),
        pytest.param("1.34", RULES_OF_1_37, V1_37, id="1.34 with Current uses 1.37"),
        pytest.param("1.36", None, V1_36, id="1.36"),
        pytest.param("1.36", RULES_OF_1_37, V1_36, id="1.36 with Current uses 1.36"),
        pytest.param("1.36", profile(workloadCycle="Proposal"), Proposal, id="1.36 with Proposal"),
        pytest.param("1.37", None, V1_37, id="1.37"),
        pytest.param("1.37", RULES_OF_1_37, V1_37, id="1.37 with Current uses 1.37"),
        pytest.param("1.37", profile(workloadCycle="Proposal"), Proposal, id="1.37 with Proposal"),
    ],
)
def test_release_and_profile_select_variant(release, configuration, variant):
    round_ = GroupRound(
        node("a"), group("g"), pod("p").member("g"), release=release, configuration=configuration
    )
    assert type(round_.variant) is variant


def test_1_36_uses_upstream_placement_plugins():
    round_ = Round(node("a"), group("g"), member())
    assert [p.name for p in (*round_.variant.generators, *round_.variant.scorers)] == [
        names.TOPOLOGY_PLACEMENT_GENERATOR,
        names.NODE_RESOURCES_FIT,
        names.POD_GROUP_PODS_COUNT,
    ]


# -- minCount and gating --

FINISHED = member("q", cpu="1").on("a").changed(lambda doc: doc["status"].update(phase="Succeeded"))
ONE_OF_TWO_MEMBERS = [node("a", cpu="8"), group("g", gang=2), member("p", cpu="1")]


@pytest.mark.parametrize(
    "other, gated",
    [
        pytest.param([], ["p"], id="alone"),
        pytest.param([member("q", cpu="1")], [], id="pending member counts"),
        pytest.param([member("q", cpu="1").gated()], ["q"], id="gated member counts but stays gated"),
        pytest.param([member("q", cpu="1").terminating()], [], id="terminating pending member counts"),
        pytest.param([member("q", cpu="1").on("a")], [], id="running member counts"),
        pytest.param(
            [member("q", cpu="1").on("a").terminating()], [], id="a terminating running member counts"
        ),
        pytest.param([FINISHED], ["p"], id="finished member does not count"),
        pytest.param(
            [member("q", cpu="1").scheduler("other")], ["p"], id="member of another scheduler does not count"
        ),
    ],
)
def test_gang_is_gated_until_enough_members_exist(other, gated):
    round_ = Round(*ONE_OF_TWO_MEMBERS, *other)
    assert [key.partition("/")[2] for key in round_.document["gated"]] == gated
    assert ("p" in round_.trace) == ("p" not in gated)


def test_member_without_pod_group_is_gated():
    round_ = Round(node("a"), member())
    assert (round_.document["cycles"], round_.document["gated"]) == ([], ["default/p"])


def test_gated_member_holds_no_nomination():
    late = pod("late").req(cpu="2").priority(-1)
    objects = [node("a", cpu="2"), group("g", gang=2), member().nominated("a"), late]
    assert Round(*objects).placed == {"late": "a"}
    proposal_round = GroupRound(*objects, release="1.34")  # this variant keeps the nomination
    assert proposal_round.trace["late"]["result"] == "unschedulable"


def test_evicted_members_do_not_count_towards_min_count():
    """Once its running member is evicted, the gang is too small to be queued and preempts no pod."""
    objects = [
        node("a", cpu="2"),
        group("g", gang=2),
        member("p").priority(5),
        member("r").on("a").priority(0),
        pod("urgent").req(cpu="2").priority(9),
    ]
    gates = "TopologyAwareWorkloadScheduling=false,WorkloadAwarePreemption=false"
    assert Round(*objects, gates=gates).steps == ["mark r", "leave r", "bind urgent a"]


# -- order --


@pytest.mark.parametrize(
    "members, order",
    [
        pytest.param(
            [member("p").created(1), member("q").created(2)],
            "q p",
            id="the older member first at equal priority",
        ),
        pytest.param(
            [member("p").created(1).priority(5), member("q").created(2)], "p q", id="higher priority first"
        ),
        pytest.param([member("q"), member("p")], "q p", id="input order breaks ties"),
    ],
)
def test_members_are_tried_in_the_order_of_the_queue(members, order):
    round_ = Round(node("a", cpu="8"), group("g"), members)
    assert [key.partition("/")[2] for key in round_.group_cycles["g"]["pods"]] == order.split()


@pytest.mark.parametrize(
    "first, order",
    [
        pytest.param([], "lone p q", id="at the place of its first member"),
        pytest.param(
            [member("d").created(9).terminating()], "p q lone", id="a terminating member sets the position"
        ),
        pytest.param(
            [member("d").created(9).terminating().gated()],
            "lone p q",
            id="gated member does not set the position",
        ),
    ],
)
def test_group_is_tried_at_position_of_first_member(first, order):
    members = [member("p").created(3), member("q").created(1)]
    round_ = Round(node("a", cpu="8"), group("g", gang=2), first, pod("lone").created(5), members)
    assert list(round_.trace) == order.split()


def test_a_group_whose_waiting_members_are_all_being_deleted_has_no_cycle():
    round_ = Round(node("a"), group("g"), member().terminating())
    assert (round_.document["cycles"], round_.document["groups"]) == ([], [])


def test_mixed_scheduler_names_are_an_error():
    two_profiles = {"profiles": [{"schedulerName": "one"}, {"schedulerName": "two"}]}
    members = [member("p").scheduler("one"), member("q").scheduler("two").terminating()]
    round_ = Round(node("a", cpu="8"), group("g"), members, configuration=two_profiles)
    (cycle,) = round_.document["cycles"]
    assert (cycle["error"], cycle["filter"], cycle["feasible"]) == (True, {}, [])
    assert cycle["message"] == (
        'all pods in a single pod group should have the same .spec.schedulerName set, got: "two" and "one"'
    )
    assert round_.document["groups"] == []


def test_members_may_differ_in_priority():
    spec = group("g", gang=2, version="v1beta1", priority=7)
    round_ = Round(node("a", cpu="8"), spec, member("p").priority(1), member("q").priority(2))
    assert round_.placed == {"q": "a", "p": "a"}


# -- all are tried --


def test_all_members_are_tried_even_if_min_count_is_unreachable():
    round_ = Round(node("a", cpu="2"), group("g", gang=3), member().times(3))
    member_message = f"0/1 nodes are available: 1 Insufficient cpu. {ONLY_GROUP_PREEMPTS}"
    assert {name: cycle["message"] for name, cycle in round_.trace.items()} == {
        "p-0": NOT_PERMITTED,
        "p-1": member_message,
        "p-2": member_message,
    }
    (placement,) = round_.group_cycles["g"]["placements"]
    assert [(m["node"], m.get("permit")) for m in placement["members"]] == [
        ("a", "Wait"),
        (None, None),
        (None, None),
    ]


@pytest.mark.parametrize(
    "objects, permits",
    [
        pytest.param(
            [group("g", gang=2)], "Wait Success Success", id="gang succeeds once enough are assumed"
        ),
        pytest.param([group("g")], "Success Success Success", id="basic group always succeeds"),
        pytest.param(
            [group("g", gang=2), member("r").on("a")],
            "Success Success Success",
            id="gang with enough running members",
        ),
        pytest.param(
            [group("g", gang=2), member("r").on("a").terminating()],
            "Success Success Success",
            id="terminating members count",
        ),
    ],
)
def test_permit_waits_until_min_count_is_reached(objects, permits):
    round_ = Round(node("a", cpu="8"), *objects, member().times(3))
    (placement,) = round_.group_cycles["g"]["placements"]
    assert [m["permit"] for m in placement["members"]] == permits.split()


def test_a_gang_that_runs_still_needs_one_new_member():
    round_ = Round(node("a", cpu="2"), group("g", gang=1), member("r").on("a"), member())
    assert round_.group_cycles["g"]["result"] == "unschedulable"


def test_surplus_member_reports_own_reason():
    round_ = Round(node("a", cpu="4"), group("g", gang=2), member().times(3))
    assert round_.placed == {"p-0": "a", "p-1": "a"}
    assert (
        round_.trace["p-2"]["message"]
        == f"0/1 nodes are available: 1 Insufficient cpu. {ONLY_GROUP_PREEMPTS}"
    )
    entry = round_.group_cycles["g"]
    assert (entry["result"], "message" in entry, entry["placement"]) == ("scheduled", False, "")


# -- nominations --


def test_member_tries_nominated_node_first():
    nodes = [node("a", cpu="8"), node("b", cpu="3")]
    cycle = Round(nodes, group("g"), member().nominated("b")).trace["p"]
    assert (cycle["node"], cycle["feasible"]) == ("b", ["b"])


@pytest.mark.parametrize(
    "priority, node_",
    [
        pytest.param(0, "b", id="slot is reserved against priority 0"),
        pytest.param(1, "a", id="nothing is reserved against higher priority"),
    ],
)
def test_in_flight_member_takes_only_a_slot(priority, node_):
    """Node a has one pod slot and would score higher for p, but the later member q is nominated to it.

    While its group is being scheduled, q is *in flight*: its nomination counts as a pod of priority 0 without
    requests. Pod p must leave a slot for it only if p's own priority is no higher.
    """
    nodes = [node("a", cpu="8", pods=1), node("b", cpu="4")]
    members = [member("p").priority(priority).created(2), member("q").priority(0).created(1).nominated("a")]
    assert Round(nodes, group("g"), members).trace["p"]["node"] == node_


@pytest.mark.parametrize(
    "gang, result",
    [
        pytest.param(None, "scheduled", id="other members are scheduled"),
        pytest.param(2, "unschedulable", id="no member is scheduled"),
    ],
)
def test_a_member_that_fits_nowhere_keeps_its_nomination(gang, result):
    """The nomination still reserves the node against later pods of equal or lower priority."""
    nodes = [node("a", cpu="3"), node("b", cpu="1")]
    members = [member("p").created(9), member("q", cpu="3").created(8).nominated("b")]
    late = pod("late").req(cpu="1").created(1).select(hostname="b")
    round_ = Round(nodes, group("g", gang=gang), members, late)
    assert round_.group_cycles["g"]["result"] == result
    assert round_.trace["late"]["result"] == "unschedulable"
    not_nominated = Round(nodes, group("g", gang=gang), members[0], member("q", cpu="3").created(8), late)
    assert not_nominated.trace["late"]["node"] == "b"


def test_feasible_member_of_failed_gang_loses_nomination():
    members = [member("p").created(9).nominated("a"), member("q", cpu="9").created(8)]
    late = pod("late").req(cpu="2").created(1)
    round_ = Round(node("a", cpu="2"), group("g", gang=2), members, late)
    assert round_.trace["p"]["message"] == NOT_PERMITTED
    assert round_.trace["late"]["node"] == "a"


# -- placements --

RACKS = [*rack("r1", ("a", 4)), *rack("r2", ("b", 6)), *rack("r3", ("c", 2))]


def test_every_placement_is_tried_and_those_that_fit_are_scored():
    """NodeResourcesFit is the mean of CPU and memory: (100 + 50) / 2 in r1 and (66 + 50) / 2 in r2."""
    racks = [
        rack(r, (n, cpu), memory="4Gi") for r, n, cpu in (("r1", "a", 4), ("r2", "b", 6), ("r3", "c", 2))
    ]
    round_ = Round(
        *racks, group("g", "rack", gang=2), pod("p").member("g").req(cpu="2", memory="1Gi").times(2)
    )
    entry = round_.group_cycles["g"]
    assert [(p["name"], p["status"], p.get("scores"), p.get("total")) for p in entry["placements"]] == [
        ("r1", "Success", {"NodeResourcesFit": 75, "PodGroupPodsCount": 100}, 175),
        ("r2", "Success", {"NodeResourcesFit": 58, "PodGroupPodsCount": 100}, 158),
        ("r3", "Unschedulable", None, None),
    ]
    assert (entry["placement"], round_.placed) == ("r1", {"p-0": "a", "p-1": "a"})
    assert entry["placements"][2]["message"] == "pod group is unschedulable"


def test_one_placement_that_fits_is_not_scored():
    placements = Round(RACKS, group("g", "rack", gang=3), member().times(3)).group_cycles["g"]["placements"]
    assert [p["status"] for p in placements] == ["Unschedulable", "Success", "Unschedulable"]
    assert not any("scores" in p for p in placements)


def test_members_report_first_placement_if_none_fits():
    round_ = Round(RACKS, group("g", "rack", gang=4), member().times(4))
    text = "0/3 placements are available, first placement status: pod group is unschedulable, "
    preemption_message = (
        "workload aware preemption is not supported for pod groups with scheduling constraints"
    )
    assert round_.group_cycles["g"]["message"] == text + preemption_message
    assert {cycle["placement"] for cycle in round_.trace.values()} == {"r1"}
    assert [cycle["message"] for cycle in round_.trace.values()] == [
        NOT_PERMITTED,
        NOT_PERMITTED,
        *[f"0/1 nodes are available: 1 Insufficient cpu. {NO_PREEMPTION_IN_PLACEMENT}"] * 2,
    ]


def test_members_report_group_message_without_placements():
    round_ = Round(node("a", cpu="8"), group("g", "rack"), member().nominated("a"), pod("late").req(cpu="7"))
    text = (
        "no feasible placements found, "
        "workload aware preemption is not supported for pod groups with scheduling constraints"
    )
    assert (round_.trace["p"]["message"], round_.trace["p"]["filter"]) == (text, {})
    assert round_.group_cycles["g"]["placements"] == []
    assert round_.trace["late"]["result"] == "unschedulable"  # the member keeps its nominated node


@pytest.mark.parametrize(
    "running, text",
    [
        pytest.param("b c", "more than 1 domain found for pod group: r2, r3", id="in two racks"),
        pytest.param("x", "no topology domain found for pod default/r-0", id="on a node without the label"),
    ],
)
def test_running_members_without_common_rack_are_an_error(running, text):
    running_members = [member(f"r-{k}", cpu="1").on(name) for k, name in enumerate(running.split())]
    round_ = Round(RACKS, node("x"), group("g", "rack"), running_members, member("p", cpu="1"))
    entry = round_.group_cycles["g"]
    assert (entry["result"], entry["reason"]) == ("error", "SchedulerError")
    assert entry["message"] == f"cannot determine domain for already scheduled pods: {text}"
    assert round_.trace["p"]["error"]


def test_running_member_pins_rack():
    round_ = Round(
        RACKS, group("g", "rack"), member("r", cpu="1").on("c").terminating(), member("p", cpu="1")
    )
    assert [p["name"] for p in round_.group_cycles["g"]["placements"]] == ["r3"]


def test_group_has_no_placements_without_topology_gate():
    gates = "TopologyAwareWorkloadScheduling=false"
    round_ = Round(RACKS, group("g", "rack", gang=9), member().times(9), gates=gates)
    entry = round_.group_cycles["g"]
    assert (entry["placements"], entry["message"]) == ([], f"pod group is unschedulable, {NO_VICTIMS}")


# -- claims of the group --

GROUP_WITH_CLAIM = group("g", gang=2, resourceClaims=[{"name": "e0", "resourceClaimName": "c"}])


def test_members_share_a_claim_that_the_first_one_allocates():
    devices = device_class(), slice_on("a", gpu("g0")), slice_on("b", gpu("g1")), claim("c")
    nodes = [node(name, cpu="2") for name in "ab"]
    members = [pod_with_claims(name, "c").member("g").req(cpu="1") for name in "pq"]
    round_ = Round(nodes, devices, GROUP_WITH_CLAIM, members)
    assert round_.placed == {"p": "a", "q": "a"}
    assert ["allocations" in cycle for cycle in round_.trace.values()] == [True, False]


def test_idle_group_claim_is_deallocated_once():
    stuck = claim("c", has=[("r", "gone", "x")], at="gone")
    reserved = [{"resource": "podgroups", "name": "g"}]
    status = {**stuck.status.model_dump(by_alias=True), "reservedFor": reserved}
    stuck = stuck.model_copy(update={"status": type(stuck.status).model_validate(status)})
    members = [pod_with_claims(name, "c").member("g") for name in "pq"]
    round_ = Round(node("a"), device_class(), slice_on("a", gpu("g0")), stuck, GROUP_WITH_CLAIM, members)
    assert round_.steps == ["deallocate default/c", "bind p a", "bind q a"]


# -- errors --


def test_an_error_of_one_member_ends_the_groups_cycle():
    """One member has an invalid preferred term; the others report its error with a prefix."""
    members = [member("o").created(3), member("p").created(2).prefer_nodes(5, "x", "Gt", "many")]
    round_ = Round(node("a", cpu="9"), node("b", cpu="9"), group("g"), members, member("q").created(1))
    member_message = round_.trace["p"]["message"]
    assert member_message.startswith('running PreScore plugin "NodeAffinity"')
    group_message = f"failed to schedule other pod from a pod group: {member_message}"
    assert [round_.trace[name]["message"] for name in "oq"] == [group_message, group_message]
    assert [cycle["error"] for cycle in round_.trace.values()] == [True, True, True]
    entry = round_.group_cycles["g"]
    assert (entry["result"], entry["message"], "preemption" in entry) == ("error", group_message, False)
    assert round_.placed == {}


def test_groups_of_a_workload_have_the_same_cycle():
    spec = workload("w", {"name": "x", "policy": {"gang": {"minCount": 2}}})
    members = pod("p").req(cpu="2").replica("w", "x").times(2)
    assert Round(node("a", cpu="4"), spec, members).placed == {"p-0": "a", "p-1": "a"}
