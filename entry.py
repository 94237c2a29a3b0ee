"""Process entry points, which turn a signal during imports into a one-line message.

This module imports almost nothing. Once a command runs, `commands.group` handles signals.
"""

from __future__ import annotations

import gc
import os
import signal
import sys
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from collections.abc import Callable

_MESSAGE = b"kubestow: interrupted\n"
_INTERRUPTED = 130


def main() -> None:
    """Run as `kubestow`."""
    _prepare_process()
    from kubestow.cli import main as command

    _run(command)


def plugin() -> None:
    """Run as a plugin of kubectl: `kubectl-kubestow`."""
    _prepare_process()
    from kubestow.cli import plugin as command

    _run(command)


def complete_plugin() -> None:
    """Answer kubectl's completion: `kubectl_complete-kubestow`."""
    _prepare_process()
    from kubestow.cli import complete_plugin as command

    _run(command)


def _prepare_process() -> None:
    _handle_signals()
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # its threads would compete with those of the search
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "true")  # finding them reads every package's metadata
    if sys.platform != "win32":
        sys.setdlopenflags(os.RTLD_LAZY)  # OR-Tools' libraries have far more functions than a run calls
    # By default, garbage collections take a tenth of the time. The first one waits until after the imports.
    gc.set_threshold(400_000)
    gc.callbacks.append(lambda *_: gc.set_threshold(20_000, 10, 20))


def _handle_signals() -> None:
    """Exit immediately on Ctrl-C or SIGTERM; there is nothing to clean up yet."""
    # Background jobs of a shell ignore SIGINT; keep that.
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, _stop)
    if signal.getsignal(signal.SIGTERM) is signal.SIG_DFL:
        signal.signal(signal.SIGTERM, _stop)


def _run(command: Callable[[], object]) -> None:
    from kubestow.commands.lazy_imports import defer_slow_imports

    defer_slow_imports()
    try:
        if signal.getsignal(signal.SIGINT) is _stop:
            signal.signal(signal.SIGINT, signal.default_int_handler)
        command()
    except KeyboardInterrupt:  # before the command installed its handlers
        _stop()
    finally:
        _keep_objects()


def _keep_objects() -> None:
    """Leave all objects to the operating system at exit. Freeing those of a large cluster takes seconds."""
    modules = [each for each in tuple(sys.modules.values()) if type(each) is type(sys)]
    kept: list[object] = [tuple(vars(module).values()) for module in modules]
    kept.append(kept)  # a cycle, which only the garbage collector could free
    gc.freeze()


def _stop(*_: Any) -> None:
    try:
        os.write(2, _MESSAGE)
    finally:  # stderr may be closed
        os._exit(_INTERRUPTED)
