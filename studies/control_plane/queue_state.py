"""Read the state of a scheduler's queue from its metrics (kubernetes pkg/scheduler/metrics)."""

from __future__ import annotations

import re
from collections import Counter
from typing import TYPE_CHECKING, Final, NamedTuple

from ..process_group import ProgramFailure

if TYPE_CHECKING:
    from prometheus_client.samples import Sample

    from .client import Client

# A scheduler is polled often, and has thousands of samples, so only those of these metrics are parsed.
_PENDING: Final = "scheduler_pending_pods"
_EVENTS: Final = "scheduler_event_handling_duration_seconds_count"
_ATTEMPTS: Final = "scheduler_schedule_attempts_total"
_BUILD: Final = "kubernetes_build_info"
_VERSION: Final = re.compile(r"v1\.[3-9]\d\.\d+")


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


def _samples(client: Client, *names: str) -> list[Sample] | None:
    """Return the samples of some metrics, or None if the scheduler does not answer."""
    from prometheus_client.parser import text_string_to_metric_families

    try:
        status, content = client.send("GET", "/metrics")
    except ProgramFailure:
        return None
    lines = [line for line in content.decode(errors="replace").splitlines() if line.startswith(names)]
    families = text_string_to_metric_families("\n".join(lines))
    return [sample for family in families for sample in family.samples] if status == 200 else None


def queue_state(client: Client) -> QueueState | None:
    """Return a scheduler's counts, or None if it does not answer."""
    if (samples := _samples(client, _PENDING, _EVENTS, _ATTEMPTS)) is None:
        return None
    counts = Counter[str]()
    for sample in samples:
        label = sample.labels.get("queue") or sample.labels.get("event") or sample.name
        counts[label.lower()] += int(sample.value)
    return QueueState(
        ready=counts["active"] + counts["backoff"],
        parked=counts["unschedulable"] + counts["gated"],
        gated=counts["gated"],
        attempts=counts[_ATTEMPTS],
        added=counts["assignedpodadd"],
        deleted=counts["assignedpoddelete"],
    )


def built_version(client: Client) -> str:
    """Return the Kubernetes version that a scheduler reports; empty if it has none, or does not answer."""
    samples = _samples(client, _BUILD)
    match = _VERSION.match(samples[0].labels.get("git_version", "")) if samples else None
    return match[0] if match else ""
