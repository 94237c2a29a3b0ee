"""Convert a SimKube trace to the events of a scenario.

A pod that finished in the trace runs for the same duration once it has started; other pods keep running. The
trace's lifetimes of pods owned by a workload are not used.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ...models.errors import InputError
from ...models.inputs.scenario import SECOND, Delete, Put, TimedEvent
from ...models.kubernetes.annotations import RUNS_FOR
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod
from ...models.lifecycle.owners import with_metadata
from ...models.validation import title
from ..parsing.one_object import one_object
from ..size_limits import MAX_PODS, desired_pods
from ..traces.sktrace import TraceReader, opened

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping
    from pathlib import Path

    from ..traces.sktrace import TraceObject


@dataclass(frozen=True, slots=True)
class Trace:
    """The contents of a trace.

    Attributes
    ----------
    events : tuple of TimedEvent
        In the order of their times, from 0.
    end : int
        The time of the last event, even if it does not affect scheduling (nanoseconds).
    notes : tuple of str
        The kinds that were skipped.
    unmodelled : tuple of str
        The causes of conditions, for those that could affect scheduling.
    """

    events: tuple[TimedEvent, ...]
    end: int
    notes: tuple[str, ...]
    unmodelled: tuple[str, ...]


def load_sktrace(path: Path) -> Trace:
    """Read a trace; an event's objects become models before the next event is read.

    Raises
    ------
    InputError
        If it is not a version 2 trace, or has an object that an API server would reject.
    KubestowError
        Without the extra `traces`.
    """
    events: list[TimedEvent] = []
    with opened(path) as file:
        reader = TraceReader(str(path), file)
        for moment in reader.moments():
            if put := tuple(_objects(moment.applied, str(path))):
                events.append(TimedEvent(moment.offset, Put(put)))
            for item in _objects(moment.deleted, str(path)):
                events.append(TimedEvent(moment.offset, Delete(item.kind, item.key)))
    times = dict(_run_times(reader))
    return Trace(
        tuple(_with_run_times(event, times) for event in events),
        reader.end,
        reader.notes(),
        reader.unmodelled(),
    )


def _objects(items: Iterable[TraceObject], file: str) -> Iterator[KubeObject]:
    for model, raw in items:
        item = one_object(model, raw, file)
        assert isinstance(item, KubeObject)
        if desired_pods(item) > MAX_PODS:
            message = f"would have {desired_pods(item)} pods; the limit is {MAX_PODS}"
            raise InputError(file, title(item), "spec", message)
        yield item


def _run_times(reader: TraceReader) -> Iterator[tuple[str, int]]:
    """Yield the duration of each pod whose last lifetime has ended, in nanoseconds."""
    for key, lifecycles in reader.lifecycles.items():
        for lifecycle in lifecycles:
            match lifecycle:
                case [*_, {"Finished": [int(begin), int(end)]}]:
                    yield key, max(0, end - begin) * SECOND


def _with_run_times(event: TimedEvent, times: Mapping[str, int]) -> TimedEvent:
    """Return an event whose pods are annotated with their durations."""
    if not isinstance(event.action, Put):
        return event
    return replace(event, action=Put(tuple(_with_run_time(item, times) for item in event.action.objects)))


def _with_run_time(item: KubeObject, times: Mapping[str, int]) -> KubeObject:
    if not isinstance(item, Pod) or item.key not in times:
        return item
    annotations = {**item.metadata.annotations, RUNS_FOR: str(times[item.key])}
    return with_metadata(item, annotations=annotations)
