"""Run a user's scheduler on a round, in a process of its own with a timeout (docs/schedulers.md)."""

from __future__ import annotations

import hashlib
import os
import shlex
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

from ..instances.inputs.placements import parse_placements, returned_placements
from ..instances.writing import snapshot_json
from ..models.errors import KubestowError
from ..models.extensions import ACTIVE
from ..models.output_file import write_file
from ..models.snapshot import Snapshot
from ..solver.api import solve_greedy
from ..solver.engines.shipping import pack
from .control_plane.binary import Binary
from .control_plane.round import place
from .control_plane.servers import find_program
from .function_host import FunctionHost, HostedCode
from .origins import combined, resolve_path
from .process_group import ProcessGroup, ProgramFailure
from .services import borrowed

if TYPE_CHECKING:
    from ..models.inputs.placements import Placements
    from ..models.inputs.study_file import OwnScheduler
    from ..models.plan import Plan
    from .user_code import UserCode

T = TypeVar("T")
SchedulerFunction = Callable[[Snapshot], Any]
"""Returns a mapping from pod to node, or to None for a victim, or a `Solution`."""
PYTHON_PREFIX: Final = "python:"  # the prefix of a scheduler that is a Python function
BINARY_PREFIX: Final = "binary:"  # the prefix of a command that is built on kube-scheduler
BINARY_REPEATS: Final = 5
_UPSTREAM_BINARY: Final = "kube-scheduler"
_GREEDY_ONLY: Final = ("score plugin", "placement plugin")


