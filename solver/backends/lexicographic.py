"""Lexicographic optimisation of a CP-SAT model, one objective at a time."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Final

from . import cpsat

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ortools.sat.python import cp_model

    from ...encoders.terms import Goal
    from ..deadline import Deadline
    from ..options import SolveOptions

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
        terms = goal.terms
        return terms.constant + sum(
            c * self.solution[v.index] for c, v in zip(terms.coefficients, terms.variables, strict=True)
        )


def solve_lexicographic(
    model: cp_model.CpModel, goals: Sequence[Goal], options: SolveOptions, deadline: Deadline
) -> LexicographicResult:
    """Optimise the goals in order, fixing each at its optimum in the model before the next."""
    best = LexicographicResult()
    runs = [(1, _SINGLE_WORKER_SHARE), (options.workers, 1.0)]
    for goal in goals:
        if deadline.expired or best.interrupted:
            return best
        expression, maximize = goal.terms.expression(), goal.sense == "max"
        (model.maximize if maximize else model.minimize)(expression)
        model.clear_hints()  # type: ignore[no-untyped-call]
        start = best.solution or ()
        model.proto.solution_hint.vars.extend(range(len(start)))
        model.proto.solution_hint.values.extend(start)
        sign = -1 if maximize else 1  # turns a value into a cost
        for workers, share in runs:
            solver = cpsat.new_solver(replace(options, workers=workers), share * deadline.remaining)
            result = cpsat.solve(solver, model, if_infeasible="proof", if_interrupted="return")
            if result.bound is not None:
                # A run that is cut short may end with a worse solution or bound than an earlier one.
                run = LexicographicResult(solution=cpsat.values(solver).tolist())
                if best.solution is None or sign * run.value(goal) <= sign * best.value(goal):
                    best.solution = run.solution
                known_bound = best.bounds.get(goal.name, goal.high if maximize else goal.low)
                best.bounds[goal.name] = (min if maximize else max)(result.bound, known_bound)
            if result.interrupted or result.optimal or result.infeasible:
                break
        best.interrupted = result.interrupted
        best.infeasible = result.infeasible and best.solution is None
        if not result.optimal:
            return best
        best.bounds[goal.name] = value = best.value(goal)
        model.add(expression >= value if maximize else expression <= value)
    best.optimal = True
    return best
