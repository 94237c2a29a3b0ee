"""The `study` command, which solves many instances with both schedulers."""

from __future__ import annotations

import signal
import sys
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import click

from .external import scheduler_of, scheduler_options
from .group import INCOMPLETE, INTERRUPTED, exit_with, handling
from .help import Command
from .inputs import (
    OPENB,
    clusters,
    input_options,
    read_search_options,
    search_options,
    several_instances,
    weight_option,
    work_limit_option,
)
from .live import live_options, reject_options_without_live
from .plugin import is_kubectl_plugin
from .printing import Printing, printing
from .stderr import flush_notes, status
from .study_into import into_options, reject_options_without_into, study_into

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ..api.clusters import Cluster
    from ..models.results.study import StudiedInstance, Study


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow study guard-service min-domains-upgrade
  kubestow snapshot -o monday.json
  kubestow study monday.yaml tuesday.yaml -o csv
  kubestow study monday.yaml tuesday.yaml -o json --time-limit 300 --workers 2
  kubestow study monday.yaml --live
  kubestow study study.yaml --into results --workers 2
""",
)
@several_instances
@into_options
@scheduler_options
@printing("wide", "csv", "json")
@live_options
@weight_option
@search_options
@work_limit_option
@input_options
def study(instances: tuple[str, ...], printing: Printing, **cli_options: Any) -> None:
    """Solve many instances with both schedulers.

    Tabulates values, bounds, gaps and times. Each worker solves one instance at a time, and the time limit
    applies to each instance. A failed instance gets an error row, and the exit code is 1. Ctrl-C prints the
    finished rows. --live adds the current cluster as the last instance.

    With --into, the argument is a study file of instances, schedulers, variants and seeds, or the bundled
    study five-constraints. Each run is saved when it finishes;
    `kubestow study-report` computes the statistics.
    """
    if cli_options["into"] is not None:
        with _interrupt_flag() as interrupted:
            study_into(instances, printing, cli_options, interrupted)
        return
    reject_options_without_into()
    from ..api.studies import run_study
    from ..models.results.study import ERROR

    options = read_search_options(cli_options)
    number = 0

    def announce(row: StudiedInstance) -> None:
        nonlocal number
        number += 1
        outcome = row.error if row.status == ERROR else f"{row.instance}: {row.status}, {row.seconds} s"
        status(f"{number} of {len(loaded)}: {outcome}")

    with _interrupt_flag() as interrupted:
        loaded = _load_instances(instances, cli_options, interrupted)
        result = run_study(loaded, options, announce, interrupted, scheduler_of(cli_options)).study
        _write(result, printing)
    if result.interrupted:
        exit_with(INTERRUPTED, "interrupted; showing the completed instances")
    failed = sum(row.status == ERROR for row in result.instances)
    if failed:
        exit_with(INCOMPLETE, f"{failed} of {len(loaded)} instances failed")


def _load_instances(
    instances: Sequence[str], cli_options: Mapping[str, Any], interrupted: Callable[[], bool]
) -> list[Cluster | StudiedInstance]:
    """Load the instances; one that fails to load becomes an error row.

    Raises
    ------
    KubestowError
        If none can be loaded.
    """
    from ..api.studies import is_study_file
    from ..instances.sources import group_sources
    from ..models.errors import KubestowError
    from ..models.results.study import StudiedInstance

    live = cli_options["live"] or (is_kubectl_plugin() and not instances)
    if not instances and not live:
        raise click.UsageError("specify an INSTANCE or --live")
    if not live:
        reject_options_without_live(cli_options)
    cli_options = {**cli_options, "own_scheduler": scheduler_of(cli_options)}
    # Each input is loaded on its own, so that a failure affects only its row.
    file_options = {**cli_options, "live": False, "context": None, "kubeconfig": None, "kinds": None}
    is_openb = cli_options["input_format"] == OPENB
    groups = [instances] if is_openb else group_sources(instances, keep_unreadable=True)
    inputs: list[tuple[list[str], Mapping[str, Any]]] = [
        (list(arguments), file_options) for arguments in groups if arguments
    ]
    if live:
        inputs.append(([], cli_options))
    loaded: list[Cluster | StudiedInstance] = []
    first_error: KubestowError | None = None
    for arguments, load_options in inputs:
        if interrupted():
            break
        try:
            loaded += [cluster for cluster, _ in clusters(arguments, load_options)]
        except KubestowError as error:
            if arguments and arguments != ["-"] and is_study_file(arguments[0]):
                raise click.UsageError(f"{arguments[0]} is a study file: run it with --into DIR") from None
            first_error = first_error or error
            loaded.append(StudiedInstance.failed(" ".join(arguments) or "live", str(error)))
    if first_error is not None and all(isinstance(item, StudiedInstance) for item in loaded):
        raise first_error
    return loaded


def _write(result: Study, printing: Printing) -> None:
    from ..reports.studies.summary import study_csv, study_report

    if printing.output == "csv":
        flush_notes()
        click.echo(study_csv(result), nl=False)
    else:
        printing.emit_result(result, study_report(result, wide=printing.output == "wide"))
    sys.stdout.flush()


@contextmanager
def _interrupt_flag() -> Iterator[Callable[[], bool]]:
    """Record Ctrl-C in a flag, which the study polls at safe points.

    Yields
    ------
    callable
        Whether Ctrl-C was pressed.
    """
    received: list[int] = []
    with handling(signal.SIGINT, lambda number, _: received.append(number)):
        yield lambda: bool(received)
