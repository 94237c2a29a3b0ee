"""Keep the *services* of users' schedulers between runs: imported Python code, and control planes.

A service is reused only within one *scope*, such as a study, so that a later study sees edited code.
Outside a scope it ends after each use.
"""

from __future__ import annotations

import os
import threading
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Final, Protocol
from uuid import uuid4

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterator


class Service(Protocol):
    """Processes that serve one caller at a time."""

    @property
    def is_usable(self) -> bool:
        """Whether it can serve another caller."""

    def close(self) -> None:
        """End its processes."""


_SCOPE: Final[ContextVar[str | None]] = ContextVar("scope", default=None)
_IDLE: Final[list[tuple[int, str, Hashable, Any]]] = []
"""The process, scope and key of each idle service. A forked process leaves those of its parent alone."""
_LOCK: Final = threading.Lock()  # a Dask worker may have several threads


@contextmanager
def in_scope(scope: str) -> Iterator[None]:
    """Keep the services that a block uses, until `close_services`."""
    token = _SCOPE.set(scope)
    try:
        yield
    finally:
        _SCOPE.reset(token)


@contextmanager
def reusing_services() -> Iterator[None]:
    """Reuse services within a block, and end them after it."""
    scope = uuid4().hex
    try:
        with in_scope(scope):
            yield
    finally:
        close_services(scope)


def close_services(scope: str) -> None:
    """End this process's idle services of a scope."""
    while service := _take(lambda *entry: entry[0] == scope):
        service.close()


@contextmanager
def borrowed[S: Service](key: Hashable, start: Callable[[], S]) -> Iterator[S]:
    """Yield an idle service with this key, or else a new one."""
    scope = _SCOPE.get()
    service: S | None = _take(lambda *entry: entry == (scope, key))
    if service is not None and not service.is_usable:
        service.close()
        service = None
    service = service or start()
    try:
        yield service
    finally:
        if scope is not None and service.is_usable:
            _IDLE.append((os.getpid(), scope, key, service))
        else:
            service.close()


def _take(matches: Callable[[str, Hashable], bool]) -> Any:
    with _LOCK:
        for position, (pid, scope, key, _) in enumerate(_IDLE):
            if pid == os.getpid() and matches(scope, key):
                return _IDLE.pop(position)[-1]
    return None
