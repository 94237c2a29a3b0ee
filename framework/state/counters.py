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
from ..index.matchers import CountClassMembers, Matcher, signed_sum

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from numpy.typing import NDArray

_Key = tuple[int, bool, Bins | None]
"""Identifies a counter: the matcher's number, whether terminating pods are excluded, and the domains."""

_SHORT: Final = 16
"""A counter of at most this length, such as one by zone, takes less memory than its matcher, and is kept."""

_MAX_CELLS: Final = 2**21
"""The total length of the other counters of one state; beyond it, the oldest are dropped."""

_MAX_COPIED_CELLS: Final = 2**17
"""Beyond this total length, a copy starts empty: it needs few of the counters, and builds them again."""

_MAX_COPIED_COUNTERS: Final = 64
"""Likewise for their number."""


class _Counter(NamedTuple):
    """The counts of one key; `bin_of_node` is None for a counter by node."""

    counts: Ints
    weight_by_count_class: Mapping[int, int]
    bin_of_node: Sequence[int] | None
    excludes_terminating: bool


class Counters:
    """The counters of one state, each created on first use.

    Parameters
    ----------
    members : CountClassMembers
    n_nodes : int
    """

    __slots__ = ("_cells", "_counters", "_long", "_members", "_n_nodes", "keys_by_class")

    def __init__(self, members: CountClassMembers, n_nodes: int) -> None:
        self._members = members
        self._n_nodes = n_nodes
        self._counters: dict[_Key, _Counter] = {}
        self._long: deque[_Key] = deque()  # the counters that may be dropped, the oldest first
        self._cells = 0  # their total length
        # The counters to which the pods of each count class contribute.
        self.keys_by_class: dict[int, tuple[_Key, ...]] = {}

    def get(
        self,
        matcher: Matcher,
        bins: Bins | None,
        node_of: NDArray[np.int32],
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
        if matcher.parts:
            return signed_sum(matcher.parts, lambda part: self.get(part, bins, node_of, terminating))
        excludes_terminating = terminating is not None
        key = (matcher.number, excludes_terminating, bins)
        if (cached := self._counters.get(key)) is not None:
            return cached.counts
        while self._cells > _MAX_CELLS:
            self._drop(self._long.popleft())
        counts = self._count(matcher, bins, node_of, terminating)
        bin_of_node = None if bins is None else bins.of
        self._counters[key] = _Counter(
            counts, matcher.weight_by_count_class, bin_of_node, excludes_terminating
        )
        if len(counts) > _SHORT:
            self._long.append(key)
            self._cells += len(counts)
        for count_class in matcher.weight_by_count_class:
            self.keys_by_class[count_class] = (*self.keys_by_class.get(count_class, ()), key)
        return counts

    def tally(
        self, matcher: Matcher, bins: Bins, node_of: NDArray[np.int32], terminating: Bools | None
    ) -> Ints:
        """Return a new array of the counts by bin. For a few pods in many bins, a counter would cost more."""
        if bins.size > _SHORT and self._members.if_few(matcher) is not None:
            return self._count(matcher, bins, node_of, terminating)[: bins.size]
        return self.get(matcher, bins, node_of, terminating)[: bins.size].copy()

    def in_bin(self, matcher: Matcher, bins: Bins, number: int, node_of: NDArray[np.int32]) -> int:
        """Return one bin's count, including terminating pods. A few pods are counted without a counter."""
        if matcher.parts:
            return sum(sign * self.in_bin(part, bins, number, node_of) for part, sign in matcher.parts)
        if (counts := self.sparse(matcher, bins, node_of, None)) is not None:
            return counts.get(number, 0)
        return self.get(matcher, bins, node_of, None).item(number)

    def sparse(
        self, matcher: Matcher, bins: Bins, node_of: NDArray[np.int32], terminating: Bools | None
    ) -> dict[int, int] | None:
        """Return the nonzero counts by bin, without a counter; None unless the matcher has few pods."""
        if (pairs := self._members.if_few(matcher)) is None:
            return None
        counts: dict[int, int] = {}
        bin_of_node = bins.of
        for pod, weight in pairs:
            if (n := node_of.item(pod)) >= 0 and (terminating is None or not terminating[pod]):
                number = bin_of_node[n]
                counts[number] = counts.get(number, 0) + weight
        counts.pop(bins.size, None)  # the nodes that are in no bin
        return counts

    def _drop(self, key: _Key) -> None:
        counter = self._counters.pop(key)
        self._cells -= len(counter.counts)
        for count_class in counter.weight_by_count_class:
            self.keys_by_class[count_class] = tuple([k for k in self.keys_by_class[count_class] if k != key])

    def _count(
        self, matcher: Matcher, bins: Bins | None, node_of: NDArray[np.int32], terminating: Bools | None
    ) -> Ints:
        counts: Ints = np.zeros(self._n_nodes if bins is None else bins.size + 1, dtype=np.int64)
        if (pairs := self._members.if_few(matcher)) is not None:
            cells = counts.data
            for pod, weight in pairs:
                if (n := node_of.item(pod)) >= 0 and (terminating is None or not terminating.item(pod)):
                    cells[n if bins is None else bins.of[n]] += weight
            return counts
        pods, weights = self._members.of(matcher)
        nodes = node_of[pods]
        counted = nodes >= 0 if terminating is None else (nodes >= 0) & ~terminating[pods]
        positions = nodes[counted] if bins is None else np.asarray(bins.of)[nodes[counted]]
        np.add.at(counts, positions, weights[counted])
        return counts

    def change(self, count_class: int, n: int, by: int, alive_by: int) -> None:
        """Add `by` to a count class's pods on node n, and `alive_by` to those that are not terminating."""
        for key in self.keys_by_class.get(count_class, ()):
            counts, weights, bin_of_node, excludes_terminating = self._counters[key]
            if difference := alive_by if excludes_terminating else by:
                counts[n if bin_of_node is None else bin_of_node[n]] += difference * weights[count_class]

    def register_pods(self, members: CountClassMembers) -> None:
        """Register additional pods, which are not on any node yet."""
        self._members = members

    def copy(self) -> Counters:
        """Return independent counters."""
        other = type(self)(self._members, self._n_nodes)
        if self._cells > _MAX_COPIED_CELLS or len(self._counters) > _MAX_COPIED_COUNTERS:
            return other
        other._cells, other._long = self._cells, self._long.copy()  # noqa: SLF001
        other._counters = {key: _Counter(c.counts.copy(), *c[1:]) for key, c in self._counters.items()}  # noqa: SLF001
        other.keys_by_class = dict(self.keys_by_class)
        return other
