"""No method of the search takes two nodes as equivalent if they differ in one property that matters."""

from dataclasses import replace
from functools import cache

import numpy as np
import pytest
from support.assertions.plans import OPTIONS, check_optimal
from support.generators.unequal_nodes import PROPERTIES, unequal_nodes
from support.oracle.exhaustive import best_plan
from support.runners.kernels import model_of
from support.runners.search_params import only_methods, set_search_parameters

from kubestow.framework.build import build_cluster
from kubestow.outcomes.outcome import Outcome
from kubestow.solver.api import solve
from kubestow.solver.arrays.decoding import assignment_of, decode
from kubestow.solver.kernel import search
from kubestow.solver.kernel.search_state import NONE, TARGET_NODE
from kubestow.solver.local.search import empty_state
from kubestow.solver.local.state import copy_state
from kubestow.solver.search import array_search
from kubestow.solver.search.array_methods import LocalSearchMethod
from kubestow.solver.search.relaxation_methods import RelaxedMethod

pytestmark = pytest.mark.quick

each_property = pytest.mark.parametrize("name", PROPERTIES)
each_order = pytest.mark.parametrize("worse_node", "ab")


@cache
def most_placed(name, worse_nodes):
    tiers = best_plan(build_cluster(unequal_nodes(name, worse_nodes))).tiers
    return tiers["scheduled[priority=0]"][1]


@each_property
def test_property_decides_how_many_pods_fit(name):
    assert most_placed(name, "ab") < most_placed(name, "a") == most_placed(name, "b") < most_placed(name, "")


@each_property
@each_order
def test_plan_equals_exhaustive_search(name, worse_node):
    check_optimal(unequal_nodes(name, worse_node))


@each_property
@each_order
def test_array_model_holds_exactly_the_pods_that_fit(name, worse_node):
    """Greedy is optimal in these rounds, so fill the kernel's state without its help."""
    model = model_of(unequal_nodes(name, worse_node))
    state = copy_state(empty_state(model, search.run_task), seed=0)
    state.target[:, TARGET_NODE] = assignment_of(model, Outcome()).nodes
    items = np.arange(len(model.pods))
    search.run_task(state, search.ASSIGN, items, 0, 0, 0)
    search.run_task(state, search.FILL, items, 1, patience=64, steps=300)
    is_pending = model.problem.state.node_of[model.pods] < 0
    assert (state.node[is_pending] != NONE).sum() == most_placed(name, worse_node)


@pytest.mark.slow
@each_property
@each_order
def test_array_methods_reach_the_optimum_with_a_valid_bound(name, worse_node, monkeypatch):
    set_search_parameters(monkeypatch, small_model=0)
    only_methods(monkeypatch, LocalSearchMethod, RelaxedMethod)
    attempts = []
    monkeypatch.setattr(array_search, "decode", lambda *args: attempts.append(decode(*args)) or attempts[-1])
    first = solve(unequal_nodes(name, worse_node), replace(OPTIONS, work_limit=1.5, tiers=1)).tiers[0]
    assert first.value == most_placed(name, worse_node) <= first.bound
    assert not any(attempt.rejected for attempt in attempts)
