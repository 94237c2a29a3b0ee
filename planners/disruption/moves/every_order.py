"""Search a small drain exhaustively: every order of its steps, and every target node.

The search finds a valid order, proves that there is none, or reaches its limit. An evicted pod's
*replacement* is the pending pod that its controller creates.
"""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING, Final, NamedTuple

from ....framework.state.moves import Cordon, Uncordon
from ....solver.ordering.depth_first import DfsResult, Verdict, depth_first
from .sequence import Position, next_steps

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ....framework.state.moves import Change
    from .task import DrainTask

#: States expanded before the search gives up.
EFFORT: Final = 3_000


class _Drain(NamedTuple):
    """A position, with the nodes whose drain has not begun and the cordoned nodes that are being drained."""

    position: Position
    todo: frozenset[int]
    draining: frozenset[int]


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
        start = _Drain(Position(self._task.start()), nodes - draining, draining)
        result = depth_first(self, start, self._effort)
        if result.verdict is not Verdict.FOUND:
            return result
        cordons = map(Cordon, sorted(draining - self._task.initially_cordoned))
        return DfsResult(result.verdict, (*cordons, *result.moves))

    def is_goal(self, drain: _Drain) -> bool:
        """Whether every node is drained, and in a rolling drain uncordoned again."""
        (state, unbound, below_quorum), todo, draining = drain
        if unbound or below_quorum or todo or (self._task.is_rolling and draining):
            return False
        return not any(self._task.movable_on(state, n) for n in draining)

    def key(self, drain: _Drain) -> Hashable:
        """Identify a position."""
        (state, _, below_quorum), todo, draining = drain
        return state.node_of.tobytes(), state.bindings(), below_quorum, todo, draining

    def successors(self, drain: _Drain) -> Iterator[tuple[Sequence[Change], _Drain]]:
        """Try to bind, uncordon, evict and cordon, in that order."""
        task, rules = self._task, self._task.move_cluster.rules
        position, todo, draining = drain
        uncordoned = task.move_cluster.nodes_except(draining | (todo & task.initially_cordoned))
        bindings = product(sorted(position.unbound), uncordoned.nonzero()[0].tolist())
        for steps, after in next_steps(rules, position, bindings=bindings, uncordoned=uncordoned):
            yield steps, _Drain(after, todo, draining)
        if position.below_quorum:  # while a gang is only partly bound, bindings are the only valid steps
            return
        node_of = {pod: n for n in sorted(draining) for pod in task.movable_on(position.state, n)}
        # A virtual machine that migrates live cannot wait for a node, so none is uncordoned meanwhile.
        if task.is_rolling and rules.migrating.isdisjoint(position.unbound):
            for node in sorted(draining.difference(node_of.values())):
                yield [Uncordon(node)], _Drain(position, todo, draining - {node})
        for steps, after in next_steps(rules, position, evictions=node_of):
            yield steps, _Drain(after, todo, draining)
        if len(draining) < (task.nodes_at_a_time or 0):  # only a rolling drain has nodes left to start
            for node in sorted(todo):
                cordon = [] if node in task.initially_cordoned else [Cordon(node)]
                yield cordon, _Drain(position, todo - {node}, draining | {node})
