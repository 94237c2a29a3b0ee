"""Compute a result on a spare core while this process goes on, such as a baseline beside a search."""

from __future__ import annotations

import sys
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol, Self

from ..runtime.deadline import Deadline, OutOfTime
from ..runtime.memory import collection_paused
from .engines.engine import BackgroundTask, has_spare_core

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from .options import SolveOptions


# With fewer pods to place, a process costs more than it saves.
_MIN_PODS: Final = 500


def is_worth_forking(options: SolveOptions, n_pods: int) -> bool:
    """Whether a round is large, a core is free, and a child process would share this one's memory."""
    return sys.platform == "linux" and has_spare_core(options) and n_pods >= _MIN_PODS


class Baseline(Protocol):
    """Work that runs beside a search, whose scheduler polls it between turns."""

    @property
    def is_running(self) -> bool:
        """Whether it uses one of the cores now."""

    def poll(self) -> None:
        """Hand over a result that has arrived, without waiting."""


class ExpectedEnd(NamedTuple):
    """A message from a child process: the earliest time at which it can end, on the monotonic clock."""

    at: float


class SpareCoreTask[T]:
    """The result of a function without side effects, which must not be None. Use it as a context manager.

    If `forked`, a child process computes it at once. Otherwise, or if that process is lost, this one does on
    demand.

    Attributes
    ----------
    on_estimate : callable
        Receives the time in each `ExpectedEnd` that the process sends.
    process : BackgroundTask or None
        The child process.
    """

    def __init__(self, compute: Callable[[], T], *, forked: bool = False) -> None:
        self._compute = compute
        self.process = BackgroundTask(lambda *_: compute(), None, None) if forked else None
        self._receiver: Callable[[T], None] | None = None
        self.on_estimate: Callable[[float], None] = lambda _: None
        self._result: T | None = None
        self._is_lost = False

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def delegate_to(self, process: BackgroundTask) -> None:
        """Take the result from a caller's process, which must send it before any other result."""
        self.process = process

    def close(self) -> None:
        """End the child process."""
        if self.process is not None:
            self.process.close()

    @property
    def is_running(self) -> bool:
        """Whether a child process is still at work. This takes in the messages that it has sent."""
        while (process := self._awaited_process) is not None:
            if process.is_busy:
                return True
            self._receive(process)
        return False

    @property
    def is_ready(self) -> bool:
        """Whether a child process has finished, or was lost."""
        return self.process is not None and not self.is_running

    @contextmanager
    def handing_over_to(self, receiver: Callable[[T], None]) -> Iterator[None]:
        """Within a block, let `poll` or `hand_over` pass the result to a receiver, once.

        Without a child process, that happens first.
        """
        self._receiver = receiver
        try:
            if self.process is None:
                self.hand_over()
            yield
        finally:
            self._receiver = None

    def poll(self) -> None:
        """Hand over the result if the child process has finished."""
        if self.is_ready:
            self.hand_over()

    def hand_over(self) -> None:
        """Wait for the result and pass it to the receiver, unless that has it already."""
        if (receiver := self._receiver) is not None:
            result, self._receiver = self.result(), None
            receiver(result)

    def result(self) -> T:
        """Wait for the child process. If there is none, or it was lost, compute the result here."""
        while (process := self._awaited_process) is not None:
            self._receive(process)
        if self._result is None:
            self._result = self._compute()
        return self._result

    def result_by(self, deadline: Deadline) -> T | None:
        """Return the result, or None if it is not there in time or its process was lost. This ends that."""
        if self.process is None:
            with suppress(OutOfTime), deadline.enforced():
                self._result = None if deadline.expired else self._compute()
        elif self._awaited_process is not None:
            with collection_paused():
                self._result = self.process.last_report(deadline)
        return self._result

    @property
    def _awaited_process(self) -> BackgroundTask | None:
        return self.process if self._result is None and not self._is_lost else None

    def _receive(self, process: BackgroundTask) -> None:
        """Wait for the next message."""
        with collection_paused():
            message = process.receive()
        if isinstance(message, ExpectedEnd):
            self.on_estimate(message.at)
        else:
            self._result, self._is_lost = message, message is None
