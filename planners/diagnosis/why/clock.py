"""Solver options for the steps of one question, which share its deadline."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ....solver.deadline import Deadline

if TYPE_CHECKING:
    from ....solver.options import SolveOptions

LEAST = 0.2
"""Seconds that a question about a round gets although time is out: most are answered at once."""


class Clock:
    """Divides a question's time limit among its solves.

    Parameters
    ----------
    options : SolveOptions
        `time_limit` is that of the whole question; the clock starts now.
    """

    def __init__(self, options: SolveOptions) -> None:
        self._options = options
        self.deadline = Deadline.after(options.time_limit)

    def options(self, share: float = 1.0) -> SolveOptions:
        """Return the options for a step that may use a share of the remaining time."""
        return replace(self._options, time_limit=max(share * self.deadline.remaining, LEAST))
