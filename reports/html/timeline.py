"""Compute time series from a simulation's event log, for charts."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

import orjson

from ...models.errors import InputError
from ...models.plan_model import check_version

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from .reading import Simulated

PENDING: Final = "pods pending"
BOUND: Final = "pods bound so far"
NODES: Final = "nodes"
EVICTED: Final = "evictions so far"
WASTED: Final = "failed attempts so far"
SERIES: Final = (PENDING, BOUND, NODES, EVICTED, WASTED)

#: The amounts that each kind of event adds to the series. `_changes` handles events whose effect varies.
_CHANGES: Final[Mapping[str, tuple[tuple[str, int], ...]]] = {
    "PodCreated": ((PENDING, 1),),
    "PodBound": ((PENDING, -1), (BOUND, 1)),
    "NodeAdded": ((NODES, 1),),
    "NodeDeleted": ((NODES, -1),),
    "PodEvicted": ((EVICTED, 1),),
}


@dataclass(frozen=True)
class Timeline:
    """One scheduler's run.

    Attributes
    ----------
    seconds : list of float
        The distinct times of changes, and the end of the run.
    series : mapping
        For each name in `SERIES`, the value that holds from each entry of `seconds` until the next.
    events : Counter
        How often each kind of event happened.
    """

    seconds: list[float]
    series: Mapping[str, list[int]]
    events: Mapping[str, int]

    def document(self) -> dict[str, Any]:
        """Return the timeline as a JSON value."""
        return {"seconds": self.seconds, "series": dict(self.series)}


def event_rows(lines: Mapping[str, Timeline]) -> list[tuple[str, list[int]]]:
    """Return how often each kind of event happened in each run."""
    kinds = sorted({kind for line in lines.values() for kind in line.events})
    return [(kind, [line.events.get(kind, 0) for line in lines.values()]) for kind in kinds]


def timelines(simulated: Simulated, name: str, content: bytes) -> dict[str, Timeline]:
    """Return the timeline of each run from the log that `simulate --log` wrote.

    Parameters
    ----------
    simulated : Simulated
        The document of the same runs.
    name : str
        The log's source, for error messages.
    content : bytes
        JSON lines.

    Raises
    ------
    InputError
        If the log is invalid, or its pod counts differ from the document's.
    """
    entries: dict[str, list[Mapping[str, Any]]] = {run: [] for run in simulated.runs}
    default_run = next(iter(simulated.runs)) if len(simulated.runs) == 1 else None
    for number, entry in _entries(name, content):
        scheduler = entry.get("scheduler", default_run)
        if scheduler not in entries:
            raise InputError(name, f"line {number}", "scheduler", "matches no run in the document")
        entries[scheduler].append(entry)
    by_run = {run: _timeline(entries[run], simulated.runs[run].seconds) for run in entries}
    for run, timeline in by_run.items():
        _check_pod_counts(name, run, timeline, simulated)
    return by_run


def _entries(name: str, content: bytes) -> Iterator[tuple[int, Mapping[str, Any]]]:
    for number, line in enumerate(content.splitlines(), start=1):
        try:
            entry = orjson.loads(line)
            valid = isinstance(entry["t"], float | int) and isinstance(entry["event"], str)
        except orjson.JSONDecodeError, KeyError, TypeError:
            valid = False
        if not valid:
            raise InputError(
                name, f"line {number}", "", "not an event from kubestow simulate --log"
            ) from None
        check_version(name, entry)
        yield number, entry


def _timeline(entries: Iterable[Mapping[str, Any]], end: float) -> Timeline:
    current = dict.fromkeys(SERIES, 0)
    seconds: list[float] = []
    series: dict[str, list[int]] = {name: [] for name in SERIES}
    events: Counter[str] = Counter()
    unbound: set[str] = set()
    for entry in entries:
        events[entry["event"]] += 1
        changes = _changes(entry, unbound)
        if not changes:
            continue
        for name, delta in changes:
            current[name] += delta
        # Events at the same time share one point, which has the values after the last of them.
        if not seconds or seconds[-1] != entry["t"]:
            seconds.append(entry["t"])
            for values in series.values():
                values.append(0)
        for name, values in series.items():
            values[-1] = current[name]
    seconds.append(end)
    for name, values in series.items():
        values.append(current[name])
    return Timeline(seconds, series, events)


def _changes(entry: Mapping[str, Any], unbound: set[str]) -> tuple[tuple[str, int], ...]:
    """Return an event's effects, and update `unbound`, the set of pending pods."""
    event, pod = entry["event"], entry.get("pod", "")
    if event == "PodCreated":
        unbound.add(pod)
    elif event == "PodBound":
        unbound.discard(pod)
    elif event == "PodGone" and pod in unbound:
        unbound.discard(pod)
        return ((PENDING, -1),)
    elif event == "Attempt" and entry.get("result") != "scheduled":
        return ((WASTED, 1),)
    return _CHANGES.get(event, ())


def _check_pod_counts(name: str, run: str, timeline: Timeline, simulated: Simulated) -> None:
    expected_pods = simulated.runs[run].pods
    for label, counted, expected in (
        ("created", timeline.events.get("PodCreated", 0), expected_pods.created),
        ("pending at the end", timeline.series[PENDING][-1], expected_pods.waiting),
    ):
        if counted != expected:
            counts = f"{counted} pods {label}, but {expected} in the document ({run})"
            raise InputError(name, "", "", f"is the log of a different run: {counts}")
