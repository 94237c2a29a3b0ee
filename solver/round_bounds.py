"""The last stage of a round's bounds (`search.final_bounds`), if possible in a process beside the output."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ..runtime.held_interrupts import allowing_interrupts
from .engines.engine import BackgroundTask
from .failures import report

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster
    from .round_clock import RoundClock
    from .search.audit import Audit
    from .search.final_bounds import BoundsSoFar, FinalBounds
    from .search.result import RoundResult

# So that a quick answer does not wait, certificates get at most some seconds or a share of the run so far.
_CERTIFY_SECONDS: Final = 6.0
_ELAPSED_SHARE: Final = 0.25


class RoundBounds:
    """Raises and certifies the bounds of a search's result, between `start` and `finish`."""

    def __init__(self, cluster: Cluster, clock: RoundClock) -> None:
        self._cluster, self._clock = cluster, clock
        self._task: BackgroundTask | None = None
        self._task_costs: tuple[int, ...] = ()  # of the plan that the process has; polishing may improve it

    @cached_property
    def audit(self) -> Audit:
        """The checks of the bounds, whose allowance of time the search shares."""
        from .search.audit import Audit

        return Audit(self._cluster, self._clock.options)

    @property
    def reserved_seconds(self) -> float:
        """The time to leave for the last certificates."""
        return min(self.audit.seconds, _CERTIFY_SECONDS) if self._clock.options.certifier else 0.0

    @property
    def _certifying_seconds(self) -> float:
        return max(_CERTIFY_SECONDS, _ELAPSED_SHARE * self._clock.elapsed)

    def _last_work(self, result: RoundResult) -> FinalBounds:
        """Return the work on those of the search's bounds that apply to a result's outcome."""
        from .search.final_bounds import FinalBounds
        from .search.incumbent import Incumbent

        incumbent = Incumbent.inheriting(self._cluster, result.best, result.valuation, result.bounds)
        self.audit.seconds = min(self.audit.seconds, self._certifying_seconds)
        return FinalBounds(self._cluster, incumbent, self.audit, self._clock.options)

    def start(self, result: RoundResult, *, beside_greedy: bool) -> None:
        """Start a process on a result's bounds, if that is worthwhile. This ends any earlier one."""
        from .search.final_bounds import FinalBounds

        self.close()
        is_claimed = any(bound.proof == "solver only" for bound in result.bounds.values())
        has_work = self.audit.relaxation is not None or (is_claimed and self._clock.options.certifier)
        if result.interrupted or not has_work or not self._clock.forks:
            return
        work = self._last_work(result)
        deadline = self._clock.end_of_work
        # Checks do not delay the answer beside the output, or if an open tier would take the time anyway.
        is_open = any(result.bounds[tier.name].value != tier.value for tier in result.valuation.tiers)
        free_seconds = deadline.remaining if is_open else self._clock.finish_seconds
        self.audit.seconds = min(
            self.audit.seconds + free_seconds, deadline.remaining, self._certifying_seconds
        )
        self._task_costs = result.valuation.costs
        self._task = BackgroundTask(FinalBounds.run, work, deadline)
        if beside_greedy:
            self.give_way()

    def give_way(self) -> None:
        """From now on, let the process use only a core that the others leave free."""
        if self._task is not None:
            self._task.lower_priority()

    def close(self) -> None:
        """End the process."""
        if self._task is not None:
            self._task.close()
        self._task = None

    def discard(self) -> None:
        """Forget all work so far, since the round's limits have changed."""
        self.close()
        vars(self).pop("audit", None)  # where a cached property keeps its value

    def finish(self, result: RoundResult) -> RoundResult:
        """Verify a result's bounds, or take those of the process. Ctrl-C marks the result as interrupted."""
        # The process sends its last report a little after its own deadline.
        end = self._clock.end_of_work.extended_by(self._clock.finish_seconds / 4)

        def take(answer: BoundsSoFar) -> None:
            nonlocal result
            bounds, notes, _ = answer
            report(notes)
            result = replace(result, bounds=bounds)

        try:
            with allowing_interrupts():
                answer = None
                if self._task and not result.interrupted:
                    if answer := self._task.last_report(end):
                        take(answer)
                        *_, statistics = answer
                        result = replace(result, methods=(*result.methods, statistics))
                    self.audit.seconds = min(self.audit.seconds, end.remaining)
                if not (result.interrupted or (answer and self._task_costs == result.valuation.costs)):
                    work = self._last_work(result)
                    with self._clock.under_work_limit():
                        work.run(self._clock.end_of_work, take)
        except KeyboardInterrupt:
            result = replace(result, interrupted=True)
        if result.interrupted:
            return replace(result, bounds=self._last_work(result).incumbent.bounds())
        return result
