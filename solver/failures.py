"""Contain internal errors of a search, so that they do not cost the user the plan already found."""

from __future__ import annotations

import os
import traceback
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ..models.errors import KubestowError, is_interrupt, is_out_of_memory
from ..runtime.deadline import OutOfTime

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

STRICT_ENV_VAR: Final = "KUBESTOW_STRICT"
"""Environment variable that makes every internal error fatal when it is 1. Tests and benchmarks set it."""

_collectors: ContextVar[tuple[list[str], ...]] = ContextVar("collectors", default=())


def is_strict() -> bool:
    """Whether internal errors and withdrawn bounds are fatal."""
    return os.environ.get(STRICT_ENV_VAR) == "1"


@contextmanager
def collecting_errors() -> Iterator[list[str]]:
    """Collect a note for each error that is contained in the block, nested searches included."""
    notes: list[str] = []
    token = _collectors.set((*_collectors.get(), notes))
    try:
        yield notes
    finally:
        _collectors.reset(token)


def collected_notes() -> list[str]:
    """Return the notes of the innermost open collector."""
    return [note for collector in _collectors.get()[-1:] for note in collector]


def report(notes: Iterable[str]) -> None:
    """Add notes, such as those of a worker process, to every open collector."""
    for note in notes:
        for collector in _collectors.get():
            if note not in collector:
                collector.append(note)


@contextmanager
def containing_errors() -> Iterator[None]:
    """Turn an unexpected error into a note, and continue after the block.

    Input errors and interrupts pass through. So does any error if no collector is open.
    """
    try:
        yield
    except KubestowError, OutOfTime:
        raise
    except Exception as error:
        if is_interrupt(error) or not _collectors.get() or is_strict():
            raise
        if is_out_of_memory(error):
            report(["out of memory; a search step was skipped, the result is still valid"])
            return
        frame = traceback.extract_tb(error.__traceback__)[-1]
        last_line = str(error).strip().rpartition("\n")[2]
        cause = f"{type(error).__name__}: {last_line}"
        place = f"{Path(frame.filename).name}:{frame.lineno}"
        report([f"internal error: {cause} ({place}); a search step was skipped, the result is still valid"])
