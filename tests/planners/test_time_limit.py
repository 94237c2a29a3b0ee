"""The planners of moves keep their time limit, do slow steps once, and say what they had no time for."""

import os
import sys
from dataclasses import replace
from threading import Event
from types import SimpleNamespace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, group, node, pod
from support.generators.consolidation import best_costs, costs_of, tiny_consolidation
from support.generators.moves import moves_round
from support.runners.drains import drain
from support.runners.execution import with_execution
from support.sweeps import seeds

import kubestow as ks
from kubestow.framework.build import build_cluster
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.kubernetes.label_selectors import CompiledSelector
from kubestow.outcomes.replay import ReplayFailure
from kubestow.planners.apply import execution
from kubestow.planners.apply.execution import execution_in_time
from kubestow.planners.consolidate import search as consolidation_search
from kubestow.planners.consolidate.answer import consolidate
from kubestow.planners.consolidate.round import PurchaseRound
from kubestow.planners.drain import drain_search, emptying
from kubestow.planners.moves import replay
from kubestow.planners.moves.steps import steps_of
from kubestow.planners.moves.task import DrainOptions
from kubestow.planners.provision import search as provision_search
from kubestow.planners.provision.answer import provision
from kubestow.planners.provision.estimate import Estimator
from kubestow.planners.provision.limits import PurchaseLimits
from kubestow.planners.provision.sample import sample_offers
from kubestow.planners.provision.trial import ProvisioningProblem
from kubestow.planners.rebalance import api, decoding, final_passes
from kubestow.planners.rebalance.round import MoveRequest
from kubestow.reports.changes.consolidation import consolidation_report
from kubestow.reports.changes.drain import drain_report
from kubestow.runtime.checkpoints import checkpoint
from kubestow.runtime.deadline import Deadline, OutOfTime, use_clock
from kubestow.runtime.progress import BACKGROUND_WORK, REPLACEMENTS_PHASE
from kubestow.runtime.timetable import SEARCH_STAGE, Timetable
from kubestow.simulation.estimator.tally import Tally
from kubestow.solver import greedy_run, spare_core

FREE_NODES = MoveRequest(goal="free-nodes")
ZONE = "topology.kubernetes.io/zone"
PAST = Deadline(-1.0)
UNFINISHED = "the time limit left no time to finish the baseline (its result is partial)"
needs_fork = pytest.mark.skipif(sys.platform != "linux", reason="needs fork")


def half_empty(n_nodes=4):
    nodes = [node(f"n{n}", cpu="2").label(size="s") for n in range(n_nodes)]
    return cluster(*nodes, *(pod(f"p{n}").owned().req(cpu="1").on(f"n{n}") for n in range(n_nodes)))


def test_optional_steps_end_at_their_deadline_and_share_one_grace_period():
    now = [0.0]

    def taking(seconds):
        def step():
            now[0] += seconds
            checkpoint(1_000)
            return seconds

        return step

    with use_clock(lambda: now[0]), Timetable(60) as timetable:
        assert timetable.optional("a", taking(10), Deadline(20)) == 10
        assert timetable.optional("b", taking(1), PAST) == 1
        assert timetable.notes() == ()
        assert timetable.optional("c", taking(1), PAST) is None
        assert timetable.optional("d", pytest.fail, PAST) is None
        assert timetable.optional("e", taking(10), Deadline(20)) is None
        assert timetable.optional("f", taking(10)) == 10
        assert timetable.notes() == ("the time limit left no time to c, or to d, or to e",)


def run_out_of_time(*_):
    raise OutOfTime


def test_short_limit_is_announced_early_and_noted_afterwards():
    now = [0.0]
    with use_clock(lambda: now[0]), Timetable(20) as timetable:
        now[0] = 10
        timetable.expect(first_plan_seconds=4, output_seconds=5)
        assert not any("too little time" in text for text in BACKGROUND_WORK)
        timetable.expect(first_plan_seconds=10, output_seconds=5)
        assert any("too little time" in text for text in BACKGROUND_WORK)
        timetable.omit("a")
        assert timetable.notes() == ("the time limit left no time to a; raise it to 50 s",)
        now[0] = 21
        timetable.end_search()
        now[0] = 24.5
        assert timetable.notes()[1] == (
            "the time limit of 20 s was exceeded: indexing 10.0 s, the baseline and the search 11.0 s, "
            "finishing 3.5 s; indexing, a first plan and the replay always finish, so raise the limit to 50 s"
        )
    assert not any("too little time" in text for text in BACKGROUND_WORK)


