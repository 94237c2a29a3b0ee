"""Divide a round's time limit among the stages of `round_run`."""

from __future__ import annotations

import math
import sys
from contextlib import contextmanager
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ..models.tiers import kind_of
from . import predictions
from .deadline import NEVER, Deadline, monotonic
from .engines.engine import has_spare_core
from .plans.replay import replay_moves
from .timetable import Timetable, preference_seconds
from .work import is_metering, metering

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from ..framework.index.cluster import Cluster
    from .options import SolveOptions
    from .plans.greedy_baseline import GreedyResult
    from .plans.objective import ObjectiveVector
    from .spare_core import SpareCoreTask

# The largest shares of the time limit that the search for plans leaves: for output, and for each of polishing
# and the caller's work on the plan.
_MAX_OUTPUT_SHARE: Final = 0.5
_MAX_OPTIONAL_SHARE: Final = 0.1
# So that a quick answer does not wait, certificates get at most some seconds or a share of the run so far.
_CERTIFY_SECONDS: Final = 6.0
_ELAPSED_SHARE: Final = 0.25
# Even if no time is left, these seconds go to undoing needless evictions.
_MIN_REPRIEVE_SECONDS: Final = 1.0
# A note gets at most this share of the time limit, and at least these seconds.
_NOTE_SHARE: Final = 0.05
_MIN_NOTE_SECONDS: Final = 0.3
# With at least these seconds of output, a process for the final bounds is worth starting.
_OVERLAP_SECONDS: Final = 0.3


class RoundTimetable(Timetable):
    """The deadlines of a run that starts now. They follow two estimates, which improve when greedy ends.

    `follow_up` predicts the caller's work on a plan that violates a PDB, from the time for output.
    `n_printed_plans` is 2 if the caller prints greedy's plan too.
    """

    def __init__(
        self, options: SolveOptions, greedy_seconds: Callable[[], float], output_seconds: Callable[[], float]
    ) -> None:
        is_timed = options.work_limit is None
        super().__init__(options.time_limit, is_timed=is_timed, outer_limit=options.outer_time_limit)
        self.options = options
        self.follow_up: predictions.Prediction | None = None
        self.n_printed_plans = 1
        self._greedy_seconds, self._expected_output_seconds = greedy_seconds, output_seconds
        self._work_done = 0.0  # under a work limit

    @property
    def output_seconds(self) -> float:
        """The time to leave for building and replaying the plan."""
        return min(self._expected_output_seconds(), _MAX_OUTPUT_SHARE * self.options.time_limit)

    @property
    def certifying_seconds(self) -> float:
        """The most time that the last certificates are worth."""
        return max(_CERTIFY_SECONDS, _ELAPSED_SHARE * self.elapsed)

    @property
    def note_seconds(self) -> float:
        """The most time for an analysis that only feeds a note."""
        if self.options.work_limit is not None:
            return math.inf
        return max(_MIN_NOTE_SECONDS, min(_NOTE_SHARE * self.options.time_limit, self.end.remaining / 2))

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

    @property
    def overlaps(self) -> bool:
        """Whether the final bounds get a process. It must be forked, to inherit the relaxation."""
        can_fork = sys.platform == "linux" and has_spare_core(self.options)
        return can_fork and self.output_seconds >= _OVERLAP_SECONDS

    def end_of_run(self, value: ObjectiveVector | None = None) -> Deadline:
        """Return when a plan must be complete. The caller may compare it, or follow up on a violation."""
        limit = self.options.time_limit
        violates = value is None or any(t.value for t in value.tiers if kind_of(t.name) == "violations")
        seconds = self.follow_up.seconds(self.output_seconds) if self.follow_up and violates else 0.0
        if self.n_printed_plans > 1:
            seconds += predictions.COMPARING.seconds(self.output_seconds)
        return Deadline(self.start + limit - min(seconds, _MAX_OPTIONAL_SHARE * limit))

    def end_of_bounds(self, value: ObjectiveVector | None) -> Deadline:
        """Return when the work on the final bounds must end."""
        return self.end_of_waiting(value).reserving(predictions.EXPLAINING.seconds(self.output_seconds))

    def end_of_waiting(self, value: ObjectiveVector | None) -> Deadline:
        """Return until when a finished plan waits for a late report on the final bounds."""
        seconds = self.n_printed_plans * predictions.PRINTING.seconds(self.output_seconds)
        return self.end_of_run(value).reserving(seconds)

    def end_of_search(self, audit_seconds: float, value: ObjectiveVector | None = None) -> Deadline:
        """Return when the search for plans must end, given the tiers of its best one."""
        share, output = _MAX_OPTIONAL_SHARE * self.options.time_limit, self.output_seconds
        if is_metering():
            return self.end_of_run().reserving(share)
        # Polishing searches for about as long as greedy takes, and then replays the plan as output does.
        replays = min(2 * output, _MAX_OUTPUT_SHARE * self.options.time_limit)
        finishing = replays + min(self.preference_seconds, share / 2, self._greedy_seconds())
        checks = min(audit_seconds, _CERTIFY_SECONDS) if self.options.certifier else 0.0
        return self.end_of_run(value).reserving(
            max(finishing, checks) if self.overlaps else finishing + checks
        )

    @property
    def preference_seconds(self) -> float:
        """The time for the cost of preferences, however late the run is."""
        return preference_seconds(self.options.outer_time_limit or self.options.time_limit)

    def end_of_polishing(self, value: ObjectiveVector) -> Deadline:
        """Return the deadline for undoing needless evictions."""
        remaining = self.end_of_bounds(value).remaining - self.output_seconds
        return Deadline.after(max(remaining, _MIN_REPRIEVE_SECONDS))

    def end_of_diagnosis(self) -> Deadline:
        """Return the deadline for the messages of unscheduled pods."""
        if self.options.work_limit is not None:
            return NEVER
        return self.end.reserving(predictions.OUTPUT_BY_INDEXING.seconds(self.indexing_seconds))


