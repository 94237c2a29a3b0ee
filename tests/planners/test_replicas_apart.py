"""Among equally good plans, every planner keeps replicas apart, and names the workloads that it cannot."""

from dataclasses import replace

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.generators.moves import moves_round
from support.runners.drains import drain
from support.runners.kernels import ensure_compiled
from support.runners.rendering import rendered
from support.runners.study import study
from support.sweeps import seeds

import kubestow as ks
from kubestow.framework.build import build_cluster
from kubestow.framework.rules import spread
from kubestow.framework.state.moves import Bind
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.outcomes.measures.replicas import exposure_of
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.planners.check.moves import check_moves
from kubestow.planners.consolidate import search as consolidation_search
from kubestow.planners.consolidate.answer import consolidate
from kubestow.planners.moves.task import DrainOptions
from kubestow.planners.provision import search as provision_search
from kubestow.planners.provision.answer import provision
from kubestow.planners.rebalance import api as rebalance_api
from kubestow.planners.rebalance import final_passes, local_method
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.round import MoveRequest
from kubestow.reports.changes.drain import drain_report
from kubestow.reports.changes.provision import provision_report
from kubestow.reports.changes.rebalance import rebalance_report
from kubestow.reports.rounds.comparison import comparison_report
from kubestow.reports.terminal.view import View
from kubestow.runtime.deadline import Deadline
from kubestow.solver.arrays.counters import Rule
from kubestow.solver.kernel import search as search_kernel
from kubestow.solver.options import SolveOptions
from kubestow.solver.polish.candidate import EditablePlan
from kubestow.solver.polish.relocation import relocate
from kubestow.solver.preferences.costs import preference_terms

OPTIONS = SolveOptions(workers=1)


def replica(name, cpu="1"):
    return pod(name).label(app=name).owned(f"ReplicaSet/{name}").req(cpu=cpu)


def running(name, *nodes, cpu="1"):
    return [replica(name, cpu).named(f"{name}-{k}").on(each) for k, each in enumerate(nodes)]


def singles(on, count, cpu="1"):
    return [replica(f"single-{on}-{k}", cpu).on(on) for k in range(count)]


def final_nodes(snapshot, moves, name="web"):
    targets = {move.pod: move.target for move in moves}
    return sorted(targets.get(p.key, p.spec.node_name) for p in snapshot.pods if p.name.startswith(name))


@pytest.mark.parametrize("prefer", ["none", "scores"])
@pytest.mark.parametrize("memory", [False, True])
def test_rebalance_chooses_the_move_that_separates_replicas(prefer, memory):
    # Moving the pod of a Job stops no service, unlike that of a workload's only replica.
    jobs = [pod(f"job-{k}").owned(f"Job/job-{k}").req(cpu="1").on(name) for k, name in enumerate("aab")]
    snapshot = cluster(*map(node, "abc"), *jobs, *running("web", *"aab"))
    answer = rebalance(
        snapshot, MoveRequest(goal="spread", memory=memory), SolveOptions(workers=1, prefer=prefer)
    )
    assert (len(answer.optimal.moves), answer.optimal.proven) == (2, True)
    assert final_nodes(snapshot, answer.optimal.moves) == ["a", "b", "c"]


def with_scores(snapshot, **request):
    """Rebalance with `--prefer scores`; return the answer after `check` has accepted it."""
    answer = rebalance(snapshot, MoveRequest(**request), SolveOptions(workers=1, prefer="scores"))
    assert [finding for finding in check_moves(snapshot, answer) if finding.holds is False] == []
    return answer


def values(plan):
    return {tier.name: tier.value for tier in plan.tiers}


@pytest.mark.parametrize("goal", ["admit", "skew"])
def test_prefer_scores_adds_a_move_that_separates_replicas(goal):
    snapshot = cluster(*map(node, "abc"), *running("web", *"aab"))
    assert rebalance(snapshot, MoveRequest(goal=goal), OPTIONS).optimal.moves == ()
    answer = with_scores(snapshot, goal=goal)
    assert final_nodes(snapshot, answer.optimal.moves) == ["a", "b", "c"]
    assert list(values(answer.optimal).items())[-3:-1] == [("doubledReplicas", 0), ("moves", 1)]
    assert values(answer.heuristic)["doubledReplicas"] == 1
    assert all(tier.proven for tier in answer.optimal.tiers if tier.name != "scores")


