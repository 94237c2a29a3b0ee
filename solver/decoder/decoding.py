"""Convert between solutions of the model, which count pods by class, and outcomes, which name each pod.

The pods of a class are interchangeable. Pending pods are therefore placed in queue order, and the least
important victims are evicted first. Source: docs/model.md.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from ...framework.cycle.equivalent_pods import equivalence_key
from ...framework.rules.reclaiming import excess_victims
from ...framework.state.moves import Bind, Deallocate, bound_nodes, pods_leaving
from ...framework.state.state import NO_ALLOCATIONS
from ...outcomes.apply import apply_move, apply_moves, fits, new_allocations
from ...outcomes.measures.group_rules import broken_groups, partly_evicted
from ...outcomes.outcome import Outcome
from ...outcomes.packing import choose_node, first_node
from ...outcomes.preemptors import preemptor_by_victim
from ..model.device_solution import allocate_devices
from .assignment import Assignment

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence

    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Ints
    from ...framework.dra.allocation import Allocation
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...runtime.deadline import Deadline
    from ..model.solution import Solution


class Completed(NamedTuple):
    """An outcome, and the state in which its moves end."""

    outcome: Outcome
    end: State


def assign_pods(problem: Problem, solution: Solution) -> Assignment:
    """Choose individual pods, victims and devices for the counts of a solution."""
    placed: dict[int, int] = {}
    members = [iter(cls.pods) for cls in problem.classes]
    for (index, node), count in sorted(solution.counts.items()):
        placed.update((next(members[index]), node) for _ in range(count))
    victims = frozenset(pod for v in problem.victims for pod in v.pods[: solution.evictions.get(v.index, 0)])
    if problem.devices is None or solution.devices is None:
        return Assignment(placed, victims)
    allocations, deallocated = allocate_devices(problem, problem.devices, solution.devices, placed, victims)
    return Assignment(placed, victims, allocations, deallocated)


def count_by_class(problem: Problem, outcome: Outcome) -> tuple[dict[tuple[int, int], int], dict[int, int]]:
    """Count an outcome's newly scheduled pods by (class, node) and its victims by class."""
    class_of = {i: c.index for c in problem.classes for i in c.pods}
    victim_class = {i: v.index for v in problem.victims for i in v.pods}
    counts = Counter((class_of[i], node) for i, node in outcome.placed.items())
    return dict(counts), dict(Counter(victim_class[v] for v in outcome.victims))


def apply_and_fill(
    problem: Problem,
    moves: Sequence[Move],
    chosen_devices: Mapping[str, Allocation] = NO_ALLOCATIONS,
    *,
    order: Iterable[int] | None = None,
    choose: Callable[[State, int, Ints], int] = first_node,
    deadline: Deadline | None = None,
) -> Completed:
    """Apply valid moves, then bind every pending pod that still fits.

    `chosen_devices` has the allocation of each claim that the moves allocate.
    `order` defaults to queue order. `choose(state, pod, feasible nodes)` defaults to the first node.
    """
    cluster = problem.cluster
    state = problem.state.copy()
    apply_moves(cluster, state, moves, chosen_devices)
    already_bound = bound_nodes(moves)
    pods = (i for i in (cluster.pending if order is None else order) if i not in already_bound)
    extra = bind_fitting_pods(state, pods, choose, deadline)
    allocations = new_allocations(problem.state, state)
    return Completed(Outcome.without_roles([*moves, *extra], allocations), state)


def bind_fitting_pods(
    state: State, pods: Iterable[int], choose: Callable[[State, int, Ints], int], deadline: Deadline | None
) -> list[Move]:
    """Bind those of some pending pods that fit in a state, in turn; return the steps."""
    cluster = state.cluster
    bindings: list[Move] = []
    unschedulable: set[Hashable] = set()
    for i in pods:
        kind = equivalence_key(cluster, state, i)
        if kind in unschedulable:
            continue
        if deadline is not None and deadline.expired:
            break
        if (node := choose_node(state, i, choose)) < 0:
            unschedulable.add(kind)
            continue
        move = Bind(i, node)
        # The allocator picks the devices, because any that were meant for this pod may have gone to others.
        apply_move(cluster, state, move)
        bindings.append(move)
    return bindings


def salvage(problem: Problem, moves: Sequence[Move], chosen_devices: Mapping[str, Allocation]) -> list[Move]:
    """Return the admissible part of a sequence of steps.

    It omits bindings that the filters reject, evictions without a preemptor or beyond a queue's borrowed
    quota, pod groups that break their rules, and partial evictions of groups that must be evicted whole.
    """
    cluster = problem.cluster
    dropped: set[int] = set()
    while True:
        state = problem.state.copy()
        retained: list[Move] = []
        for move in moves:
            if not isinstance(move, Deallocate) and move.pod in dropped:
                continue
            if isinstance(move, Bind) and not fits(cluster, state, move.pod, move.node, chosen_devices):
                continue
            apply_move(cluster, state, move, chosen_devices)
            retained.append(move)
        evicted = pods_leaving(retained)
        wasted = {v for v, p in preemptor_by_victim(cluster, retained).items() if p is None}
        wasted.update(
            i for group in partly_evicted(cluster, evicted) for i in group.evicted_together if i in evicted
        )
        wasted.update(excess_victims(cluster, bound_nodes(retained), evicted))
        broken = broken_groups(cluster, bound_nodes(retained), evicted)
        wasted.update(i for group in broken for i in group.pending)
        if not wasted:
            return retained
        dropped |= wasted
