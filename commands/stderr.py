"""Notes, progress and verbose logging on stderr."""

from __future__ import annotations

import shutil
import sys
import textwrap
import threading
from collections import deque
from contextlib import contextmanager
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import click

from ..models.notes import Note
from .group import print_stderr
from .help import shared_option
from .options import options

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from ..api.observer import Observer
    from ..models.plan import Plan
    from ..reports.terminal.progress import Listener

STATUS_DELAY: Final = 1.0
"""Seconds before a delayed status line appears."""

_PREFIX: Final = "kubestow: "
_MAX_NOTES: Final = 3
_MAX_NOTE_LENGTH: Final = 320

_NOTES: Final = "kubestow.notes"
_WRITTEN: Final = "kubestow.written"
_QUIET: Final = "kubestow.quiet"
_VERBOSE: Final = "kubestow.verbose"


def _store_flag(ctx: click.Context, param: click.Parameter, value: bool) -> bool:
    """Store --quiet or --verbose in click's context, where any function can read it."""
    ctx.meta[f"kubestow.{param.name}"] = value
    if is_quiet() and is_verbose():
        raise click.UsageError("--quiet and --verbose cannot be combined", ctx)
    return value


def _verbosity_option[F: Callable[..., Any]](short: str, long: str, text: str) -> Callable[[F], F]:
    return shared_option(short, long, is_flag=True, expose_value=False, callback=_store_flag, help=text)


verbosity_options = options(
    _verbosity_option("-q", "--quiet", "Suppress progress and notes on stderr."),
    _verbosity_option("-v", "--verbose", "Show all notes, and log loading, search and replay."),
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


def note(message: str, *, waits: bool = False) -> None:
    """Write a note to stderr, unless --quiet was given.

    Without --verbose, an answer has at most `_MAX_NOTES` short notes. The first warnings appear at once. All
    other notes wait for `flush_notes`, so that routine ones neither displace a warning nor precede an error.
    So does a warning that `waits`.
    """
    ctx, message = click.get_current_context(silent=True), Note.of(message)
    if ctx is None or is_verbose():
        status(f"note: {message}")
        return
    if _NOTES not in ctx.meta:
        ctx.call_on_close(partial(_flush_without_answer, ctx))
    is_written: dict[Note, bool] = ctx.meta.setdefault(_NOTES, {})
    if message not in is_written:
        is_written[message] = message.is_warning and not waits and sum(is_written.values()) < _MAX_NOTES - 1
        if is_written[message]:
            status(_note_text(_shortened(message)))


def flush_notes(crowds_screen: Callable[[Sequence[str]], bool] = lambda _: False) -> None:
    """Write the waiting notes for which lines are left, warnings first, and count the others.

    If `crowds_screen` holds for them and the earlier lines, only the first is written.
    """
    ctx = click.get_current_context(silent=True)
    is_written: dict[Note, bool] = ctx.meta.get(_NOTES, {}) if ctx else {}
    waiting = sorted((each for each in is_written if not is_written[each]), key=lambda n: n.rank)
    lines = list(map(_shortened, waiting[: _MAX_NOTES - sum(is_written.values())]))
    earlier = ctx.meta.get(_WRITTEN, ()) if ctx else ()
    if lines[1:] and crowds_screen(_screen_lines([*earlier, *map(_note_text, lines)])):
        del lines[1:]
    if hidden := len(waiting) - len(lines):
        lines[-1] += f" (-v shows {hidden} more {'note' if hidden == 1 else 'notes'})"
    is_written.clear()
    for line in lines:
        status(_note_text(line))


def _flush_without_answer(ctx: click.Context) -> None:
    """Write the notes that still wait when a command ends; before an error, only the warnings."""
    has_failed = not isinstance(sys.exception(), click.exceptions.Exit | None)
    ctx.meta[_NOTES] = {
        each: is_written
        for each, is_written in ctx.meta[_NOTES].items()
        if each.is_warning or not (has_failed or each.kind == "default")
    }
    flush_notes()


def _shortened(message: Note) -> str:
    """Return a note's brief form. If that is long, keep its start and its end, which has the remedy."""
    text, half = message.brief, _MAX_NOTE_LENGTH // 2
    return text if len(text) <= _MAX_NOTE_LENGTH else f"{text[:half]} ... {text[-half:]}"


def _note_text(text: str) -> str:
    """Return a note as `status` takes it. A terminal would break its words, so it is wrapped between them."""
    width = shutil.get_terminal_size((0, 0)).columns if sys.stderr.isatty() else 0
    if not width:
        return f"note: {text}"
    wrap = partial(textwrap.fill, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False)
    return wrap(f"{_PREFIX}note: {text}", width).removeprefix(_PREFIX)


def status(message: str) -> None:
    """Write a status line to stderr, unless --quiet was given."""
    if not is_quiet():
        print_stderr(message)
        if ctx := click.get_current_context(silent=True):
            ctx.meta.setdefault(_WRITTEN, deque(maxlen=_MAX_NOTES)).append(message)


def take_recent_lines() -> tuple[str, ...]:
    """Return the last status lines since the previous call; they share the screen with the next report."""
    ctx = click.get_current_context(silent=True)
    return _screen_lines(ctx.meta.pop(_WRITTEN, ())) if ctx and not is_verbose() else ()


def _screen_lines(statuses: Iterable[str]) -> tuple[str, ...]:
    return tuple(line for each in statuses for line in (_PREFIX + each).splitlines())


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