@pytest.mark.parametrize("memory", [False, True])
def test_prefer_scores_swaps_pods_if_a_single_move_would_harm_the_goal(memory):
    replicas = (each.req(memory="1Gi") for each in (*running("web", *"aa"), *running("api", *"bb")))
    snapshot = cluster(node("a"), node("b"), *replicas)
    plan = with_scores(snapshot, goal="spread", memory=memory).optimal
    assert final_nodes(snapshot, plan.moves) == final_nodes(snapshot, plan.moves, "api") == ["a", "b"]
    assert (values(plan)["spread"], len(plan.moves)) == (8, 2)


@pytest.mark.parametrize("max_moves", [0, 1, 2])
def test_separating_moves_count_towards_the_limit(max_moves):
    snapshot = cluster(*map(node, "abcd"), *running("web", *"aaaa"))
    assert len(with_scores(snapshot, goal="admit", max_moves=max_moves).optimal.moves) == max_moves


def test_replica_may_leave_its_preferred_node_but_not_for_a_soft_taint():
    nodes = node("a").label(disk="ssd"), node("b").taint("spot", effect="PreferNoSchedule"), node("c")
    replicas = [each.prefer_nodes(1, "disk", "In", "ssd") for each in running("web", *"aaa")]
    snapshot = cluster(*nodes, *replicas)
    plan = with_scores(snapshot, goal="admit").optimal
    assert (final_nodes(snapshot, plan.moves), values(plan)["scores"]) == (["a", "a", "c"], 0)


def test_separation_takes_no_freed_node():
    snapshot = cluster(node("a"), node("b"), *running("web", *"aa"))
    plan = with_scores(snapshot, goal="free-nodes").optimal
    assert (plan.moves, plan.proven) == ((), True)
    assert "doubledReplicas" not in values(plan)


@pytest.mark.parametrize("zones", ["1122", "1212", "2211", "1221"])
@pytest.mark.parametrize("goal", ["free-nodes", "pack"])
def test_rebalance_frees_one_node_in_each_zone(zones, goal):
    nodes = [node(name, zone=zone, cpu="2") for name, zone in zip("abcd", zones, strict=True)]
    snapshot = cluster(*nodes, *running("web", *"abcd"))
    plan = rebalance(snapshot, MoveRequest(goal=goal), OPTIONS).optimal
    assert sorted(zones["abcd".index(name)] for name in plan.freed) == ["1", "2"]
    assert (len(plan.moves), plan.exposure.workloads) == (2, ())


def test_rebalance_names_a_workload_that_its_goal_puts_on_one_node():
    snapshot = cluster(node("a"), node("b"), *running("web", "a", "b"))
    answer = rebalance(snapshot, MoveRequest(goal="free-nodes"), OPTIONS)
    assert answer.optimal.exposure.counts == (1, 0)
    assert "All replicas of 1 workload end on one node: ReplicaSet default/web" in rendered(
        rebalance_report(answer)
    )


def test_drain_separates_replicas_that_the_scores_would_stack():
    snapshot = cluster(node("a"), node("big", cpu="64"), node("small", cpu="2"), *running("web", "a", "a"))
    answer = drain(snapshot, ["a"], DrainOptions(), OPTIONS)
    moves = [move for stage in answer.stages for batch in stage.batches for move in batch.moves]
    assert final_nodes(snapshot, moves) == ["big", "small"]


def test_rolling_drain_uses_no_node_before_it_has_been_drained():
    snapshot = cluster(node("a"), node("b"), node("spare"), *running("web", "a", "b"))
    answer = drain(snapshot, ["a", "b"], DrainOptions(rolling=1), OPTIONS)
    moves = [move for stage in answer.stages for batch in stage.batches for move in batch.moves]
    assert [(move.source, move.target) for move in moves] == [("a", "spare"), ("b", "a")]


def test_drain_names_a_workload_that_has_one_zone_left():
    nodes = node("a", zone="1"), node("b", zone="2"), node("c", zone="2")
    answer = drain(cluster(*nodes, *running("web", "a", "b")), ["a"], DrainOptions(), OPTIONS)
    assert "1 workload end in one zone: ReplicaSet default/web (2)" in rendered(drain_report(answer))


