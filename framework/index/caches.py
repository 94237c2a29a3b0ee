"""Caches of values derived from a cluster, each of which declares what it depends on.

A `Cluster` is immutable, except in a simulation (`simulation.live_cluster`). The simulation reports which
parts of the cluster have changed, and `invalidate` drops the caches that depend on them.
"""

from collections.abc import Callable, Hashable
from enum import Flag
from functools import cached_property, wraps
from typing import Any, Final, Protocol, cast


class Dependency(Flag):
    """The parts of a cluster that can change. A cache that is updated in place need not declare the part."""

    INPUT = 0
    """Only objects that never change, such as PodDisruptionBudgets and DeviceClasses."""
    NODES = 1
    """The set and order of nodes, and everything about them except `TAINTS`."""
    TAINTS = 2
    """Cordons, and NoSchedule and NoExecute taints."""
    PODS = 4
    """The set of pods. A new pod always joins an existing class, so values by class do not depend on it."""
    START_TIMES = 8
    """The start times of pods."""
    SNAPSHOT = 16
    """The time and every field of every object. Only users' plugins depend on this."""
    LIMITS = 32
    """`Cluster.greedy_harm`, which a large round assumes until greedy has finished."""
    STRUCTURE = NODES | TAINTS | PODS
    """Nodes, taints and pods: the safe choice for a value that does not order pods by age."""


class CacheOwner(Protocol):
    """An object that stores caches: a cluster."""

    caches: dict[Hashable, Any]


# The dependencies of each cached function and attribute. They are stored as integers, because operations on
# flags are slow and a simulation invalidates caches in most of its steps.
_FUNCTIONS: Final[dict[Hashable, int]] = {}
_ATTRIBUTES: Final[dict[str, int]] = {}

_MAX_NEW: Final = 4  # of a `ProbationCache`

_EMPTY: Final[dict[Hashable, Any]] = {}
_MISSING: Final[Any] = object()

QUEUE_INDEPENDENT: Final[set[Hashable]] = set()
"""The functions that are cached with `any_queue`."""


def cached[T, Owner: CacheOwner, *Arguments](
    depends_on: Dependency, *, key: Callable[..., Hashable] | None = None, any_queue: bool = False
) -> Callable[[Callable[[Owner, *Arguments], T]], Callable[[Owner, *Arguments], T]]:
    """Cache a function whose first argument is a cluster. Its results are shared, and not copied.

    Parameters
    ----------
    depends_on : Dependency
        The parts whose change invalidates the results, including those that the function reads indirectly.
    key : callable, optional
        Maps all arguments to a cache key. By default, the key is the arguments after the cluster.
    any_queue : bool
        Whether the results are independent of `Cluster.pending`, so that the parts of a round inherit them.
    """

    def decorate(compute: Callable[[Owner, *Arguments], T]) -> Callable[[Owner, *Arguments], T]:
        def single(owner: Owner) -> Any:
            try:
                return owner.caches[wrapper]
            except KeyError:
                pass
            value = owner.caches[wrapper] = cast("Callable[[Owner], T]", compute)(owner)
            return value

        def keyed(owner: Owner, *arguments: *Arguments) -> Any:
            entry = arguments if key is None else key(owner, *arguments)
            # Most keys are asked for only once or twice, so a miss must not cost an exception.
            if (value := owner.caches.get(wrapper, _EMPTY).get(entry, _MISSING)) is _MISSING:
                value = compute(owner, *arguments)
                owner.caches.setdefault(wrapper, {})[entry] = value
            return value

        # A function of the cluster alone stores one value. Any other stores a dictionary of values by key.
        lookup: Callable[..., Any] = single if compute.__code__.co_argcount == 1 else keyed
        wrapper: Callable[..., Any] = wraps(compute)(lookup)
        _FUNCTIONS[wrapper] = depends_on.value
        if any_queue:
            QUEUE_INDEPENDENT.add(wrapper)
        return cast("Callable[[Owner, *Arguments], T]", wrapper)

    return decorate


def cached_attribute[T](depends_on: Dependency) -> Callable[[Callable[[Any], T]], cached_property[T]]:
    """Declare a `cached_property` of a cluster that `invalidate` resets."""

    def decorate(compute: Callable[[Any], T]) -> cached_property[T]:
        _ATTRIBUTES[compute.__name__] = depends_on.value
        return cached_property(compute)

    return decorate


def invalidate(owner: CacheOwner, changed: Dependency) -> None:
    """Drop the caches that depend on a changed part. A shallow copy of the owner keeps its own."""
    mask = changed.value
    owner.caches = {cache: value for cache, value in owner.caches.items() if not _FUNCTIONS[cache] & mask}
    for name, dependencies in _ATTRIBUTES.items():
        if dependencies & mask:
            vars(owner).pop(name, None)


def inherit(owner: CacheOwner, source: CacheOwner, *functions: Hashable) -> None:
    """Share the values that some cached functions have for `source`, which must be valid for `owner` too."""
    owner.caches.update((each, source.caches[each]) for each in functions if each in source.caches)


def recently_used[Key, T](cache: dict[Key, T], key: Key, make: Callable[[], T], max_size: int) -> T:
    """Return an entry, made if it is missing. A full cache drops its least recently used one."""
    # Removing and reinserting the entry keeps the dictionary in order of last use.
    if (value := cache.pop(key, _MISSING)) is _MISSING:
        value = make()
        if len(cache) >= max_size:
            del cache[next(iter(cache))]
    cache[key] = value
    return value


class ProbationCache[Key: Hashable, T]:
    """A `recently_used` cache for large values, most of which are needed for a short time only.

    Of the values that are made for the first time, only the latest few are kept. The next one can then reuse
    memory that the processor has cached. A value that must be made again is kept among the `max_size`.
    """

    def __init__(self, max_size: int) -> None:
        self._max_size = max_size
        self._hashes: set[int] = set()  # of all earlier keys
        self._new: dict[Key, T] = {}
        self._repeated: dict[Key, T] = {}

    def __len__(self) -> int:
        return len(self._new) + len(self._repeated)

    def get(self, key: Key, make: Callable[[], T]) -> T:
        """Return an entry, made if it is missing."""
        if key not in self._new and hash(key) in self._hashes:
            return recently_used(self._repeated, key, make, self._max_size - _MAX_NEW)
        self._hashes.add(hash(key))
        return recently_used(self._new, key, make, _MAX_NEW)
