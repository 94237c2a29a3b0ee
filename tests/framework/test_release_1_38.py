"""The rules in which kube-scheduler 1.38 differs from 1.37."""

import pytest
from support.builders.core import budget, cluster, composite, group, node, pod
from support.builders.devices import DRIVER, claim, device_class, gpu, pod_with_claims, request, slice_on

import kubestow as ks
from kubestow.framework.build import build_cluster
from kubestow.framework.rules.groups import groups
from kubestow.models.conditions import FORMER_SHARES
from kubestow.models.draft_rules import FIFTH_LEVEL, ONE_PREEMPTION_POLICY, VICTIM_RANKING
from kubestow.models.kubernetes.label_selectors import LabelSelector
from kubestow.solver.api import solve_greedy

RELEASES = ("1.37", "1.38")
RACK = "example.com/rack"


def greedy(*objects, release="1.38", **options):
    return solve_greedy(cluster(*objects, release=release, **options))


def nodes_of(plan):
    return sorted(item.node for item in (*plan.bindings, *plan.nominations))


def victims_of(plan):
    return sorted(item.pod.partition("/")[2] for item in plan.evictions)


def causes(plan):
    return [condition.cause for condition in plan.conditions]


def by_release(result, *objects, **options):
    return [result(greedy(*objects, release=release, **options)) for release in RELEASES]


def rack(name, value, cpu="4"):
    return node(name, cpu=cpu).label({RACK: value})


def with_spec(item, **fields):
    built = item.build()
    return built.model_copy(update={"spec": built.spec.model_copy(update=fields)})


def test_empty_spread_selector_counts_the_pods_of_its_namespace():
    spreading = pod("p").req(cpu="1").spread("hostname").build()
    [rule] = spreading.spec.topology_spread_constraints
    assert rule.label_selector.compiled.is_empty
    full = node("b", cpu="1"), pod("other", namespace="other").req(cpu="1").on("b")
    objects = node("a"), pod("running").on("a"), *full, spreading
    assert by_release(nodes_of, *objects) == [["a"], []]


@pytest.mark.parametrize("labels", [{}, {"app": "db"}], ids=["unlabelled", "labelled"])
def test_preemption_respects_a_pdb_with_an_empty_selector(labels):
    everything = with_spec(budget("all", app="x", allowed=0), selector=LabelSelector())
    covered = pod("covered").req(cpu="1").label(labels).on("a")
    uncovered = pod("uncovered", namespace="other").req(cpu="1").priority(1).on("b")
    objects = node("a", cpu="1"), node("b", cpu="1"), covered, uncovered, everything
    assert by_release(victims_of, *objects, pod("p").req(cpu="1").priority(9)) == [["covered"], ["uncovered"]]


@pytest.mark.slow
@pytest.mark.parametrize("shared", [False, True])
@pytest.mark.parametrize("published", ["cpu", f"{DRIVER}/cpu"])
@pytest.mark.parametrize("requested, n_placed", [("cpu", 2), (f"{DRIVER}/cpu", 2), ("other.io/cpu", 0)])
def test_capacity_is_found_with_and_without_the_domain(shared, published, requested, n_placed):
    devices = [gpu(f"g{k}", shared=shared, capacity={published: "4"}) for k in range(2)]
    claims = [claim(f"c{k}", request("r", capacity={requested: "3"})) for k in range(3)]
    pods = [pod_with_claims(f"p{k}", f"c{k}") for k in range(3)]
    snapshot = cluster(node("a"), device_class(), slice_on("a", *devices), claims, pods, release="1.38")
    result = ks.compare(snapshot, work_limit=1).to_dict()
    assert len(result["greedy"]["bindings"]) == len(result["optimal"]["bindings"]) == n_placed
    assert "use that spelling" not in str(result.get("notes"))


