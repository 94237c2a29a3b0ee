"""Run a user's scheduler on a round, in a process of its own with a timeout (docs/schedulers.md)."""

from __future__ import annotations

import os
import re
import shlex
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ..instances.inputs.placements import parse_placements, returned_placements
from ..instances.profiles import names_configuration
from ..instances.writing import snapshot_json
from ..models.errors import InputError, KubestowError
from ..models.extensions import ACTIVE
from ..models.snapshot import Snapshot
from ..runtime.output_file import write_file
from ..solver.api import solve_greedy
from ..solver.engines.shipping import pack, unpack
from ..solver.engines.source_files import SOURCES, Sources, on_this_machine
from .code_files import command_files, module_files, object_files
from .command_code import command_on_this_machine, program_digest, require_program
from .configurations import parse_configuration, read_configuration, with_configuration
from .control_plane.binary import Binary, profile_names_in
from .control_plane.round import place
from .function_host import FunctionHost, HostedCode
from .origins import combined, resolve_path
from .process_group import ProcessGroup, ProgramFailure
from .services import borrowed

if TYPE_CHECKING:
    from ..models.inputs.placements import Placements
    from ..models.inputs.study_file import OwnScheduler
    from ..models.plan import Plan
    from .user_code import UserCode

SchedulerFunction = Callable[[Snapshot], Any]
"""Returns a mapping from pod to node, or to None for a victim, or a `Solution`."""
PYTHON_PREFIX: Final = "python:"  # the prefix of a scheduler that is a Python function
BINARY_PREFIX: Final = "binary:"  # the prefix of a command that is built on kube-scheduler
PROGRAM_PREFIX: Final = "program:"  # the prefix of any other command that reads KUBECONFIG
BINARY_REPEATS: Final = 5
QUIET_PERIOD: Final = 5.0
_UPSTREAM_BINARY: Final = "kube-scheduler"
_GREEDY_ONLY: Final = ("score plugin", "placement plugin")


