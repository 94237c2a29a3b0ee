"""`kubestow what-if`: scenario files, output and error messages."""

import json

import pytest
import yaml
from click.testing import CliRunner

from kubestow.cli import main

WEB = "what-if-web"


def run(*arguments, code=0, text=None):
    result = CliRunner().invoke(main, ["what-if", *arguments], input=text)
    assert result.exit_code == code, result.output
    return result


def test_saved_scenario_round_trips(tmp_path):
    file = tmp_path / "kept.yaml"
    options = ("--zone-down", "a", "--add-nodes", "like:b-1=1", "--set", "pod/shop/report:spec.priority=200")
    first = json.loads(run(WEB, *options, "--save", str(file), "-o", "json").stdout)
    again = json.loads(run(WEB, "--scenario", str(file), "-o", "json").stdout)
    assert yaml.safe_load(file.read_text())["kind"] == "WhatIf"
    assert [item["changes"] for item in first["scenarios"]] == [
        item["changes"] for item in again["scenarios"]
    ]
    assert [item["tiers"] for item in first["scenarios"]] == [item["tiers"] for item in again["scenarios"]]


@pytest.mark.slow
def test_scenarios_are_independent_and_files_come_first(tmp_path):
    for name, change in (("one", "{zoneDown: a}"), ("two", "{cordon: a-1}")):
        (tmp_path / f"{name}.yaml").write_text(f"changes: [{change}]")
    files = [word for name in ("one", "two") for word in ("--scenario", str(tmp_path / f"{name}.yaml"))]
    document = json.loads(run(WEB, *files, "--remove", "b-1", "-o", "json").stdout)
    assert [(item["name"], item["lostNodes"]) for item in document["scenarios"]] == [
        ("one", ["a-1"]),
        ("two", []),
        ("options", ["b-1"]),
    ]
    table = run(WEB, *files, "--remove", "b-1").stdout.split("\n\n")[1]
    rows = [line for line in table.splitlines()[3:] if not line.startswith("   ")]
    assert [row.split()[0] for row in rows] == ["before", "one", "options", "two"]


def test_scenario_may_come_from_standard_input():
    result = run(WEB, "--scenario", "-", "-o", "name", text="changes: [{zoneDown: a}]")
    assert sorted(result.stdout.splitlines()) == sorted(
        ["pod/web-7d4-0", "pod/crunch-0", "pod/debug", "pod/agent-0"]
    )


def test_node_groups_come_from_file(tmp_path):
    file = tmp_path / "groups.yaml"
    node = "{apiVersion: v1, kind: Node, metadata: {name: big}, status: {allocatable: {cpu: 64, pods: 10}}}"
    file.write_text(node)
    options = (WEB, "--node-groups", str(file), "--add-nodes", "big=2", "-o", "json")
    [scenario] = json.loads(run(*options).stdout)["scenarios"]
    assert scenario["newNodes"] == ["big-new-1", "big-new-2"]
    assert scenario["daemons"] == ["shop/agent-big-new-1", "shop/agent-big-new-2"]


def test_profile_comes_from_file(tmp_path):
    file = tmp_path / "profile.yaml"
    file.write_text(
        "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\n"
        "profiles: [{plugins: {filter: {disabled: [{name: NodeAffinity}]}}}]\n"
    )
    [scenario] = json.loads(run(WEB, "--profile", str(file), "-o", "json").stdout)["scenarios"]
    assert scenario["changes"]["changes"][0]["profile"]["kind"] == "KubeSchedulerConfiguration"
    assert scenario["after"]["optimal"]["stats"]["verified"]


def test_rows_are_filtered_and_wide():
    text = run(WEB, "--zone-down", "a", "-l", "app=web", "-o", "wide").stdout
    assert "(showing pods with app=web; totals include all pods)" in text
    row = next(line for line in text.splitlines() if line.startswith("  shop/web-7d4-0"))
    assert row.split()[1:3] == ["100", "web"]
    assert "shop/crunch-0  " not in text


@pytest.mark.parametrize(
    "options, message",
    [
        pytest.param([], "specify a change, such as --cordon NODE", id="no change"),
        pytest.param(["--scenario", "-", "--profile", "-"], "(-) can be read only once", id="twice"),
        pytest.param([WEB, "--cordon", "a-1"], "what-if takes one INSTANCE", id="two instances"),
        pytest.param(["--cordon", "n9"], "changes[0]: cordon: there is no Node n9", id="no such node"),
        pytest.param(["--scale", "web=3"], "'web' is not an object reference", id="no kind"),
        pytest.param(["--add-nodes", "big=1"], "there is no node group 'big'", id="no group"),
        pytest.param(["--scenario", "nowhere.yaml"], "nowhere.yaml: no such file", id="no file"),
        pytest.param(["--save", "x.yaml"], "--save requires a change option", id="nothing"),
        pytest.param(["--set", "pod/shop/report:spec.x=1"], "spec.x: unknown field", id="no such field"),
    ],
)
def test_invalid_options_give_one_line_error(options, message):
    stderr = run(WEB, *options, code=2).stderr
    assert message in stderr
    assert stderr.count("\n") == 1


def test_rollout_is_reported():
    result = run(WEB, "--set", "deploy/shop/web:spec.template.spec.priority=1", "-q")
    assert result.stderr == ""
    assert "The rollout of Deployment shop/web" in result.stdout
    assert "Nothing changes for any pod." not in result.stdout
