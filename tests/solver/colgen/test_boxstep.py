"""Boxes around prices: how they hold duals, and what they stand for."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubestow.solver.colgen.master import RestrictedMaster

LEAST, MOST, COST = 2.0, 10.0, 3.0
"""A minimum needs 2 at least, and may have 10, at a price of 3 each."""

ROWS = [
    pytest.param(3.0, 1.0, 3.0, 0.0, id="a box around the price stands for nothing"),
    pytest.param(1.0, 1.0, 2.0, 2.0, id="a box below it makes up for what the row needs"),
    pytest.param(6.0, 1.0, 5.0, 8.0, id="a box above it takes all that there is beyond"),
    pytest.param(0.0, 0.0, 0.0, 2.0, id="a box at nothing has everything for nothing"),
    pytest.param(0.0, 9.0, 3.0, 0.0, id="a wide box around nothing is none"),
]


def boxed(is_maximize):
    """A program of one row whose price is 3, and its box."""
    master = with_rows([LEAST], is_maximize)
    master.add_variable(COST, (0, 1), upper=MOST)
    return master


def with_rows(sides, is_maximize):
    master = RestrictedMaster(maximize=is_maximize)
    master.stabilize(master.add_rows(upper=sides) if is_maximize else master.add_rows(lower=sides))
    return master


@pytest.mark.parametrize("center, radius, price, stands_for", ROWS)
def test_a_box_of_a_minimum(center, radius, price, stands_for):
    master = boxed(is_maximize=False)
    master.box(np.array([center]), np.array([radius]))
    result = master.solve(60.0)
    assert result.duals[0] == pytest.approx(price)
    assert result.box_slack == pytest.approx(stands_for)


@pytest.mark.parametrize(
    "center, radius, price, stands_for",
    [
        pytest.param(3.0, 1.0, 3.0, 0.0, id="a box around the price stands for nothing"),
        pytest.param(1.0, 1.0, 2.0, 8.0, id="a box below it lets in all that there is"),
        pytest.param(6.0, 1.0, 5.0, 2.0, id="a box above it sells what the row has"),
    ],
)
def test_a_box_of_a_maximum(center, radius, price, stands_for):
    master = boxed(is_maximize=True)
    master.box(np.array([center]), np.array([radius]))
    result = master.solve(60.0)
    assert result.duals[0] == pytest.approx(price)
    assert result.box_slack == pytest.approx(stands_for)


@pytest.mark.parametrize("is_maximize", [False, True])
def test_without_a_box_and_once_it_is_open_the_price_is_its_own(is_maximize):
    master = boxed(is_maximize)
    assert master.solve(60.0).duals[0] == pytest.approx(COST)
    master.box(np.array([1.0]), np.array([0.5]))
    assert master.solve(60.0).duals[0] == pytest.approx(1.5)
    master.unbox()
    assert master.solve(60.0).duals[0] == pytest.approx(COST)


amounts = st.integers(0, 6)


@given(
    st.lists(st.tuples(amounts, amounts, amounts, amounts), min_size=1, max_size=4),
    st.lists(st.tuples(st.integers(1, 6), st.lists(amounts, min_size=4, max_size=4)), min_size=1, max_size=4),
    st.booleans(),
)
def test_every_price_is_in_its_box(rows, columns, is_maximize):
    """Random rows (need, center, radius) and columns (worth, what it is in each row), up to 6 of each."""
    master, made = with_rows([need for need, *_ in rows], is_maximize), range(len(rows))
    for cost, inside in columns:
        master.add_variable(cost, (made, inside[: len(rows)]), upper=6)
    center, radius = (np.array([row[k] for row in rows], dtype=float) for k in (1, 2))
    master.box(center, radius)
    result = master.solve(60.0)
    for row, middle, far in zip(made, center, radius, strict=True):
        assert max(middle - far, 0.0) - 1e-6 <= result.duals[row] <= middle + far + 1e-6
