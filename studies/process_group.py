"""Child processes with a private folder, which are removed even if this process is killed."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from contextlib import suppress
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any, Final, Protocol
from uuid import uuid4

from ..models.errors import KubestowError
from ..runtime.deadline import Deadline
from .crash_logs import MAX_QUOTED_CHARACTERS, Crash, crash_in

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

_GUARD: Final = """
trap '' HUP INT TERM
read -r _
kill -s KILL -- "-$1"
command -p rm -rf -- "$2" || { command -p sleep 1; command -p rm -rf -- "$2"; }
"""
"""Waits for the end of its input, which comes when this process ends, and then cleans up."""

_LOG_PART_BYTES: Final = 1 << 19
_MAX_OUTPUT_BYTES: Final = 1 << 30
_MAX_INTERVAL: Final = 0.25


class ProgramFailure(KubestowError):
    """A program ended too early, or not in time. `log` is its output, if it had any."""

    log = b""


class Child(Protocol):
    """A process of a group."""

    stdin: IO[bytes] | None

    def poll(self) -> int | None:
        """Return its exit code, or None if it still runs."""

    def wait(self) -> int:
        """Wait for its end."""

    def kill(self) -> None:
        """End it at once."""


class ProcessGroup:
    """A `folder` that only this user can read, and processes that end, with their children, on `close`."""

    def __init__(self) -> None:
        self.folder = Path(tempfile.gettempdir(), f"kubestow-{uuid4().hex[:16]}")
        self._children: list[Child] = []
        self._group: int | None = None
        if os.name == "posix":
            # The first shell only founds the group. The guard is outside it, and so outlives it.
            self._group = self._shell("read -r _", process_group=0).pid
            self._shell(_GUARD, "guard", str(self._group), str(self.folder), start_new_session=True)
        self.folder.mkdir(mode=0o700)

    def _shell(self, *arguments: str, **options: Any) -> subprocess.Popen[bytes]:
        streams: dict[str, Any] = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        shell = subprocess.Popen(["/bin/sh", "-c", *arguments], stdin=subprocess.PIPE, **streams, **options)
        self._children.append(shell)
        return shell

    @property
    def id(self) -> int | None:
        """The id of the process group; None on Windows, and after `close`."""
        return self._group

    def __enter__(self) -> ProcessGroup:
        return self

    def __exit__(self, *error: object) -> None:
        self.close()

    def start(
        self,
        command: Sequence[str],
        *,
        stdin: IO[bytes] | int = subprocess.DEVNULL,
        output: str = "log",
        log: str = "log",
        cwd: str | Path | None = None,
        environment: Mapping[str, str] | None = None,
    ) -> subprocess.Popen[bytes]:
        """Start a program, which appends its two output streams to the files `output` and `log`."""
        with (self.folder / output).open("ab") as stdout, (self.folder / log).open("ab") as stderr:
            process = subprocess.Popen(
                command,
                stdin=stdin,
                stdout=stdout,
                stderr=stderr,
                cwd=cwd,
                env=environment,
                process_group=self._group,
            )
        self._children.append(process)
        return process

    def fork(self, main: Callable[[], None], *, output: str, cwd: str | None) -> Child:
        """Call a function in a copy of this process, which `start` would have given a pipe as its input."""
        reader, writer = os.pipe()
        flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT
        streams = [reader, *(os.open(self.folder / name, flags, 0o600) for name in (output, "log"))]
        if (pid := os.fork()) == 0:

            def prepare_and_run() -> None:
                os.setpgid(0, self._group or 0)
                for number, descriptor in enumerate(streams):
                    os.dup2(descriptor, number)
                os.closerange(3, os.sysconf("SC_OPEN_MAX"))  # the guards' pipes are among them
                sys.stdout = sys.stderr = os.fdopen(2, "w", buffering=1, errors="replace", closefd=False)
                signal.signal(signal.SIGINT, signal.default_int_handler)
                os.chdir(cwd or ".")
                main()

            exit_after(prepare_and_run)
        for descriptor in streams:
            os.close(descriptor)
        self._children.append(Fork(pid, os.fdopen(writer, "wb")))
        return self._children[-1]

    def wait_for(
        self,
        condition: Callable[[], object],
        process: Child,
        seconds: float,
        activity: str = "",
        *,
        log: str = "log",
        interval: float = 0.002,
    ) -> None:
        """Poll until a condition holds; raise ProgramFailure if the process ends first, or time runs out."""
        deadline = Deadline.after(seconds)
        while True:
            code, before = process.poll(), time.monotonic()
            if condition():
                return
            if code is not None:
                problem = f"exited with code {code}"
            elif deadline.expired:
                problem = f"timed out after {seconds:g} s {activity}".strip()
            elif self.size_of("output") + self.size_of(log) > _MAX_OUTPUT_BYTES:
                problem = "printed more than 1 GiB"
            else:
                # A costly condition must leave the process most of the time.
                time.sleep(min(max(interval, 2 * (time.monotonic() - before)), _MAX_INTERVAL))
                continue
            failure = ProgramFailure(": ".join(filter(None, [problem, self.last_line(log)])))
            failure.log = self.excerpt(log)
            raise failure

    def size_of(self, name: str) -> int:
        """Return the bytes in a file of the folder, which need not exist."""
        try:
            return (self.folder / name).stat().st_size
        except FileNotFoundError:
            return 0

    def crash_line(self, log: str = "log") -> str:
        """Return the first line of a crash in a log, or else the last exception of Python; empty for none."""
        return self._crash(log).message

    def _crash(self, log: str) -> Crash:
        with (self.folder / log).open(encoding="utf-8", errors="replace") as file:
            return crash_in(iter(lambda: file.readline(_LOG_PART_BYTES), ""))

    def last_line(self, log: str = "log") -> str:
        """Return the crash that ends a log, or else its last line, after any earlier exception."""
        if (crash := self._crash(log)).is_fatal:
            return crash.message
        last = self.excerpt(log).decode(errors="replace").strip().splitlines() or [""]
        return " ... ".join(filter(None, [crash.message, last[-1][-MAX_QUOTED_CHARACTERS:]]))

    def excerpt(self, log: str = "log") -> bytes:
        """Return a log; of a long one, the start and the end."""
        omitted = self.size_of(log) - 2 * _LOG_PART_BYTES
        with (self.folder / log).open("rb") as file:
            if omitted <= 0:
                return file.read(2 * _LOG_PART_BYTES)
            start = file.read(_LOG_PART_BYTES)
            file.seek(omitted, os.SEEK_CUR)
            return b"%b\n[%d bytes omitted]\n%b" % (start, omitted, file.read(_LOG_PART_BYTES))

    def close(self) -> None:
        """End the processes and remove the folder."""
        if self._group is not None:
            with suppress(OSError):
                os.killpg(self._group, signal.SIGKILL)
            self._group = None
        while self._children:  # the guard ends after the folder has gone
            if len(self._children) <= 2:
                shutil.rmtree(self.folder, ignore_errors=True)
            child = self._children.pop()
            child.kill()
            child.wait()
            with suppress(OSError):
                if child.stdin:
                    child.stdin.close()
        shutil.rmtree(self.folder, ignore_errors=True)


class Fork:
    """A `Child` that was forked."""

    def __init__(self, pid: int, stdin: IO[bytes] | None = None) -> None:
        self.stdin = stdin
        self._pid = pid
        self._code: int | None = None

    def poll(self, options: int | None = None) -> int | None:
        """See `Child`."""
        if self._code is None:
            pid, status = os.waitpid(self._pid, os.WNOHANG if options is None else options)
            self._code = os.waitstatus_to_exitcode(status) if pid else None
        return self._code

    def wait(self) -> int:
        """See `Child`."""
        return self.poll(0) or 0

    def kill(self) -> None:
        """See `Child`."""
        if self.poll() is None:
            os.kill(self._pid, signal.SIGKILL)


def exit_after(main: Callable[[], None]) -> None:
    """Run a function in a forked process, and end that process as the interpreter would."""
    code = 1
    try:
        main()
        code = 0
    except SystemExit as error:
        if isinstance(error.code, int | None):
            code = error.code or 0
        else:
            print(error.code, file=sys.stderr)
    except BaseException:
        traceback.print_exc()
    finally:
        with suppress(Exception):
            sys.stderr.flush()
        os._exit(code)
