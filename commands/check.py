"""The `check` command, which verifies a saved result against its input."""

from __future__ import annotations

import sys
from typing import Any, Final

import click

from .group import INCOMPLETE
from .help import Command
from .inputs import input_options, several_instances, single_cluster
from .live import live_options
from .printing import Printing, printing

_ARGUMENT_ORDER_HINT: Final = "`kubestow check FILE [INSTANCE]` takes the result first, then its input"


class _Document(click.Path):
    """The path of a saved result. Errors explain the order of the arguments."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the path as it was given."""
        try:
            return super().convert(value, param, ctx)
        except click.BadParameter as error:
            raise click.BadParameter(
                f"{error.message.rstrip('.')}; {_ARGUMENT_ORDER_HINT}", ctx=ctx, param=param
            ) from None


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow check plan.json
  kubestow check plan.json cluster.yaml
  kubestow check why.json -o json
""",
)
@click.argument("file", type=_Document(exists=True, dir_okay=False, allow_dash=True))
@several_instances
@printing("wide", "json", "yaml")
@live_options
@input_options
def check(file: str, instances: tuple[str, ...], printing: Printing, **cli_options: Any) -> None:
    """Verify a saved result independently of the solver.

    FILE is the JSON or YAML output of `solve`, `compare`, `explain --why`, `drain`, `rebalance` or
    `provision`, or `-` for standard input. INSTANCE defaults to the input that it names. A later snapshot,
    or --live, shows whether a plan is stale. Exits with 1 if a claim does not hold.
    """
    from ..api import verification
    from ..instances.sources import joint_name

    document, recorded = verification.read_result(file, _ARGUMENT_ORDER_HINT)
    # With --live, the input that the result names is ignored.
    if not instances and not cli_options["live"]:
        if recorded is None:
            raise click.UsageError(f"{file} does not name its INSTANCE; pass it as the second argument")
        instances = tuple(verification.recorded_sources(file, recorded))
    if instances and joint_name(instances) == recorded:
        stored = verification.load_arguments(file, document)
        cli_options |= {option: cli_options.get(option) or value for option, value in stored.items()}
    cluster, _ = single_cluster(instances, cli_options)
    result = verification.check(document, cluster, name=file)
    printing.show(result, cluster)
    if not result.holds:
        sys.exit(INCOMPLETE)
