"""A goal's second run, with all workers, never loses what its first run has found."""

from dataclasses import replace

import pytest
from ortools.sat.python import cp_model
from support.assertions.plans import OPTIONS

from kubestow.encoders.terms import Goal, Terms
from kubestow.planners.packing.lexicographic import solve_lexicographic
from kubestow.runtime.deadline import Deadline
from kubestow.solver.backends import cpsat


@pytest.mark.parametrize("sense", ["max", "min"])
@pytest.mark.parametrize("second, interrupted", [(None, False), (None, True), (1, False), (7, False)])
def test_best_solution_and_bound_of_both_runs_are_kept(sense, second, interrupted, monkeypatch):
    sign = 1 if sense == "max" else -1
    model = cp_model.CpModel()
    x = model.new_int_var(0, 10, "x")
    runs = iter([(5, 8, False), (second, 9, interrupted)])
    solve = cpsat.solve

    def unfinished(solver, model, **options):
        value, bound, is_interrupted = next(runs)
        if value is None:
            return cpsat.Result(False, False, False, None, is_interrupted, False)
        fixed = model.clone()
        fixed.add(x == value)
        return replace(solve(solver, fixed, **options), optimal=False, bound=sign * bound)

    monkeypatch.setattr(cpsat, "solve", unfinished)
    goal = Goal("x", sense, Terms().add(x, 10, sign), -10, 10)
    result = solve_lexicographic(model, [goal], OPTIONS, Deadline.after(60))
    assert (result.solution, result.bounds) == ([max(5, second or 0)], {"x": sign * 8})
    assert (result.optimal, result.interrupted) == (False, interrupted)
