"""Limit each round of a simulation that runs in a scheduler's own process, by ending that process."""

from __future__ import annotations

import faulthandler
import os
import signal
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from collections.abc import Iterator

_GRACE_SECONDS: Final = 5.0
"""Compiled code may never let a signal's handler run; it is ended this much later."""

_MAX_SECONDS: Final = 1e8


def restart_timeout(seconds: float) -> None:
    """End this process after some time, unless this is called again; 0 cancels that."""

    def expire(*_: object) -> None:
        os.write(2, f"a round timed out after {seconds:g} s\n".encode())
        os._exit(1)

    signal.signal(signal.SIGALRM, expire)
    signal.setitimer(signal.ITIMER_REAL, min(seconds, _MAX_SECONDS))
    faulthandler.cancel_dump_traceback_later()
    if seconds:
        faulthandler.dump_traceback_later(min(seconds, _MAX_SECONDS) + _GRACE_SECONDS, exit=True, file=2)


@contextmanager
def timeout(seconds: float) -> Iterator[None]:
    """End this process if a block takes longer, counted from any `restart_timeout` in it."""
    restart_timeout(seconds)
    try:
        yield
    finally:
        restart_timeout(0)
