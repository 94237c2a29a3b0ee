"""The command that says what a plan means for an API server: `kubestow apply-plan`."""

from __future__ import annotations

from functools import partial
from typing import Literal

import click

from .group import complain
from .help import Command
from .printing import Printing, printing


def _parse_nodes(ctx: click.Context, param: click.Parameter, values: tuple[str, ...]) -> dict[str, str]:
    for value in values:
        if not all(value.partition("=")):
            raise click.BadParameter(f"{value!r} is not PLANNED=REAL")
    return dict(value.split("=", 1) for value in values)


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow apply-plan plan.json
  kubestow apply-plan plan.json -o script > plan.sh
  kubestow apply-plan plan.json -o yaml
  kubestow apply-plan comparison.json --scheduler optimal -o json
  kubestow solve cluster.json -o json | kubestow apply-plan - -o script
""",
)
@click.argument("plan", type=click.Path(allow_dash=True))
@click.option(
    "--scheduler",
    type=click.Choice(["optimal", "greedy"]),
    help="The plan to apply, if PLAN is a comparison.",
)
@click.option(
    "--steering",
    type=click.Choice(["gates", "cordons"]),
    help="How moved pods reach their nodes. Gates need MutatingAdmissionPolicy; cordons stop all other "
    "scheduling while the script runs.  [default: gates]",
)
@click.option(
    "--node",
    "nodes",
    metavar="PLANNED=REAL",
    multiple=True,
    callback=_parse_nodes,
    help="The real name of a node that a consolidation buys. May be repeated.",
)
@printing("script", "json", "yaml")
def apply_plan(
    plan: str,
    scheduler: str | None,
    steering: Literal["gates", "cordons"] | None,
    nodes: dict[str, str],
    printing: Printing,
) -> None:
    """Print the steps or the script that apply a plan.

    PLAN is the JSON or YAML output of `solve`, `compare`, `drain`, `rebalance` or `provision --consolidate`
    for a real cluster; `-` is standard input. kubestow itself sends nothing, and the script is a dry run
    unless it is run as `APPLY=1 sh plan.sh` (docs/apply.md).
    """
    from ..planners.apply.move_reading import moves_in
    from ..planners.apply.move_script import move_script
    from ..planners.apply.operations import operations_of
    from ..planners.apply.reading import plan_in, read_answer
    from ..planners.apply.requests import requests_of
    from ..reports.apply import apply_report, operations_report

    file, document = read_answer(plan)
    if moves := moves_in(file, document, steering or "gates", nodes):
        if scheduler:
            raise click.UsageError("--scheduler requires a plan of solve or compare")
        if printing.output == "script":
            click.echo(move_script(moves), nl=False)
        else:
            operations = operations_of(moves)
            report = partial(operations_report, moves.instance, operations)
            printing.emit([operation.document() for operation in operations], report)
        return
    if steering or nodes:
        raise click.UsageError("--steering and --node require a drain, rebalance or consolidation answer")
    found = plan_in(file, document, scheduler)
    requests = requests_of(found)
    if printing.output == "script":
        from ..planners.apply.script import script_of

        if found.placed() and not found.preconditions:
            complain(f"warning: {file} has no preconditions, so the script checks no node; solve again")
        click.echo(script_of(found.instance, requests), nl=False)
        return
    printing.emit([request.document() for request in requests], partial(apply_report, found, requests))
