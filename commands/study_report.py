"""The `study-report` command, which prints the statistics of a study folder."""

from __future__ import annotations

from functools import partial
from typing import Any

import click

from .help import Command
from .options import FiniteRange, was_given
from .printing import Printing, printing


@click.command(
    cls=Command,
    name="study-report",
    epilog="""\b
Examples:
  kubestow study-report results
  kubestow study-report results -o markdown > results.md
  kubestow study-report results --table gaps -o latex > gaps.tex
  kubestow study-report results --tier scheduled --tier evicted
  kubestow study-report results --plot proofs.svg --figure survival
""",
)
@click.argument("folder", metavar="DIR", type=click.Path(exists=True, file_okay=False))
@click.option(
    "--plot", metavar="FILE", type=click.Path(dir_okay=False), help="Write one figure: .svg, .png or .pdf."
)
@click.option(
    "--figure",
    type=click.Choice(["effects", "sweep", "values", "gaps", "survival", "profiles"]),
    default="survival",
    help="The figure to plot: the effects beyond a control, the gap against a swept parameter, the tiers' "
    "values or gaps, or the time to proof.  [default: effects or survival; with --tier or no proofs, values]",
)
@click.option("--table", metavar="NAME", help="Print only this table, such as effects, gaps or scheduled.")
@click.option(
    "--tier",
    metavar="NAME",
    multiple=True,
    help="Tabulate and plot only this tier, total or measure; * matches anything. May be repeated.",
)
@click.option(
    "--baseline",
    metavar="NAME",
    help="Take differences from this scheduler, variant or SCHEDULER/VARIANT.  [default: greedy, and the "
    "first variant]",
)
@click.option(
    "--parameter", metavar="NAME", help="The swept argument on the horizontal axis.  [default: the first]"
)
@click.option(
    "--confidence",
    type=FiniteRange(0, 1, min_open=True, max_open=True),
    default=0.95,
    show_default=True,
    metavar="SHARE",
    help="Confidence level of the intervals.",
)
@click.option(
    "--resamples",
    type=click.IntRange(1, 100_000),
    default=2000,
    show_default=True,
    metavar="N",
    help="Number of bootstrap resamples.",
)
@click.option(
    "--seed",
    type=click.IntRange(min=0),
    default=0,
    show_default=True,
    metavar="N",
    help="Random seed of the bootstrap.",
)
@printing("markdown", "latex", "html", "csv", "json", "yaml")
def study_report(
    folder: str, plot: str | None, figure: str, table: str | None, printing: Printing, **cli_options: Any
) -> None:
    """Print the statistics of a study.

    Reports every scheduler's wins, ties and losses against every other with a paired test, its gap to the
    optimum, and the time to proof. DIR is the folder of a finished or running `study --into`.
    """
    if not was_given("figure"):
        figure = "values" if cli_options["tier"] else ""
    if cli_options["parameter"] is not None and (
        plot is None or figure not in ("", "effects", "sweep", "values")
    ):
        raise click.UsageError("--parameter requires --plot and --figure effects, sweep or values")
    if table is not None and printing.output in ("json", "yaml"):
        raise click.UsageError(f"--table cannot be combined with -o {printing.output}: use -o csv")
    from ..api.reporting import STUDY_FORMATS, study_statistics
    from ..reports.studies.formats import statistics_report

    report = study_statistics(folder, plot, figure, **cli_options)
    if printing.output in STUDY_FORMATS:
        click.echo(STUDY_FORMATS[printing.output](report, table), nl=False)
    else:
        printing.emit(report.model_dump(by_alias=True), partial(statistics_report, report, table))
