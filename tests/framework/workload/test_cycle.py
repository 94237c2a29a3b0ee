"""The scheduling cycle of a pod group, in two variants.

The *proposal* variant follows KEP-5732 as first proposed. It is the default of the 1.34 rounds used here
(`configuration=None`); `RULES_OF_1_37` selects the variant of kube-scheduler 1.37 instead.
"""

from collections import Counter

import pytest
from support.builders.core import budget, group, node, pod, workload
from support.runners.groups import RULES_OF_1_37, GroupRound, profile, rack

from kubestow.framework.definitions import names

both_variants = pytest.mark.parametrize("configuration", [None, RULES_OF_1_37], ids=["proposal", "1.37"])


def workers(count, cpu="2", **more):
    return pod("p").member("g").req(cpu=cpu, **more).times(count)


# -- all or nothing --

A4_B3 = [node("a", cpu="4"), node("b", cpu="3")]


@both_variants
@pytest.mark.parametrize(
    "nodes, placed",
    [
        pytest.param(A4_B3, {"p-0": "a", "p-1": "a", "p-2": "b"}, id="three of four start, the fourth waits"),
        pytest.param([node("a", cpu="4"), node("b", cpu="1")], {}, id="two of four do not start"),
    ],
)
def test_gang_starts_only_with_min_count_members(nodes, placed, configuration):
    """The nodes have 4 and 3, or 4 and 1 free CPUs; each member requests 2."""
    members = workers(4).nodes("hostname", "In", "a", "b")
    round_ = GroupRound(nodes, group("g", gang=3), members, configuration=configuration)
    assert sorted(round_.placed) == sorted(placed)
    assert sorted(round_.placed.values()) == sorted(placed.values())


ONE_RACK_EACH = [*rack("r1", ("a", 6)), *rack("r2", ("b", 8))]


@both_variants
@pytest.mark.parametrize(
    "objects, placed",
    [
        pytest.param(
            [ONE_RACK_EACH, group("g", "rack", gang=4), workers(4)], {"b": 4}, id="one rack fits all members"
        ),
        pytest.param(
            [ONE_RACK_EACH, group("g", "rack", gang=5), workers(5)], {}, id="no rack fits all members"
        ),
        pytest.param(
            [ONE_RACK_EACH, group("g", "rack", gang=4), workers(5)],
            {"b": 4},
            id="one rack fits minCount members",
        ),
        pytest.param(
            [rack("r1", ("a", 6)), rack("r2", ("b", 4)), group("g", "rack", gang=2), workers(3)],
            {"a": 3},
            id="rack that fits more members wins",
        ),
        pytest.param(
            [
                ONE_RACK_EACH,
                group("g", "rack", gang=3),
                pod("r").member("g").req(cpu="2").on("a"),
                workers(2),
            ],
            {"a": 2},
            id="rack of the running member",
        ),
        pytest.param(
            [
                ONE_RACK_EACH,
                group("g", "rack", gang=4),
                pod("r").member("g").req(cpu="2").on("a"),
                workers(3),
            ],
            {},
            id="too few fit in the running member's rack",
        ),
        pytest.param(
            [
                ONE_RACK_EACH,
                group("g", "rack", gang=1),
                pod("r").member("g").on("a"),
                pod("s").member("g").on("b"),
                workers(1),
            ],
            {},
            id="members run in two racks",
        ),
        pytest.param(
            [node("x", cpu="9"), group("g", "rack", gang=1), workers(1)], {}, id="no node has the label"
        ),
        pytest.param(
            [node("x", cpu="9"), rack("r1", ("a", 2)), group("g", "rack", gang=2), workers(2)],
            {},
            id="nodes without the label are excluded",
        ),
        pytest.param([A4_B3, group("g", gang=3), workers(2)], {}, id="too few members"),
        pytest.param(
            [A4_B3, group("g", gang=2), workers(1), workers(1).named("q").gated()], {}, id="one is gated"
        ),
        pytest.param([A4_B3, workers(1)], {}, id="no such group"),
        pytest.param(
            [A4_B3, group("g", gang=2), pod("r").member("g").on("a"), workers(1).build()],
            {"a": 1},
            id="replacement joins a running gang",
        ),
        pytest.param(
            [
                rack("r1", ("a", 6)),
                rack("r2", ("b", 6)),
                workload(
                    "w",
                    {
                        "name": "half",
                        "policy": {"gang": {"minCount": 3}},
                        "schedulingConstraints": {"topologyConstraints": [{"level": "rack"}]},
                    },
                ),
                [pod(f"p{key}").replica("w", "half", key).req(cpu="2").times(3) for key in "xy"],
            ],
            {"a": 3, "b": 3},
            id="each replica has a rack of its own",
        ),
        pytest.param(
            [
                rack("r1", ("a", 3), ("b", 3)),
                rack("r2", ("c", 4), ("d", 2)),
                group("g", "rack", gang=2),
                pod("big").member("g").req(cpu="4").priority(0).created(9),
                pod("small").member("g").req(cpu="2").created(1),
            ],
            {"c": 1, "d": 1},
            id="members that differ",
        ),
    ],
)
def test_group_is_placed_within_one_domain(objects, placed, configuration):
    actual = GroupRound(*objects, configuration=configuration).placed
    assert Counter(actual.values()) == placed


