"""Per-node and per-domain counts of the pods that a matcher selects.

Each placement change updates only the counters of the pod's count class, so the cost of a query is
independent of the number of pods. Memory is bounded: a counter that was dropped is rebuilt from the pods that
its matcher selects.

A *count class* is a set of pods that every matcher treats alike (`index.matchers`).

A `Matcher` gives each count class a weight, and `Bins` maps nodes to topology domains.
"""

from collections import deque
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

_SHORT: Final = 16
"""A counter of at most this length, such as one by zone, takes less memory than its matcher, and is kept."""

_MAX_CELLS: Final = 2**21
"""The total length of the other counters of one state; beyond it, the oldest are dropped."""

_MAX_COPIED_CELLS: Final = 2**17
"""Beyond this total length, a copy starts empty: it needs few of the counters, and builds them again."""


class _Update(NamedTuple):
    """How a pod of one count class changes one counter; `bin_of_node` is None for a counter by node."""

    counts: Ints
    bin_of_node: "Sequence[int] | None"
    weight: int


class Counters:
    """The counters of one state, each created on first use.

    Parameters
    ----------
    members : CountClassMembers
    n_nodes : int
    """

    __slots__ = ("_cells", "_counters", "_keys_by_class", "_long", "_members", "_n_nodes", "_updates")

    def __init__(self, members: CountClassMembers, n_nodes: int) -> None:
        self._members = members
        self._n_nodes = n_nodes
        self._counters: dict[_Key, tuple[Matcher, Ints]] = {}
        self._long: deque[_Key] = deque()  # the counters that may be dropped, the oldest first
        self._cells = 0  # their total length
        # The counters to which the pods of each count class contribute.
        self._keys_by_class: dict[int, tuple[_Key, ...]] = {}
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
        int64[N], or int64[bins.size + 1] whose last entry counts the nodes that are in no bin
            Read-only, and valid until the state changes.
        """
        excludes_terminating = terminating is not None
        key = (matcher.number, excludes_terminating, bins)
        if (cached := self._counters.get(key)) is not None:
            _, counts = cached
            return counts
        while self._cells > _MAX_CELLS:
            self._drop(self._long.popleft())
        counts = self._count(matcher, bins, node_of, terminating)
        self._counters[key] = (matcher, counts)
        if len(counts) > _SHORT:
            self._long.append(key)
            self._cells += len(counts)
        for count_class in matcher.weight_by_count_class:
            self._keys_by_class[count_class] = (*self._keys_by_class.get(count_class, ()), key)
            self._updates.pop((count_class, excludes_terminating), None)
        return counts

    def _drop(self, key: _Key) -> None:
        matcher, counts = self._counters.pop(key)
        self._cells -= len(counts)
        for count_class in matcher.weight_by_count_class:
            self._keys_by_class[count_class] = tuple(
                [k for k in self._keys_by_class[count_class] if k != key]
            )
            self._updates.pop((count_class, key[1]), None)

    def _count(
        self, matcher: Matcher, bins: Bins | None, node_of: "NDArray[np.int32]", terminating: Bools | None
    ) -> Ints:
        counts: Ints = np.zeros(self._n_nodes if bins is None else bins.size + 1, dtype=np.int64)
        if (pairs := self._members.if_few(matcher)) is not None:
            for pod, weight in pairs:
                if (n := node_of.item(pod)) >= 0 and (terminating is None or not terminating[pod]):
                    counts[n if bins is None else bins.of[n]] += weight
            return counts
        pods, weights = self._members.of(matcher)
        nodes = node_of[pods]
        counted = nodes >= 0 if terminating is None else (nodes >= 0) & ~terminating[pods]
        positions = nodes[counted] if bins is None else np.asarray(bins.of)[nodes[counted]]
        np.add.at(counts, positions, weights[counted])
        return counts

    def change(self, count_class: int, n: int, by: int, *, excludes_terminating: bool) -> None:
        """Add a pod to one of the two families of counters on node n, or remove it.

        One family counts all pods, and the other excludes terminating ones. A pod that is not terminating
        belongs to both, so placing or removing it takes two calls.

        Parameters
        ----------
        count_class, n : int
        by : int
            1 to add the pod, -1 to remove it.
        excludes_terminating : bool
            The family to update.
        """
        if count_class not in self._keys_by_class:
            return
        key = (count_class, excludes_terminating)
        updates = self._updates.get(key)
        if updates is None:
            updates = self._updates[key] = self._find_updates(
                count_class, excludes_terminating=excludes_terminating
            )
        for counts, bin_of_node, weight in updates:
            counts[n if bin_of_node is None else bin_of_node[n]] += by * weight

    def _find_updates(self, count_class: int, *, excludes_terminating: bool) -> tuple[_Update, ...]:
        """Return how a pod of a count class changes each counter of one family."""
        updates = []
        for key in self._keys_by_class.get(count_class, ()):
            _, counter_excludes_terminating, bins = key
            if counter_excludes_terminating == excludes_terminating:
                matcher, counts = self._counters[key]
                bin_of_node = None if bins is None else bins.of
                updates.append(_Update(counts, bin_of_node, matcher.weight_by_count_class[count_class]))
        return tuple(updates)

    def register_pods(self, members: CountClassMembers) -> None:
        """Register additional pods, which are not on any node yet."""
        self._members = members

    def copy(self) -> "Counters":
        """Return independent counters."""
        other = type(self)(self._members, self._n_nodes)
        if self._cells + _SHORT * len(self._counters) > _MAX_COPIED_CELLS:
            return other
        other._cells, other._long = self._cells, self._long.copy()  # noqa: SLF001
        other._counters = {key: (matcher, counts.copy()) for key, (matcher, counts) in self._counters.items()}  # noqa: SLF001
        other._keys_by_class = dict(self._keys_by_class)  # noqa: SLF001
        return other
