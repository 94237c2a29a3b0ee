"""Plans of moves by simple rules: what users have today, and where the search begins."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ....framework.dra.index import device_index
from ....framework.moves.placement import place_replacements
from ....framework.rules.spread import hard_constraints
from ....framework.runs.packing import choose_node, first, tightest
from ....framework.state.moves import Bind, Leave, Mark
from ....solver.local.construction import usable_capacity_lost
from ....solver.plans.apply import apply_moves
from .value import free_nodes

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ....encoders.problem import Problem
    from ....framework.runs.packing import NodeChoice
    from ....framework.state.moves import Move
    from ....framework.state.state import State
    from ....framework.vocabulary.arrays import Bools, Ints
    from ....solver.deadline import Deadline


def one_at_a_time(
    problem: Problem, choose: NodeChoice = first, until: Deadline | None = None, begin: Sequence[Move] = ()
) -> tuple[Move, ...]:
    """Empty one node after the other, the one first whose pods are least, if all its pods go elsewhere.

    It is how Karpenter consolidates by single nodes: a node is emptied whole or left alone, none that was
    emptied takes a pod again, and pods go to the first node that takes them. With prices the load is looked
    at by price. No pod moves twice, so a node that took one stays.

    Parameters
    ----------
    begin : sequence of Move
        What is done first: pods that wait are bound.
    """
    mobility = problem.mobility
    assert mobility is not None
    state = problem.state.copy()
    apply_moves(problem.cluster, state, begin)
    moves = list(begin)
    open_nodes = ~free_nodes(problem.cluster, mobility, state)
    taken = {step.node for step in begin if isinstance(step, Bind)}
    most = mobility.limit
    for node, pods in candidates(problem):
        if until is not None and until.expired:
            break
        if node in taken or len(pods) > most or mobility.at_floor(node, open_nodes):
            continue
        open_nodes[node] = False
        state, steps = _try_moving(problem, state, pods, open_nodes, choose)
        if steps is None:
            open_nodes[node] = True
            continue
        moves += steps
        most -= len(pods)
        taken.update(step.node for step in steps if isinstance(step, Bind))
    return tuple(moves)


def these_emptied(problem: Problem, nodes: Sequence[int], until: Deadline) -> tuple[Move, ...]:
    """Empty some nodes, the least loaded first, into all others, where there is least room left.

    A node of which some pod finds no place is left alone.
    """
    mobility = problem.mobility
    assert mobility is not None
    state = problem.state.copy()
    moves: list[Move] = []
    open_nodes = np.ones(problem.cluster.n_nodes, dtype=np.bool_)
    open_nodes[list(nodes)] = False
    wanted = frozenset(nodes)
    most = mobility.limit
    for node, pods in candidates(problem):
        if until.expired:
            break
        if node not in wanted or len(pods) > most:
            continue
        state, steps = _try_moving(problem, state, pods, open_nodes, tightest)
        if steps is not None:
            moves += steps
            most -= len(pods)
    return tuple(moves)


def largest_first(problem: Problem, nodes: Sequence[int], until: Deadline) -> tuple[Move, ...]:
    """Empty a set of nodes together, moving the most constrained and the largest pods first.

    If a pod finds no target, its node stays in use and takes other pods.
    """
    mobility, cluster = problem.mobility, problem.cluster
    assert mobility is not None
    state, home = problem.state.copy(), problem.state.node_of
    in_use = np.ones(cluster.n_nodes, dtype=np.bool_)
    in_use[list(nodes)] = False
    cohorts: dict[int, list[int]] = {}
    for pod, successor in mobility.successors.items():
        cohorts.setdefault(mobility.rules.cohort.get(successor, successor), []).append(pod)
    usage = np.column_stack((cluster.usage, np.ones(len(cluster.pods)))).astype(float)
    left = usage[[pod for pod in mobility.successors if not in_use[home[pod]]]].sum(axis=0)
    sizes = (usage[:, :-1] / np.maximum(left[:-1], 1)).sum(axis=1)

    def choose(state: State, pod: int, targets: Ints) -> int:
        if cluster.pods[pod].pod.spec.resource_claims:
            return tightest(state, pod, targets)
        free = np.vstack((cluster.allocatable - state.requested, cluster.allowed_pods - state.pod_count))
        return int(targets[usable_capacity_lost(free[:, targets].astype(float), usage[pod], left).argmin()])

    moves: list[Move] = []
    for cohort in sorted(
        cohorts.values(), key=lambda c: (not hard_constraints(cluster, c[0]), -sizes[c].sum())
    ):
        if until.expired:
            break
        if not (leaving := [pod for pod in cohort if not in_use[home[pod]]]):
            continue
        state, steps = _try_moving(problem, state, leaving, in_use, choose)
        if steps is None and leaving != cohort:
            state, steps = _try_moving(problem, state, cohort, in_use, choose)
        in_use[home[leaving]] = steps is None
        moves += steps or ()
        left -= usage[leaving].sum(axis=0)
    return tuple(moves)


def _try_moving(
    problem: Problem, state: State, pods: list[int], within: Bools, choose: NodeChoice
) -> tuple[State, list[Move] | None]:
    """Move all of these pods or none; return the state afterwards, which may be the same object."""
    assert problem.mobility is not None
    devices = device_index(problem.cluster)
    if devices is not None and any(map(devices.asks, pods)):  # a released claim cannot simply be restored
        trial = state.copy()
        steps = emptied(problem, trial, pods, within, choose)
        return (state if steps is None else trial), steps
    if (steps := emptied(problem, state, pods, within, choose)) is None:
        for pod in reversed(pods):
            if state.node_of[successor := problem.mobility.successors[pod]] >= 0:
                state.take_back(successor)
            if state.node_of[pod] < 0:
                state.place(pod, int(problem.state.node_of[pod]))
    return state, steps


def emptied(
    problem: Problem, state: State, pods: list[int], within: Bools, choose: NodeChoice
) -> list[Move] | None:
    """Move some pods of a node to others, in batches that budgets admit; None where one finds no node.

    The state is changed.
    """
    mobility = problem.mobility
    assert mobility is not None
    moves: list[Move] = []
    waiting = list(pods)
    while waiting:
        batch = mobility.rules.allowances.batch(state, waiting)
        if not batch:
            return None
        gone = set(batch)
        waiting = [i for i in waiting if i not in gone]
        for i in batch:
            state.mark(i)
            state.remove(i)
            moves += [Mark(i), Leave(i)]
        binds = rebound(problem, state, batch, within, choose)
        if len(binds) < len(batch):
            return None
        moves += binds
    return moves


def rebound(
    problem: Problem, state: State, evicted: Iterable[int], within: Bools, choose: NodeChoice
) -> list[Bind]:
    """Bind the replacements of evicted pods as far as the move rules allow; the state is changed."""
    mobility = problem.mobility
    assert mobility is not None

    def pick(state: State, pod: int, allowed: Bools) -> int:
        return choose_node(state, pod, choose, allowed & within, groups=False)

    homes = {mobility.successors[i]: int(problem.state.node_of[i]) for i in evicted}
    return place_replacements(mobility.rules, state, homes, pick)


def candidates(problem: Problem) -> Iterator[tuple[int, list[int]]]:
    """Yield the nodes that may be emptied with their pods, the least loaded and the largest first."""
    mobility, cluster = problem.mobility, problem.cluster
    assert mobility is not None
    on_node: dict[int, list[int]] = {}
    for i in mobility.successors:
        on_node.setdefault(int(problem.state.node_of[i]), []).append(i)
    size = np.maximum(cluster.allocatable, 1).astype(float)

    def load(node: int) -> float:
        used = sum((cluster.usage[i] for i in on_node[node]), np.zeros(len(cluster.resources)))
        share = float((used / size[:, node])[:2].max())
        return share if mobility.prices is None else share / max(float(mobility.prices[node]), 1e-9)

    for node in sorted((n for n in on_node if not mobility.kept[n]), key=lambda n: (load(n), n)):
        yield (
            node,
            sorted(on_node[node], key=lambda i: (-cluster.pods[i].priority, -int(cluster.usage[i][0]), i)),
        )
