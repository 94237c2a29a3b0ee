"""The pricing problem of one node, against the enumeration of its patterns."""

from itertools import product
from random import Random

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.runners.kernels import ensure_compiled, model_of
from support.sweeps import few_or_all

from kubestow.solver.kernel import relaxation
from kubestow.solver.kernel.master import variable_price
from kubestow.solver.kernel.master_state import NEW_COLUMNS
from kubestow.solver.node_relaxation.master import Master
from kubestow.solver.node_relaxation.program import build_program

CPU, MEMORY = 12, 12


@pytest.fixture(autouse=True)
def _every_dimension(monkeypatch):
    """Keep redundant resources, so that no two pods share a variable."""
    monkeypatch.setattr("kubestow.solver.node_relaxation.dimensions._MAX_WORK", 0)


def random_knapsack(seed):
    """Return the arrays of one node with random dual values, and the costs of all its patterns."""
    random = Random(seed)
    sizes = random.sample(list(product(range(1, 7), repeat=2)), 6)
    pods = [pod(f"p{k}").req(cpu=str(cpu), memory=f"{memory}Gi") for k, (cpu, memory) in enumerate(sizes)]
    pending = [each.priority(10).times(random.randint(1, 3)) for each in pods[:4]]
    pending[:2] = [each.host_port(80) for each in pending[:2]]
    running = [each.on("a") for each in pods[4:]]
    model = model_of(cluster(node("a", cpu=str(CPU), memory=f"{MEMORY}Gi"), *pending, *running))
    program = build_program(model)
    given = [100] * (len(model.costs.names) - 2)  # the tier of evictions, with slack above
    master = Master(program, given, relaxation.run_task, seed, patterns=True)
    master.prices[program.first_class_row : program.first_capacity_row] = [
        random.uniform(0, 3) for _ in pending
    ]
    m, sizes = master._arrays, np.array(sizes)  # noqa: SLF001
    prices = np.array([variable_price(m, variable, 0) for variable in range(6)])
    costs = {}
    for pattern in product(*(range(size + 1) for size in model.class_size)):
        present = np.array([*pattern[:4], *(1 - evicted for evicted in pattern[4:])])
        has_preemptor = any(pattern[:4]) or not any(pattern[4:])
        if (present @ sizes <= (CPU, MEMORY)).all() and pattern[0] + pattern[1] <= 1 and has_preemptor:
            costs[pattern] = prices @ pattern
    return m, costs


def price(m, kernel, work):
    """Return the lower bound on all patterns, and the best one found."""
    m.block_cost[0] = 1e3
    kernel(m, relaxation.PRICE_NODES, np.zeros(1, dtype=np.int64), work, 4, 0)
    assert m.scalars[NEW_COLUMNS] == 1
    counts = dict(m.new_pattern[: m.new_start[1]].tolist())
    return m.block_cost[0], tuple(counts.get(variable, 0) for variable in range(6))


@pytest.fixture(params=["plain", "compiled"])
def kernel(request):
    return relaxation.run_task if request.param == "plain" else ensure_compiled(relaxation)


@pytest.mark.parametrize("seed", range(few_or_all(20, 300)))
def test_complete_search_finds_cheapest_pattern_within_tolerance(seed, kernel):
    m, costs = random_knapsack(seed)
    bound, pattern = price(m, kernel, 10**6)
    assert bound <= min(costs.values()) <= costs[pattern] <= bound + m.tolerance + 1e-5


@pytest.mark.parametrize("seed", range(few_or_all(20, 300)))
@pytest.mark.parametrize("work", [1, 12], ids=["linear bound", "table bound"])
def test_early_stop_gives_feasible_pattern_and_valid_bound(seed, kernel, work):
    m, costs = random_knapsack(seed)
    bound, pattern = price(m, kernel, work)
    assert bound <= min(costs.values()) <= costs[pattern]


def cheapest_pattern(objects, class_prices, kernel):
    """Price the only node, with evictions at cost 1; return its new pods, its evictions and the bound."""
    model = model_of(cluster(node("a", cpu="4"), *objects))
    program = build_program(model)
    master = Master(program, [100] * (len(model.costs.names) - 2), relaxation.run_task, 0, patterns=True)
    pods = model.problem.cluster.pods
    names = [pods[model.problem.classes[classes[0]].pod].key.split("/")[1] for classes in program.classes]
    master.prices[program.first_class_row : program.first_capacity_row] = [class_prices[n] for n in names]
    master.prices[1 : master.tier] = 1
    m = master._arrays  # noqa: SLF001
    m.block_cost[0] = 1e3
    kernel(m, relaxation.PRICE_NODES, np.zeros(1, dtype=np.int64), 10**6, 0, 0)
    counts = dict(m.new_pattern[: m.new_start[1]].tolist())
    placed = {name for variable, name in enumerate(names) if counts.pop(variable, 0)}
    return placed, sum(counts.values()), m.block_cost[0]


@pytest.mark.parametrize(
    "preemptor_cpu, expected",
    [("1", ({"high", "low"}, 1, -4.0)), ("2", (set(), 0, 0.0))],
    ids=["preemptor without profit is added", "no preemptor fits"],
)
def test_pattern_evicts_only_with_a_preemptor(preemptor_cpu, expected, kernel):
    objects = [
        pod("victim").req(cpu="2").priority(5).on("a"),
        pod("high").req(cpu=preemptor_cpu).priority(10),
        pod("low").req(cpu="3").priority(0),
    ]
    *pattern, bound = cheapest_pattern(objects, {"high": 0.0, "low": 5.0}, kernel)
    assert (*pattern, bound) == (*expected[:2], pytest.approx(expected[2], abs=0.01))
