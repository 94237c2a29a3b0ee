"""The `generate` command, which writes synthetic clusters."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any, Final

import click

from .help import Command
from .options import was_given
from .stderr import progress_display, verbosity_options

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

_FORMATS: Final = ("yaml", "json")

_FAMILY_OPTIONS: Final = {
    "seed": "--seed",
    "nodes": "--nodes",
    "knobs": "--set",
    "count": "--count",
    "output": "-o",
    "form": "--format",
    "force": "--force",
}
"""Options that require a FAMILY, with their flags."""


def complete_family(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Offer the names of families."""
    from click.shell_completion import CompletionItem

    from ..instances.generators.registry import FAMILIES

    return [
        CompletionItem(name, help=FAMILIES[name].title) for name in FAMILIES if name.startswith(incomplete)
    ]


def complete_parameter(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete the parameters of the chosen family."""
    from click.shell_completion import CompletionItem

    from ..instances.generators.registry import FAMILIES

    # An option without a value stops click's parser before it assigns FAMILY.
    family_name = ctx.params.get("family") or next(iter(ctx.args), "")
    family = FAMILIES.get(family_name)
    parameters = family.parameters if family else ()
    return [
        CompletionItem(f"{parameter.name}={parameter.default}", help=parameter.description)
        for parameter in parameters
        if parameter.name.startswith(incomplete)
    ]


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow generate
  kubestow generate spread --list
  kubestow generate spread
  kubestow generate packing --nodes 8 --seed 3 -o packing.yaml
  kubestow generate mixed --set utilisation=1.2 -o mixed.json.gz
  kubestow generate volumes --count 5 -o volumes/
  kubestow generate contested --nodes 4 | kubestow compare -
""",
)
@click.argument("family", required=False, metavar="[FAMILY]", shell_complete=complete_family)
@click.option("--list", "listed", is_flag=True, help="List the families, or the parameters of FAMILY.")
@click.option(
    "--seed",
    type=click.IntRange(min=0),
    metavar="S",
    default=0,
    show_default=True,
    help="The same seed gives the same round.",
)
@click.option("--nodes", metavar="N", help="Number of nodes; short for --set nodes=N.")
@click.option(
    "--set",
    "knobs",
    metavar="NAME=VALUE",
    multiple=True,
    shell_complete=complete_parameter,
    help="Set a parameter. May be repeated.",
)
@click.option(
    "--count",
    type=click.IntRange(1, 100_000),
    metavar="K",
    help="Write K instances with consecutive seeds to the folder given by -o.",
)
@click.option(
    "-o",
    "--output",
    "--output-file",
    metavar="FILE|DIR",
    default="-",
    show_default=True,
    help="Output file (.json for JSON, .gz to compress, `-` for standard output), or a folder with --count.",
)
@click.option(
    "--format",
    "--output-format",
    "form",
    type=click.Choice(_FORMATS),
    help="Output format.  [default: from the file name, else YAML]",
)
@click.option("--force", is_flag=True, help="With --count: overwrite existing files.")
@verbosity_options
def generate(
    family: str | None,
    listed: bool,
    seed: int,
    nodes: str | None,
    knobs: tuple[str, ...],
    count: int | None,
    output: str,
    form: str | None,
    force: bool,
) -> None:
    """Generate synthetic clusters from a seed.

    The output is ordinary Kubernetes manifests. Without FAMILY, lists the families. See
    docs/reference/generators.md for the distributions.
    """
    from ..api.saving import save_generated
    from ..instances.generators.registry import FAMILIES, family_of
    from ..reports.catalogue import families_report, parameters_report
    from ..reports.terminal.output import show

    family_option = next((option for name, option in _FAMILY_OPTIONS.items() if was_given(name)), None)
    if family is None:
        if family_option is not None:
            message = f"{family_option} requires a FAMILY; `kubestow generate` without options lists them"
            raise click.UsageError(message)
        show(families_report(FAMILIES.values()), sys.stdout)
        return
    generator = family_of(family)
    if listed:
        if family_option is not None:
            raise click.UsageError(f"{family_option} cannot be combined with --list")
        show(parameters_report(generator), sys.stdout)
        return
    if output in _FORMATS:
        raise click.UsageError(
            f"-o is a file or folder; `--format {output}` prints {output}, and `-o ./{output}` is a file"
        )
    if output in ("table", "wide"):
        raise click.UsageError(f"-o is a file or folder, not a format: {output!r}")
    if force and count is None:
        raise click.UsageError("--force requires --count")
    assignments = [*([f"nodes={nodes}"] if nodes is not None else ()), *knobs]
    values: dict[str, Any] = {}
    for name, text in map(_split, assignments):
        if name in values:
            raise click.UsageError(f"{name} is given twice")
        values[name] = generator.parameter(name).parse(text)
    if count is not None and output == "-":
        raise click.UsageError("--count takes a folder: -o DIR")
    seeds = seed if count is None else range(seed, seed + count)
    with progress_display() as progress:
        files = save_generated(family, seeds, values, output, form, progress.watch, force=force)
    for file in files:
        click.echo(file)


def _split(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not equals:
        raise click.BadParameter(f"{text!r}: expected NAME=VALUE", param_hint="'--set'")
    return name.strip().replace("-", "_"), value.strip()
