"""Rounds on the live index give the results of rounds on an index of their own."""

import pickle
from collections import Counter
from dataclasses import replace

import pytest
from support.generators.job_traces import node, random_trace, template, trace

import kubestow as ks
from kubestow.instances.writing import snapshot_json
from kubestow.models.inputs.scenario import SECOND, TimedJob
from kubestow.models.snapshot import Snapshot
from kubestow.outcomes.measures.weights import placed_weight
from kubestow.planners.policies import round_index
from kubestow.planners.simulate import round_planner
from kubestow.planners.simulate.live_plan import LivePlan
from kubestow.planners.simulate.round_planner import RoundPlanner
from kubestow.planners.simulate.scenarios import simulation_of
from kubestow.simulation.summary import summary
from kubestow.solver.options import SolveOptions

SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 4))]


def scenario_of(seed):
    delays = ({}, {"cycle": SECOND}, {"optimal_interval": 10 * SECOND}, {"cycle": 0})[seed % 4]
    return random_trace(seed, 12, priorities=(0, 5) if seed % 3 == 1 else (0,), **delays)


def results(scenario, scheduler, log=None):
    run = simulation_of(scenario, scheduler)
    run.record.sink = None if log is None else log.append
    run.run()
    document = summary(run)
    del document["hints"]["run"]  # the calls that equal pods share
    return document, [job.first_placed for job in run.world.jobs.records]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("policy", ["fifo", "easy-backfill"])
def test_a_policy_has_the_same_results_and_log(monkeypatch, seed, policy):
    scenario, live_log, full_log = scenario_of(seed), [], []
    live, logged = results(scenario, policy), results(scenario, policy, live_log)
    monkeypatch.setattr(RoundPlanner, "_live_round", lambda *_: None)
    assert live == logged == results(scenario, policy, full_log)
    assert live_log == full_log


@pytest.mark.parametrize("seed", SEEDS)
def test_optimal_rounds_place_as_many_pods_as_the_solver(monkeypatch, seed):
    scenario, plan_round, n_checked = scenario_of(seed), RoundPlanner.optimal, []
    unlogged = results(scenario, "optimal")

    def checked(planner, units):
        snapshot = planner._snapshots.take(unit.items for unit in units)  # noqa: SLF001
        plan, priority = plan_round(planner, units), {pod.key: pod.priority for pod in snapshot.pods}
        if isinstance(plan, LivePlan):
            best = ks.solve(snapshot, workers=1).plan
            assert not best.evictions
            assert Counter(map(priority.get, plan.placed)) == Counter(priority[b.pod] for b in best.bindings)
            n_checked.append(1)
        return plan

    monkeypatch.setattr(RoundPlanner, "optimal", checked)
    assert results(scenario, "optimal", []) == unlogged
    assert n_checked


def with_value(job, value):
    metadata = job.pod.metadata.model_copy(update={"annotations": {"value": str(value)}})
    return job._replace(pod=job.pod.model_copy(update={"metadata": metadata}))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("weight_by", ["cpu", "gangs", "annotation:value"])
def test_weighted_rounds_have_the_solvers_values(monkeypatch, seed, weight_by):
    drawn, plan_round, n_placed = random_trace(seed, 12), RoundPlanner.optimal, []
    jobs = [with_value(job, k % 5) for k, job in enumerate(drawn.events[0].action.jobs)]
    events = (replace(drawn.events[0], action=replace(drawn.events[0].action, jobs=tuple(jobs))),)

    def checked(planner, units):
        snapshot = planner._snapshots.take(unit.items for unit in units)  # noqa: SLF001
        plan, best = plan_round(planner, units), round_planner.solve_round(snapshot, SolveOptions(workers=1))
        assert isinstance(plan, LivePlan)
        own, optimum = (
            [best.cluster.pod_index[key] for key in keys] for keys in (plan.placed, best.plan.placed())
        )
        assert (placed_weight(best.cluster, own), len(own)) == (
            placed_weight(best.cluster, optimum),
            len(optimum),
        )
        n_placed.append(len(own))
        return plan

    monkeypatch.setattr(RoundPlanner, "optimal", checked)
    ks.simulate(replace(drawn, events=events), scheduler="optimal", weight_by=weight_by)
    assert sum(n_placed)


def test_the_heavier_of_otherwise_equal_jobs_starts_first():
    jobs = [with_value(TimedJob(k * SECOND, f"j{k}", template(4), 50 * SECOND), k) for k in range(3)]
    scenario = trace([node(0, 4, 8)], jobs)
    snapshot = replace(scenario.snapshot, weight_by="annotation:value")
    _, starts = results(replace(scenario, snapshot=snapshot), "optimal")
    assert starts[2] < starts[1]


def test_the_solver_gets_only_the_choice(monkeypatch):
    requests = [(0, 4, 100), (0, 4, 900), (1, 3, 50), (2, 2, 50), (3, 2, 50), (4, 2, 50), (5, 9, 50)]
    jobs = [
        TimedJob(at * SECOND, f"j{k}", template(cpu), t * SECOND) for k, (at, cpu, t) in enumerate(requests)
    ]
    solve, rounds = round_planner.solve_round, []
    monkeypatch.setattr(
        round_planner, "solve_round", lambda s, *a, **k: rounds.append(s) or solve(s, *a, **k)
    )
    _, starts = results(trace([node(0, 4, 8), node(1, 4, 8)], jobs), "optimal")
    assert [(len(each.nodes), [pod.name for pod in each.pods]) for each in rounds] == [
        (1, ["j2", "j3", "j4"])
    ]
    assert max(starts[3:5]) < starts[2]


def test_a_policy_builds_no_index(monkeypatch):
    monkeypatch.delattr(round_index, "build_cluster")
    monkeypatch.delattr(round_planner, "replay_own_round")
    assert results(scenario_of(0), "shortest-first")[0]["jobs"]["completed"]


def test_views_and_snapshots_outlive_their_rounds():
    kept = []

    def contents(view):
        nodes = [
            (each.name, dict(each.free), [(pod.key, pod.seconds_left) for pod in each.pods])
            for each in view.nodes
        ]
        return nodes, [pod.key for pod in view.queue], [(pod.key, pod.group) for pod in view.pending]

    def policy(snapshot):
        assert snapshot_json(snapshot) == snapshot_json(replace(snapshot))
        live, unread, own = (ks.RoundView(each) for each in (snapshot, snapshot, replace(snapshot)))
        for view in (live, unread, own):
            for job in view.jobs:
                view.start(job)
        kept.append((snapshot, unread, contents(live), contents(own)))
        return live.placements

    ks.simulate(scenario_of(0), scheduler=policy)
    for _, unread, live, own in kept:
        assert contents(unread) == live == own
    copy = pickle.loads(pickle.dumps(kept[3][0]))
    assert type(copy) is Snapshot
    assert copy == kept[3][0] != kept[0][0]
