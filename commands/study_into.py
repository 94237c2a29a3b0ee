"""The `--into` mode of the `study` command, which runs a study file and saves each run in a folder."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import click

from .group import INCOMPLETE, INTERRUPTED, exit_with
from .inputs import read_search_options
from .options import options, was_given
from .stderr import is_quiet

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from .printing import Printing

_ALLOWED: Final = ("instances", "into", "rows", "resume", "retry_errors", "workers", "engine", "dask")
_OUTPUT: Final = ("output", "every_row", "no_headers")
"""With `_ALLOWED`, the parameters that may accompany --into. All other settings belong in the study file."""

into_options = options(
    click.option(
        "--into",
        metavar="DIR",
        type=click.Path(file_okay=False),
        help="Run a study file and save each run in this folder. Repeat to resume (docs/studies.md).",
    ),
    click.option(
        "--resume", is_flag=True, help="With --into: continue a study, even one of another version."
    ),
    click.option("--retry-errors", is_flag=True, help="With --into: repeat failed runs."),
    click.option(
        "--rows",
        type=click.Choice(["parquet", "csv"]),
        default="parquet",
        show_default=True,
        help="With --into: the storage format.",
    ),
)


def study_into(
    files: Sequence[str], printing: Printing, cli_options: dict[str, Any], interrupted: Callable[[], bool]
) -> None:
    """Run a study file into a folder; exit with an error code if runs remain or failed."""
    from ..api.studies import run_into
    from ..reports.studies.summary import session_report

    if len(files) != 1:
        raise click.UsageError(f"--into takes one study file, not {len(files)}")
    if printing.output == "csv":
        raise click.UsageError("-o csv cannot be combined with --into: --rows csv keeps rows as CSV")
    _refuse_study_file_options()
    storage_options = {
        "form": cli_options["rows"],
        "resume": cli_options["resume"],
        "retry_errors": cli_options["retry_errors"],
    }
    session = run_into(
        files[0],
        cli_options["into"],
        read_search_options(cli_options),
        interrupted,
        quiet=is_quiet(),
        **storage_options,
    )
    printing.emit_result(session, session_report(session))
    if session.interrupted:
        exit_with(INTERRUPTED, "interrupted; repeat the command to resume")
    if session.failed:
        exit_with(INCOMPLETE, f"{session.failed} of {session.total} runs failed")


def reject_options_without_into() -> None:
    """Refuse options that require --into."""
    for name in ("rows", "resume", "retry_errors"):
        if was_given(name):
            raise click.UsageError(f"--{name.replace('_', '-')} requires --into")


def _refuse_study_file_options() -> None:
    for param in click.get_current_context().command.params:
        name = param.name or ""
        if name not in (*_ALLOWED, *_OUTPUT) and param.expose_value and was_given(name):
            raise click.UsageError(
                f"{param.opts[0]} cannot be combined with --into: set it in the study file"
            )
