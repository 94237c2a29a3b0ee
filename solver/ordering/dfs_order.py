"""Search exhaustively for an order of one component's steps, after the greedy order has failed."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.state.moves import Bind, Mark
from ..plans.apply import deallocate
from .context import GangTracker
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
    """The `SearchSpace` of one component's bindings, evictions and deallocations.

    The search starts in the state `base`. The assignment's claims are deallocated as early as possible. Those
    in `claims` (indices in `claim_keys`) may be deallocated at any step.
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
        # Pods of one class and node are equivalent, unless a filter depends on their devices.
        self._groups: dict[tuple[int, int, Hashable], list[int]] = {}
        for i in sorted(assignment.placed, key=context.rank.__getitem__, reverse=True):
            index = context.class_of[i].index
            if index in component.classes:
                devices_key = context.devices_of(i, assignment) if component.depends_on_devices else ()
                self._groups.setdefault((index, assignment.placed[i], devices_key), []).append(i)
        # Victims of other components can go first: only their own component depends on them.
        for v in sorted(assignment.victims):
            if self._state.node_of[v] >= 0 and context.victim_class[v].index not in component.victims:
                context.evict(self._state, [], v, assignment)
        self._victims = [
            v for v in sorted(assignment.victims) if context.victim_class[v].index in component.victims
        ]
        # A victim that only spread constraints count has no effect once it is marked.
        self._leave_at_once = {
            v for v in self._victims if not context.relations.may_be_depended_on(context.victim_class[v])
        }
        self._gangs = GangTracker(context.cluster, assignment.placed)
        self._other_pods_on: dict[int, list[int]] = {}
        for i, node in assignment.placed.items():
            if context.class_of[i].index not in component.classes:
                self._other_pods_on.setdefault(node, []).append(i)

    def run(self) -> DfsResult[Move]:
        """Find an order of the component's moves, or prove that none exists, or stop at the limit."""
        n_bindings = sum(len(group) for group in self._groups.values())
        if n_bindings + 2 * len(self._victims) > MAX_DEPTH:  # a victim is marked, and then leaves
            return DfsResult(Verdict.LIMIT_REACHED)
        return depth_first(self, self._state, self._limit, self._deadline)

    def is_goal(self, state: State) -> bool:
        """Whether every pod is bound and every victim has left."""
        return not any(self._groups.values()) and not self._running_victims(state)

    def key(self, state: State) -> Hashable:
        """Identify a state up to equivalent pods."""
        return (
            tuple(len(g) for g in self._groups.values()),
            tuple((v, bool(state.terminating[v])) for v in self._running_victims(state)),
            state.bindings(),
            frozenset(self._claims),
        )

    def successors(self, state: State) -> Iterator[tuple[list[Move], State]]:
        """Try bindings first, then evictions, then deallocations."""
        context, present = self._context, self._running_victims(state)
        for (_, node, _), group in self._groups.items():
            if group and context.fits(state, group[-1], node, self._assignment):
                pod = group.pop()
                self._gangs.record_binding(pod)
                context.apply(state, [Bind(pod, node)], self._assignment)
                if all(self._has_preemptor(v) for v in present):
                    yield [Bind(pod, node)], state
                state.take_back(pod)
                self._gangs.undo_binding(pod)
                group.append(pod)
        for v in present:
            if v not in self._leave_at_once and not state.terminating[v]:
                state.mark_terminating(v)
                yield [Mark(v)], state
                state.unmark_terminating(v)
            else:
                after = state.copy()
                steps: list[Move] = []
                context.evict(after, steps, v, self._assignment)
                yield steps, after
        for claim in sorted(self._claims):
            after = state.copy()
            if steps := deallocate(context.cluster, after, [claim]):
                self._claims.remove(claim)
                yield steps, after
                self._claims.add(claim)

    def _running_victims(self, state: State) -> list[int]:
        return [v for v in self._victims if state.node_of[v] >= 0]

    def _has_preemptor(self, victim: int) -> bool:
        """Whether a pod that is still unbound could be the preemptor of a running victim."""
        nodes = self._context.nodes_of_preemptors[victim]
        inside = (g[-1] for (_, node, _), g in self._groups.items() if node in nodes and g)
        outside = (p for n in nodes for p in self._other_pods_on.get(n, ()))
        return any(
            self._context.may_preempt(p, victim) and not self._gangs.has_started(p)
            for p in (*inside, *outside)
        )
