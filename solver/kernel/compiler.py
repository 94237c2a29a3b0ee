"""Load the compiled kernels from Numba's cache; run as a program, fill that cache.

Compiling takes about a minute, once for each installation. The first large search waits for it, and that
time counts towards no limit. Small searches do without the kernels until then.
"""

from __future__ import annotations

import hashlib
import inspect
import os
import sys
import threading
from collections.abc import Callable
from contextlib import ExitStack, contextmanager, suppress
from functools import cache
from itertools import takewhile
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ...framework.loops import group_reprieve, node_ranks
from ...framework.loops.active import INTERPRETED, Loops, install
from ...models.errors import OUT_OF_MEMORY, KubestowError, is_out_of_memory
from ...runtime.deadline import stopped_clock
from ...runtime.progress import BACKGROUND_WORK
from ...runtime.work import is_metering
from . import (
    assignment,
    card_entries,
    card_search,
    chains,
    colocated_pods,
    counters,
    dependants,
    device_options,
    gang_insertion,
    gang_placement,
    items,
    knapsack,
    knapsack_bounds,
    knapsack_items,
    knapsack_search,
    master,
    node_rules,
    pod_placement,
    preference_moves,
    preferences,
    relaxation,
    repacking,
    repair,
    repair_moves,
    search,
    supporters,
    victims,
)
from .schedule_conflicts import explore
from .schedule_insertion import reinsert
from .schedule_pricing import cheapest_starts

if TYPE_CHECKING:
    from collections.abc import Iterator
    from types import ModuleType

    from ...runtime.deadline import Deadline

type Kernel = Callable[..., int]
"""The `run_task` of `search` or of `relaxation`."""

type Source = "ModuleType | Callable[..., Any]"
"""What is compiled and cached as a whole: the entry module of a kernel, or a single loop."""

NOT_COMPILABLE: Final = "Numba is disabled or cannot be imported, so the search was not compiled"

# The entry module of each kernel, and all modules that are compiled into it.
_MODULES: Final[dict[Source, tuple[ModuleType, ...]]] = {
    search: (
        items,
        colocated_pods,
        counters,
        preferences,
        dependants,
        device_options,
        assignment,
        victims,
        supporters,
        repair_moves,
        repair,
        repacking,
        pod_placement,
        gang_insertion,
        gang_placement,
        chains,
        preference_moves,
        search,
    ),
    relaxation: (
        master,
        node_rules,
        knapsack_items,
        knapsack_bounds,
        knapsack_search,
        card_entries,
        card_search,
        knapsack,
        relaxation,
    ),
    **{loop: (sys.modules[loop.__module__],) for loop in (*INTERPRETED, reinsert, cheapest_starts, explore)},
    INTERPRETED.reprieve_units: (node_ranks, group_reprieve),
}
# Numba's options: no reference counting, no checks for division by zero, and no rewrite passes.
_OPTIONS: Final = {"_nrt": False, "error_model": "numpy", "no_rewrites": True}
# Seconds that must be left to import Numba and read its cache.
_MIN_SECONDS_TO_LOAD: Final = 0.5

_COMPILING: Final = "compiling the search, once, for about a minute; the time limit waits"

_lock: Final = threading.Lock()
_waiting: Final = threading.Lock()
_loaded: dict[str, Kernel] = {}


def load_kernel(module: ModuleType, deadline: Deadline, *, optional: bool = False) -> Kernel | None:
    """Return a module's compiled `run_task`; None if there is no time to load it, or Numba is unusable.

    This waits for the compiler, unless the kernel is `optional` and there is no work limit.
    """
    if is_metering():  # the result must not depend on what was loaded before
        return _load(module, compiling=True) if deadline.remaining >= _MIN_SECONDS_TO_LOAD else None
    if module.__name__ in _loaded or deadline.remaining < _MIN_SECONDS_TO_LOAD:
        return _loaded.get(module.__name__)
    if _load(module, compiling=False) is None and not optional:
        with _waiting, stopped_clock(), ExitStack() as stack:
            _announce(stack)  # another process may be compiling
            compile_all()
    return _loaded.get(module.__name__)


def _announce(stack: ExitStack) -> None:
    """Show on the progress line that the compiler runs, until a stack closes."""
    if _COMPILING not in BACKGROUND_WORK:
        BACKGROUND_WORK[_COMPILING] = lambda: True
        stack.callback(BACKGROUND_WORK.pop, _COMPILING, None)


def prepare_search(deadline: Deadline) -> None:
    """Have the kernels compiled before a large search starts processes, whose clocks would not stop."""
    if not is_metering():
        load_kernel(search, deadline)


@cache
def install_cycle_loops() -> bool:
    """Let the scheduling cycle use its compiled loops if they are in the cache; return whether they are.

    A process tries this only once, so a child process that inherits the result never waits for the lock.
    """
    loops = list(takewhile(lambda loop: loop, (_load(loop, compiling=False) for loop in INTERPRETED)))
    if is_complete := len(loops) == len(INTERPRETED):
        install(Loops._make(loops))
    return is_complete


def load_loop(loop: Callable[..., Any]) -> Callable[..., Any]:
    """Return a loop compiled, which takes seconds unless it is in the cache; interpreted without Numba."""
    return _load(loop, compiling=True) or loop


def load_kernel_for_tiny_task(module: ModuleType) -> Kernel:
    """Return a module's `run_task`, interpreted unless it is loaded: that is faster than importing Numba."""
    return _loaded.get(module.__name__) or np.errstate(all="ignore")(module.run_task)