@pytest.mark.parametrize("limit, is_announced", [(5, True), (200, False)])
@pytest.mark.parametrize("planner", ["rebalance", "consolidate", "drain"])
def test_short_limit_is_announced_before_the_second_index(planner, limit, is_announced):
    now, remarks, options = [0.0], [], replace(OPTIONS, time_limit=limit)

    def watch(phase, done=0, total=0):
        if phase == REPLACEMENTS_PHASE and not now[0]:
            now[0] = 10
        elif now[0]:
            remarks.append(any("--time-limit 140 would do" in text for text in BACKGROUND_WORK))

    with use_clock(lambda: now[0]):
        if planner == "rebalance":
            api.rebalance(half_empty(), FREE_NODES, options, watch=watch)
        elif planner == "drain":
            drain(half_empty(), [half_empty().nodes[0].name], DrainOptions(), options, watch=watch)
        else:
            consolidate(half_empty(), one_group(), apply_changes, options=options, watch=watch)
    assert remarks[0] is is_announced


def test_late_note_gives_no_time_for_indexing_alone_unless_it_was_measured():
    now = [0.0]
    with use_clock(lambda: now[0]), Timetable(10) as timetable:
        now[0] = 30
        timetable.end_search()
        assert "exceeded: indexing and the search 30.0 s, finishing 0.0 s;" in timetable.notes()[0]


def test_warning_is_taken_back_if_a_later_estimate_fits():
    with use_clock(lambda: 0.0), Timetable(20) as timetable:
        timetable.warn_unless_time_for(30)
        timetable.warn_unless_time_for(10)
        timetable.omit("a")
        assert not any("too little time" in text for text in BACKGROUND_WORK)
        assert timetable.notes() == ("the time limit left no time to a",)


@pytest.mark.parametrize("has_time", [True, False])
def test_report_claims_a_search_for_separate_replicas_only_if_there_was_one(monkeypatch, has_time):
    if not has_time:
        monkeypatch.setattr(final_passes, "with_soft_constraints", run_out_of_time)
        monkeypatch.setattr(final_passes, "separated", run_out_of_time)
    snapshot = cluster(pod("web").owned("ReplicaSet/web").req(cpu="1").times(2))
    answer = consolidate(snapshot, one_group(), apply_changes, options=OPTIONS)
    lines = [getattr(line, "plain", "") for line in consolidation_report(answer).renderables]
    [warning] = (line for line in lines if "All replicas" in line)
    assert ("No equally good plan" in warning) is has_time


def test_unfinished_rebalancing_baseline_is_noted(monkeypatch):
    assert api.rebalance(half_empty(), FREE_NODES, OPTIONS).notes == ()
    monkeypatch.setattr(api, "baseline_deadline", lambda *_, forked: PAST)
    answer = api.rebalance(half_empty(), FREE_NODES, OPTIONS)
    assert (answer.notes, answer.heuristic.freed, len(answer.optimal.freed)) == ((UNFINISHED,), (), 2)


def test_unfinished_consolidation_baseline_is_noted(monkeypatch):
    monkeypatch.setattr(consolidation_search, "baseline_deadline", lambda *_, forked: PAST)
    answer = consolidate(half_empty(), one_group(), apply_changes, options=OPTIONS)
    assert (answer.notes, answer.heuristic.price, answer.optimal.price) == ((UNFINISHED,), 4, 2)


def one_group(**labels):
    template = {"labels": {"size": "s", **labels}, "allocatable": {"cpu": "2"}}
    node_group = {"name": "s", "price": 1, "template": template}
    return read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": [node_group]})


def test_estimate_that_runs_out_of_time_is_noted_and_not_shown(monkeypatch):
    monkeypatch.setattr(provision_search, "_ESTIMATES_SHARE", 0)
    monkeypatch.setattr(provision_search, "_SLOW_EXPANDER_SECONDS", 0)
    pods = [pod(f"p{n}").req(cpu="1") for n in range(200)]
    answer = provision(cluster(node("n", cpu="2"), *pods), one_group(), apply_changes, options=OPTIONS)
    assert (answer.heuristics, answer.saved) == ((), None)
    assert answer.notes == ("the time limit left no time to evaluate every Cluster Autoscaler estimate",)
    assert (answer.purchase.scheduled, answer.purchase.nodes) == (200, 99)