@both_variants
def test_group_is_tried_at_queue_position_of_its_first_member(configuration):
    """The lone pod is queued between the two members, but is tried after both."""
    round_ = GroupRound(
        node("a", cpu="3"),
        group("g", gang=2),
        pod("p").member("g").req(cpu="1").created(9),
        pod("lone").req(cpu="2").created(5),
        pod("q").member("g").req(cpu="1").created(1),
        configuration=configuration,
    )
    assert round_.steps == ["bind p a", "bind q a"]
    assert list(round_.trace) == ["p", "q", "lone"]


@both_variants
def test_failed_group_reserves_nothing(configuration):
    round_ = GroupRound(
        node("a", cpu="10"),
        group("huge", gang=3),
        group("modest", gang=1),
        pod("h").member("huge").req(cpu="4").times(3).created(9),
        pod("m").member("modest").req(cpu="3").created(1),
        configuration=configuration,
    )
    assert round_.placed == {"m": "a"}


@both_variants
def test_a_later_pass_tries_the_group_again(configuration):
    """The victim of another pod frees enough capacity for the gang too."""
    round_ = GroupRound(
        node("a", cpu="4"),
        group("g", gang=2),
        pod("v").req(cpu="4").on("a"),
        pod("urgent").req(cpu="2").priority(9).created(1),
        pod("p").member("g").req(cpu="1").times(2),
        configuration=configuration,
    )
    assert round_.placed == {"urgent": "a", "p-0": "a", "p-1": "a"}
    assert round_.outcome.passes == 3


@both_variants
@pytest.mark.parametrize("count, bound", [(2, {}), (3, {"p-0": "a", "p-1": "a", "p-2": "a"})])
def test_input_nominations_do_not_bind_partial_gang(count, bound, configuration):
    members = [pod(f"p-{k}").member("g").req(cpu="1").nominated("a") for k in range(count)]
    round_ = GroupRound(node("a"), group("g", gang=3), members, configuration=configuration)
    assert round_.placed == bound


def test_proposal_places_all_or_no_members_of_basic_group():
    nodes = [*rack("r1", ("a", 4)), *rack("r2", ("b", 2))]
    assert GroupRound(nodes, group("g", "rack"), workers(2)).placed == {"p-0": "a", "p-1": "a"}
    assert GroupRound(nodes, group("g", "rack"), workers(3)).placed == {}


def test_1_37_places_the_members_of_basic_group_that_fit():
    nodes = [*rack("r1", ("a", 4)), *rack("r2", ("b", 2))]
    actual = GroupRound(nodes, group("g", "rack"), workers(3), configuration=RULES_OF_1_37).placed
    assert actual == {"p-0": "a", "p-1": "a"}


def test_unconstrained_basic_group_is_scheduled_pod_by_pod():
    """The lone pod is queued between the members, so it preempts before the second member's turn."""
    objects = [
        node("a", cpu="2"),
        group("g"),
        pod("v").req(cpu="1").on("a"),
        pod("p").member("g").req(cpu="1").priority(5).created(9),
        pod("lone").req(cpu="1").priority(5).created(5),
        pod("q").member("g").req(cpu="1").priority(5).created(1),
    ]
    assert GroupRound(*objects).steps == ["bind p a", "mark v", "leave v", "bind lone a"]


