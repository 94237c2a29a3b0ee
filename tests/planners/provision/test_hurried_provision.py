"""Provisioning on a round that is too large to wait for kube-scheduler."""

import sys
from dataclasses import replace
from itertools import count

import numpy as np
import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod
from support.generators.purchases import best_objective, tiny_purchase
from support.sweeps import seeds

from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.outcomes.bound import Source
from kubestow.planners.packing.priced_model import base_model
from kubestow.planners.provision import search, trial
from kubestow.planners.provision.answer import provision
from kubestow.planners.provision.covering import Covering
from kubestow.planners.provision.late_greedy import LateGreedy
from kubestow.planners.provision.limits import PurchaseLimits
from kubestow.planners.provision.methods import AggregateBounds
from kubestow.planners.provision.sample import sample_offers
from kubestow.planners.provision.scarcity import scarcity_prices
from kubestow.planners.provision.supply import Supply
from kubestow.reports.changes.provision import provision_report
from kubestow.reports.terminal.output import console
from kubestow.runtime.deadline import Deadline, use_clock
from kubestow.solver import spare_core
from kubestow.solver.search.scheduler import schedule

PODS = cluster(pod("p").label(app="x").req(cpu="1").times(5))


def catalogue(**limits):
    group = {"name": "small", "price": 1, "template": {"allocatable": {"cpu": "2"}}, **limits}
    return read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": [group]})


@pytest.fixture(autouse=True)
def hurried(monkeypatch):
    monkeypatch.setattr(search, "_HURRIED_SECONDS", -1)
    monkeypatch.setattr(search, "_HURRIED_SHARE", -1)
    monkeypatch.setattr(spare_core, "_MIN_PODS", 0)


@pytest.mark.parametrize("workers", [1, 2] if sys.platform == "linux" else [1])
def test_baseline_and_kube_scheduler_arrive_if_there_is_time(workers):
    answer = provision(PODS, catalogue(), apply_changes, options=replace(OPTIONS, workers=workers))
    assert (answer.status, answer.purchase.nodes, answer.greedy_scheduled) == ("OPTIMAL", 3, 5)
    assert [each.purchase.nodes for each in answer.heuristics] == [3, 3]
    assert not answer.needs_steering


def test_answer_says_that_kube_scheduler_did_not_run(monkeypatch, capsys):
    finish = LateGreedy.finish
    monkeypatch.setattr(LateGreedy, "finish", lambda self, _: finish(self, Deadline(-1)))
    monkeypatch.setattr(trial, "solve_greedy_round", pytest.fail)
    answer = provision(PODS, catalogue(), apply_changes, options=OPTIONS)
    assert (answer.purchase.nodes, answer.purchase.scheduled, answer.plan.stats.verified) == (3, 5, True)
    assert (answer.heuristics, answer.greedy_scheduled, answer.needs_steering) == ((), None, True)
    assert "no time to evaluate every Cluster Autoscaler estimate, or to compare the plan" in answer.notes[0]
    console(sys.stdout).print(provision_report(answer), soft_wrap=True)
    assert "no time to try kube-scheduler" in " ".join(capsys.readouterr().out.split())


def test_replicas_are_kept_apart_without_a_search_of_the_round(monkeypatch):
    monkeypatch.setattr(LateGreedy, "finish", lambda *_: None)
    monkeypatch.setattr(trial, "solve_both", pytest.fail)
    workloads = (pod(name).owned(f"ReplicaSet/{name}").req(cpu="1").times(2) for name in ("web", "api"))
    answer = provision(cluster(*workloads), catalogue(), apply_changes, options=OPTIONS)
    assert (answer.purchase.nodes, answer.purchase.scheduled, answer.plan.exposure.workloads) == (2, 4, ())


def test_plan_is_built_even_if_nothing_can_be_bought(monkeypatch):
    monkeypatch.setattr(LateGreedy, "finish", lambda *_: None)
    answer = provision(PODS, catalogue(max=0), apply_changes, options=OPTIONS)
    assert answer.plan.stats.verified
    assert len(answer.plan.unschedulable) == len(answer.waiting) == 5


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(12, 120))
def test_bounds_are_true_and_the_plan_is_no_worse_than_the_baseline(seed):
    round_ = next(r for r in map(tiny_purchase, count(1000 * seed)) if best_objective(r) is not None)
    problem = trial.ProvisioningProblem(round_.snapshot, round_.catalogue, OPTIONS, apply_changes)
    result = search.search(problem, round_.budget, Deadline.after(OPTIONS.time_limit), lambda _: None)
    assert best_objective(round_) <= result.best.objective
    assert all(result.best.objective <= each.objective for each in result.autoscaler_purchases.values())
    is_proven = all(result.bounds[tier.name].value == tier.value for tier in problem.tier_values(result.best))
    assert not is_proven or result.best.objective == best_objective(round_)


