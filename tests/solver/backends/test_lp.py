"""Recovery from internal failures of the LP solver."""

import pytest
from ortools.math_opt.python import mathopt
from support.assertions.plans import AMPLE_SECONDS

from kubestow.solver.backends.lp import LinearProgram


def raise_solver_error(*args, **kwargs):
    """Fail as OR-Tools does if GLOP fails: it trips over its own status object while reporting that."""
    raise AttributeError("'StatusNotOk' object has no attribute 'canonical_code'")


@pytest.fixture
def warm_start_failures(monkeypatch):
    """Make GLOP fail whenever it restarts from an earlier basis; return the list of failures."""
    solve, used, failures = mathopt.IncrementalSolver.solve, set(), []

    def solve_only_once(self, *args, **kwargs):
        if self in used:
            failures.append(self)
            raise_solver_error()
        used.add(self)
        return solve(self, *args, **kwargs)

    monkeypatch.setattr(mathopt.IncrementalSolver, "solve", solve_only_once)
    return failures


def small_program():
    """Return the program that minimises x subject to x >= 2, and x."""
    program = LinearProgram()
    return program, program.variables[program.add_variable(cost=1, lower=2)]


def test_glop_restarts_cold_after_warm_start_failure(warm_start_failures):
    program, x = small_program()
    for lower_bound in (2.0, 3.0, 4.0):
        x.lower_bound = lower_bound
        assert program.optimize(AMPLE_SECONDS).objective == pytest.approx(lower_bound)
    assert len(warm_start_failures) == 2  # every solve but the first


def test_glop_failure_on_cold_start_gives_no_solution(monkeypatch):
    monkeypatch.setattr(mathopt.IncrementalSolver, "solve", raise_solver_error)
    program, _ = small_program()
    assert program.optimize(AMPLE_SECONDS) is None


def test_an_infeasible_program_has_no_solution():
    """The row demands x >= 2, and the variable's bound x <= 1."""
    program = LinearProgram()
    at_least_two = program.add_rows(lower=2)
    cost, coefficient = 1, 1
    program.add_variable(cost, (at_least_two, coefficient), upper=1)
    assert program.optimize(AMPLE_SECONDS) is None
