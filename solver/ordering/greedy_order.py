"""A greedy order: bind feasible pods, and evict victims as late as possible."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from heapq import heapify, heappop, heappush
from typing import TYPE_CHECKING, Final

from ...framework.state.moves import Bind
from .context import Gangs

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable

    from ...encoders.problem import PodClass
    from .assignment import Assignment
    from .components import Relations
    from .context import OrderContext

_ANY_CHANGE: Final = "any change"


class GreedyOrder:
    """Binds pods with order-sensitive rules first, and evicts a victim only if no pod can be bound.

    A rejected group (one class, one node) is retried after a change to its node or component, or after any
    change if it needs devices. One that must wait for a victim is retried when that victim's node changes.
    """

    def __init__(self, context: OrderContext, assignment: Assignment) -> None:
        self._context = context
        self._assignment = assignment
        self._state, self.moves = context.start(assignment)
        # by the nodes of their preemptors: the nodes of all its members for a group that is evicted whole
        self._victims: dict[int, list[int]] = {}
        pods = context.cluster.pods
        for v in sorted(assignment.victims, key=lambda v: (pods[v].priority, -pods[v].start.timestamp(), v)):
            for n in context.nodes_of_preemptors[v]:
                self._victims.setdefault(n, []).append(v)
        groups: dict[tuple[int, int], deque[int]] = {}
        for i in sorted(assignment.placed, key=context.rank.__getitem__):
            groups.setdefault((context.class_of[i].index, assignment.placed[i]), deque()).append(i)
        self._gangs = Gangs(context.cluster, assignment.placed)
        relations, problem = context.relations, context.problem
        self._groups = [
            _Group(
                number=number,
                node=node,
                phase=_phase(relations, problem.classes[c]),
                component=relations.component_of_class.get(c),
                pods=members,
            )
            for number, ((c, node), members) in enumerate(groups.items())
        ]
        self._on_node: dict[int, list[_Group]] = {}
        for group in self._groups:
            self._on_node.setdefault(group.node, []).append(group)
        self._n_unbound = len(assignment.placed)
        self._n_unbound_last = sum(len(group.pods) for group in self._groups if group.phase == 3)
        # For each phase, a heap of the numbers of the groups to try; other groups wait for an event.
        self._to_try: tuple[list[int], ...] = ([], [], [], [])
        self._blocked: dict[Hashable, dict[int, _Group]] = {}
        self._try_again(self._groups)
        firsts = ((self._first(node), node) for node in self._victims)
        self._waiting = [(first, node) for first, node in firsts if first is not None]
        heapify(self._waiting)

    def run(self) -> bool:
        """Fill `moves`; return False if the order gets stuck."""
        looked_at_all = False
        while True:
            if self._round(0, once=False) or self._round(1, once=True) or self._round(2, once=False):
                looked_at_all = False
                continue
            if not self._n_unbound:
                return not any(self._victims.values())
            if self._release() or self._round(3, once=self._others_wait()):
                looked_at_all = False
            elif looked_at_all:
                return False
            else:
                looked_at_all = True
                self._try_again(self._groups)

    def _others_wait(self) -> bool:
        return self._n_unbound > self._n_unbound_last

    def _round(self, phase: int, *, once: bool) -> bool:
        """Bind one pod of each group that passes (or of the first one only); true if any was bound."""
        bound = False
        to_try, next_round = self._to_try[phase], []
        numbers = [] if once else [heappop(to_try) for _ in range(len(to_try))][::-1]
        while (to_try and not bound) if once else numbers:
            group = self._groups[heappop(to_try) if once else numbers.pop()]
            if events := self._obstacles(group):
                group.queued = False
                for event in events:
                    self._blocked.setdefault(event, {})[group.number] = group
                continue
            move = Bind(group.pods.popleft(), group.node)
            self._n_unbound -= 1
            self._n_unbound_last -= phase == 3
            if group.pods:
                next_round.append(group.number)
            self._gangs.begin(move.pod)
            self._context.apply(self._state, [move], self._assignment)
            self.moves.append(move)
            self._changed((group.node,), group.component)
            bound = True
        for number in next_round:
            heappush(to_try, number)
        return bound

    def _obstacles(self, group: _Group) -> list[Hashable]:
        """Return the events that may let a group's next pod bind; none if it can be bound now."""
        pod, node = group.pods[0], group.node
        if self._needed(pod, node):
            return [("node", n) for n in self._gangs.closing(pod, node)]
        if self._context.fits(self._state, pod, node, self._assignment):
            return []
        devices = self._context.problem.devices
        if devices is not None and (devices.index.needs_devices(pod) or devices.index.follows(pod)):
            return [_ANY_CHANGE]
        return [("node", node), *([] if group.component is None else [("component", group.component)])]

    def _changed(self, nodes: Iterable[int], component: int | None) -> None:
        """Record that a pod was bound or has left, which concerns these nodes."""
        for event in (*(("node", n) for n in nodes), ("component", component), _ANY_CHANGE):
            if event in self._blocked:
                self._try_again(self._blocked.pop(event).values())

    def _try_again(self, groups: Iterable[_Group]) -> None:
        for group in groups:
            if group.pods and not group.queued:
                group.queued = True
                heappush(self._to_try[group.phase], group.number)

    def _needed(self, pod: int, node: int) -> bool:
        """Whether a victim that still runs would be left without a preemptor: it must leave first."""
        if not self._victims:
            return False
        nodes = self._gangs.closing(pod, node)
        return any(not self._served(v, pod) for n in nodes for v in self._victims.get(n, ()))

    def _served(self, victim: int, besides: int | None = None) -> bool:
        """Whether a pending pod may be the victim's preemptor, besides a pod and its gang."""
        return any(
            len(g.pods) > (g.pods[0] == besides)
            and self._context.serves(g.pods[0], victim)
            and not self._gangs.begun(g.pods[0])
            and not self._gangs.same(g.pods[0], besides)
            for n in self._context.nodes_of_preemptors[victim]
            for g in self._on_node.get(n, ())
            if g.pods
        )

    def _release(self) -> bool:
        """Remove one victim: the least important that makes way for the first waiting pod of the queue."""
        passed_over = []
        released = False
        while self._waiting and not released:
            rank, node = heappop(self._waiting)
            victims = self._victims[node]
            first = self._first(node)
            if first is None or not victims:
                continue
            if first != rank:
                heappush(self._waiting, (first, node))
                continue
            victim = next((v for v in victims if self._served(v)), None)
            passed_over.append((rank, node))
            if victim is not None:
                home = int(self._state.node_of[victim])
                for n in self._context.nodes_of_preemptors[victim]:
                    self._victims[n].remove(victim)
                self._context.leave(self._state, self.moves, victim, self._assignment)
                relations, index = self._context.relations, self._context.victim_class[victim].index
                self._changed(
                    (home, *self._context.nodes_of_preemptors[victim]),
                    relations.component_of_victim.get(index),
                )
                released = True
        for entry in passed_over:
            heappush(self._waiting, entry)
        return released

    def _first(self, node: int) -> int | None:
        """Rank in the queue of the first pod that waits for a node; None if none does."""
        ranks = (self._context.rank[g.pods[0]] for g in self._on_node.get(node, ()) if g.pods)
        return min(ranks, default=None)


def _phase(relations: Relations, cls: PodClass) -> int:
    if cls.index in relations.bound_last:
        return 3
    if relations.carries(cls):
        return 0
    return 1 if cls.index in relations.component_of_class else 2


@dataclass
class _Group:
    """The pending pods of one class and node, in queue order.

    `phase` is 0 for pods with order-sensitive rules, 1 for pods that those rules count, 2 for others, and 3
    for `Relations.bound_last` classes, which are bound only if nothing else can move.
    """

    number: int
    node: int
    phase: int
    component: int | None
    pods: deque[int]
    queued: bool = False
