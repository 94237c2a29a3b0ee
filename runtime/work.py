"""Deterministic work units, which replace seconds in a search with a work limit.

While a meter is running, `deadline.monotonic` reads it instead of the clock. Each reading costs a little,
and solvers and inner loops charge for what they did. The search runs in one thread at a time, so every time
limit ends at the same step on every run.
"""

from __future__ import annotations

from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

from ..models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from concurrent.futures import Executor


# The units that are charged for each kind of work.
READING: Final = 2e-4  # reading the clock
MOVE: Final = 1e-4  # a move of local search in Python
STEP: Final = 2e-6  # a step of the compiled local search
OPERATION: Final = 4e-9  # an operation of the node relaxation's kernel
ROUND: Final = 1e-3  # the fixed cost of one round of the node relaxation
PER_SOLVER_CALL: Final = 5e-3  # a call of an external solver
PER_MODEL_ENTRY: Final = 3e-5  # a variable or row in that call
PER_DETERMINISTIC_SECOND: Final = 2.0  # one unit of CP-SAT's deterministic time
PER_PIVOT_ROW: Final = 5e-8  # one simplex iteration on one row


@dataclass
class Meter:
    """The work done so far."""

    units: float = 0.0


meter: ContextVar[Meter | None] = ContextVar("meter", default=None)


def is_metering() -> bool:
    """Whether work is being counted instead of time."""
    return meter.get() is not None


def charge(units: float) -> None:
    """Count work, if a meter is running."""
    if (running := meter.get()) is not None:
        running.units += units


@contextmanager
def metering() -> Iterator[None]:
    """Count work instead of time within the block."""
    token = meter.set(Meter())
    try:
        yield
    finally:
        meter.reset(token)


@contextmanager
def refunded() -> Iterator[None]:
    """Set the meter back after a block, so that the block's work does not change the search around it."""
    running = meter.get() or Meter()
    units = running.units
    try:
        yield
    finally:
        running.units = units


def thread_pool(workers: int) -> Executor:
    """Return a pool of threads; under a meter, tasks run at once in the calling thread."""
    from concurrent.futures import Executor, Future, ThreadPoolExecutor

    class Inline(Executor):
        def submit[**P, T](self, fn: Callable[P, T], /, *args: P.args, **kwargs: P.kwargs) -> Future[T]:
            future: Future[T] = Future()
            future.set_result(fn(*args, **kwargs))
            return future

    return Inline() if is_metering() else ThreadPoolExecutor(workers)
