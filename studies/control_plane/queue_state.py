"""Read the state of a scheduler's queue from its metrics (kubernetes pkg/scheduler/metrics)."""

from __future__ import annotations

import re
from collections import Counter
from typing import TYPE_CHECKING, Final, NamedTuple

from ..process_group import ProgramFailure

if TYPE_CHECKING:
    from .client import Client

_SAMPLE: Final = re.compile(
    rb"^scheduler_(?:pending_pods|event_handling_duration_seconds_count)"
    rb'\{(?:queue|event)="(\w+)"\} (\S+)$',
    re.MULTILINE,
)
_ATTEMPTS: Final = re.compile(rb"^scheduler_schedule_attempts_total\{.*\} (\S+)$", re.MULTILINE)


class QueueState(NamedTuple):
    """Counts of pods.

    Attributes
    ----------
    ready : int
        In the active or back-off queue.
    parked, gated : int
        Those that wait for an event, and those among them that wait without an attempt.
    added, deleted : int
        The bindings and deletions of bound pods that the scheduler has seen.
    attempts : int
        The finished attempts to schedule a pod.
    """

    ready: int
    parked: int
    gated: int
    added: int
    deleted: int
    attempts: int


def queue_state(client: Client) -> QueueState | None:
    """Return a scheduler's counts, or None if it does not answer."""
    try:
        status, content = client.send("GET", "/metrics")
    except ProgramFailure:
        return None
    if status != 200:
        return None
    counts = Counter({label.decode().lower(): int(float(value)) for label, value in _SAMPLE.findall(content)})
    return QueueState(
        ready=counts["active"] + counts["backoff"],
        parked=counts["unschedulable"] + counts["gated"],
        gated=counts["gated"],
        attempts=sum(int(float(value)) for value in _ATTEMPTS.findall(content)),
        added=counts["assignedpodadd"],
        deleted=counts["assignedpoddelete"],
    )