@pytest.mark.parametrize(
    "gates, placed",
    [
        ("", {}),
        ("GangScheduling=false", {"p-0", "p-1"}),
        ("GenericWorkload=false", {"p-0", "p-1"}),
        ("TopologyAwareWorkloadScheduling=false", {}),
    ],
)
def test_gang_is_enforced_only_with_its_gates(gates, placed):
    round_ = GroupRound(node("a", cpu="4"), group("g", gang=3), workers(3), gates=gates)
    assert set(round_.placed) == set(placed)


def test_without_its_gate_the_rack_does_not_matter():
    objects = [rack("r1", ("a", 4)), rack("r2", ("b", 4)), group("g", "rack", gang=3), workers(3)]
    assert GroupRound(*objects).placed == {}
    assert len(GroupRound(*objects, gates="TopologyAwareWorkloadScheduling=false").placed) == 3


# -- which placement --

R1_OR_R2 = [*rack("r1", ("a", 4), ("b", 4)), *rack("r2", ("c", 6))]


@pytest.mark.parametrize(
    "configuration, node_",
    [
        pytest.param(None, "c", id="both scorers: 100 + 3 beats 75 + 4"),
        pytest.param(
            profile(placementPlugins=["PlacementBinPackingPlugin"]), "c", id="bin packing: the tightest fit"
        ),
        pytest.param(
            profile(placementPlugins=["PlacementPodCountScorerPlugin"]),
            "a",
            id="pod count: most spare capacity",
        ),
        pytest.param(profile(placementPlugins=[]), "a", id="no scorer: the smallest name"),
    ],
)
def test_proposal_scorers_choose_placement(configuration, node_):
    """The gang of three requests 6 CPUs; r1 (nodes a and b) has 8, and r2 (node c) has 6.

    Bin packing scores the percentage used: 75 for r1, 100 for r2. The pod count scores the members that would
    fit: 4 for r1, 3 for r2.
    """
    round_ = GroupRound(R1_OR_R2, group("g", "rack", gang=3), workers(3), configuration=configuration)
    assert node_ in round_.placed.values()


def test_1_37_scorers_choose_placement():
    """The resources in the arguments of NodeResourcesFit decide: r2 wins on CPU, r1 with memory too."""
    fit_args = {"scoringStrategy": {"type": "LeastAllocated", "resources": [{"name": "cpu"}]}}
    cpu_only = profile(workloadCycle="Current")
    cpu_only["profiles"][0]["pluginConfig"].append({"name": "NodeResourcesFit", "args": fit_args})
    assert set(
        GroupRound(R1_OR_R2, group("g", "rack", gang=3), workers(3), configuration=cpu_only).placed.values()
    ) == {"c"}
    members = workers(3).req(memory="1Gi")
    racks = [*rack("r1", ("a", 4), ("b", 4), memory="3Gi"), *rack("r2", ("c", 6), memory="64Gi")]
    assert (
        "a"
        in GroupRound(racks, group("g", "rack", gang=2), members, configuration=RULES_OF_1_37).placed.values()
    )


@pytest.mark.parametrize(
    "objects, gates, node_",
    [
        pytest.param([group("g", "rack", desired=4)], "", "b", id="rack with capacity for future pods"),
        pytest.param([group("g", "rack")], "", "a", id="tightest fit without desiredCount"),
        pytest.param(
            [group("g", "rack", desired=4)],
            "WorkloadBasicPolicyDesiredCount=false",
            "a",
            id="the gate is off",
        ),
        pytest.param([group("g", "rack", desired=2)], "", "a", id="desiredCount is already reached"),
        pytest.param([group("g", "rack", desired=9)], "", "b", id="largest rack if none fits desiredCount"),
    ],
)
def test_desired_count_prefers_rack_with_spare_capacity(objects, gates, node_):
    racks = [*rack("r1", ("a", 4)), *rack("r2", ("b", 8))]
    assert set(GroupRound(racks, objects, workers(2), gates=gates).placed.values()) == {node_}


def test_a_tie_goes_to_the_domain_whose_name_sorts_first():
    racks = [*rack("r10", ("a", 4)), *rack("r2", ("b", 4)), *rack("r1", ("c", 4))]
    assert GroupRound(racks, group("g", "rack", gang=1), workers(1)).placed == {"p-0": "c"}


