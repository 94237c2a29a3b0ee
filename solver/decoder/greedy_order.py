"""Order steps greedily: bind each pod when it fits, and evict only if none does.

`GreedyPass` is the search, for rounds and for moves. `GreedyOrder` adds the rules of preemption. A
*component* is a set of pods whose filters depend on each other, and a *carrier* is a pod that has such a
filter (`components`).
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections import deque
from heapq import heapify, heappop, heappush
from typing import TYPE_CHECKING, Final

from ...framework.state.moves import Bind
from ...models.lazy_dataclass import dataclass
from .components import Relations, relations_of
from .context import GangTracker

if TYPE_CHECKING:
    from collections.abc import Container, Hashable, Iterable, Mapping

    from ...encoders.problem import PodClass, Problem
    from .assignment import Assignment
    from .context import OrderContext

# A blocked batch waits for an *event*: ("node", node), ("component", component), or this one.
_ANY_CHANGE: Final = "any change"

# The phases of pods, in order of binding: pods with order-sensitive rules, pods that those rules count, all
# other pods, and `Relations.bound_last` classes, which are bound only if no other step is possible.
_CARRIERS, _COUNTED, _INDEPENDENT, _LAST = range(4)


@dataclass
class Batch:
    """The `size` pods of a class that a node has yet to receive. `is_ready` is set while it is in a heap."""

    number: int
    cls: int
    node: int
    size: int
    phase: int
    component: int | None
    is_ready: bool = False


class GreedyPass(ABC):
    """Binds pods with order-sensitive rules first. A subclass supplies the rules for bindings and evictions.

    `places` has the number of pods to bind, by class and node, in the preferred order. The classes in
    `bound_last` wait until no other step is possible.
    """

    def __init__(
        self, problem: Problem, places: Mapping[tuple[int, int], int], bound_last: Container[int] = ()
    ) -> None:
        self._problem, relations = problem, relations_of(problem)
        self._batches: list[Batch] = []
        for number, ((cls, node), size) in enumerate(places.items()):
            phase = _LAST if cls in bound_last else _phase(relations, problem.classes[cls])
            self._batches.append(Batch(number, cls, node, size, phase, relations.component_of_class.get(cls)))
        self._n_unbound = sum(places.values())
        self._n_unbound_last = sum(batch.size for batch in self._batches if batch.phase == _LAST)
        # For each phase, a heap of the numbers of the *ready* batches; other batches wait for an event.
        self._ready: tuple[list[int], ...] = ([], [], [], [])
        self._blocked: dict[Hashable, dict[int, Batch]] = {}  # by event and batch number
        self._try_again(self._batches)

    @property
    @abstractmethod
    def is_complete(self) -> bool:
        """Whether no step remains."""

    @abstractmethod
    def _try_binding(self, batch: Batch) -> list[Hashable]:
        """Bind a batch's next pod and return no event, or return the events that may let it bind."""

    @abstractmethod
    def _evict_next(self) -> bool:
        """Evict some pods, and call `_changed` for each; return whether there were any."""

    def run(self) -> bool:
        """Take steps until all pods are bound; return False if the order gets stuck.

        Carriers are the hardest to bind, so they get the first chance after every step that can affect them.
        Counted pods are therefore bound one at a time: one may unblock a carrier, and the next block it
        again. Independent pods affect no carrier, so many are bound at once. A `_LAST` pod may block pods of
        the other phases, so while any of these remain, no more than one is bound before they are retried.
        """
        retried_all = False  # whether every batch has been retried since the last step
        while True:
            if (
                self._bind_phase(_CARRIERS, only_one=False)
                or self._bind_phase(_COUNTED, only_one=True)
                or self._bind_phase(_INDEPENDENT, only_one=False)
            ):
                retried_all = False
                continue
            if not self._n_unbound:
                return self.is_complete
            earlier_phases_remain = self._n_unbound > self._n_unbound_last
            if self._evict_next() or self._bind_phase(_LAST, only_one=earlier_phases_remain):
                retried_all = False
            elif retried_all:
                return False
            else:
                retried_all = True
                self._try_again(self._batches)

    def _bind_phase(self, phase: int, *, only_one: bool) -> bool:
        """Bind one pod of each batch that fits, or `only_one` in all; return whether any was bound."""
        bound = False
        ready = self._ready[phase]
        unfinished = []  # the batches that had a pod bound and have more
        if only_one:  # pop from the heap itself, so that the batches that are not reached stay in it
            candidates = ready
        else:  # pop from a copy (a sorted list is a heap); newly ready batches wait for the next call
            candidates = sorted(ready)
            ready.clear()
        while candidates and not (only_one and bound):
            batch = self._batches[heappop(candidates)]
            if events := self._try_binding(batch):
                batch.is_ready = False
                for event in events:
                    self._blocked.setdefault(event, {})[batch.number] = batch
                continue
            batch.size -= 1
            self._n_unbound -= 1
            if phase == _LAST:
                self._n_unbound_last -= 1
            if batch.size:
                unfinished.append(batch.number)
            self._changed((batch.node,), batch.component)
            bound = True
        for number in unfinished:
            heappush(ready, number)
        return bound

    def _filter_events(self, batch: Batch, pod: int) -> list[Hashable]:
        """Return the events after which the filters may accept a pod that they reject now."""
        devices = self._problem.devices
        # Devices and claims can be shared between nodes, so a step anywhere may help.
        if devices is not None and (
            devices.index.needs_devices(pod) or devices.index.needs_allocated_claims(pod)
        ):
            return [_ANY_CHANGE]
        return [("node", batch.node), *([] if batch.component is None else [("component", batch.component)])]

    def _changed(self, nodes: Iterable[int], component: int | None, *others: Hashable) -> None:
        """Retry the batches that wait for a step on these nodes or in this component, or for `others`."""
        for event in (*(("node", n) for n in nodes), ("component", component), _ANY_CHANGE, *others):
            if event in self._blocked:
                self._try_again(self._blocked.pop(event).values())

    def _try_again(self, batches: Iterable[Batch]) -> None:
        for batch in batches:
            if batch.size and not batch.is_ready:
                batch.is_ready = True
                heappush(self._ready[batch.phase], batch.number)


