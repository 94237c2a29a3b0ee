"""A submodel is equivalent to the whole model with the other variables fixed."""

import itertools

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from ortools.sat.python import cp_model

from kubestow.encoders.linear import LOWEST, add_row
from kubestow.solver.backends.sparse_rows import rows_of
from kubestow.solver.model.submodel import Submodels

UPPER = (1, 1, 3, 3, 3)
"""The upper bound of each variable. All start at 0, so the first two are Boolean."""
VARIABLES = len(UPPER)


def model_of(rows):
    """Build a model from rows (coefficients, bound, literal), each meaning `coefficients @ x <= bound`.

    `literal` is the index of the Boolean variable that switches the row on, or None if it always applies.
    """
    model = cp_model.CpModel()
    x = [model.new_int_var(0, UPPER[k], f"x{k}") for k in range(VARIABLES)]
    for coefficients, bound, literal in rows:
        picked = [k for k, c in enumerate(coefficients) if c]
        when = None if literal is None else x[literal]
        add_row(model, [coefficients[k] for k in picked], [x[k] for k in picked], LOWEST, bound, when=when)
    return model


def value(coefficients, x):
    return sum(c * v for c, v in zip(coefficients, x, strict=True))


def points(rows, free, start):
    """All points that differ from `start` in the free variables only and satisfy every row."""
    domains = [range(UPPER[k] + 1) if k in free else [start[k]] for k in range(VARIABLES)]
    for x in itertools.product(*domains):
        if all(
            (literal is not None and not x[literal]) or value(coefficients, x) <= bound
            for coefficients, bound, literal in rows
        ):
            yield x


def solutions(submodel, start):
    """All points that a submodel admits."""
    admitted = set()

    class Collect(cp_model.CpSolverSolutionCallback):
        def on_solution_callback(self):
            x = list(start)
            for k, variable in enumerate(submodel.variables.tolist()):
                x[variable] = self.value(submodel.model.get_int_var_from_proto_index(k))
            admitted.add(tuple(x))

    solver = cp_model.CpSolver()
    solver.parameters.enumerate_all_solutions = True
    solver.parameters.num_workers = 1
    assert solver.solve(submodel.model, Collect()) in (cp_model.OPTIMAL, cp_model.INFEASIBLE)
    return admitted


a_point = st.tuples(*(st.integers(0, upper) for upper in UPPER))
a_row = st.tuples(
    st.lists(st.integers(-3, 3), min_size=VARIABLES, max_size=VARIABLES),
    st.integers(-2, 6),
    st.sampled_from([None, 0, 1]),
)


@pytest.mark.slow
@settings(deadline=None, max_examples=150)
@given(
    st.lists(a_row, min_size=1, max_size=4),
    st.sets(st.integers(0, VARIABLES - 1), min_size=1),
    a_point,
)
def test_submodel_has_same_solutions_as_rows(rows, free, start):
    submodels = Submodels(rows_of(model_of(rows)), np.array(start))
    submodel = submodels.extract(np.array(sorted(free)))
    # Rows without a free variable are no part of the submodel.
    touched_rows = [
        (coefficients, bound, literal)
        for coefficients, bound, literal in rows
        if literal in free or any(coefficients[v] for v in free)
    ]
    expected = set(points(touched_rows, free, start))
    assert (set() if submodel is None else solutions(submodel, start)) == expected


@pytest.mark.slow
@settings(deadline=None, max_examples=100)
@given(
    st.lists(a_row, min_size=1, max_size=4),
    a_point,
    a_point,
)
def test_violated_rows_are_tracked_after_move(rows, start, end):
    submodels = Submodels(rows_of(model_of(rows)), np.array(start))
    submodels.set_values(np.arange(VARIABLES), np.array(end))
    broken = [
        k
        for k, (coefficients, bound, literal) in enumerate(rows)
        if (literal is None or end[literal]) and value(coefficients, end) > bound
    ]
    assert submodels.violated_rows().tolist() == broken
    assert submodels.x.tolist() == list(end)


@pytest.mark.parametrize(
    "rows, limits",
    [
        pytest.param([([0, 0, 2, 0, 1], 3, None)], [(0, 1)], id="fixed variables lower the upper bound"),
        pytest.param([([0, 0, -1, 0, 1], 0, None)], [(1, 3)], id="fixed variables raise the lower bound"),
        pytest.param([([0, 0, 2, 0, 1], 1, 0)], [(0, 3)], id="a row whose condition fails says nothing"),
    ],
)
def test_variable_bounds_are_propagated_before_search(rows, limits):
    """Only x2 is free, and `limits` is its range. x4 is fixed at 1, and the others at 0."""
    submodels = Submodels(rows_of(model_of(rows)), np.array([0, 0, 0, 0, 1]))
    submodel = submodels.extract(np.array([2]))
    assert list(zip(submodel.low.tolist(), submodel.high.tolist(), strict=True)) == limits
    assert len(submodel.model.proto.constraints) == 0


def test_violated_row_forces_its_literal_false():
    """The row is `x2 <= 1 if x0`. Only x0 is free, and x2 is fixed at 2."""
    submodels = Submodels(rows_of(model_of([([0, 0, 1, 0, 0], 1, 0)])), np.array([0, 0, 2, 0, 0]))
    submodel = submodels.extract(np.array([0]))
    assert solutions(submodel, (0, 0, 2, 0, 0)) == {(0, 0, 2, 0, 0)}
