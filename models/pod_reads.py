"""The fields of pods that users' code is known to read, and the restart of an operation that finds more.

A *path* names a field from a `PodInfo`, such as `("pod", "metadata", "name")`. In an operation that can start
again (`refining_classes`), replicas share a class until the code reads a path in which they differ
(`framework.classes.guard`). Anywhere else, it is assumed to tell all pods apart.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import wraps
from itertools import count
from time import monotonic
from typing import Final, ParamSpec, TypeVar

from .errors import ExtensionError, KubestowError

P = ParamSpec("P")
T = TypeVar("T")

Path = tuple[str, ...]

IDENTITY: Final[Path] = ("key",)
"""The path in which any two pods differ."""

KNOWN_READS: Final[ContextVar[frozenset[Path] | None]] = ContextVar("known_reads", default=None)
"""The paths by which a new index splits its classes; None if the operation cannot start again."""

DISCARDED_SECONDS: Final[ContextVar[float]] = ContextVar("discarded_seconds", default=0.0)
"""The wall time of the innermost operation's earlier attempts, which it deducts from its time limit."""

TEST_NUMBERS: Final[ContextVar[Iterator[int] | None]] = ContextVar("test_numbers", default=None)
"""Counts the outermost operation's tests of users' code (`framework.classes.permutations`), from 1."""


class ClassesTooCoarse(ExtensionError):
    """A user's code has read `paths` in which the pods of a class differ."""

    paths: frozenset[Path] = frozenset()


@contextmanager
def with_known_reads(paths: frozenset[Path] | None) -> Iterator[None]:
    """Set `KNOWN_READS` for the duration of a block."""
    token = KNOWN_READS.set(paths)
    try:
        yield
    finally:
        KNOWN_READS.reset(token)


def refining_classes(operation: Callable[P, T]) -> Callable[P, T]:
    """Start an operation again, with finer classes, whenever it raises `ClassesTooCoarse`."""

    @wraps(operation)
    def call(*arguments: P.args, **keywords: P.kwargs) -> T:
        paths = KNOWN_READS.get() or frozenset()
        start, discarded_seconds = monotonic(), 0.0
        while True:
            token = DISCARDED_SECONDS.set(discarded_seconds)
            numbers_token = TEST_NUMBERS.set(TEST_NUMBERS.get() or count(1))
            try:
                with with_known_reads(paths):
                    return operation(*arguments, **keywords)
            except KubestowError as error:
                if (missed := _missed_paths(error)) <= paths:
                    raise
                paths |= missed
                discarded_seconds = monotonic() - start
            finally:
                DISCARDED_SECONDS.reset(token)
                TEST_NUMBERS.reset(numbers_token)

    return call


def _missed_paths(error: BaseException | None) -> frozenset[Path]:
    """Return the paths of a `ClassesTooCoarse`, even if a caller has reworded it."""
    while error is not None and not isinstance(error, ClassesTooCoarse):
        error = error.__context__
    return frozenset() if error is None else error.paths
