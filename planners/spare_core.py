"""Compute a result that may be needed next on a spare core."""

from __future__ import annotations

import sys
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final, Generic, TypeVar

from ..models.memory import collection_paused
from ..solver.deadline import Deadline, OutOfTime
from ..solver.engines.engine import BackgroundTask, has_spare_core

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ..solver.options import SolveOptions

T = TypeVar("T")

# With fewer pods to place, a process costs more than it saves.
_MIN_PODS: Final = 500


def is_worth_forking(options: SolveOptions, n_pods: int) -> bool:
    """Whether a round is large, a core is free, and a child process would share this one's memory."""
    return sys.platform == "linux" and has_spare_core(options) and n_pods >= _MIN_PODS


class Prefetch(Generic[T]):
    """The result of a function without side effects, which must not be None."""

    def __init__(self, compute: Callable[[], T], task: BackgroundTask | None) -> None:
        self._compute, self._task = compute, task
        self._result: T | None = None

    @property
    def is_ready(self) -> bool:
        """Whether a child process has finished."""
        return self._task is not None and not self._task.is_busy

    @property
    def is_running(self) -> bool:
        """Whether a child process is still at work."""
        return self._task is not None and self._task.is_busy

    def result(self) -> T:
        """Wait for the child process. If there is none, or it was killed, compute the result here."""
        if self._result is None and self._task is not None:
            with collection_paused():
                self._result = self._task.receive()
        if self._result is None:
            self._result = self._compute()
        return self._result

    def result_by(self, deadline: Deadline) -> T | None:
        """Return the result, or None if it is not there in time. Call this only once."""
        if self._task is not None:
            with collection_paused():
                result: T | None = self._task.last_report(deadline)
            return result
        with suppress(OutOfTime), deadline.enforced():
            return None if deadline.expired else self._compute()
        return None


@contextmanager
def prefetching(compute: Callable[[], T], *, forked: bool) -> Iterator[Prefetch[T]]:
    """Run a function in a child process during a block if `forked`, and otherwise only on demand."""
    task = BackgroundTask(lambda *_: compute(), None, None) if forked else None
    try:
        yield Prefetch(compute, task)
    finally:
        if task is not None:
            task.close()
