"""Search a small drain exhaustively: every order of its steps, and every target node.

The search finds a valid order, proves that there is none, or reaches its limit. An evicted pod's
*replacement* is the pending pod that its controller creates.
"""

from __future__ import annotations

from collections import Counter
from itertools import product
from typing import TYPE_CHECKING, Final, cast

from ...framework.state.moves import Cordon, Move, Uncordon
from ...outcomes.depth_first import DfsResult, depth_first
from ...outcomes.order_space import Position
from ..moves.sequence import Targets

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...framework.definitions.arrays import Bools
    from ...framework.state.moves import Change
    from ..moves.task import DrainTask

#: States expanded before the search gives up.
EFFORT: Final = 3_000


class EveryOrder:
    """Adds cordons to the steps of `Targets`. A node is `todo` until its drain begins, and then `started`."""

    def __init__(self, task: DrainTask, effort: int = EFFORT) -> None:
        self._task = task
        self._effort = effort
        rules = task.move_cluster.rules
        sources = {i: rules.cluster.pods[i].initial_node for i in task.pods}
        # The gang members that move from other nodes, and the node that each replacement must avoid.
        self._companions = (
            () if task.is_rolling else tuple(i for i, n in sources.items() if n not in task.nodes)
        )
        replaced = {rules.replacement_of(i): sources[i] for i in self._companions}
        self._source = {new: node for new, node in replaced.items() if not rules.may_return(new)}
        classes = {pod: pod for pod in (*task.pods, *rules.replacements)}
        self._moves = Targets(rules, self._uncordoned, victims=classes, class_of=classes, places=Counter())

    def run(self) -> DfsResult[Change]:
        """Search from the input state."""
        start = Position(self._task.start(), (), (), Counter(), todo=frozenset(self._task.nodes))
        # Moves never deallocate a claim.
        return cast("DfsResult[Change]", depth_first(self, start, self._effort))

    def _uncordoned(self, position: Position) -> Bools:
        task = self._task
        return task.move_cluster.nodes_except(position.started | (position.todo & task.initially_cordoned))

    def is_goal(self, position: Position) -> bool:
        """Whether every node is drained, and in a rolling drain uncordoned again."""
        has_nodes_left = position.todo or (self._task.is_rolling and position.started)
        return not has_nodes_left and self._moves.is_goal(position)

    def key(self, position: Position) -> Hashable:
        """Identify a position, including the targets chosen so far."""
        return position.state.node_of.tobytes(), self._moves.key(position._replace(victims=()))

    def successors(self, position: Position) -> Iterator[tuple[Sequence[Change | Move], Position]]:
        """Try to bind, uncordon, evict and cordon, in that order."""
        task, state, todo, started = self._task, position.state, position.todo, position.started
        for pod, node in product(sorted(position.unbound), self._uncordoned(position).nonzero()[0].tolist()):
            if node != self._source.get(pod):
                yield from self._moves.binding(position, pod, node)
        if position.below_quorum:  # while a gang is only partly bound, bindings are the only valid steps
            return
        # A virtual machine that migrates live cannot wait for a node, so none is uncordoned meanwhile.
        if task.is_rolling and self._moves.rules.migrating.isdisjoint(position.unbound):
            for node in sorted(started.difference(state.node_of[list(position.victims)].tolist())):
                yield [Uncordon(node)], position._replace(started=started - {node})
        yield from self._moves.evictions(position)
        if len(started) < (task.nodes_at_a_time or 1):
            for nodes in [frozenset([n]) for n in sorted(todo)] if task.is_rolling else [todo]:
                victims = tuple(i for n in sorted(started | nodes) for i in task.movable_on(state, n))
                victims += self._companions
                cordons = [Cordon(n) for n in sorted(nodes - task.initially_cordoned)]
                yield cordons, position._replace(victims=victims, todo=todo - nodes, started=started | nodes)
