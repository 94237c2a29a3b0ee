"""The `report` command, which renders a saved result as an HTML page or a figure."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import click

from .help import Command
from .inputs import complete_instance, input_options, reject_repeated_stdin, single_cluster
from .options import FILE
from .printing import input_arguments, reject_format_as_file
from .stderr import note, progress_display, verbosity_options

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..models.snapshot import Snapshot
    from ..reports.html.reading import ChangeAnswer, Rounds

_NO_INSTANCE: Final = "none"
"""The value of --instance that renders a result without its input."""


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow report before.json --instance cluster.yaml -o report.html
  kubestow report before.json --instance cluster.yaml --plot utilisation.svg
  kubestow compare guard-service -o json | kubestow report - -o report.html
  kubestow report simulation.json --log events.jsonl -o report.html
  kubestow report study.json --plot gaps.pdf
""",
)
@click.argument("document", metavar="DOCUMENT", type=click.Path(allow_dash=True))
@click.option(
    "-o",
    "--output",
    "--output-file",
    metavar="FILE",
    type=FILE,
    help="The HTML file, or `-` for standard output.",
)
@click.option(
    "--instance",
    metavar="INSTANCE",
    multiple=True,
    shell_complete=complete_instance,
    help="The result's input, or 'none' to omit it. Give it twice for openb.  [default: the one that "
    "the document names]",
)
@click.option(
    "--topology-key",
    metavar="LABEL",
    help="The node label to group by.  [default: the pod groups' topology key, else the zone]",
)
@click.option(
    "--why",
    "whys",
    metavar="FILE",
    multiple=True,
    type=FILE,
    help="Include the output of explain --why -o json. May be repeated.",
)
@click.option("--log", metavar="FILE", type=click.Path(dir_okay=False), help="Events of simulate --log.")
@click.option(
    "--plot",
    metavar="FILE",
    type=click.Path(dir_okay=False),
    help="Write one figure: .svg, .png or .pdf.",
)
@click.option(
    "--figure",
    type=click.Choice(["utilisation", "tiers", "progress", "timeline"]),
    help="The figure to plot.  [default: depends on the document]",
)
@verbosity_options
@input_options
def report(
    document: str,
    output: str | None,
    instance: tuple[str, ...],
    topology_key: str | None,
    whys: tuple[str, ...],
    log: str | None,
    plot: str | None,
    figure: str | None,
    **cli_options: Any,
) -> None:
    """Render a result as a self-contained HTML page.

    DOCUMENT is the JSON or YAML output of solve, compare, drain, rebalance, provision, what-if, study or
    simulate, `-` for standard input, or a study folder. Plans of solve and compare are replayed on their
    instance first.
    """
    from ..api import reporting
    from ..reports.html.reading import ChangeAnswer, Rounds, Simulated

    if output is None and plot is None:
        raise click.UsageError("specify -o FILE for a page, or --plot FILE for a figure")
    reject_repeated_stdin([document, *instance, *whys, log or ""])
    if figure is not None and plot is None:
        raise click.UsageError("--figure requires --plot")
    if reporting.is_study(document):
        if output is None or plot or instance or log or topology_key:
            raise click.UsageError(
                "a study folder can only be rendered as an HTML page, with -o FILE; "
                f"`kubestow study-report {document} --plot FILE` draws figures"
            )
        _write(output, reporting.page_of_study(document))
        return
    parsed = reporting.read_result(document)
    if log is not None and not isinstance(parsed, Simulated):
        raise click.UsageError("--log requires a result of kubestow simulate")
    if isinstance(parsed, ChangeAnswer) and (plot or whys or topology_key):
        raise click.UsageError("--plot, --why and --topology-key do not apply to a planner's answer")
    if not isinstance(parsed, Rounds | ChangeAnswer) and (instance or topology_key):
        raise click.UsageError("--instance and --topology-key require a plan or a comparison")
    if not isinstance(parsed, Rounds) and whys:
        raise click.UsageError("--why requires a plan or a comparison")
    snapshot = _snapshot(parsed, instance, cli_options) if isinstance(parsed, Rounds | ChangeAnswer) else None
    with progress_display() as progress:
        result = reporting.Report(parsed, snapshot, log, whys, progress.watch)
    if plot is not None:
        result.plot(plot, figure)
    if output is not None:
        source = ""
        if snapshot is not None and isinstance(parsed, Rounds) and "-" not in instance:
            source = input_arguments(instance or _recorded_sources(parsed.instance))
        _write(output, result.page(topology_key, source, document))


def _write(output: str, text: str) -> None:
    from ..runtime.output_file import output_file

    reject_format_as_file(output)
    with output_file(output) as file:
        file.write(text)


def _snapshot(
    result: Rounds | ChangeAnswer, instances: Sequence[str], cli_options: Mapping[str, Any]
) -> Snapshot | None:
    """Load the input of a result, or return None if it is unavailable or not wanted."""
    if tuple(instances) == (_NO_INSTANCE,):
        return None
    sources = instances or _recorded_sources(result.instance)
    if not sources:
        note(_missing_instance_note(result.instance))
        return None
    cluster, _ = single_cluster(sources, cli_options)
    return cluster.snapshot


def _missing_instance_note(name: str) -> str:
    """Return the note for a result whose instance is unavailable."""
    benefit = "adds capacities, constraints and PDBs"
    if name == "live" or name.startswith("live:"):
        return (
            f"the live cluster {name} may have changed; solving a snapshot and passing it as "
            f"--instance {benefit} (docs/report.md)"
        )
    return f"the instance {name} was not found; --instance FILE {benefit}"


def _recorded_sources(name: str) -> list[str]:
    """Return the arguments that load a result's instance, or none if it is unavailable."""
    from ..instances.sources import sources_named

    sources = sources_named(name)
    return [] if "-" in sources else sources