def test_estimator_reads_the_existing_nodes_once_for_each_constraint(monkeypatch):
    pods = [pod(f"p{n}").label(app="a").spread("zone", select={"app": "a"}).req(cpu="1") for n in range(40)]
    snapshot, calls = cluster(node("n", zone="z", cpu="2"), *pods), []
    read = vars(Tally)["_domains_of_existing_nodes"]
    monkeypatch.setattr(Tally, "_domains_of_existing_nodes", lambda *a: calls.append(a) or read(*a))
    answer = provision(snapshot, one_group(**{ZONE: "z"}), apply_changes, options=OPTIONS)
    assert [estimate.purchase.nodes for estimate in answer.heuristics] == [19, 19]
    assert len(calls) == 2  # one for each expander


def test_estimator_tests_a_workload_once_for_a_zone_that_its_spread_excludes(monkeypatch):
    """Zone y has no room, so the second replica can go to no further node of zone z."""
    spread = pod("web").label(app="a").spread("zone", select={"app": "a"}).req(cpu="1").times(2)
    snapshot = cluster(node("n", zone="y", cpu="0"), spread, pod("other").req(cpu="1").times(100))
    verdicts, admits = [], Tally.admits

    def recording(*arguments):
        verdicts.append(admits(*arguments))
        return verdicts[-1]

    monkeypatch.setattr(Tally, "admits", recording)
    problem = ProvisioningProblem(snapshot, one_group(**{ZONE: "z"}), OPTIONS, apply_changes)
    limits = PurchaseLimits(problem.catalogue, None)
    estimate = Estimator(problem, sample_offers(problem), limits).choose_purchase("price")
    assert (estimate.counts, len(estimate.node_by_pod)) == ((51,), 101)
    assert verdicts.count(False) <= 3


@pytest.mark.parametrize("deadline, finishes", [(Deadline(5), False), (Deadline(60), True)])
def test_greedy_start_ends_at_its_deadline(deadline, finishes):
    now = [0.0]

    def one_second_per_pod(phase, done=0, total=0):
        now[0] = done

    snapshot = cluster(node("n", cpu="40"), *(pod(f"p{n}").req(cpu="1") for n in range(40)))
    round_ = SimpleNamespace(
        _greedy_moves=None,
        _listener=one_second_per_pod,
        move_round=SimpleNamespace(input_cluster=build_cluster(snapshot)),
    )
    with use_clock(lambda: now[0]):
        if finishes:
            assert len(PurchaseRound.greedy_moves(round_, deadline)) == 40
        else:
            with pytest.raises(OutOfTime):
                PurchaseRound.greedy_moves(round_, deadline)
            assert now[0] == 5


def test_consolidation_headline_counts_the_pending_pods():
    snapshot = cluster(node("n", cpu="2").label(size="s"), pod("huge").req(cpu="9"))
    answer = consolidate(snapshot, one_group(), apply_changes, options=OPTIONS)
    assert consolidation_report(answer).renderables[1].plain.endswith("; 1 pod left pending")


def test_final_passes_that_do_not_fit_are_noted(monkeypatch):
    monkeypatch.setattr(final_passes, "with_soft_constraints", run_out_of_time)
    monkeypatch.setattr(final_passes, "in_batches", run_out_of_time)
    (note,) = api.rebalance(half_empty(), FREE_NODES, OPTIONS).notes
    assert "preferences" in note
    assert "fewer outages" in note


def test_plan_of_the_search_is_replayed_exactly_once(monkeypatch):
    replayed, original = [], replay.replay_changes

    def counting(move_cluster, changes, *args, **options):
        replayed.append(steps_of(move_cluster.cluster, changes))
        return original(move_cluster, changes, *args, **options)

    monkeypatch.setattr(api, "baseline_deadline", lambda *_, forked: PAST)
    monkeypatch.setattr(replay, "replay_changes", counting)
    monkeypatch.setattr(decoding, "replay_changes", counting)
    answer = api.rebalance(half_empty(), FREE_NODES, OPTIONS)
    assert answer.optimal.steps
    assert replayed.count(answer.optimal.steps) == 1


