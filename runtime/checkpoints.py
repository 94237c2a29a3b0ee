"""Let a long computation be interrupted without passing it a deadline.

Loops call `checkpoint`. Inside a `checking` block, every few checkpoints call that block's function, which
may raise to abort the computation. Elsewhere, and in other threads, a checkpoint does nothing.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

from ..models.lazy_dataclass import dataclass

# Work between two checks. One unit is a few microseconds, such as creating one variable.
_INTERVAL: Final = 64


@dataclass(slots=True)
class _Checks:
    functions: tuple[Callable[[], object], ...]
    work: int = 0


_active: ContextVar[_Checks | None] = ContextVar("checks", default=None)


@contextmanager
def checking(check: Callable[[], object], *, with_outer: bool = False) -> Iterator[None]:
    """Call `check` at this block's checkpoints, and also the enclosing block's checks if `with_outer`."""
    outer = _active.get()
    token = _active.set(_Checks((check, *outer.functions) if with_outer and outer else (check,)))
    try:
        yield
    finally:
        _active.reset(token)


def checkpoint(work: int = 1) -> None:
    """Count some work, and run the checks if they are due."""
    if (checks := _active.get()) is not None:
        checks.work += work
        if checks.work >= _INTERVAL:
            checks.work = 0
            for check in checks.functions:
                check()


def with_checkpoints[T](items: Iterable[T], work: int = 4) -> Iterator[T]:
    """Yield items, with a checkpoint before each."""
    for item in items:
        checkpoint(work)
        yield item
