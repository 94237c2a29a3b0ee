"""`kubestow study`."""

from __future__ import annotations

import signal
import sys
import threading
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Any

import click

from ..instances.dump import DUMP
from .external import scheduler_of, scheduler_options
from .group import INCOMPLETE, INTERRUPTED, leave
from .help import Command
from .inputs import (
    OPENB,
    clusters,
    input_options,
    search_of,
    search_options,
    several_instances,
    weight_option,
    work_limit_option,
)
from .live import live_options, refuse_stray
from .plugin import is_plugin
from .printing import Printing, printing
from .stderr import flush_notes, status
from .study_into import into_options, refuse_stray_options, study_into

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from types import FrameType

    from ..api.clusters import Cluster
    from ..models.results.study import StudiedInstance, Study


@click.command(
    cls=Command,
    epilog=f"""\b
Examples:
  kubestow study guard-service min-domains-upgrade
  {DUMP} > monday.json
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
def study(instances: tuple[str, ...], printing: Printing, **choices: Any) -> None:
    """Solve many instances with both schedulers.

    Tabulates values, bounds, gaps and times. Each worker solves one instance at a time, and the time limit
    applies to each instance. A failed instance gets an error row, and the exit code is 1. Ctrl-C prints the
    finished rows. --live adds the current cluster as the last instance.

    With --into, the argument is a study file of instances, schedulers, variants and seeds. Each run is saved
    when it finishes; `kubestow study-report` computes the statistics.
    """
    if choices["into"] is not None:
        with _interrupts_noted() as interrupted:
            study_into(instances, printing, choices, interrupted)
        return
    refuse_stray_options()
    from ..api.studies import run_study
    from ..models.results.study import ERROR

    options = search_of(choices)
    number = 0

    def announce(row: StudiedInstance) -> None:
        nonlocal number
        number += 1
        outcome = row.error if row.status == ERROR else f"{row.instance}: {row.status}, {row.seconds} s"
        status(f"{number} of {len(loaded)}: {outcome}")

    with _interrupts_noted() as interrupted:
        loaded = _loaded(instances, choices, interrupted)
        result = run_study(loaded, options, announce, interrupted, scheduler_of(choices)).study
        _write(result, printing)
    if result.interrupted:
        leave(INTERRUPTED, "interrupted; showing the completed instances")
    failed = sum(row.status == ERROR for row in result.instances)
    if failed:
        leave(INCOMPLETE, f"{failed} of {len(loaded)} instances failed")


def _loaded(
    instances: Sequence[str], choices: Mapping[str, Any], interrupted: Callable[[], bool]
) -> list[Cluster | StudiedInstance]:
    """Load the instances; one that fails to load becomes an error row.

    Raises
    ------
    KubestowError
        If none can be loaded.
    """
    from ..api.studies import is_study_file
    from ..models.errors import KubestowError
    from ..models.results.study import StudiedInstance

    live = choices["live"] or (is_plugin() and not instances)
    if not instances and not live:
        raise click.UsageError("specify an INSTANCE or --live")
    if not live:
        refuse_stray(choices)
    of_files = {**choices, "live": False, "context": None, "kubeconfig": None}
    names = [list(instances)] if choices["input_format"] == OPENB else [[name] for name in instances]
    groups: list[tuple[list[str], Mapping[str, Any]]] = [(group, of_files) for group in names if group]
    if live:
        groups.append(([], choices))
    loaded: list[Cluster | StudiedInstance] = []
    first: KubestowError | None = None
    for group, how in groups:
        if interrupted():
            break
        try:
            loaded += [cluster for cluster, _ in clusters(group, how)]
        except KubestowError as error:
            if group and group != ["-"] and is_study_file(group[0]):
                raise click.UsageError(f"{group[0]} is a study file: run it with --into DIR") from None
            first = first or error
            loaded.append(StudiedInstance.failed(" ".join(group) or "live", str(error)))
    if first is not None and all(isinstance(item, StudiedInstance) for item in loaded):
        raise first
    return loaded


def _write(result: Study, printing: Printing) -> None:
    from ..reports.studies.summary import study_csv, study_report

    if printing.output == "csv":
        flush_notes()
        click.echo(study_csv(result), nl=False)
    else:
        wide = printing.output == "wide"
        printing.emit(result.model_dump(by_alias=True), partial(study_report, result, wide=wide))
    sys.stdout.flush()


@contextmanager
def _interrupts_noted() -> Iterator[Callable[[], bool]]:
    """Record Ctrl-C in a flag, which the study polls at safe points.

    Yields
    ------
    callable
        Whether Ctrl-C was pressed.
    """
    pressed = False

    def note(number: int, frame: FrameType | None) -> None:
        nonlocal pressed
        pressed = True

    if threading.current_thread() is not threading.main_thread():
        yield lambda: pressed
        return
    before = signal.signal(signal.SIGINT, note)
    try:
        yield lambda: pressed
    finally:
        signal.signal(signal.SIGINT, before)
