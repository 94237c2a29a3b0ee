"""Search all orders of a solution's moves, to find a valid one or prove that none exists.

`decoding` uses it if the greedy heuristic of `order` fails. `ExhaustiveOrder` defines the states and steps
for `solver.ordering.depth_first`. Each step changes the object's bookkeeping, yields, and then undoes it.

A move has three steps: `Mark` makes a running pod terminating, `Leave` removes it, and `Bind` places its
*replacement*. Equivalent pods to bind form a *pod class*, and equivalent running pods on one node form a
*victim class*. Both are identified by their index: `pod_class` and `victim_class` below.
"""

from __future__ import annotations

from collections import Counter
from itertools import chain
from typing import TYPE_CHECKING, Final

from ....encoders.moves import movable_by_class
from ....framework.state.moves import Bind, Leave, Mark
from ....solver.ordering.components import relations_of
from ....solver.ordering.depth_first import DfsResult, Verdict, depth_first
from ....solver.plans.apply import apply_moves, fits

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from ....encoders.problem import Problem
    from ....framework.state.moves import Move
    from ....framework.state.state import State
    from ....solver.deadline import Deadline
    from .assignment import Relocations

#: Limits on expanded states, and on pods that move or are newly scheduled.
_MAX_STATES: Final = 20_000
_MAX_PODS: Final = 200


