"""Bound propagation in submodels."""

import numpy as np

from kubestow.solver.model.submodel import Triplets, propagated


def test_a_zero_coefficient_leaves_its_variable_free():
    terms = Triplets(np.array([0, 0]), np.array([0, 1]), np.array([0, 2]))
    low, high = propagated(np.array([0, 0]), np.array([5, 5]), terms, np.array([0]), np.array([4]))
    assert (low.tolist(), high.tolist()) == ([0, 0], [5, 2])