def _phase(relations: Relations, cls: PodClass) -> int:
    if relations.depends_on_other_pods(cls):
        return _CARRIERS
    return _COUNTED if cls.index in relations.component_of_class else _INDEPENDENT


class GreedyOrder(GreedyPass):
    """Orders an assignment's steps in `moves`, and evicts victims as late as possible.

    Each victim needs a *preemptor*: a pod that may preempt it, bound after it has left (`plans.preemptors`).
    So if only one such pod is still unbound, it waits until that victim's node changes.
    """

    def __init__(self, context: OrderContext, assignment: Assignment) -> None:
        self._context = context
        self._assignment = assignment
        self._state, self.moves = context.start(assignment)
        # The running victims, least important first, under each node on which their preemptor may be placed.
        self._victims: dict[int, list[int]] = {}
        pods = context.cluster.pods
        for v in sorted(assignment.victims, key=lambda v: (pods[v].priority, -pods[v].start.timestamp(), v)):
            for n in context.preemptor_nodes_of[v]:
                self._victims.setdefault(n, []).append(v)
        batches: dict[tuple[int, int], deque[int]] = {}
        for i in sorted(assignment.placed, key=context.rank.__getitem__):
            batches.setdefault((context.class_of[i].index, assignment.placed[i]), deque()).append(i)
        self._gangs = GangTracker(context.cluster, assignment.placed)
        sizes = {place: len(members) for place, members in batches.items()}
        super().__init__(context.problem, sizes, context.relations.bound_last)
        self._unbound = list(batches.values())  # the pods of each batch, in queue order
        self._on_node: dict[int, list[deque[int]]] = {}
        for (_, node), members in batches.items():
            self._on_node.setdefault(node, []).append(members)
        # A heap of the nodes with victims, by the queue position of their first unbound pod.
        firsts = ((self._first_rank(node), node) for node in self._victims)
        self._victim_nodes = [(first, node) for first, node in firsts if first is not None]
        heapify(self._victim_nodes)

    @property
    def is_complete(self) -> bool:
        """Whether every pod is bound and every victim has left."""
        return not (self._n_unbound or any(self._victims.values()))

    def _try_binding(self, batch: Batch) -> list[Hashable]:
        pod, node = self._unbound[batch.number][0], batch.node
        if self._is_last_preemptor(pod, node):
            return [("node", n) for n in self._gangs.nodes_affected_by_binding(pod, node)]
        if not self._context.fits(self._state, pod, node, self._assignment):
            return self._filter_events(batch, pod)
        move = Bind(self._unbound[batch.number].popleft(), node)
        self._gangs.record_binding(pod)
        self._context.apply(self._state, [move], self._assignment)
        self.moves.append(move)
        return []

    def _is_last_preemptor(self, pod: int, node: int) -> bool:
        """Whether binding the pod now would leave a running victim without a preemptor."""
        if not self._victims:
            return False
        nodes = self._gangs.nodes_affected_by_binding(pod, node)
        return any(
            not self._has_preemptor(v, once_bound=pod) for n in nodes for v in self._victims.get(n, ())
        )

    def _has_preemptor(self, victim: int, once_bound: int | None = None) -> bool:
        """Whether an unbound pod could be the victim's preemptor, now or after binding pod `once_bound`."""
        for node in self._context.preemptor_nodes_of[victim]:
            for pods in self._on_node.get(node, ()):
                if not pods:
                    continue
                pod = pods[0]  # stands for all pods of the batch
                if pod == once_bound and len(pods) == 1:
                    continue  # that binding empties the batch; otherwise its next pod can preempt
                # A gang's victims must leave before its first member binds. For a gang that has started, or
                # that `once_bound` is about to start, it is too late.
                if self._gangs.has_started(pod) or self._gangs.same_gang(pod, once_bound):
                    continue
                if self._context.may_preempt(pod, victim):
                    return True
        return False

    def _evict_next(self) -> bool:
        """Evict the least important victim that has a preemptor; return whether there was one.

        Nodes are tried in the order in which their first unbound pods appear in the scheduler's queue.
        """
        popped = []  # heap entries to put back
        evicted = False
        while self._victim_nodes and not evicted:
            rank, node = heappop(self._victim_nodes)
            victims = self._victims[node]
            current_rank = self._first_rank(node)
            if current_rank is None or not victims:
                continue
            if current_rank != rank:  # the heap entry is stale
                heappush(self._victim_nodes, (current_rank, node))
                continue
            victim = next((v for v in victims if self._has_preemptor(v)), None)
            popped.append((rank, node))
            if victim is not None:
                victim_node = int(self._state.node_of[victim])
                for n in self._context.preemptor_nodes_of[victim]:
                    self._victims[n].remove(victim)
                self._context.evict(self._state, self.moves, victim, self._assignment)
                relations, index = self._context.relations, self._context.victim_class[victim].index
                self._changed(
                    (victim_node, *self._context.preemptor_nodes_of[victim]),
                    relations.component_of_victim.get(index),
                )
                evicted = True
        for entry in popped:
            heappush(self._victim_nodes, entry)
        return evicted

    def _first_rank(self, node: int) -> int | None:
        """Return the queue position of the first unbound pod that is assigned to a node, or None."""
        ranks = (self._context.rank[pods[0]] for pods in self._on_node.get(node, ()) if pods)
        return min(ranks, default=None)