@dataclass(frozen=True)
class ExternalScheduler:
    """A user's scheduler: a command, or a Python function that is pickled or named `MODULE:FUNCTION`.

    If it has `extensions` instead, it is greedy with those. It runs in `folder` if that exists on the worker.
    A command that `is_binary` is built on kube-scheduler, and gets a control plane. `repeats` is the number
    of runs on each round, if the user has set it. `with_code` sets its `sources`, and the hash of a `program`
    on PATH.
    """

    name: str
    timeout: float
    folder: str
    command: tuple[str, ...] = ()
    function: bytes | str = ""
    extensions: tuple[bytes | str, ...] = ()
    quiet_period: float | None = None  # set if the binary is any other program that reads KUBECONFIG
    scheduler_name: str = ""  # the `schedulerName` that a binary sees in all pending pods
    renamed: tuple[tuple[str, str], ...] = ()  # otherwise, the names that are replaced for it
    is_binary: bool = False
    repeats: int | None = None
    sources: Sources = ()
    program: bytes = b""

    @classmethod
    def of(
        cls,
        scheduler: str | Path | Sequence[str] | SchedulerFunction,
        timeout: float,
        name: str = "given",
        folder: str = ".",
    ) -> ExternalScheduler:
        """Read a command line or its arguments, with or without a prefix, a callable or a configuration."""
        if not isinstance(timeout, int | float) or not timeout > 0:
            raise KubestowError(f"scheduler timeout: must be a positive number of seconds, not {timeout!r}")
        folder = os.path.abspath(folder)
        if callable(scheduler):
            return cls(name, timeout, folder, function=pack(scheduler))
        if isinstance(scheduler, str) and scheduler.startswith(PYTHON_PREFIX):
            return cls(name, timeout, folder, function=scheduler.removeprefix(PYTHON_PREFIX))
        if hasattr(scheduler, "keys"):
            raise KubestowError("scheduler: is a mapping; write a configuration to a file, and pass its name")
        scheduler = str(scheduler) if isinstance(scheduler, Path) else scheduler
        if isinstance(scheduler, str) and names_configuration(scheduler, folder):
            return ConfiguredScheduler.of_file(scheduler, timeout, name, folder)
        try:
            command = tuple(shlex.split(scheduler) if isinstance(scheduler, str) else map(str, scheduler))
        except (TypeError, ValueError) as error:
            raise KubestowError(f"scheduler: {scheduler!r} is not a command: {error}") from None
        prefix = next(
            (p for p in (BINARY_PREFIX, PROGRAM_PREFIX) if command and command[0].startswith(p)), ""
        )
        if prefix:
            command = (*filter(None, [command[0].removeprefix(prefix)]), *command[1:])
        if any("\0" in argument for argument in command):
            raise KubestowError(f"scheduler: {scheduler!r} is not a command: it has a null character")
        if not command:
            raise KubestowError("scheduler: the command is empty; name a program")
        # As a plain command, kube-scheduler would connect to the cluster that its configuration names.
        is_binary = bool(prefix) or os.path.basename(command[0]) == _UPSTREAM_BINARY
        quiet_period = QUIET_PERIOD if prefix == PROGRAM_PREFIX else None
        return cls(name, timeout, folder, command, is_binary=is_binary, quiet_period=quiet_period)

    def with_settings(self, quiet_period: float | None, scheduler_name: str | None) -> ExternalScheduler:
        """Return it with the settings that are given; raise KubestowError if one does not apply to it."""
        if quiet_period and self.quiet_period is None:
            raise KubestowError(f"scheduler {self.name}: only a program:COMMAND has a quiet period")
        if scheduler_name and not self.is_binary:
            raise KubestowError(f"scheduler {self.name}: only a binary or program has a scheduler name")
        if scheduler_name and not re.fullmatch(r"[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?", scheduler_name):
            raise KubestowError(f"scheduler {self.name}: the scheduler name must be a DNS subdomain")
        return replace(
            self,
            quiet_period=quiet_period or self.quiet_period,
            scheduler_name=scheduler_name or self.scheduler_name,
        )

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
        elif entry.configuration:
            scheduler = ConfiguredScheduler.of_file(entry.configuration, timeout, entry.name, folder)
        else:
            function = code.supplied.get(entry.python) or PYTHON_PREFIX + entry.python
            command = entry.command or entry.binary or entry.program
            scheduler = cls.of(command or function, timeout, entry.name, folder)
        if entry.binary or entry.program:
            quiet_period = QUIET_PERIOD if entry.program else scheduler.quiet_period
            scheduler = replace(scheduler, is_binary=True, quiet_period=quiet_period)
        scheduler = scheduler.with_settings(entry.quiet_period, entry.scheduler_name)
        return replace(scheduler, repeats=entry.repeats)

    def require_programs(self) -> None:
        """Raise KubestowError if a binary, its configuration or a server is missing on this machine."""
        if self.is_binary:
            Binary.of(self.command, self.folder, self.quiet_period)

    def profile_names(self) -> list[str]:
        """Return the scheduler names of its own profiles, if it has a configuration."""
        return profile_names_in(self.command, self.folder) if self.is_binary else []

    def applied_to(self, snapshot: Snapshot) -> Snapshot:
        """Return a round with the configuration that greedy follows as this scheduler."""
        return snapshot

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

    def with_code(self) -> ExternalScheduler:
        """Read the scheduler's files. Its hash and its runs then depend on those bytes alone."""
        if self.command:
            sources = command_files(self.command, self.folder)
            program = program_digest(self.command, self.folder, sources, is_binary=self.is_binary)
            return replace(self, sources=sources, program=program)
        references = [each for each in (self.function, *self.extensions) if each]
        modules = [each.partition(":")[0] for each in references if isinstance(each, str)]
        objects = [unpack(each) for each in references if isinstance(each, bytes)]
        return replace(self, sources=(*module_files(modules, self.folder), *object_files(objects)))

    def digest(self) -> str:
        """Hash the files that `with_code` has read."""
        return combined([*filter(None, [self.program]), *(file.digest for file in self.sources)])

    def on_this_machine(self) -> ExternalScheduler:
        """Return a scheduler that runs the code that `with_code` has read, or raise KubestowError."""
        try:
            if not self.command:
                return replace(self, sources=on_this_machine(self.sources))
            if self.program:
                require_program(self.command[0], self.folder, self.program, is_binary=self.is_binary)
            command, folder = command_on_this_machine(self.command, self.folder, self.sources)
            return replace(self, command=command, folder=folder)
        except KubestowError as error:
            raise KubestowError(f"scheduler {self.name}: {error}") from None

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
                binary = Binary.of(self.command, self.folder, self.quiet_period)
                names = {pod.spec.scheduler_name for pod in snapshot.pods} if self.scheduler_name else ()
                renamed = dict(self.renamed) | dict.fromkeys(names, self.scheduler_name)
                return place(binary, snapshot, source, self.timeout, self._working_folder, renamed)
        output, seconds = self._output_of(snapshot_json(snapshot))
        return parse_placements(snapshot, source, [(source, output)]), seconds

    def call[T](self, job: Callable[[SchedulerFunction | None], T], *, is_timed: bool = True) -> T:
        """Run a job in another process, with the Python function, or with None if the scheduler is greedy.

        The process has the active extensions, but those that only steer greedy are left to a function.
        """
        inherited = tuple(each for each in ACTIVE if not self.function or each.kind not in _GREEDY_ONLY)
        code = HostedCode(
            self.function, self.extensions, inherited, self._working_folder, (*SOURCES,), self.sources
        )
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
            failure = ProgramFailure(f"scheduler {self.name}: {error}")
            failure.log = error.log
            raise failure from None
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


