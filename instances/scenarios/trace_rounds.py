"""Convert a SimKube trace to a round: the objects at one time, or all objects ever applied.

The trace has no nodes, so the round's cluster is supplied separately. The conversion follows these rules:

- All pods are pending, since they ran on another cluster. A round repacks the whole cluster.
- A round at one time has the last version of each object applied until then and not deleted, except for
  finished pods that belong to no workload.
- The whole trace as one batch has the last version of each object ever applied, even if it was deleted.
- Workloads get their missing pods (`expand`); DaemonSets, whose pods depend on nodes, get none.
"""

from __future__ import annotations

import hashlib
import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Any, NamedTuple

from ...models.errors import InputError
from ...models.inputs.scenario import SECOND
from ...models.kubernetes.pod import Pod
from ..traces.sktrace import TraceReader, opened

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from pathlib import Path

    from ...models.kubernetes.features import FeatureGates
    from ...models.snapshot import Snapshot
    from ..parsing.packed_stream import Readable
    from ..traces.sktrace import TraceObject
    from .cluster import ClusterSource


class TraceSummary(NamedTuple):
    """The metadata of a trace, without its objects.

    Attributes
    ----------
    digest : bytes
        SHA-256 of the file.
    end : int
        Nanoseconds from its first event to its last.
    """

    digest: bytes
    end: int


class TraceObjects(NamedTuple):
    """The objects that a trace contributes to a round.

    Attributes
    ----------
    digest : bytes
        SHA-256 of the file that these were read from.
    objects : list of mapping
        The raw objects, as they were sent to the API server.
    now : datetime
    notes, unmodelled : tuple of str
    """

    digest: bytes
    objects: list[Mapping[str, Any]]
    now: datetime
    notes: tuple[str, ...]
    unmodelled: tuple[str, ...]


def scan(path: Path) -> TraceSummary:
    """Read a whole trace without validating its objects.

    Raises
    ------
    InputError
        If it is not a version 2 trace.
    KubestowError
        Without the extra `traces`.
    """
    with opened(path) as file:
        hashed = _HashingReader(file)
        reader = TraceReader(str(path), hashed)
        for _ in reader.moments():
            pass
        return TraceSummary(hashed.digest(), reader.end)


def objects_at(path: Path, offset: int | None, content: bytes | None = None) -> TraceObjects:
    """Read the objects of a trace at one time, or all of them.

    Parameters
    ----------
    offset : int or None
        Nanoseconds from its first event; None takes the whole trace as one batch.
    content : bytes, optional
        Read in place of the file.
    """
    live: dict[tuple[str, str], _LiveObject] = {}
    with opened(path) if content is None else io.BytesIO(content) as file:
        hashed = _HashingReader(file)
        reader = TraceReader(str(path), hashed)
        for moment in reader.moments():
            if offset is not None and moment.offset > offset:
                continue  # the hash covers the whole file, and lifetimes come last
            for item in moment.applied:
                key = _key(item, str(path))
                since = live[key].since if key in live else moment.offset
                _, raw = item
                live[key] = _LiveObject(raw, since)
            if offset is not None:
                for item in moment.deleted:
                    live.pop(_key(item, str(path)), None)
        digest = hashed.digest()
    objects = [
        each.raw
        for key, each in live.items()
        if offset is None or not _has_finished(reader, key, each, offset)
    ]
    now = datetime.fromtimestamp(reader.start, UTC) + timedelta(
        seconds=(reader.end if offset is None else offset) / SECOND
    )
    return TraceObjects(digest, list(objects), now, reader.notes(), reader.unmodelled())


def round_of(
    trace: TraceObjects,
    cluster: ClusterSource,
    contents: list[tuple[str, bytes]],
    file: str,
    feature_gates: FeatureGates,
) -> Snapshot:
    """Put a trace's objects into a cluster.

    Parameters
    ----------
    contents : list of (str, bytes)
        The files of the cluster.
    file : str
        The trace, for messages.
    """
    snapshot = cluster.snapshot(
        name=file,
        contents=contents,
        extra_objects=trace.objects,
        now=trace.now,
        expand=True,
        feature_gates=feature_gates,
    )
    return replace(
        snapshot, notes=(*snapshot.notes, *trace.notes), unmodelled=(*snapshot.unmodelled, *trace.unmodelled)
    )


class _LiveObject(NamedTuple):
    """An existing object, and its creation time (nanoseconds)."""

    raw: dict[str, Any]
    since: int


class _HashingReader:
    """A file that is hashed as it is read."""

    def __init__(self, file: Readable) -> None:
        self._file = file
        self._hash = hashlib.sha256()

    def read(self, size: int, /) -> bytes:
        chunk = self._file.read(size)
        self._hash.update(chunk)
        return chunk

    def digest(self) -> bytes:
        """Return the hash of the whole file, however much was read so far."""
        for _ in iter(lambda: self.read(1 << 20), b""):
            pass
        return self._hash.digest()


def _key(item: TraceObject, file: str) -> tuple[str, str]:
    """Return an object's kind and its key: `namespace/name`, or the name if it is cluster-scoped."""
    model, raw = item
    match raw.get("metadata"):
        case {"name": str(name), **meta} if name:
            return raw["kind"], f"{meta.get('namespace') or 'default'}/{name}" if model.namespaced else name
    raise InputError(file, raw["kind"], "metadata.name", "required in a trace")


def _has_finished(reader: TraceReader, key: tuple[str, str], live: _LiveObject, offset: int) -> bool:
    """Whether a pod without a workload has finished between its creation and the given time."""
    kind, name = key
    return kind == Pod.__name__ and any(
        live.since <= (end - reader.start) * SECOND <= offset
        for end in _ends(reader.lifecycles.get(name, ()))
    )


def _ends(lifecycles: Any) -> Iterator[int]:
    """Yield the Unix time at which each of a pod's recorded runs finished."""
    for lifecycle in lifecycles:
        if isinstance(lifecycle, list):
            for each in lifecycle:
                match each:
                    case {"Finished": [int(), int(end)]}:
                        yield end
