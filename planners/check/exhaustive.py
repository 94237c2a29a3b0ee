"""Decide whether any admissible plan places a pod, by exhaustive search over sequences of steps.

The search uses only the filters and the replay's rules (`outcomes.replay`), and shares nothing with the
solver's models. Pods of one class are interchangeable, so a state consists of the count of each class on each
node, and the status of each evictable pod.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ...framework.cycle.runtime import framework_for
from ...framework.dra.extended import device_backed_resources
from ...framework.rules.preemptor_priority import min_preemptor_priority
from ...framework.rules.spread import hard_constraints
from ...framework.state.moves import Bind, Leave, Mark, Move, bound_nodes, pods_leaving
from ...framework.state.state import State
from ...outcomes.objective import evaluate_outcome
from ...outcomes.outcome import Outcome
from ...outcomes.replay import inadmissible
from .device_allocations import AllocationEnumerator, TooManyAllocations

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.dra.allocation import Allocation
    from ...framework.index.cluster import Cluster

    type _Allocations = Mapping[str, Allocation]

MAX_NODES = 30
MAX_STATES = 20_000
MAX_STEPS = 150  # in one sequence; the search recurses for each
MAX_TRIALS = 10_000
"""The search gives up beyond these limits. A trial tests one pod on one node, or one device allocation."""


def places_any(cluster: Cluster) -> bool | None:
    """Whether an admissible plan places a pod of `Snapshot.asked`; None if the round is too large.

    Each binding also tries every allocation of devices to the pod's claims. The result is None, too, if a pod
    has claims that `device_allocations` does not support, or extended resources that DRA devices provide.
    """
    if cluster.n_nodes > MAX_NODES or any(device_backed_resources(cluster, i) for i in cluster.pending):
        return None
    search, state = _ExhaustiveSearch(cluster), State.initial(cluster)
    if not search.allocator.covers(state, search.victims):
        return None
    try:
        return search.visit(state, (), {})
    except _SearchTooLarge, TooManyAllocations:
        return None


class _SearchTooLarge(Exception):
    """There are too many states, steps or trials to search."""


@dataclass(eq=False)
class _ExhaustiveSearch:
    """A depth-first search over bindings and evictions. Its *targets* are the pods in question."""

    cluster: Cluster
    seen: set[tuple[object, ...]] = field(default_factory=set)
    trials: int = 0

    def __post_init__(self) -> None:
        cluster, pods = self.cluster, self.cluster.pods
        self.targets = cluster.queried_pods
        self.allocator = AllocationEnumerator(cluster)
        priorities = [pods[i].priority for i in cluster.pending if pods[i].preempts]
        max_priority = max(priorities, default=None)
        self.victims = [
            v
            for v in cluster.bound
            if max_priority is not None and min_preemptor_priority(cluster, v) <= max_priority
        ]
        self.has_spread = any(hard_constraints(cluster, i) for i in cluster.pending)
        self.classes: dict[object, list[int]] = {}
        for i in cluster.pending:
            self.classes.setdefault((i in self.targets, pods[i].cls), []).append(i)

    def visit(self, state: State, moves: tuple[Move, ...], allocations: _Allocations) -> bool:
        """Search depth first from a state; return whether a plan that places a target is found."""
        key = (
            self._state_key(moves),
            tuple(sorted((claim, _ids(allocation)) for claim, allocation in allocations.items())),
        )
        if key in self.seen:
            return False
        if len(self.seen) >= MAX_STATES or len(moves) > MAX_STEPS:
            raise _SearchTooLarge
        self.seen.add(key)
        if self._is_answer(moves, allocations):
            return True
        placed, evicted = bound_nodes(moves), pods_leaving(moves)
        for members in self.classes.values():
            pod = next((i for i in members if i not in placed), None)
            if pod is not None and self._bind(state, moves, allocations, pod):
                return True
        return any(self._evict(state, moves, allocations, v) for v in self.victims if v not in evicted)

    def _bind(self, state: State, moves: tuple[Move, ...], allocations: _Allocations, pod: int) -> bool:
        """Bind a pod to each feasible node in turn, and search on; return whether a plan is found."""
        check = framework_for(self.cluster, pod).filter_node
        for n in range(self.cluster.n_nodes):
            self._count_trial()
            if not check(state, pod, n).ok:
                continue
            for new_allocations in self.allocator.of(state, pod, n):
                self._count_trial()
                after = state.copy()
                after.place(pod, n, new_allocations)
                if self.visit(after, (*moves, Bind(pod, n)), {**allocations, **new_allocations}):
                    return True
        return False

    def _count_trial(self) -> None:
        self.trials += 1
        if self.trials > MAX_TRIALS:
            raise _SearchTooLarge

    def _evict(self, state: State, moves: tuple[Move, ...], allocations: _Allocations, v: int) -> bool:
        """Take the next step of evicting victim v, and search on; return whether a plan is found."""
        after, steps = state.copy(), moves
        if not after.terminating[v]:
            after.mark_terminating(v)
            steps = (*steps, Mark(v))
            # A terminating pod no longer counts for spread, so marking is a step by itself.
            if self.has_spread:
                return self.visit(after, steps, allocations)
        after.remove(v)
        return self.visit(after, (*steps, Leave(v)), allocations)

    def _state_key(self, moves: tuple[Move, ...]) -> tuple[object, ...]:
        """Return a key that is equal for sequences of steps that are equivalent for the rest of the search.

        It has the nodes of each class's new pods, and each eviction step with the bindings that follow it.
        """
        placed = bound_nodes(moves)
        placements = tuple(
            tuple(sorted(placed[i] for i in members if i in placed)) for members in self.classes.values()
        )
        # The later bindings matter because a victim's preemptor must be bound after the victim has left.
        evictions = []
        later: list[tuple[int, int]] = []  # the class and the node of each binding after `move`
        for move in reversed(moves):
            if isinstance(move, Bind):
                later.append((self.cluster.pods[move.pod].cls, move.node))
            elif isinstance(move, Mark | Leave):
                evictions.append((move.pod, isinstance(move, Leave), tuple(sorted(later))))
        return placements, tuple(sorted(evictions))

    def _is_answer(self, moves: tuple[Move, ...], allocations: _Allocations) -> bool:
        """Whether the steps so far place a target and form an admissible plan."""
        placed, evicted = bound_nodes(moves), pods_leaving(moves)
        if self.targets.isdisjoint(placed) or any(True for _ in inadmissible(self.cluster, moves)):
            return False
        outcome = Outcome(moves, placed, {}, dict.fromkeys(evicted, None), allocations, admissible=True)
        return evaluate_outcome(self.cluster, outcome).within_limits


def _ids(allocation: Allocation) -> tuple[tuple[object, ...], ...]:
    """Return which devices a claim has, request by request."""
    return tuple((result.request, result.id) for result in allocation.results)
