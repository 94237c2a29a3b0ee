"""The `apply-plan` command, which prints the requests or the script that apply a saved result."""

from __future__ import annotations

from typing import Literal

import click

from .group import print_stderr
from .help import Command
from .printing import Printing, printing
from .stderr import note


def _parse_nodes(ctx: click.Context, param: click.Parameter, values: tuple[str, ...]) -> dict[str, str]:
    for value in values:
        planned, _, real = value.partition("=")
        if not planned or not real:
            raise click.BadParameter(f"{value!r} is not PLANNED=REAL")
    return dict(value.split("=", 1) for value in values)


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow apply-plan plan.json
  kubestow apply-plan plan.json -o script > plan.sh
  kubestow apply-plan plan.json -o yaml
  kubestow apply-plan plan.json -o manifest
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
    help="How moved pods reach their nodes. Gates need MutatingAdmissionPolicy; cordons close all "
    "other nodes while a pod moves.  [default: gates]",
)
@click.option(
    "--node",
    "nodes",
    metavar="PLANNED=REAL",
    multiple=True,
    callback=_parse_nodes,
    help="The real name of a node that a consolidation buys. May be repeated.",
)
@click.option(
    "--bypass-pdbs",
    is_flag=True,
    help="Delete the victims that the Eviction API refuses, as preemption does, if their "
    "PodDisruptionBudgets are no worse than planned. By default such a plan is refused.",
)
@click.option(
    "--accept-conditions",
    is_flag=True,
    help="Apply a conditional answer, once you have checked its conditions. By default it is refused.",
)
@printing("script", "manifest", "json", "yaml")
def apply_plan(
    plan: str,
    scheduler: str | None,
    steering: Literal["gates", "cordons"] | None,
    nodes: dict[str, str],
    bypass_pdbs: bool,
    accept_conditions: bool,
    printing: Printing,
) -> None:
    """Print the steps or the script that apply a plan.

    PLAN is the JSON or YAML output of `solve`, `compare`, `drain`, `rebalance` or `provision --consolidate`;
    `-` is standard input. kubestow itself sends nothing, and the script is a dry run unless it is run as
    `APPLY=1 sh plan.sh` (docs/apply.md). A plan without UIDs gives plain Kubernetes objects, as with
    `-o manifest`, and no script.
    """
    from ..api.applying import PlainObjects, steps_of
    from ..reports.files.document import as_json

    steps = steps_of(
        plan,
        scheduler,
        steering,
        nodes,
        bypass_pdbs=bypass_pdbs,
        accept_conditions=accept_conditions,
        output=printing.output,
    )
    if isinstance(steps, PlainObjects):
        if printing.output != "manifest":
            note("the plan has no UIDs, so these are its plain objects; a script needs a snapshot or --live")
        if printing.output != "json":
            click.echo(steps.yaml(), nl=False)
            return
        for remark in steps.remarks:
            note(remark)
        click.echo(as_json({"apiVersion": "v1", "kind": "List", "items": steps.objects}), nl=False)
        return
    if steps.extensions:
        note(f"the plan was made with extensions: {', '.join(steps.extensions)}")
    if steps.warning:
        print_stderr(f"warning: {steps.warning}")
    if printing.output != "script":
        printing.emit(steps.documents, steps.report)
        return
    click.echo(steps.script(), nl=False)
