"""Build starting plans for rebalancing, by moving pods greedily through the scheduler's filters.

`empty_nodes_greedily` is the baseline of rebalancing. `try_moving` is the step from which it and the other
searches build their plans. In these functions, `within` marks the nodes that may receive pods, and `choose`
picks one of a pod's feasible nodes.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import takewhile
from typing import TYPE_CHECKING

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...outcomes.apply import apply_moves, fits
from ...outcomes.moves.batches import empty_one_by_one, move_all
from ...outcomes.moves.placement import place_replacements
from ...outcomes.packing import first_node, tightest_node
from ...runtime.deadline import NEVER
from ..moves.placing import preferring_nodes
from .value import freed_nodes

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...outcomes.packing import NodeChoice
    from ...runtime.deadline import Deadline


def empty_nodes_greedily(
    problem: Problem,
    choose: NodeChoice = first_node,
    deadline: Deadline = NEVER,
    only: Sequence[int] | None = None,
) -> tuple[Move, ...]:
    """Empty nodes one by one, the least loaded first, as Karpenter's single-node consolidation does.

    Parameters
    ----------
    only : sequence of int, optional
        The nodes to empty. All other nodes may receive pods.
    """
    mobility = problem.mobility
    assert mobility is not None
    in_use = ~freed_nodes(problem.cluster, mobility, problem.state)  # only these may receive pods
    # The nodes are filtered lazily, so each test sees the nodes that are still in use.
    nodes: Iterator[tuple[int, list[int]]] = takewhile(lambda _: not deadline.expired, candidates(problem))
    if only is None:
        nodes = ((node, pods) for node, pods in nodes if not mobility.is_group_at_min_size(node, in_use))
    else:  # the caller has already respected the minimum sizes of node groups
        in_use = ~np.isin(np.arange(len(in_use)), only)
        nodes = ((node, pods) for node, pods in nodes if not in_use[node])
    return empty_one_by_one(mobility.rules, problem.state.copy(), nodes, in_use, choose, mobility.max_moves)


def completed(
    problem: Problem,
    moves: list[Move],
    places: Mapping[tuple[int, int], int],
    in_use: Bools,
    deadline: Deadline,
) -> tuple[list[Move], State]:
    """Extend a plan: empty the nodes that are not `in_use`, and place the pending pods. Also return its end.

    Those first take the `places` of their class that are left, and then the best fit.
    """
    mobility, cluster, state = problem.mobility, problem.cluster, problem.state.copy()
    assert mobility is not None
    apply_moves(cluster, state, moves)
    rules, in_use = mobility.rules, in_use.copy()
    cohorts: dict[int, list[int]] = defaultdict(list)
    for pod in rules.replacement_by_pod:
        if (node := state.node_of[pod]) >= 0 and not in_use[node]:
            cohorts[rules.cohort.get(pod, pod)].append(pod)
    for pods in takewhile(lambda _: not deadline.expired, cohorts.values()):
        state, steps = move_all(rules, state, pods, in_use, tightest_node)
        moves += steps or ()
        in_use[problem.state.node_of[pods]] |= steps is None
    class_of = {i: cls.index for cls in problem.classes for i in cls.pods}

    unfilled: dict[int, dict[int, int]] = defaultdict(dict)  # by class and node: the planned pods
    for (cls, node), count in sorted(places.items()):
        unfilled[cls][node] = count

    def planned_node(state: State, pod: int, allowed: Bools) -> int:
        cls = class_of[pod]
        for node, count in list(unfilled[cls].items()):
            if sum(class_of.get(i) == cls for i in state.pods_on(node)) >= count:
                if pod not in rules.cohort:  # a cohort's bindings may be taken back
                    del unfilled[cls][node]
            elif allowed[node] and _may_bind(state, pod, node):
                return node
        return -1

    best_fit = preferring_nodes(tightest_node, in_use)

    def best_fit_in_time(state: State, pod: int, allowed: Bools) -> int:
        return -1 if deadline.expired else best_fit(state, pod, allowed)

    for choose in (planned_node, best_fit_in_time):
        # A pending pod is bound like a replacement that has no node to avoid.
        pending = {
            i: -1
            for i in cluster.pending
            if i in class_of and i not in rules.replacements and state.node_of[i] < 0
        }
        moves += place_replacements(rules, state, pending, choose)
    return moves, state


def _may_bind(state: State, pod: int, node: int) -> bool:
    """Whether a pod passes the filters on a node, also beside the pods that are nominated to it."""
    return fits(state.cluster, state, pod, node) and (
        not state.nominated or framework_for(state.cluster, pod).filter_nominated(state, pod, node).ok
    )


def try_moving(
    problem: Problem, state: State, pods: list[int], within: Bools, choose: NodeChoice
) -> tuple[State, list[Move] | None]:
    """Apply `move_all` with a problem's rules."""
    assert problem.mobility is not None
    return move_all(problem.mobility.rules, state, pods, within, choose)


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
