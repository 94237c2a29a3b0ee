"""A pod's index that can only look the pod up, which shows whether a static filter needs the number."""

from functools import cached_property
from typing import TYPE_CHECKING, Any, NoReturn

import numpy as np

from ..index.real_names import overlay
from .watched import Watch

if TYPE_CHECKING:
    from ..index.cluster import Cluster


class OpaqueIndex:
    """Any use other than a lookup in an `IndexWatch` raises `TypeError`, so no cache keeps it as a key."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.is_used = False  # a user's code may catch the error

    def _refuse(self, *_: object) -> NoReturn:
        self.is_used = True
        raise TypeError("a pod's index is used as data")

    __index__ = __hash__ = __eq__ = __bool__ = __repr__ = __lt__ = __le__ = __gt__ = __ge__ = _refuse


class _Pods(tuple[object, ...]):
    __slots__ = ()

    def __getitem__(self, key: Any) -> Any:
        if isinstance(key, OpaqueIndex):
            return overlay(super().__getitem__(key.number), index=key)
        return super().__getitem__(key)


class _Usage(np.ndarray[Any, Any]):
    def __getitem__(self, key: Any) -> Any:
        row, *columns = key if isinstance(key, tuple) and key else (key,)
        if isinstance(row, OpaqueIndex) and not self.flags.owndata:  # a copy may have been edited
            key = row.number, *columns
        return np.asarray(self)[key]

    def __array_wrap__(self, array: Any, *_: Any) -> Any:
        return np.asarray(array)[()]  # a derived array may differ within a class


class IndexWatch(Watch):
    """Stand-ins whose `pods` and `usage` accept an `OpaqueIndex`."""

    @cached_property
    def pods(self) -> tuple[object, ...]:
        """Stands for `Cluster.pods`."""
        return _Pods(super().pods)

    def view(self, cluster: "Cluster", module: str, *, watches_queue: bool = True) -> "Cluster":
        """Return a stand-in for the cluster."""
        with_usage = overlay(cluster, usage=cluster.usage.view(_Usage))
        return super().view(with_usage, module, watches_queue=watches_queue)
