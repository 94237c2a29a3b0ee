"""Stand-ins for a cluster and its pods, which report the fields that a user's code reads.

Code that reads only some paths (`models.pod_reads`) cannot tell apart pods that agree in them.
"""

import sys
from collections.abc import Callable, Collection, Hashable, Iterator
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final, cast

from ...models.kubernetes.base import KubeModel
from ...models.pod_reads import IDENTITY, Path

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..index.podinfo import PodInfo

OnRead = Callable[[int | None, Path], None]
"""Receives a pod's index, or None for all pods, and a path. A repeated read may not be reported."""

_MAX_DEPTH: Final = 3  # a read of anything below a field of the metadata, spec or status counts for all of it
_NUMBERS: Final = (("index",), ("cls",), ("cls_ignoring_claims",))  # these only lead to other fields


class _StandIn:
    """Passes `isinstance` for its target. Any use other than reading a field reads the whole target."""

    _target: Any

    def _whole(self) -> Any:
        raise NotImplementedError

    @property  # type: ignore[misc]
    def __class__(self) -> Any:
        return self._target.__class__

    @property
    def __dict__(self) -> Any:  # type: ignore[override]
        return self._whole().__dict__

    def __reduce_ex__(self, protocol: Any) -> Any:
        return self._whole().__reduce_ex__(protocol)

    def __repr__(self) -> str:
        return repr(self._whole())

    def __str__(self) -> str:
        return str(self._whole())

    def __eq__(self, other: object) -> bool:
        return bool(self._whole() == (other._whole() if isinstance(other, _StandIn) else other))

    def __hash__(self) -> int:
        return hash(self._whole())

    def __iter__(self) -> Iterator[Any]:
        yield from self._whole()


class _WatchedObject(_StandIn):
    """A pod, or a part of one."""

    def __init__(self, target: object, i: int, path: Path, on_read: OnRead) -> None:
        self._target, self._i, self._path, self._on_read = target, i, path, on_read

    def _whole(self) -> Any:
        self._on_read(self._i, self._path or IDENTITY)
        return self._target

    def __getattr__(self, name: str) -> Any:
        value, path = getattr(self._target, name), (*self._path, name)
        if callable(value) or name.startswith("_"):
            self._whole()
        elif isinstance(value, KubeModel) and len(path) < _MAX_DEPTH:
            value = _WatchedObject(value, self._i, path, self._on_read)
        elif path not in _NUMBERS:
            self._on_read(self._i, path)
        setattr(self, name, value)  # later reads cost no more than those of a real pod
        return value


class _WatchedSnapshot(_StandIn):
    """A snapshot whose pods are watched."""

    def __init__(self, cluster: "Cluster", on_read: OnRead) -> None:
        self._target, self._pod_index, self._on_read = cluster.snapshot, cluster.pod_index, on_read

    def _whole(self) -> Any:
        self._on_read(None, IDENTITY)
        return self._target

    def __getattr__(self, name: str) -> Any:
        value = getattr(self._target, name)
        if name == "pods":
            indexed = ((pod, self._pod_index.get(pod.key)) for pod in value)
            value = tuple(
                p if i is None else _WatchedObject(p, i, ("pod",), self._on_read) for p, i in indexed
            )
        elif name == "documents":
            self._whole()
        setattr(self, name, value)
        return value


class Watch:
    """The stand-ins for the pods of a cluster."""

    def __init__(self, cluster: "Cluster", on_read: OnRead) -> None:
        self._cluster, self.on_read = cluster, on_read
        self.snapshot = _WatchedSnapshot(cluster, on_read)

    @cached_property
    def pods(self) -> tuple[object, ...]:
        """Stands for `Cluster.pods`."""
        return tuple(_WatchedObject(info, info.index, (), self.on_read) for info in self._cluster.pods)

    def view(self, cluster: "Cluster", module: str, *, watches_queue: bool = True) -> "Cluster":
        """Return a stand-in for the cluster, or for a part of its round.

        kubestow's own modules, other than `module`, respect the classes and get the real pods. With
        `watches_queue`, a read of the queue tells all pods apart, because its order reveals their ages.
        """
        revealing = {"pod_index", "parse_cache", *(("pending", "round_pods") if watches_queue else ())}
        return cast("Cluster", _WatchedCluster(cluster, self, module, revealing))


class _WatchedCluster:
    def __init__(self, cluster: "Cluster", watch: Watch, module: str, revealing: Collection[str]) -> None:
        self._cluster, self._watch, self._module, self._revealing = cluster, watch, module, revealing

    def _is_caller_watched(self) -> bool:
        caller: str = sys._getframe(2).f_globals.get("__name__", "")  # noqa: SLF001
        return caller == self._module or not caller.startswith("kubestow.")

    @property
    def pods(self) -> tuple[object, ...]:
        return self._watch.pods if self._is_caller_watched() else self._cluster.pods

    @property
    def snapshot(self) -> object:
        return self._watch.snapshot if self._is_caller_watched() else self._cluster.snapshot

    def memo(self, key: Hashable, make: Callable[[], object]) -> object:
        """Share no value with code whose reads this stand-in has not seen."""
        return self._cluster.memo((self, key), make)

    def __getattr__(self, name: str) -> Any:
        value = getattr(object.__getattribute__(self, "_cluster"), name)
        if name not in self._revealing:
            setattr(self, name, value)
        elif self._is_caller_watched():
            self._watch.on_read(None, IDENTITY)
        return value


class PathValues:
    """Gives each pod a key that is equal for pods that agree in some paths."""

    def __init__(self, paths: Collection[Path]) -> None:
        self._paths = [IDENTITY] if IDENTITY in paths else sorted(paths)
        self._texts: dict[int, tuple[object, str]] = {}  # each holds its object, so that the id stays valid

    def of(self, info: "PodInfo") -> Hashable:
        """Return a pod's key."""
        return tuple([self._text(info, path) for path in self._paths])

    def _text(self, value: object, path: Path) -> str:
        for name in path:
            value = getattr(value, name, None)
        if (entry := self._texts.get(id(value))) is None:  # replicas share most of their objects
            entry = self._texts[id(value)] = value, repr(value)
        return entry[1]
