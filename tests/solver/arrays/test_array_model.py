"""The array model agrees with the framework: on the costs of a solution, and on whether it is a plan.

A solution gives a node, or `OUT`, to each *item*: a pending pod or a possible victim. Interchangeable items
form a *class*, and the search may not change the items of a *pinned* class.
"""

import numpy as np
import pytest
from support.generators.device_shares import tiny_shares
from support.generators.eviction_limits import tiny_limits
from support.generators.families import TINY
from support.generators.guards import tiny_guards
from support.generators.packing import tiny_packing
from support.runners.kernels import ensure_compiled, model_of
from support.sweeps import few_or_all

from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.runtime.deadline import Deadline
from kubestow.runtime.work import metering
from kubestow.solver.arrays.decoding import assignment_of, decode
from kubestow.solver.arrays.model import OUT, Assignment
from kubestow.solver.kernel import search
from kubestow.solver.local.search import LocalSearch

SEEDS = range(few_or_all(3, 200))
HUGE_COST = 2**40
"""A cost that every solution beats, so that no repair is discarded as too expensive."""


def spread_deployments(seed):
    return snapshot_of(deployments(8, seed, apps=5, demand=1.3))


def hint_of(nodes):
    """Return an assignment to these nodes that leaves the choice of shared devices to the search."""
    return Assignment(nodes=nodes, cards=np.zeros_like(nodes))


def random_solutions(model, seed):
    """Return solutions built or repaired from random hints, each with its pinned classes."""
    random, solutions = np.random.default_rng(seed), []
    initial_nodes = model.victim_node[model.item_class]
    is_victim, n_items = initial_nodes != OUT, len(initial_nodes)

    def construct(local, nodes, seconds):
        with metering():
            local.construct(hint_of(nodes), Deadline.after(seconds))
        if local.best:
            solutions.append((local.best, local.pinned))

    def repair_after_random_evictions(local, nodes):
        n_repaired_tiers = random.integers(1, len(model.costs.names))
        costs_to_match = [HUGE_COST] * n_repaired_tiers
        is_evicted = is_victim & ~local.pinned[model.item_class] & (random.random(n_items) < 0.5)
        local.best = None  # otherwise the repaired solution is kept only if it is better
        with metering():
            local.adopt(hint_of(np.where(is_evicted, OUT, nodes)), costs_to_match, Deadline.after(0.005))
        if local.best:
            solutions.append((local.best, local.pinned))

    for attempt in range(4):
        local = LocalSearch(model, ensure_compiled(search), seed + attempt)
        random_nodes = random.integers(OUT, len(model.capacity), n_items)  # OUT is -1, so it is drawn too
        nodes = np.where(is_victim, initial_nodes, random_nodes)
        construct(local, nodes, seconds=0.005 * attempt)
        repair_after_random_evictions(local, nodes)
    assert solutions
    return solutions


def framework_costs(model, outcome):
    """Return the framework's tier values of an outcome, as costs. The array model counts tiers from 1."""
    values = evaluate_outcome(model.problem.cluster, outcome).by_name()
    return tuple(
        model.costs.cost_of_value(tier, values[name]) for tier, name in enumerate(model.costs.names, start=1)
    )


def up_to_order_within_classes(model, assignment):
    """Return a form of an assignment that stays the same if two items of one class swap places."""
    return sorted(zip(model.item_class, assignment.nodes, assignment.cards, strict=True))


def has_separable_budgets(costs):
    """Whether each victim is under at most one binding PDB, whose violations all cost the same."""
    members = [k for budget in costs.budgets for k in budget.classes]
    uniform = all(len({costs.violation_cost.get(k) for k in budget.classes}) == 1 for budget in costs.budgets)
    return uniform and len(members) == len(set(members))


@pytest.mark.parametrize("make", [*TINY, spread_deployments])
@pytest.mark.parametrize("seed", SEEDS)
def test_a_decoded_solution_has_the_costs_of_the_array_model(make, seed):
    """Violations and evictions are only estimated if PDBs overlap, or their violations differ in cost."""
    model = model_of(make(seed))
    decoded = [
        (solution.costs, outcome)
        for solution, pinned in random_solutions(model, seed)
        if (outcome := decode(model, solution.assignment, pinned, Outcome()).outcome()) is not None
    ]
    if not decoded:
        pytest.skip("the round has a rule that the array model does not represent")
    estimated_tiers = () if has_separable_budgets(model.costs) else ("violations", "evicted")
    for costs, outcome in decoded:
        for name, cost, actual in zip(model.costs.names, costs, framework_costs(model, outcome), strict=True):
            assert cost == actual or name.startswith(estimated_tiers), name


@pytest.mark.parametrize("make", [tiny_packing, tiny_guards, tiny_limits, tiny_shares, spread_deployments])
@pytest.mark.parametrize("seed", SEEDS)
def test_every_solution_is_a_plan_if_the_array_model_represents_all_rules(make, seed):
    model = model_of(make(seed))
    for solution, pinned in random_solutions(model, seed):
        attempt = decode(model, solution.assignment, pinned, Outcome())
        assert not attempt.rejected
        outcome = attempt.outcome()
        assert evaluate_outcome(model.problem.cluster, outcome).within_limits
        expected = up_to_order_within_classes(model, solution.assignment)
        assert up_to_order_within_classes(model, assignment_of(model, outcome)) == expected
