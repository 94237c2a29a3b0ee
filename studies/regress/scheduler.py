"""Convert between a suite's `scheduler` entry and a scheduler that can be run."""

from __future__ import annotations

import os
import shlex
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import InputError, KubestowError
from ..control_plane.binary import DEFAULT_PROFILE, profile_names_in
from ..control_plane.round_objects import queued_pods
from ..external import ConfiguredScheduler, ExternalScheduler
from ..user_code import UserCode

if TYPE_CHECKING:
    from ...models.inputs.study_file import OwnScheduler
    from ...models.inputs.suite import KnownInstance, Suite
    from ...models.snapshot import Snapshot


_DEFAULT_TIMEOUT: Final = 60.0


def scheduler_in(suite: Suite, timeout: float | None = None) -> ExternalScheduler | None:
    """Return the scheduler that a suite names, optionally with another timeout."""
    if suite.scheduler is None:
        if timeout is not None and not suite.schedulers:
            raise KubestowError("--scheduler-timeout requires --scheduler")
        return None
    return _runnable(suite, suite.scheduler, "scheduler", timeout)


def named_schedulers(suite: Suite, timeout: float | None = None) -> list[ExternalScheduler]:
    """Return the schedulers in a suite's list."""
    return [_runnable(suite, each, f"schedulers[{k}]", timeout) for k, each in enumerate(suite.schedulers)]


def _runnable(suite: Suite, entry: OwnScheduler, field: str, timeout: float | None) -> ExternalScheduler:
    folder = os.path.normpath(Path(suite.file).parent.resolve() / entry.folder)
    if not os.path.isdir(folder):
        message = f"{folder} is not a folder; set it relative to the suite file"
        raise InputError(suite.file, "", f"{field}.folder", message)
    try:
        entry = entry.model_copy(update={"folder": folder})
        return ExternalScheduler.of_entry(
            entry, UserCode(suite.file), timeout or entry.timeout or _DEFAULT_TIMEOUT
        )
    except KubestowError as error:
        raise InputError(suite.file, "", "", str(error)) from None


def entry_of(scheduler: ExternalScheduler, suite_file: str) -> dict[str, Any] | None:
    """Return a scheduler as a suite's entry; None for a callable, which has no name to store."""
    if isinstance(scheduler.function, bytes):
        return None
    kind = "program" if scheduler.quiet_period else "binary" if scheduler.is_binary else "command"
    settings = {"quietPeriod": scheduler.quiet_period, "schedulerName": scheduler.scheduler_name}
    program = {kind: shlex.join(scheduler.command)} if scheduler.command else {"python": scheduler.function}
    if isinstance(scheduler, ConfiguredScheduler):
        program = {"configuration": scheduler.file}
    folder = os.path.relpath(Path(scheduler.folder).resolve(), Path(suite_file).parent.resolve())
    entry = {**program, "folder": Path(folder).as_posix(), "timeout": scheduler.timeout}
    return entry | {key: value for key, value in settings.items() if value}


def as_recorded(
    scheduler: ExternalScheduler, snapshot: Snapshot, recorded: KnownInstance | None
) -> ExternalScheduler:
    """Return a scheduler whose pods are renamed as in a round's record.

    If it records no renaming, pods that name no profile of a binary go to the default one, or else the first.
    """
    if not scheduler.is_binary or recorded is None or scheduler.name not in recorded.tiers:
        return scheduler
    plan = recorded.plans.get(scheduler.name)
    renamed = plan.renamed if plan else None
    if renamed is None:
        profiles = [] if scheduler.quiet_period else profile_names_in(scheduler.command, scheduler.folder)
        target = DEFAULT_PROFILE if DEFAULT_PROFILE in profiles or not profiles else profiles[0]
        names = {pod.spec.scheduler_name for pod in queued_pods(snapshot)} if profiles else set()
        renamed = dict.fromkeys(names.difference(profiles), target)
    return replace(scheduler, renamed=tuple(sorted(renamed.items())))


def earlier_scheduler(scheduler: ExternalScheduler | None, argument: str) -> ExternalScheduler:
    """Read `--against-scheduler`: a folder in which to run the same scheduler, or another scheduler."""
    if scheduler is None:
        raise KubestowError("--against-scheduler requires --scheduler, or a suite that names a scheduler")
    if os.path.isdir(argument):
        return scheduler.in_checkout(argument)
    other = ExternalScheduler.of(argument, scheduler.timeout, scheduler.name)
    quiet_period = other.quiet_period and scheduler.quiet_period
    other = other.with_settings(quiet_period, scheduler.scheduler_name if other.is_binary else None)
    return replace(other, repeats=scheduler.repeats)
