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

    The search starts in the state `base`, and expands at most `max_states` states. The claims in
    `assignment.deallocated` are deallocated as early as possible. For those in `claims` (indices in
    `claim_keys`), the search chooses the step instead.

    Part of a search state lives in this object: the unbound pods, the gangs and the claims to deallocate.
    `successors` changes them before each `yield` and restores them after it. So `key` and `is_goal` are
    valid only for the state that was yielded last, which is how `depth_first` calls them.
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
        self._claims_to_deallocate = set(claims)
        # Lists of equivalent unbound pods, by (class, node, devices); the next pod to bind is the last.
        # The devices count only if a filter depends on them.
        self._unbound: dict[tuple[int, int, Hashable], list[int]] = {}
        for i in sorted(assignment.placed, key=context.rank.__getitem__, reverse=True):
            index = context.class_of[i].index
            if index in component.classes:
                devices_key = context.devices_of(i, assignment) if component.depends_on_devices else ()
                self._unbound.setdefault((index, assignment.placed[i], devices_key), []).append(i)
        # Victims of other components can go first: only their own component depends on them.
        for v in sorted(assignment.victims):
            if self._state.node_of[v] >= 0 and context.victim_class[v].index not in component.victims:
                context.evict(self._state, [], v, assignment)
        self._victims = [
            v for v in sorted(assignment.victims) if context.victim_class[v].index in component.victims
        ]
        # A victim is first marked as terminating, and then leaves. In between it no longer counts for
        # topology spread, but still runs. Other steps in between thus help only if some pod needs the victim,
        # as with pod affinity. Every other victim is marked and removed in one step of the search.
        self._marked_and_removed_together = {
            v for v in self._victims if not context.relations.may_be_depended_on(context.victim_class[v])
        }
        self._gangs = GangTracker(context.cluster, assignment.placed)
        self._other_pods_on: dict[int, list[int]] = {}  # by node: the new pods outside the component
        for i, node in assignment.placed.items():
            if context.class_of[i].index not in component.classes:
                self._other_pods_on.setdefault(node, []).append(i)

    def run(self) -> DfsResult[Move]:
        """Find an order of the component's moves, or prove that none exists, or stop at a limit."""
        n_bindings = sum(len(pods) for pods in self._unbound.values())
        if n_bindings + 2 * len(self._victims) > MAX_DEPTH:  # a victim is marked, and then leaves
            return DfsResult(Verdict.LIMIT_REACHED)
        return depth_first(self, self._state, self._max_states, self._deadline)

    def is_goal(self, state: State) -> bool:
        """Whether every pod is bound and every victim has left."""
        return not any(self._unbound.values()) and not self._running_victims(state)

    def key(self, state: State) -> Hashable:
        """Identify a state up to equivalent pods."""
        return (
            tuple(len(pods) for pods in self._unbound.values()),
            tuple((v, bool(state.terminating[v])) for v in self._running_victims(state)),
            state.bindings(),
            frozenset(self._claims_to_deallocate),
        )

    def successors(self, state: State) -> Iterator[tuple[list[Move], State]]:
        """Try bindings first, then evictions, then deallocations."""
        context, running_victims = self._context, self._running_victims(state)
        for (_, node, _), pods in self._unbound.items():
            if pods and context.fits(state, pods[-1], node, self._assignment):
                pod = pods.pop()
                self._gangs.record_binding(pod)
                context.apply(state, [Bind(pod, node)], self._assignment)
                # A victim must leave before its preemptor binds, so each needs an unbound pod.
                if all(self._has_preemptor(v) for v in running_victims):
                    yield [Bind(pod, node)], state
                state.take_back(pod)
                self._gangs.undo_binding(pod)
                pods.append(pod)
        for v in running_victims:
            if v not in self._marked_and_removed_together and not state.terminating[v]:
                state.mark_terminating(v)
                yield [Mark(v)], state
                state.unmark_terminating(v)
            else:
                after = state.copy()
                steps: list[Move] = []
                context.evict(after, steps, v, self._assignment)
                yield steps, after
        for claim in sorted(self._claims_to_deallocate):
            after = state.copy()
            if steps := deallocate(context.cluster, after, [claim]):
                self._claims_to_deallocate.remove(claim)
                yield steps, after
                self._claims_to_deallocate.add(claim)

    def _running_victims(self, state: State) -> list[int]:
        return [v for v in self._victims if state.node_of[v] >= 0]

    def _has_preemptor(self, victim: int) -> bool:
        """Whether a pod that is still unbound could be the preemptor of a running victim.

        A gang's victims must leave before its first member binds, so a gang that has started does not count.
        """
        nodes = self._context.preemptor_nodes_of[victim]
        inside = (pods[-1] for (_, node, _), pods in self._unbound.items() if node in nodes and pods)
        outside = (p for n in nodes for p in self._other_pods_on.get(n, ()))
        return any(
            self._context.may_preempt(p, victim) and not self._gangs.has_started(p)
            for p in (*inside, *outside)
        )
