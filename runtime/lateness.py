"""Decide whether a run is late and which limit would do, and say so in the progress line."""

from __future__ import annotations

import math
from typing import Final

from .progress import BACKGROUND_WORK, URGENT_REMARK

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
