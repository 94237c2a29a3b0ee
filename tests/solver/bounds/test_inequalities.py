"""Linear programs that are given as a list of inequalities."""

import pytest

from kubestow.solver.bounds.lp_relaxation import solve_inequalities


@pytest.mark.parametrize("cost, value, duals", [(1, 2, [0, -1]), (-1, 5, [-1, 0])])
def test_only_the_binding_inequality_has_a_dual_value(cost, value, duals):
    between_2_and_5 = [({0: 1}, 5), ({0: -1}, -2)]
    solution = solve_inequalities(between_2_and_5, upper=[9], cost={0: cost}, seconds=600)
    assert solution.values.tolist() == pytest.approx([value])
    assert solution.duals.tolist() == pytest.approx(duals)
