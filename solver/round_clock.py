"""The clock of one round: when its search ends, and when each step after the search does.

To *finish* a plan is to build and replay it. The other steps pass over the same plan, so their time is given
in finishes, and the deadlines are counted back from the time limit:

    search │ polishing │ finish │ root causes, analyses │ printing │ limit
"""

from __future__ import annotations

import sys
from contextlib import contextmanager
from dataclasses import replace
from itertools import accumulate
from math import inf
from typing import TYPE_CHECKING, Final

from ..runtime.deadline import NEVER, Deadline, monotonic
from ..runtime.interrupts import run_to_the_end
from ..runtime.memory import bulk_allocation
from ..runtime.timetable import Timetable, at_least_quick, pass_seconds, preference_seconds
from ..runtime.work import is_metering, metering
from .engines.engine import has_spare_core

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from ..models.plan import Stats
    from .options import SolveOptions


#: The share of a work limit for the steps after the search, and the most time for a note.
OPTIONAL_SHARE: Final = 0.1
# A finish passes a plan's steps through the filters this often: for its roles, and twice to replay it.
_PASSES_PER_FINISH: Final = 3
# The most of the limit for the analyses, and for all steps after the search.
_MAX_ANALYSIS_SHARE: Final = 0.3
_MAX_RESERVED_SHARE: Final = 0.5
# A run that has taken this long starts processes for its optional work.
_FORK_SECONDS: Final = 4.0


class RoundClock(Timetable):
    """The deadlines of a run that starts now.

    `analysis_finishes` has the time of each of the caller's analyses, in their order. `interrupted` says
    whether Ctrl-C has ended the time.
    """

    def __init__(self, options: SolveOptions, loading_seconds: float = 0.0) -> None:
        is_timed = options.work_limit is None
        super().__init__(options.time_limit, is_timed=is_timed, outer_limit=options.outer_time_limit)
        self.options, self._loading_seconds = options, loading_seconds
        self.interrupted = False
        self.measured_finish: float | None = None
        self.replay_seconds = 0.0  # of the latest pass of a plan through the filters
        self.encoding_seconds = 0.0  # to group the pods into classes, if that precedes the search
        self.analysis_finishes: Sequence[float] = ()
        self._work_done = 0.0  # under a work limit

    @property
    def finish_seconds(self) -> float:
        """The time of a finish, which reads the cluster and passes over the plan.

        The best plan may have far more steps than the one whose finish was measured.
        """
        if self.options.work_limit is not None:
            return 0.0
        reading_seconds = pass_seconds(self.indexing_seconds + self.encoding_seconds, 0)
        return max(self.measured_finish or 0.0, reading_seconds + _PASSES_PER_FINISH * self.replay_seconds)

    @property
    def short_step_seconds(self) -> float:
        """The time to undo needless evictions, to find the root causes, or to print the answer."""
        return self.finish_seconds / 2

    @property
    def reserved_seconds(self) -> float:
        """The time of the steps after the search that always run."""
        return self.finish_seconds + 3 * self.short_step_seconds

    @property
    def analysis_seconds(self) -> float:
        """The time that the analyses add to that of the root causes. Those that cannot end get none."""
        totals = (n * self.finish_seconds for n in accumulate(self.analysis_finishes))
        seconds = max((each for each in totals if each <= _MAX_ANALYSIS_SHARE * self.time_limit), default=0.0)
        return max(seconds - self.short_step_seconds, 0.0) if self.can_fork else seconds

    @property
    def preference_seconds(self) -> float:
        """The time for the cost of preferences, however late the run is."""
        return preference_seconds(self.options.outer_time_limit or self.options.time_limit)

    @property
    def can_fork(self) -> bool:
        """Whether a core is free, and a child process would inherit this one's memory."""
        return sys.platform == "linux" and has_spare_core(self.options)

    @property
    def forks(self) -> bool:
        """Whether optional work that starts now gets a process."""
        return self.can_fork and self.elapsed >= _FORK_SECONDS

    def end_of_search(self, optional_seconds: float) -> Deadline:
        """Return when the search must end, if some seconds of optional work follow it."""
        limit = self.options.time_limit
        seconds = OPTIONAL_SHARE * limit if is_metering() else self.reserved_seconds + optional_seconds
        return Deadline(self.start + limit).reserving(min(seconds, _MAX_RESERVED_SHARE * limit))

    @property
    def end_of_work(self) -> Deadline:
        """When all optional work ends, so that the answer can be printed."""
        if self.options.work_limit is not None and not is_metering():
            return NEVER
        return Deadline(self.start + self.options.time_limit).reserving(self.short_step_seconds)

    @property
    def end_of_finish(self) -> Deadline:
        """When the finish omits the remaining messages of unscheduled pods."""
        return self.end_of_work.reserving(self.finish_seconds)

    @property
    def end_of_polishing(self) -> Deadline:
        """When the best plan must no longer change."""
        return self.end_of_finish.reserving(self.short_step_seconds + self.analysis_seconds)

    @property
    def note_seconds(self) -> float:
        """The most time for an analysis that a caller adds after the round, and that only feeds a note."""
        if self.options.work_limit:
            return inf
        return at_least_quick(
            Deadline.after(min(OPTIONAL_SHARE * self.time_limit, self.end.remaining))
        ).remaining

    def to_the_end[T](self, work: Callable[[], T]) -> T:
        """Run a step that the answer needs, deferring the first Ctrl-C."""
        with bulk_allocation():  # a full garbage collection costs as much as building the plan
            result, interrupted = run_to_the_end(work)
        self.interrupted |= interrupted
        return result

    def timed(self, stats: Stats, start: float, **fields: object) -> Stats:
        """Return a plan's statistics with its time, whether Ctrl-C was received, and further fields."""
        seconds = round(self._loading_seconds + monotonic() - start, 3)
        return stats.model_copy(update={"wall_seconds": seconds, "interrupted": self.interrupted, **fields})

    @contextmanager
    def under_work_limit(self) -> Iterator[None]:
        """Let the block count work instead of time, if there is a work limit.

        In the block, `monotonic()` returns work units counted from 0, and the work limit serves as the time
        limit. One local worker makes the run repeatable.
        """
        options, start = self.options, self.start
        if options.work_limit is None:
            yield
            return
        self.options = replace(options, time_limit=options.work_limit, workers=1, engine="local", dask=None)
        self.start = -self._work_done
        try:
            with metering():
                yield
                self._work_done += monotonic()
        finally:
            self.options, self.start = options, start
