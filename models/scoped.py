"""Tables whose additions are visible only to the code inside a `with` block.

The additions are in a context variable, so other threads and asyncio tasks do not see them. Python passes no
context to the threads and pools that the block itself uses, so `_follow_threads` does that.
"""

from __future__ import annotations

from collections import UserDict, UserList
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from functools import cache, partial, wraps
from typing import TYPE_CHECKING, Any, Final, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable, ItemsView, Iterator, ValuesView

T = TypeVar("T")

_Additions = tuple[tuple[object, Any], ...]  # each is a table and an entry
_ADDITIONS: Final[ContextVar[_Additions]] = ContextVar("additions", default=())


class ScopedList(UserList[T]):
    """A list of permanent items, followed by those of the enclosing blocks."""

    @property
    def data(self) -> list[T]:
        """The items that the caller sees."""
        added = _ADDITIONS.get() and _added_to(self)
        return [*self._permanent, *added] if added else self._permanent

    @data.setter
    def data(self, items: list[T]) -> None:
        self._permanent = items

    def __iter__(self) -> Iterator[T]:
        return iter(self.data)

    def including(self, item: T) -> AbstractContextManager[None]:
        """Append an item for the duration of a block."""
        return _adding(self, item)


class ScopedDict(UserDict[str, T]):
    """A dictionary of permanent entries, followed by those of the enclosing blocks."""

    @property
    def data(self) -> dict[str, T]:
        """The entries that the caller sees."""
        added = _ADDITIONS.get() and _added_to(self)
        return self._permanent | dict(added) if added else self._permanent

    @data.setter
    def data(self, entries: dict[str, T]) -> None:
        self._permanent = entries

    def items(self) -> ItemsView[str, T]:
        """Return the entries, without merging them again for each."""
        return self.data.items()

    def values(self) -> ValuesView[T]:
        """Return the values likewise."""
        return self.data.values()

    def including(self, name: str, entry: T) -> AbstractContextManager[None]:
        """Add an entry for the duration of a block."""
        return _adding(self, (name, entry))


def _added_to(table: object) -> list[Any]:
    return [entry for owner, entry in _ADDITIONS.get() if owner is table]


@contextmanager
def _adding(table: object, entry: object) -> Iterator[None]:
    _follow_threads()
    addition = table, entry
    _ADDITIONS.set((*_ADDITIONS.get(), addition))
    try:
        yield
    finally:  # blocks that are entered by hand may end in any order
        _ADDITIONS.set(tuple(each for each in _ADDITIONS.get() if each is not addition))


@contextmanager
def separate_scope(additions: _Additions = ()) -> Iterator[None]:
    """Replace the additions of the enclosing blocks, by default with none."""
    token = _ADDITIONS.set(additions)
    try:
        yield
    finally:
        _ADDITIONS.reset(token)


def _call_with(additions: _Additions, function: Callable[..., T], /, *arguments: Any, **keywords: Any) -> T:
    with separate_scope(additions):
        return function(*arguments, **keywords)


@cache
def _follow_threads() -> None:
    """Pass a block's additions to the threads that it starts, and to the tasks that it submits to a pool.

    Nothing else tells these from unrelated threads. Outside a block, both methods behave as before.
    """
    from concurrent.futures import ThreadPoolExecutor
    from threading import Thread

    plain_start = Thread.start
    plain_submit: Callable[..., Any] = ThreadPoolExecutor.submit

    @wraps(plain_start)
    def start(thread: Thread) -> None:
        if additions := _ADDITIONS.get():
            vars(thread)["run"] = partial(_call_with, additions, thread.run)
        plain_start(thread)

    @wraps(plain_submit)
    def submit(pool: ThreadPoolExecutor, task: Callable[..., T], /, *arguments: Any, **keywords: Any) -> Any:
        if additions := _ADDITIONS.get():
            task = partial(_call_with, additions, task)
        with separate_scope():  # a new thread of the pool will also serve other callers
            return plain_submit(pool, task, *arguments, **keywords)

    for owner, name, method in (Thread, "start", start), (ThreadPoolExecutor, "submit", submit):
        setattr(owner, name, method)
