"""A KubeSchedulerConfiguration is a scheduler under test in commands, suites, studies and Python."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main

NODES = ks.node("a", cpu="4"), ks.node("b", cpu="4")
PODS = ks.pod("p").req(cpu="2"), ks.pod("q").req(cpu="2"), ks.pod("wide").req(cpu="4")
WON = ks.cluster(NODES, PODS)  # greedy spreads, and loses `wide`
# Packing puts both small pods on one node, which leaves the last two pods only one node.
LOST = ks.cluster(
    NODES, ks.pod("small").req(cpu="1").times(2), ks.pod("large").req(cpu="3").times(2), name="lost"
)
PACKING = {
    "pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": "MostAllocated"}}}]
}
LIMITS = "--workers=1", "--work-limit=1", "--quiet"


def write_configuration(file="most.yaml", profile=PACKING, **fields):
    head = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    Path(file).write_text(json.dumps(head | {"profiles": [profile]} | fields))


def run(*arguments, code=0):
    result = CliRunner().invoke(main, arguments)
    assert result.exit_code == code, result.output
    return json.loads(result.stdout) if "json" in arguments else " ".join(result.output.split())


@pytest.fixture(autouse=True)
def _repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_configuration()
    for name, cluster in {"won": WON, "won-too": WON, "lost": LOST, "lost-too": LOST}.items():
        Path(f"{name}.yaml").write_text(cluster.to_manifest())


def test_solve_runs_configuration_without_search(monkeypatch):
    monkeypatch.setattr("kubestow.solver.round.plan_search", None)
    assert ks.solve(WON, scheduler="most.yaml") > ks.greedy(WON)
    assert ks.solve(LOST, scheduler=Path("most.yaml")) < ks.greedy(LOST)


def test_python_solve_takes_the_schedulers_of_the_command():
    assert len(ks.solve(WON, scheduler="most.yaml").placed) == 3
    assert ks.solve(WON, scheduler="greedy").plan.placed() == ks.greedy(WON).plan.placed()


def test_configuration_as_a_mapping_is_not_run_as_a_command():
    with pytest.raises(ks.KubestowError, match="write a configuration to a file"):
        ks.solve(WON, scheduler={"apiVersion": "kubescheduler.config.k8s.io/v1"})


def test_solve_and_compare_take_configuration():
    plan = run("solve", "won.yaml", "--scheduler", "most.yaml", "-o", "json")
    Path("plan.json").write_text(json.dumps(plan))
    run("check", "plan.json", "won.yaml")
    compared = run("compare", "won.yaml", "--scheduler", "most.yaml", "-o", "json", *LIMITS)
    assert [len(each["bindings"]) for each in (plan, compared["given"], compared["greedy"])] == [3, 3, 2]


def test_profile_of_another_name_schedules_its_own_pods_and_the_default_ones():
    write_configuration(profile=PACKING | {"schedulerName": "packer"})
    named = [pod.changed(lambda raw: raw["spec"].update(schedulerName="packer")) for pod in PODS]
    assert len(ks.solve(WON, scheduler="most.yaml").placed) == 3
    assert len(ks.solve(ks.cluster(NODES, named), scheduler="most.yaml").placed) == 3


def test_suite_stores_configuration_and_catches_its_edit(monkeypatch):
    assert "better in 1 round" in run("regress", "init", "s", "won.yaml", "--scheduler", "most.yaml", *LIMITS)
    assert "configuration: most.yaml" in Path("s/suite.yaml").read_text()
    write_configuration(profile={})
    monkeypatch.chdir("s")
    assert "1 worse" in run("regress", "check", ".", code=1)


def test_suite_takes_file_name_for_bundled_and_generated_rounds():
    instances = ["rack-training-job", {"generate": "packing", "with": {"nodes": 3}}]
    Path("suite.yaml").write_text(json.dumps({"scheduler": "most.yaml", "instances": instances}))
    [counts] = run("regress", "run", "suite.yaml", "-o", "json", *LIMITS)["againstGreedy"]
    assert counts["better"] + counts["equal"] + counts["worse"] == 2


@pytest.mark.slow
def test_study_runs_again_after_configuration_changes():
    schedulers = ["greedy", {"name": "most", "configuration": "most.yaml"}]
    Path("study.yaml").write_text(
        json.dumps({"kind": "Study", "instances": ["won.yaml"], "schedulers": schedulers})
    )

    def placed():
        run("study", "study.yaml", "--into", "out", "--rows", "csv", "--workers=1", "--quiet")
        rows = ks.Study.load("out").to_frame()
        return list(rows[(rows["scheduler"] == "most") & (rows["tier"] == "scheduled[priority=0]")]["value"])

    assert placed() == [3]
    write_configuration(profile={})
    assert placed() == [2]


@pytest.mark.parametrize(
    "fields, message",
    [
        ({"profile": []}, "unknown field; did you mean profiles"),
        (
            {"extenders": [{"urlPrefix": "x", "filterVerb": "filter"}]},
            "not modelled: .*extenders; run it with",
        ),
        ({"kind": "Pod"}, "must be KubeSchedulerConfiguration"),
        ({"profiles": [{"plugins": {"score": {"enabled": [{"name": "Mine"}]}}}]}, "Mine"),
        (
            {"profiles": [{"pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoring": {}}}]}]},
            "scoring",
        ),
    ],
)
def test_configuration_that_greedy_cannot_follow_is_refused(fields, message):
    head = json.loads(Path("most.yaml").read_text())
    Path("most.yaml").write_text(json.dumps(head | fields))
    with pytest.raises(ks.KubestowError, match=message):
        ks.solve(WON, scheduler="most.yaml")


def test_configuration_that_disables_a_filter_fails():
    write_configuration(profile={"plugins": {"multiPoint": {"disabled": [{"name": "NodeResourcesFit"}]}}})
    with pytest.raises(ks.KubestowError, match="Insufficient cpu"):
        ks.solve(ks.cluster(NODES, ks.pod("huge").req(cpu="9")), scheduler="most.yaml")


@pytest.mark.parametrize("argument", ["most.yaml", "default-scheduler=most.yaml", "./most"])
def test_scheduler_profile_refuses_file(argument):
    assert "is a file, not a name" in run("solve", "won.yaml", "--scheduler-profile", argument, code=2)


@pytest.mark.parametrize(
    "rounds, code", [("won won-too lost", 0), ("won lost", 0), ("won lost lost-too", 1), ("lost", 1)]
)
def test_overall_rule_fails_only_on_more_losses_than_wins(rounds, code):
    files = [f"{name}.yaml" for name in rounds.split()]
    run(
        "regress", "init", "s", *files, "--scheduler=most.yaml", "--fail-if-worse-overall", *LIMITS, code=code
    )
    assert (", and better in" in run("regress", "check", "s", code=code)) == bool(code)
    run("regress", "check", "s", "--only=../lost.yaml")
    run("regress", "check", "s", "--fail-if-worse-than-greedy", code=1)


def test_overall_rule_needs_scheduler_and_whole_suite():
    assert "has no scheduler" in run("regress", "init", "s", "won.yaml", "--fail-if-worse-overall", code=2)
    assert "remove --only" in run("regress", "check", "s", "--only=x", "--fail-if-worse-overall", code=2)


def test_scenario_is_simulated_with_configuration():
    Path("day.yaml").write_text(json.dumps({"duration": "1m", "cluster": {"files": ["won.yaml"]}}))
    Path("suite.yaml").write_text(
        json.dumps({"scheduler": "most.yaml", "instances": [{"scenario": "day.yaml"}]})
    )
    [counts] = run("regress", "run", "suite.yaml", "-o", "json", *LIMITS)["againstGreedy"]
    assert (counts["equal"], counts["notCompared"]) == (0, 0)