def test_covering_gives_up_on_all_classes_of_a_full_group_at_once(monkeypatch):
    snapshot = cluster(*(pod(f"p{n}").req(cpu=f"{1100 + n}m") for n in range(20)))
    problem = trial.ProvisioningProblem(snapshot, catalogue(max=1), OPTIONS, apply_changes)
    covering = Covering(sample_offers(problem), PurchaseLimits(problem.catalogue, None))
    calls, fill = [], Covering._fill  # noqa: SLF001
    monkeypatch.setattr(Covering, "_fill", lambda *args: calls.append(1) or fill(*args))
    assert covering.additional_nodes((0,), np.ones(20, dtype=np.int64)) == [0]
    assert len(calls) == 2


def test_a_slow_evaluation_reserves_its_measured_time_for_the_next(monkeypatch):
    now, evaluate_bindings = [0.0], trial.ProvisioningProblem.evaluate_bindings

    def slow(*arguments):
        now[0] += 30
        return evaluate_bindings(*arguments)

    monkeypatch.setattr(trial.ProvisioningProblem, "evaluate_bindings", slow)
    monkeypatch.setattr(LateGreedy, "finish", lambda *_: None)
    problem = trial.ProvisioningProblem(PODS, catalogue(), replace(OPTIONS, workers=1), apply_changes)
    with use_clock(lambda: now[0]):
        state = search.search(problem, None, Deadline(100), lambda _: None).state
    assert state.deadline == Deadline(70)


def test_progress_gives_the_best_price_with_its_bound():
    steps, problem = [], trial.ProvisioningProblem(PODS, catalogue(), OPTIONS, apply_changes)
    state = search.search(problem, None, Deadline.after(OPTIONS.time_limit), steps.append).state
    assert "local search" in steps  # before the first packing, there is no price
    state.announce_search("local search")
    assert steps[-1] == "local search (pods 5, price 3, bound 3)"


def test_a_plan_that_leaves_pods_pending_comes_with_the_bound_for_placing_all(monkeypatch):
    monkeypatch.setattr(
        search, "_improve", lambda state, *_: schedule(state, [AggregateBounds(state, [])], 1)
    )
    monkeypatch.setattr(LateGreedy, "finish", lambda *_: None)
    answer = provision(PODS, catalogue(price=1.333333), apply_changes, options=OPTIONS)
    assert (answer.purchase.scheduled, answer.tiers[1].name, answer.tiers[1].bound) == (0, "price", 0)
    assert "every placement tier (5 pods) costs at least 3.999999;" in answer.notes[0]  # not rounded up


def test_a_group_that_is_full_does_not_weaken_the_bound_on_nodes(monkeypatch):
    def bound_price(state, *_):
        state.try_purchase((3, 0))
        state.add_bound("price", 3_000_000, state.values_above(1), Source.AGGREGATE_RELAXATION)

    monkeypatch.setattr(search, "_improve", bound_price)
    template = {"allocatable": {"cpu": "2"}}
    groups = [{"name": "small", "price": 1}, {"name": "full", "price": 9, "max": 0}]
    document = {"kind": "NodeGroups", "nodeGroups": [group | {"template": template} for group in groups]}
    monkeypatch.setattr(LateGreedy, "finish", lambda *_: None)
    problem = trial.ProvisioningProblem(PODS, read_catalogue("g.yaml", document), OPTIONS, apply_changes)
    assert search.search(problem, None, Deadline.after(60), lambda _: None).bounds["nodes"].value == 3


def test_only_the_capacity_that_unplaced_pods_need_has_a_price():
    nodes = node("apps", cpu="4").label(role="apps"), node("other", cpu="4")
    pods = pod("anywhere").req(cpu="3"), pod("confined").req(cpu="2", memory="1Gi").select(role="apps")
    problem = trial.ProvisioningProblem(cluster(*nodes, *pods), catalogue(), OPTIONS, apply_changes)
    supply = Supply(problem, sample_offers(problem), PurchaseLimits(problem.catalogue, None))
    model = base_model(supply.sample.problem)

    def prices(**placed):
        packing = supply.packing_of_plan((0,), {f"default/{name}": to for name, to in placed.items()})
        return scarcity_prices(supply, model, packing)

    [by_node] = prices(anywhere="apps").values()
    assert by_node[0, 0] == 1 / 3000  # 2 CPUs are requested, and 1 is free
    assert not by_node[1:].any()
    assert prices(anywhere="other", confined="apps") == prices() == {}
