"""Linear solvers that break down."""

import pytest
from ortools.math_opt.python import mathopt
from support.assertions.plans import AMPLE_SECONDS

from kubestow.solver.backends.lp import LinearProgram


def break_down(*args, **kwargs):
    raise AttributeError("'StatusNotOk' object has no attribute 'canonical_code'")


@pytest.fixture
def worn_out(monkeypatch):
    """Have GLOP break down whenever it goes on from an earlier basis; return how often it did."""
    solve, used, broken = mathopt.IncrementalSolver.solve, set(), []

    def once(self, *args, **kwargs):
        if self in used:
            broken.append(self)
            break_down()
        used.add(self)
        return solve(self, *args, **kwargs)

    monkeypatch.setattr(mathopt.IncrementalSolver, "solve", once)
    return broken


def small():
    """The least x that is 2 or more."""
    program = LinearProgram()
    return program, program.variables[program.add_variable(1, lower=2)]


def test_glop_begins_anew_where_it_breaks_down_on_its_last_basis(worn_out):
    program, x = small()
    for least in (2.0, 3.0, 4.0):
        x.lower_bound = least
        assert program.optimize(AMPLE_SECONDS).objective == pytest.approx(least)
    assert len(worn_out) == 2


def test_glop_that_breaks_down_from_the_beginning_too_has_no_solution(monkeypatch):
    monkeypatch.setattr(mathopt.IncrementalSolver, "solve", break_down)
    assert small()[0].optimize(AMPLE_SECONDS) is None


def test_an_infeasible_program_has_no_solution():
    program = LinearProgram()
    program.add_variable(1, (program.add_rows(lower=2), 1), upper=1)
    assert program.optimize(AMPLE_SECONDS) is None
