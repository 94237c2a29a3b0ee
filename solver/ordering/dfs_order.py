"""The search space of a round's order-sensitive steps."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.state.moves import Bind, Mark
from ..plans.apply import deallocate
from .context import Gangs
from .depth_first import DfsResult, Verdict, depth_first

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator

    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ..deadline import Deadline
    from ..model.solution import Component
    from .assignment import Assignment
    from .context import OrderContext

# Greatest depth of the search; larger components are left to the greedy order.
MAX_DEPTH = 400


class DfsOrder:
    """The orders of one component's bindings, evictions and deallocations.

    `claims` (indices in `claim_keys`) may be deallocated at any time, the assignment's as early as possible.
    """

    def __init__(
        self,
        context: OrderContext,
        assignment: Assignment,
        component: Component,
        base: State,
        limit: int,
        deadline: Deadline,
        claims: Iterable[int] = (),
    ) -> None:
        self._context = context
        self._assignment = assignment
        self._limit = limit
        self._deadline = deadline
        self._state = base.copy()
        self._claims = set(claims)
        # pods of a class on a node are equivalent, unless filters read their devices and those differ
        self._groups: dict[tuple[int, int, Hashable], list[int]] = {}
        for i in sorted(assignment.placed, key=context.rank.__getitem__, reverse=True):
            index = context.class_of[i].index
            if index in component.classes:
                given = context.devices_of(i, assignment) if component.choosing else ()
                self._groups.setdefault((index, assignment.placed[i], given), []).append(i)
        # Victims of other components can go first: only their own component depends on them.
        for v in sorted(assignment.victims):
            if self._state.node_of[v] >= 0 and context.victim_class[v].index not in component.victims:
                context.leave(self._state, [], v, assignment)
        self._victims = [
            v for v in sorted(assignment.victims) if context.victim_class[v].index in component.victims
        ]
        # A victim that only spread constraints count has no effect once it is marked.
        self._idle = {v for v in self._victims if not context.relations.supports(context.victim_class[v])}
        self._gangs = Gangs(context.cluster, assignment.placed)
        self._outside: dict[int, list[int]] = {}
        for i, node in assignment.placed.items():
            if context.class_of[i].index not in component.classes:
                self._outside.setdefault(node, []).append(i)

    def run(self) -> DfsResult[Move]:
        """Find an order of the component's moves, or prove that none exists, or stop at the limit."""
        if sum(len(g) for g in self._groups.values()) + 2 * len(self._victims) > MAX_DEPTH:
            return DfsResult(Verdict.LIMIT_REACHED)
        return depth_first(self, self._state, self._limit, self._deadline)

    def is_goal(self, state: State) -> bool:
        """Whether every pod is bound and every victim has left."""
        return not any(self._groups.values()) and not self._present(state)

    def key(self, state: State) -> Hashable:
        """Identify a state up to equivalent pods."""
        return (
            tuple(len(g) for g in self._groups.values()),
            tuple((v, bool(state.terminating[v])) for v in self._present(state)),
            state.bindings(),
            frozenset(self._claims),
        )

    def successors(self, state: State) -> Iterator[tuple[list[Move], State]]:
        """Try bindings first, then evictions, then deallocations."""
        context, present = self._context, self._present(state)
        for (_, node, _), group in self._groups.items():
            if group and context.fits(state, group[-1], node, self._assignment):
                pod = group.pop()
                self._gangs.begin(pod)
                context.apply(state, [Bind(pod, node)], self._assignment)
                if all(self._has_preemptor(v) for v in present):
                    yield [Bind(pod, node)], state
                state.take_back(pod)
                self._gangs.undo(pod)
                group.append(pod)
        for v in present:
            if v not in self._idle and not state.terminating[v]:
                state.mark(v)
                yield [Mark(v)], state
                state.unmark(v)
            else:
                after = state.copy()
                steps: list[Move] = []
                context.leave(after, steps, v, self._assignment)
                yield steps, after
        for claim in sorted(self._claims):
            after = state.copy()
            if steps := deallocate(context.cluster, after, [claim]):
                self._claims.remove(claim)
                yield steps, after
                self._claims.add(claim)

    def _present(self, state: State) -> list[int]:
        return [v for v in self._victims if state.node_of[v] >= 0]

    def _has_preemptor(self, victim: int) -> bool:
        nodes = self._context.nodes_of_preemptors[victim]
        inside = (g[-1] for (_, node, _), g in self._groups.items() if node in nodes and g)
        outside = (p for n in nodes for p in self._outside.get(n, ()))
        return any(self._context.serves(p, victim) and not self._gangs.begun(p) for p in (*inside, *outside))
