"""Lookups and state changes that the greedy and the depth-first order search share."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.rules.composites import gang_of
from ...framework.rules.eviction_units import preemptor_nodes
from ...framework.state.moves import Leave, Mark
from ...outcomes.apply import apply_moves, deallocate, fits
from ...outcomes.preemptors import may_preempt
from .components import relations_of

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping

    from ...encoders.problem import Problem
    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from .assignment import Assignment


class OrderContext:
    """A problem indexed by pod, with the operations that an order search applies to a state.

    `rank` is each pending pod's position in the queue. `preemptor_nodes_of` has, for each victim, the nodes
    on which its preemptor may be placed.
    """

    def __init__(self, problem: Problem) -> None:
        self.problem = problem
        self.cluster = problem.cluster
        self.relations = relations_of(problem)
        self.class_of = {i: c for c in problem.classes for i in c.pods}
        self.victim_class = {i: v for v in problem.victims for i in v.pods}
        self.rank = {i: k for k, i in enumerate(problem.cluster.pending)}
        self.preemptor_nodes_of = {i: preemptor_nodes(self.cluster, i) for i in self.victim_class}

    def fits(self, state: State, pod: int, node: int, assignment: Assignment) -> bool:
        """Whether a pod passes every filter on a node now, with its devices."""
        return fits(self.cluster, state, pod, node, assignment.allocations)

    def apply(self, state: State, moves: Iterable[Move], assignment: Assignment) -> None:
        """Apply moves that are known to be possible."""
        apply_moves(self.cluster, state, moves, assignment.allocations)

    def start(self, assignment: Assignment) -> tuple[State, list[Move]]:
        """Return the initial state and steps of an order, with all claims deallocated that are already idle.

        Deallocating is free. `Sequencer` tries later deallocations only if it finds no order after these.
        """
        state = self.problem.state.copy()
        return state, deallocate(self.cluster, state, assignment.deallocated)

    def evict(self, state: State, moves: list[Move], victim: int, assignment: Assignment) -> None:
        """Mark and remove a victim, and deallocate the claims that only it kept reserved."""
        if not state.terminating[victim]:
            state.mark_terminating(victim)
            moves.append(Mark(victim))
        state.remove(victim)
        moves.append(Leave(victim))
        moves += deallocate(self.cluster, state, assignment.deallocated)

    def devices_of(self, pod: int, assignment: Assignment) -> Hashable:
        """Return a key that is equal for pods of a class that are given the same devices."""
        devices = self.problem.devices
        keys = () if devices is None else devices.private_keys(pod, assignment.placed[pod])
        given = (assignment.allocations[key].results for key in keys if key in assignment.allocations)
        return tuple(tuple((r.request, r.id) for r in results) for results in given)

    def may_preempt(self, pod: int, victim: int) -> bool:
        """Whether a pod on one of the victim's `preemptor_nodes_of` may be its preemptor."""
        return may_preempt(self.cluster, pod, victim)


class GangTracker:
    """Tracks which gangs have a bound member while an assignment is being ordered.

    No member may bind before the gang's last victim has left. Once one is bound, the other members can
    therefore no longer be the preemptors of running victims.
    """

    def __init__(self, cluster: Cluster, placed: Mapping[int, int]) -> None:
        self._gang = {i: gang for i in placed if (gang := gang_of(cluster, i)) is not None}
        self._bound: dict[int, int] = dict.fromkeys(self._gang.values(), 0)
        self._nodes_by_gang: dict[int, set[int]] = {}
        for i, gang in self._gang.items():
            self._nodes_by_gang.setdefault(gang, set()).add(placed[i])

    def record_binding(self, pod: int) -> None:
        """Record that a pod was bound."""
        if pod in self._gang:
            self._bound[self._gang[pod]] += 1

    def has_started(self, pod: int) -> bool:
        """Whether a member of the pod's gang is bound already."""
        return pod in self._gang and self._bound[self._gang[pod]] > 0

    def same_gang(self, pod: int, other: int | None) -> bool:
        """Whether two pods belong to the same gang."""
        return other is not None and pod in self._gang and self._gang[pod] == self._gang.get(other)

    def nodes_affected_by_binding(self, pod: int, node: int) -> set[int]:
        """Return the nodes whose victims could lose a preemptor if the pod is bound to `node` now.

        A bound pod can no longer preempt, which affects its own node. Binding the first member of a gang
        also ends preemption for the other members, which affects all of their nodes.
        """
        if pod in self._gang and not self.has_started(pod):
            return self._nodes_by_gang[self._gang[pod]]
        return {node}
