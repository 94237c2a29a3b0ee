"""The array model agrees with the framework: on the costs of a solution, and on whether it is a plan."""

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
from kubestow.solver.arrays.decoding import assignment_of, decode
from kubestow.solver.arrays.model import OUT, Assignment
from kubestow.solver.deadline import Deadline
from kubestow.solver.kernel import search
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.plans.objective import evaluate_outcome
from kubestow.solver.plans.outcome import Outcome
from kubestow.solver.work import metering

SEEDS = range(few_or_all(3, 200))


def spread_deployments(seed):
    return snapshot_of(deployments(8, seed, apps=5, demand=1.3))


def random_solutions(model, seed):
    """Return solutions built or repaired from random hints, each with its pinned classes."""
    random, solutions = np.random.default_rng(seed), []
    initial_nodes = model.victim_node[model.item_class]
    for attempt in range(4):
        local = LocalSearch(model, ensure_compiled(search), seed + attempt)
        nodes = np.where(
            initial_nodes == OUT, random.integers(OUT, len(model.capacity), len(initial_nodes)), initial_nodes
        )
        with metering():
            local.construct(Assignment(nodes, np.zeros_like(nodes)), Deadline.after(0.005 * attempt))
        solutions += [(local.best, local.pinned)] if local.best else []
        local.best, other_costs = None, [2**40] * random.integers(1, len(model.costs.names))
        nodes[
            (initial_nodes != OUT)
            & ~local.pinned[model.item_class]
            & (random.random(len(initial_nodes)) < 0.5)
        ] = OUT
        with metering():
            local.adopt(Assignment(nodes, np.zeros_like(nodes)), other_costs, Deadline.after(0.005))
        solutions += [(local.best, local.pinned)] if local.best else []
    assert solutions
    return solutions


def array_costs(model, outcome):
    values = evaluate_outcome(model.problem.cluster, outcome).by_name()
    return tuple(model.costs.cost(k + 1, values[name]) for k, name in enumerate(model.costs.names))


def has_separable_budgets(costs):
    """Whether each victim is under at most one binding PDB, whose violations all cost the same."""
    members = [k for budget in costs.budgets for k in budget.classes]
    uniform = all(len({costs.violation.get(k) for k in budget.classes}) == 1 for budget in costs.budgets)
    return uniform and len(members) == len(set(members))


@pytest.mark.parametrize("make", [*TINY, spread_deployments])
@pytest.mark.parametrize("seed", SEEDS)
def test_a_decoded_solution_has_the_costs_of_the_array_model(make, seed):
    """If PDBs overlap or mix guards, the array model only estimates violations and evictions."""
    model = model_of(make(seed))
    decoded = [
        (solution.costs, outcome)
        for solution, pinned in random_solutions(model, seed)
        if (outcome := decode(model, solution.assignment, pinned, Outcome()).outcome()) is not None
    ]
    if not decoded:
        pytest.skip("the round has a rule without a counter")
    estimated = () if has_separable_budgets(model.costs) else ("violations", "evicted")
    for costs, outcome in decoded:
        for name, cost, actual in zip(model.costs.names, costs, array_costs(model, outcome), strict=True):
            assert cost == actual or name.startswith(estimated), name


@pytest.mark.parametrize("make", [tiny_packing, tiny_guards, tiny_limits, tiny_shares, spread_deployments])
@pytest.mark.parametrize("seed", SEEDS)
def test_every_solution_is_a_plan_if_all_rules_have_counters(make, seed):
    model = model_of(make(seed))
    for solution, pinned in random_solutions(model, seed):
        attempt = decode(model, solution.assignment, pinned, Outcome())
        assert not attempt.rejected
        outcome = attempt.outcome()
        assert evaluate_outcome(model.problem.cluster, outcome).within_limits
        pairs = [
            sorted(zip(model.item_class, *each, strict=True))
            for each in (assignment_of(model, outcome), solution.assignment)
        ]
        assert pairs[0] == pairs[1]
