"""Search over node types: upper bounds for the `scheduled` tiers, and a plan close to them.

1. Aggregate the round (`reading`) and list the device patterns (`device_patterns`).
2. Solve the relaxation, which bounds every tier and seeds the columns (`type_relaxation`).
3. Tighten the bounds by column generation (`generation`) and build plans (`dive`).

Priorities form one lexicographically weighted sum. If the weights are too large, no plan is built.
"""

from __future__ import annotations

from functools import cached_property, partial
from typing import TYPE_CHECKING

import numpy as np
from ortools.util.python.solve_interrupter import SolveInterrupter

from .device_patterns import patterns_of
from .dive import Dives, total_weight
from .generation import Columns
from .reading import type_round
from .type_relaxation import TypeRelaxation

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...encoders.problem import Problem
    from ..backends import cpsat
    from ..backends.sparse_rows import Ints
    from ..deadline import Deadline
    from .dive import Filled
    from .params import ColumnParams
    from .round import TypeRound
    from .shared_devices import Evictable
    from .type_relaxation import Relaxed


class ColumnSearch:
    """The search in one round; `levels` are the pod priorities, highest first."""

    def __init__(self, round_: TypeRound, relaxation: TypeRelaxation, params: ColumnParams) -> None:
        self.round, self._relaxation, self._params = round_, relaxation, params
        self.levels = tuple(sorted({cls.priority for cls in round_.classes}, reverse=True))
        self._interrupter = SolveInterrupter()
        self._columns: Columns | None = None
        self._relaxed: Relaxed | None = None
        self._stopped = False

    @classmethod
    def of(cls, problem: Problem, params: ColumnParams, evictable: Evictable) -> ColumnSearch | None:
        """Prepare the search; None if the round is unsupported, or too large."""
        round_ = type_round(problem, params.most_types, evictable)
        if round_ is None:
            return None
        patterns = patterns_of(round_, params.most_patterns)
        if patterns is None:
            return None
        return cls(round_, TypeRelaxation(round_, patterns), params)

    def stop(self) -> None:
        """End it soon, from another thread."""
        self._stopped = True
        self._interrupter.interrupt()
        if self._columns is not None:
            self._columns.stop()

    def bounds(self, values: Mapping[int, int], until: Deadline) -> dict[int, int]:
        """Bound the scheduled pods of each priority, given at least `values` at the higher priorities."""
        found: dict[int, int] = {}
        held: dict[int, int] = {}
        for level in self.levels:
            weights = self._of(level).astype(np.int64)
            relaxed = self._relaxation.solve(weights, held, max(until.remaining, 0.01), self._interrupter)
            if relaxed is None:
                break
            found[level] = relaxed.bound
            if len(self.levels) == 1:
                self._relaxed = relaxed
            held[level] = values[level]
        return found

    def plan(
        self,
        known: Mapping[int, int],
        new_solver: cpsat.SolverFactory,
        workers: int,
        seed: int,
        until: Deadline,
    ) -> list[Filled]:
        """Fill nodes, possibly none, until the `known` bound of each priority or the deadline is reached."""
        weights = self.weights
        if weights is None or self._stopped:
            return []
        every = int(weights @ self.round.sizes)
        target = min(every, sum(self._weight(weights, level) * known[level] for level in self.levels))
        best: list[Filled] = []
        for relaxed, end in self._relaxations(weights, every, until):
            columns = Columns(
                self.round, self._relaxation.patterns, relaxed, new_solver, workers, self._params
            )
            self._columns = columns
            columns.seed(relaxed, end)
            root = end.fraction(self._params.root_share)
            start = columns.tighten(root, self._params.root_rounds, whole=True)
            if start is None:
                continue
            dives = Dives(columns, weights, seed, self._params)
            dives.first(start, end)
            dives.improve(target if columns.bound is None else min(target, columns.bound), end)
            best = max(best, dives.filled, key=partial(total_weight, weights))
            if dives.profit >= target or self._stopped:
                break
        return best

    def _relaxations(self, weights: Ints, every: int, until: Deadline) -> Iterator[tuple[Relaxed, Deadline]]:
        """Yield starting relaxations with deadlines; if all pods fit, the one that saves capacity first."""
        if self._relaxed is None:
            seconds = max(until.remaining, 0.01)
            self._relaxed = self._relaxation.solve(weights, {}, seconds, self._interrupter)
        if self._relaxed is None:
            return
        if self._relaxed.bound >= every:
            seconds = max(until.remaining, 0.01)
            spare = self._relaxation.spare(weights, seconds, self._interrupter)
            if spare is not None:
                yield spare, until.fraction(self._params.spare_share)
        yield self._relaxed, until

    def priced_bounds(self, values: Mapping[int, int]) -> dict[int, int]:
        """Bound how many pods of each priority are placed, as `bounds` does, by the pricing of `plan`."""
        weights = self.weights
        if weights is None or self._columns is None or self._columns.bound is None:
            return {}
        found: dict[int, int] = {}
        left = self._columns.bound
        for level in self.levels:
            weight = self._weight(weights, level)
            found[level] = left // weight
            left -= weight * values[level]
        return found

    def _of(self, level: int) -> np.ndarray:
        return np.array([cls.priority == level for cls in self.round.classes])

    def _weight(self, weights: Ints, level: int) -> int:
        return int(weights[self._of(level)][0])

    @cached_property
    def weights(self) -> Ints | None:
        """Class weights, each above the total of all lower priorities; None if they are too large."""
        weights = np.zeros(len(self.round.classes), dtype=np.int64)
        weight = 1
        for level in reversed(self.levels):
            mine = self._of(level)
            if weight > self._params.most_weight:
                return None
            weights[mine] = weight
            weight *= 1 + int(self.round.sizes[mine].sum())
        return weights
