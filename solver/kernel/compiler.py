"""Load the compiled loops from Numba's cache; run as a program, fill that cache.

Compiling takes some seconds, once for each installation. A search that cannot spare them starts a process
that compiles, and goes on without the loops until they are ready.
"""

from __future__ import annotations

import inspect
import subprocess
import sys
from contextlib import suppress
from functools import cache
from typing import TYPE_CHECKING, Any, Final, TypeAlias

import numpy as np

from ..local.items import OUT, Item, Region
from ..local.layout import BitField, Layout
from ..work import metered
from . import loops
from .arrays import build_arrays

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...framework.vocabulary.arrays import Ints
    from ..deadline import Deadline
    from .arrays import Arrays

Loops: TypeAlias = "Callable[[Arrays, int, Ints, int, int, int], int]"
"""`loops.run`."""

# Seconds that must be left to import Numba and read its cache, and to wait for a compilation.
_TO_LOAD: Final = 0.5
_TO_COMPILE: Final = 40.0


def load_loops(until: Deadline) -> Loops | None:
    """Return the compiled loops, or None if they are not ready. Under a work limit it always waits."""
    left = until.remaining
    if left < _TO_LOAD and (metered() or not _dispatcher.cache_info().currsize):
        return None
    compiling = metered() or left > _TO_COMPILE
    if not compiling and start_compiler.cache_info().currsize and start_compiler().poll() is None:
        return None
    with suppress(ImportError, OSError):  # Numba refuses to import beside a newer NumPy
        if _load(compiling=compiling):
            run: Loops = _dispatcher()
            return run
        if _dispatcher().stats.cache_path:
            start_compiler()
    return None


@cache
def start_compiler() -> subprocess.Popen[bytes]:
    """Start the process that fills the cache. It outlives a short run, for the benefit of the next one."""
    null = subprocess.DEVNULL
    return subprocess.Popen([sys.executable, "-P", "-m", __name__], stdin=null, stdout=null, stderr=null)


@cache
def _dispatcher() -> Any:
    from numba import njit
    from numba.extending import overload, register_jitable

    from .reference import reference

    options = {"_nrt": False, "error_model": "numpy", "no_rewrites": True}
    overload(loops.by_reference, inline="always")(lambda arrays: lambda arrays: reference(arrays))
    for name, function in inspect.getmembers(loops, inspect.isfunction):
        if name.startswith("_"):
            register_jitable(**options, forceinline=name in ("_draw", "_added"))(function)
    dispatcher = njit(**options, nogil=True)(loops.run)
    with suppress(RuntimeError):  # no folder is writable
        dispatcher.enable_caching()
    return dispatcher


class _NotCached(Exception):
    pass


def _load(*, compiling: bool) -> bool:
    """Make the dispatcher ready, from the cache or if allowed by compiling; return whether it is."""
    from numba.core.event import Listener, install_listener

    class Refusal(Listener):
        def on_start(self, event: object) -> None:
            if not compiling:
                raise _NotCached

        def on_end(self, event: object) -> None: ...

    if not _dispatcher().signatures:
        item = Item(0, 0, 0, 0.0, 0, Region([], b""), OUT, 0, None)
        none = np.zeros((1, 1), dtype=np.int64)
        sample = build_arrays(Layout([item], [0], [0.0], 0, BitField(0, 0, 1)), none, none, 1)
        with suppress(_NotCached), install_listener("numba:compile", Refusal()):
            _dispatcher()(sample, loops.ASSIGN, sample.node, 0, 0, 0)
            _dispatcher().disable_compile()  # arrays of another type are a bug, not a reason to compile again
    return bool(_dispatcher().signatures)


if __name__ == "__main__":
    _load(compiling=True)
