"""Build starting plans for rebalancing, by moving pods greedily through the scheduler's filters.

`empty_nodes_greedily` is the baseline of rebalancing. `try_moving` is the step from which it and the other
searches build their plans. In these functions, `within` marks the nodes that may receive pods, and `choose`
picks one of a pod's feasible nodes.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ....framework.dra.index import device_index
from ....framework.planning.moves.placement import place_replacements
from ....framework.planning.packing import choose_node, first_node
from ....framework.state.moves import Bind, Leave, Mark
from ....solver.deadline import NEVER
from .value import freed_nodes

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ....encoders.problem import Problem
    from ....framework.definitions.arrays import Bools
    from ....framework.planning.packing import NodeChoice
    from ....framework.state.moves import Move
    from ....framework.state.state import State
    from ....solver.deadline import Deadline


def empty_nodes_greedily(
    problem: Problem,
    choose: NodeChoice = first_node,
    deadline: Deadline = NEVER,
    only: Sequence[int] | None = None,
) -> tuple[Move, ...]:
    """Empty nodes one by one, the least loaded first, as Karpenter's single-node consolidation does.

    A node is emptied completely or left alone. No pod moves twice, so a node that receives one stays.

    Parameters
    ----------
    only : sequence of int, optional
        The nodes to empty. All other nodes may receive pods.
    """
    mobility = problem.mobility
    assert mobility is not None
    state = problem.state.copy()
    moves: list[Move] = []
    in_use = ~freed_nodes(problem.cluster, mobility, state)  # only these may receive pods
    must_stay: set[int] = set()  # nodes that are not to be emptied
    if only is not None:
        in_use = ~np.isin(np.arange(len(in_use)), only)
        must_stay.update(np.flatnonzero(in_use).tolist())
    moves_left = mobility.max_moves
    for node, pods in candidates(problem):
        if deadline.expired:
            break
        if node in must_stay or len(pods) > moves_left:
            continue
        # With `only`, the caller has already respected the minimum sizes of node groups.
        if only is None and mobility.is_group_at_min_size(node, in_use):
            continue
        in_use[node] = False
        state, steps = try_moving(problem, state, pods, in_use, choose)
        if steps is None:
            in_use[node] = True
            continue
        moves += steps
        moves_left -= len(pods)
        must_stay.update(step.node for step in steps if isinstance(step, Bind))
    return tuple(moves)


def try_moving(
    problem: Problem, state: State, pods: list[int], within: Bools, choose: NodeChoice
) -> tuple[State, list[Move] | None]:
    """Move all of these pods or none.

    Return the state afterwards and the steps, or None for the steps on failure. Continue from the returned
    state, which is either `state` itself, changed in place, or a copy.
    """
    assert problem.mobility is not None
    devices = device_index(problem.cluster)
    # A released claim cannot simply be restored, so pods with devices move in a copy of the state.
    if devices is not None and any(map(devices.requests_devices, pods)):
        trial = state.copy()
        steps = move_in_batches(problem, trial, pods, within, choose)
        return (state if steps is None else trial), steps
    steps = move_in_batches(problem, state, pods, within, choose)
    if steps is None:  # undo the partial result; a pod without a node has -1
        for pod in reversed(pods):
            replacement = problem.mobility.replacement_by_pod[pod]
            if state.node_of[replacement] >= 0:
                state.take_back(replacement)
            if state.node_of[pod] < 0:
                state.place(pod, int(problem.state.node_of[pod]))
    return state, steps


def move_in_batches(
    problem: Problem, state: State, pods: list[int], within: Bools, choose: NodeChoice
) -> list[Move] | None:
    """Move some pods off a node, in batches that PDBs allow; None if one fits nowhere.

    The state is changed.
    """
    mobility = problem.mobility
    assert mobility is not None
    moves: list[Move] = []
    remaining = list(pods)
    while remaining:
        batch = mobility.rules.allowances.evictable_together(state, remaining)
        if not batch:
            return None
        evicted = set(batch)
        remaining = [i for i in remaining if i not in evicted]
        for i in batch:
            state.mark_terminating(i)
            state.remove(i)
            moves += [Mark(i), Leave(i)]
        binds = bind_replacements(problem, state, batch, within, choose)
        if len(binds) < len(batch):
            return None
        moves += binds
    return moves


def bind_replacements(
    problem: Problem, state: State, evicted: Iterable[int], within: Bools, choose: NodeChoice
) -> list[Bind]:
    """Bind the replacements of evicted pods as far as the move rules allow; the state is changed."""
    mobility = problem.mobility
    assert mobility is not None

    def pick(state: State, pod: int, allowed: Bools) -> int:
        # `groups=False` skips the rules of pod groups, since `place_replacements` applies them.
        return choose_node(state, pod, choose, allowed & within, groups=False)

    node_to_avoid = {mobility.replacement_by_pod[i]: int(problem.state.node_of[i]) for i in evicted}
    return place_replacements(mobility.rules, state, node_to_avoid, pick)


def candidates(problem: Problem) -> Iterator[tuple[int, list[int]]]:
    """Yield each node that may be emptied, with its movable pods.

    The nodes with the least load per price come first. Pods are sorted by priority and then by CPU request,
    highest first.
    """
    mobility, cluster = problem.mobility, problem.cluster
    assert mobility is not None
    on_node: dict[int, list[int]] = {}
    for i in mobility.replacement_by_pod:
        on_node.setdefault(int(problem.state.node_of[i]), []).append(i)
    size = np.maximum(cluster.allocatable, 1).astype(float)

    def load(node: int) -> float:
        used = sum((cluster.usage[i] for i in on_node[node]), np.zeros(len(cluster.resources)))
        share = float((used / size[:, node])[:2].max())  # of CPU or memory
        return share if mobility.prices is None else share / max(float(mobility.prices[node]), 1e-9)

    for node in sorted((n for n in on_node if not mobility.cannot_be_freed[n]), key=lambda n: (load(n), n)):
        yield (
            node,
            sorted(on_node[node], key=lambda i: (-cluster.pods[i].priority, -int(cluster.usage[i][0]), i)),
        )
