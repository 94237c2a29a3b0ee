"""Keep a planner's time limit: skip optional steps that do not fit, and say if the limit is too short."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final, TypeVar

from ..models.progress import REPLACEMENTS_PHASE
from ..solver.deadline import Deadline, OutOfTime, monotonic, peek_clock
from ..solver.lateness import LATE_SECONDS, ShortLimitNotice, clearly_exceeds, overrun_note, sufficient_limit
from ..solver.work import is_metering

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from ..models.progress import ProgressListener

T = TypeVar("T")

UNFINISHED: Final = "finish the baseline (its result is partial)"
"""What `omit` records if a baseline was cut short."""

# The rest of a round of moves, its first plan and its output, as a multiple of the time to index the input.
_MOVES_PER_INPUT_INDEX: Final = 6.0
# A step of at most this length runs however late it is, so that small answers are always complete.
_QUICK_SECONDS: Final = 1.5


def is_quick(seconds: float) -> bool:
    """Whether a step of about some seconds runs however late it is."""
    return seconds <= _QUICK_SECONDS or is_metering()


def at_least_quick(deadline: Deadline) -> Deadline:
    """Return the deadline for a step that starts now, extended so that a quick one always finishes."""
    return max(deadline, Deadline.after(_QUICK_SECONDS))


class PlannerTimetable:
    """The clock of a planner that starts now. As a context manager, it clears its remark on the terminal.

    Attributes
    ----------
    end : Deadline
        When the answer must have been printed.
    indexing_seconds : float
        The time that indexing the round took. The other steps are estimated in multiples of it.
    output_seconds : float
        The time that the steps after the search are expected to take, apart from the optional ones.
    """

    def __init__(self, time_limit: float) -> None:
        self.time_limit, self.start = time_limit, monotonic()
        self.end = Deadline(self.start + time_limit)
        self.indexing_seconds = self.output_seconds = 0.0
        self._omitted: dict[str, None] = {}
        self._start_of_search = self._end_of_search = self._full_output_seconds = 0.0
        self._needed_seconds = 0.0  # for a first plan, if the limit is too short
        self._notice = ShortLimitNotice()

    def __enter__(self) -> PlannerTimetable:
        return self

    def __exit__(self, *_: object) -> None:
        self._notice.close()

    @property
    def elapsed(self) -> float:
        """The seconds since the start."""
        return peek_clock() - self.start

    @property
    def before_output(self) -> Deadline:
        """When the search and the optional steps must end."""
        return self.end.reserving(self.output_seconds)

    def expect(self, *, first_plan_seconds: float, output_seconds: float) -> None:
        """Record how long the search needs for a first plan, and the steps after it; warn if that is late."""
        # With too little time, the plan is small, and so is its output.
        self.output_seconds = min(output_seconds, max(self.time_limit - self.elapsed, 0) / 2)
        self._start_of_search = self._end_of_search = self.elapsed
        self._full_output_seconds = output_seconds
        self.warn_unless_time_for(first_plan_seconds)

    def warn_unless_time_for(self, seconds: float) -> None:
        """Say that the limit is too short, unless some more seconds and the output fit; or take that back."""
        needed_seconds = self.elapsed + seconds + self._full_output_seconds
        is_short = needed_seconds > max(self.time_limit, LATE_SECONDS) and not is_metering()
        self._needed_seconds = needed_seconds if is_short else 0.0
        self._notice.close()
        if is_short:
            self._notice.show(needed_seconds)

    def watching_moves(self, listener: ProgressListener) -> ProgressListener:
        """Wrap the listener of a first round of moves, to warn once the input alone has been indexed."""

        def watch(phase: str, done: int = 0, total: int = 0) -> None:
            listener(phase, done, total)
            if phase == REPLACEMENTS_PHASE and not self._start_of_search:
                self.warn_unless_time_for(_MOVES_PER_INPUT_INDEX * self.elapsed)

        return watch

    def end_search(self) -> None:
        """Record that the search has ended, for the note about a late run."""
        self._end_of_search = self.elapsed

    def if_time(self, purpose: str, step: Callable[[], T], seconds: float, deadline: Deadline) -> T | None:
        """Run an optional step that takes about some seconds; None if it does not end before a deadline."""
        if is_quick(seconds):
            return step()
        if seconds <= deadline.remaining:
            with suppress(OutOfTime), deadline.enforced():
                return step()
        self.omit(purpose)
        return None

    def has_time(self, purpose: str, seconds: float) -> bool:
        """Whether an optional step of about some seconds, which cannot be aborted, ends before the output."""
        fits = is_quick(seconds) or seconds <= self.before_output.remaining
        if not fits:
            self.omit(purpose)
        return fits

    def omit(self, purpose: str) -> None:
        """Record that there was no time for something, given as the words after "to"."""
        self._omitted[purpose] = None

    def notes(
        self, stages: Mapping[str, float] | None = None, fixed_steps: str = "indexing, a first plan"
    ) -> tuple[str, ...]:
        """Return the notes on omitted steps, and on a time limit that was clearly exceeded.

        A planner with other `stages` gives the seconds of each, and names the steps that always finish.
        """
        notes = []
        is_late = clearly_exceeds(self.elapsed, self.time_limit) and not is_metering()
        if self._omitted:
            has_advice = self._needed_seconds and not is_late
            advice = f"; raise it to {sufficient_limit(self._needed_seconds)} s" if has_advice else ""
            notes.append(f"the time limit left no time to {', or to '.join(self._omitted)}{advice}")
        if is_late:
            fixed_seconds = max(self.elapsed, self._needed_seconds)
            notes.append(overrun_note(self.time_limit, stages or self._stages(), fixed_steps, fixed_seconds))
        return tuple(notes)

    def _stages(self) -> dict[str, float]:
        start, end = self._start_of_search, self._end_of_search
        stages = {"indexing": start, "the baseline and the search": end - start}
        if not start:  # the planner did not call `expect`
            stages = {"indexing and the search": end}
        return stages | {"finishing": self.elapsed - end}
