"""Search exhaustively for an order of one component's steps, after the greedy order has failed."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ...framework.rules.composites import gang_of
from ...framework.state.moves import Bind
from ...outcomes.apply import deallocate
from ...outcomes.depth_first import DfsResult, Verdict, depth_first
from ...outcomes.order_space import OrderSpace, Position

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator, Sequence

    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...runtime.deadline import Deadline
    from ..model.solution import Component
    from .assignment import Assignment
    from .context import OrderContext

# Greatest depth of the search; larger components are left to the greedy order.
MAX_DEPTH = 400


class DfsOrder(OrderSpace):
    """The rules of preemption for one component's bindings, evictions and deallocations.

    The search starts in the state `base`, and expands at most `max_states` states. The claims in
    `assignment.deallocated` are deallocated as early as possible. For those in `claims` (indices in
    `claim_keys`), the search chooses the step instead; they are a position's `todo`.
    """

    def __init__(
        self,
        context: OrderContext,
        assignment: Assignment,
        component: Component,
        base: State,
        max_states: int,
        deadline: Deadline,
        claims: Iterable[int] = (),
    ) -> None:
        self._context = context
        self._assignment = assignment
        self._max_states = max_states
        self._deadline = deadline
        self._state = base.copy()
        self._claims = frozenset(claims)
        # Pods are equivalent if they have the same class, node and, if a filter depends on them, devices.
        first_pods: dict[Hashable, int] = {}
        class_of: dict[int, int] = {}
        for i in sorted(assignment.placed, key=context.rank.__getitem__, reverse=True):
            if (index := context.class_of[i].index) in component.classes:
                devices = context.devices_of(i, assignment) if component.depends_on_devices else ()
                class_of[i] = first_pods.setdefault((index, assignment.placed[i], devices), i)
        # Victims of other components can go first: only their own component depends on them.
        for v in sorted(assignment.victims):
            if self._state.node_of[v] >= 0 and context.victim_class[v].index not in component.victims:
                context.evict(self._state, [], v, assignment)
        victims = [
            v for v in sorted(assignment.victims) if context.victim_class[v].index in component.victims
        ]
        super().__init__(
            victims={v: v for v in victims},
            class_of=class_of,
            places=Counter((cls, assignment.placed[i]) for i, cls in class_of.items()),
            pending=tuple(reversed(class_of)),
            slow_victims={
                v for v in victims if context.relations.may_be_depended_on(context.victim_class[v])
            },
        )
        self._pods_on: dict[int, list[int]] = {}
        for i, node in assignment.placed.items():
            self._pods_on.setdefault(node, []).append(i)

    def run(self) -> DfsResult[Move]:
        """Find an order of the component's moves, or prove that none exists, or stop at a limit."""
        if len(self.pending) + 2 * len(self.victims) > MAX_DEPTH:  # a victim is marked, and then leaves
            return DfsResult(Verdict.LIMIT_REACHED)
        start = self.start(self._state)._replace(todo=self._claims)
        return depth_first(self, start, self._max_states, self._deadline)

    def successors(self, position: Position) -> Iterator[tuple[Sequence[Move], Position]]:
        """Try bindings first, then evictions, then deallocations."""
        yield from super().successors(position)
        for claim in sorted(position.todo):
            after = position.state.copy()
            if steps := deallocate(self._context.cluster, after, [claim]):
                yield steps, position._replace(state=after, todo=position.todo - {claim})

    def _bind(self, after: Position, pod: int, node: int) -> Position | None:
        if not self._context.fits(after.state, pod, node, self._assignment):
            return None
        if (gang := gang_of(self._context.cluster, pod)) is not None:
            after = after._replace(started=after.started | {gang})
        # A victim must leave before its preemptor binds, so each needs an unbound pod.
        if not all(self._has_preemptor(after, v) for v in after.victims):
            return None
        self._context.apply(after.state, [Bind(pod, node)], self._assignment)
        return after

    def _evict(self, after: Position, pod: int) -> tuple[Sequence[Move], Position]:
        steps: list[Move] = []
        self._context.evict(after.state, steps, pod, self._assignment)
        return steps, after

    def _has_preemptor(self, position: Position, victim: int) -> bool:
        """Whether a pod that is still unbound could be the preemptor of a running victim.

        A gang's victims must leave before its first member binds, so a gang that has started does not count.
        """
        context = self._context
        return any(
            context.may_preempt(p, victim) and gang_of(context.cluster, p) not in position.started
            for node in context.preemptor_nodes_of[victim]
            for p in self._pods_on.get(node, ())
            if p not in self.class_of or p in position.unbound
        )