@both_variants
def test_the_placement_of_a_nominated_member_wins_a_tie(configuration):
    racks = [*rack("r1", ("a", 4)), *rack("r2", ("b", 4))]
    members = [pod("p").member("g").nominated("b"), pod("q").member("g")]
    round_ = GroupRound(racks, group("g", "rack", gang=2), members, configuration=configuration)
    assert round_.placed == {"p": "b", "q": "b"}


# -- messages --

INSUFFICIENT_CPU = "0/1 nodes are available: 1 Insufficient cpu."
NO_VICTIMS = "pod group preemption: No preemption victims found for incoming pod"
NONE_OF_2 = "0/2 placements are available, first placement status: "
FIRST_PLACEMENT_FAILURE = NONE_OF_2 + "minCount (3) cannot be satisfied: 2 scheduled, 0 remaining"


@both_variants
def test_constrained_group_reports_first_placement_failure(configuration):
    racks = [*rack("r1", ("a", 4)), *rack("r2", ("b", 2))]
    round_ = GroupRound(racks, group("g", "rack", gang=3), workers(3), configuration=configuration)
    generator = names.TOPOLOGY_PLACEMENT if configuration is None else names.TOPOLOGY_PLACEMENT_GENERATOR
    message = FIRST_PLACEMENT_FAILURE if configuration is None else f"{FIRST_PLACEMENT_FAILURE}, {NO_VICTIMS}"
    assert round_.unscheduled == {"p-0": message, "p-1": message, "p-2": INSUFFICIENT_CPU}
    assert round_.blocked_by == {
        "p-0": (names.GANG_SCHEDULING, generator),
        "p-1": (names.GANG_SCHEDULING, generator),
        "p-2": (names.NODE_RESOURCES_FIT,),
    }


def test_remaining_members_are_skipped_once_min_count_is_unreachable():
    round_ = GroupRound(node("a", cpu="1"), group("g", gang=3), workers(4))
    message = "minCount (3) cannot be satisfied: 0 scheduled, 2 remaining"
    assert round_.unscheduled == {
        "p-0": INSUFFICIENT_CPU,
        "p-1": INSUFFICIENT_CPU,
        "p-2": message,
        "p-3": message,
    }


@pytest.mark.parametrize(
    "objects, text",
    [
        pytest.param(
            [group("g", gang=2), workers(1)],
            "waiting for minCount pods from a gang to appear in scheduling queue",
            id="too few members",
        ),
        pytest.param(
            [workers(1)], 'waiting for pod\'s pod group "g" to appear in scheduling queue', id="no such group"
        ),
        pytest.param(
            [group("g", gang=2), workers(1), pod("held").member("g").gated()],
            "minCount (2) cannot be satisfied: 0 scheduled, 1 remaining",
            id="one is gated",
        ),
    ],
)
def test_untried_members_report_reason(objects, text):
    round_ = GroupRound(node("a"), *objects)
    assert round_.unscheduled.pop("p-0") == text
    assert round_.blocked_by["p-0"] == (names.GANG_SCHEDULING,)


def test_gated_member_reports_its_gates():
    round_ = GroupRound(
        node("a"), group("g", gang=2), workers(1), pod("held").member("g").gated("example.com/quota")
    )
    assert round_.unscheduled["held"] == "waiting for scheduling gates: [example.com/quota]"


def test_surplus_member_reports_own_reason():
    round_ = GroupRound(A4_B3, group("g", gang=3), workers(4))
    assert round_.unscheduled == {"p-3": "0/2 nodes are available: 2 Insufficient cpu."}


@both_variants
def test_running_gang_reports_no_schedulable_pods(configuration):
    round_ = GroupRound(
        node("a", cpu="2"),
        group("g", gang=1),
        pod("r").member("g").req(cpu="2").on("a"),
        workers(1),
        configuration=configuration,
    )
    assert round_.unscheduled == {"p-0": INSUFFICIENT_CPU}
    assert "no pods were schedulable" in round_.cycle().rejection_reason


# -- trace --


def test_member_is_scored_after_earlier_members():
    cycles = GroupRound(node("a"), node("b"), group("g", gang=2), workers(2)).trace
    first, second = (cycle["totals"] for cycle in cycles.values())
    assert first["a"] == first["b"]
    assert second["a"] < second["b"]


