"""Every command that reads a cluster or a plan runs on a production-shaped cluster with a large model."""

import json

import pytest
from click.testing import CliRunner

from kubestow.cli import main
from kubestow.solver.search.state import SearchState

LIMIT = "--time-limit 0.3 --workers 1"
SCENARIO = {"kind": "Scenario", "name": "zone-loss", "duration": "2s", "cluster": {"files": ["cluster.json"]}}
STUDY = {"instances": ["cluster.json"], "timeLimit": 0.3}


def run(line, codes=(0,)):
    result = CliRunner().invoke(main, line.split(), catch_exceptions=False)
    assert result.exit_code in codes, result.stderr
    assert "internal error" not in result.output.lower()
    return result.stdout


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("production")
    run(f"generate production --nodes 40 --seed 2 --set situation=zone-loss -o {path}/cluster.json")
    (path / "scenario.json").write_text(json.dumps(SCENARIO))
    (path / "study.json").write_text(json.dumps(STUDY))
    return path


@pytest.fixture(autouse=True)
def _in_folder(folder, monkeypatch):
    monkeypatch.chdir(folder)


@pytest.mark.slow
def test_large_model_plan_is_checked_rendered_and_applied(folder, monkeypatch):
    large_flags, large = [], SearchState.is_large.fget
    monkeypatch.setattr(
        SearchState, "is_large", property(lambda state: large_flags.append(large(state)) or large_flags[-1])
    )
    text = run(f"solve cluster.json -o json {LIMIT}")
    assert any(large_flags)
    assert json.loads(text)["stats"]["verified"]
    (folder / "plan.json").write_text(text)
    run("check plan.json cluster.json")
    assert "Binding" in run("apply-plan plan.json --bypass-pdbs -o yaml")
    run("report plan.json --instance cluster.json -o plan.html")
    assert "medium-0" in (folder / "plan.html").read_text()


@pytest.mark.slow
@pytest.mark.parametrize(
    "line, expected",
    [
        (f"compare cluster.json {LIMIT}", "{pod}"),
        ("trace cluster.json", "{pod}"),
        ("explain cluster.json {pod}", "{pod}"),
        (f"explain cluster.json {{pod}} --why {LIMIT}", "{pod}"),
        (f"suggest cluster.json {{pod}} {LIMIT}", "{pod}"),
        (f"fit cluster.json --pod {{pod}} --count 3 {LIMIT}", "{pod}"),
        (f"drain cluster.json medium-0 {LIMIT}", "medium-0"),
        (f"rebalance cluster.json --goal free-nodes {LIMIT}", "freeNodes"),
        (f"provision cluster.json --node-groups three-sizes {LIMIT}", "price"),
        (f"what-if cluster.json --cordon medium-0 {LIMIT}", "medium-0"),
        ("simulate scenario.json", "zone-loss"),
    ],
)
def test_command_answers(folder, line, expected):
    items = json.loads((folder / "cluster.json").read_text())["items"]
    meta = next(item["metadata"] for item in items if item.get("status") == {"phase": "Pending"})
    pod = f"{meta['namespace']}/{meta['name']}"
    # Exit code 1 is a negative answer, such as a drain that is impossible.
    answer = json.loads(run(f"{line.format(pod=pod)} -o json", codes=(0, 1)))
    assert expected.format(pod=pod) in json.dumps(answer)


@pytest.mark.slow
def test_exporter_prints_metrics():
    assert "\nkubestow_" in run(f"exporter cluster.json --once {LIMIT}")


@pytest.mark.slow
def test_anonymised_snapshot_keeps_every_object(folder):
    before = json.loads((folder / "cluster.json").read_text())["items"]
    text = run("snapshot cluster.json --anonymise")
    assert len(json.loads(text)["items"]) == len(before) + 1
    assert "team-" not in text


@pytest.mark.slow
def test_study_runs_and_reports():
    run("study study.json --into results --workers 1")
    assert "greedy" in run("study-report results")


@pytest.mark.slow
def test_regress_suite_initialises_and_runs():
    run(f"regress init suite cluster.json {LIMIT}")
    assert "cluster" in run("regress run suite -o json", codes=(0, 1))
