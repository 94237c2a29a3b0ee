"""Per-node and per-domain counts of the pods that a matcher selects.

Each placement change updates only the counters of the pod's count class, so the cost of a query is
independent of the number of pods. Memory is bounded: a counter that was dropped is rebuilt from the pods that
its matcher selects.

A *count class* (`unit` in the code) is a set of pods that every matcher treats alike (`index.matchers`).

A `Matcher` gives each count class a weight, and `Bins` maps nodes to topology domains.
"""

from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..definitions.domains import Bins
from ..index.matchers import CountClassMembers, Matcher

if TYPE_CHECKING:
    from collections.abc import Sequence

    from numpy.typing import NDArray

_Key = tuple[int, bool, Bins | None]
"""Identifies a counter: the matcher's number, whether terminating pods are excluded, and the domains."""

_MAX_CELLS: Final = 2**21
"""The total length of the counters of one state; beyond it, all are dropped."""


class _Update(NamedTuple):
    """How a pod of one count class changes one counter; `bin_of_node` is None for a counter by node."""

    counts: Ints
    bin_of_node: "Sequence[int] | None"
    weight: int


class Counters:
    """The counters of one state, each created on first use.

    Parameters
    ----------
    unit_of : int64[P]
        The count class of each pod.
    n_nodes : int
    """

    __slots__ = ("_cells", "_counters", "_keys_of_unit", "_members", "_n_nodes", "_updates")

    def __init__(self, unit_of: Ints, n_nodes: int) -> None:
        self._members = CountClassMembers(unit_of)
        self._n_nodes = n_nodes
        self._cells = 0
        self._counters: dict[_Key, tuple[Matcher, Ints]] = {}
        self._keys_of_unit: dict[
            int, tuple[_Key, ...]
        ] = {}  # by count class, the counters that it matters to
        # A cache for `change`, by count class and by whether the counters exclude terminating pods.
        self._updates: dict[tuple[int, bool], tuple[_Update, ...]] = {}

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
        excludes_terminating = terminating is not None
        key = (matcher.number, excludes_terminating, bins)
        entry = self._counters.get(key)
        if entry is None:
            if self._cells > _MAX_CELLS:
                self._cells = 0
                self._counters = {}
                self._keys_of_unit = {}
                self._updates = {}
            entry = self._counters[key] = (matcher, self._count(matcher, bins, node_of, terminating))
            self._cells += len(entry[1])
            for unit in matcher.weight_by_count_class:
                self._keys_of_unit[unit] = (*self._keys_of_unit.get(unit, ()), key)
                self._updates.pop((unit, excludes_terminating), None)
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
        updates = self._updates.get((unit, alive))
        if updates is None:
            entries = []
            for key in self._keys_of_unit.get(unit, ()):
                _, excludes_terminating, bins = key
                if excludes_terminating == alive:
                    matcher, counts = self._counters[key]
                    entries.append(
                        _Update(
                            counts, None if bins is None else bins.of, matcher.weight_by_count_class[unit]
                        )
                    )
            updates = self._updates[unit, alive] = tuple(entries)
        for counts, bin_of_node, weight in updates:
            counts[n if bin_of_node is None else bin_of_node[n]] += by * weight

    def register_pods(self, unit_of: Ints) -> None:
        """Register additional pods, which are not on any node yet."""
        self._members = CountClassMembers(unit_of)

    def copy(self) -> "Counters":
        """Return independent counters."""
        other = type(self)(self._members.unit_of, self._n_nodes)
        other._members = self._members  # noqa: SLF001
        other._cells = self._cells  # noqa: SLF001
        other._counters = {key: (matcher, counts.copy()) for key, (matcher, counts) in self._counters.items()}  # noqa: SLF001
        other._keys_of_unit = dict(self._keys_of_unit)  # noqa: SLF001
        return other
