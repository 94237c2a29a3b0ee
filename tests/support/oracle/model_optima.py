"""Check a model's rows and find its optimum, using only CP-SAT."""

import numpy as np
from ortools.sat.python import cp_model


def holds(rows, values):
    """Whether values satisfy every row that is in force."""
    activities = rows.terms.times(values)
    literals = rows.literals
    enforced = np.ones(len(rows.row_lower), dtype=bool)
    is_false = values[literals.column] != literals.value
    enforced[literals.row[is_false]] = False
    return bool((~enforced | ((activities >= rows.row_lower) & (activities <= rows.row_upper))).all())


def best(model, cost):
    """Return the minimum of a cost vector over a model, and a solution that attains it."""
    variables = [model.get_int_var_from_proto_index(k) for k in range(len(cost))]
    model.minimize(cp_model.LinearExpr.weighted_sum(variables, cost.tolist()))
    solver = cp_model.CpSolver()
    solver.parameters.num_workers = 1
    assert solver.solve(model) == cp_model.OPTIMAL
    return round(solver.objective_value), np.array(list(solver.response_proto.solution))
