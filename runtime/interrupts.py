"""Long calls that Ctrl-C can end: they run in a thread, so that the interrupt reaches Python at once."""

from __future__ import annotations

import _thread
import weakref
from contextvars import copy_context
from typing import TYPE_CHECKING

from .deadline import is_cancelled
from .held_interrupts import allowing_interrupts

if TYPE_CHECKING:
    from collections.abc import Callable


# The longest delay, in seconds, before a Ctrl-C is handled.
POLL_SECONDS = 0.1


def run_interruptibly[T](work: Callable[[], T], stop: Callable[[], None]) -> tuple[T, bool]:
    """Run `work`; return its result and whether Ctrl-C was received.

    Parameters
    ----------
    work : callable
        Must return soon after `stop` is called. Its exceptions propagate.
    stop : callable
        Called at every Ctrl-C, and if the work is cancelled (`deadline.expiring_when`). Its exceptions
        propagate and leave the work running.
    """
    results: list[T] = []
    errors: list[BaseException] = []
    done = _thread.allocate_lock()

    def target() -> None:
        try:
            results.append(work())
        except BaseException as error:
            errors.append(error)
        finally:
            done.release()

    # Use a low-level thread and lock: `threading` takes its own locks in Python code, and an interrupt there
    # leaves them held or, in `join`, marks a running thread as finished (Python 3.11).
    interrupted = False
    done.acquire()
    _thread.start_new_thread(copy_context().run, (target,))
    running_target = weakref.ref(target)
    del target  # now only the thread holds it
    while True:
        try:
            with allowing_interrupts():
                while not (results or errors):
                    # Poll, because a signal delivered to another thread does not wake this one.
                    if not done.acquire(timeout=POLL_SECONDS) and is_cancelled():
                        stop()
                    if running_target() is None and not (results or errors):
                        raise MemoryError("a thread ended before it could begin its work")
            break
        except KeyboardInterrupt:
            interrupted = True
            stop()
    if errors:
        raise errors[0]
    return results[0], interrupted


def run_to_the_end[T](work: Callable[[], T]) -> tuple[T, bool]:
    """Run short work to completion; return its result and whether Ctrl-C was received.

    Raises
    ------
    KeyboardInterrupt
        At the second Ctrl-C.
    """
    interrupted = False

    def on_ctrl_c() -> None:
        nonlocal interrupted
        if interrupted:
            raise KeyboardInterrupt
        interrupted = True

    return run_interruptibly(work, on_ctrl_c)
