"""Turn a placement of local search into a sequence of moves that passes the scheduler's filters.

A pod's *planned* node is its node in the placement. A *cohort* is a set of pods whose moves depend on each
other, such as a gang; any other pod is a cohort of its own.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING

import numpy as np

from ....framework.planning.moves.placement import place_replacements
from ....framework.planning.packing import choose_node, tightest_node
from ....solver.arrays.model import OUT
from .starts import try_moving

if TYPE_CHECKING:
    from ....framework.definitions.arrays import Bools, Ints
    from ....framework.state.moves import Move
    from ....framework.state.state import State
    from ....solver.deadline import Deadline
    from .placement import Placement


def moves_towards(placement: Placement, deadline: Deadline) -> list[Move]:
    """Return valid moves that reach a placement, or come close to it.

    Pods go to their planned nodes one cohort at a time, in passes. If a pass moves none, the remaining pods
    of closed nodes and the pending pods take any node that the filters accept, and the others stay.
    """
    builder = _PlanBuilder(placement)
    while builder.run_pass(deadline):
        pass
    builder.follows_plan = False
    builder.run_pass(deadline)
    return builder.moves


class _PlanBuilder:
    """The moves so far. `follows_plan` restricts each pod to the nodes planned for its class."""

    def __init__(self, placement: Placement) -> None:
        problem, origin = placement.problem, placement.origin
        assert problem.mobility is not None
        self._placement = placement
        self._problem = problem
        self._rules = problem.mobility.rules
        self._state = problem.state.copy()
        self._in_use = placement.may_receive_pods.copy()
        self.moves: list[Move] = []
        self.follows_plan = True
        self._planned: dict[int, Counter[int]] = defaultdict(Counter)  # the bindings left, by class and node
        for p in np.flatnonzero(placement.node != origin).tolist():
            self._planned[placement.pod_class[p]][int(placement.node[p])] += 1
        # Pods that the kernel cannot move go first, then those that free capacity on nodes in use.
        moved = np.flatnonzero(placement.moved)
        moved = moved[
            np.lexsort((origin[moved], ~placement.may_receive_pods[origin[moved]], placement.movable[moved]))
        ]
        original = {new: old for old, new in problem.mobility.replacement_by_pod.items()}
        self._cohorts: dict[int, list[int]] = defaultdict(list)
        for pod in placement.pods[moved].tolist():
            self._cohorts[self._rules.cohort.get(pod, pod)].append(original[pod])
        pending = np.flatnonzero(origin == OUT)
        self._pending = pending[np.argsort(placement.rank[pending], kind="stable")]

    def run_pass(self, deadline: Deadline) -> bool:
        """Try each remaining pod once; return whether any was moved or bound."""
        placement, before = self._placement, len(self.moves)
        for key, pods in list(self._cohorts.items()):
            origins = self._problem.state.node_of[pods]
            if deadline.expired or (not self.follows_plan and self._in_use[origins].all()):
                continue
            self._state, steps = try_moving(self._problem, self._state, pods, self._in_use, self._choose)
            if steps is not None:
                self.moves += steps
                del self._cohorts[key]
            elif not self.follows_plan:
                self._in_use[origins] = True
        pending = self._pending[self._state.node_of[placement.pods[self._pending]] == OUT]
        if self.follows_plan or deadline.expired:
            pending = pending[placement.node[pending] != OUT]
        homes = dict.fromkeys(placement.pods[pending].tolist(), OUT)
        self.moves += place_replacements(self._rules, self._state, homes, self._place_pending)
        return len(self.moves) > before and not deadline.expired

    def _choose(self, state: State, pod: int, nodes: Ints) -> int:
        """Prefer the pod's planned node, and then another that is planned for its class."""
        placement, feasible = self._placement, set(nodes.tolist())
        p = placement.position[pod]
        planned = self._planned[placement.pod_class[p]]
        for node in (int(placement.node[p]), *planned):
            if planned[node] and node in feasible:
                planned[node] -= 1
                return node
        return OUT if self.follows_plan else tightest_node(state, pod, nodes)

    def _place_pending(self, state: State, pod: int, allowed: Bools) -> int:
        """Choose a node in use for a pending pod. In the last pass, fall back on the closed nodes."""
        node = choose_node(state, pod, self._choose, allowed & self._in_use, groups=False)
        if node == OUT and not self.follows_plan and not self._in_use.all():
            return choose_node(state, pod, self._choose, allowed, groups=False)
        return node
