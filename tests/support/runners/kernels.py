"""The array model of a round, and the compiled kernels."""

import pytest

from kubestow.encoders.build import build_problem
from kubestow.runtime.deadline import NEVER
from kubestow.runtime.work import metering
from kubestow.solver.arrays.round_model import array_model
from kubestow.solver.kernel.compiler import load_kernel
from support.generators.families import cluster_or_skip


def ensure_compiled(module):
    """Return a module's kernel, compiling it if the cache lacks it."""
    with metering():
        return load_kernel(module, NEVER)


def model_of(snapshot):
    """Return the array model of a round; skip the test if it has none."""
    model = array_model(build_problem(cluster_or_skip(snapshot)))
    if model is None:
        pytest.skip("the round has no array model")
    return model