def test_pods_are_steered_if_kube_scheduler_is_not_simulated_in_time(monkeypatch):
    def execution_of():
        return api.rebalance(half_empty(16), FREE_NODES, OPTIONS, execution_of=execution_in_time).execution

    assert not execution_of().needs_steering
    monkeypatch.setattr(execution, "at_least_quick", lambda _: PAST)
    late = execution_of()
    assert late.needs_steering
    assert "the time limit ended its simulation" in late.reason


@pytest.mark.parametrize("seed", seeds(8, 100))
@pytest.mark.parametrize("goal", ["free-nodes", "admit"])
def test_execution_from_the_planners_index_equals_that_from_a_new_one(goal, seed, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(execution, "move_cluster_for_steps", pytest.fail)
        for attempt in range(100 * seed, 100 * seed + 100):
            snapshot = moves_round(attempt, waiting=True)
            answer = api.rebalance(snapshot, MoveRequest(goal=goal), OPTIONS, execution_of=execution_in_time)
            if answer.optimal.moves:
                break
    assert answer.optimal.moves
    assert execution.with_refusal(answer) == with_execution(answer, snapshot)


@pytest.mark.parametrize("seed", seeds(8, 200))
@pytest.mark.parametrize("rolling", [None, 1])
def test_execution_of_a_drain_from_its_own_index_equals_that_from_a_new_one(rolling, seed):
    request = DrainOptions(rolling=rolling, leave_unmovable=True)
    for attempt in range(100 * seed, 100 * seed + 100):
        snapshot = moves_round(attempt, waiting=True)
        names = [each.name for each in snapshot.nodes[: 2 if rolling else 1]]
        answer = drain(snapshot, names, request, OPTIONS, execution_of=execution_in_time)
        if answer.moves:
            break
    assert answer.moves
    assert execution.with_refusal(answer) == with_execution(answer, snapshot)


@pytest.mark.parametrize("planner", [ks.drain, ks.rebalance, ks.consolidate])
def test_late_note_includes_the_work_after_the_planner(planner, monkeypatch):
    now, arguments = [0.0], {ks.drain: ["n0"], ks.rebalance: "free-nodes", ks.consolidate: one_group()}

    def slow_conditions(*_):
        now[0] += 90
        return ()

    monkeypatch.setattr("kubestow.api.changes.conditions_for_moves", slow_conditions)
    with use_clock(lambda: now[0]):
        notes = planner(half_empty(), arguments[planner]).answer.notes
    assert sum("finishing 90.0 s" in note for note in notes) == 1


def test_unfinished_drain_in_name_order_is_noted(monkeypatch):
    monkeypatch.setattr(drain_search, "at_least_quick", lambda _: PAST)
    answer = drain(half_empty(), ["n0"], DrainOptions(), OPTIONS)
    baseline = answer.in_name_order
    assert (answer.verdict, answer.notes) == ("possible", (UNFINISHED,))
    assert (baseline.finished, baseline.timed_out) == (False, True)
    assert drain_report(answer).renderables[2].plain.endswith("the time limit ended its simulation")


def test_drain_in_name_order_leaves_time_for_the_search_that_follows_it(monkeypatch):
    """Indexing takes 10 s, so output is expected to take 7.5 s, and the first order 10 s."""
    now, deadlines, run = [0.0], [], drain_search.InNameOrder.run
    monkeypatch.setattr(drain_search.InNameOrder, "run", lambda *a: deadlines.append(a[1]) or run(*a))

    def slow_indexing(*_):
        now[0] = 10

    with use_clock(lambda: now[0]):
        drain(half_empty(), ["n0"], DrainOptions(), replace(OPTIONS, time_limit=60), watch=slow_indexing)
    assert deadlines == [Deadline(60 - 7.5 - 10)]


def test_rolling_drain_tests_capacity_only_until_a_large_group_succeeds(monkeypatch):
    calls, find_shortage = [], emptying.find_shortage
    monkeypatch.setattr(emptying, "find_shortage", lambda *a: calls.append(1) or find_shortage(*a))
    snapshot = half_empty(96)
    answer = drain(snapshot, [each.name for each in snapshot.nodes[:48]], DrainOptions(rolling=16), OPTIONS)
    assert (answer.verdict, len(answer.stages), len(calls)) == ("possible", 3, 16)


def test_drain_without_time_warns_early_and_keeps_its_first_order(monkeypatch):
    monkeypatch.setattr(drain_search, "with_preferred_targets", run_out_of_time)
    now, remarks = [0.0], set()

    def slow_indexing(phase, done=0, total=0):
        now[0] = 30
        remarks.update(text for text in BACKGROUND_WORK if phase.startswith("draining") and "limit" in text)

    with use_clock(lambda: now[0]):
        options = replace(OPTIONS, time_limit=10)
        answer = drain(half_empty(), ["n0"], DrainOptions(), options, watch=slow_indexing)
    assert (answer.verdict, answer.stats.verified) == ("possible", True)
    assert remarks == {"too little time for this input: --time-limit 170 would do"}
    assert "no time to apply the pods' preferences" in answer.notes[0]
    assert "exceeded: indexing 30.0 s" in answer.notes[1]
    assert answer.notes[1].endswith("raise the limit to 170 s")


@needs_fork
def test_drain_with_a_forked_baseline_equals_the_inline_one(monkeypatch):
    arguments = half_empty(), ["n0", "n1", "n2"], DrainOptions(rolling=1), replace(OPTIONS, workers=2)
    inline = drain(*arguments)
    monkeypatch.setattr(spare_core, "_MIN_PODS", 0)
    monkeypatch.setattr(drain_search, "_MIN_FORKED_PODS", 0)
    forked = drain(*arguments)
    assert inline.in_name_order.finished
    assert (forked.in_name_order, forked.steps) == (inline.in_name_order, inline.steps)


@pytest.mark.parametrize("forked", [False, pytest.param(True, marks=needs_fork)])
def test_drain_never_returns_an_order_that_fails_its_replay(forked, monkeypatch):
    monkeypatch.setattr(spare_core, "_MIN_PODS", 0)
    monkeypatch.setattr(drain_search, "_MIN_FORKED_PODS", 0 if forked else 1_000)
    monkeypatch.setattr(
        drain_search, "with_preferred_targets", lambda task, changes, seconds: changes[:-1]
    )  # the last node stays cordoned
    with pytest.raises(ReplayFailure, match="is not emptied"):
        drain(half_empty(), ["n0", "n1"], DrainOptions(rolling=1), replace(OPTIONS, workers=2))


def test_execution_of_a_rolling_drain_reuses_its_index_despite_a_cordoned_node(monkeypatch):
    snapshot = cluster(node("a").cordoned(), node("b"), node("c"), pod("web").owned().on("a"))
    arguments = snapshot, ["a", "b"], DrainOptions(rolling=1), OPTIONS
    expected = with_execution(drain(*arguments), snapshot).execution
    monkeypatch.delattr(execution, "move_cluster_for_steps")
    assert execution.with_refusal(drain(*arguments, execution_of=execution_in_time)).execution == expected


@pytest.mark.parametrize("is_aborted, reason", [(False, "where it may not run"), (True, "time limit ended")])
def test_pods_with_safe_targets_are_steered_if_another_index_is_aborted(is_aborted, reason, monkeypatch):
    if is_aborted:
        monkeypatch.setattr(execution, "move_cluster_for_steps", lambda *_, **__: run_out_of_time())

    def late_execution(answer, snapshot, planned, options, timetable):
        assert planned.has_safe_targets
        return execution_in_time(answer, snapshot, planned, options, timetable)

    faulty = node("faulty")
    faulty.doc["status"]["conditions"] = [{"type": "DiskPressure", "status": "True"}]
    snapshot = cluster(node("a"), node("b"), faulty, pod("web").owned().on("a"))
    details = drain(snapshot, ["a"], DrainOptions(rolling=1), OPTIONS, execution_of=late_execution).execution
    assert reason in details.reason
    assert (details.needs_steering, details.unsteered) == (True, {})


def test_execution_does_not_compare_all_pairs_of_workloads(monkeypatch):
    def selector_tests(n_workloads):
        pods = [
            pod(f"p{n}").label(app=f"a{n}").spread("zone", select={"app": f"a{n}"}).owned().req(cpu="1")
            for n in range(n_workloads)
        ]
        nodes = node("a", zone="z", cpu="200"), node("b", zone="z", cpu="200")
        snapshot = cluster(*nodes, pod("fixed").on("b"), *(each.on("a") for each in pods))
        answer = api.rebalance(snapshot, FREE_NODES, OPTIONS)
        calls, matches = [], CompiledSelector.matches
        with monkeypatch.context() as patch:
            patch.setattr(CompiledSelector, "matches", lambda *args: calls.append(1) or matches(*args))
            assert len(with_execution(answer, snapshot).execution.pods) == n_workloads
        return len(calls)

    assert selector_tests(20) <= 2.2 * selector_tests(10)


@needs_fork
def test_forked_baseline_equals_the_inline_one(monkeypatch):
    inline = api.rebalance(half_empty(), FREE_NODES, OPTIONS, execution_of=execution_in_time)
    monkeypatch.setattr(spare_core, "_MIN_PODS", 0)
    forked = api.rebalance(
        half_empty(), FREE_NODES, replace(OPTIONS, workers=2), execution_of=execution_in_time
    )
    assert forked.heuristic == inline.heuristic
    assert [tier.value for tier in forked.optimal.tiers] == [2, 2]
    assert forked.execution.reason == inline.execution.reason


@needs_fork
@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(8, 60))
def test_consolidation_with_forked_bounds_and_baseline_is_optimal(seed, monkeypatch):
    monkeypatch.setattr(spare_core, "_MIN_PODS", 0)
    monkeypatch.setattr(consolidation_search, "_MIN_FORKED_PODS", 0)
    snapshot, catalogue = tiny_consolidation(seed)
    options = replace(OPTIONS, workers=2)
    answer = consolidate(snapshot, catalogue, apply_changes, options=options, applied_to=snapshot)
    assert costs_of(answer.optimal) == best_costs(snapshot, catalogue) <= costs_of(answer.heuristic)
    assert answer.status == "OPTIMAL"
    assert execution.with_refusal(answer) == with_execution(answer, snapshot)