class ExhaustiveOrder:
    """The orders of one solution's moves, up to equivalent pods.

    A state counts marked, evicted and bound pods by class. That determines the remaining disruption budgets
    only if all pods of a class charge the same budgets.
    """

    def __init__(self, problem: Problem, target: Relocations, deadline: Deadline) -> None:
        assert problem.mobility is not None
        self._problem = problem
        self._cluster = problem.cluster
        self._target = target
        self._deadline = deadline
        self._rules = problem.mobility.rules
        self._replacement_of = problem.mobility.replacement_by_pod
        self._original_of = {self._replacement_of[pod]: pod for pod in target.victims}
        movable = movable_by_class(problem)
        victim_class_of = {pod: victims.index for victims in problem.victims for pod in victims.pods}
        self._to_evict: dict[int, list[int]] = {}  # by victim class: the pods that still run
        for pod in reversed(target.victims):
            self._to_evict.setdefault(victim_class_of[pod], []).append(pod)
        # By victim class: the pods that are terminating.
        self._marked: dict[int, list[int]] = {victim_class: [] for victim_class in self._to_evict}
        # By victim class: the pod class of its replacements.
        self._replacement_class = {
            victims.index: pod_class for pod_class, replaced in movable.items() for victims in replaced
        }
        replacements = set(self._replacement_of.values())
        # By pod class: the pods that are pending in the input, and not bound yet.
        self._pending = {
            c.index: [i for i in reversed(c.pods) if i not in replacements] for c in problem.classes
        }
        # By pod class: the replacements whose pod has left, and that are not bound yet.
        self._unbound_replacements: dict[int, list[int]] = {c.index: [] for c in problem.classes}
        self._bindings_left = Counter(target.counts)  # (pod class, node) -> the pods still to bind
        self._below_quorum: frozenset[int] = frozenset()  # bound replacements whose gang is not complete
        # The victim classes that affect a constraint between pods, such as affinity or spread.
        self._counted_victims = relations_of(problem).component_of_victim.keys()
        # Whether, in each pod class, all pods to evict count against the same PodDisruptionBudgets.
        self._has_uniform_pdbs = all(
            len({victims.pdb_indices for victims in replaced if victims.index in self._to_evict}) <= 1
            for replaced in movable.values()
        )

    def run(self) -> DfsResult[Move]:
        """Find an order, or prove that none exists, or stop at the limit."""
        problem = self._problem
        size = len(self._target.victims) + sum(self._target.counts.values())
        if size > _MAX_PODS:
            return DfsResult(Verdict.LIMIT_REACHED)
        result = depth_first(self, problem.state.copy(), _MAX_STATES, self._deadline)
        # The search tries only the devices that the allocator chooses, so with devices it proves nothing.
        is_exhaustive = self._has_uniform_pdbs and problem.devices is None
        return (
            result if is_exhaustive or result.verdict is Verdict.FOUND else DfsResult(Verdict.LIMIT_REACHED)
        )

    def is_goal(self, state: State) -> bool:
        """Whether every pod has moved."""
        has_steps_left = any(
            any(todo.values()) for todo in (self._to_evict, self._marked, self._bindings_left)
        )
        return not self._below_quorum and not has_steps_left

    def key(self, state: State) -> Hashable:
        """Identify a state up to equivalent pods."""
        pods = (*self._to_evict.values(), *self._marked.values())
        return (
            tuple(map(len, pods)),
            tuple(self._bindings_left.values()),
            state.bindings(),  # of volumes and devices
            self._below_quorum,
        )

    def successors(self, state: State) -> Iterator[tuple[list[Move], State]]:
        """Try bindings first, then evictions, then marking a pod as terminating."""
        if self._below_quorum:  # no pod may be evicted while a gang is partly bound
            return self._binds(state)
        return chain(self._binds(state), self._evictions(state), self._marks(state))

    def _passes(self, state: State, pod: int, node: int) -> bool:
        """Whether a pod passes every filter on a node. A replacement must also pass the move rules."""
        return fits(self._cluster, state, pod, node) and (
            pod not in self._original_of or not self._rules.why_binding_refused(state, pod, node)
        )

    def _next_pod(self, pod_class: int, node: int) -> int | None:
        """Return the pod of a class to bind to a node next, or None.

        A replacement comes first, unless its pod has just left that node and may not return. A pod that is
        pending in the input may take only a binding that no replacement needs.
        """
        initial_node = self._problem.state.node_of
        unbound = self._unbound_replacements[pod_class]
        replacement = next(
            (
                i
                for i in reversed(unbound)
                if initial_node[self._original_of[i]] != node or self._rules.may_return(i)
            ),
            None,
        )
        if replacement is not None:
            return replacement
        n_future_replacements = sum(
            len(pods)
            for not_yet_gone in (self._to_evict, self._marked)
            for victim_class, pods in not_yet_gone.items()
            if self._replacement_class[victim_class] == pod_class
        )
        n_bindings = sum(number for (c, _), number in self._bindings_left.items() if c == pod_class)
        has_spare_binding = n_bindings > n_future_replacements + len(unbound)
        pending = self._pending[pod_class]
        return pending[-1] if pending and has_spare_binding else None

    def _binds(self, state: State) -> Iterator[tuple[list[Move], State]]:
        """Yield each possible binding."""
        for pod_class, node in sorted(place for place, count in self._bindings_left.items() if count > 0):
            pod = self._next_pod(pod_class, node)
            if pod is None or not self._passes(state, pod, node):
                continue
            is_replacement = pod in self._original_of
            queue = self._unbound_replacements[pod_class] if is_replacement else self._pending[pod_class]
            apply_moves(self._cluster, state, [Bind(pod, node)])
            self._bindings_left[pod_class, node] -= 1
            queue.remove(pod)
            before = self._below_quorum
            # Only replacements must complete their gang before the next eviction. The groups of the input's
            # pending pods are checked on the final state.
            to_recheck = {*before, pod} if is_replacement else before
            self._below_quorum = self._rules.below_quorum(state, to_recheck)
            yield [Bind(pod, node)], state
            self._below_quorum = before
            queue.append(pod)
            self._bindings_left[pod_class, node] += 1
            state.take_back(pod)

    def _evictions(self, state: State) -> Iterator[tuple[list[Move], State]]:
        """Yield each removal of a terminating pod, and then each whole eviction of a running one."""
        for source, is_marked in ((self._marked, True), (self._to_evict, False)):
            for victim_class, pods in source.items():
                if not pods or not (is_marked or self._rules.allowances.may_evict(state, pods[-1])):
                    continue
                after = state.copy()
                pod = pods.pop()
                unbound = self._unbound_replacements[self._replacement_class[victim_class]]
                steps: list[Move] = [Leave(pod)] if is_marked else [Mark(pod), Leave(pod)]
                apply_moves(self._cluster, after, steps)
                unbound.append(self._replacement_of[pod])
                yield steps, after
                unbound.remove(self._replacement_of[pod])
                pods.append(pod)

    def _marks(self, state: State) -> Iterator[tuple[list[Move], State]]:
        """Yield each step that only marks a pod as terminating.

        That can help: the pod still satisfies affinity, but spread constraints no longer count it.
        """
        for victim_class, pods in self._to_evict.items():
            if (
                pods
                and victim_class in self._counted_victims
                and self._rules.allowances.may_evict(state, pods[-1])
            ):
                pod = pods.pop()
                self._marked[victim_class].append(pod)
                state.mark_terminating(pod)
                yield [Mark(pod)], state
                state.unmark_terminating(pod)
                pods.append(self._marked[victim_class].pop())
