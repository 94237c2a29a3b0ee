"""Turn a placement of local search into a sequence of moves that passes the scheduler's filters.

A pod's *planned* node is its node in the placement. The nodes that the placement frees are *not in use*. A
*cohort* is a set of pods whose moves depend on each other, such as a gang; any other pod is a cohort of its
own.

Pods are numbered in two ways. A `pod` is an index of the cluster, as in a `State`. A `position` is an index
of the placement's arrays. `placement.pods` maps a position to a pending pod or to the replacement of a
running pod, and `placement.position` maps it back.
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

    Pods go to their planned nodes one cohort at a time, in passes, until a pass moves none. In a last pass,
    pending pods and the pods of nodes that are to be freed take any node that the filters accept. The other
    pods stay.
    """
    builder = _PlanBuilder(placement)
    while builder.run_pass(deadline):
        pass
    builder.follows_plan = False
    builder.run_pass(deadline)
    return builder.moves


class _PlanBuilder:
    """Collects the moves, pass by pass.

    Attributes
    ----------
    follows_plan : bool
        Whether each pod is restricted to the nodes that are planned for its class. False in the last pass.
    """

    def __init__(self, placement: Placement) -> None:
        problem = placement.problem
        assert problem.mobility is not None
        self._placement = placement
        self._problem = problem
        self._rules = problem.mobility.rules
        self._state = problem.state.copy()
        self._in_use = placement.may_receive_pods.copy()
        self.moves: list[Move] = []
        self.follows_plan = True
        # The planned bindings that are left, by class and node.
        self._planned: dict[int, Counter[int]] = defaultdict(Counter)
        for position in np.flatnonzero(placement.node != placement.origin).tolist():
            self._planned[placement.pod_class[position]][int(placement.node[position])] += 1
        self._taken: list[tuple[int, int]] = []  # (pod, node) of each one that is used up, newest last
        # The running pods that have yet to move, by cohort.
        self._cohorts: dict[int, list[int]] = defaultdict(list)
        original_of = {replacement: pod for pod, replacement in problem.mobility.replacement_by_pod.items()}
        for replacement in placement.pods[_positions_in_moving_order(placement)].tolist():
            cohort = self._rules.cohort.get(replacement, replacement)
            self._cohorts[cohort].append(original_of[replacement])
        # The pods that are pending in the input, highest priority first.
        positions = np.flatnonzero(placement.origin == OUT)
        self._pending_positions = positions[np.argsort(placement.rank[positions], kind="stable")]

    def run_pass(self, deadline: Deadline) -> bool:
        """Try each remaining pod once; return whether any was moved or bound, and time is left."""
        n_moves_before = len(self.moves)
        self._move_cohorts(deadline)
        self._bind_pending_pods(deadline)
        return len(self.moves) > n_moves_before and not deadline.expired

    def _move_cohorts(self, deadline: Deadline) -> None:
        for cohort, pods in list(self._cohorts.items()):
            origins = self._problem.state.node_of[pods]
            # A move to an unplanned node is worthwhile only if it helps to free a node.
            if deadline.expired or (not self.follows_plan and self._in_use[origins].all()):
                continue
            # Continue from the state that is returned; after a failure, that has none of the cohort's moves.
            self._state, steps = try_moving(
                self._problem, self._state, pods, self._in_use, self._choose_and_reserve
            )
            if steps is not None:
                self.moves += steps
                del self._cohorts[cohort]
            elif not self.follows_plan:
                self._in_use[origins] = True  # the pods stay for good, so their nodes may take others too

    def _bind_pending_pods(self, deadline: Deadline) -> None:
        placement, positions = self._placement, self._pending_positions
        is_unbound = self._state.node_of[placement.pods[positions]] == OUT
        positions = positions[is_unbound]
        # The pods that the placement leaves without a node are tried only in the last pass, if there is time.
        if self.follows_plan or deadline.expired:
            positions = positions[placement.node[positions] != OUT]
        # A pending pod is bound like a replacement that has no node to avoid. This changes `_state` in place.
        node_to_avoid = dict.fromkeys(placement.pods[positions].tolist(), OUT)
        self.moves += place_replacements(self._rules, self._state, node_to_avoid, self._choose_for_pending)

    def _choose_and_reserve(self, state: State, pod: int, nodes: Ints) -> int:
        """Choose among the feasible `nodes`: the pod's planned node, or else one planned for its class.

        That uses up the planned binding. The caller may undo the pod's move without notice, so each call
        first releases the bindings that are no longer in `state`.
        """
        self._release_undone_bindings(state)
        placement, feasible = self._placement, set(nodes.tolist())
        position = placement.position[pod]
        planned = self._planned[placement.pod_class[position]]
        for node in (int(placement.node[position]), *planned):
            if planned[node] and node in feasible:
                planned[node] -= 1
                self._taken.append((pod, node))
                return node
        return OUT if self.follows_plan else tightest_node(state, pod, nodes)

    def _release_undone_bindings(self, state: State) -> None:
        """Return to `_planned` the bindings of a cohort that was undone. Those are always the newest ones."""
        placement = self._placement
        while self._taken:
            pod, node = self._taken[-1]
            if state.node_of[pod] == node:
                return
            self._taken.pop()
            self._planned[placement.pod_class[placement.position[pod]]][node] += 1

    def _choose_for_pending(self, state: State, pod: int, allowed: Bools) -> int:
        """Choose a node in use for a pending pod. In the last pass, fall back on the other nodes."""
        # `groups=False` skips the rules of pod groups, since `place_replacements` has applied them.
        node = choose_node(state, pod, self._choose_and_reserve, allowed & self._in_use, groups=False)
        if node == OUT and not self.follows_plan and not self._in_use.all():
            return choose_node(state, pod, self._choose_and_reserve, allowed, groups=False)
        return node


def _positions_in_moving_order(placement: Placement) -> Ints:
    """Return the positions of the pods that the placement moves, in the order in which they are tried.

    First come the pods that local search may not move on their own, such as the members of gangs. It moved
    them at its start, while all other pods were still in place. Next come the pods that leave a node in use,
    since they free capacity for the rest. Ties are broken by node.
    """
    positions = np.flatnonzero(placement.moved)
    origins = placement.origin[positions]
    leaves_freed_node = ~placement.may_receive_pods[origins]
    # `lexsort` sorts by the last key first, and False before True.
    return positions[np.lexsort((origins, leaves_freed_node, placement.kernel_may_move[positions]))]
