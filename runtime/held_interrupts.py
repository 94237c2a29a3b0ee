"""Hold Ctrl-C back until it reaches code that can keep its work."""

from __future__ import annotations

import os
import signal
import threading
from contextlib import contextmanager
from dataclasses import field
from functools import partial
from typing import TYPE_CHECKING

from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from types import FrameType


@dataclass
class _Hold:
    """`pending` calls the handler of a signal that was held back."""

    pending: Callable[[], object] | None = None
    is_open: bool = False
    pid: int = field(default_factory=os.getpid)

    def receive(
        self, handler: Callable[[int, FrameType | None], object], number: int, frame: FrameType | None
    ) -> None:
        """Hold the first signal back, and let a second one through."""
        if self.is_open or self.pending:
            self.pending = None
            handler(number, frame)
        else:
            self.pending = partial(handler, number, None)

    def deliver(self) -> None:
        """Call the handler of the pending signal, which usually raises KeyboardInterrupt."""
        pending, self.pending = self.pending, None
        if pending:
            pending()


_holds: list[_Hold] = []


def _is_main_thread() -> bool:
    return threading.current_thread() is threading.main_thread()


@contextmanager
def holding_interrupts() -> Iterator[None]:
    """Delay SIGINT and SIGTERM until a block of `allowing_interrupts`, or the end of this one."""
    if not _is_main_thread():
        yield
        return
    hold, previous = _Hold(), {}
    _holds.append(hold)
    try:
        for number in (signal.SIGINT, signal.SIGTERM):
            if callable(handler := signal.getsignal(number)):
                previous[number] = handler
                signal.signal(number, partial(hold.receive, handler))
        yield
    finally:
        _holds.pop()
        for number, handler in previous.items():
            signal.signal(number, handler)
    hold.deliver()


@contextmanager
def allowing_interrupts() -> Iterator[None]:
    """Let a pending or a new Ctrl-C raise KeyboardInterrupt in a block."""
    if not (_holds and _holds[-1].pid == os.getpid() and _is_main_thread()):
        yield
        return
    hold = _holds[-1]
    was_open = hold.is_open
    try:
        hold.is_open = True
        hold.deliver()
        yield
    finally:
        hold.is_open = was_open
