"""The rules with which the solver's `GreedyPass` orders the evictions and bindings of a target placement.

A step either evicts one pod, or binds a replacement or pending pod of a class to one of the class's nodes.
Pods of a class are equivalent, so the specific pod is chosen at binding time. A *place* is a pair of a class
and a node on which pods of that class are still to be bound. A *cohort* is a set of pods whose moves depend
on each other, such as a gang. A *victim* is a running pod that is to be evicted.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from dataclasses import replace
from itertools import chain
from typing import TYPE_CHECKING

from ...framework.state.moves import Bind, bound_nodes, pods_leaving
from ...outcomes.apply import apply_move, apply_moves, fits
from ...outcomes.measures.group_rules import broken_groups
from ...outcomes.moves.batches import remove_pod
from ...runtime.deadline import NEVER
from ...solver.decoder.components import relations_of
from ...solver.decoder.greedy_order import Batch, GreedyPass
from ..moves.sequence import may_bind
from .assignment import Relocations, targets_of

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ...encoders.problem import Problem
    from ...framework.state.moves import Move
    from ...runtime.deadline import Deadline


def greedy_order(problem: Problem, target: Relocations, *, in_batches: bool = True) -> MoveOrder:
    """Apply greedy steps until none is possible; `is_complete` reports whether the order is complete.

    A batch evicts all pods with a feasible destination, as far as budgets allow; without batches, one pod is
    evicted at a time. If no destination is feasible, a blocking pod is evicted.
    """
    order = MoveOrder(problem, target, in_batches=in_batches)
    order.run()
    return order


def closest_moves(problem: Problem, target: Relocations, deadline: Deadline) -> list[Move]:
    """Order a heuristic's steps. If that fails, omit the pending pods, and then the moves that get stuck."""
    order = MoveOrder(problem, target, deadline, spares_last_replicas=True)
    if order.run() and not broken_groups(problem.cluster, bound_nodes(order.moves), target.victims):
        return order.moves
    while not deadline.expired:
        order = MoveOrder(problem, target, deadline, binds_pending=False, spares_last_replicas=True)
        order.run()
        placed, evicted = bound_nodes(order.moves), set(pods_leaving(order.moves))
        stuck = {i for i in evicted if order.targets.rules.replacement_of(i) not in placed}
        stuck.update(i for group in broken_groups(problem.cluster, placed, evicted) for i in group.members)
        if stuck.isdisjoint(evicted):
            break
        target = replace(target, victims=tuple(i for i in target.victims if i not in stuck))
    return order.moves[: order.prefix_length]


