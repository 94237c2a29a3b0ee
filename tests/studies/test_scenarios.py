"""Users' schedulers and tiers in simulations, alone and swept in a study."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main
from kubestow.instances import catalogue
from kubestow.instances.scenarios.loader import load_scenario
from kubestow.reports.plots.studies import figure_of


def pod(name, cpu, **spec):
    containers = [{"name": "main", "resources": {"requests": {"cpu": cpu}}}]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name},
        "spec": {"containers": containers, **spec},
    }


def write_scenario(*events, objects=(), **fields):
    cluster = {"nodes": [{"count": 2, "name": "n", "allocatable": {"cpu": "4"}}], "objects": objects}
    Path("s.yaml").write_text(json.dumps({"duration": "60s", "cluster": cluster, "events": events, **fields}))
    return "s.yaml"


TWO_PODS = (
    {"at": "10s", "add": [pod("a", "1"), pod("b", "1")]},
    {"at": "40s", "delete": "Pod default/a"},
)
ARRIVALS = {"at": "0s", "arrivals": {"for": "20s", "rate": 0.2, "pods": [{"pod": pod("p", "100m")}]}}


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path / "restored afterwards")


def nodes_used():
    return ks.tier("nodesUsed", "min", lambda cluster, placed, evicted: len(set(placed.values())))


def first_fit(snapshot):
    view = ks.RoundView(snapshot)
    for each in view.pending:
        if nodes := view.feasible(each):
            view.bind(each, nodes[0])
    return view.placements


def test_own_scheduler_and_tier_over_time():
    with nodes_used():
        result = ks.simulate(write_scenario(*TWO_PODS), scheduler=["greedy", first_fit])
    samples = result.tiers().query("seconds in (9, 11, 39, 41)").groupby("scheduler").value.agg(list)
    assert samples.to_dict() == {"greedy": [0, 2, 2, 1], "first_fit": [0, 1, 1, 1]}
    assert result.to_dict()["runs"]["first_fit"]["tiers"]["nodesUsed"]["mean"] == pytest.approx(50 / 60)
    assert "nodesUsed, mean over time" in str(result)


def test_tier_counts_victims_and_not_the_initial_pods():
    running = [pod(f"old-{k}", "4", nodeName=f"n-{k}") for k in range(2)]
    urgent = {"at": "10s", "add": [pod("urgent", "4", priorityClassName="system-cluster-critical")]}
    with ks.tier("changes", "min", lambda cluster, placed, evicted: 10 * len(placed) + len(evicted)):
        result = ks.simulate(write_scenario(urgent, objects=running), scheduler=["greedy", ks.solve])
    for run in result.to_dict()["runs"].values():
        assert list(dict.fromkeys(run["tiers"]["changes"]["values"])) == [0, 1, 11]


def test_pod_that_the_scheduler_skips_is_offered_again():
    def one_at_a_time(snapshot):
        return dict(list(first_fit(snapshot).items())[:1])

    run = ks.simulate(write_scenario(*TWO_PODS), scheduler=one_at_a_time).to_dict()["runs"]["given"]
    assert (run["pods"]["scheduled"], run["rounds"]) == (2, 2)


@pytest.mark.parametrize(
    "schedule, message",
    [
        (lambda snapshot: 1 / 0, "at 10 s: scheduler given: <lambda> raised ZeroDivisionError"),
        (lambda snapshot: None, "at 10 s: scheduler given: must return a mapping"),
        (lambda snapshot: {"a": "nowhere"}, "'nowhere' is not a node"),
        ([first_fit, first_fit], "pass a mapping with distinct names"),
        ("best", "must be one of greedy, optimal, fifo"),
    ],
)
def test_bad_scheduler_is_named(schedule, message):
    with pytest.raises(ks.KubestowError, match=message):
        ks.simulate(write_scenario(*TWO_PODS), scheduler=schedule)


def test_command_runs_greedy_and_the_function():
    Path("idle.py").write_text("def schedule(snapshot):\n    return {}\n")
    arguments = ["simulate", write_scenario(*TWO_PODS), "--scheduler=python:idle:schedule", "-ojson"]
    runs = json.loads(CliRunner().invoke(main, arguments).stdout)["runs"]
    assert {name: run["pods"]["scheduled"] for name, run in runs.items()} == {"greedy": 2, "given": 0}


def test_study_sweeps_seeds_and_load():
    source = {"scenario": write_scenario(ARRIVALS), "seeds": 2, "with": {"load": [1, 5]}}
    study = ks.Study([source], schedulers=["greedy"], extensions=[nodes_used], workers=1)
    studied = study.run(into="out")
    scheduled = studied.to_frame().query("tier == 'scheduled'").measurement.tolist()
    assert scheduled[0] == ks.simulate("s.yaml").to_dict()["runs"]["greedy"]["pods"]["scheduled"]
    assert max(scheduled[:2]) < min(scheduled[2:])
    assert scheduled[2] != scheduled[3]
    statistics = ks.Study.load("out").statistics
    assert (statistics.values, statistics.shares, statistics.survival) == (studied.statistics.values, (), ())
    assert "nodesUsed, lower is better" in str(studied)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore")
def test_own_scheduler_is_simulated_on_dask():
    def by_value(snapshot):  # a worker cannot import this module
        return {each.key: "n-0" for each in snapshot.pods if not each.spec.node_name}

    source = {"scenario": write_scenario(ARRIVALS), "with": {"load": 2}}
    schedulers = ["greedy", {"name": "first_fit", "python": by_value}, {"name": "broken", "command": "false"}]
    report = (
        ks.Study([source], schedulers=schedulers, extensions=[nodes_used], engine="dask", workers=1)
        .run()
        .statistics
    )
    assert [run.scheduler for run in report.failed] == ["broken"]
    wins = {item.first: item.wins - item.losses for item in report.matchups if item.second == "greedy"}
    assert wins == {"first_fit": 1, "broken": -1}
    assert [axes.get_ylabel() for axes in figure_of(report, "values").axes] == [
        "nodesUsed\n(lower is better)",
        "paired difference\nfrom greedy",
    ]


@pytest.mark.parametrize(
    "events, arguments, message",
    [
        ([ARRIVALS], {"load": 0}, "must be a positive number"),
        ([ARRIVALS], {"load": 1e9}, "the limit is"),
        ([ARRIVALS], {"rate": 2}, "takes only load"),
        (TWO_PODS, {"load": 2}, "has none"),
    ],
)
def test_invalid_load_is_rejected(events, arguments, message):
    with pytest.raises(ks.KubestowError, match=message):
        ks.Study([{"scenario": write_scenario(*events), "with": arguments}]).run()


@pytest.mark.slow
def test_a_variant_takes_its_configuration_inline_or_from_a_file():
    args = {"scoringStrategy": {"type": "MostAllocated"}}
    profiles = {"profiles": [{"pluginConfig": [{"name": "NodeResourcesFit", "args": args}]}]}
    Path("pack.yaml").write_text(json.dumps({"kind": "KubeSchedulerConfiguration", **profiles}))
    variants = [
        {"name": "spread"},
        {"name": "inline", "configuration": profiles},
        {"name": "file", "configuration": "pack.yaml"},
    ]
    source = {"scenario": write_scenario(TWO_PODS[0])}
    study = ks.Study([source], schedulers=["greedy"], variants=variants, extensions=[nodes_used], workers=1)
    used = {i.variant: i.mean for i in study.run().statistics.values if i.tier == "nodesUsed"}
    assert used["inline"] == used["file"] == pytest.approx(used["spread"] / 2, abs=1e-5)


def test_a_scenario_takes_feature_gates_as_a_variant_does():
    def gates_of(value):
        scenario = json.loads(Path(write_scenario()).read_text())
        Path("s.yaml").write_text(json.dumps({**scenario, "scheduler": {"featureGates": value}}))
        return load_scenario("s.yaml", catalogue.locate).snapshot.feature_gates

    assert (
        gates_of({"SchedulerQueueingHints": False})
        == gates_of("SchedulerQueueingHints=false")
        != gates_of("")
    )
    with pytest.raises(ks.KubestowError, match=r"scheduler\.featureGates: unknown gate"):
        gates_of({"Hints": False})


@pytest.mark.slow
def test_a_difference_that_decides_wins_is_not_shown_as_zero():
    Path("first.py").write_text(
        "def schedule(snapshot):\n    return {pod.key: 'n-0' for pod in snapshot.pods}\n"
    )
    job = pod("p", "1")
    job["metadata"]["annotations"] = {"simulate.kubestow/runs-for-ns": str(20 * 10**9)}
    source = {"scenario": write_scenario({"at": "10s", "add": [job]}, scheduler={"optimal": {"every": "5s"}})}
    studied = ks.Study(
        [source], schedulers=["greedy", {"name": "mine", "python": "first:schedule"}], workers=1
    ).run()
    assert "| -0.001 |" in studied.tables("markdown", tier="completionMeanSeconds")


@pytest.mark.slow
def test_the_interval_of_a_slowdown_starts_at_one():
    kinds = [{"runsFor": "10s", "pod": pod("p", "3")}]
    arrivals = {"at": "0s", "arrivals": {"for": "30s", "rate": 0.15, "pods": kinds}}
    study = ks.Study([{"scenario": write_scenario(arrivals), "seeds": 2}], schedulers=["greedy"], workers=1)
    (slowdown,) = (i for i in study.run().statistics.values if i.tier == "slowdownMean")
    assert slowdown.low == 1 < slowdown.mean