def source_digest(module: Source) -> str:
    """Return a hash of all sources but those of the other kernels. Numba notices changes to one file only."""
    others = {
        each.__file__ for modules in _MODULES.values() for each in modules if each not in _MODULES[module]
    }
    folders = {Path(__file__).parent, _folder(module)}
    sources = sorted(path for folder in folders for path in folder.glob("*.py") if str(path) not in others)
    return hashlib.sha256(b"".join(path.read_bytes() for path in sources)).hexdigest()[:16]


def _folder(module: Source) -> Path:
    return Path(inspect.getfile(module)).parent


@cache
def _dispatcher(module: Source, locator: str = "") -> Any:
    """Return Numba's dispatcher for a kernel, without compiling it. `locator` overrides its cache folder."""
    from numba import config, njit

    from . import numba_support

    settings = vars(config)
    if settings["DISABLE_JIT"]:
        raise ImportError("NUMBA_DISABLE_JIT is set")
    entry: Any = module
    if is_kernel := module in (search, relaxation):
        numba_support.register(_MODULES[module])
        entry = numba_support.run_search if module is search else numba_support.run_relaxation
    else:
        for each in _MODULES[module]:
            numba_support.register_helpers(each)
    entry.__qualname__ = f"{entry.__name__}_{source_digest(module)}"  # names the cache files
    dispatcher = njit(**_OPTIONS, nogil=is_kernel)(entry)  # a loop ends within microseconds
    configured = settings["CACHE_LOCATOR_CLASSES"]
    settings["CACHE_LOCATOR_CLASSES"] = locator or configured
    try:
        with suppress(RuntimeError):  # no folder is writable
            numba_support.enable_checked_cache(dispatcher)
    finally:
        settings["CACHE_LOCATOR_CLASSES"] = configured
    return dispatcher


def _prebuilt(module: Source) -> Any:
    """Return a kernel that was compiled into a read-only installation, which Numba passes over; or None."""
    is_in_package = _dispatcher(module).stats.cache_path == str(_folder(module) / "__pycache__")
    if not is_in_package and not os.environ.get("NUMBA_CACHE_DIR"):
        with suppress(Exception):  # it is missing or damaged
            dispatcher = _dispatcher(module, "kubestow.solver.prebuilt_cache.PrebuiltCacheLocator")
            _compile(dispatcher, compiling=False)
            return dispatcher
    return None


class _NotCached(Exception):
    """A kernel is not in the cache, and compiling was not allowed."""


@contextmanager
def _unless_unusable(*, is_needed: bool) -> Iterator[None]:
    """Skip a block if Numba or its cache is missing. A lack of memory must not pass for that."""
    try:
        yield
    except (ImportError, OSError, MemoryError, _NotCached) as error:  # Numba refuses a newer NumPy
        if is_needed and is_out_of_memory(error):
            raise KubestowError(OUT_OF_MEMORY) from None


def _load(module: Source, *, compiling: bool) -> Kernel | None:
    """Make a kernel ready, from the cache or if allowed by compiling. A damaged cache is deleted."""
    with _lock, _unless_unusable(is_needed=compiling):
        if module.__name__ not in _loaded:
            dispatcher = _prebuilt(module) or _dispatcher(module)
            try:
                _compile(dispatcher, compiling=compiling)
            except Exception as error:  # unpickling a damaged file can raise anything
                if isinstance(error, _NotCached) or is_out_of_memory(error):
                    raise
                _delete_cache(dispatcher, f"*{dispatcher.py_func.__qualname__}*")
                _compile(dispatcher, compiling=compiling)
            dispatcher.disable_compile()  # arrays of another type are a bug, not a reason to compile again
            _loaded[module.__name__] = dispatcher
    return _loaded.get(module.__name__)


def _compile(dispatcher: Any, *, compiling: bool) -> None:
    """Load a kernel from the cache. If it is missing, compile it if allowed, or raise `_NotCached`."""
    from numba.core.event import Listener, install_listener

    from .numba_support import entry_signature

    thread = threading.get_ident()

    class CompilationGuard(Listener):
        def on_start(self, event: object) -> None:
            if threading.get_ident() != thread:  # Numba tells every listener about a user's own code too
                return
            if not compiling:
                raise _NotCached
            _announce(stack)

        def on_end(self, event: object) -> None: ...

    with ExitStack() as stack, install_listener("numba:compile", CompilationGuard()):
        dispatcher.compile(entry_signature(dispatcher.py_func))


def _delete_cache(dispatcher: Any, pattern: str, keep: str | None = None) -> None:
    """Delete the cache files that match a pattern, except those with `keep` in their name."""
    if folder := dispatcher.stats.cache_path:
        for path in Path(folder).glob(pattern):
            if path.suffix in (".nbi", ".nbc") and (keep is None or keep not in path.name):
                path.unlink(missing_ok=True)


@contextmanager
def _only_compiler() -> Iterator[None]:
    """Wait for any other process that fills the same cache, if the system can lock its folder."""
    with ExitStack() as stack:
        with suppress(ImportError, OSError):
            import fcntl

            folder = os.open(_dispatcher(search).stats.cache_path or "", os.O_RDONLY)
            stack.callback(os.close, folder)
            fcntl.flock(folder, fcntl.LOCK_EX)
        yield


def compile_all() -> bool:
    """Fill the cache, and delete what earlier sources left in it; return whether all kernels are ready."""
    with _only_compiler():
        ready = [_load(module, compiling=True) for module in _MODULES]
    if all(ready):
        for module in _MODULES:
            _delete_cache(
                _dispatcher(module), f"*{_dispatcher(module).__name__}*", keep=source_digest(module)
            )
    return all(ready)


if __name__ == "__main__":
    from . import compiler  # under its own name, so that the cache refers to an importable module

    sys.exit(0 if compiler.compile_all() else NOT_COMPILABLE)
