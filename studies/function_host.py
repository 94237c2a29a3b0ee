"""A *host*: a process that imports a user's Python scheduler once, and then runs one job after another.

The caller writes a job to a file, and a line to the host's input. The host writes one byte to its output when
it has imported the code, and one each when a job begins and when its result file is complete.
"""

from __future__ import annotations

import os
import pickle
import random
import signal
import subprocess
import sys
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from pkgutil import resolve_name
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from ..models.extensions import ACTIVE, INHERITED, Extension, registered
from ..models.tiers import CUSTOM_TIERS
from ..solver.engines.shipping import pack
from ..solver.engines.source_files import Sources, importing_from
from .process_group import Child, Fork, ProcessGroup, exit_after
from .user_code import has_imported_code, register

if TYPE_CHECKING:
    from collections.abc import Callable


_START_UP_SECONDS: Final = 60.0  # for the user's imports, unless the timeout is longer
_may_fork = False


def allow_forking(allowed: bool) -> None:
    """Say whether a host may be a copy of this process, which saves a start of Python."""
    global _may_fork
    _may_fork = allowed


class HostedCode(NamedTuple):
    """A function and extensions, each pickled or named; the study's extensions; and the working folder.

    `inherited_sources` are the code of the study's extensions, and `sources` that of the scheduler.
    """

    function: bytes | str
    extensions: tuple[bytes | str, ...]
    inherited: tuple[Extension, ...]
    folder: str | None
    inherited_sources: tuple[Sources, ...] = ()
    sources: Sources = ()

    @property
    def is_new_here(self) -> bool:
        """Whether a copy of this process would load the code just as a new interpreter does."""
        names = (each for each in (self.function, *self.extensions) if each)
        return not (ACTIVE or has_imported_code()) and all(
            isinstance(name, str) and name.partition(":")[0].partition(".")[0] not in sys.modules
            for name in names
        )


class FunctionHost:
    """The caller's side of a host; a `Service`."""

    def __init__(self, code: HostedCode) -> None:
        settings = pickle.dumps(
            (
                sys.path,
                code.function,
                code.extensions,
                pack(code.inherited),
                code.inherited_sources,
                code.sources,
            )
        )
        self._group = group = ProcessGroup()
        self._is_busy = False
        self._process: Child
        try:
            _store(group.folder / "code", settings)
            if _may_fork and code.is_new_here:
                _import_interfaces()
                self._process = group.fork(partial(serve, group.folder), output="output", cwd=code.folder)
            else:
                command = [sys.executable, "-P", "-m", __name__, str(group.folder)]
                self._process = group.start(command, stdin=subprocess.PIPE, output="output", cwd=code.folder)
        except BaseException:
            group.close()
            raise

    @property
    def is_usable(self) -> bool:
        """See `Service`."""
        return not self._is_busy and self._process.poll() is None

    def close(self) -> None:
        """See `Service`."""
        self._group.close()

    def call[T](self, job: Callable[[Any], T], timeout: float, *, is_timed: bool = True) -> T:
        """Return `job(function)`; raise ProgramFailure after a crash, or `timeout` seconds of the job."""
        group, process = self._group, self._process
        assert process.stdin is not None
        _store(group.folder / "job", pack(job))
        self._is_busy = True
        limit = max(timeout, _START_UP_SECONDS)
        group.wait_for(lambda: group.size_of("output"), process, limit, "while importing its code")
        os.truncate(group.folder / "log", 0)
        size = group.size_of("output")
        os.write(process.stdin.fileno(), b"\n")
        group.wait_for(lambda: group.size_of("output") > size, process, limit, "while importing its code")
        group.wait_for(
            lambda: group.size_of("output") > size + 1, process, timeout if is_timed else float("inf")
        )
        self._is_busy = False
        result: T = pickle.loads((group.folder / "result").read_bytes())
        return result


def _store(path: Path, content: bytes) -> None:
    """Write a private file, which need not survive a crash."""
    with path.open("wb") as file:
        file.write(content)


def _import_interfaces() -> None:
    """Import what most schedulers use, to keep that out of their time."""
    from .. import RoundView  # noqa: F401


def _load(function: str | bytes) -> Any:
    return resolve_name(function) if isinstance(function, str) else pickle.loads(function)


def _thread_count() -> int:
    return len(os.listdir("/proc/self/task")) if os.path.isdir("/proc/self/task") else 0


def serve(folder: Path) -> None:
    """Register the study's extensions and the scheduler's own, and call each job with the scheduler."""
    path, function, own_extensions, inherited, inherited_sources, sources = pickle.loads(
        (folder / "code").read_bytes()
    )
    sys.path[:0] = [os.getcwd(), *path]
    requests, output = os.dup(0), os.dup(1)
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)  # Send anything that the function prints to stderr.
    sys.stdout = sys.stderr
    _import_interfaces()
    threads = _thread_count()
    with ExitStack() as stack:
        for each in inherited_sources:
            stack.enter_context(importing_from(each))
        extensions = pickle.loads(inherited)
        stack.enter_context(importing_from(sources))
        schedule = _load(function) if function else None
        for extension in extensions:
            stack.enter_context(registered(extension))
            INHERITED.add(str(extension))
        n_tiers = len(CUSTOM_TIERS)
        for each in own_extensions:
            register(stack, each if isinstance(each, str) else "extensions", _load(each))
        if len(CUSTOM_TIERS) > n_tiers:
            sys.exit("a tier applies to all schedulers; move it to the study's extensions")
        # A copy starts from the state after the imports, but lacks the threads that those have started.
        run = _run_in_copy if 0 < _thread_count() <= threads else _run
        os.write(output, b".")
        while os.read(requests, 1):
            job = pickle.loads((folder / "job").read_bytes())
            (folder / "result").unlink(missing_ok=True)
            os.write(output, b".")
            run(partial(job, schedule), folder / "result")
            os.write(output, b".")


def _run(job: Callable[[], object], result: Path) -> None:
    _store(result, pickle.dumps(job()))


def _run_in_copy(job: Callable[[], object], result: Path) -> None:
    """Run a job in a fork, so that it cannot affect the next; end as the fork did if it has no result."""
    random_state = random.getstate()  # a fork would seed the generator again

    def main() -> None:
        random.setstate(random_state)
        _run(job, result)

    if (pid := os.fork()) == 0:
        exit_after(main)
    code = Fork(pid).wait()
    if code < 0:
        if -code != signal.SIGKILL:
            signal.signal(-code, signal.SIG_DFL)
        os.kill(os.getpid(), -code)
    if code or not result.exists():
        os._exit(code)


if __name__ == "__main__":
    serve(Path(sys.argv[1]))
