"""Notes, progress and verbose logging on stderr."""

from __future__ import annotations

import sys
import threading
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

import click

from .group import print_stderr
from .help import shared_option
from .options import options

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ..api.observer import Observer
    from ..models.plan import Plan
    from ..reports.terminal.progress import Listener
    from .options import F

STATUS_DELAY: Final = 1.0
"""Seconds before a delayed status line appears."""

_QUIET: Final = "kubestow.quiet"
_VERBOSE: Final = "kubestow.verbose"


def _store_flag(ctx: click.Context, param: click.Parameter, value: bool) -> bool:
    """Store --quiet or --verbose in click's context, where any function can read it."""
    ctx.meta[f"kubestow.{param.name}"] = value
    if is_quiet() and is_verbose():
        raise click.UsageError("--quiet and --verbose cannot be combined", ctx)
    return value


def _verbosity_option(short: str, long: str, text: str) -> Callable[[F], F]:
    return shared_option(short, long, is_flag=True, expose_value=False, callback=_store_flag, help=text)


verbosity_options = options(
    _verbosity_option("-q", "--quiet", "Suppress progress and notes on stderr."),
    _verbosity_option("-v", "--verbose", "Log loading, search and replay details."),
)


def is_quiet() -> bool:
    """Whether --quiet was given."""
    return _is_set(_QUIET)


def is_verbose() -> bool:
    """Whether --verbose was given."""
    return _is_set(_VERBOSE)


def _is_set(flag: str) -> bool:
    ctx = click.get_current_context(silent=True)
    return ctx is not None and bool(ctx.meta.get(flag))


def defer_note(message: str) -> None:
    """Keep a note until `flush_notes`."""
    if ctx := click.get_current_context(silent=True):
        ctx.meta.setdefault("kubestow.notes", {})[message] = None


def flush_notes() -> None:
    """Write the deferred notes."""
    if ctx := click.get_current_context(silent=True):
        for message in ctx.meta.pop("kubestow.notes", ()):
            note(message)


def note(message: str) -> None:
    """Write a note to stderr, unless --quiet was given."""
    status(f"note: {message}")


def status(message: str) -> None:
    """Write a status line to stderr, unless --quiet was given."""
    if not is_quiet():
        print_stderr(message)


def log_solved(plan: Plan) -> None:
    """With --verbose, log the model size and the replay."""
    if is_verbose():
        from ..reports.terminal.verbose_log import describe_solve

        status(describe_solve(plan))


@contextmanager
def delayed_status() -> Iterator[Callable[[str], None]]:
    """Write status lines after `STATUS_DELAY` seconds, if the command is still running.

    Yields
    ------
    callable
        Schedules a line.
    """
    timers: list[threading.Timer] = []
    quiet = is_quiet()  # the timer's thread has no click context

    def schedule(message: str) -> None:
        timer = threading.Timer(STATUS_DELAY, print_stderr, (message,))
        timer.daemon = True
        timers.append(timer)
        if not quiet:
            timer.start()

    try:
        yield schedule
    finally:
        for timer in timers:
            timer.cancel()


@contextmanager
def progress_display() -> Iterator[Listener]:
    """Show progress as a live line, as a log with `--verbose`, or not at all with `--quiet`.

    Yields
    ------
    Listener
        Receives the progress of loading, greedy and the solver.
    """
    from ..reports.terminal.progress import Listener, ProgressReport

    if is_quiet():
        yield Listener()
    elif is_verbose():
        from ..reports.terminal.verbose_log import VerboseLogger

        logger = VerboseLogger(print_stderr)
        yield logger
        logger.flush()
    else:
        with ProgressReport(sys.stderr) as progress:
            yield progress


@contextmanager
def observed(waited: float = 0.0, announce: Callable[[str], None] | None = None) -> Iterator[Observer]:
    """Show an operation's progress. Status lines go to `announce`, or with `--verbose` to stderr.

    `waited` is the number of seconds that loading the input took.
    """
    from ..api.observer import Observer

    if announce is None:
        announce = status if is_verbose() else lambda _: None
    with progress_display() as progress:
        yield Observer(progress, progress.watch, announce, waited)
