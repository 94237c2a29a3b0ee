"""Stand-ins for a cluster and its pods, which record the fields that a user's code reads.

A *path* names a field from a `PodInfo`, such as `("pod", "metadata", "name")`. Code that reads only some
paths cannot tell apart pods that agree in them.
"""

import sys
from collections.abc import Collection, Hashable, Iterator
from typing import TYPE_CHECKING, Any, Final, cast

from ...models.kubernetes.base import KubeModel

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..index.podinfo import PodInfo

Path = tuple[str, ...]

IDENTITY: Final[Path] = ("key",)
"""The path in which any two pods differ."""

_MAX_DEPTH: Final = 3  # a read of anything below a field of the metadata, spec or status counts for all of it
_POSITION: Final[Path] = ("index",)  # this only leads to other fields


class _WatchedObject:
    """A part of a pod. Any use other than reading an attribute counts as a read of all of it."""

    __slots__ = ("_watched",)

    def __init__(self, target: object, path: Path, reads: set[Path]) -> None:
        self._watched = target, path, reads

    def __getattribute__(self, name: str) -> Any:
        target, path, reads = object.__getattribute__(self, "_watched")
        value = getattr(target, name)
        if name == "__class__":  # for `isinstance`
            return value
        if callable(value) or name.startswith("_"):
            reads.add(path or IDENTITY)
        elif isinstance(value, KubeModel) and len(path) + 1 < _MAX_DEPTH:
            return _WatchedObject(value, (*path, name), reads)
        elif (*path, name) != _POSITION:
            reads.add((*path, name))
        return value

    # Python looks up these methods on the type. Naming them on the instance records the read.

    def __repr__(self) -> str:
        return self.__repr__()

    def __eq__(self, other: object) -> bool:
        return self.__eq__(other)

    def __hash__(self) -> int:
        return self.__hash__()

    def __iter__(self) -> Iterator[Any]:
        return self.__iter__()


class _WatchedSnapshot:
    """A snapshot whose pods are watched."""

    def __init__(self, cluster: "Cluster", reads: set[Path]) -> None:
        self._snapshot, self._reads = cluster.snapshot, reads

    def __getattr__(self, name: str) -> Any:
        if name == "pods":
            self.pods = tuple(_WatchedObject(pod, ("pod",), self._reads) for pod in self._snapshot.pods)
            return self.pods
        return getattr(self._snapshot, name)


class _WatchedCluster:
    """A cluster whose pods are watched, except from kubestow's own functions, which respect its classes."""

    def __init__(self, cluster: "Cluster", reads: set[Path], modules: Collection[str]) -> None:
        self._cluster, self._reads, self._modules = cluster, reads, modules
        self._stand_ins = {
            "pods": tuple(_WatchedObject(info, (), reads) for info in cluster.pods),
            "snapshot": _WatchedSnapshot(cluster, reads),
            "pod_index": cluster.pod_index,
        }

    def __getattr__(self, name: str) -> Any:
        if name in self._stand_ins:
            caller = sys._getframe(1).f_globals.get("__name__", "")  # noqa: SLF001
            if caller in self._modules or not caller.startswith("kubestow."):
                if name == "pod_index":
                    self._reads.add(IDENTITY)
                return self._stand_ins[name]
        return getattr(self._cluster, name)


def watched(cluster: "Cluster", reads: set[Path], modules: Collection[str] = ()) -> "Cluster":
    """Return a stand-in for a cluster, which adds the paths that are read of any pod to `reads`.

    Reads by kubestow's own modules count only if they are in `modules`.
    """
    return cast("Cluster", _WatchedCluster(cluster, reads, modules))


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