def test_request_for_all_devices_skips_the_node_of_an_incomplete_pool():
    slices = slice_on("a", gpu("g0"), of=2), slice_on("b", gpu("g0"))
    objects = device_class(), *slices, claim("c", request("r", mode="All")), pod_with_claims("p", "c")
    assert by_release(nodes_of, node("a"), node("b"), *objects) == [[], ["b"]]


@pytest.mark.parametrize("shared", [False, True])
def test_share_of_a_device_that_became_exclusive_is_a_condition(shared):
    old = claim("old", has=[("r", "a", "g0", {"shareID": "1"})], at="a", users=["running"])
    pods = pod_with_claims("running", "old").on("a"), pod_with_claims("p", "c")
    objects = node("a"), device_class(), slice_on("a", gpu("g0", shared=shared)), old, claim("c"), *pods
    assert by_release(causes, *objects) == [[], [] if shared else [FORMER_SHARES]]


def test_empty_label_value_is_no_domain_for_a_group():
    gang = group("g", RACK, gang=2), pod("m").req(cpu="1").member("g").times(2)
    assert by_release(nodes_of, rack("a", ""), rack("b", "r1", cpu="1"), *gang) == [["a", "a"], []]


def test_member_on_a_node_with_an_empty_label_value_blocks_its_group():
    members = pod("old").member("g").on("a"), pod("new").member("g")
    [unscheduled] = greedy(rack("a", ""), rack("b", "r1"), group("g", RACK, gang=1), *members).unschedulable
    assert "empty topology domain found for pod default/old" in unscheduled.message


def test_feasible_nominated_placement_wins_over_one_that_fits_more():
    members = pod("m0").req(cpu="1").member("g").nominated("a"), pod("m1").req(cpu="1").member("g")
    objects = rack("a", "r1", cpu="1"), rack("b", "r2", cpu="2"), group("g", RACK, gang=1), *members
    assert by_release(nodes_of, *objects) == [["b", "b"], ["a"]]


@pytest.mark.slow
@pytest.mark.parametrize("percentage, chosen", [(0, "n000"), (100, "n059")])
def test_last_placement_of_a_large_cluster_is_scored_only_on_request(percentage, chosen):
    racks = [rack(f"n{k:03}", f"r{k:03}", cpu="1" if k == 59 else "8") for k in range(60)]
    objects = racks, group("g", RACK, gang=1), pod("m").req(cpu="1").member("g")
    configuration = {"percentageOfPlacementsToScore": percentage}
    assert by_release(nodes_of, *objects, configuration=configuration) == [["n059"], [chosen]]


GANG_OF_TWO = group("g", gang=2, priority=9), pod("m").req(cpu="2").priority(9).member("g").times(2)


def victim(name, on, priority=0):
    return pod(name).req(cpu="4").priority(priority).on(on)


def test_preempting_group_fills_the_node_whose_victims_are_condemned():
    objects = node("a", cpu="4"), node("b", cpu="4"), victim("va", "a"), victim("vb", "b"), *GANG_OF_TWO
    assert by_release(victims_of, *objects) == [["va", "vb"], ["va"]]
    assert by_release(causes, *objects) == [[], [VICTIM_RANKING]]


@pytest.mark.parametrize(
    "on_a",
    [
        pytest.param([victim("va", "a", 2)], id="higher priority"),
        pytest.param([victim("va", "a").label(app="db"), budget("db", app="db", allowed=0)], id="PDB"),
        pytest.param([pod("va").req(cpu="2").priority(1).on("a").times(2)], id="more victims"),
        pytest.param(
            [victim("va", "a", 1).member("v"), group("v", gang=1, disruptionMode="all")], id="group"
        ),
    ],
)
def test_preempting_group_avoids_the_node_with_costlier_victims(on_a):
    plan = greedy(node("a", cpu="4"), node("b", cpu="4"), *on_a, victim("vb", "b", 1), *GANG_OF_TWO)
    assert victims_of(plan) == ["vb"]


