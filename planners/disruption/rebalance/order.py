"""A greedy heuristic that puts the evictions and bindings of a target placement in a valid order.

A step either evicts one pod, or binds a replacement or pending pod of a class to one of the class's nodes.
Pods of a class are equivalent, so the specific pod is chosen at binding time. A *place* is a pair of a class
and a node on which pods of that class are still to be bound. A *cohort* is a set of pods whose moves depend
on each other, such as a gang.

`MoveOrder` records the steps so far and what remains. `_GreedyOrder` chooses the steps. A *victim* is a
running pod that is to be evicted.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from itertools import chain
from typing import TYPE_CHECKING

from ....framework.planning.moves.batches import remove_pod
from ....framework.state.moves import Bind
from ....solver.ordering.components import relations_of
from ....solver.plans.apply import apply_moves, fits
from ..moves.sequence import may_bind
from .assignment import targets_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....encoders.problem import Problem
    from ....framework.state.moves import Move
    from .assignment import Relocations


class MoveOrder:
    """The state of an order under construction.

    Attributes
    ----------
    state : State
    moves : list of Move
    prefix_length : int
        The length of the longest prefix of the moves in which every evicted pod is replaced.
    to_evict : dict
        Running pods that are still to leave.
    places : Counter
        (class, node) -> the number of pods still to bind.
    unbound : dict
        Class -> the unbound replacements of evicted pods.
    pending : dict
        Class -> the pods that are pending in the input and not yet bound.
    below_quorum : frozenset of int
        Bound replacements whose gang is not complete yet.
    """

    def __init__(self, problem: Problem, target: Relocations) -> None:
        self.problem = problem
        self.cluster = problem.cluster
        self.targets = targets_of(problem, target)
        self.rules, self.class_of = self.targets.rules, self.targets.class_of
        self.state = problem.state.copy()
        self.moves: list[Move] = []
        self.prefix_length = 0
        self.below_quorum: frozenset[int] = frozenset()
        self.to_evict = dict.fromkeys(target.victims)
        self.places = Counter(target.counts)
        self.unbound: dict[int, deque[int]] = defaultdict(deque)
        self.pending: dict[int, deque[int]] = defaultdict(deque)
        for pod in self.targets.pending:
            self.pending[self.class_of[pod]].append(pod)
        self._n_unbound = 0

    @property
    def is_complete(self) -> bool:
        """Whether every pod has reached its destination."""
        return not (self.to_evict or self.places or self._n_unbound or self.below_quorum)

    def replacement_class(self, victim: int) -> int:
        """Return the class of a running pod's replacement."""
        return self.class_of[self.rules.replacement_of(victim)]

    def may_evict(self, pod: int) -> bool:
        """Whether a pod may be evicted now."""
        return not self.below_quorum and self.rules.allowances.may_evict(self.state, pod)

    def evict(self, pod: int) -> None:
        """Mark and evict a pod, which its controller recreates."""
        self.moves += remove_pod(self.state, pod)
        del self.to_evict[pod]
        self.unbound[self.replacement_class(pod)].append(self.rules.replacement_of(pod))
        self._n_unbound += 1

    def candidate(self, class_index: int, node: int) -> int | None:
        """Return the pod of a class to bind to a node next, preferably a replacement, or None."""
        return self.targets.first_allowed(chain(self.unbound[class_index], self.pending[class_index]), node)

    def passes(self, pod: int, node: int) -> bool:
        """Whether a pod may be bound to a node now."""
        return may_bind(self.rules, self.state, pod, node)

    def bind(self, pod: int, node: int) -> None:
        """Bind a pod to a node; the caller has checked `passes`."""
        move = Bind(pod, node)
        apply_moves(self.cluster, self.state, [move])
        self.moves.append(move)
        class_index = self.class_of[pod]
        self.places[class_index, node] -= 1
        if not self.places[class_index, node]:
            del self.places[class_index, node]
        if pod in self.rules.replacements:
            self.unbound[class_index].remove(pod)
            self._n_unbound -= 1
            to_recheck = self.below_quorum | {pod}
        else:
            self.pending[class_index].remove(pod)
            to_recheck = self.below_quorum
        self.below_quorum = self.rules.below_quorum(self.state, to_recheck)  # those in an incomplete gang
        if not self._n_unbound and not self.below_quorum:
            self.prefix_length = len(self.moves)


