"""The progress interface that every long-running step reports to."""

import threading
from collections.abc import Callable
from typing import Final, Protocol

BACKGROUND_WORK: Final[dict[str, Callable[[], bool]]] = {}
"""Work of this process that belongs to no step, by its description, with a test of whether it is running."""

URGENT_REMARK: Final = threading.Event()
"""Set while `BACKGROUND_WORK` has a remark that should not wait for the first progress line."""

REPLACEMENTS_PHASE: Final = "creating the replacements of movable pods"
"""The phase between the two indexes of a round in which pods move."""

FINISHING_PHASE: Final = "finishing the plan"
"""The phase that follows a search."""


class ProgressListener(Protocol):
    """Called periodically during a long step.

    It may raise to abort the step, whose partial result must then be discarded.
    """

    def __call__(self, phase: str, done: int = 0, total: int = 0) -> None:
        """Receive a progress update.

        Parameters
        ----------
        phase : str
            The step and its unit: `greedy: pods`, `reading cluster.yaml: bytes`.
        done, total : int
            Units finished and expected; the total is 0 if unknown.
        """


def ignore_progress(phase: str, done: int = 0, total: int = 0) -> None:
    """Ignore a progress update."""
