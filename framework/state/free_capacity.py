"""A table of each node's free resources and pod slots, in which only changed nodes are computed again.

In array shapes, N counts the nodes and R the resources. A pod's *competitors* are the nominated pods for
which it must leave capacity (`nominations`).
"""

from typing import TYPE_CHECKING, Any, Final

import numpy as np
from numpy.typing import NDArray

from ..definitions.arrays import Ints
from ..loops.active import loops_for
from ..loops.free_capacity import update_free_capacity
from .dirty_nodes import NEVER
from .nominations import NominatedUsage

if TYPE_CHECKING:
    from .state import State

POD_SLOTS: Final = -1
"""The row of pod slots in a table of capacity, which follows those of `Cluster.resources`."""

_NODES_PER_COLUMN: Final = 500
"""Computing one column by itself takes as long as this many in bulk."""

_NODES_PER_COMPILED_COLUMN: Final = 20
"""Likewise with the compiled loop."""

_NOBODY: Final = NominatedUsage(np.zeros((0, 0), dtype=np.int64), np.zeros(0, dtype=np.int64))


def free_on(state: State, nodes: Ints | slice) -> NDArray[Any]:
    """Return the free capacity of K nodes, regardless of nominations; int[R + 1, K]."""
    cluster = state.cluster
    slots = cluster.allowed_pods[nodes] - state.pod_count[nodes]
    free: NDArray[Any] = np.empty((len(cluster.resources) + 1, len(slots)), dtype=cluster.dtype)
    np.subtract(cluster.allocatable[:, nodes], state.requested[:, nodes], out=free[:POD_SLOTS])
    free[POD_SLOTS] = slots
    return free


class FreeCapacity:
    """The table for the pods of one priority, or else one that ignores nominations.

    `freed` (int[R + 1, N]) is added to it, and may change only on nodes whose pods change.
    """

    def __init__(self, freed: Ints | None = None) -> None:
        self._freed = freed
        self._table: NDArray[Any] = np.zeros((0, 0))
        self._pods_moment = self._nominations_moment = NEVER

    def of(self, state: State, i: int | None = None) -> NDArray[Any]:
        """Return the capacity that is left beside pod i's competitors; int[R + 1, N], shared.

        It is valid until the next call.
        """
        if i in state.nominated:  # it ignores its own nomination
            return self._computed(state, i)
        pods, nominations = state.dirty_nodes, state.nominations.dirty_nodes
        if self._pods_moment is pods.moment and (i is None or self._nominations_moment is nominations.moment):
            return self._table
        changed = pods.since(self._pods_moment)
        nominated = [] if i is None else nominations.since(self._nominations_moment)
        self._pods_moment, self._nominations_moment = pods.moment, nominations.moment
        nodes = None if changed is None or nominated is None else [*{*changed, *nominated}]
        ratio = _NODES_PER_COMPILED_COLUMN if loops_for(state.cluster) else _NODES_PER_COLUMN
        if nodes is None or (len(nodes) - 1) * ratio > state.cluster.n_nodes:
            self._table = self._computed(state, i)
        elif nodes:
            self._update(state, i, nodes)
        return self._table

    def _computed(self, state: State, i: int | None) -> NDArray[Any]:
        free = free_on(state, slice(None))
        if i is not None and state.nominated:
            competitors = state.nominations.competing_usage(i)
            free[:POD_SLOTS] -= competitors.usage
            free[POD_SLOTS] -= competitors.count
        if self._freed is not None:
            free += self._freed
        return free

    def _update(self, state: State, i: int | None, nodes: list[int]) -> None:
        """Compute the columns of some nodes."""
        cluster, loops = state.cluster, loops_for(state.cluster)
        competitors = state.nominations.competing_usage(i) if i is not None and state.nominated else _NOBODY
        (loops.update_free_capacity if loops else update_free_capacity)(
            np.array(nodes, dtype=np.int64),
            self._table,
            cluster.allocatable,
            cluster.allowed_pods,
            state.requested,
            state.pod_count,
            competitors.usage,
            competitors.count,
            _NOBODY.usage if self._freed is None else self._freed,
        )
