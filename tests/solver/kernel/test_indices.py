"""A compiled kernel would read outside its array at a negative index. These runs are interpreted."""

import numpy as np
import pytest
from support.generators.variants import without_default_limits
from support.runners.kernels import model_of

import kubestow as ks
from kubestow.runtime.deadline import Deadline
from kubestow.runtime.work import metering
from kubestow.solver.kernel import relaxation, search
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation

pytestmark = pytest.mark.slow


class Strict(np.ndarray):
    """An array without negative indices."""

    def __getitem__(self, index):
        return super().__getitem__(checked(index))

    def __setitem__(self, index, value):
        super().__setitem__(checked(index), value)


def checked(index):
    assert all(isinstance(k, slice) or k >= 0 for k in (index if isinstance(index, tuple) else [index]))
    return index


def strict(value):
    if isinstance(value, tuple):
        return value._make(map(strict, value))
    return value.view(Strict) if isinstance(value, np.ndarray) else value


def strict_kernel(module):
    return np.errstate(all="ignore")(lambda arrays, *task: module.run_task(strict(arrays), *task))


@pytest.mark.parametrize("shape", ["saas", "ml", "stateful"])
def test_no_kernel_uses_a_negative_index(shape):
    model = model_of(without_default_limits(ks.generate("fleet", 0, nodes=12, shape=shape).snapshot))
    local = LocalSearch(model, strict_kernel(search), seed=0)
    relaxed = NodeRelaxation(model, strict_kernel(relaxation), seed=0)
    with metering():
        assert local.construct(None, Deadline.after(0.004))
        costs, plan = local.best
        tier = int(np.argmax(costs[:-1]))
        relaxed.improve(costs[:tier], costs[tier] + 1, plan, Deadline.after(0.03))
    assert 0 < relaxed.bound(costs[:tier]) <= costs[tier]
