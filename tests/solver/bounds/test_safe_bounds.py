"""Bounds that are rounded outward hold exactly, whatever the duals."""

import math
from fractions import Fraction

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubestow.encoders.linear import HIGHEST, LOWEST
from kubestow.solver.backends.sparse_rows import Rows, Sparse
from kubestow.solver.bounds.lp_relaxation import linearise, lp_bound
from kubestow.solver.bounds.safe_bounds import reduced_costs, safe_bound

sizes = st.integers(1, 5)


@st.composite
def row_sets(draw, enforced=False):
    """Rows over a few variables with large and small coefficients."""
    variables, rows = draw(sizes), draw(st.integers(0, 5))
    high = np.array(draw(st.lists(st.integers(0, 3), min_size=variables, max_size=variables)))
    start, column, value, floor, ceiling = [0], [], [], [], []
    literal_columns, literal_values, literal_start = [], [], [0]
    for _ in range(rows):
        row_columns = sorted(draw(st.sets(st.integers(0, variables - 1), min_size=1)))
        column += row_columns
        value += [draw(st.integers(-(2**31), 2**31)) for _ in row_columns]
        start.append(len(column))
        ends = sorted(draw(st.integers(-(2**33), 2**33)) for _ in range(2))
        floor.append(draw(st.sampled_from([LOWEST, ends[0]])))
        ceiling.append(draw(st.sampled_from([HIGHEST, ends[1]])))
        if enforced and draw(st.booleans()):
            literals = [v for v in range(variables) if high[v] == 1][: draw(st.integers(0, 2))]
            literal_columns += literals
            literal_values += [draw(st.integers(0, 1)) for _ in literals]
        literal_start.append(len(literal_columns))
    ints = lambda xs: np.array(xs, dtype=np.int64)  # noqa: E731
    return Rows(
        np.zeros(variables, dtype=np.int64),
        ints(high),
        Sparse(ints(start), ints(column), ints(value)),
        ints(floor),
        ints(ceiling),
        Sparse(ints(literal_start), ints(literal_columns), ints(literal_values)),
    )


def solutions(rows):
    """Every assignment that satisfies the rows."""
    for values in np.ndindex(*(rows.variable_upper + 1).tolist()):
        x = np.array(values)
        if all(_holds(rows, r, x) for r in range(len(rows.row_lower))):
            yield x


def _holds(rows, r, x):
    literals, literal_values = rows.literals.of(r)
    if (x[literals] != literal_values).any():
        return True
    columns, values = rows.terms.of(r)
    return rows.row_lower[r] <= int(values @ x[columns]) <= rows.row_upper[r]


duals_of = st.one_of(st.floats(-2, 2), st.floats(-1e-8, 1e-8), st.integers(-3, 3).map(float))


@pytest.mark.slow
@given(rows=row_sets(), data=st.data())
def test_safe_bound_is_valid_for_any_duals(rows, data):
    size = len(rows.variable_lower)
    cost = np.array(data.draw(st.lists(st.integers(-5, 5), min_size=size, max_size=size)))
    count = len(rows.row_lower)
    duals = np.array(data.draw(st.lists(duals_of, min_size=count, max_size=count)))
    bound = safe_bound(rows, cost, duals)
    assert all(int(cost @ x) >= bound for x in solutions(rows))
    assert bound <= math.ceil(exact(rows, cost, duals))


def exact(rows, cost, duals):
    """The Lagrangian in exact arithmetic."""
    total, reduced = Fraction(0), [Fraction(int(c)) for c in cost]
    for r, y in enumerate(map(Fraction, duals.tolist())):
        side = int(rows.row_lower[r]) if y > 0 else int(rows.row_upper[r])
        if y == 0 or side in (LOWEST, HIGHEST):
            continue
        total += y * side
        for column, value in zip(*rows.terms.of(r), strict=True):
            reduced[column] -= y * int(value)
    return total + sum(
        min(d * int(lo), d * int(hi))
        for d, lo, hi in zip(reduced, rows.variable_lower, rows.variable_upper, strict=True)
    )


@pytest.mark.slow
@given(rows=row_sets(enforced=True), data=st.data())
def test_linearised_rows_keep_every_solution(rows, data):
    plain = linearise(rows)
    for x in solutions(rows):
        sums = plain.terms.times(x)
        assert ((sums >= plain.row_lower) & (sums <= plain.row_upper)).all()


@pytest.mark.slow
@given(rows=row_sets(enforced=True), data=st.data())
def test_relaxation_bound_is_at_most_optimum(rows, data):
    size = len(rows.variable_lower)
    cost = np.array(data.draw(st.lists(st.integers(-5, 5), min_size=size, max_size=size)))
    bound = lp_bound(rows, cost, 10.0)
    best = min((int(cost @ x) for x in solutions(rows)), default=None)
    assert best is None or bound is None or bound <= best


def test_reduced_cost_interval_contains_the_exact_value():
    """In floating point, 1 - 10 * 0.1 is zero; the exact value for this double is negative."""
    column = Sparse(np.array([0, 1]), np.array([0]), np.array([10]))
    [lower], [upper] = reduced_costs(column, np.array([1]), np.array([0.1]))
    assert Fraction(lower) <= 1 - 10 * Fraction(0.1) <= Fraction(upper)


@pytest.mark.parametrize("enforcing_value", [0, 1])
@pytest.mark.parametrize("floor, ceiling", [(LOWEST, 1), (2, HIGHEST), (1, 2)])
def test_linearised_row_has_exactly_the_same_integer_solutions(floor, ceiling, enforcing_value):
    """Variable 1 enforces a range for variable 0."""
    one_row = np.array([0, 1])
    rows = Rows(
        np.array([0, 0]),
        np.array([3, 1]),
        Sparse(one_row, np.array([0]), np.array([1])),
        np.array([floor]),
        np.array([ceiling]),
        Sparse(one_row, np.array([1]), np.array([enforcing_value])),
    )
    assert [x.tolist() for x in solutions(linearise(rows))] == [x.tolist() for x in solutions(rows)]
