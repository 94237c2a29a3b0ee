"""Integer programs keep every integer solution, and bound their minimum."""

import numpy as np
import pytest

from kubestow.solver.backends.sparse_rows import Rows, Sparse
from kubestow.solver.bounds.integer_program import IntegerProgram, Row
from kubestow.solver.deadline import Deadline


@pytest.mark.parametrize("limit, reduced_limit", [(6, 3), (7, 3), (-1, -1), (0, 0)])
def test_reduced_row_rounds_its_limit_down(limit, reduced_limit):
    assert Row({0: 2, 1: -4, 2: 0}, limit).reduced() == Row({0: 1, 1: -2}, reduced_limit)


@pytest.mark.parametrize("cost, minimum", [(1, 2), (-1, -5)])
def test_minimum_attains_each_end_of_a_ranged_row(cost, minimum):
    empty = np.array([], dtype=np.int64)
    rows = Rows(
        low=np.array([0]),
        high=np.array([9]),
        terms=Sparse(np.array([0, 1]), np.array([0]), np.array([1])),
        floor=np.array([2]),
        ceiling=np.array([5]),
        literals=Sparse(np.array([0, 0]), empty, empty),
    )
    assert IntegerProgram.of(rows).minimise({0: cost}, [], Deadline.after(600)).bound == minimum
