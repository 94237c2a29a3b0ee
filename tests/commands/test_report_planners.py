"""`report` renders the answers of the planners."""

import re

import pytest
from click.testing import CliRunner

from kubestow.cli import main

DRAIN = "drain drain-one-order east-1 west-1"
BUY = "provision --node-groups three-sizes"


def report(command, *options):
    answer = CliRunner().invoke(main, [*command.split(), "--workers", "1", "-o", "json"]).stdout
    return CliRunner().invoke(main, ["report", "-", "-o", "-", *options], input=answer)


def text(result):
    assert result.exit_code == 0, result.output
    return " ".join(re.sub(r"<[^>]*>", " ", result.stdout).split())


@pytest.mark.slow
@pytest.mark.parametrize(
    "command, expected",
    [
        (DRAIN, ["east-1 drained 1 0 1 0", "2 shop/db-0 east-1 west-2", "Assumptions replacements go"]),
        ("drain drain-budget -l pool=old", ["impossible, proven", "minAvailable 0"]),
        ("rebalance rebalance-gang --goal admit", ["1 shop/web-0 n-1", "2 shop/web-1 n-2"]),
        (f"{BUY} provision-third-zone", ["4 nodes for 0.76", "medium c 0 1 0 2"]),
        (
            f"{BUY} provision-consolidate --consolidate --group-label pool",
            ["0.48", "large-1 removed 2 0 2 0"],
        ),
        ("what-if what-if-web --zone-down a", ["a-1 removed 3 0 3 0"]),
    ],
)
def test_page_shows_nodes_moves_and_cost(command, expected):
    page = text(report(command))
    assert [part for part in expected if part not in page] == []


@pytest.mark.slow
def test_apply_plan_names_answers_that_it_supports():
    answer = CliRunner().invoke(main, [*BUY.split(), "provision-third-zone", "--workers", "1", "-o", "json"])
    result = CliRunner().invoke(main, ["apply-plan", "-"], input=answer.stdout)
    assert result.exit_code == 2
    assert "cannot be applied; pass the output of solve" in result.stderr


def test_totals_need_instance():
    page = text(report(DRAIN, "--instance", "none"))
    assert "east-1 drained 1 0" in page
    assert "pods before" not in page


@pytest.mark.parametrize(
    "command, options, error",
    [
        (DRAIN, ["--instance", "guard-service"], "has no node east-1"),
        (DRAIN, ["--topology-key", "rack"], "do not apply"),
        ("fit what-if-web --pod deploy/web", [], "is not a document that solve"),
    ],
)
def test_unsupported_report_exits_2(command, options, error):
    result = report(command, *options)
    assert (result.exit_code, result.stdout) == (2, "")
    assert error in result.stderr