def greedy_order(problem: Problem, target: Relocations, *, in_batches: bool = True) -> MoveOrder:
    """Apply greedy steps until none is possible; `is_complete` reports whether the order is complete.

    A batch evicts all pods with a feasible destination, as far as budgets allow; without batches, one pod is
    evicted at a time. If no destination is feasible, a blocking pod is evicted.
    """
    return _GreedyOrder(MoveOrder(problem, target), in_batches=in_batches).run()


class _GreedyOrder:
    """Alternates bindings and evictions, rechecking only the destinations that changed."""

    def __init__(self, order: MoveOrder, *, in_batches: bool) -> None:
        self._order, self._in_batches = order, in_batches
        self._relations = relations_of(order.problem)
        # A place is *stale* if it must be checked again. That is recorded for single places, for all places
        # of a *component* (a set of classes that constrain each other), or for all places at once.
        self._stale = set(order.places)
        self._stale_components: set[int] = set()
        self._all_stale = False
        # The places by node, by class, by component and by cohort.
        self._on_node: dict[int, list[tuple[int, int]]] = {}
        self._of_class: dict[int, list[tuple[int, int]]] = {}
        self._in_component: dict[int, list[tuple[int, int]]] = {}
        self._in_cohort: dict[int, list[tuple[int, int]]] = {}
        for place in order.places:
            class_index, node = place
            cohort = order.rules.cohort.get(order.problem.classes[class_index].pod)
            if cohort is not None:
                self._in_cohort.setdefault(cohort, []).append(place)
            self._on_node.setdefault(node, []).append(place)
            self._of_class.setdefault(class_index, []).append(place)
            component = self._relations.component_of_class.get(class_index)
            if component is not None:
                self._in_component.setdefault(component, []).append(place)

    def run(self) -> MoveOrder:
        """Continue until every pod is placed or no step is possible."""
        order = self._order
        while True:
            # A gang is bound only if all its members fit, so an eviction on one node can unblock its places
            # on others. Recheck all places of cohorts for which a replacement is waiting.
            self._stale.update(
                (class_index, node)
                for places in self._in_cohort.values()
                for class_index, node in places
                if order.unbound[class_index]
            )
            self._bind_all()
            if order.is_complete or not order.to_evict or not self._evict_next():
                return order

    def _mark_stale(self, node: int, component: int | None) -> None:
        """Mark the places that are affected when a pod of a `component` is bound to a node or leaves it."""
        self._all_stale = self._order.problem.devices is not None  # devices can serve other nodes too
        self._stale.update(self._on_node.get(node, ()))
        if component is not None:
            self._stale_components.add(component)

    def _take_stale(self) -> set[tuple[int, int]]:
        """Return the places whose feasibility may have changed since the last call."""
        stale = self._stale.union(*(self._in_component.get(k, ()) for k in self._stale_components))
        stale.update(self._order.places if self._all_stale else ())
        self._stale, self._stale_components, self._all_stale = set(), set(), False
        return stale

    def _bind_all(self) -> None:
        """Bind every pod that passes the filters. Pods with constraints on other pods go first."""
        order, relations = self._order, self._relations
        while stale := self._take_stale():
            for class_index, node in sorted(
                stale, key=lambda place: (not self._depends_on_other_pods(place[0]), place)
            ):
                while (class_index, node) in order.places:
                    pod = order.candidate(class_index, node)
                    if (
                        pod is None
                        or not order.passes(pod, node)
                        or not self._leaves_no_partial_gang(pod, node)
                    ):
                        break
                    order.bind(pod, node)
                    self._mark_stale(node, relations.component_of_class.get(class_index))

    def _leaves_no_partial_gang(self, pod: int, node: int) -> bool:
        """Whether binding a pod is safe: if it is a gang's replacement, the gang can reach its quorum now.

        No pod may be evicted while a gang is partly bound, so the order would be stuck otherwise.
        """
        order, rules, state = self._order, self._order.rules, self._order.state
        gangs = rules.groups_of(pod)
        if order.below_quorum & {i for gang in gangs for i in gang.members}:
            return True  # the gang was checked when its first member was bound
        is_replacement_in_gang = bool(gangs) and pod in order.unbound[order.class_of[pod]]
        if not is_replacement_in_gang:
            return True
        # The pod's cohort includes its gang. Try binding the rest of it, and undo that afterwards.
        places = Counter({place: order.places[place] for place in self._in_cohort[rules.cohort[pod]]})
        places[order.class_of[pod], node] -= 1
        placed = [pod]
        apply_moves(order.cluster, state, [Bind(pod, node)])
        for class_index, target in places.elements():
            other = next(
                (i for i in (*order.unbound[class_index], *order.pending[class_index]) if i not in placed),
                None,
            )
            if other is not None and order.passes(other, target):
                apply_moves(order.cluster, state, [Bind(other, target)])
                placed.append(other)
        complete = not rules.below_quorum(state, [pod])
        for i in reversed(placed):
            state.take_back(i)
        return complete

    def _depends_on_other_pods(self, class_index: int) -> bool:
        """Whether a class's own filters depend on other pods, as affinity and spread do."""
        return self._relations.depends_on_other_pods(self._order.problem.classes[class_index])

    def _count_feasible_bindings(self, class_index: int) -> int:
        """Count the remaining bindings of a class whose nodes pass the filters now."""
        order = self._order
        pod = order.problem.classes[class_index].pod
        places = (p for p in self._of_class.get(class_index, ()) if p in order.places)
        return sum(order.places[place] for place in places if fits(order.cluster, order.state, pod, place[1]))

    def _evict_next(self) -> bool:
        """Evict the pods whose replacements have a feasible place, or else one blocking pod.

        Return whether any pod was evicted.
        """
        order = self._order
        victims = sorted(order.to_evict, key=lambda victim: (order.replacement_class(victim), victim))
        spare_bindings: dict[int, int] = {}  # by class: feasible bindings that no evicted pod waits for
        evicted = False
        for victim in victims:
            if not order.may_evict(victim):
                continue
            class_index = order.replacement_class(victim)
            if class_index not in spare_bindings:
                n_feasible = self._count_feasible_bindings(class_index)
                spare_bindings[class_index] = n_feasible - len(order.unbound[class_index])
            if spare_bindings[class_index] > 0:
                spare_bindings[class_index] -= 1
                self._evict(victim)
                evicted = True
                if not self._in_batches:
                    return True
        if evicted:
            return True
        first = next(self._blocking_pods(victims), None)
        if first is not None:
            self._evict(first)
        return first is not None

    def _blocking_pods(self, victims: Sequence[int]) -> Iterator[int]:
        """Yield the `victims` that may be evicted now, those most likely to unblock a binding first.

        First come those on a node for which a pod is waiting, then those on any node with a place, then all.
        """
        order, initial_node = self._order, self._order.problem.state.node_of
        awaited = {n for c, n in order.places if order.candidate(c, n) is not None}
        destinations = {n for _, n in order.places}
        for nodes in (awaited, destinations):
            yield from (
                victim for victim in victims if int(initial_node[victim]) in nodes and order.may_evict(victim)
            )
        yield from (victim for victim in victims if order.may_evict(victim))

    def _evict(self, pod: int) -> None:
        order = self._order
        source, class_index = int(order.state.node_of[pod]), order.replacement_class(pod)
        order.evict(pod)
        component_of = self._relations.component_of_victim
        self._mark_stale(source, component_of.get(order.targets.victims[pod]))
        self._stale.update(self._of_class.get(class_index, ()))