@dataclass(frozen=True, kw_only=True)
class ConfiguredScheduler(ExternalScheduler):
    """Greedy with the KubeSchedulerConfiguration in a `file`, which is relative to `folder`."""

    file: str
    content: bytes

    @classmethod
    def of_file(cls, file: str, timeout: float, name: str, folder: str) -> ConfiguredScheduler:
        """Read a configuration; raise KubestowError if greedy cannot follow it."""
        path = file if folder == os.getcwd() else os.path.normpath(os.path.join(folder, file))
        content = read_configuration(path)
        return cls(name, timeout, folder, file=file, content=content, program=sha256(content).digest())

    def profile_names(self) -> list[str]:
        """Return the scheduler names of its profiles."""
        return [profile.scheduler_name for profile in parse_configuration(self.content).profiles]

    def applied_to(self, snapshot: Snapshot) -> Snapshot:
        """Return a round with this configuration in place of its own."""
        return with_configuration(snapshot, parse_configuration(self.content))

    def timed_place(self, snapshot: Snapshot) -> tuple[Placements | Plan, float]:
        """Return greedy's plan and its wall time in seconds."""
        return super().timed_place(self.applied_to(snapshot))

    def in_checkout(self, folder: str) -> ExternalScheduler:
        """Return the file of the same name in another folder."""
        return self.of_file(self.file, self.timeout, self.name, os.path.abspath(folder))


def _decide(
    source: str, snapshot: Snapshot, schedule: SchedulerFunction | None
) -> tuple[Placements | Plan, float]:
    """Call a Python scheduler in its own process, and return its decisions and seconds."""
    start = time.monotonic()
    result = (schedule or solve_greedy)(snapshot)
    seconds = time.monotonic() - start
    try:
        return returned_placements(snapshot, source, result), seconds
    except InputError as error:
        sys.exit(str(InputError("", error.object, error.field, error.message)))