@dataclass(frozen=True)
class ExternalScheduler:
    """A user's scheduler: a command, or a Python function that is pickled or named `MODULE:FUNCTION`.

    If it has `extensions` instead, it is greedy with those. It runs in `folder` if that exists on the worker.
    A command that `is_binary` is built on kube-scheduler, and gets a control plane. `repeats` is the number
    of runs on each round, if the user has set it.
    """

    name: str
    timeout: float
    folder: str
    command: tuple[str, ...] = ()
    function: bytes | str = ""
    extensions: tuple[bytes | str, ...] = ()
    is_binary: bool = False
    repeats: int | None = None

    @classmethod
    def of(
        cls,
        scheduler: str | Sequence[str] | SchedulerFunction,
        timeout: float,
        name: str = "given",
        folder: str = ".",
    ) -> ExternalScheduler:
        """Read a command line, its arguments, `binary:COMMAND`, `python:MODULE:FUNCTION`, or a callable."""
        if not isinstance(timeout, int | float) or not timeout > 0:
            raise KubestowError(f"scheduler timeout: must be a positive number of seconds, not {timeout!r}")
        folder = os.path.abspath(folder)
        if callable(scheduler):
            return cls(name, timeout, folder, function=pack(scheduler))
        if isinstance(scheduler, str) and scheduler.startswith(PYTHON_PREFIX):
            return cls(name, timeout, folder, function=scheduler.removeprefix(PYTHON_PREFIX))
        try:
            command = tuple(shlex.split(scheduler) if isinstance(scheduler, str) else map(str, scheduler))
        except (TypeError, ValueError) as error:
            raise KubestowError(f"scheduler: {scheduler!r} is not a command: {error}") from None
        is_binary = bool(command) and command[0].startswith(BINARY_PREFIX)
        if is_binary:
            command = (*filter(None, [command[0].removeprefix(BINARY_PREFIX)]), *command[1:])
        if any("\0" in argument for argument in command):
            raise KubestowError(f"scheduler: {scheduler!r} is not a command: it has a null character")
        if not command:
            raise KubestowError("scheduler: the command is empty; name a program")
        # As a plain command, kube-scheduler would connect to the cluster that its configuration names.
        is_binary = is_binary or os.path.basename(command[0]) == _UPSTREAM_BINARY
        return cls(name, timeout, folder, command, is_binary=is_binary)

    @classmethod
    def of_entry(cls, entry: OwnScheduler, code: UserCode, timeout: float) -> ExternalScheduler:
        """Read the entry of a study or suite; raise KubestowError if it is invalid."""
        folder = os.path.abspath(resolve_path(code.file, entry.folder))
        if entry.folder != "." and not os.path.isdir(folder):
            raise KubestowError(f"{folder} is not a folder; set it relative to the file")
        if entry.extensions:
            extensions = tuple(
                pack(code.supplied[each]) if each in code.supplied else each for each in entry.extensions
            )
            scheduler = cls(entry.name, timeout, folder, extensions=extensions)
        else:
            function = code.supplied.get(entry.python) or PYTHON_PREFIX + entry.python
            scheduler = cls.of(entry.command or entry.binary or function, timeout, entry.name, folder)
        return replace(scheduler, is_binary=scheduler.is_binary or bool(entry.binary), repeats=entry.repeats)

    def require_programs(self) -> None:
        """Raise KubestowError if a binary, its configuration or a server is missing on this machine."""
        if self.is_binary:
            Binary.of(self.command, self.folder)

    def runs_per_round(self, of_binary: int = BINARY_REPEATS) -> int:
        """Return how often it runs on a round. A binary breaks ties at random, so it is repeated."""
        return self.repeats or (of_binary if self.is_binary else 1)

    def in_checkout(self, folder: str) -> ExternalScheduler:
        """Return the same scheduler in another folder.

        Raises
        ------
        KubestowError
            If that folder lacks a function's module, which would then be imported from elsewhere.
        """
        for reference in (
            each for each in (self.function, *self.extensions) if each and isinstance(each, str)
        ):
            package = reference.partition(":")[0].partition(".")[0]
            if not any(Path(folder, name).exists() for name in (package, f"{package}.py")):
                raise KubestowError(f"{folder}: has no module {package}; name the folder that contains it")
        return replace(self, folder=os.path.abspath(folder))

    def digest(self) -> str:
        """Hash the files that the command or the function's name refers to."""
        modules = [
            each.partition(":")[0] for each in (self.function, *self.extensions) if isinstance(each, str)
        ]
        candidates = self.command or [f"{module.replace('.', '/')}.py" for module in modules]
        if self.is_binary:  # a program may come from PATH, and a file from `--config=FILE`
            with suppress(KubestowError):
                candidates = [find_program(self.command[0], self.folder), *self.command[1:]]
            candidates = [each.removeprefix("--config=") for each in candidates]
        paths = (Path(self.folder, argument) for argument in candidates)
        return combined(_file_digest(p) for p in paths if os.path.isfile(p) and os.access(p, os.R_OK))

    def place(self, snapshot: Snapshot) -> Placements | Plan:
        """Return the scheduler's decisions; raise KubestowError if it fails, times out or prints none."""
        return self.timed_place(snapshot)[0]

    def timed_place(self, snapshot: Snapshot) -> tuple[Placements | Plan, float]:
        """Return the decisions and the wall time in seconds, which only for a command includes start-up."""
        source = f"scheduler {self.name}"
        if not self.command:
            return self.call(partial(_decide, source, snapshot))
        if self.is_binary:
            with self._attributed():
                binary = Binary.of(self.command, self.folder)
                return place(binary, snapshot, source, self.timeout, self._working_folder)
        output, seconds = self._output_of(snapshot_json(snapshot))
        return parse_placements(snapshot, source, [(source, output)]), seconds

    def call(self, job: Callable[[SchedulerFunction | None], T], *, is_timed: bool = True) -> T:
        """Run a job in another process, with the Python function, or with None if the scheduler is greedy.

        The process has the active extensions, but those that only steer greedy are left to a function.
        """
        inherited = tuple(each for each in ACTIVE if self.extensions or each.kind not in _GREEDY_ONLY)
        code = HostedCode(self.function, self.extensions, inherited, self._working_folder)
        with self._attributed(), borrowed(code, partial(FunctionHost, code)) as host:
            return host.call(job, self.timeout, is_timed=is_timed)

    @property
    def uses_services(self) -> bool:
        """Whether it is worth keeping a worker for its next run."""
        return self.is_binary or not self.command

    @property
    def _working_folder(self) -> str | None:
        return self.folder if os.path.isdir(self.folder) else None

    @contextmanager
    def _attributed(self) -> Iterator[None]:
        """Put the scheduler's name before a failure."""
        try:
            yield
        except ProgramFailure as error:
            raise KubestowError(f"scheduler {self.name}: {error}") from None
        except OSError as error:
            raise KubestowError(f"scheduler {self.name}: cannot be started: {error}") from None

    def _output_of(self, content: bytes) -> tuple[bytes, float]:
        """Run the command on some input, and return its output and wall time."""
        with self._attributed(), ProcessGroup() as group:
            instance = group.folder / "instance.json"
            write_file(instance, content)
            command = [argument.replace("{instance}", str(instance)) for argument in self.command]
            start = time.monotonic()
            with instance.open("rb") as stdin:
                process = group.start(command, stdin=stdin, output="output", cwd=self._working_folder)
            group.wait_for(lambda: process.poll() == 0, process, self.timeout)
            return (group.folder / "output").read_bytes(), time.monotonic() - start


def _file_digest(path: Path) -> bytes:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").digest()


def _decide(
    source: str, snapshot: Snapshot, schedule: SchedulerFunction | None
) -> tuple[Placements | Plan, float]:
    """Call a Python scheduler in its own process, and return its decisions and seconds."""
    start = time.monotonic()
    result = (schedule or solve_greedy)(snapshot)
    seconds = time.monotonic() - start
    try:
        return returned_placements(snapshot, source, result), seconds
    except KubestowError as error:
        sys.exit(str(error).removeprefix(f"{source}: "))
