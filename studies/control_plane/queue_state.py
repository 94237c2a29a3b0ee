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
_VERSION: Final = re.compile(rb'^kubernetes_build_info\{.*git_version="(v1\.[3-9]\d\.\d+)', re.MULTILINE)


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


def built_version(client: Client) -> str:
    """Return the Kubernetes version that a scheduler reports; empty if it has none, or does not answer."""
    try:
        match = _VERSION.search(client.send("GET", "/metrics")[1])
    except ProgramFailure:
        return ""
    return match[1].decode() if match else ""
