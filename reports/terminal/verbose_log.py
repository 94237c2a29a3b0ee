"""Write the log lines of `--verbose`: the input's size, the search's progress, and a summary of the solve."""

import time
from collections import Counter
from collections.abc import Callable
from dataclasses import fields
from typing import Final

from ...models.kubernetes.meta import KubeObject
from ...models.plan import Plan
from ...models.snapshot import Snapshot
from ...solver.options import Progress
from .progress import Listener, Step, current_remarks, describe
from .text import count

_LOG_INTERVAL: Final = 1.0
"""Seconds between two lines about the same tier."""


def describe_input(snapshot: Snapshot) -> str:
    """Return how many objects of each kind an input has, and how many pods are still to be placed."""
    parts = (getattr(snapshot, item.name) for item in fields(snapshot))
    objects = [item for part in parts if isinstance(part, tuple) for item in part]
    kinds = Counter(item.kind for item in objects if isinstance(item, KubeObject))
    counts = ", ".join(f"{number} {kind}" for kind, number in kinds.items()) or "nothing"
    pending = len(snapshot.pending_pods)
    return f"{snapshot.name}: read {counts}; {count(pending, 'pod')} without a node"


def describe_solve(plan: Plan) -> str:
    """Describe the model size, the proof status and the replay, and then each search method's work."""
    stats = plan.stats
    model = f"{count(stats.variables, 'variable')}, {count(stats.constraints, 'constraint')}"
    replayed = f"{count(len(plan.steps), 'step')} replayed" if stats.verified else "not replayed"
    proven = f"{sum(tier.proven for tier in plan.tiers)} of {count(len(plan.tiers), 'tier')} proven"
    size = f"model of {model}; " if stats.variables or not stats.methods else ""
    summary = f"{plan.instance}: {plan.scheduler}: {size}{proven}; {replayed}"
    methods = (
        f"  {m.name}: {m.seconds:.1f} s in {count(m.turns, 'turn')}, "
        f"{count(m.plans, 'better plan')}, {count(m.bounds, 'better bound')}"
        for m in stats.methods
    )
    return "\n".join((summary, *methods))


class VerboseLogger(Listener):
    """Logs each phase and remark once, and changes of each tier's incumbent and bound.

    Parameters
    ----------
    write : callable
        Takes one line.
    """

    def __init__(self, write: Callable[[str], None]) -> None:
        self._write = write
        self._start = time.monotonic()
        self._last_logged: tuple[str, int | None, int | None] | None = None
        self._next_line_time = self._start
        # An update that came too soon to be logged. It is written if it turns out to be its tier's last.
        self._deferred_line = ""
        self._phase = ""
        self._logged_remarks: set[str] = set()

    def __call__(self, progress: Progress) -> None:
        """Record the progress of the search."""
        self._log_new_remarks()
        now = time.monotonic()
        state = (progress.tier, progress.incumbent, progress.bound)
        same_tier = self._last_logged is not None and self._last_logged[0] == progress.tier
        if state == self._last_logged:
            return
        if same_tier and now < self._next_line_time:
            self._deferred_line = describe(progress, now - self._start)
            return
        if not same_tier:
            self.flush()
        self._last_logged = state
        self._next_line_time = now + _LOG_INTERVAL
        self._deferred_line = ""
        self._write(describe(progress, now - self._start))

    def _log_new_remarks(self) -> None:
        for remark in current_remarks():
            if remark not in self._logged_remarks:
                self._logged_remarks.add(remark)
                self._write(f"{time.monotonic() - self._start:.0f} s  {remark}")

    def flush(self) -> None:
        """Write the update that was held back, if any; call this when the search has ended."""
        if self._deferred_line:
            self._write(self._deferred_line)
            self._deferred_line = ""

    def watch(self, phase: str, done: int = 0, total: int = 0) -> None:
        """Record that a step has begun."""
        self._log_new_remarks()
        if phase != self._phase:
            self.flush()
            self._phase = phase
            self._write(describe(Step(phase), time.monotonic() - self._start))
