"""Long calls that Ctrl-C can end: they run in a thread, so that the interrupt reaches Python at once."""

from __future__ import annotations

import _thread
import signal
import threading
from contextlib import contextmanager
from contextvars import copy_context
from typing import TYPE_CHECKING, Any, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

T = TypeVar("T")

# The longest delay, in seconds, before a Ctrl-C is handled.
LOOK_UP = 0.1


def run_interruptibly(work: Callable[[], T], stop: Callable[[], None]) -> tuple[T, bool]:
    """Run `work`; return its result and whether Ctrl-C was received.

    Parameters
    ----------
    work : callable
        Must return soon after `stop` is called. Its exceptions propagate.
    stop : callable
        Called at every Ctrl-C. Its exceptions propagate and leave the work running.
    """
    found: list[T] = []
    failed: list[BaseException] = []
    done = _thread.allocate_lock()

    def target() -> None:
        try:
            found.append(work())
        except BaseException as error:
            failed.append(error)
        finally:
            done.release()

    # Use a low-level thread and lock: `threading` takes its own locks in Python code, and an interrupt there
    # leaves them held or, in `join`, marks a running thread as finished (Python 3.11).
    interrupted = False
    done.acquire()
    _thread.start_new_thread(copy_context().run, (target,))
    while True:
        try:
            while not (found or failed):
                # Poll, because a signal delivered to another thread does not wake this one.
                done.acquire(timeout=LOOK_UP)
            break
        except KeyboardInterrupt:
            interrupted = True
            stop()
    if failed:
        raise failed[0]
    return found[0], interrupted


@contextmanager
def on_interrupt(stop: Callable[[], None]) -> Iterator[None]:
    """Call `stop` instead of raising KeyboardInterrupt; for Python code that polls a flag."""
    main = threading.current_thread() is threading.main_thread()
    # The command line handles SIGTERM like Ctrl-C.
    numbers = [n for n in (signal.SIGINT, signal.SIGTERM) if main and callable(signal.getsignal(n))]
    handlers: dict[int, Any] = {n: signal.getsignal(n) for n in numbers}

    def handle(number: int, frame: object) -> None:
        try:
            handlers[number](number, frame)
        except KeyboardInterrupt:
            stop()

    try:
        for number in handlers:
            signal.signal(number, handle)
        yield
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)


def run_to_the_end(work: Callable[[], T]) -> tuple[T, bool]:
    """Run short work to its end; return its result and whether Ctrl-C was received.

    Raises
    ------
    KeyboardInterrupt
        At the second Ctrl-C.
    """
    asked = False

    def insist() -> None:
        nonlocal asked
        if asked:
            raise KeyboardInterrupt
        asked = True

    return run_interruptibly(work, insist)