class MoveOrder(GreedyPass):
    """An order under construction. It evicts no pod after its deadline.

    If it `spares_last_replicas`, it evicts a workload's last ready replica only if no other pod has a place.

    Attributes
    ----------
    moves : list of Move
    prefix_length : int
        The length of the longest prefix of the moves in which every evicted pod is replaced.
    """

    def __init__(
        self,
        problem: Problem,
        target: Relocations,
        deadline: Deadline = NEVER,
        *,
        in_batches: bool = True,
        binds_pending: bool = True,
        spares_last_replicas: bool = False,
    ) -> None:
        super().__init__(problem, target.counts)
        self.targets = targets_of(problem, target)
        self.moves: list[Move] = []
        self.prefix_length = 0
        self._deadline = deadline
        self._spares_last_replicas = spares_last_replicas
        self._rules, self._in_batches = self.targets.rules, in_batches
        self._state = problem.state.copy()
        self._below_quorum: frozenset[int] = frozenset()  # bound replacements whose gang is incomplete
        self._to_evict = dict.fromkeys(sorted(target.victims, key=lambda v: (self._replacement_class(v), v)))
        # By class: the unbound replacements of evicted pods, and the unbound pending pods of the input.
        self._unbound: dict[int, deque[int]] = defaultdict(deque)
        self._pending: dict[int, deque[int]] = defaultdict(deque)
        for pod in self.targets.pending if binds_pending else ():
            self._pending[self.targets.class_of[pod]].append(pod)
        self._n_in_transit = 0
        self._of_class: dict[int, list[Batch]] = defaultdict(list)
        self._in_cohort: dict[int | None, list[Batch]] = defaultdict(list)
        for batch in self._batches:
            self._of_class[batch.cls].append(batch)
            self._in_cohort[self._rules.cohort.get(problem.classes[batch.cls].pod)].append(batch)

    @property
    def is_complete(self) -> bool:
        """Whether every pod has reached its destination."""
        return not (self._to_evict or self._n_unbound or self._n_in_transit or self._below_quorum)

    def _replacement_class(self, victim: int) -> int:
        return self.targets.class_of[self._rules.replacement_of(victim)]

    def _may_evict(self, pod: int) -> bool:
        return not self._below_quorum and self._rules.allowances.may_evict(self._state, pod)

    def _candidate(self, batch: Batch) -> int | None:
        """Return the pod to bind to a place next, preferably a replacement, or None."""
        return self.targets.first_allowed(
            chain(self._unbound[batch.cls], self._pending[batch.cls]), batch.node
        )

    def _try_binding(self, batch: Batch) -> list[Hashable]:
        rules, pod, node = self._rules, self._candidate(batch), batch.node
        if pod is None:
            return [("class", batch.cls)]
        if not (may_bind(rules, self._state, pod, node) and self._leaves_no_partial_gang(pod, node)):
            # A gang is bound only if all its members fit, so an eviction on any node can unblock it.
            return [
                *self._filter_events(batch, pod),
                "eviction" if pod in rules.cohort else ("class", batch.cls),
            ]
        self.moves.append(Bind(pod, node))
        apply_moves(rules.cluster, self._state, self.moves[-1:])
        if pod in rules.replacements:
            self._unbound[batch.cls].remove(pod)
            self._n_in_transit -= 1
            self._below_quorum |= {pod}
        else:
            self._pending[batch.cls].remove(pod)
        self._below_quorum = rules.below_quorum(self._state, self._below_quorum)
        if not self._n_in_transit and not self._below_quorum:
            self.prefix_length = len(self.moves)
        return []

    def _leaves_no_partial_gang(self, pod: int, node: int) -> bool:
        """Whether binding a pod is safe: if it is a gang's replacement, the gang can reach its quorum now.

        No pod may be evicted while a gang is partly bound, so the order would be stuck otherwise.
        """
        rules, state = self._rules, self._state
        gangs = rules.groups_of(pod)
        if self._below_quorum & {i for gang in gangs for i in gang.members}:
            return True  # the gang was checked when its first member was bound
        is_replacement_in_gang = bool(gangs) and pod in self._unbound[self.targets.class_of[pod]]
        if not is_replacement_in_gang:
            return True
        # The pod's cohort includes its gang. Try binding the rest of it, and undo that afterwards.
        places = Counter(
            {(batch.cls, batch.node): batch.size for batch in self._in_cohort[rules.cohort[pod]]}
        )
        places[self.targets.class_of[pod], node] -= 1
        placed = [pod]
        apply_move(rules.cluster, state, Bind(pod, node))
        for class_index, target in places.elements():
            other = next(
                (i for i in (*self._unbound[class_index], *self._pending[class_index]) if i not in placed),
                None,
            )
            if other is not None and may_bind(rules, state, other, target):
                apply_move(rules.cluster, state, Bind(other, target))
                placed.append(other)
        complete = not rules.below_quorum(state, [pod])
        for i in reversed(placed):
            state.take_back(i)
        return complete

    def _count_feasible_bindings(self, class_index: int) -> int:
        """Count the remaining bindings of a class whose nodes pass the filters now."""
        pod, cluster = self._problem.classes[class_index].pod, self._problem.cluster
        batches = (batch for batch in self._of_class[class_index] if batch.size)
        return sum(batch.size for batch in batches if fits(cluster, self._state, pod, batch.node))

    def _evict_next(self) -> bool:
        """Evict the pods whose replacements have a feasible place, or else one blocking pod.

        Return whether any pod was evicted.
        """
        if self._deadline.expired:
            return False
        victims = list(self._to_evict)
        spared: list[int] | None = [] if self._spares_last_replicas else None
        if self._evict_placeable(victims, spared) or self._evict_placeable(spared or (), None):
            return True
        first = next(self._blocking_pods(victims), None)
        if first is not None:
            self._evict(first)
        return first is not None

    def _evict_placeable(self, victims: Sequence[int], spared: list[int] | None) -> bool:
        """Evict those that have a feasible place, and return whether any has. `spared` gets last replicas."""
        spare_bindings: dict[int, int] = {}  # by class: feasible bindings that no evicted pod waits for
        evicted, allowances, pods = False, self._rules.allowances, self._problem.cluster.pods
        exhausted: set[int] = set()  # label classes whose budget refuses every further healthy pod
        for victim in victims:
            is_healthy, label_class = victim not in allowances.unhealthy, pods[victim].label_class
            if is_healthy and label_class in exhausted:
                continue
            class_index = self._replacement_class(victim)
            if spare_bindings.get(class_index, 1) <= 0:
                continue
            if not self._may_evict(victim):
                if is_healthy and allowances.refusing_budget(self._state, victim):
                    exhausted.add(label_class)
                continue
            if spared is not None and allowances.replicas.is_last(self._state, victim):
                spared.append(victim)
                continue
            if class_index not in spare_bindings:
                n_feasible = self._count_feasible_bindings(class_index)
                spare_bindings[class_index] = n_feasible - len(self._unbound[class_index])
            if spare_bindings[class_index] > 0:
                spare_bindings[class_index] -= 1
                self._evict(victim)
                evicted = True
                if not self._in_batches:
                    break
        return evicted

    def _blocking_pods(self, victims: Sequence[int]) -> Iterator[int]:
        """Yield the `victims` that may be evicted now, those most likely to unblock a binding first.

        First come those on a node for which a pod is waiting, then those on any node with a place, then all.
        """
        initial_node = self._problem.state.node_of
        awaited = {batch.node for batch in self._batches if batch.size and self._candidate(batch) is not None}
        destinations = {batch.node for batch in self._batches if batch.size}
        for nodes in (awaited, destinations):
            yield from (
                victim for victim in victims if int(initial_node[victim]) in nodes and self._may_evict(victim)
            )
        yield from (victim for victim in victims if self._may_evict(victim))

    def _evict(self, pod: int) -> None:
        """Mark and evict a pod, which its controller recreates."""
        source, class_index = int(self._state.node_of[pod]), self._replacement_class(pod)
        self.moves += remove_pod(self._state, pod)
        del self._to_evict[pod]
        self._unbound[class_index].append(self._rules.replacement_of(pod))
        self._n_in_transit += 1
        component = relations_of(self._problem).component_of_victim.get(self.targets.victims[pod])
        self._changed([source], component, ("class", class_index), "eviction")
