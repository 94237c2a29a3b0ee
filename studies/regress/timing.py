"""Compare the CPU time of two kubestow installations in alternating runs.

Each run is a fresh process, so versions share no warm state. CPU time includes child processes, and depends
less on machine load than wall time.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from statistics import median
from typing import TYPE_CHECKING, Final

from ...models.errors import KubestowError
from ...models.results.regress import TimedInstance, Timing

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

_VERSION_TIMEOUT: Final = 60.0
"""The timeout of the version query, in seconds."""

# Keep the current folder off the path: it may hold another kubestow.
_MODULE: Final = ("-P", "-m", "kubestow")


@dataclass(frozen=True)
class Installed:
    """An installed kubestow: its command, version and, unless inherited, environment variables."""

    command: tuple[str, ...]
    version: str
    environment: Mapping[str, str] | None = field(default=None, compare=False)


def this_kubestow(version: str) -> Installed:
    """Return the kubestow that runs now."""
    return Installed((sys.executable, *_MODULE), version)


def other_kubestow(path: str) -> Installed:
    """Return the kubestow of an interpreter that has it installed, or of its own executable.

    Raises
    ------
    KubestowError
        If the path is neither.
    """
    # PYTHONPATH would put this kubestow ahead of the other installation's.
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    for command in ((path, *_MODULE), (path,)):
        try:
            answer = subprocess.run(
                [*command, "--version"],
                capture_output=True,
                text=True,
                env=environment,
                timeout=_VERSION_TIMEOUT,
                check=False,
            )
        except (OSError, subprocess.TimeoutExpired):
            break
        name, comma, version = answer.stdout.strip().partition(", version ")
        if answer.returncode == 0 and name == "kubestow" and comma:
            return Installed(command, version, environment)
    raise KubestowError(
        f"--against: {path} is neither a kubestow executable nor a Python with kubestow installed"
    )


def in_turns(
    ours: Installed,
    other: Installed,
    calls: Mapping[str, Sequence[str]],
    *,
    repeats: int,
    max_ratio: float | None,
    watch: Callable[[TimedInstance], None],
) -> Timing:
    """Time the same commands in both versions, alternately.

    Parameters
    ----------
    calls : mapping
        Name of a round -> the arguments of `kubestow` that solve it.
    repeats : int
        Runs per round and version; medians are compared. The version that starts alternates.
    max_ratio : float or None
        The largest accepted ratio of medians, per round and in total.
    watch : callable
        Called with each round when it is timed.
    """
    rows = []
    for name, arguments in calls.items():
        row = _timed(name, arguments, ours, other, repeats)
        watch(row)
        rows.append(row)
    good = [row for row in rows if row.error is None]
    if good:
        seconds = sum(row.seconds or 0.0 for row in good)
        other_seconds = sum(row.other_seconds or 0.0 for row in good)
        rows.append(_row(None, seconds, other_seconds))
    slower = tuple(
        row.instance or "all together"
        for row in rows
        if max_ratio is not None and row.ratio is not None and row.ratio > max_ratio
    )
    return Timing(
        version=ours.version,
        other_version=other.version,
        repeats=repeats,
        max_ratio=max_ratio,
        instances=tuple(rows),
        slower=slower,
    )


def _timed(
    name: str, arguments: Sequence[str], ours: Installed, other: Installed, repeats: int
) -> TimedInstance:
    seconds: dict[Installed, list[float]] = {ours: [], other: []}
    for turn in range(repeats):
        for install in (ours, other) if turn % 2 == 0 else (other, ours):
            try:
                seconds[install].append(_cpu_seconds([*install.command, *arguments], install.environment))
            except KubestowError as error:
                return TimedInstance(
                    instance=name,
                    seconds=None,
                    other_seconds=None,
                    ratio=None,
                    error=f"kubestow {install.version} failed: {error}",
                )
    return _row(name, median(seconds[ours]), median(seconds[other]))


def _row(name: str | None, seconds: float, other_seconds: float) -> TimedInstance:
    return TimedInstance(
        instance=name,
        seconds=round(seconds, 3),
        other_seconds=round(other_seconds, 3),
        ratio=round(seconds / other_seconds, 3) if other_seconds else None,
    )


def _cpu_seconds(command: Sequence[str], environment: Mapping[str, str] | None) -> float:
    """Run a command and discard its output.

    Raises
    ------
    KubestowError
        If it fails, with the last line that it wrote to stderr.
    """
    with tempfile.TemporaryFile() as log:
        process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=log, env=environment)
        try:
            _, status, usage = os.wait4(process.pid, 0)
        except BaseException:
            process.kill()
            process.wait()
            raise
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode != 0:
            log.seek(0)
            lines = log.read().decode(errors="replace").strip().splitlines()
            raise KubestowError(lines[-1] if lines else f"exit code {process.returncode}")
    return usage.ru_utime + usage.ru_stime
