"""`kubestow drain`: documented examples, output formats and error messages."""

import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.builders.core import cluster, manifest, node, pod

import kubestow
from kubestow import load
from kubestow.cli import main
from kubestow.commands import inputs
from kubestow.commands.live import wants_live
from kubestow.commands.plugin import PLUGIN
from kubestow.planners.drain.emptying import NodeEmptier
from kubestow.planners.drain.in_name_order import InNameOrder

PAGE = (Path(kubestow.__path__[0]) / "docs" / "drain.md").read_text(encoding="utf-8")
BLOCKS = re.findall(r"```console\n\$ (kubestow .*?)\n(.*?)```", PAGE, re.DOTALL)
ORDER = "drain-one-order"


def run(*arguments, code=0):
    result = CliRunner().invoke(main, ["drain", *arguments])
    assert result.exit_code == code, result.output
    return result


def test_docs_have_one_possible_and_one_impossible_drain():
    assert ["impossible, proven" in output for _, output in BLOCKS] == [False, True]


def test_document_has_every_step():
    document = json.loads(run(ORDER, "east-1", "west-1", "-o", "json").stdout)
    assert document["verdict"] == "possible"
    assert document["steps"] == [
        {"cordon": "east-1"},
        {"cordon": "west-1"},
        {"mark": "shop/db-1"},
        {"leave": "shop/db-1"},
        {"bind": "shop/db-1-moved", "node": "north-1"},
        {"mark": "shop/db-0"},
        {"leave": "shop/db-0"},
        {"bind": "shop/db-0-moved", "node": "west-2"},
    ]


def test_name_output_lists_moved_pods_in_order():
    assert run(ORDER, "east-1", "west-1", "-o", "name").stdout == "pod/db-1\npod/db-0\n"


def test_label_selector_chooses_nodes():
    assert json.loads(run("drain-budget", "-l", "pool=new", "-o", "json").stdout)["nodes"] == ["new-1"]


def test_rolling_and_max_unavailable_are_aliases():
    first, second = (
        json.loads(run(ORDER, "--all-nodes", option, "1", "-o", "json").stdout)
        for option in ("--rolling", "--max-unavailable")
    )
    assert first["rolling"] == second["rolling"] == 1
    assert first["steps"] == second["steps"]


def test_rolling_drain_reports_stages_and_unmovable_pods():
    text = run(
        "drain-no-room", "a-1", "--rolling", "1", "--never-move", "app=web", "--leave-unmovable"
    ).stdout
    assert "Stages\n" in text
    assert "it matches --never-move" in text


@pytest.mark.parametrize(
    "options, message",
    [
        pytest.param([], "expected one INSTANCE, and the nodes after it", id="nothing"),
        pytest.param([ORDER], "specify the nodes to drain", id="no node"),
        pytest.param([ORDER, "--all-nodes"], "--all-nodes requires --rolling K", id="no target node"),
        pytest.param([ORDER, "east-2"], "there is no such node; did you mean", id="no such node"),
        pytest.param([ORDER, "-l", "pool=old"], "no node has these labels", id="no such labels"),
        pytest.param([ORDER, "east-1", "--rolling", "0"], "'--rolling' / '--max-unavailable'", id="none"),
        pytest.param(
            [ORDER, "east-1", "--never-move", ""], "the selector is empty; specify labels", id="no selector"
        ),
    ],
)
def test_invalid_options_give_one_line_error(options, message):
    stderr = run(*options, code=2).stderr
    assert message in stderr
    assert stderr.count("\n") == 1


def test_unmovable_pod_also_blocks_name_order_baseline(tmp_path):
    file = tmp_path / "small.yaml"
    file.write_text(manifest(cluster(node("a"), node("b"), pod("bare").on("a"))))
    result = CliRunner().invoke(main, ["drain", str(file), "a", "-o", "json"])
    baseline = json.loads(result.stdout)["inNameOrder"]
    assert (result.exit_code, baseline["emptied"], baseline["blocked"]) == (1, [], 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    "arguments, verdict",
    [
        pytest.param([ORDER, "east-1", "west-1"], "undecided", id="no answer yet"),
        pytest.param([ORDER, "west-1"], "possible", id="drain in name order is valid"),
    ],
)
def test_interrupt_prints_best_answer_so_far(arguments, verdict, monkeypatch):
    def interrupt(self):
        raise KeyboardInterrupt

    monkeypatch.setattr(NodeEmptier, "run", interrupt)
    result = run(*arguments, "-o", "json", code=130)
    document = json.loads(result.stdout)
    assert (document["verdict"], document["stats"]["interrupted"]) == (verdict, True)
    assert document["stats"]["verified"] == bool(document["steps"]) == (verdict == "possible")
    assert result.stderr == "kubestow: interrupted; this was the best answer so far\n"
    assert ("interrupted before" in run(*arguments, code=130).stdout) == (verdict == "undecided")


def test_interrupt_before_baseline_prints_nothing(monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(InNameOrder, "run", interrupt)
    result = run(ORDER, "west-1", code=130)
    assert (result.stdout, result.stderr) == ("", "kubestow: interrupted before a plan was found\n")


def test_rolling_drain_reports_nodes_it_uncordons(tmp_path):
    file = tmp_path / "cluster.yaml"
    nodes = (node("n-1").cordoned(), node("n-2"), node("n-3"))
    file.write_text(manifest(cluster(*nodes, pod("web-0").req(cpu="1").on("n-1").owned())))
    rolling = run(str(file), "n-1", "n-2", "--rolling", "1")
    assert "  1 node is cordoned now and comes back schedulable: n-1\n" in rolling.stdout
    assert {"uncordon": "n-1"} in json.loads(run(str(file), "n-1", "--rolling", "1", "-o", "json").stdout)[
        "steps"
    ]
    together = run(str(file), "n-1", "-o", "json")
    assert json.loads(together.stdout)["uncordoned"] == []


@pytest.mark.parametrize(
    "arguments, instances, nodes",
    [
        pytest.param(["east-1", "west-1"], (), ["east-1", "west-1"], id="all arguments are nodes"),
        pytest.param([ORDER, "west-1"], (ORDER,), ["west-1"], id="first argument is a bundled instance"),
    ],
)
def test_kubectl_plugin_treats_arguments_as_live_nodes(arguments, instances, nodes, monkeypatch):
    calls = []

    def read(sources, cli_options):
        calls.append((sources, cli_options["live"] or wants_live(sources, cli_options)))
        return [(load(ORDER), 0.0)]

    monkeypatch.setattr(inputs, "clusters", read)
    result = CliRunner().invoke(main, ["drain", *arguments, "-o", "json"], prog_name=PLUGIN)
    assert calls == [(instances, not instances)]
    assert json.loads(result.stdout)["nodes"] == nodes
