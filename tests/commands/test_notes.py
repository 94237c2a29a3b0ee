"""Notes appear in HTML reports, and warn when one cluster's files are passed as separate instances."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.builders.ecosystem import job, nodes, pods

from kubestow.cli import main


@pytest.mark.parametrize("command", [["solve"], ["compare"], ["compare", "--against", "1.34"]])
def test_page_says_what_is_not_modelled(command, tmp_path):
    cluster = json.dumps([*nodes(a1x=1), job(1, {})])
    answer = CliRunner().invoke(main, [*command, "-", "-o", "json"], input=cluster).stdout
    page = tmp_path / "page.html"
    CliRunner().invoke(main, ["report", "-", "-o", str(page)], input=answer)
    assert page.read_text().count('<p class="note">not modelled: Kueue&#39;s quota') == 1


@pytest.mark.parametrize("command", ["solve", "compare"])
def test_cluster_split_over_arguments_is_combined(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("nodes.json").write_text(json.dumps(nodes(a1x=1)))
    Path("pods.json").write_text(json.dumps(pods("web", 1)))
    result = CliRunner().invoke(main, [command, "nodes.json", "pods.json"])
    assert "Bind now (1 pod)" in result.stdout