@needs_fork
def test_consolidation_does_not_wait_for_overdue_first_bounds(monkeypatch):
    monkeypatch.setattr(spare_core, "_MIN_PODS", 0)
    monkeypatch.setattr(consolidation_search, "_MIN_FORKED_PODS", 0)
    monkeypatch.setattr(consolidation_search, "first_bounds", lambda *_: Event().wait())
    monkeypatch.setattr(consolidation_search, "methods", lambda *_: [])
    snapshot = cluster(node("n", cpu="2").label(size="s"), pod("web").owned("ReplicaSet/web").on("n"))
    answer = consolidate(
        snapshot, one_group(), apply_changes, options=replace(OPTIONS, workers=2, time_limit=1)
    )
    assert "no time to find a bound on the price" in answer.notes[0]


@needs_fork
def test_consolidation_computes_the_first_bounds_again_if_their_process_is_lost(monkeypatch):
    monkeypatch.setattr(spare_core, "_MIN_PODS", 0)
    monkeypatch.setattr(consolidation_search, "_MIN_FORKED_PODS", 0)
    monkeypatch.setattr(consolidation_search, "first_bounds", lambda *_: os._exit(1))
    monkeypatch.setattr(
        consolidation_search, "methods", lambda *arguments: [consolidation_search.AggregateBounds(*arguments)]
    )
    answer = consolidate(half_empty(), one_group(), apply_changes, options=replace(OPTIONS, workers=2))
    [price] = (tier for tier in answer.optimal.tiers if tier.name == "price")
    assert (price.value, price.bound, answer.notes) == (2, 2, ())


