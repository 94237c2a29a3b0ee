"""A heuristic for the goal `spread`, which evens out the nodes' *loads*, their numbers of pods."""

from __future__ import annotations

from heapq import heappop, heappush
from typing import TYPE_CHECKING

import numpy as np

from ...solver.search.scheduler import Method
from .decoding import outcome_of
from .starts import try_moving

if TYPE_CHECKING:
    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Ints
    from ...framework.state.moves import Move
    from ...framework.state.state import State
    from ...runtime.deadline import Deadline
    from .state import MoveState


class Levelling(Method):
    """Repeatedly makes the move that bridges the largest difference in load.

    Small pods go first, and the only replica of a workload last.
    """

    name = "levelling"
    state: MoveState

    def applies(self, tier: int) -> bool:
        """Whether the goal is `spread`, and it has had no turn."""
        return self.state.names[0] == "spread" and not self.state.tally(self.name).turns

    def is_urgent(self, tier: int) -> bool:
        """Return True: the method is cheap, and the others start from its plan."""
        return True

    def run(self, tier: int, deadline: Deadline) -> bool:
        """Offer the plan; return False, since another turn would find the same."""
        state = self.state
        moves = levelling_moves(state.problem, state.deadline.fraction(0.7))
        state.offer(*outcome_of(state.problem, moves), may_be_invalid=True)
        return False


def levelling_moves(problem: Problem, deadline: Deadline) -> list[Move]:
    """Move single pods through the filters, until none has a node with at least 2 pods fewer than its own."""
    cluster, mobility, state = problem.cluster, problem.mobility, problem.state.copy()
    assert mobility is not None
    masks = {i: cls.mask for cls in problem.classes for i in cls.pods}
    capacity = np.maximum(cluster.allocatable.sum(axis=1, dtype=float), 1)
    coupled = mobility.rules.coupled_pods()
    size = {
        i: (i in mobility.only_replicas, float((cluster.usage[i] / capacity).max()))
        for i in mobility.replacement_by_pod
        if i not in coupled
    }
    moves: list[Move] = []
    moved: set[int] = set()
    lowest = 0

    def emptiest(current: State, replacement: int, nodes: Ints) -> int:
        """Choose the emptiest node, unless it is fuller than expected: another pod may then gain more."""
        nonlocal lowest
        node = int(nodes[current.pod_count[nodes].argmin()])
        expected, lowest = lowest, int(current.pod_count[node])
        return node if lowest <= expected else -1

    # A pod's `lowest` is the expected load of its emptiest feasible node, and its key that load less its own.
    # Keys rise as pods move, so each is updated only when it comes first. If a move opens a node to another
    # pod, the next pass finds that.
    n_before = -1
    while n_before < len(moved):
        n_before = len(moved)
        heap = sorted((-int(state.pod_count[state.node_of[i]]), size[i], i, 0) for i in size.keys() - moved)
        while heap and len(moved) < mobility.max_moves and not deadline.expired:
            key, _, pod, lowest = heappop(heap)
            load = int(state.pod_count[state.node_of[pod]])
            within = masks[mobility.replacement_by_pod[pod]] & (state.pod_count < load - 1)
            if not within.any():
                continue
            lowest = max(lowest, int(state.pod_count[within].min()))
            if lowest - load <= key:
                state, steps = try_moving(problem, state, [pod], within, emptiest)
                if steps:
                    moves += steps
                    moved.add(pod)
            if lowest - load > key:
                heappush(heap, (lowest - load, size[pod], pod, lowest))
    return moves