@pytest.fixture(params=["one group", "a group for each zone"])
def node_groups(request, tmp_path):
    zones = ["a, b, c"] if request.param == "one group" else "abc"
    template = '{allocatable: {cpu: "2", memory: 8Gi}}'
    groups = [f"- {{name: g{k}, price: 1, zones: [{z}], template: {template}}}" for k, z in enumerate(zones)]
    (tmp_path / "groups.yaml").write_text("\n".join(["kind: NodeGroups", "nodeGroups:", *groups]))
    return [str(tmp_path / "groups.yaml")]


@pytest.mark.parametrize("planner", ["provision", "consolidate"])
def test_nodes_of_equal_price_are_bought_in_several_zones(planner, node_groups):
    snapshot = cluster(node("full", cpu="0", zone="x"), replica("web").times(3), replica("api").times(3))
    answer = getattr(ks, planner)(snapshot, node_groups, workers=1).answer
    plan = answer.plan if planner == "provision" else answer.optimal
    assert (answer.status, plan.exposure.workloads) == ("OPTIMAL", ())
    assert len({(each.pod[:11], each.node) for each in plan.bindings}) == 6


def test_first_nodes_of_a_cluster_are_bought_in_several_zones(node_groups):
    snapshot = cluster(node("full", cpu="0", zone="a"), replica("web").times(4))
    answer = ks.provision(snapshot, node_groups, workers=1).answer
    assert len({each.node.split("-")[1] for each in answer.plan.bindings}) == 2  # names are GROUP-ZONE-new-N


def needing_steering():
    """kube-scheduler gives each replica a new node of its own, so the large pod needs a third."""
    replicas, large = replica("web").created(9).times(2), pod("large").req(cpu="2").created(1)
    return cluster(node("full", cpu="0", zone="x"), replicas, large)


def test_unsteered_purchase_is_spread_over_the_zones(node_groups, monkeypatch):
    monkeypatch.setattr(provision_search, "polish", lambda _: None)  # which would spread the best purchase
    monkeypatch.setattr(provision_search, "_improve", lambda state, *_: state.try_purchase(state.best.counts))
    unsteered = ks.provision(needing_steering(), node_groups, workers=1).answer.unsteered
    assert ([each.count for each in unsteered.purchase.bought], unsteered.exposure.workloads) == ([1] * 3, ())


def test_provision_names_the_exposed_workloads_of_both_purchases():
    group = {"name": "g", "price": 1, "zones": ["a"], "template": {"allocatable": {"cpu": "2"}}}
    catalogue = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": [group]})
    answer = provision(needing_steering(), catalogue, apply_changes, options=OPTIONS)
    assert (answer.unsteered.exposure.counts, answer.plan.exposure.counts) == ((0, 1), (1, 1))
    text = " ".join(rendered(provision_report(answer)).split())
    assert (
        "end in one zone: ReplicaSet default/web (a). With steering: All replicas of 1 workload end on"
        in text
    )


