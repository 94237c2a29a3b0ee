"""The bounds that column generation reaches under a work limit, below tiers without slack."""

import pytest
from support.generators.variants import without_default_limits
from support.runners.kernels import ensure_compiled, model_of

import kubestow as ks
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import metering
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.kernel import search as search_kernel
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation

pytestmark = pytest.mark.slow


def bound_after(work, shape, given, cost, nodes=200):
    model = model_of(without_default_limits(ks.generate("fleet", 1, nodes=nodes, shape=shape).snapshot))
    local = LocalSearch(model, ensure_compiled(search_kernel), seed=0)
    relaxation = NodeRelaxation(model, ensure_compiled(relaxation_kernel), seed=0)
    with metering():
        local.construct(None, Deadline.after(0.2))
        relaxation.improve(given, cost, local.best.assignment, Deadline.after(work), NEVER)
    return relaxation.bound(given)


def test_pods_that_a_lost_zone_blocks_do_not_delay_the_bounds_below():
    """The linear form's optimum is 198, and a plan with 217 exists."""
    assert 195 <= bound_after(0.1, "saas", given=(99, 0, 0, 155, 0, 75), cost=217) <= 217


def test_a_master_that_stays_slightly_infeasible_reaches_its_optimum():
    """The pattern form's optimum is 11.6, at dual values far above those of the linear form."""
    assert bound_after(0.8, "stateful", given=(0, 0, 0, 0, 29, 0, 10, 0, 53, 89, 1, 0, 192), cost=42) == 12


def test_underpriced_nodes_do_not_spoil_the_first_bound_of_a_large_round():
    """With only a few long passes in each iteration, the bound stays far below this."""
    given = (0, 0, 0, 0, 237, 0, 23, 0, 627, 818, 106, 0)
    assert 380 <= bound_after(0.3, "stateful", given, cost=2255, nodes=1500) <= 2255


def test_local_search_gets_dual_values_from_a_linear_form_that_hands_over_early(monkeypatch):
    model = model_of(without_default_limits(ks.generate("fleet", 1, nodes=200, shape="saas").snapshot))
    local = LocalSearch(model, ensure_compiled(search_kernel), seed=0)
    relaxation = NodeRelaxation(model, ensure_compiled(relaxation_kernel), seed=0)
    monkeypatch.setattr(relaxation, "has_first_bound", lambda _: False)
    with metering():
        local.construct(None, Deadline.after(0.2))
        *given, cost = local.best.costs[:6]
        relaxation.improve(given, cost, local.best.assignment, Deadline.after(0.3), NEVER)
    assert relaxation.capacity_prices(given).any()
