"""The scheduler `hindsight` in simulations and studies."""

from dataclasses import replace

import pytest
from click.testing import CliRunner
from support.generators.job_traces import node, random_trace, template, trace
from support.oracle.schedules import least_total_wait

import kubestow as ks
from kubestow.cli import main
from kubestow.models.errors import KubestowError
from kubestow.models.inputs.scenario import SECOND, Drain, TimedEvent, TimedJob
from kubestow.models.kubernetes.requests import in_units
from kubestow.models.schedulers import BUILT_IN_SCHEDULERS
from kubestow.planners.hindsight import run
from kubestow.planners.hindsight.rivals import Contest, RunResult
from kubestow.runtime.deadline import NEVER
from kubestow.simulation.engine import Simulation
from kubestow.studies.report import report_of

SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 6))]


def runs_of(scenario, schedulers):
    return ks.simulate(scenario, scheduler=schedulers, work_limit=2).to_dict()["runs"]


def mean_wait(summary):
    return summary["jobs"]["waitSeconds"]["mean"]


def long_then_short(**spec):
    jobs = [
        TimedJob(0, "long", template(4), 999 * SECOND),
        TimedJob(10 * SECOND, "short", template(4, **spec), 9 * SECOND),
    ]
    return trace([node(0, 4, 4)], jobs, cycle=0, stop=0)


@pytest.mark.parametrize("priority, is_rival", [(0, True), (9, False)])
def test_run_that_evicts_is_no_rival_however_short_its_waits(priority, is_rival):
    contest = Contest(NEVER, n_unschedulable=0, n_pods=2)
    worst = RunResult(leaves_jobs_out=True, total_wait=10**18)
    result = contest.result_below(lambda: Simulation(long_then_short(priority=priority)), worst)
    assert (result is not None) == is_rival


def enumerated_mean_wait(scenario):
    nodes, jobs = scenario.snapshot.nodes, []
    for job in scenario.events[0].action.jobs:
        domains, requests = {}, in_units(job.pod.spec.containers[0].resources.requests)
        for n, each in enumerate(nodes):
            if job.pod.spec.node_selector.items() <= each.metadata.labels.items():
                domains.setdefault(each.metadata.labels.get(job.topology_key), []).append(n)
        jobs.append(
            (job.at, job.runs_for + SECOND, (requests["cpu"], requests["memory"]), job.size, domains.values())
        )
    capacities = [[in_units(each.status.allocatable)[name] for name in ("cpu", "memory")] for each in nodes]
    return least_total_wait(jobs, capacities, scenario.duration + scenario.overtime) / len(jobs) / SECOND


@pytest.mark.parametrize("seed", SEEDS)
def test_the_replay_and_the_bound_equal_enumeration(seed):
    scenario = random_trace(seed, 5, n_nodes=3, cycle=0)
    best, summary = enumerated_mean_wait(scenario), runs_of(scenario, "hindsight")["hindsight"]
    assert best - 0.1 <= summary["waitBound"]["meanSeconds"] <= best == pytest.approx(mean_wait(summary))
    assert summary["waitBound"]["proven"]


@pytest.mark.parametrize("seed", SEEDS)
def test_no_scheduler_beats_it_under_any_delays(seed):
    delays = ({}, {"cycle": 3 * SECOND}, {"optimal_interval": 10 * SECOND}, {"start": 1234567})[seed % 4]
    runs = runs_of(random_trace(seed, 9, **delays), list(BUILT_IN_SCHEDULERS))
    assert all(each["waitAboveBoundSeconds"] >= 0 for each in runs.values())
    del runs["optimal"]
    assert mean_wait(runs["hindsight"]) <= min(map(mean_wait, runs.values())) + 0.1


def test_the_bound_is_not_applied_to_preemption_or_omitted_jobs():
    runs = runs_of(
        long_then_short(priority=9), {"idle": lambda _: {}, **{n: n for n in ("greedy", "fifo", "hindsight")}}
    )
    assert mean_wait(runs["greedy"]) < mean_wait(runs["hindsight"]) == 10
    assert [name for name, each in runs.items() if "waitAboveBoundSeconds" in each] == ["fifo", "hindsight"]