def test_compiled_search_separates_replicas_however_short_its_time():
    ensure_compiled(search_kernel)
    nodes = (node(f"n{k}", zone=str(k % 3)) for k in range(30))
    indexed = build_cluster(cluster(*nodes, *(replica(f"w{k}").times(2) for k in range(30))))
    stacked = Outcome.without_roles([Bind(i, i // 2) for i in range(60)], {})
    plan = EditablePlan(indexed, stacked, evaluate_outcome(indexed, stacked), "none")
    assert exposure_of(indexed, plan.end, stacked.placed).counts == (30, 30)
    relocate(plan, {}, seconds=1e-9)
    assert exposure_of(indexed, plan.end, stacked.placed).counts == (0, 0)


def test_soft_taint_does_not_put_all_replicas_on_one_node():
    tainted = node("c").taint("spot", effect="PreferNoSchedule")
    snapshot = cluster(node("a"), node("b"), tainted, *running("web", "a", "b"))
    [stage] = drain(snapshot, ["a"], DrainOptions(), OPTIONS).stages
    assert [move.target for batch in stage.batches for move in batch.moves] == ["c"]


def test_plain_study_counts_exposed_workloads():
    nodes = node("a", zone="1", cpu="2"), node("b", zone="2", cpu="2")
    snapshot = cluster(*nodes, replica("web").created(9).times(2), pod("large").req(cpu="2").created(1))
    [row] = study([snapshot], OPTIONS).instances
    assert (row.single_node, row.single_zone, row.greedy_single_node, row.greedy_single_zone) == (1, 1, 0, 0)


def test_compare_counts_exposed_workloads_and_warns_if_the_optimum_has_more():
    """Only with both replicas on one node does the large pod fit."""
    nodes = node("a", zone="1", cpu="2"), node("b", zone="2", cpu="2")
    large = pod("large").req(cpu="2").created(1)
    comparison = ks.compare(cluster(*nodes, replica("web").created(9).times(2), large), workers=1).comparison
    assert (comparison.optimal.exposure.counts, comparison.greedy.exposure.counts) == ((1, 1), (0, 0))
    text = " ".join(rendered(comparison_report(comparison, View(show_all=True))).split())
    assert "Cost, compared with greedy: the loss of one node takes down 1 workload, against 0" in text
    assert "one zone 1 0" in text


def nodes_of_unequal_size():
    """Best fit puts the replicas of `web` on one node, although each of four nodes could take one."""
    kept = [node(f"kept-{k}", cpu=str(5 + 20 * k)).label(size="kept") for k in range(4)]
    emptied = [node(f"old-{k}", cpu="1").label(size="old") for k in range(4)]
    fixed = [pod(f"fixed-{k}").req(cpu="1").on(f"kept-{k}") for k in range(4)]
    return cluster(*kept, *emptied, *fixed, *running("web", *(f"old-{k}" for k in range(4))))


@pytest.fixture
def no_time_for_final_passes(monkeypatch):
    """Plan as on the largest rounds, where only the first placement of local search is ordered in time."""
    monkeypatch.setattr(final_passes, "_final_pass_seconds", lambda *_: 1e9)
    monkeypatch.setattr(
        "kubestow.runtime.timetable.Timetable.optional", lambda self, purpose, *_: self.omit(purpose)
    )
    monkeypatch.setattr(local_method, "_FEW_PODS", 0)
    for module in (rebalance_api, consolidation_search):
        monkeypatch.setattr(module, "baseline_deadline", lambda *_, forked: Deadline(-1.0))


@pytest.mark.usefixtures("no_time_for_final_passes")
@pytest.mark.parametrize("planner", ["free-nodes", "pack", "consolidate"])
def test_replicas_stay_apart_without_time_for_a_final_pass(planner):
    snapshot = nodes_of_unequal_size()
    if planner == "consolidate":
        template = {"labels": {"size": "old"}, "allocatable": {"cpu": "1"}}
        groups = {"kind": "NodeGroups", "nodeGroups": [{"name": "old", "price": 1, "template": template}]}
        answer = consolidate(snapshot, read_catalogue("groups.yaml", groups), apply_changes, options=OPTIONS)
    else:
        answer = rebalance(snapshot, MoveRequest(goal=planner), OPTIONS)
    assert final_nodes(snapshot, answer.optimal.moves) == [f"kept-{k}" for k in range(4)]
    [note] = answer.notes
    assert "fewer outages" in note
    assert "preferences" not in note


@pytest.mark.slow
@pytest.mark.usefixtures("no_time_for_final_passes")
@pytest.mark.parametrize("seed", seeds(12, 150))
def test_search_with_early_preferences_reaches_the_optimum_and_passes_check(seed, monkeypatch):
    snapshot, request = moves_round(seed, waiting=True), MoveRequest(goal="free-nodes")
    early = rebalance(snapshot, request, OPTIONS)
    monkeypatch.undo()
    assert values(early.optimal) == values(rebalance(snapshot, request, OPTIONS).optimal)
    assert [finding for finding in check_moves(snapshot, early) if finding.holds is False] == []


def test_running_replicas_share_their_terms_across_nodes(monkeypatch):
    replicas = replica("web").spread("zone", select={"app": "web"}, when="ScheduleAnyway").times(6)
    pending = cluster(*(node(f"n{k}", zone=str(k % 2)) for k in range(6)), replicas)
    spec = pending.pods[0].spec
    bound = (
        each.model_copy(update={"spec": spec.model_copy(update={"node_name": f"n{k}"})})
        for k, each in enumerate(pending.pods)
    )
    indexed = build_cluster(replace(pending, pods=tuple(bound)))
    parsed, parse = [], spread.parse_constraint
    monkeypatch.setattr(spread, "parse_constraint", lambda *args: parsed.append(args) or parse(*args))
    terms = preference_terms(indexed, np.arange(6))
    assert len(parsed) == 1
    assert [each.carriers.tolist() for each in terms.counters if each.rule is Rule.SPREAD] == [[*range(6)]]
