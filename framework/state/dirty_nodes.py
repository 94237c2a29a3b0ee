"""A log of changed nodes, with which per-node caches find their stale entries.

A cache remembers the log's position (a `Moment`) at its last update, and later asks which nodes have changed
`since` then.
"""

from itertools import count
from typing import Final, NamedTuple

_series = count(1)

_LONGEST: Final = 4096
"""The longest change log kept; a cache that is further behind is rebuilt."""


class Moment(NamedTuple):
    """A position in one log; invalid for another log, or once entries have been dropped."""

    series: int
    length: int


NEVER: Final = Moment(0, 0)


class DirtyNodes:
    """A log of the nodes whose pods changed."""

    __slots__ = ("_moment", "_nodes", "_series")

    def __init__(self) -> None:
        self._nodes: list[int] = []
        self._series = next(_series)
        self._moment: Moment | None = None  # several caches ask between two changes

    def record(self, n: int) -> None:
        """Record that node n has changed."""
        if len(self._nodes) >= _LONGEST:
            self._nodes.clear()
            self._series = next(_series)
        self._nodes.append(n)
        self._moment = None

    @property
    def moment(self) -> Moment:
        """The current position in the log."""
        if self._moment is None:
            self._moment = Moment(self._series, len(self._nodes))
        return self._moment

    def since(self, moment: Moment) -> list[int] | None:
        """Return the changed nodes, each at least once; None if the log no longer covers them."""
        if moment.series != self._series:
            return None
        return self._nodes[moment.length :]