def test_it_does_not_win_by_a_job_that_the_end_cuts_off():
    jobs = [
        TimedJob(0, "wide", template(4), 49 * SECOND),
        *(TimedJob(0, name, template(2), 999 * SECOND) for name in "ab"),
    ]
    scenario = replace(trace([node(0, 4, 4)], jobs), duration=60 * SECOND, overtime=0, is_open_ended=False)
    greedy, hindsight = runs_of(scenario, ["greedy", "hindsight"]).values()
    assert (hindsight["jobs"]["scheduled"], mean_wait(hindsight)) == (3, mean_wait(greedy))
    assert "set a longer duration" in hindsight["notes"][0]
    cut = runs_of(replace(scenario, duration=30 * SECOND), "hindsight")["hindsight"]
    assert not cut["waitBound"]["proven"]
    assert "waitAboveBoundSeconds" not in cut


def start_nothing(problem, *_):
    return (problem.arrivals * 0 + problem.horizon, []), 0


def test_it_follows_a_better_rival(monkeypatch):
    monkeypatch.setattr(run, "best_schedule", start_nothing)
    summary = runs_of(long_then_short(), "hindsight")["hindsight"]
    assert (mean_wait(summary), summary["waitBound"]["proven"]) == (495, False)
    assert "follows shortest-backfill" in summary["notes"][0]
    assert summary["waitBound"]["rivals"] == list(run.RIVALS)


def test_rivals_stop_at_the_time_limit_and_the_report_says_so(monkeypatch):
    started, begin = [], Simulation.run
    monkeypatch.setattr(run, "best_schedule", start_nothing)
    monkeypatch.setattr(Simulation, "run", lambda *a, **k: started.append(1) or begin(*a, **k))
    # Time runs out in the third run: after reading the jobs, and one rival.
    monkeypatch.setattr(run.Deadline, "expired", property(lambda _: len(started) >= 3))
    result = ks.simulate(long_then_short(), scheduler="hindsight")
    assert len(started) == 4
    assert "compared with shortest-backfill; its time limit left out shortest-first" in str(result)
    assert "mean wait is 495.000 s, and its longest 990.000 s" in str(result)
    assert "hindsight is not proven optimal" in str(result)


SPREAD = {"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": {}}


@pytest.mark.parametrize(
    "spec, changes, feature",
    [
        ({}, {"warm_up": SECOND}, "a warmUp"),
        ({}, {"events": (TimedEvent(0, Drain("n0")),)}, "drain events"),
        ({"topologySpreadConstraints": [SPREAD]}, {}, "the filter PodTopologySpread"),
        ({"schedulerName": "other"}, {}, "pods of other schedulers"),
    ],
)
def test_other_features_are_refused_before_any_run(spec, changes, feature):
    with pytest.raises(KubestowError, match=f"^trace: hindsight does not model {feature}"):
        runs_of(replace(long_then_short(**spec), **changes), [lambda _: pytest.fail("it ran"), "hindsight"])


@pytest.mark.parametrize("jobs", [[], [TimedJob(0, "huge", template(99), SECOND)]])
def test_nothing_to_schedule(jobs):
    scenario = trace([node(0, 4, 4)], jobs) if jobs else replace(long_then_short(), events=())
    bound = runs_of(scenario, "hindsight")["hindsight"]["waitBound"]
    assert (bound["proven"], bound["unschedulable"]) == (True, len(jobs))


def test_a_study_reports_the_bound_and_the_distances(tmp_path):
    (tmp_path / "jobs.csv").write_text("arrival,duration,cpu\n0,999,4\n10,9,4\n")
    scenario = (
        "cluster: {nodes: [{count: 1, allocatable: {cpu: '4'}}]}\nevents: [{at: 0s, jobs: {file: jobs.csv}}]"
    )
    (tmp_path / "trace.yaml").write_text(scenario)
    (tmp_path / "study.yaml").write_text("instances: [{scenario: trace.yaml}]\nschedulers: [fifo, hindsight]")
    CliRunner().invoke(main, f"study {tmp_path}/study.yaml --into {tmp_path}/out --rows csv --workers 1")
    values = {(each.tier, each.scheduler): each for each in report_of(tmp_path / "out").values}
    assert values["waitMeanSeconds", "hindsight"].bound == pytest.approx(10, abs=0.1)
    assert values["waitAboveBoundSeconds", "fifo"].mean == pytest.approx(485, abs=0.1)
