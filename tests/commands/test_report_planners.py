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
    """Return the text of an HTML page, in which the cells of a table row are separated by spaces."""
    assert result.exit_code == 0, result.output
    return " ".join(re.sub(r"<[^>]*>", " ", result.stdout).split())


def node_row(node, change, *, leaving, arriving, before, after):
    """Return the text of a row of the table of changed nodes. The numbers count pods."""
    return f"{node} {change} {leaving} {arriving} {before} {after}"


def pool_row(pool, zone, *, nodes_before, nodes_after, pods_before, pods_after):
    return f"{pool} {zone} {nodes_before} {nodes_after} {pods_before} {pods_after}"


def move_row(pod, *, batch, source, target=""):
    return f"{batch} {pod} {source} {target}".rstrip()


@pytest.mark.slow
@pytest.mark.parametrize(
    "command, expected",
    [
        (
            DRAIN,
            [
                node_row("east-1", "drained", leaving=1, arriving=0, before=1, after=0),
                move_row("shop/db-0", batch=2, source="east-1", target="west-2"),
                "Assumptions replacements go",
            ],
        ),
        ("drain drain-budget -l pool=old", ["impossible, proven", "minAvailable 0"]),
        (
            "rebalance rebalance-gang --goal admit",
            [move_row("shop/web-0", batch=1, source="n-1"), move_row("shop/web-1", batch=2, source="n-2")],
        ),
        (
            f"{BUY} provision-third-zone",
            [
                "4 nodes at a total price of 0.76",
                pool_row("medium", "c", nodes_before=0, nodes_after=1, pods_before=0, pods_after=2),
            ],
        ),
        (
            f"{BUY} provision-consolidate --consolidate --group-label pool",
            ["0.48", node_row("large-1", "removed", leaving=2, arriving=0, before=2, after=0)],
        ),
        (
            "what-if what-if-web --zone-down a",
            [node_row("a-1", "removed", leaving=3, arriving=0, before=3, after=0)],
        ),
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


def test_columns_of_pods_before_and_after_are_omitted_without_instance():
    page = text(report(DRAIN, "--instance", "none"))
    assert "east-1 drained 1 0" in page  # 1 pod leaves, and none arrives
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
