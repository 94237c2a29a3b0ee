"""Recovery from internal failures of the LP solver."""

from ortools.math_opt.core.python import solver
from support.assertions.plans import AMPLE_SECONDS

from kubestow.solver.bounds.lp_relaxation import solve_inequalities


def test_glop_failure_gives_no_solution(monkeypatch):
    def fail(*_):
        """Fail as OR-Tools does if GLOP fails: it trips over its own status object while reporting that."""
        raise AttributeError("'StatusNotOk' object has no attribute 'canonical_code'")

    at_least_two = [({0: -1}, -2)], [5], {0: 1}, AMPLE_SECONDS
    assert solve_inequalities(*at_least_two).values.tolist() == [2]
    monkeypatch.setattr(solver, "solve", fail)
    assert solve_inequalities(*at_least_two) == (None, None)
