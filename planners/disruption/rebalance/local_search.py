"""Free nodes by local search, and turn its placement into moves through the scheduler's filters."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ....framework.planning.moves.placement import place_replacements
from ....framework.planning.packing import choose_node, tightest
from ....solver.arrays.capacities import capacities_of
from ....solver.arrays.model import OUT
from ...packing.placement import Placement
from ...packing.selection import NodeSelection
from .starts import try_moving

if TYPE_CHECKING:
    from ....encoders.problem import Problem
    from ....framework.definitions.arrays import Bools, Ints
    from ....framework.state.moves import Move
    from ....framework.state.state import State
    from ....solver.deadline import Deadline
    from .relaxation import MoveRelaxation

# Sets of nodes that are tried when unusual pods cannot leave some of them.
_STARTS: Final = 4


class FreeingSearch:
    """Local search that starts by emptying the nodes that the aggregate relaxation frees.

    Gangs, pods that share a volume and pods with uncounted devices move beforehand, through the filters.
    """

    def __init__(self, problem: Problem, relaxation: MoveRelaxation, seed: int, deadline: Deadline) -> None:
        assert problem.mobility is not None
        self._problem, self._mobility = problem, problem.mobility
        self._placement = placement = Placement(problem, seed)
        self._position = {pod: p for p, pod in enumerate(placement.pods.tolist())}
        self._original = {self._position[new]: old for old, new in self._mobility.successors.items()}
        position = {old: p for p, old in self._original.items()}
        limits = [(dict.fromkeys(job.pods, 1), job.retries) for job in self._mobility.retry_limits]
        limits += [(dict(quota.growth), quota.free) for quota in self._mobility.rules.allowances.quotas]
        entries = [(k, position[i], n) for k, (each, _) in enumerate(limits) for i, n in each.items()]
        self._charges = np.array(entries, dtype=np.int64).reshape(-1, 3).T
        self._allowances = np.array([limit for _, limit in limits])
        prices = self._mobility.prices
        if prices is None or self._mobility.goal == "pack":
            prices = np.ones_like(placement.open, dtype=np.int64)
        self._state, self._prefix = self._start(relaxation, prices, deadline.fraction(0.7))
        kept = relaxation.variables.kept.copy()
        kept[placement.node[placement.pinned]] = True
        self.selection = NodeSelection(placement, prices, kept, self._within_limits)
        self.selection.construct(deadline)

    def _start(
        self, relaxation: MoveRelaxation, prices: Ints, deadline: Deadline
    ) -> tuple[State, list[Move]]:
        """Close nodes, and pin the unusual pods where the returned moves leave them."""
        placement, rules, uncounted = (
            self._placement,
            self._mobility.rules,
            capacities_of(self._problem).uncounted,
        )
        by_cohort: dict[int, list[int]] = defaultdict(list)
        for p in self._original:
            if (pod := int(placement.pods[p])) in rules.cohort or placement.pod_class[p] in uncounted:
                by_cohort[rules.cohort.get(pod, pod)].append(p)
                placement.pinned[p] = True
        cohorts = sorted(by_cohort.values(), key=lambda cohort: -placement.size[cohort].sum())
        starts, blocked = [], list[int]()
        for _ in range(_STARTS):
            free, in_use = relaxation.nodes_to_free(deadline, keep=blocked), np.ones_like(placement.open)
            in_use[free] = False
            starts.append((in_use, *self._move_cohorts(cohorts, in_use, deadline)))
            blocked += [node for node in free if in_use[node]]
            if not in_use[free].any() or deadline.expired:
                break
        placement.open, state, moves = min(starts, key=lambda start: (int(prices @ start[0]), len(start[2])))
        targets = state.node_of[placement.pods]
        placement.assign({p: int(targets[p]) for p in np.flatnonzero(targets != OUT).tolist()}, check=False)
        np.maximum(placement.free, 0, out=placement.free)
        return state, moves

    def _move_cohorts(
        self, cohorts: list[list[int]], in_use: Bools, deadline: Deadline
    ) -> tuple[State, list[Move]]:
        """Move pods off the unused nodes, with their cohort if need be; else their nodes stay in use."""
        state, moves, origin = self._problem.state.copy(), list["Move"](), self._placement.origin
        for cohort in cohorts:
            on_unused, steps = [p for p in cohort if not in_use[origin[p]]], None
            for members in [on_unused] if on_unused == cohort else [on_unused, cohort]:
                if steps is None and not deadline.expired:
                    pods = [self._original[p] for p in members]
                    state, steps = try_moving(self._problem, state, pods, in_use, tightest)
            in_use[origin[on_unused]] = steps is None
            moves += steps or ()
        return state, moves

    def _within_limits(self) -> bool:
        moved, closed = self._placement.moved, ~self._placement.open
        limits, pods, amounts = self._charges
        used = np.zeros(len(self._allowances), dtype=np.int64)
        np.add.at(used, limits, moved[pods] * amounts)
        return (
            int(moved.sum()) <= self._mobility.limit
            and all(closed[list(nodes)].sum() <= limit for nodes, limit in self._mobility.floors)
            and bool((used <= self._allowances).all())
        )

    def plan(self, deadline: Deadline) -> list[Move]:
        """Move the pods one at a time, and then bind the pending pods.

        A pod that the filters keep off every planned node of its class takes any node in use, or stays.
        """
        placement, state, moves = self._placement, self._state.copy(), list(self._prefix)
        targets: dict[int, Counter[int]] = defaultdict(Counter)
        for p in np.flatnonzero((placement.node != placement.origin) & ~placement.pinned).tolist():
            targets[placement.pod_class[p]][int(placement.node[p])] += 1
        in_use, strict = placement.open.copy(), True

        def choose(state: State, pod: int, nodes: Ints) -> int:
            p, feasible = self._position[pod], set(nodes.tolist())
            planned = targets[placement.pod_class[p]]
            for node in (int(placement.node[p]), *planned):
                if planned[node] and node in feasible:
                    planned[node] -= 1
                    return node
            return OUT if strict else tightest(state, pod, nodes)

        def place(state: State, pod: int, allowed: Bools) -> int:
            node = choose_node(state, pod, choose, allowed & in_use, groups=False)
            return node if node != OUT or strict else choose_node(state, pod, choose, allowed, groups=False)

        queue = np.flatnonzero(placement.moved & ~placement.pinned).tolist()
        queue.sort(key=lambda p: (not placement.open[placement.origin[p]], placement.origin[p]))
        queue += sorted(
            np.flatnonzero(placement.origin == OUT),
            key=lambda p: -self._problem.classes[placement.pod_class[p]].priority,
        )
        while queue and not deadline.expired:
            for p in queue:
                if (
                    p in self._original
                    and not deadline.expired
                    and (strict or not in_use[placement.origin[p]])
                ):
                    state, steps = try_moving(self._problem, state, [self._original[p]], in_use, choose)
                    in_use[placement.origin[p]] |= steps is None and not strict
                    moves += steps or ()
            pending = {int(placement.pods[p]): OUT for p in queue if p not in self._original}
            moves += place_replacements(self._mobility.rules, state, pending, place)
            deferred = [p for p in queue if state.node_of[placement.pods[p]] == OUT and strict]
            queue, strict = deferred, len(deferred) < len(queue)
        return moves
