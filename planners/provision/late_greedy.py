"""Run kube-scheduler on purchases beside the search, if a round is too large to wait for it."""

from __future__ import annotations

from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING

from ...runtime.progress import ignore_progress
from ...solver.spare_core import SpareCoreTask

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...runtime.deadline import Deadline
    from .trial import Counts, ProvisioningProblem, PurchaseEvaluation


class LateGreedy(ExitStack):
    """A queue of purchases, of which a spare core takes one at a time. Leaving its block ends that process.

    Without a spare core, all the work waits for `finish`. Unless it `is_needed`, it ignores all requests.
    `on_evaluation` receives each result.
    """

    def __init__(self, provisioning: ProvisioningProblem, *, is_needed: bool) -> None:
        super().__init__()
        self._provisioning, self._is_needed = provisioning, is_needed
        self.on_evaluation: Callable[[PurchaseEvaluation], None] = lambda _: None
        self._queue: list[Counts] = []
        self._current: SpareCoreTask[PurchaseEvaluation] | None = None

    @property
    def is_running(self) -> bool:
        """Whether it uses the spare core now."""
        return self._current is not None and self._current.is_running

    def request(self, counts: Counts) -> None:
        """Put a purchase first in the queue."""
        if self._is_needed:
            self._queue.append(counts)
            self._start_next()

    def poll(self) -> None:
        """Hand over the evaluation that has arrived, if any."""
        if self._current is not None and self._current.is_ready:
            evaluation = self._provisioning.record(self._current.result())
            self._current = None
            self._start_next()
            self.on_evaluation(evaluation)

    def finish(self, deadline: Deadline) -> None:
        """Hand over the evaluations that arrive before a deadline."""
        while self._current is not None and (evaluation := self._current.result_by(deadline)) is not None:
            self._current = None
            self.on_evaluation(self._provisioning.record(evaluation))
            if not deadline.expired:
                self._start_next()

    def _start_next(self) -> None:
        provisioning = self._provisioning
        while self._current is None and self._queue:
            counts = self._queue.pop()
            if provisioning.with_greedy_plan(counts) is None:
                run = partial(provisioning.run_greedy, counts, ignore_progress)
                self._current = self.enter_context(SpareCoreTask(run, forked=provisioning.has_spare_core))
