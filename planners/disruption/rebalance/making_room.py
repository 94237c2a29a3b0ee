"""Admit pending pods one at a time, each on a node from which few pods must move."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import numpy as np

from ....framework.planning.moves.placement import place_replacements
from ....framework.planning.packing import choose_node, tightest
from ....framework.rules.groups import group_of
from ....framework.state.moves import Bind, Leave, Mark
from ....solver.plans.apply import apply_moves, fits
from .starts import move_in_batches

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....encoders.problem import PodClass, Problem
    from ....framework.definitions.arrays import Bools, Ints
    from ....framework.state.moves import Move
    from ....framework.state.state import State
    from ....solver.deadline import Deadline

#: The number of nodes tried for one pod, smallest shortfall first.
_TRIES: Final = 20


def admit_greedily(problem: Problem, moves: Sequence[Move], deadline: Deadline) -> tuple[Move, ...]:
    """Extend a plan by admitting pending pods, each by moving a few others within their budgets.

    Members of pod groups are skipped, since one alone may not reach the quorum.
    """
    mobility = problem.mobility
    assert mobility is not None
    state, plan = problem.state.copy(), list(moves)
    apply_moves(problem.cluster, state, moves)
    replacements = frozenset(mobility.successors.values())
    moves_left = mobility.limit - sum(isinstance(move, Leave) for move in moves)
    for cls in sorted(problem.classes, key=lambda c: (-c.priority, c.index)):
        pending = [i for i in cls.pods if i not in replacements and state.node_of[i] < 0]
        for pod in pending if group_of(problem.cluster, cls.pod) is None else ():
            if deadline.expired:
                return tuple(plan)
            admission = _admit_pod(problem, state, cls, pod, moves_left)
            if admission is None:
                break
            steps, state = admission
            plan += steps
            moves_left -= sum(isinstance(move, Leave) for move in steps)
    return tuple(plan)


def _admit_pod(
    problem: Problem, state: State, cls: PodClass, pod: int, moves_left: int
) -> tuple[list[Move], State] | None:
    """Return the steps that admit one pod, and their final state; None if no node was found."""
    everywhere = np.ones(problem.cluster.n_nodes, dtype=np.bool_)
    for node in _nodes(problem, state, cls):
        movers = _movers(problem, state, cls, node)
        if movers is None or len(movers) > moves_left:
            continue
        if not movers and moves_left and (admission := _with_freed_device(problem, state, pod, node)):
            return admission
        trial = state.copy()
        everywhere[node] = False
        steps = move_in_batches(problem, trial, movers, everywhere, tightest)
        everywhere[node] = True
        if steps is None or not fits(problem.cluster, trial, pod, node):
            continue
        step = Bind(pod, node)
        apply_moves(problem.cluster, trial, [step])
        return [*steps, step], trial
    return None


def _with_freed_device(
    problem: Problem, state: State, pod: int, node: int
) -> tuple[list[Move], State] | None:
    """Admit a pod that lacks a device by evicting one pod, which may then return with another device."""
    mobility, cluster = problem.mobility, problem.cluster
    assert mobility is not None
    rules = mobility.rules
    if not cluster.pods[pod].pod.spec.resource_claims or fits(cluster, state, pod, node):
        return None
    for holder in (i for v in problem.victims_on.get(node, ()) for i in v.pods if state.node_of[i] == node):
        successor = mobility.successors[holder]
        independent = successor not in rules.cohort and holder not in rules.allowances.job_of
        if independent and rules.may_return(successor) and rules.allowances.permit(state, holder):
            trial, steps = state.copy(), list["Move"]((Mark(holder), Leave(holder)))
            apply_moves(cluster, trial, steps)
            if fits(cluster, trial, pod, node):
                apply_moves(cluster, trial, [Bind(pod, node)])
                if binds := place_replacements(rules, trial, {successor: -1}, _tightest_node):
                    return [*steps, Bind(pod, node), *binds], trial
    return None


def _tightest_node(state: State, pod: int, allowed: Bools) -> int:
    return choose_node(state, pod, tightest, allowed, groups=False)


def _shortfalls(problem: Problem, state: State, cls: PodClass) -> Ints:
    """Return each node's shortfall of each resource for one pod of a class; int64[R, N]."""
    free = problem.cluster.allocatable - state.requested
    request = cls.request.reshape(-1, 1)
    return np.where(request > 0, np.maximum(request - free, 0), 0)


def _nodes(problem: Problem, state: State, cls: PodClass) -> Iterator[int]:
    """Yield the feasible nodes of a class, smallest shortfall first."""
    size = np.maximum(problem.cluster.allocatable, 1).astype(float)
    share = (_shortfalls(problem, state, cls) / size).max(axis=0)
    nodes = np.flatnonzero(cls.mask)
    yield from nodes[np.argsort(share[nodes], kind="stable")][:_TRIES].tolist()


def _movers(problem: Problem, state: State, cls: PodClass, node: int) -> list[int] | None:
    """Return a minimal set of pods that frees enough capacity; None if there is none."""
    usage = problem.cluster.usage
    shortfall = _shortfalls(problem, state, cls)[:, node].copy()
    if not shortfall.any():
        return []
    on_node = [p for v in problem.victims_on.get(node, ()) for p in v.pods if int(state.node_of[p]) == node]
    size = np.maximum(problem.cluster.allocatable[:, node], 1).astype(float)
    on_node.sort(key=lambda p: -float((np.minimum(usage[p], shortfall) / size).sum()))
    chosen: list[int] = []
    for pod in on_node:
        if (shortfall <= 0).all():
            break
        chosen.append(pod)
        shortfall -= usage[pod]
    if (shortfall > 0).any():
        return None
    for pod in list(chosen):
        if (shortfall + usage[pod] <= 0).all():
            chosen.remove(pod)
            shortfall += usage[pod]
    return chosen