class RoundEstimates:
    """The two estimates of a timetable, from the time of the earlier stages. It starts after indexing."""

    def __init__(
        self, cluster: Cluster, timetable: RoundTimetable, baseline: SpareCoreTask[GreedyResult]
    ) -> None:
        self._cluster, self._time, self._baseline = cluster, timetable, baseline
        self.preparing_seconds = timetable.indexing_seconds
        self.unrelated_seconds = 0.0  # of the preparation, which do not predict the time for output
        self.last_output_seconds: float | None = None  # measured, once a plan has been built and replayed
        self._searches_at_once = False
        self._n_evictions = 0  # in the best plan so far
        self.decoding_seconds = 0.0
        self._end_of_greedy = timetable.start  # the latest estimate

    def end_preparation(self, *, searches_at_once: bool) -> None:
        """Record that the classes are built, and whether the search starts without greedy's plan."""
        self.preparing_seconds = self._time.elapsed - self.unrelated_seconds
        self._searches_at_once = searches_at_once
        self.expect_greedy_until(self._end_of_greedy)

    def expect_greedy_until(self, end: float) -> None:
        """Record when greedy can end, and warn if the steps that always finish then exceed the limit."""
        self._end_of_greedy, seconds = end, end - self._time.start
        output_seconds = predictions.OUTPUT_BY_INDEXING.seconds(self._time.indexing_seconds)
        if self._baseline.process is None or self._needs_greedy_plan:
            self._time.expect_answer_after(max(seconds, self.preparing_seconds) + output_seconds)
        else:  # the output need not wait for greedy's process
            self._time.expect_answer_after(max(seconds, self.preparing_seconds + output_seconds))

    def end_of_search(
        self, audit_seconds: float, value: ObjectiveVector | None, decoding_seconds: float
    ) -> Deadline:
        """Return when the search must end. It goes on for as long as the answer would wait for greedy."""
        self.decoding_seconds = decoding_seconds
        if value is not None:
            self._n_evictions = sum(tier.value for tier in value.tiers if kind_of(tier.name) == "evicted")
        end = self._time.end_of_search(audit_seconds, value)
        if not self._baseline.is_running:
            return end
        # The plan should be complete when greedy's process ends, which may have output of its own.
        greedy_end = self._end_of_greedy + (self.output_seconds() if self._needs_greedy_plan else 0)
        return end.extended_by(max(greedy_end - self._time.end_of_bounds(value).at, 0))

    @property
    def _needs_greedy_plan(self) -> bool:
        return self._time.n_printed_plans > 1

    def greedy_seconds(self) -> float:
        """Return the time that greedy took, or has taken so far."""
        return self._time.elapsed if self._baseline.is_running else self._baseline.result().seconds

    def output_seconds(self) -> float:
        """Estimate the time for output, from greedy's plan or else from the time to prepare the search."""
        if not self._searches_at_once and not self._baseline.is_running:
            return self._greedy_output_seconds
        n_entries = len(self._cluster.pending) + 2 * self._n_evictions  # an eviction has two steps
        share = n_entries / max(len(self._cluster.pods), 1)
        seconds = predictions.OUTPUT_BY_CLASSES.seconds(self.preparing_seconds, share)
        if self._needs_greedy_plan:
            seconds = predictions.OUTPUT_OF_BOTH_PLANS.seconds(seconds)
        return max(seconds, predictions.OUTPUT_BY_DECODING.seconds(self.decoding_seconds))

    @cached_property
    def _greedy_output_seconds(self) -> float:
        """The time for the output of greedy's plan, as measured or else estimated."""
        limit, greedy = self._time.options.time_limit, self._baseline.result()
        if self._time.options.work_limit is not None or self._time.elapsed >= limit:
            return 0.0
        if self.last_output_seconds is not None:
            return self.last_output_seconds
        start = monotonic()
        replay_moves(self._cluster, greedy.outcome.moves, greedy.outcome.allocations)
        return (
            self._time.indexing_seconds
            + predictions.OUTPUT_BY_REPLAY.seconds(monotonic() - start)
            + predictions.DIAGNOSIS.seconds(greedy.seconds)
        )
