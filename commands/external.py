"""The options that name an external scheduler: a user's program that a study or a suite scores."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from .options import Duration, FiniteRange, options, was_given

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..studies.external import ExternalScheduler

scheduler_options = options(
    click.option(
        "--scheduler",
        metavar="COMMAND",
        help="Also score this command, python:MODULE:FUNCTION, binary:COMMAND, program:COMMAND, or the file "
        "of a KubeSchedulerConfiguration.",
    ),
    click.option(
        "--scheduler-timeout",
        metavar="DURATION",
        type=Duration(FiniteRange(min=0, min_open=True)),
        default=60.0,
        show_default=True,
        help="Time that --scheduler gets for each instance.",
    ),
    click.option(
        "--scheduler-quiet-period",
        metavar="DURATION",
        type=Duration(FiniteRange(min=0, min_open=True)),
        help="A program:COMMAND is done after this time without a decision; 5 s by default.",
    ),
    click.option(
        "--scheduler-name",
        metavar="NAME",
        help="Give a binary or program all pending pods with this schedulerName (docs/schedulers.md).",
    ),
)


shrink_time_option = click.option(
    "--shrink-time-limit",
    metavar="DURATION",
    type=Duration(FiniteRange(min=0, min_open=True)),
    default=600.0,
    show_default=True,
    help="Time for --shrink, which then writes the smallest case so far.",
)


def reject_time_limit_without_shrink(cli_options: Mapping[str, Any]) -> None:
    """Refuse --shrink-time-limit alone."""
    if was_given("shrink_time_limit") and not cli_options["shrink"]:
        raise click.UsageError("--shrink-time-limit requires --shrink")


def scheduler_of(cli_options: Mapping[str, Any], *independent: str) -> ExternalScheduler | None:
    """Read the external scheduler, if there is one. The `independent` options are valid without it."""
    from ..studies.external import ExternalScheduler

    if cli_options["scheduler"] is not None:
        scheduler = ExternalScheduler.of(cli_options["scheduler"], cli_options["scheduler_timeout"])
        return scheduler.with_settings(cli_options["scheduler_quiet_period"], cli_options["scheduler_name"])
    for name in ("scheduler_timeout", "scheduler_quiet_period", "scheduler_name"):
        if was_given(name) and name not in independent:
            raise click.UsageError(f"--{name.replace('_', '-')} requires --scheduler")
    return None
