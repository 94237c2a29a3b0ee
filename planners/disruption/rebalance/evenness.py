"""Bound how evenly a number of moves can distribute pods, treating all pods as equivalent.

The goal `spread` minimises the sum of the squared loads, where a node's *load* is its number of pods.

The squared load of a node with k pods falls by 2k − 1 when a pod leaves, then by 2k − 3, and so on. It rises
by 2k + 1 when a pod arrives, then by 2k + 3. The bound pairs the largest decrease with the smallest increase,
then the second of each, and so on, for as long as a pair lowers the sum. For loads of 5 and 1, the pairs are
(9, 3) and (7, 5), so the sum falls from 26 to 20 and to 18.

Unmovable pods stay, and a node accepts pods up to its slots if it is feasible for any movable class. All
other rules are relaxed, so the bound is valid for every plan.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ....encoders.moves import movable_by_class

if TYPE_CHECKING:
    from ....encoders.problem import Problem


def min_squared_loads(problem: Problem, max_moves: int) -> list[int]:
    """Return lower bounds on the sum of squared loads after 0, 1, ... `max_moves` moves.

    The list ends early if a further move cannot lower the sum.
    """
    cluster = problem.cluster
    movable = np.zeros(cluster.n_nodes, dtype=np.int64)
    for v in problem.victims:
        movable[v.node] += v.size
    fixed = np.bincount(problem.state.node_of[list(problem.fixed_pods)], minlength=cluster.n_nodes)
    loads = fixed + movable
    can_receive = np.zeros(cluster.n_nodes, dtype=np.bool_)
    for index in movable_by_class(problem):
        can_receive |= problem.classes[index].mask
    max_moves = min(max_moves, int(movable.sum()))
    slots = np.where(can_receive, np.clip(cluster.allowed_pods - loads, 0, max_moves), 0)
    gains, costs = [], []  # of each further pod that leaves a node, and of each that arrives
    for load, n_movable, n_slots in zip(loads.tolist(), movable.tolist(), slots.tolist(), strict=True):
        gains += [2 * load - 1 - 2 * j for j in range(n_movable)]
        costs += [2 * load + 1 + 2 * j for j in range(n_slots)]
    gains.sort(reverse=True)
    costs.sort()
    sums_of_squares = [int((loads**2).sum())]
    for gain, cost in zip(gains[:max_moves], costs[:max_moves], strict=False):
        if gain <= cost:
            break
        sums_of_squares.append(sums_of_squares[-1] - gain + cost)
    return sums_of_squares
