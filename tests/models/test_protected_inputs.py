"""No output replaces an input."""

import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubestow.cli import main
from kubestow.instances import catalogue


@pytest.fixture(autouse=True)
def _inputs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("dump").mkdir()
    shutil.copy(catalogue.path("zone-spread-dead-end"), "dump/cluster.yaml")
    Path("link.yaml").symlink_to("dump/cluster.yaml")
    Path("scenario.yaml").write_text("kind: Scenario\nduration: 1m\ncluster: {instance: dump/cluster.yaml}\n")


def run(line):
    return CliRunner().invoke(main, line.split())


@pytest.mark.parametrize(
    "line",
    [
        "snapshot dump/cluster.yaml --anonymise -o dump/cluster.yaml",
        "snapshot dump -o dump/cluster.yaml",
        "snapshot link.yaml -o dump/../dump/cluster.yaml",
        "snapshot dump/cluster.yaml -o link.yaml",
        "what-if dump --cordon node-a --save link.yaml",
        "suggest dump --all-pending --save link.yaml",
        "provision dump --node-groups three-sizes --write-changes link.yaml",
        "compare dump --shrink link.yaml",
        "simulate scenario.yaml --log dump/cluster.yaml",
    ],
)
def test_command_refuses_to_replace_its_input(line):
    before = Path("dump/cluster.yaml").read_bytes()
    result = run(line)
    assert result.exit_code == 2
    assert "is also an input" in result.stderr.splitlines()[-1]
    assert Path("dump/cluster.yaml").read_bytes() == before


def test_report_does_not_replace_its_result():
    Path("plan.json").write_text(run("solve dump --scheduler greedy -o json").stdout)
    assert "is also an input" in run("report plan.json -o plan.json").stderr


def test_force_lets_a_snapshot_replace_its_input():
    assert run("snapshot dump -o dump/cluster.yaml --force").exit_code == 0
    assert Path("dump/cluster.yaml").read_text().startswith("{")


def test_input_of_an_earlier_command_may_be_replaced():
    assert run("snapshot dump -o copy.json").exit_code == 0
    assert run("snapshot zone-spread-dead-end -o dump/cluster.yaml").exit_code == 0
