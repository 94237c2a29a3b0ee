"""Find a schedule and a lower bound.

List scheduling gives a first schedule, and prices give a bound and better lists. On a long trace, jobs
then move far within the best list. Annealing improves the result.
On a small problem, branch and bound solves the relaxation to pooled capacity. Where domains and nodes leave a
gap, CP-SAT finds a better schedule or rules it out.
"""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from ....runtime.deadline import Deadline
from ....runtime.work import metering
from ....solver.kernel.compiler import load_loop
from ....solver.kernel.schedule_conflicts import MAX_JOBS, explore
from ....solver.kernel.schedule_insertion import reinsert
from ....solver.kernel.schedule_pricing import cheapest_starts
from .annealing import Annealing
from .conflict_bound import ConflictBound
from .interval_model import IntervalModel
from .pools import pools_of
from .price_bound import price_bound

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from ....solver.options import SolveOptions
    from .price_bound import PriceBound
    from .problem import JobProblem, Schedule

_MAX_MODEL_JOBS: Final = 200
_MAX_MODEL_INTERVALS: Final = 5_000
_MOVES_PER_PAIR: Final = 20  # of jobs, in one cooling
# Of a job's area against its arrival. On a long trace, similar weights give very different waits.
_AREA_WEIGHTS: Final = (30, 300, 3, 0)
_FINER_AREA_WEIGHTS: Final = (100, 10, 1000, 1, 20, 6, 50, 14, 2)


class BoundedSchedule(NamedTuple):
    """The best schedule, and a lower bound on the total wait."""

    schedule: Schedule
    lower_bound: int


def best_schedule(problem: JobProblem, options: SolveOptions, tolerance: int = 0) -> BoundedSchedule:
    """Search until the limit, or until the total wait is within a tolerance of the bound."""
    with metering() if options.work_limit else nullcontext():
        return _Search(problem, options, tolerance).run()


class _Search:
    def __init__(self, problem: JobProblem, options: SolveOptions, tolerance: int) -> None:
        self._deadline = Deadline.after(options.work_limit or options.time_limit)
        self._problem, self._options, self._tolerance = problem, options, tolerance
        self._annealing = Annealing(problem, options.seed, load_loop(reinsert))
        self._pools = pools_of(problem)
        self._bound = 0
        self._are_lists_slow = False

    @property
    def _is_over(self) -> bool:
        return self._annealing.best_wait <= self._bound + self._tolerance or self._deadline.expired

    def run(self) -> BoundedSchedule:
        problem, annealing = self._problem, self._annealing
        is_long = len(problem.kinds) > _MAX_MODEL_JOBS
        for weight in _AREA_WEIGHTS:
            self._construct(problem.arrivals + weight * annealing.areas, 0.25 if is_long else 0.5)
            if self._is_over:
                return BoundedSchedule(annealing.best, 0)
        deadline = self._deadline.fraction(0.1)
        for weight in _FINER_AREA_WEIGHTS if is_long else ():
            if not deadline.expired:
                self._construct(problem.arrivals + weight * annealing.areas, 0.25)
        deadline = self._deadline.fraction(0.2 if is_long else 0.3)
        prices = price_bound(
            problem, self._pools, annealing.best.starts, deadline, load_loop(cheapest_starts)
        )
        self._bound = prices.total_wait
        deadline = self._deadline.fraction(0.3)
        for share in (0.25, 0, 0.5, 0.1, 1):
            if not deadline.expired:
                self._construct(prices.starts + share * problem.durations, 0.2)
        if len(problem.kinds) <= MAX_JOBS:
            self._branch_and_bound(prices)
        if not is_long:
            self._anneal(0.3)
            self._solve_models()
        elif not self._are_lists_slow:
            annealing.reorder(self._deadline.fraction(0.6), self._bound + self._tolerance)
        while not self._is_over:
            self._anneal(1)
        return BoundedSchedule(annealing.best, self._bound)

    def _construct(self, keys: NDArray[np.float64], share: float) -> None:
        """Schedule all jobs, even after the deadline. Once a list has overrun its share, all are quick."""
        if self._are_lists_slow or not self._annealing.construct(keys, self._deadline.fraction(share)):
            self._are_lists_slow = True
            self._annealing.construct_quickly(keys)

    def _anneal(self, share: float) -> None:
        n_moves = _MOVES_PER_PAIR * len(self._problem.kinds) ** 2
        self._annealing.improve(self._deadline.fraction(share), n_moves, self._bound + self._tolerance)

    def _branch_and_bound(self, prices: PriceBound) -> None:
        search = ConflictBound(
            self._problem, self._pools, prices, self._annealing.best.starts, load_loop(explore)
        )
        while not self._is_over:
            search.improve(self._deadline.fraction(0.9))
            self._bound = search.total_wait
            self._annealing.construct(search.starts, self._deadline)
            if search.is_solved:
                break
            self._anneal(0.07)

    def _solve_models(self) -> None:
        """Refine the unit of time for as long as CP-SAT solves the model, first without nodes."""
        problem, annealing = self._problem, self._annealing
        is_small = (problem.copies > 0).sum(axis=1)[problem.kinds].sum() <= _MAX_MODEL_INTERVALS
        mean_wait = annealing.best_wait // len(problem.kinds)
        for has_nodes in (False, True) if is_small else ():
            for unit in dict.fromkeys((mean_wait // 50 + 1, mean_wait // 1000 + 1, 1)):
                if self._is_over or not self._solve_model(unit, has_nodes=has_nodes):
                    break

    def _solve_model(self, unit: int, *, has_nodes: bool) -> bool:
        """Search for a better schedule with times rounded down; return whether that search is complete."""
        problem, annealing = self._problem, self._annealing
        rounded = replace(
            problem,
            arrivals=problem.arrivals // unit,
            durations=problem.durations // unit,
            horizon=problem.horizon // unit,
        )
        offset = int((problem.arrivals % unit).sum())
        model = IntervalModel(
            rounded, self._pools, (annealing.best_wait - self._tolerance - 1 + offset) // unit
        )
        if has_nodes:
            model.add_nodes()
        bound, solution = model.solve(self._options, self._deadline.fraction(0.4))
        self._bound = max(self._bound, bound * unit - offset)
        if solution is None:
            return False
        if has_nodes and unit == 1:
            annealing.offer(solution)
        else:
            annealing.construct(solution.starts, self._deadline, solution.nodes if has_nodes else None)
        return rounded.total_wait(solution.starts) <= bound
