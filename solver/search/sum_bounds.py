"""Tier bounds from the aggregate relaxation, which needs no per-node model."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models.tiers import PREFERENCES
from ..backends.cpsat import new_solver
from ..backends.interrupts import run_interruptibly
from ..bounds.summed import SummedModel

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...encoders.problem import Problem
    from ..bounds.pool_relaxation import PoolRelaxation
    from ..deadline import Deadline
    from ..options import SolveOptions
    from .incumbent import Incumbent


def bound_open_tiers(pools: PoolRelaxation, incumbent: Incumbent, until: Deadline) -> None:
    """Bound each open tier by the pool relaxation, given the best plan's values above it."""
    values = list(incumbent.valuation.by_name().items())
    for k, (name, value) in enumerate(values):
        if incumbent.bound(name) != value and (bound := pools.bound(name, values[:k], until)) is not None:
            incumbent.add_bound(name, bound, incumbent.valuation.costs[:k])


class SumBounds:
    """Aggregate relaxation bounds of a problem's tiers; `interrupted` is set if Ctrl-C ended a solve."""

    def __init__(self, problem: Problem, options: SolveOptions) -> None:
        self._problem, self._options = problem, options
        self._sums: SummedModel | None = None
        self.interrupted = False

    @property
    def ready(self) -> bool:
        """Whether the rows are there."""
        return self._sums is not None

    def prepare(self) -> SummedModel:
        """Write the rows, if they are not there: no limit of seconds is for that."""
        if self._sums is None:
            self._sums = SummedModel(self._problem)
            self._sums.add_room()
        return self._sums

    def of(self, name: str, fixed: Sequence[tuple[str, int]], seconds: float) -> int | None:
        """Bound a tier with the higher tiers fixed; None if the aggregate relaxation does not cover it."""
        sums, solver = self.prepare(), new_solver(self._options, seconds)
        bound, interrupted = run_interruptibly(lambda: sums.bound(name, fixed, solver), solver.stop_search)
        self.interrupted |= interrupted
        return bound

    def of_open(self, incumbent: Incumbent, until: Deadline, limit: float) -> None:
        """Bound the tiers that are open, each given the best plan's values above, and record that.

        Parameters
        ----------
        limit : float
            Seconds for each tier.
        """
        fixed: list[tuple[str, int]] = []
        for k, tier in enumerate(incumbent.valuation.tiers):
            if tier.name in PREFERENCES:  # sums say nothing of them
                return
            seconds = min(limit, until.remaining)
            if incumbent.bound(tier.name) != tier.value and seconds > 0:
                bound = self.of(tier.name, fixed, seconds)
                if bound is not None:
                    incumbent.add_bound(tier.name, bound, incumbent.valuation.costs[:k])
            fixed.append((tier.name, tier.value))
