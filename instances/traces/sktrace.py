"""Stream the events of a SimKube trace (.sktrace, version 2).

A trace is one MessagePack map: `version`, `config`, `events`, `index` and `pod_lifecycles` (crate sk-store of
acrlabs/simkube). An event has a time `ts` (Unix seconds) and the objects that were applied and deleted; the
first event holds the initial objects. `pod_lifecycles` gives the run times of a pod, or of an owner's pods.

The file is read as a stream: one event is in memory at a time. The conversion follows two rules:

- Objects are read as they were posted, without the nodes that pods ran on, since those are to be chosen.
- Kinds that do not affect scheduling are skipped and counted. Skipped kinds that would create pods,
  such as CronJobs, or that restrict them, make the answer conditional.
"""

from __future__ import annotations

from collections import Counter
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, BinaryIO, Final

from ...models.ecosystem.projects import project_of_unmodelled_kind
from ...models.errors import InputError
from ...models.inputs.scenario import SECOND
from ...models.kubernetes.kinds import find_kind
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.workload_kinds import KindTable
from ...models.notes import Unmodelled
from ...models.protected_inputs import record_input
from ..parsing.packed_stream import PackedStream

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

    from ..parsing.packed_stream import Readable

_VERSION: Final = 2

TraceObject = tuple[type[KubeObject], dict[str, Any]]
"""A model class, and the raw object as it was posted."""


@dataclass(frozen=True, slots=True)
class TraceEvent:
    """The changes at one time.

    Attributes
    ----------
    offset : int
        Nanoseconds from the first event.
    applied, deleted : tuple of TraceObject
    """

    offset: int
    applied: tuple[TraceObject, ...]
    deleted: tuple[TraceObject, ...]


class TraceReader:
    """A trace, read once from its beginning to its end.

    Parameters
    ----------
    name : str
        The file's name, for messages.
    file : Readable

    Attributes
    ----------
    start : int
        The time of the first event, in Unix seconds.
    end : int
        The time of the last event read, even if it does not affect scheduling (nanoseconds from the first).
    lifecycles : dict
        The lifecycles of pods without a workload, by key: a list for each incarnation, as the trace has
        them. It is complete once all events are read.
    ignored : Counter
        The kinds that do not affect scheduling, with how often each was applied.

    Raises
    ------
    InputError
        From `moments`, if it is not a version 2 trace.
    KubestowError
        Without the extra `traces`.
    """

    def __init__(self, name: str, file: Readable) -> None:
        self._name = name
        self._stream = PackedStream(name, file)
        self._begun = False
        self.start = 0
        self.end = 0
        self.lifecycles: dict[str, list[Any]] = {}
        self.ignored: Counter[str] = Counter()
        self._unmodelled: set[str] = set()
        self._kinds = KindTable()

    def moments(self) -> Iterator[TraceEvent]:
        """Yield the events in time order, then read the rest of the file."""
        stream, version = self._stream, None
        for _ in range(stream.map_length()):
            field = stream.value()
            if field == "version":
                version = stream.value()
            elif field == "events":
                self._check_version(version)
                for number in range(stream.list_length()):
                    yield self._moment(stream.value(), f"events[{number}]")
            elif field == "pod_lifecycles":
                self._read_lifecycles()
            else:
                stream.value()
        stream.end()
        self._check_version(version)

    def notes(self) -> tuple[str, ...]:
        """Return notes on the kinds that were skipped."""
        kinds = ", ".join(f"{number} {kind}" for kind, number in sorted(self.ignored.items()))
        ignored = (f"the trace has kinds that play no part: {kinds}",) if kinds else ()
        return (*ignored, *self.unmodelled())

    def unmodelled(self) -> tuple[str, ...]:
        """Return the cause of a condition for each skipped kind that could affect scheduling."""
        return tuple(Unmodelled.of("the trace's kind", kind) for kind in sorted(self._unmodelled))

    def _skip(self, kind: str, version: str) -> None:
        if self._kinds.row(kind, version) or project_of_unmodelled_kind(kind, version.rpartition("/")[0]):
            self._unmodelled.add(kind)
        else:
            self.ignored[kind] += 1

    def _check_version(self, version: object) -> None:
        if version != _VERSION:
            message = f"version {version}" if isinstance(version, int) else "a trace without a version"
            raise InputError(self._name, "", "version", f"must be {_VERSION}, not {message}")

    def _moment(self, raw: Any, place: str) -> TraceEvent:
        if not isinstance(raw, dict) or not isinstance(raw.get("ts"), int):
            raise InputError(self._name, "", f"{place}.ts", "must be a time in whole seconds")
        if not self._begun:
            self._begun, self.start = True, raw["ts"]
        offset = (raw["ts"] - self.start) * SECOND
        if offset < self.end:
            raise InputError(self._name, "", f"{place}.ts", "must not be earlier than the previous event")
        self.end = offset
        applied, deleted = (
            tuple(self._items(raw, field, place)) for field in ("applied_objs", "deleted_objs")
        )
        return TraceEvent(offset, applied, deleted)

    def _items(self, event: dict[str, Any], field: str, place: str) -> Iterator[TraceObject]:
        listed = event.get(field, [])
        if not isinstance(listed, list):
            raise InputError(self._name, "", f"{place}.{field}", "must be a list")
        for number, raw in enumerate(listed):
            named = raw if isinstance(raw, dict) else {}
            kind, version = named.get("kind"), named.get("apiVersion")
            if not isinstance(kind, str) or not isinstance(version, str):
                message = "is not a Kubernetes object (a map with apiVersion, kind and metadata)"
                raise InputError(self._name, "", f"{place}.{field}[{number}]", message)
            model = find_kind(kind, version)
            if model is None or not issubclass(model, KubeObject):
                if field == "applied_objs":
                    self._skip(kind, version)
                continue
            if model is Pod and isinstance(raw.get("spec"), dict):
                raw = {**raw, "spec": {**raw["spec"], "nodeName": None}, "status": None}
            yield model, raw

    def _read_lifecycles(self) -> None:
        """Read the run times of pods without a workload: [kind, key] to {hash: [lifecycle]}."""
        stream = self._stream
        for _ in range(stream.map_length()):
            owner = [stream.value() for _ in range(stream.list_length())]
            match owner, stream.value():
                case [["v1.Pod", str(key)], {**lives}]:
                    self.lifecycles[key] = list(lives.values())


@contextmanager
def opened(path: Path) -> Iterator[BinaryIO]:
    """Open a trace.

    Raises
    ------
    InputError
        If that, or reading it, fails.
    """
    record_input(path)
    try:
        with path.open("rb") as file:
            yield file
    except OSError as error:
        raise InputError(str(path), "", "", error.strerror or str(error)) from None
