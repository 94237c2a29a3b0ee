"""Run any program that reads KUBECONFIG as a scheduler.

All objects exist before it starts. It is quiet when, after its first request for pods, no pod was bound,
deleted or first tried, and no Workload was admitted or evicted, for its quiet period.
"""

from __future__ import annotations

import time
from typing import IO, TYPE_CHECKING, Final

from . import stand_ins
from .binary import environment_for
from .early_exits import EarlyExits
from .manifests import Skipped
from .queued_jobs import QueuedJobs
from .run import Run, was_tried

if TYPE_CHECKING:
    from contextlib import ExitStack

    from ...models.inputs.placements import Placements
    from ..process_group import Child

_POLL_SECONDS: Final = 0.05
_GRACE_SECONDS: Final = 0.5
"""Victims end after this time without a decision."""


class _Launcher:
    """A `Child` that may succeed and leave its work to the processes that it has started."""

    stdin: IO[bytes] | None = None

    def __init__(self, process: Child) -> None:
        self._process = process

    def poll(self) -> int | None:
        return self._process.poll() or None

    def wait(self) -> int:
        return self._process.wait()

    def kill(self) -> None:
        self._process.kill()


class ProgramRun(Run):
    """See the module."""

    _scheduler: Child
    _exits: EarlyExits
    _jobs: QueuedJobs | None = None
    _admissions: object = None

    def start(self, stack: ExitStack, folder: str | None) -> None:
        """See `Run`."""
        if self._objects.needs_admission:
            self._jobs = QueuedJobs(self._store, self._snapshot, self._objects)
            self._objects.definitions += list(self._jobs.missing_definitions())
        self._load_cluster()
        self._store.create([*self._objects.pending, *self._objects.claims])
        if self._jobs:
            self._jobs.create_workloads()
        environment = environment_for(self._store.program_kubeconfig, self._group.folder)
        process = self._group.start(self._binary.command, cwd=folder, environment=environment)
        self._scheduler = _Launcher(process)
        self._exits = EarlyExits(self._group.id, process.pid)

    def schedule(self, timeout: float) -> float:
        """See `Run`. The start-up has the same time again, and the last quiet period is not counted."""
        wait_for = self._group.wait_for
        activity = "without reading pods from the server in KUBECONFIG"
        wait_for(self._has_started, self._scheduler, timeout, activity, interval=_POLL_SECONDS)
        start = time.monotonic()
        wait_for(self._is_quiet, self._scheduler, timeout + self._quiet_period, interval=_POLL_SECONDS)
        return self._decided_at - start

    def placements(self, source: str) -> Placements:
        """See `Run`; raise Skipped if jobs are queued, but the program is only a scheduler of pods."""
        of_pods = super().placements(source)
        if self._jobs is None:
            return of_pods
        placements = self._jobs.placements(of_pods, self._pods)
        if not self._store.has_served_queues and self._snapshot.managed_jobs.keys().isdisjoint(
            placements.nodes
        ):
            problem = (
                "a pod waits in a job queue, but the program read none of Kueue's objects before it was quiet"
            )
            raise Skipped("; ".join([problem, *self._crash_evidence()]))
        return placements

    @property
    def _quiet_period(self) -> float:
        return self._binary.quiet_period or 0.0

    def _has_started(self) -> bool:
        self._exits.poll()
        return self._store.has_served_pods

    def _crash_evidence(self) -> list[str]:
        """Add the processes that have ended, if a pod was neither bound nor rejected."""
        evidence = super()._crash_evidence()
        if not evidence and all("nodeName" in pod["spec"] or was_tried(pod) for pod in self._pods):
            return []
        if not evidence and (line := self._group.last_line()):
            evidence = [f"its log ends with: {line}"]
        return [*(f"`{name}` has ended" for name in self._exits.names()), *evidence]

    def _is_quiet(self) -> bool:
        now = time.monotonic()
        self._exits.poll()
        self._bind_volumes()
        self._read_pods()
        if self._jobs and (admissions := self._jobs.read()) != self._admissions:
            self._admissions = admissions
            self._changed_at = self._decided_at = time.monotonic()
        if victims := stand_ins.leaving_pods(self._snapshot, self._pods):
            if now - self._changed_at >= _GRACE_SECONDS:
                stand_ins.end_victims(self._store, self._snapshot, victims)
            return False
        return now - self._changed_at >= self._quiet_period and self._scheduler.poll() is None
