"""Simulations, suites and studies use the release of their input unless one is chosen."""

import json
from pathlib import Path

import pyarrow.parquet
import pytest
from click.testing import CliRunner
from support.builders.ecosystem import nodes, pods

from kubestow.api.simulations import read_scenario
from kubestow.cli import main
from kubestow.studies.folder import StudyFolder

pytestmark = pytest.mark.parametrize("chosen, used", [(None, "1.34"), ("1.36", "1.36")])


@pytest.fixture(autouse=True)
def dump(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    [node] = nodes(a1x=1)
    node["status"]["nodeInfo"] = {"kubeletVersion": "v1.34.3"}
    Path("dump.json").write_text(
        json.dumps({"apiVersion": "v1", "kind": "List", "items": [node, *pods("p", 1)]})
    )


def run(*arguments):
    result = CliRunner().invoke(main, arguments)
    assert result.exit_code == 0, result.output


def run_study(release):
    """Run a study of the dump into the folder `out`. If `release` is None, it is detected."""
    variant = {"name": "v"} | ({"kubeVersion": release} if release else {})
    study = {"instances": ["dump.json"], "schedulers": ["greedy"], "variants": [variant]}
    Path("s.yaml").write_text(json.dumps(study))
    run("study", "s.yaml", "--into", "out")


def test_simulate_uses_detected_or_chosen_release(chosen, used):
    Path("s.yaml").write_text("kind: Scenario\nduration: 1m\ncluster: {files: [dump.json]}")
    snapshot = read_scenario("s.yaml", chosen, "").snapshot
    assert snapshot.kube_version == used
    assert any("newest kubelet" in note for note in snapshot.notes) == (chosen is None)


def test_regress_uses_detected_or_chosen_release(chosen, used):
    flags = ["--kube-version", chosen] if chosen else []
    run("regress", "init", "out", "dump.json", "--workers=1", *flags)
    assert any(f"kube-scheduler {used}" in file.read_text() for file in Path("out").rglob("*.yaml"))


def test_study_uses_detected_or_chosen_release(chosen, used):
    run_study(chosen)
    rows = pyarrow.parquet.read_table(next(Path("out").rglob("*.parquet")))
    assert set(rows["kubeVersion"].to_pylist()) == {used}


@pytest.mark.slow
def test_resumed_study_does_not_reuse_runs_of_another_release(chosen, used):
    other_choice = None if chosen else "1.36"
    run_study(other_choice)
    run_study(chosen)
    assert {row.kube_version for row in StudyFolder("out").rows_in_plan_order()} == {used}


def test_default_release_is_noted_with_answer_only(chosen, used):
    Path("bare.json").write_text(json.dumps(nodes(a1x=1)))
    flags = ["--kube-version", chosen] if chosen else []
    result = CliRunner().invoke(main, ["solve", "bare.json", "-o", "json", *flags])
    for text in (result.stdout, result.stderr):
        assert text.count("1.36, as the input names no release") == (chosen is None)
    failure = CliRunner().invoke(main, ["explain", "bare.json", "missing", *flags])
    assert len(failure.stderr.splitlines()) == 1  # the error, without the note
