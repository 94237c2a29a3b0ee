"""Tell the user that a time limit is too short: early in the progress line, and afterwards in a note."""

from __future__ import annotations

import math
from collections import defaultdict
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from ..models.progress import BACKGROUND_WORK, URGENT_REMARK
from .deadline import peek_clock

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

SEARCH_STAGE: Final = "the search"
# The estimate leaves out greedy's later passes and the search, so a limit that would do is this much longer.
_LIMIT_MARGIN: Final = 2.0
_LIMIT_STEP_SECONDS: Final = 10
# A run is reported as late if it exceeds its time limit by this share, and by at least some seconds.
_LATE_SHARE: Final = 0.05
LATE_SECONDS: Final = 2.0


def clearly_exceeds(seconds: float, time_limit: float) -> bool:
    """Whether a run of some seconds is reported as late."""
    return seconds > time_limit + max(_LATE_SHARE * time_limit, LATE_SECONDS)


def sufficient_limit(fixed_seconds: float) -> int:
    """Return a time limit that leaves time to search, if the steps that always run take some seconds."""
    return math.ceil(_LIMIT_MARGIN * fixed_seconds / _LIMIT_STEP_SECONDS) * _LIMIT_STEP_SECONDS


def overrun_note(limit: float, stages: Mapping[str, float], fixed_steps: str, fixed_seconds: float) -> str:
    """Return the note for a late run, given the seconds of its stages and of the steps that always finish."""
    times = ", ".join(f"{name} {seconds:.1f} s" for name, seconds in stages.items())
    return (
        f"the time limit of {limit:g} s was exceeded: {times}; {fixed_steps} and the replay always finish, "
        f"so raise the limit to {sufficient_limit(fixed_seconds)} s"
    )


class ShortLimitNotice:
    """A remark in the progress line, until `close`."""

    def __init__(self) -> None:
        self._text = ""

    def show(self, fixed_seconds: float) -> None:
        """Say that the limit is too short, and which one would do, unless another notice says so."""
        self.close()
        if URGENT_REMARK.is_set():
            return
        self._text = (
            f"too little time for this input: --time-limit {sufficient_limit(fixed_seconds)} would do"
        )
        BACKGROUND_WORK[self._text] = lambda: True
        URGENT_REMARK.set()

    def close(self) -> None:
        """Remove the remark."""
        if BACKGROUND_WORK.pop(self._text, None):
            URGENT_REMARK.clear()
        self._text = ""


class StageTimes:
    """The seconds that each stage of a round has taken."""

    def __init__(self, indexing_seconds: float) -> None:
        self._seconds: defaultdict[str, float] = defaultdict(float, indexing=indexing_seconds)

    @contextmanager
    def charging(self, stage: str) -> Iterator[None]:
        """Charge a block's time to a stage, except the time of the stages within it."""
        uncharged = peek_clock() - sum(self._seconds.values())
        try:
            yield
        finally:
            self._seconds[stage] += peek_clock() - sum(self._seconds.values()) - uncharged

    def overrun_note(self, limit: float, seconds: float, min_fixed_seconds: float) -> str:
        """Return the note for a run of some `seconds`, which exceeded its limit."""
        stages = {**self._seconds, "finishing and replaying the plan": seconds - sum(self._seconds.values())}
        fixed_seconds = max(seconds - stages.get(SEARCH_STAGE, 0.0), min_fixed_seconds)
        return overrun_note(limit, stages, "greedy", fixed_seconds)