def chain(n_levels):
    above = [composite(f"l{k}", gang=1, parent=f"l{k - 1}" if k else None) for k in range(n_levels - 1)]
    return node("a"), above, group("g", gang=1, parent=f"l{n_levels - 2}"), pod("m").member("g")


@pytest.mark.parametrize("n_levels, placed", [(4, [["a"], ["a"]]), (5, [[], ["a"]]), (6, [[], []])])
def test_tree_may_have_five_levels_on_condition(n_levels, placed):
    assert by_release(nodes_of, *chain(n_levels)) == placed
    assert causes(greedy(*chain(n_levels))) == [FIFTH_LEVEL] * (n_levels == 5)


@pytest.mark.parametrize(
    "parent, child, fault",
    [
        ({"gang": 1}, {}, "the basic policy"),
        ({"gang": 1, "disruptionMode": "all"}, {"gang": 1}, "the disruption mode single"),
        (
            {"priority": 0, "preemptionPolicy": "Never"},
            {"priority": 0, "preemptionPolicy": "PreemptLowerPriority"},
            "the preemption policy",
        ),
    ],
)
def test_tree_whose_policies_disagree_is_not_scheduled(parent, child, fault):
    objects = node("a"), composite("top", **parent), group("g", parent="top", **child), pod("m").member("g")
    assert by_release(nodes_of, *objects) == [["a"], []]
    assert fault in groups(build_cluster(cluster(*objects, release="1.38")))[0].waiting_reason


def test_member_with_another_preemption_policy_blocks_its_group_on_condition():
    preempting = group("g", gang=1, priority=0, preemptionPolicy="PreemptLowerPriority")
    objects = node("a"), preempting, pod("m").member("g").never()
    assert by_release(nodes_of, *objects) == [["a"], []]
    assert by_release(causes, *objects) == [[], [ONE_PREEMPTION_POLICY]]


def test_stored_group_without_a_preemption_policy_takes_that_of_its_pods():
    new = group("g", gang=2, priority=0)
    stored = new.model_copy(update={"metadata": new.metadata.model_copy(update={"uid": "acme"})})
    member = pod("m").member("g")
    assert nodes_of(greedy(node("a"), stored, member.never().times(2))) == ["a", "a"]
    assert nodes_of(greedy(node("a"), stored, member.never(), pod("other").member("g"))) == []


@pytest.mark.parametrize("action, victims", [("enabled", ["va"]), ("disabled", ["va", "vb"])])
def test_nodes_are_ranked_only_if_default_preemption_reserves(action, victims):
    objects = node("a", cpu="4"), node("b", cpu="4"), victim("va", "a"), victim("vb", "b"), *GANG_OF_TWO
    profile = {"plugins": {"reserve": {action: [{"name": "DefaultPreemption"}]}}}
    assert victims_of(greedy(*objects, configuration={"profiles": [profile]})) == victims


@pytest.mark.parametrize("in_group", [False, True], ids=["pod preempts", "group preempts"])
def test_member_outranks_an_older_standalone_victim_only_in_1_37(in_group):
    running = victim("standalone", "a").started(9), victim("member", "a").member("v").started(1)
    preemptor = pod("p").req(cpu="4").priority(9)
    pending = (group("g", gang=1, priority=9), preemptor.member("g")) if in_group else (preemptor,)
    objects = node("a", cpu="8"), group("v", gang=1), *running, *pending
    assert by_release(victims_of, *objects) == [["standalone"], ["member"]]


def test_tree_outranks_a_larger_group_as_a_victim():
    whole = {"gang": 1, "disruptionMode": "all"}
    groups_ = composite("top", **whole), group("leaf", parent="top", **whole), group("flat", **whole)
    running = victim("in-tree", "a").member("leaf"), pod("v").req(cpu="2").on("a").member("flat").times(2)
    objects = node("a", cpu="8"), *groups_, *running, pod("p").req(cpu="4").priority(9)
    assert by_release(victims_of, *objects) == [["v-0", "v-1"]] * 2
