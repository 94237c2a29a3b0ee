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

    def __init__(self, problem: Problem, relaxation: MoveRelaxation, seed: int, until: Deadline) -> None:
        assert problem.mobility is not None
        self._problem, self._mobility = problem, problem.mobility
        self._at = at = Placement(problem, seed)
        self._position = {pod: p for p, pod in enumerate(at.pods.tolist())}
        self._original = {self._position[new]: old for old, new in self._mobility.successors.items()}
        position = {old: p for p, old in self._original.items()}
        limits = [(dict.fromkeys(job.pods, 1), job.retries) for job in self._mobility.retry_limits]
        limits += [(dict(quota.growth), quota.free) for quota in self._mobility.rules.allowances.quotas]
        entries = [(k, position[i], n) for k, (each, _) in enumerate(limits) for i, n in each.items()]
        self._charges = np.array(entries, dtype=np.int64).reshape(-1, 3).T
        self._allowances = np.array([most for _, most in limits])
        prices = self._mobility.prices
        if prices is None or self._mobility.goal == "pack":
            prices = np.ones_like(at.open, dtype=np.int64)
        self._state, self._prefix = self._start(relaxation, prices, until.fraction(0.7))
        kept = relaxation.variables.kept.copy()
        kept[at.node[at.pinned]] = True
        self.selection = NodeSelection(at, prices, kept, self._within_limits)
        self.selection.construct(until)

    def _start(self, relaxation: MoveRelaxation, prices: Ints, until: Deadline) -> tuple[State, list[Move]]:
        """Close nodes, and pin the unusual pods where the returned moves leave them."""
        at, rules, uncounted = self._at, self._mobility.rules, capacities_of(self._problem).uncounted
        by_cohort: dict[int, list[int]] = defaultdict(list)
        for p in self._original:
            if (pod := int(at.pods[p])) in rules.cohort or at.kind[p] in uncounted:
                by_cohort[rules.cohort.get(pod, pod)].append(p)
                at.pinned[p] = True
        cohorts = sorted(by_cohort.values(), key=lambda cohort: -at.size[cohort].sum())
        starts, blocked = [], list[int]()
        for _ in range(_STARTS):
            free, in_use = relaxation.nodes_to_free(until, keep=blocked), np.ones_like(at.open)
            in_use[free] = False
            starts.append((in_use, *self._move_cohorts(cohorts, in_use, until)))
            blocked += [node for node in free if in_use[node]]
            if not in_use[free].any() or until.expired:
                break
        at.open, state, moves = min(starts, key=lambda start: (int(prices @ start[0]), len(start[2])))
        targets = state.node_of[at.pods]
        at.assign({p: int(targets[p]) for p in np.flatnonzero(targets != OUT).tolist()}, check=False)
        np.maximum(at.free, 0, out=at.free)
        return state, moves

    def _move_cohorts(
        self, cohorts: list[list[int]], in_use: Bools, until: Deadline
    ) -> tuple[State, list[Move]]:
        """Move pods off the unused nodes, with their cohort if need be; else their nodes stay in use."""
        state, moves, origin = self._problem.state.copy(), list["Move"](), self._at.origin
        for cohort in cohorts:
            leaving, steps = [p for p in cohort if not in_use[origin[p]]], None
            for some in [leaving] if leaving == cohort else [leaving, cohort]:
                if steps is None and not until.expired:
                    pods = [self._original[p] for p in some]
                    state, steps = try_moving(self._problem, state, pods, in_use, tightest)
            in_use[origin[leaving]] = steps is None
            moves += steps or ()
        return state, moves

    def _within_limits(self) -> bool:
        moved, closed = self._at.moved, ~self._at.open
        limits, pods, amounts = self._charges
        used = np.zeros(len(self._allowances), dtype=np.int64)
        np.add.at(used, limits, moved[pods] * amounts)
        return (
            int(moved.sum()) <= self._mobility.limit
            and all(closed[list(nodes)].sum() <= most for nodes, most in self._mobility.floors)
            and bool((used <= self._allowances).all())
        )

    def plan(self, until: Deadline) -> list[Move]:
        """Move the pods one at a time, and then bind the pending pods.

        A pod that the filters keep off every planned node of its class takes any node in use, or stays.
        """
        at, state, moves = self._at, self._state.copy(), list(self._prefix)
        targets: dict[int, Counter[int]] = defaultdict(Counter)
        for p in np.flatnonzero((at.node != at.origin) & ~at.pinned).tolist():
            targets[at.kind[p]][int(at.node[p])] += 1
        in_use, strict = at.open.copy(), True

        def choose(state: State, pod: int, nodes: Ints) -> int:
            p, feasible = self._position[pod], set(nodes.tolist())
            planned = targets[at.kind[p]]
            for node in (int(at.node[p]), *planned):
                if planned[node] and node in feasible:
                    planned[node] -= 1
                    return node
            return OUT if strict else tightest(state, pod, nodes)

        def place(state: State, pod: int, allowed: Bools) -> int:
            node = choose_node(state, pod, choose, allowed & in_use, groups=False)
            return node if node != OUT or strict else choose_node(state, pod, choose, allowed, groups=False)

        queue = np.flatnonzero(at.moved & ~at.pinned).tolist()
        queue.sort(key=lambda p: (not at.open[at.origin[p]], at.origin[p]))
        queue += sorted(
            np.flatnonzero(at.origin == OUT), key=lambda p: -self._problem.classes[at.kind[p]].priority
        )
        while queue and not until.expired:
            for p in queue:
                if p in self._original and not until.expired and (strict or not in_use[at.origin[p]]):
                    state, steps = try_moving(self._problem, state, [self._original[p]], in_use, choose)
                    in_use[at.origin[p]] |= steps is None and not strict
                    moves += steps or ()
            pending = {int(at.pods[p]): OUT for p in queue if p not in self._original}
            moves += place_replacements(self._mobility.rules, state, pending, place)
            deferred = [p for p in queue if state.node_of[at.pods[p]] == OUT and strict]
            queue, strict = deferred, len(deferred) < len(queue)
        return moves
