"""Tables whose additions are visible only to the code inside a `with` block.

The additions are in a context variable, so other threads and asyncio tasks do not see them. Python passes no
context to the threads and pools that the block itself uses, so `_ThreadPatches` does that.
"""

from __future__ import annotations

from collections import UserDict, UserList
from contextlib import AbstractContextManager, ExitStack, contextmanager
from contextvars import ContextVar
from functools import partial, wraps
from threading import Lock, Thread
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from collections.abc import Callable, ItemsView, Iterator, ValuesView


_Additions = tuple[tuple[object, Any], ...]  # each is a table and an entry
_ADDITIONS: Final[ContextVar[_Additions]] = ContextVar("additions", default=())


class ScopedList[T](UserList[T]):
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

    def __bool__(self) -> bool:
        return bool(self._permanent or (_ADDITIONS.get() and _added_to(self)))

    def including(self, item: T) -> AbstractContextManager[None]:
        """Append an item for the duration of a block."""
        return _adding(self, item)


class ScopedDict[T](UserDict[str, T]):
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
    addition = table, entry
    _ADDITIONS.set((*_ADDITIONS.get(), addition))
    try:
        with _THREAD_PATCHES:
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


def _call_with[T](
    additions: _Additions, function: Callable[..., T], /, *arguments: Any, **keywords: Any
) -> T:
    with separate_scope(additions), _THREAD_PATCHES:
        return function(*arguments, **keywords)


def _starting_thread(start: Callable[..., None]) -> Callable[..., None]:
    @wraps(start)
    def wrapper(thread: Thread) -> None:
        if additions := _ADDITIONS.get():
            vars(thread)["run"] = partial(_call_with, additions, thread.run)
        start(thread)

    return wrapper


def _submitting_task[T](submit: Callable[..., T]) -> Callable[..., T]:
    @wraps(submit)
    def wrapper(pool: object, /, *arguments: Any, **keywords: Any) -> T:
        if (additions := _ADDITIONS.get()) and (arguments or "func" in keywords):
            task, *rest = arguments or [keywords.pop("func")]
            arguments = partial(_call_with, additions, task), *rest
        return _outside_blocks(submit)(pool, *arguments, **keywords)

    return wrapper


def _outside_blocks[T](method: Callable[..., T]) -> Callable[..., T]:
    """Wrap a method that starts the threads of a pool, which will also serve other callers."""
    return separate_scope()(method)


class _ThreadPatches:
    """Passes a block's additions to the threads that it starts, and to the tasks that it submits to a pool.

    Nothing else tells these from unrelated threads. The patches end with the last code that has additions.
    """

    def __init__(self) -> None:
        self._lock, self._n_users, self._undo = Lock(), 0, ExitStack()

    def __enter__(self) -> None:
        with self._lock:
            if not self._n_users:
                self._install()
            self._n_users += 1

    def __exit__(self, *_: object) -> None:
        with self._lock:
            self._n_users -= 1
            if not self._n_users:
                self._undo.close()

    def _install(self) -> None:
        from concurrent.futures import ThreadPoolExecutor
        from multiprocessing.pool import ThreadPool

        self._patch(Thread, "start", _starting_thread)
        self._patch(ThreadPoolExecutor, "submit", _submitting_task)
        self._patch(ThreadPool, "__init__", _outside_blocks)
        for name in ("apply_async", "map", "map_async", "starmap", "starmap_async", "imap", "imap_unordered"):
            self._patch(ThreadPool, name, _submitting_task)

    def _patch(self, owner: type, name: str, wrap: Callable[[Any], Any]) -> None:
        if name in vars(owner):
            self._undo.callback(setattr, owner, name, vars(owner)[name])
        else:
            self._undo.callback(delattr, owner, name)
        setattr(owner, name, wrap(getattr(owner, name)))


_THREAD_PATCHES: Final = _ThreadPatches()
