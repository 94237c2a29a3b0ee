"""The `instances` command, which lists and describes the bundled examples."""

from __future__ import annotations

from functools import partial

import click

from .help import Command
from .inputs import complete_instance
from .printing import Printing, printing


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow instances
  kubestow instances -o name
  kubestow instances min-domains-upgrade
  kubestow instances min-domains-upgrade --path
""",
)
@click.argument("name", required=False, shell_complete=complete_instance)
@click.option("--path", is_flag=True, help="Print the file path.")
@printing("name", "json", "yaml", names_help="the names of instances, not of scenarios")
def instances(name: str | None, path: bool, printing: Printing) -> None:
    """List or describe the bundled examples.

    NAME is an instance, or a scenario for `kubestow simulate`.
    """
    from ..instances import catalogue, scenarios
    from ..reports.catalogue import list_report, scenario_report, story_report

    if path:
        for each in [name] if name is not None else (*catalogue.names(), *scenarios.NAMES):
            click.echo(scenarios.path(each) if each in scenarios.NAMES else catalogue.path(each))
    elif name in scenarios.NAMES:
        scenario = scenarios.describe(name)._asdict()
        printing.emit(scenario, partial(scenario_report, scenario))
    elif name is not None:
        entry = catalogue.describe(name).model_dump(by_alias=True)
        printing.emit(entry, partial(story_report, entry), lambda: [name])
    else:
        entries = [catalogue.describe(each).model_dump(by_alias=True) for each in catalogue.names()]
        scenario_entries = [scenarios.describe(each)._asdict() for each in scenarios.NAMES]
        document = {"instances": entries, "scenarios": scenario_entries}
        printing.emit(document, partial(list_report, entries, scenario_entries), catalogue.names)
