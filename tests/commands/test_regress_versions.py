"""Timing against another kubestow version that is installed in its own environment."""

import json
import re
import shutil
import subprocess
import sys
import sysconfig
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.builders.core import cluster, manifest, node, pod
from support.paths import ROOT

from kubestow import __version__
from kubestow.cli import main

BEFORE = """
import sys

if sys.argv[1:] == ["--version"]:
    print("kubestow, version 0.0.9")
"""
"""A stub of an earlier kubestow. It solves nothing, so the current version is always slower."""


def install_in_venv(folder, package):
    """Create a virtual environment with `package` and kubestow's dependencies; return its interpreter."""
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", folder], check=True)
    [packages] = folder.glob("lib/python*/site-packages")
    shutil.copytree(package, packages / "kubestow")
    # This adds only the packages. Nested .pth files, such as that of an editable kubestow, are not read.
    (packages / "depends.pth").write_text(sysconfig.get_path("purelib"))
    return folder / "bin/python"


@pytest.fixture
def suite(tmp_path):
    file = tmp_path / "round.yaml"
    file.write_text(manifest(cluster(node("n", cpu="2"), pod("p").req(cpu="1").times(3))))
    result = CliRunner().invoke(main, ["regress", "init", f"{tmp_path}/rounds", f"{file}", "--workers", "1"])
    assert result.exit_code == 0, result.output
    return tmp_path / "rounds"


def run_check(suite, other, ratio):
    options = ["--against", other, "--max-ratio", ratio, "--repeats", 1, "-o", "json", "-q"]
    result = CliRunner().invoke(main, ["regress", "check", *map(str, [suite, *options])])
    return result, json.loads(result.stdout)["timing"]


@pytest.mark.slow
def test_slowdown_against_installed_version_fails_check(suite, tmp_path, monkeypatch):
    (tmp_path / "kubestow").symlink_to(ROOT)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))  # must not shadow the other installation
    (tmp_path / "before").mkdir()
    (tmp_path / "before/__init__.py").touch()
    (tmp_path / "before/__main__.py").write_text(BEFORE)
    result, timing = run_check(suite, install_in_venv(tmp_path / "env", tmp_path / "before"), 1.25)
    assert result.exit_code == 1
    assert result.stderr.endswith("does not pass: time ratio above 1.25: ../round.yaml, all together\n")
    assert (timing["version"], timing["otherVersion"]) == (__version__, "0.0.9")
    [row, total] = timing["instances"]
    assert row["ratio"] > 1.25
    assert row["error"] is None
    assert total["instance"] is None


def export_earlier_commit(folder, commits):
    """Export the package as it was `commits` commits ago."""
    git = ["git", "-C", str(ROOT)]
    command = [*git, "rev-list", "--first-parent", "-n", str(commits), "HEAD"]
    rev_list = subprocess.run(command, capture_output=True, text=True, check=False)
    history = rev_list.stdout.split()
    if rev_list.returncode != 0 or len(history) < commits:
        pytest.skip(f"there is no history of {commits} commits to take an earlier version from")
    archive = subprocess.run([*git, "archive", history[-1]], capture_output=True, check=True)
    folder.mkdir()
    subprocess.run(["tar", "x", "-C", folder], input=archive.stdout, check=True)
    version = folder / "__init__.py"
    version.write_text(re.sub(r"(?m)^__version__ = .*", '__version__ = "0.0.9"', version.read_text()))
    return folder


@pytest.mark.slow
def test_earlier_version_solves_same_round_and_is_timed(suite, tmp_path):
    """Timings depend on the machine, so the ratio limit is a generous 100."""
    python = install_in_venv(tmp_path / "env", export_earlier_commit(tmp_path / "before", 20))
    result, timing = run_check(suite, python, 100)
    assert result.exit_code == 0, result.output
    assert timing["otherVersion"] == "0.0.9"
    assert [(row["error"], row["otherSeconds"] > 0) for row in timing["instances"]] == [(None, True)] * 2
    assert timing["slower"] == []


@pytest.mark.slow
def test_environment_without_kubestow_is_rejected(suite, tmp_path):
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "env"], check=True)
    python = Path(tmp_path / "env/bin/python")
    result = CliRunner().invoke(main, ["regress", "check", str(suite), "--against", str(python)])
    assert result.exit_code == 2
    assert f"--against: {python} is neither a kubestow executable" in result.stderr
