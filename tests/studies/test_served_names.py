"""Pods whose `schedulerName` is that of the user's scheduler."""

import json
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main
from kubestow.studies.external import ExternalScheduler
from kubestow.studies.served_names import missing_profiles, served_names


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_round(*schedulers):
    node = {"kind": "Node", "metadata": {"name": "n"}, "status": {"allocatable": {"cpu": "1", "pods": "9"}}}
    pods = [
        {
            "kind": "Pod",
            "metadata": {"name": name},
            "spec": {"schedulerName": name, "containers": [{"name": "main"}]},
        }
        for name in schedulers
    ]
    items = [{"apiVersion": "v1", **item} for item in (node, *pods)]
    Path("c.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))


def test_only_the_pods_of_a_binarys_profiles_join_the_round():
    profiles = [{}, {"schedulerName": "packer"}, {"schedulerName": "unused"}]
    Path("p.yaml").write_text(json.dumps({"kind": "KubeSchedulerConfiguration", "profiles": profiles}))
    binary = ExternalScheduler.of("kube-scheduler --config p.yaml", 60)
    write_round("packer", "other")
    names = served_names([binary])
    assert missing_profiles(ks.load("c.json").snapshot, names) == {"packer": "default-scheduler"}
    assert served_names([replace(binary, is_binary=False), replace(binary, folder="elsewhere")]) == ()
    any_name = served_names([ExternalScheduler.of("program:./mine", 60)])
    assert missing_profiles(ks.load("c.json").snapshot, any_name).keys() == {"packer", "other"}


@pytest.mark.slow
def test_suite_keeps_scheduler_profiles_and_records_them_in_the_rules():
    def regress(*arguments):
        return CliRunner().invoke(main, ["regress", *arguments, "-q"])

    write_round("mine")
    Path("mine.py").write_text("schedule = lambda snapshot: {'mine': 'n'}")
    flags = ["--scheduler=python:mine:schedule", "--work-limit=1"]
    assert regress("init", "r", "c.json", *flags, "--scheduler-profile=mine=typo").exit_code == 2
    assert regress("init", "r", "c.json", *flags, "--scheduler-profile=mine").exit_code == 0
    Path("mine.py").write_text("schedule = lambda snapshot: {}")
    assert "1 worse" in regress("check", "r").stdout
    suite = Path("r/suite.yaml")
    suite.write_text(suite.read_text().replace("mine: default", "another: default"))
    assert "1 changed" in regress("check", "r").stdout
