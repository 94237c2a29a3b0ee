"""Show a command's progress on stderr while it runs: the current phase, or the state of the search."""

import threading
import time
from collections.abc import Callable
from functools import partial
from types import TracebackType
from typing import IO, Final, NamedTuple, Self

from rich.text import Text

from ...runtime.progress import BACKGROUND_WORK, URGENT_REMARK
from ...solver.options import Progress
from .output import console

#: Seconds before the first update on a terminal, and between updates.
TERMINAL_PACE = (1.0, 0.5)

#: The same if stderr is not a terminal, so that only long runs log progress.
PLAIN_PACE = (15.0, 15.0)

#: Seconds without an update after which a phase may have ended, since phases do not report their end.
STALE_AFTER: Final = 5.0

_MIB: Final = 1 << 20


class Step(NamedTuple):
    """The progress of a phase, as reported to a `runtime.progress.ProgressListener`.

    A phase that counts something is named `activity: unit`, such as `writing: objects`. `total` is 0 if it is
    unknown.
    """

    phase: str
    done: int = 0
    total: int = 0

    def __str__(self) -> str:
        """Format the completed and total counts, if known."""
        activity, colon, unit = self.phase.rpartition(": ")
        if not self.done and not self.total:
            return activity if colon else self.phase
        if unit == "bytes":
            done, total, unit = f"{self.done / _MIB:.0f}", f"{self.total / _MIB:.0f}", "MiB"
        else:
            done, total = f"{self.done:,}", f"{self.total:,}"
        return f"{activity}: {done} of {total} {unit}" if self.total else f"{activity}: {done} {unit}"


class Listener:
    """Receives the progress of a command. This base class prints nothing."""

    def __call__(self, progress: Progress, /) -> None:
        """Receive a tier's incumbent and bound."""

    def watch(self, phase: str, done: int = 0, total: int = 0) -> None:
        """Receive a phase's progress, as a `runtime.progress.ProgressListener`."""


class ProgressReport(Listener):
    """A context manager that serves as the solver's progress callback; `watch` receives phases.

    A terminal shows one live line, and other streams get periodic lines. A separate thread writes them, so
    the clock advances even if the search reports nothing.

    Parameters
    ----------
    file : text stream
        The output, usually stderr.
    pace : tuple of float, optional
        Seconds before the first line and between lines.
    """

    def __init__(self, file: IO[str], pace: tuple[float, float] | None = None) -> None:
        self._console = console(file)
        default_pace = TERMINAL_PACE if self._console.is_terminal else PLAIN_PACE
        self._pace = default_pace if pace is None else pace
        # The last update and its time, in one attribute so that the writing thread reads them together.
        self._latest: tuple[Progress | Step | None, float] = None, time.monotonic()
        self._done = threading.Event()
        self._thread = threading.Thread(target=self._write, daemon=True)

    def __enter__(self) -> Self:
        """Start the clock."""
        self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        """Stop the thread and clear the live line."""
        self._done.set()
        self._thread.join()

    def __call__(self, progress: Progress) -> None:
        """Record the progress of the search."""
        self._latest = progress, time.monotonic()

    def watch(self, phase: str, done: int = 0, total: int = 0) -> None:
        """Record the progress of a phase."""
        self._latest = Step(phase, done, total), time.monotonic()

    def _write(self) -> None:
        first, interval = self._pace
        start = time.monotonic()
        while not self._done.wait(min(first, TERMINAL_PACE[0])):
            if URGENT_REMARK.is_set() or time.monotonic() - start >= first:
                break
        else:
            return
        if self._console.is_terminal:
            with self._console.status("") as status:
                self._repeat(interval, status.update, start)
        else:
            self._repeat(interval, partial(self._console.print, soft_wrap=True), start)

    def _repeat(self, interval: float, show: Callable[[Text], None], start: float) -> None:
        show(self._line(start))
        while not self._done.wait(interval):
            show(self._line(start))

    def _line(self, start: float) -> Text:
        progress, updated = self._latest
        now = time.monotonic()
        background = "".join(f" ({remark})" for remark in current_remarks())
        return Text(describe(progress, now - start, now - updated) + background)


def current_remarks() -> list[str]:
    """Return the remarks that belong to no step, such as a warning that the time limit is too short."""
    return [work for work, is_running in BACKGROUND_WORK.copy().items() if is_running()]


def describe(progress: Progress | Step | None, seconds: float, age: float = 0.0) -> str:
    """Format the elapsed time with the phase, or with the tier, incumbent, bound and gap.

    `age` is the seconds since the update. An old phase or tier name is not presented as the current one.
    """
    if progress is None:
        return f"{seconds:.0f} s  starting"
    if isinstance(progress, Step):
        if age > STALE_AFTER:
            return f"{seconds:.0f} s  working (last step: {Step(progress.phase)})"
        return f"{seconds:.0f} s  {progress}"
    values = [
        f"{name} {value}"
        for name, value in (("best", progress.incumbent), ("bound", progress.bound), ("gap", progress.gap))
        if value is not None
    ]
    if not values and age > STALE_AFTER:
        return f"{seconds:.0f} s  searching"
    return f"{seconds:.0f} s  {progress.tier}" + (": " + ", ".join(values) if values else "")
