"""A cache of node-local filter and score results, keyed by pod class and node load.

A node's *load* is its allocatable resources together with the requests and the number of its pods. With few
kinds of pods the same loads recur often, so a result that depends only on the load can be reused. A result is
the node's *points*, which are its weighted score, or None if the node fails a filter. A node's load is read
once per change, for all classes.
"""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..state.dirty_nodes import NEVER

if TYPE_CHECKING:
    from ..state.state import State

_MAX_ENTRIES: Final = 2**15
"""The maximum number of cached results; beyond it, all are dropped."""

NodeResults = tuple[Bools, Ints]
"""Whether each of some nodes passes, and its points; bool[K], int64[K]."""

Points = int | None
"""A node's points, None if it does not pass."""


class LoadCache:
    """Results cached by class and load; loads are numbered in order of appearance."""

    __slots__ = ("_allocatable", "_moment", "_numbers", "_of_node", "_points", "_size")

    def __init__(self) -> None:
        self._points: dict[int, dict[int, Points]] = {}  # class -> load number -> points
        self._size = 0
        self._numbers: dict[tuple[int, ...], int] = {}  # load -> its number
        self._of_node: dict[int, int] = {}  # node -> the number of its current load
        self._allocatable: dict[int, tuple[int, ...]] = {}
        self._moment = NEVER  # how far the state's log of changed nodes has been read; not at all yet

    def __len__(self) -> int:
        return self._size

    def points(
        self, cls: int, state: State, nodes: Sequence[int], evaluate: Callable[[Ints], NodeResults]
    ) -> list[Points]:
        """Return the points of each node, None for those that do not pass.

        Parameters
        ----------
        cls : int
        state : State
        nodes : sequence of int
        evaluate : callable
            Computes the results of the nodes whose loads are not in the cache.
        """
        self._follow(state)
        of_node = self._of_node
        numbers = [of_node[n] if n in of_node else self._number(state, n) for n in nodes]
        points_by_load = self._points.setdefault(cls, {})
        uncached = [k for k, number in enumerate(numbers) if number not in points_by_load]
        if uncached:
            if self._size + len(uncached) > _MAX_ENTRIES:
                self._clear()
                points_by_load = self._points.setdefault(cls, {})
                numbers = [self._number(state, n) for n in nodes]
                uncached = list(range(len(numbers)))
            passes, points = evaluate(np.array([nodes[k] for k in uncached], dtype=np.int64))
            before = len(points_by_load)
            for k, passed, node_points in zip(uncached, passes.tolist(), points.tolist(), strict=True):
                points_by_load[numbers[k]] = node_points if passed else None
            self._size += len(points_by_load) - before
        return [points_by_load[number] for number in numbers]

    def _clear(self) -> None:
        self._points.clear()
        self._numbers.clear()
        self._of_node.clear()
        self._size = 0

    def _follow(self, state: State) -> None:
        """Forget the loads of the nodes that have changed since the last call."""
        log = state.dirty_nodes
        dirty = log.since(self._moment)
        if dirty is None:  # the log does not reach back that far, so any node may have changed
            self._of_node.clear()
        else:
            for n in dirty:
                self._of_node.pop(n, None)
        self._moment = log.moment

    def _number(self, state: State, n: int) -> int:
        """Read a node's load, and return its number."""
        allocatable = self._allocatable.get(n)
        if allocatable is None:
            cluster = state.cluster
            allocatable = (*cluster.allocatable[:, n].tolist(), cluster.allowed_pods.item(n))
            self._allocatable[n] = allocatable
        load = (
            *allocatable,
            *state.requested[:, n].tolist(),
            *state.nonzero[:, n].tolist(),  # the requests as scored, with defaults for cpu and memory
            state.pod_count.item(n),
        )
        number = self._of_node[n] = self._numbers.setdefault(load, len(self._numbers))
        return number
