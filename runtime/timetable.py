"""Keep a run's time limit: end optional steps at their deadline, and say if the limit is too short."""

from __future__ import annotations

from collections import defaultdict
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final, Self

from ..models.notes import Note
from .deadline import Deadline, OutOfTime, monotonic, peek_clock
from .lateness import LATE_SECONDS, ShortLimitNotice, clearly_exceeds, sufficient_limit
from .progress import REPLACEMENTS_PHASE
from .work import is_metering

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from .progress import ProgressListener


UNFINISHED: Final = "finish the baseline (its result is partial)"
"""What `omit` records if a baseline was cut short."""

SEARCH_STAGE: Final = "the search"
"""The stage that takes whatever time is left, and so does not count towards the limit that a note advises."""

# A step of at most this length runs however late it is, so that small answers are always complete.
_QUICK_SECONDS: Final = 1.5
# The share of the time limit for the cost of preferences, and its seconds even if no time is left.
_PREFERENCE_SHARE: Final = 0.05
_MIN_PREFERENCE_SECONDS: Final = 0.1
# Indexing its replacements, a first plan, its replay and the output.
_PASSES_PER_ROUND_OF_MOVES: Final = 4


def pass_seconds(indexing_seconds: float, share_of_pods: float = 1.0) -> float:
    """Return the time of one pass over a planner's plan, which places a share of the round's pods.

    Ordering, replaying and printing a plan are each a pass. It reads the indexed cluster, which takes half of
    the measured time of indexing, and spends as long on each placed pod as indexing did.
    """
    return (0.5 + share_of_pods) * indexing_seconds


def is_quick(seconds: float) -> bool:
    """Whether a step of about some seconds runs however late it is."""
    return seconds <= _QUICK_SECONDS or is_metering()


def at_least_quick(deadline: Deadline) -> Deadline:
    """Return the deadline for a step that starts now, extended so that a quick one always finishes."""
    return max(deadline, Deadline.after(_QUICK_SECONDS))


def preference_seconds(time_limit: float) -> float:
    """Return the most time for the cost of preferences."""
    return max(_PREFERENCE_SHARE * time_limit, _MIN_PREFERENCE_SECONDS)


