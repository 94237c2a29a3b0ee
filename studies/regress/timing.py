"""Compare the run time of two kubestow installations, or of two schedulers, in alternating runs.

Each run is a fresh process, so versions share no warm state. kubestow is measured in CPU time, which includes
child processes and depends less on machine load. A user's scheduler is measured in wall time, because it may
wait for a server that does its work.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from functools import partial
from statistics import median
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.errors import KubestowError
from ...models.results.regress import TimedInstance, Timing

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ...models.snapshot import Snapshot
    from ..external import ExternalScheduler

_VERSION_TIMEOUT: Final = 60.0
"""The timeout of the version query, in seconds."""

_WALL_TOLERANCE: Final = 0.05
"""Differences in wall time up to this many seconds are noise."""

# Keep the current folder off the path: it may hold another kubestow.
_RUN_MODULE: Final = ("-P", "-m", "kubestow")


@dataclass(frozen=True)
class Installed:
    """An installed kubestow: its command, version and, unless inherited, environment variables."""

    command: tuple[str, ...]
    version: str
    environment: Mapping[str, str] | None = field(default=None, compare=False)


def this_kubestow(version: str) -> Installed:
    """Return the kubestow that runs now."""
    return Installed((sys.executable, *_RUN_MODULE), version)


def other_kubestow(path: str) -> Installed:
    """Return the kubestow of an interpreter that has it installed, or of its own executable.

    Raises
    ------
    KubestowError
        If the path is neither.
    """
    # PYTHONPATH would put this kubestow ahead of the other installation's.
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    for command in ((path, *_RUN_MODULE), (path,)):
        try:
            answer = subprocess.run(
                [*command, "--version"],
                capture_output=True,
                text=True,
                env=environment,
                timeout=_VERSION_TIMEOUT,
                check=False,
            )
        except OSError, subprocess.TimeoutExpired:
            break
        name, comma, version = answer.stdout.strip().partition(", version ")
        if answer.returncode == 0 and name == "kubestow" and comma:
            return Installed(command, version, environment)
    raise KubestowError(
        f"--against: {path} is neither a kubestow executable nor a Python with kubestow installed"
    )


def time_installations(
    current: Installed,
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
    current_side, other_side = (
        _Contender(install.version, f"kubestow {install.version}", partial(_call_seconds, install, calls))
        for install in (current, other)
    )
    return _alternate(
        current_side, other_side, names=calls, repeats=repeats, max_ratio=max_ratio, watch=watch
    )


def time_schedulers(
    current: ExternalScheduler,
    other: ExternalScheduler,
    snapshots: Mapping[str, Snapshot],
    *,
    repeats: int,
    max_ratio: float | None,
    watch: Callable[[TimedInstance], None],
) -> Timing:
    """Time two schedulers alternately on the same rounds; the arguments are as for `time_installations`."""
    timing = _alternate(
        _Contender("now", "the scheduler", lambda name: current.timed_place(snapshots[name])[1]),
        _Contender("before", "the earlier scheduler", lambda name: other.timed_place(snapshots[name])[1]),
        names=snapshots,
        repeats=repeats,
        max_ratio=max_ratio,
        watch=watch,
        tolerance=_WALL_TOLERANCE,
    )
    return timing.model_copy(update={"subject": "scheduler"})


class _Contender(NamedTuple):
    """One side of a comparison: its column, its name in messages, and a function that times a round."""

    column: str
    description: str
    measure: Callable[[str], float]


def _alternate(
    current: _Contender,
    other: _Contender,
    *,
    names: Iterable[str],
    repeats: int,
    max_ratio: float | None,
    watch: Callable[[TimedInstance], None],
    tolerance: float = 0.0,
) -> Timing:
    """Time both versions on each round, and list the rounds and the total that exceed `max_ratio`.

    A round that takes at most `tolerance` seconds longer never counts as slower.
    """
    rows = []
    for name in names:
        row = _time_round(name, current, other, repeats)
        watch(row)
        rows.append(row)
    timed_rows = [row for row in rows if row.error is None]
    if timed_rows:
        seconds = sum(row.seconds or 0.0 for row in timed_rows)
        other_seconds = sum(row.other_seconds or 0.0 for row in timed_rows)
        rows.append(_row(None, seconds, other_seconds))
    slower = tuple(row.instance or "all together" for row in rows if _is_slower(row, max_ratio, tolerance))
    return Timing(
        version=current.column,
        other_version=other.column,
        repeats=repeats,
        max_ratio=max_ratio,
        instances=tuple(rows),
        slower=slower,
    )


def _is_slower(row: TimedInstance, max_ratio: float | None, tolerance: float) -> bool:
    if max_ratio is None or row.seconds is None or row.other_seconds is None:
        return False
    if tolerance and row.seconds <= row.other_seconds + tolerance:
        return False
    return row.seconds > max_ratio * row.other_seconds


def _time_round(name: str, current: _Contender, other: _Contender, repeats: int) -> TimedInstance:
    seconds: dict[_Contender, list[float]] = {current: [], other: []}
    for repeat in range(repeats):
        for version in (current, other) if repeat % 2 == 0 else (other, current):
            try:
                seconds[version].append(version.measure(name))
            except KubestowError as error:
                message = f"{version.description} failed: {error}"
                return TimedInstance(
                    instance=name, seconds=None, other_seconds=None, ratio=None, error=message
                )
    return _row(name, median(seconds[current]), median(seconds[other]))


def _call_seconds(install: Installed, calls: Mapping[str, Sequence[str]], name: str) -> float:
    return _cpu_seconds([*install.command, *calls[name]], install.environment)


def _row(name: str | None, seconds: float, other_seconds: float) -> TimedInstance:
    return TimedInstance(
        instance=name,
        seconds=round(seconds, 3),
        other_seconds=round(other_seconds, 3),
        ratio=round(seconds / other_seconds, 3) if other_seconds else None,
    )


def _cpu_seconds(command: Sequence[str], environment: Mapping[str, str] | None) -> float:
    """Run a command, discard its output, and return its CPU time.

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