def test_estimate_may_use_the_time_that_the_output_of_moves_would_need():
    with use_clock(lambda: 0.0), Timetable(60) as timetable:
        timetable.indexing_seconds = 15
        timetable.expect(first_plan_seconds=1, output_seconds=20)
        assert final_passes.end_of_plan_without_moves(timetable) == Deadline(52.5)
        assert timetable.before_output == Deadline(40)


def test_output_never_takes_more_than_half_of_the_remaining_time():
    now = [0.0]
    with use_clock(lambda: now[0]), Timetable(20) as timetable:
        now[0] = 12
        timetable.expect(first_plan_seconds=10, output_seconds=10)
        assert timetable.before_output == Deadline(16)


def test_consolidation_places_the_pending_pods_without_baseline_or_search(monkeypatch):
    monkeypatch.setattr(consolidation_search, "methods", lambda *_: [])
    monkeypatch.setattr(consolidation_search, "baseline_deadline", lambda *_, forked: PAST)
    workloads = (pod(name).owned(f"ReplicaSet/{name}").req(cpu="1").times(2) for name in ("web", "api"))
    snapshot = cluster(node("n", cpu="2").label(size="s"), *workloads)
    answer = consolidate(snapshot, one_group(), apply_changes, options=OPTIONS)
    assert (answer.waiting, answer.optimal.price, answer.notes) == ((), 2, (UNFINISHED,))
    assert not answer.optimal.exposure.workloads


