"""The top-level command group, which converts errors and signals to exit codes.

Every user error, including click's usage errors, is one line on stderr.
"""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections import UserDict
from contextlib import contextmanager, suppress
from importlib import import_module
from io import BufferedWriter, RawIOBase, TextIOWrapper, UnsupportedOperation
from typing import TYPE_CHECKING, Any, Final, NoReturn, TextIO, cast

import click

from .help import CommandGroup

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from types import FrameType

DONE: Final = 0
INCOMPLETE: Final = 1  # a result was printed, but a check failed or some of the work could not be done
BAD_INPUT: Final = 2
BUG: Final = 70  # EX_SOFTWARE of sysexits.h
INTERRUPTED: Final = 130  # 128 + SIGINT, as shells report it
BROKEN_PIPE: Final = 141  # 128 + SIGPIPE

_MODULES: Final = {"hints": "queue"}  # the commands that share a module with another


class _Commands(UserDict[str, Any]):
    """Commands by name. An entry is None until its first use, which imports the module of that name."""

    def __getitem__(self, name: str) -> click.Command:
        if self.data[name] is None:
            module = import_module(f"..{_MODULES.get(name, name).replace('-', '_')}", __name__)
            commands = (each for each in vars(module).values() if isinstance(each, click.Command))
            self.data[name] = next(each for each in commands if each.name == name)
        return cast("click.Command", self.data[name])


class Cli(CommandGroup):
    """The group of all commands, whose errors become exit codes."""

    _ends_process = False
    """Whether the process exits after this command line, which is not so if a test or a program calls it."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.commands = _Commands()
        self._sections: dict[str, tuple[str, ...]] = {}

    def add_section(self, title: str, *names: str) -> None:
        """Add commands that the help lists under one heading."""
        self._sections[title] = names
        self.commands.update(dict.fromkeys(set(names) - self.commands.keys()))  # type: ignore[arg-type]

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """List the commands by task, with their full summaries."""
        width = max(map(len, self.commands), default=0)
        for title, names in self._sections.items():
            commands = (self.commands[name] for name in names)
            with formatter.section(title):
                formatter.write_dl(
                    [(f"{c.name:{width}}", c.get_short_help_str(sys.maxsize)) for c in commands]
                )

    def main(
        self,
        args: Sequence[str] | None = None,
        prog_name: str | None = None,
        complete_var: str | None = None,
        standalone_mode: bool = True,
        **extra: Any,
    ) -> Any:
        """Run a command line and exit with its code."""
        if not standalone_mode:
            return super().main(args, prog_name, complete_var, standalone_mode=False, **extra)
        if sys.stderr is None:
            sys.stderr = open(os.devnull, "w")  # noqa: SIM115 - it stays open to the end
        if sys.stdout is None:
            print_stderr("error: output: is closed")
            sys.exit(BAD_INPUT)
        sys.stdout, sys.stderr = _buffered(sys.stdout), _buffered(sys.stderr)
        # Without arguments the command line is that of the process.
        self._ends_process = args is None and threading.current_thread() is threading.main_thread()
        try:
            with handling(signal.SIGTERM, _interrupt):  # like Ctrl-C, so the best plan is still printed
                result = super().main(args, prog_name, complete_var, standalone_mode=False, **extra)
            code = result if isinstance(result, int) else DONE
        except click.ClickException as error:
            print_stderr(f"error: {_one_line_error(error)}")
            code = error.exit_code if isinstance(error, click.UsageError) else BAD_INPUT
        except KeyboardInterrupt, click.Abort:
            print_stderr("interrupted")
            code = INTERRUPTED
        finally:
            if self._ends_process:
                _ignore_signals()
        sys.exit(code)

    def make_context(
        self, info_name: str | None, args: list[str], parent: click.Context | None = None, **extra: Any
    ) -> click.Context:
        """Parse the global options, including --help and --version."""
        with _exit_codes():
            return super().make_context(info_name, args, parent, **extra)

    def invoke(self, ctx: click.Context) -> Any:
        """Run a command."""
        from ..api.operations import running_command

        with _exit_codes(), running_command():
            result = super().invoke(ctx)
            # Flush now, so that a full disk or a closed pipe is known before Python ends.
            sys.stdout.flush()
            if self._ends_process:
                _ignore_signals()
        return result


@contextmanager
def _exit_codes() -> Iterator[None]:
    """Convert exceptions to exit codes. User errors print one line; anything else is a bug."""
    try:
        yield
    except click.exceptions.Exit, click.ClickException:
        raise
    except BrokenPipeError:
        _discard_output(sys.stdout)
        raise click.exceptions.Exit(BROKEN_PIPE) from None
    except (KeyboardInterrupt, Exception) as error:
        from ..models.errors import is_interrupt

        if isinstance(error, KeyboardInterrupt | click.Abort) or is_interrupt(error):
            print_stderr("interrupted")
            raise click.exceptions.Exit(INTERRUPTED) from None
        raise click.exceptions.Exit(_report_error(error)) from None


@contextmanager
def reporting_early_interrupt() -> Iterator[None]:
    """Report an interrupt that arrives before there is a replayed plan."""
    from ..models.errors import Unreplayed, is_interrupt

    try:
        yield
    except Unreplayed:
        print_stderr("interrupted twice; the plan was not replayed, so it is not printed")
        raise click.exceptions.Exit(INTERRUPTED) from None
    except BaseException as error:
        if not is_interrupt(error):
            raise
        print_stderr("interrupted before a plan was found")
        raise click.exceptions.Exit(INTERRUPTED) from None


@contextmanager
def serving() -> Iterator[None]:
    """Stop a server with exit code 0 on SIGTERM, and 130 on Ctrl-C."""
    from ..models.errors import is_interrupt

    terminated = False

    def stop(number: int, frame: FrameType | None) -> None:
        nonlocal terminated
        terminated = True
        _interrupt(number, frame)

    try:
        with handling(signal.SIGTERM, stop):
            yield
    except BaseException as error:
        if not (terminated and is_interrupt(error)):
            raise
        print_stderr("terminated")
        raise click.exceptions.Exit(DONE) from None


def exit_with(code: int, message: str) -> NoReturn:
    """Flush the result, write a message to stderr and exit."""
    sys.stdout.flush()
    print_stderr(message)
    sys.exit(code)


def exit_interrupted() -> NoReturn:
    """Exit after an interrupted command has printed its best plan."""
    exit_with(INTERRUPTED, "interrupted; this was the best plan so far")


def _report_error(error: Exception) -> int:
    """Report an error and return its exit code."""
    from ..models.errors import OUT_OF_MEMORY, InternalError, KubestowError, is_out_of_memory

    if is_out_of_memory(error):
        error.__traceback__ = error.__context__ = error.__cause__ = None  # their frames hold the memory
        print_stderr(f"error: {OUT_OF_MEMORY}")
        return BAD_INPUT
    if isinstance(error, OSError) and error.errno is not None:
        _discard_output(sys.stdout)
        error = KubestowError(f"{error.filename or 'output'}: {error.strerror}")
    if isinstance(error, KubestowError):
        print_stderr(f"error: {error}")
        return error.exit_code
    import traceback

    traceback.print_exception(error)
    if isinstance(error, InternalError) and error.dump:
        try:
            print_stderr(f"the data to reproduce it is in {_save_dump(error.dump)}")
        except (KubestowError, OSError) as failure:
            print_stderr(f"the data to reproduce it was not saved: {failure}")
    print_stderr("this is a bug in kubestow, not in your input")
    return BUG


def _buffered(stream: TextIO) -> TextIO:
    """Return a stream that writes everything or fails.

    With PYTHONUNBUFFERED, Python ignores short writes to the raw file.
    """
    raw = getattr(stream, "buffer", None)
    if not isinstance(raw, RawIOBase):
        return stream
    return TextIOWrapper(
        BufferedWriter(raw), encoding=stream.encoding, errors=stream.errors, write_through=True
    )


def print_stderr(message: str) -> None:
    """Write a line to stderr, ignoring write errors."""
    from ..reports.terminal.text import escape_unprintable

    try:
        click.echo(f"kubestow: {escape_unprintable(message)}", err=True)
    except OSError:  # stderr is closed, so only the exit code can report the error.
        _discard_output(sys.stderr)


def _one_line_error(error: click.ClickException) -> str:
    """Return click's error on one line, with a pointer to --help."""
    message = " ".join(error.format_message().split())
    ctx = error.ctx if isinstance(error, click.UsageError) else None
    return message if ctx is None else f"{message.rstrip('.')} (try '{ctx.command_path} --help')"