def test_trace_of_scheduled_group_shows_placement():
    cycles = GroupRound(R1_OR_R2, group("g", "rack", gang=3), workers(3)).trace
    assert [(name, c["result"], c["node"], c["podGroup"], c["placement"]) for name, c in cycles.items()] == [
        (f"p-{k}", "bound", "c", "default/g", "r2") for k in range(3)
    ]
    assert {tuple(c["feasible"]) for c in cycles.values()} == {("c",)}
    assert all(c["filter"] == {} for c in cycles.values())


def test_trace_of_failed_group_shows_first_placement():
    cycles = GroupRound(
        rack("r1", ("a", 4)), rack("r2", ("b", 2)), group("g", "rack", gang=3), workers(3)
    ).trace
    assert {c["placement"] for c in cycles.values()} == {"r1"}
    assert [(c["result"], c["node"], c["feasible"], c["message"]) for c in cycles.values()] == [
        ("unschedulable", None, ["a"], FIRST_PLACEMENT_FAILURE),
        ("unschedulable", None, ["a"], FIRST_PLACEMENT_FAILURE),
        ("unschedulable", None, [], INSUFFICIENT_CPU),
    ]
    assert cycles["p-2"]["filter"] == {
        "a": {"plugin": "NodeResourcesFit", "code": "Unschedulable", "reasons": ["Insufficient cpu"]}
    }


def test_members_of_incomplete_gang_have_no_cycle():
    cycles = GroupRound(node("a"), group("g", gang=3), workers(2), pod("lone")).trace
    assert list(cycles) == ["lone"]


def test_inconsistent_members_end_in_error():
    two_profiles = {"profiles": [{"schedulerName": "one"}, {"schedulerName": "two"}]}
    members = [pod("p").member("g").scheduler("one"), pod("q").member("g").scheduler("two")]
    cycles = GroupRound(node("a"), group("g", gang=1), members, configuration=two_profiles).trace
    text = 'all pods in a single pod group should have the same .spec.schedulerName set, got: "two" and "one"'
    assert {(c["result"], c.get("error"), c["message"]) for c in cycles.values()} == {
        ("unschedulable", True, text)
    }


def test_only_placed_group_consumes_capacity():
    """Members of a placed group block a later pod of the pass; those of a failed group do not."""
    objects = [node("a", cpu="4"), group("g", gang=3), pod("lone").req(cpu="4").created(1)]
    assert (
        GroupRound(*objects, pod("p").member("g").req(cpu="2").times(3).created(9)).trace["lone"]["node"]
        == "a"
    )
    assert (
        GroupRound(*objects, pod("p").member("g").req(cpu="1").times(3).created(9)).trace["lone"]["node"]
        is None
    )


def test_proposal_does_not_preempt_despite_pdb_allowance():
    """In the proposal's variant, groups never preempt."""
    round_ = GroupRound(
        node("a", cpu="2"),
        group("g", gang=1),
        pod("v").req(cpu="2").label(app="v").on("a"),
        budget("keep", app="v", allowed=1),
        workers(1).changed(lambda d: d["spec"].update(priority=9)),
    )
    assert round_.steps == []


# -- the groups' entries in a trace --


@pytest.mark.parametrize(
    "objects, result, statuses",
    [
        pytest.param([workers(2)], "scheduled", ["Success"], id="scheduled group"),
        pytest.param([workers(9)], "unschedulable", ["Unschedulable"], id="unschedulable group"),
        pytest.param([workers(1)], None, [], id="incomplete group has no entry"),
    ],
)
@both_variants
def test_trace_has_entry_for_each_tried_group(objects, result, statuses, configuration):
    """The entry lists only the placement that the members' cycles belong to."""
    nodes = rack("r1", ("a", 4))
    gang = 2 if result != "unschedulable" else 9
    document = GroupRound(
        nodes, group("g", "rack", gang=gang), *objects, configuration=configuration
    ).document
    actual = [(g["result"], [p["status"] for p in g["placements"]]) for g in document["groups"]]
    assert actual == ([(result, statuses)] if result else [])
    assert document["gated"] == ([] if result else ["default/p-0"])


def test_a_trace_without_groups_has_no_entries_of_groups():
    assert set(GroupRound(node("a"), pod("p")).document) == {"version", "cycles"}
