"""A study file solves the same round as the commands."""

import json

import pytest
from click.testing import CliRunner

import kubestow as ks
from kubestow.api.builders.rounds import manifest, snapshot_of
from kubestow.cli import main


@pytest.mark.slow
def test_new_pods_fall_back_in_a_study_as_in_solve(tmp_path):
    web = ks.pod("web").label(app="web").spread("zone", min_domains=2, fallback=["PreemptionFailed"])
    file, study, folder = tmp_path / "cluster.yaml", tmp_path / "study.yaml", tmp_path / "results"
    file.write_text(manifest(snapshot_of(ks.node("n", zone="a"), web.times(3))))
    study.write_text(json.dumps({"instances": [{"path": file.name}], "schedulers": ["greedy"]}))
    result = CliRunner().invoke(main, ["study", str(study), "--into", str(folder), "--workers", "1"])
    assert result.exit_code == 0, result.output
    assert ks.Study.load(folder).folder.rows_in_plan_order()[0].value == len(ks.greedy(file).placed) == 3
