"""Bound how evenly a number of moves can distribute pods, treating all pods as equivalent.

The goal `spread` minimises the sum of the squared loads, where a node's *load* is its number of pods.

The squared load of a node with k pods falls by 2k − 1 when a pod leaves, then by 2k − 3, and so on. It rises
by 2k + 1 when a pod arrives, then by 2k + 3. The bound pairs the largest decrease with the smallest increase,
then the second of each, and so on, for as long as a pair lowers the sum. For loads of 5 and 1, the pairs are
(9, 3) and (7, 5), so the sum falls from 26 to 20 and to 18.

Pairs are formed within each *pool*, a set of nodes that no pod can enter or leave. Unmovable pods stay, and a
node accepts pods up to its slots if it is feasible for any movable class. All other rules are relaxed, so the
bound is valid for every plan.
"""

from __future__ import annotations

from itertools import accumulate
from typing import TYPE_CHECKING

import numpy as np

from ...encoders.moves import movable_by_class

if TYPE_CHECKING:
    from ...encoders.problem import Problem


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
    pool_of = np.arange(cluster.n_nodes)
    for index, victims in movable_by_class(problem).items():
        mask = problem.classes[index].mask
        can_receive |= mask
        linked = np.append(pool_of[mask], pool_of[[v.node for v in victims]])
        pool_of[np.isin(pool_of, linked)] = linked[0]
    max_moves = min(max_moves, int(movable.sum()))
    slots = np.where(can_receive, np.clip(cluster.allowed_pods - loads, 0, max_moves), 0)
    changes: list[int] = []  # of the sum, for each pair that lowers it
    for pool in np.unique(pool_of):
        gains, costs = [], []  # of each further pod that leaves a node, and of each that arrives
        for node in np.flatnonzero(pool_of == pool):
            load = int(loads[node])
            gains += [2 * load - 1 - 2 * j for j in range(movable[node])]
            costs += [2 * load + 1 + 2 * j for j in range(slots[node])]
        pairs = zip(sorted(gains, reverse=True), sorted(costs), strict=False)
        changes += (cost - gain for gain, cost in pairs if gain > cost)
    return list(accumulate(sorted(changes)[:max_moves], initial=int((loads**2).sum())))
