"""Search a small drain exhaustively: every order of its steps, and every target node.

The search finds a valid order, proves that there is none, or reaches its limit. An evicted pod's
*replacement* is the pending pod that its controller creates.
"""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING, Final, NamedTuple

from ....framework.state.moves import Bind, Cordon, Uncordon
from ....solver.ordering.depth_first import DfsResult, Verdict, depth_first
from .sequence import applied, evictions, fits

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ....framework.state.moves import Change
    from ....framework.state.state import State
    from .task import DrainTask

#: States expanded before the search gives up.
EFFORT: Final = 3_000


class _Position(NamedTuple):
    """A state of the search: a partly completed drain.

    Attributes
    ----------
    todo, draining : frozenset of int
        Nodes whose drain has not begun, and the cordoned nodes that are being drained.
    pending : dict
        Maps each replacement that is not yet bound to the evicted pod and its former node.
    below_quorum : frozenset of int
        Bound replacements whose gang still has fewer than its minimum of members.
    """

    state: State
    todo: frozenset[int]
    draining: frozenset[int]
    pending: dict[int, tuple[int, int]]
    below_quorum: frozenset[int] = frozenset()


class EveryOrder:
    """The search space of a drain, in the form that `depth_first` expects."""

    def __init__(self, task: DrainTask, effort: int = EFFORT) -> None:
        self._task = task
        self._effort = effort

    def run(self) -> DfsResult[Change]:
        """Search from the input state."""
        nodes = frozenset(self._task.nodes)
        # A drain that is not rolling cordons all its nodes before the search begins.
        draining = frozenset[int]() if self._task.is_rolling else nodes
        start = _Position(self._task.start(), todo=nodes - draining, draining=draining, pending={})
        result = depth_first(self, start, self._effort)
        if result.verdict is not Verdict.FOUND:
            return result
        cordons = map(Cordon, sorted(draining - self._task.initially_cordoned))
        return DfsResult(result.verdict, (*cordons, *result.moves))

    def is_goal(self, position: _Position) -> bool:
        """Whether every node is drained, and in a rolling drain uncordoned again."""
        if (
            position.pending
            or position.below_quorum
            or position.todo
            or (self._task.is_rolling and position.draining)
        ):
            return False
        return not any(self._task.movable_on(position.state, n) for n in position.draining)

    def key(self, position: _Position) -> Hashable:
        """Identify a position."""
        placement = position.state.node_of.tobytes()
        return (
            placement,
            position.below_quorum,
            position.todo,
            position.draining,
            frozenset(position.pending.items()),
            position.state.bindings(),
        )

    def successors(self, position: _Position) -> Iterator[tuple[Sequence[Change], _Position]]:
        """Try to bind, uncordon, evict and cordon, in that order."""
        task, move_cluster = self._task, self._task.move_cluster
        unschedulable = position.draining | (position.todo & task.initially_cordoned)
        uncordoned = move_cluster.nodes_except(unschedulable)
        for new, node in product(sorted(position.pending), range(move_cluster.cluster.n_nodes)):
            if node not in unschedulable and fits(move_cluster, position.state, new, node, uncordoned):
                rest = {i: origin for i, origin in position.pending.items() if i != new}
                after = applied(position.state, [Bind(new, node)])
                below_quorum = move_cluster.rules.below_quorum(after, {*position.below_quorum, new})
                yield (
                    [Bind(new, node)],
                    position._replace(state=after, pending=rest, below_quorum=below_quorum),
                )
        # While a gang is only partly bound, bindings are the only valid steps.
        if position.below_quorum:
            return
        node_of = {pod: n for n in sorted(position.draining) for pod in task.movable_on(position.state, n)}
        # A virtual machine that migrates live cannot wait for a node, so none is uncordoned meanwhile.
        is_migrating = not move_cluster.rules.migrating.isdisjoint(position.pending)
        if task.is_rolling and not is_migrating:
            for node in sorted(position.draining.difference(node_of.values())):
                yield [Uncordon(node)], position._replace(draining=position.draining - {node})
        for pod, steps, after in evictions(move_cluster, position.state, node_of):
            pending = {**position.pending, move_cluster.replacement_of(pod): (pod, node_of[pod])}
            yield steps, position._replace(state=after, pending=pending)
        max_draining = task.nodes_at_a_time or 0  # only a rolling drain has nodes left to start
        if len(position.draining) < max_draining:
            for node in sorted(position.todo):
                cordon = [] if node in task.initially_cordoned else [Cordon(node)]
                yield (
                    cordon,
                    position._replace(todo=position.todo - {node}, draining=position.draining | {node}),
                )
