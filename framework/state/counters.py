"""Per-node and per-domain counts of the pods that a matcher selects.

Each placement change updates only the counters of the pod's count class, so the cost of a query is
independent of the number of pods. Memory is bounded: a counter that was dropped is rebuilt from the pods that
its matcher selects.

A *count class* (`unit` in the code) is a set of pods that every matcher treats alike (`index.matchers`).
"""

from typing import TYPE_CHECKING, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..definitions.domains import Bins
from ..index.matchers import Matcher, UnitMembers

if TYPE_CHECKING:
    from collections.abc import Sequence

    from numpy.typing import NDArray

_Key = tuple[int, bool, Bins | None]
"""Identifies a counter: the matcher's number, whether terminating pods are excluded, and the domains."""

_MAX_CELLS: Final = 2**21
"""The total length of the counters of one state; beyond it, all are dropped."""


class Counters:
    """The counters of one state, each created on first use.

    Parameters
    ----------
    unit_of : int64[P]
        The count class of each pod.
    n_nodes : int
    """

    __slots__ = ("_cells", "_concerned", "_counters", "_keys", "_members", "_n_nodes")

    def __init__(self, unit_of: Ints, n_nodes: int) -> None:
        self._members = UnitMembers(unit_of)
        self._n_nodes = n_nodes
        self._cells = 0
        self._counters: dict[_Key, tuple[Matcher, Ints]] = {}
        self._keys: dict[int, tuple[_Key, ...]] = {}  # by count class, the counters that it matters to
        # A cache for `change`: (count class, alive) -> (counts, bin of each node, weight) of each counter.
        self._concerned: dict[tuple[int, bool], tuple[tuple[Ints, Sequence[int] | None, int], ...]] = {}

    def get(
        self,
        matcher: Matcher,
        bins: Bins | None,
        node_of: "NDArray[np.int32]",
        terminating: Bools | None,
    ) -> Ints:
        """Return a counter.

        Parameters
        ----------
        matcher : Matcher
        bins : Bins or None
            The bins to count by; None counts by node.
        node_of : int32[P]
            The current node of each pod, -1 for none.
        terminating : bool[P] or None
            The pods to exclude; None counts all.

        Returns
        -------
        int64[N], or int64[bins.size + 1] with the count of excluded nodes at the end
            Read-only, and valid until the state changes.
        """
        key = (matcher.number, terminating is not None, bins)
        entry = self._counters.get(key)
        if entry is None:
            if self._cells > _MAX_CELLS:
                self._cells = 0
                self._counters = {}
                self._keys = {}
                self._concerned = {}
            entry = self._counters[key] = (matcher, self._count(matcher, bins, node_of, terminating))
            self._cells += len(entry[1])
            for unit in matcher.by_unit:
                self._keys[unit] = (*self._keys.get(unit, ()), key)
                self._concerned.pop((unit, key[1]), None)
        return entry[1]

    def _count(
        self, matcher: Matcher, bins: Bins | None, node_of: "NDArray[np.int32]", terminating: Bools | None
    ) -> Ints:
        pods, weights = self._members.of(matcher)
        nodes = node_of[pods]
        counted = nodes >= 0 if terminating is None else (nodes >= 0) & ~terminating[pods]
        places = nodes[counted] if bins is None else np.asarray(bins.of)[nodes[counted]]
        counts: Ints = np.zeros(self._n_nodes if bins is None else bins.size + 1, dtype=np.int64)
        np.add.at(counts, places, weights[counted])
        return counts

    def change(self, unit: int, n: int, by: int, *, alive: bool) -> None:
        """Add a pod of count class `unit` to the counters of node n, or remove it.

        Parameters
        ----------
        unit, n : int
        by : int
            1 or -1.
        alive : bool
            Whether to update the counters that exclude terminating pods, or those that include them.
        """
        concerned = self._concerned.get((unit, alive))
        if concerned is None:
            entries = []
            for key in self._keys.get(unit, ()):
                _, excludes_terminating, bins = key
                if excludes_terminating == alive:
                    matcher, counts = self._counters[key]
                    entries.append((counts, None if bins is None else bins.of, matcher.by_unit[unit]))
            concerned = self._concerned[unit, alive] = tuple(entries)
        for counts, place, weight in concerned:
            counts[n if place is None else place[n]] += by * weight

    def follow(self, unit_of: Ints) -> None:
        """Register additional pods, which are not on any node yet."""
        self._members = UnitMembers(unit_of)

    def copy(self) -> "Counters":
        """Return independent counters."""
        other = type(self)(self._members.unit_of, self._n_nodes)
        other._members, other._cells = self._members, self._cells  # noqa: SLF001
        other._counters = {key: (matcher, counts.copy()) for key, (matcher, counts) in self._counters.items()}  # noqa: SLF001
        other._keys = dict(self._keys)  # noqa: SLF001
        return other
