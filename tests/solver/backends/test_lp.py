"""Recovery from internal failures of the LP solver."""

import pytest
from ortools.math_opt.python import mathopt
from support.assertions.plans import AMPLE_SECONDS

from kubestow.solver.backends.lp import LinearProgram


def raise_solver_error(*args, **kwargs):
    raise AttributeError("'StatusNotOk' object has no attribute 'canonical_code'")


@pytest.fixture
def warm_start_failures(monkeypatch):
    """Make GLOP fail whenever it restarts from an earlier basis; return the list of failures."""
    solve, used, failures = mathopt.IncrementalSolver.solve, set(), []

    def once(self, *args, **kwargs):
        if self in used:
            failures.append(self)
            raise_solver_error()
        used.add(self)
        return solve(self, *args, **kwargs)

    monkeypatch.setattr(mathopt.IncrementalSolver, "solve", once)
    return failures


def small():
    """Return the program that minimises x subject to x >= 2, and x."""
    program = LinearProgram()
    return program, program.variables[program.add_variable(1, lower=2)]


def test_glop_restarts_cold_after_warm_start_failure(warm_start_failures):
    program, x = small()
    for lower_bound in (2.0, 3.0, 4.0):
        x.lower_bound = lower_bound
        assert program.optimize(AMPLE_SECONDS).objective == pytest.approx(lower_bound)
    assert len(warm_start_failures) == 2


def test_glop_failure_on_cold_start_gives_no_solution(monkeypatch):
    monkeypatch.setattr(mathopt.IncrementalSolver, "solve", raise_solver_error)
    assert small()[0].optimize(AMPLE_SECONDS) is None


def test_an_infeasible_program_has_no_solution():
    program = LinearProgram()
    program.add_variable(1, (program.add_rows(lower=2), 1), upper=1)
    assert program.optimize(AMPLE_SECONDS) is None
