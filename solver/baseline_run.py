"""One run of greedy for a round, in this process or in another beside the search."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, NamedTuple

from .greedy_pace import GreedyPace
from .lateness import ShortLimitNotice, clearly_exceeds
from .plans.greedy_baseline import greedy_outcome

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..framework.index.cluster import Cluster
    from ..models.progress import ProgressListener
    from .engines.engine import BackgroundTask
    from .lateness import StageTimes
    from .plans.objective import ObjectiveVector
    from .plans.outcome import Outcome
    from .timetable import Timetable

WAITING_PHASE: Final = "waiting for greedy"
"""The wait for greedy's process, as named in the progress line and in the note about a late run."""


class GreedyResult(NamedTuple):
    """Greedy's result. `seconds` includes indexing."""

    outcome: Outcome
    value: ObjectiveVector
    seconds: float


class BaselineRun:
    """Greedy's run. While the round is expected to end too late, the progress line says so, until `close`.

    `fixed_seconds` estimates the time of all steps that always finish, given that until greedy's end.

    Attributes
    ----------
    task : BackgroundTask or None
        A process that sends estimates of its end, and then its `GreedyResult`.
    earliest_end : float
        The latest such estimate, on the monotonic clock.
    announced_seconds : float
        The time of the fixed steps on which the progress line bases its advice; 0 if it gives none.
    """

    def __init__(
        self,
        cluster: Cluster,
        timetable: Timetable,
        stages: StageTimes,
        listener: ProgressListener,
        fixed_seconds: Callable[[float], float],
    ) -> None:
        self._cluster, self._time, self._stages, self._listener = cluster, timetable, stages, listener
        self.task: BackgroundTask | None = None
        self.earliest_end = timetable.start
        self.announced_seconds = 0.0
        self._fixed_seconds = fixed_seconds
        self._result: GreedyResult | None = None
        self._notice = ShortLimitNotice()

    @property
    def is_running(self) -> bool:
        """Whether greedy still runs in its process. This takes in the messages that it has sent."""
        while self._result is None and self.task is not None:
            if self.task.is_busy:
                return True
            if not self._receive(self.task):
                break
        return False

    def result(self) -> GreedyResult:
        """Wait for greedy's result. It is computed here if there is no other process, or that was lost."""
        while self._result is None and self.task is not None:
            self._listener(WAITING_PHASE)
            with self._stages.charging(WAITING_PHASE):
                if not self._receive(self.task):
                    break
        if self._result is None:
            with self._stages.charging("greedy"):
                return self.run_here(self._expect_end_at)
        return self._result

    def run_here(self, report_end: Callable[[float], None]) -> GreedyResult:
        """Run greedy in this process, and regularly report the earliest time at which it can end."""
        listener = GreedyPace(self._listener, report_end)
        outcome, value = greedy_outcome(self._cluster, self._time.options.prefer, listener)
        self._result = GreedyResult(outcome, value, self._time.elapsed)
        return self._result

    def warn_if_late(self) -> None:
        """Show, revise or remove the remark in the progress line."""
        options = self._time.options
        seconds = self._fixed_seconds(self.earliest_end - self._time.start)
        limit = options.outer_time_limit or options.time_limit
        self._notice.close()
        self.announced_seconds = 0.0
        if options.work_limit is None and clearly_exceeds(seconds, limit):
            self.announced_seconds = seconds
            self._notice.show(seconds)

    def close(self) -> None:
        """End the process, and remove the remark from the progress line."""
        self._notice.close()
        if self.task is not None:
            self.task.close()

    def _receive(self, task: BackgroundTask) -> bool:
        """Wait for the next message of greedy's process; return False if that was lost."""
        message = task.receive()
        if isinstance(message, float):
            self._expect_end_at(message)
        else:
            self._result = message
        return message is not None

    def _expect_end_at(self, end: float) -> None:
        self.earliest_end = end
        self.warn_if_late()
