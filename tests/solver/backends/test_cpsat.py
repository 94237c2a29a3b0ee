"""Bounds and statuses of CP-SAT runs."""

import math

import pytest
from ortools.sat.python import cp_model

from kubestow.solver.backends import cpsat


@pytest.mark.parametrize("exact", [0, 7, -7, 2**20, 2**40, -(2**48), 2**53 + 1, 2**61 - 1])
def test_float_error_never_tightens_a_bound(exact):
    for reported in (math.nextafter(exact, -math.inf), float(exact), math.nextafter(exact, math.inf)):
        lower, upper = (cpsat.integer_bound(reported, maximize=sense) for sense in (False, True))
        assert lower <= exact <= upper
        assert lower == upper or abs(exact) > 2**48


@pytest.mark.parametrize("sense, optimum", [("minimize", 11), ("maximize", 32)])
def test_the_bound_of_a_solved_model_is_its_optimum(sense, optimum):
    model, bounds = cp_model.CpModel(), []
    getattr(model, sense)(3 * model.new_int_var(2, 9, "x") + 5)
    result = cpsat.solve(
        cpsat.cp_solver(), model, if_infeasible="proof", on_solution=lambda best: bounds.append(best.bound)
    )
    assert (result.optimal, result.bound, bounds[-1]) == (True, optimum, optimum)


@pytest.mark.parametrize("meaning", ["proof", "no_solution"])
def test_infeasibility_gives_no_bound_and_is_a_proof_only_on_request(meaning):
    model = cp_model.CpModel()
    x = model.new_int_var(2, 9, "x")
    model.add(x <= 1)
    model.minimize(x)
    result = cpsat.solve(cpsat.cp_solver(), model, if_infeasible=meaning, early_bounds=True)
    assert (result.has_solution, result.bound, result.infeasible) == (False, None, meaning == "proof")
