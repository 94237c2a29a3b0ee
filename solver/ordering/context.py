"""Lookups and state changes shared by the order searches."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.rules.composites import gang_of
from ...framework.rules.eviction_units import preemptor_nodes
from ...framework.state.moves import Leave, Mark
from ..plans.apply import apply_moves, deallocate, fits
from ..plans.preemptors import serves
from .components import relations_of

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping

    from ...encoders.problem import Problem
    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from .assignment import Assignment


class OrderContext:
    """One problem, indexed by pod.

    `rank` is a pending pod's queue position; `nodes_of_preemptors` are the nodes on which a victim's
    preemptor may be placed.
    """

    def __init__(self, problem: Problem) -> None:
        self.problem = problem
        self.cluster = problem.cluster
        self.relations = relations_of(problem)
        self.class_of = {i: c for c in problem.classes for i in c.pods}
        self.victim_class = {i: v for v in problem.victims for i in v.pods}
        self.rank = {i: k for k, i in enumerate(problem.cluster.pending)}
        self.nodes_of_preemptors = {i: preemptor_nodes(self.cluster, i) for i in self.victim_class}

    def fits(self, state: State, pod: int, node: int, assignment: Assignment) -> bool:
        """Whether a pod passes every filter on a node now, with its devices."""
        return fits(self.cluster, state, pod, node, assignment.allocations)

    def apply(self, state: State, moves: Iterable[Move], assignment: Assignment) -> None:
        """Apply moves that are known to be possible."""
        apply_moves(self.cluster, state, moves, assignment.allocations)

    def start(self, assignment: Assignment) -> tuple[State, list[Move]]:
        """Return the state in which an order begins, after the deallocations that are possible at once.

        They are free of cost; if no order is found after them, they may come later.
        """
        state = self.problem.state.copy()
        return state, deallocate(self.cluster, state, assignment.deallocated)

    def leave(self, state: State, moves: list[Move], victim: int, assignment: Assignment) -> None:
        """Mark and remove a victim, and deallocate the claims that only it kept reserved."""
        if not state.terminating[victim]:
            state.mark(victim)
            moves.append(Mark(victim))
        state.remove(victim)
        moves.append(Leave(victim))
        moves += deallocate(self.cluster, state, assignment.deallocated)

    def devices_of(self, pod: int, assignment: Assignment) -> Hashable:
        """Return a key that is equal for pods of a class to which the same devices are given."""
        devices = self.problem.devices
        keys = () if devices is None else devices.private_keys(pod, assignment.placed[pod])
        given = (assignment.allocations[key].results for key in keys if key in assignment.allocations)
        return tuple(tuple((r.request, r.id) for r in results) for results in given)

    def serves(self, pod: int, victim: int) -> bool:
        """Whether a pod on one of the victim's `nodes_of_preemptors` may be its preemptor."""
        return serves(self.cluster, pod, victim)


class Gangs:
    """The gangs of an assignment while it is put in order."""

    def __init__(self, cluster: Cluster, placed: Mapping[int, int]) -> None:
        self._gang = {i: gang for i in placed if (gang := gang_of(cluster, i)) is not None}
        self._bound: dict[int, int] = dict.fromkeys(self._gang.values(), 0)
        self.nodes: dict[int, set[int]] = {}
        for i, gang in self._gang.items():
            self.nodes.setdefault(gang, set()).add(placed[i])

    def begin(self, pod: int) -> None:
        """Note that a pod was bound."""
        if pod in self._gang:
            self._bound[self._gang[pod]] += 1

    def undo(self, pod: int) -> None:
        """Undo `begin`."""
        if pod in self._gang:
            self._bound[self._gang[pod]] -= 1

    def begun(self, pod: int) -> bool:
        """Whether a member of the pod's gang is bound already."""
        return pod in self._gang and self._bound[self._gang[pod]] > 0

    def same(self, pod: int, other: int | None) -> bool:
        """Whether two pods are of one gang."""
        return other is not None and pod in self._gang and self._gang[pod] == self._gang.get(other)

    def closing(self, pod: int, node: int) -> set[int]:
        """Nodes whose victims could lose a preemptor if the pod is bound to the node now."""
        if pod in self._gang and not self.begun(pod):
            return self.nodes[self._gang[pod]]
        return {node}