def test_large_first_plan_of_a_consolidation_separates_replicas_before_the_search(monkeypatch):
    monkeypatch.setattr(consolidation_search, "methods", lambda *_: [])
    monkeypatch.setattr(consolidation_search, "baseline_deadline", lambda *_, forked: PAST)
    monkeypatch.setattr(final_passes, "_final_pass_seconds", lambda *_: 2)
    monkeypatch.setattr("kubestow.planners.consolidate.answer.polished", lambda state, _: state.best)
    workloads = (pod(name).owned(f"ReplicaSet/{name}").req(cpu="1").times(2) for name in ("web", "api"))
    answer = consolidate(cluster(*workloads), one_group(), apply_changes, options=OPTIONS)
    assert (answer.optimal.price, answer.optimal.exposure.workloads) == (2, ())


def test_consolidation_without_time_keeps_the_empty_nodes_that_pending_pods_need(monkeypatch):
    """Indexing alone exceeds the limit, so nothing is bought."""
    now, build = [0.0], PurchaseRound.__init__

    def slow(*arguments):
        now[0] += 30
        build(*arguments)

    monkeypatch.setattr(PurchaseRound, "__init__", slow)
    monkeypatch.setattr(consolidation_search, "baseline_deadline", lambda *_, forked: PAST)
    nodes = [node(f"n{n}", cpu="2").label(size="s") for n in range(3)]
    snapshot = cluster(*nodes, pod("p").owned().req(cpu="2").times(200))
    with use_clock(lambda: now[0]):
        answer = consolidate(snapshot, one_group(), apply_changes, options=replace(OPTIONS, time_limit=10))
    assert (answer.optimal.returned, len(answer.optimal.bindings)) == ((), 3)
    assert "which `provision` does faster without --consolidate" in answer.notes[0]
    assert "indexing 30.0 s" in answer.notes[1]


def test_consolidation_does_not_start_from_part_of_a_gang(monkeypatch):
    """The estimator knows no gangs, and places two of the three members."""
    monkeypatch.setattr(consolidation_search, "methods", lambda *_: [])
    monkeypatch.setattr(consolidation_search, "baseline_deadline", lambda *_, forked: PAST)
    groups = [{"name": "small", "price": 1, "max": 1, "template": {"allocatable": {"cpu": "2"}}}]
    catalogue = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": groups})
    members = pod("member").owned().req(cpu="2").member("g").times(3)
    snapshot = cluster(node("n", cpu="3"), group("g", gang=3), members, pod("single").owned().req(cpu="1"))
    answer = consolidate(snapshot, catalogue, apply_changes, options=OPTIONS)
    assert [binding.pod for binding in answer.optimal.bindings] == ["default/single"]


def test_the_summary_of_pending_pods_says_that_greedy_exceeded_the_limit(monkeypatch):
    now, greedy_outcome = [0.0], greedy_run.greedy_outcome

    def slow_greedy(*arguments):
        now[0] += 40
        return greedy_outcome(*arguments)

    monkeypatch.setattr(greedy_run, "greedy_outcome", slow_greedy)
    with use_clock(lambda: now[0]):
        summary = ks.pending(cluster(node("n", cpu="1"), pod("p").req(cpu="2"))).summary
    assert "exceeded: greedy and its replay 40.0 s" in summary.notes[-1]
    assert summary.notes[-1].endswith("raise the limit to 80 s")


def test_late_run_never_advises_a_shorter_limit():
    now = [0.0]
    with use_clock(lambda: now[0]), Timetable(25) as timetable:
        with timetable.charging(SEARCH_STAGE):
            now[0] = 31
        assert timetable.notes()[-1].endswith("raise the limit to 40 s")
