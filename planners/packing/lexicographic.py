"""Lexicographic optimisation of a CP-SAT model, one objective at a time."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from ...solver.backends import cpsat

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ortools.sat.python import cp_model

    from ...encoders.terms import Goal
    from ...runtime.deadline import Deadline
    from ...solver.options import SolveOptions

# Share of the time for a first, single-worker run, whose result is reproducible.
_SINGLE_WORKER_SHARE: Final = 0.25


@dataclass
class LexicographicResult:
    """The best solution found, and its bounds.

    Attributes
    ----------
    bounds : dict
        By goal, up to the first unproven one. Each assumes that the earlier goals are optimal.
    solution : list of int or None
        The value of every variable.
    """

    bounds: dict[str, int] = field(default_factory=dict)
    solution: list[int] | None = None
    optimal: bool = False
    infeasible: bool = False
    interrupted: bool = False

    def value(self, goal: Goal) -> int:
        """Return a goal's value in the solution."""
        assert self.solution is not None
        return _value(goal, self.solution)


def _value(goal: Goal, solution: Sequence[int]) -> int:
    terms = goal.terms
    return terms.constant + sum(
        c * solution[v.index] for c, v in zip(terms.coefficients, terms.variables, strict=True)
    )


def _cost(goal: Goal, solution: Sequence[int]) -> int:
    """Return a goal's value with the sign that makes smaller better."""
    return -_value(goal, solution) if goal.sense == "max" else _value(goal, solution)


def _keep_better(best: LexicographicResult, goal: Goal, solution: list[int], bound: int) -> None:
    """Merge a run into `best`. A run that is cut short may have a worse solution or bound than `best`."""
    if best.solution is None or _cost(goal, solution) <= _cost(goal, best.solution):
        best.solution = solution
    if goal.sense == "max":
        best.bounds[goal.name] = min(bound, best.bounds.get(goal.name, goal.high))
    else:
        best.bounds[goal.name] = max(bound, best.bounds.get(goal.name, goal.low))


def solve_lexicographic(
    model: cp_model.CpModel, goals: Sequence[Goal], options: SolveOptions, deadline: Deadline
) -> LexicographicResult:
    """Optimise the goals in order, fixing each at its optimum in the model before the next."""
    best = LexicographicResult()
    runs = [(1, _SINGLE_WORKER_SHARE), (options.workers, 1.0)]  # (workers, share of the remaining time)
    for goal in goals:
        if deadline.expired or best.interrupted:
            return best
        expression, maximize = goal.terms.expression(), goal.sense == "max"
        (model.maximize if maximize else model.minimize)(expression)
        cpsat.set_hint(model, best.solution)
        for workers, share in runs:
            solver = cpsat.new_solver(replace(options, workers=workers), share * deadline.remaining)
            result = cpsat.solve(solver, model, if_infeasible="proof", if_interrupted="return")
            if result.has_solution:
                assert result.bound is not None  # every solution comes with a bound
                _keep_better(best, goal, cpsat.values(solver).tolist(), result.bound)
            if result.interrupted or result.optimal or result.infeasible:
                break
        best.interrupted = result.interrupted
        best.infeasible = result.infeasible and best.solution is None
        if not result.optimal:
            return best
        value = best.value(goal)
        best.bounds[goal.name] = value
        model.add(expression >= value if maximize else expression <= value)
    best.optimal = True
    return best