class Timetable:
    """The clock of a run that starts now. As a context manager, it clears its remark on the terminal.

    A run with a work limit, which is not `is_timed`, is never late. `outer_limit` is the limit of the planner
    that this run is part of; only that can be reported as too short.

    Attributes
    ----------
    end : Deadline
        When the answer must have been printed.
    indexing_seconds : float
        The time that indexing the round took, which is the measure of the other steps (`pass_seconds`).
    """

    def __init__(self, time_limit: float, *, is_timed: bool = True, outer_limit: float | None = None) -> None:
        self.time_limit, self.start = time_limit, monotonic()
        self.end = Deadline(self.start + time_limit)
        self.indexing_seconds = 0.0
        self._is_timed, self._outer_limit = is_timed and not is_metering(), outer_limit or time_limit
        self._grace_seconds = _QUICK_SECONDS
        self._omitted: dict[str, None] = {}
        self._stage_seconds: defaultdict[str, float] = defaultdict(float)
        self._output_seconds = self._full_output_seconds = 0.0
        self._needed_seconds = 0.0  # for a first answer, if the limit is too short
        self._notice = ShortLimitNotice()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Remove the remark from the progress line."""
        self._notice.close()

    @property
    def elapsed(self) -> float:
        """The seconds since the start."""
        return peek_clock() - self.start

    @property
    def output_seconds(self) -> float:
        """The time that the steps after the search are expected to take, apart from the optional ones."""
        return self._output_seconds

    @property
    def before_output(self) -> Deadline:
        """When the search and the optional steps must end."""
        return self.end.reserving(self.output_seconds)

    # -- the early warning --

    def expect(self, *, first_plan_seconds: float, output_seconds: float) -> None:
        """After indexing, record the time for a first plan and for the output; warn if that is late."""
        # With too little time, the plan is small, and so is its output.
        self._output_seconds = min(output_seconds, max(self.time_limit - self.elapsed, 0) / 2)
        self._full_output_seconds = output_seconds
        self.end_stage("indexing")
        self.warn_unless_time_for(first_plan_seconds)

    def warn_unless_time_for(self, seconds: float) -> None:
        """Say that the limit is too short, unless some more seconds and the output fit; or take that back."""
        self.expect_answer_after(self.elapsed + seconds + self._full_output_seconds)

    def expect_answer_after(self, seconds: float) -> None:
        """Show, revise or remove the remark, given the time of all steps that always finish."""
        is_short = self._is_timed and seconds > max(self._outer_limit, LATE_SECONDS)
        self._needed_seconds = seconds if is_short else 0.0
        self._notice.close()
        if is_short:
            self._notice.show(seconds)

    def watching_moves(self, listener: ProgressListener) -> ProgressListener:
        """Wrap the listener of a first round of moves, to warn once the input alone has been indexed."""

        def watch(phase: str, done: int = 0, total: int = 0) -> None:
            listener(phase, done, total)
            if phase == REPLACEMENTS_PHASE and not self._stage_seconds:
                self.warn_unless_time_for(_PASSES_PER_ROUND_OF_MOVES * pass_seconds(self.elapsed))

        return watch

    # -- optional steps --

    def optional[T](self, purpose: str, step: Callable[[], T], deadline: Deadline | None = None) -> T | None:
        """Run a step, and abort it at a deadline (`before_output` by default); None if it is aborted.

        All steps together may overrun by a short grace period, so that small answers are always complete.
        """
        if is_metering():
            return step()
        on_time = max(deadline or self.before_output, Deadline.after(0))
        end = on_time.extended_by(self._grace_seconds) if on_time.remaining < _QUICK_SECONDS else on_time
        try:
            with suppress(OutOfTime), end.enforced():
                if not end.expired:
                    return step()
        finally:
            self._grace_seconds = max(self._grace_seconds + min(on_time.remaining, 0.0), 0.0)
        self.omit(purpose)
        return None

    def omit(self, purpose: str) -> None:
        """Record that there was no time for something, given as the words after "to"."""
        self._omitted[purpose] = None

    def remarks(self) -> dict[str, tuple[str, ...]]:
        """Return the `notes` and `omitted_steps` of an answer that moves pods."""
        return {"notes": self.notes(), "omitted_steps": tuple(self._omitted)}

    # -- the notes --

    def end_stage(self, stage: str) -> None:
        """Charge a stage with all time that no other has been charged with."""
        self._stage_seconds[stage] += self._uncharged_seconds

    def end_search(self) -> None:
        """End the stage of a planner's search."""
        self.end_stage("the baseline and the search" if self._stage_seconds else "indexing and the search")

    @contextmanager
    def charging(self, stage: str) -> Iterator[None]:
        """Charge a block's time to a stage, except the time of the stages within it."""
        earlier_seconds = self._uncharged_seconds
        try:
            yield
        finally:
            self._stage_seconds[stage] += self._uncharged_seconds - earlier_seconds

    @property
    def _uncharged_seconds(self) -> float:
        return self.elapsed - sum(self._stage_seconds.values())

    def notes(
        self,
        fixed_steps: str = "indexing, a first plan",
        last_stage: str = "finishing",
        baseline_seconds: float = 0.0,
    ) -> tuple[str, ...]:
        """Return the notes on omitted steps, and on a time limit that was clearly exceeded.

        `fixed_steps` names the steps that always finish. The time since the end of the others goes to the
        `last_stage`. `baseline_seconds` is the time of a baseline that the search has waited for.
        """
        notes = []
        is_late = self._is_timed and clearly_exceeds(self.elapsed, self.time_limit)
        if self._omitted:
            has_advice = self._needed_seconds and not is_late
            advice = f"; raise it to {sufficient_limit(self._needed_seconds)} s" if has_advice else ""
            notes.append(f"the time limit left no time to {', or to '.join(self._omitted)}{advice}")
        if is_late:
            stages = {**self._stage_seconds, last_stage: self._uncharged_seconds}
            times = ", ".join(f"{name} {seconds:.1f} s" for name, seconds in stages.items())
            # Steps that cannot be aborted also delay the search, so the advice exceeds this run's time.
            fixed_seconds = max(self.elapsed - stages.get(SEARCH_STAGE, 0.0), self.elapsed / 2)
            fixed_seconds = max(fixed_seconds, self._needed_seconds, baseline_seconds)
            text = (
                f"the time limit of {self.time_limit:g} s was exceeded: {times}; {fixed_steps} and the "
                f"replay always finish, so raise the limit to {sufficient_limit(fixed_seconds)} s"
            )
            notes.append(Note(text, "late"))
        return tuple(notes)