def _discard_output(stream: TextIO) -> None:
    """Discard buffered output, which would fail again when Python flushes it at exit."""
    with suppress(UnsupportedOperation):  # a stream in memory
        os.dup2(os.open(os.devnull, os.O_WRONLY), stream.fileno())


def _save_dump(document: Mapping[str, Any]) -> str:
    """Write a crash dump to a new folder that only its owner can read, and return the file's path."""
    import json
    import tempfile
    from pathlib import Path

    from ..runtime.output_file import write_file

    folder = Path(tempfile.mkdtemp(prefix="kubestow-"))
    try:
        write_file(path := folder / "dump.json", json.dumps(document, indent=2, default=str))
    except BaseException:
        folder.rmdir()
        raise
    return str(path)


@contextmanager
def handling(number: int, handler: Callable[[int, FrameType | None], object]) -> Iterator[None]:
    """Handle a signal within a block, if this is the main thread. A signal that it ignores stays ignored."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    previous_handler = signal.signal(number, handler)
    try:
        yield
    finally:
        if signal.getsignal(number) is not signal.SIG_IGN:
            signal.signal(number, previous_handler)


def _ignore_signals() -> None:
    """Ignore signals once the output is written and the exit code is known.

    A signal during interpreter shutdown would change the exit code or print a traceback.
    """
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)


def _interrupt(number: int, frame: FrameType | None) -> None:
    """Handle a signal as SIGINT's current handler would."""
    stop = signal.getsignal(signal.SIGINT)
    # Background jobs of a shell ignore SIGINT, but must still stop on SIGTERM.
    if callable(stop):
        stop(number, frame)
    else:
        raise KeyboardInterrupt
