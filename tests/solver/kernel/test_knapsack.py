"""The pricing problem of one node, against the enumeration of its patterns.

A *pattern* gives each variable a count: the pods of a pending class that the node gets, or the victims that
it loses. Pricing searches for the pattern with the lowest cost under given dual values (*prices*), and
bounds that cost from below. `kubestow.solver.kernel.master_state` describes the arrays.
"""

from itertools import product
from random import Random

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.runners.kernels import ensure_compiled, model_of
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.solver.kernel import relaxation
from kubestow.solver.kernel.knapsack_items import collect_items
from kubestow.solver.kernel.master import price_on_all_types, variable_price
from kubestow.solver.kernel.master_state import NEW_COLUMNS, SAMPLE_SIZE, TERM_KEY, VARIABLE
from kubestow.solver.node_relaxation.linear_master import LinearMaster
from kubestow.solver.node_relaxation.pattern_master import PatternMaster
from kubestow.solver.node_relaxation.program import build_program

CPU, MEMORY = 12, 12
# The variables of a random knapsack are in the order of its pods: the pending ones, then the victims.
N_PENDING, N_VICTIMS = 4, 2
N_VARIABLES = N_PENDING + N_VICTIMS
AMPLE_WORK = 10**6


@pytest.fixture(autouse=True)
def _every_dimension(monkeypatch):
    """Switch off the removal of redundant resources, after which two pods could share a variable."""
    monkeypatch.setattr("kubestow.solver.node_relaxation.dimensions._MAX_WORK", 0)


def master_for_evictions(model, seed):
    """Return the master problem of the tier of evictions, which is the last but one."""
    # The master minimises the first tier whose cost is not given. These costs are too high to limit anything.
    costs_above = [100] * (len(model.costs.names) - 2)
    empty_plan = np.zeros((0, 2), dtype=np.int64), np.zeros(0, dtype=np.int64)
    return PatternMaster(build_program(model), costs_above, relaxation.run_task, seed, empty_plan)


def set_class_prices(master, prices):
    """Set the profit of placing one pod, for each pending variable."""
    master.prices[master.program.first_class_row : master.program.first_capacity_row] = prices


def is_feasible(pattern, sizes):
    """Whether the node of a random knapsack can take a pattern; `sizes` has each pod's CPU and memory."""
    placed, evicted = pattern[:N_PENDING], pattern[N_PENDING:]
    present = np.array([*placed, *(1 - count for count in evicted)])
    fits = (present @ sizes <= (CPU, MEMORY)).all()
    port_is_used_once = placed[0] + placed[1] <= 1
    victims_have_preemptor = any(placed) or not any(evicted)
    return fits and port_is_used_once and victims_have_preemptor


def random_knapsack(seed):
    """Return the arrays of one node with random prices, and the cost of each feasible pattern."""
    random = Random(seed)
    sizes = random.sample(list(product(range(1, 7), repeat=2)), N_VARIABLES)
    pods = [pod(f"p{k}").req(cpu=str(cpu), memory=f"{memory}Gi") for k, (cpu, memory) in enumerate(sizes)]
    pending = [each.priority(10).times(random.randint(1, 3)) for each in pods[:N_PENDING]]
    pending[:2] = [each.host_port(80) for each in pending[:2]]
    running = [each.on("a") for each in pods[N_PENDING:]]
    model = model_of(cluster(node("a", cpu=str(CPU), memory=f"{MEMORY}Gi"), *pending, *running))
    master = master_for_evictions(model, seed)
    set_class_prices(master, [random.uniform(0, 3) for _ in pending])
    arrays = master._arrays  # noqa: SLF001
    unit_costs = np.array([variable_price(arrays, variable, node_type=0) for variable in range(N_VARIABLES)])
    patterns = product(*(range(size + 1) for size in model.class_size))
    return arrays, {pattern: unit_costs @ pattern for pattern in patterns if is_feasible(pattern, sizes)}


def price_only_node(arrays, kernel, work):
    """Return the lower bound on the cost of all patterns, and the best one found as {variable: count}."""
    # Going in, this is the cost to beat, so any pattern is reported. Coming out, it is the lower bound.
    arrays.block_cost[0] = 1e3
    node_types, unused = np.zeros(1, dtype=np.int64), 0
    kernel(arrays, relaxation.PRICE, node_types, work, unused, unused)
    assert arrays.scalars[NEW_COLUMNS] == 1
    entries = arrays.new_pattern[arrays.new_start[0] : arrays.new_start[1]]  # rows of (variable, count)
    return arrays.block_cost[0], dict(entries.tolist())


def pattern_of(counts):
    return tuple(counts.get(variable, 0) for variable in range(N_VARIABLES))


@pytest.fixture(params=["plain", "compiled"])
def kernel(request):
    return relaxation.run_task if request.param == "plain" else ensure_compiled(relaxation)


@pytest.mark.parametrize("seed", range(few_or_all(20, 300)))
def test_complete_search_finds_cheapest_pattern_within_tolerance(seed, kernel):
    arrays, costs = random_knapsack(seed)
    bound, counts = price_only_node(arrays, kernel, AMPLE_WORK)
    assert bound <= min(costs.values()) <= costs[pattern_of(counts)] <= bound + arrays.tolerance + 1e-5


@pytest.mark.parametrize("seed", range(few_or_all(20, 300)))
@pytest.mark.parametrize("work", [1, 12], ids=["linear bound", "table bound"])
def test_early_stop_gives_feasible_pattern_and_valid_bound(seed, kernel, work):
    """A search that runs out of work reports the LP's bound, or that of a table if the work pays for one."""
    arrays, costs = random_knapsack(seed)
    bound, counts = price_only_node(arrays, kernel, work)
    assert bound <= min(costs.values()) <= costs[pattern_of(counts)]


@pytest.mark.parametrize("seed", range(few_or_all(10, 300)))
@pytest.mark.parametrize("rows", [0, 1, 2, 4])
def test_items_share_the_rows_of_a_small_table(seed, kernel, rows):
    arrays, costs = random_knapsack(seed)
    arrays = arrays._replace(profit_table=np.full(rows * (CPU + 1), -np.inf))
    bound, counts = price_only_node(arrays, kernel, AMPLE_WORK)
    assert bound <= min(costs.values()) <= costs[pattern_of(counts)] <= bound + arrays.tolerance + 1e-5


@pytest.mark.parametrize("seed", range(3))
def test_short_search_solves_a_knapsack_whose_profits_are_proportional_to_cpu(seed):
    """Only the least efficient pod has an odd request, so the linear bound prunes no pattern without it."""
    requests = [*Random(seed).sample(range(200, 400, 2), 30), 391]
    pods = [pod(f"p{k:02}").req(cpu=f"{cpu}m").priority(10) for k, cpu in enumerate(requests)]
    master = master_for_evictions(model_of(cluster(node("a", cpu="4001m"), *pods)), seed)
    set_class_prices(master, [cpu - cpu % 2 / 2 for cpu in requests])
    bound, counts = price_only_node(master._arrays, ensure_compiled(relaxation), work=5000)  # noqa: SLF001
    assert sum(requests[variable] for variable in counts) == 4001
    assert bound == pytest.approx(-4000.5, abs=0.01)


@pytest.mark.parametrize("seed", range(few_or_all(30, 600)))
def test_dropping_dominated_pods_with_host_ports_keeps_the_best_pattern(seed, monkeypatch):
    monkeypatch.setattr("kubestow.solver.kernel.knapsack._FIRST_SEARCH_WORK", 0)
    random = Random(seed)
    cpus = random.sample(range(10, 40), 11)
    uses_port = np.array([[random.random() < 0.4 for _ in range(3)] for _ in cpus])
    pods = [pod(f"p{k:02}").req(cpu=str(cpu)) for k, cpu in enumerate(cpus)]
    for k, port in np.argwhere(uses_port).tolist():
        pods[k] = pods[k].host_port(80 + port)
    model = model_of(cluster(node("a", cpu="90"), *pods))
    patterns = np.array(list(product((0, 1), repeat=len(pods))))
    patterns = patterns[(patterns @ cpus <= 90) & (patterns @ uses_port <= 1).all(axis=1)]
    for _ in range(10):
        master, prices = master_for_evictions(model, seed), [random.uniform(1, 3) for _ in pods]
        set_class_prices(master, prices)
        bound, _ = price_only_node(master._arrays, relaxation.run_task, AMPLE_WORK)  # noqa: SLF001
        assert (patterns @ prices).max() <= -bound <= (patterns @ prices).max() + 0.01


def test_short_search_solves_a_knapsack_of_many_pods_that_share_few_ports():
    pods = [pod(f"p{k:03}").req(cpu=f"{1000 + k}m").host_port(80 + k % 4) for k in range(120)]
    master = master_for_evictions(model_of(cluster(node("a", cpu="16"), *pods)), seed=0)
    set_class_prices(master, 1)
    bound, counts = price_only_node(master._arrays, ensure_compiled(relaxation), work=5000)  # noqa: SLF001
    assert (len(counts), bound) == (4, pytest.approx(-4, abs=0.01))


@pytest.mark.parametrize("needs_bound, expected_items", [(False, 5), (True, 30)])
def test_only_a_knapsack_without_a_bound_samples_the_pending_pods(needs_bound, expected_items):
    pods = [pod(f"p{k:02}").req(cpu=f"{1000 + k}m") for k in range(30)]
    master = master_for_evictions(model_of(cluster(node("a", cpu="16"), *pods)), seed=0)
    master.solve_restricted(1)
    set_class_prices(master, 1)
    arrays = master._arrays  # noqa: SLF001
    arrays.scalars[SAMPLE_SIZE] = 5
    n_items, _ = collect_items(arrays, 0, needs_bound)
    assert n_items == len(set(arrays.items[:n_items, VARIABLE])) == expected_items


def test_prices_on_all_node_types_equal_those_on_each():
    program = build_program(model_of(ks.generate("fleet", 1, nodes=12, shape="stateful").snapshot))
    empty_plan = np.zeros((0, 2), dtype=np.int64), np.zeros(0, dtype=np.int64)
    arrays = LinearMaster(program, [], relaxation.run_task, 0, empty_plan)._arrays  # noqa: SLF001
    arrays.price[:] = np.random.default_rng(0).random(len(arrays.price))
    assert len(set(arrays.terms.values[: arrays.terms.start[program.n_pending], TERM_KEY])) > 1
    for variable in range(program.n_pending):
        price_on_all_types(arrays, variable)
        expected = [variable_price(arrays, variable, node_type) for node_type in range(program.n_types)]
        assert arrays.type_cost.tolist() == expected


def test_knapsack_without_a_scarce_resource_is_limited_by_its_rules(kernel, monkeypatch):
    monkeypatch.undo()
    pods = [pod(name).req(cpu="1").host_port(80).times(2) for name in "ab"]
    master = master_for_evictions(model_of(cluster(node("a", cpu="64"), *pods)), seed=0)
    set_class_prices(master, 3)
    assert master.program.demand.shape[1] == 0
    bound, counts = price_only_node(master._arrays, kernel, AMPLE_WORK)  # noqa: SLF001
    assert (sum(counts.values()), bound) == (1, pytest.approx(-3, abs=0.01))


def cheapest_pattern(objects, price_by_pod, kernel):
    """Price a node of 4 CPUs, with evictions at cost 1; return its new pods, its evictions and the bound."""
    model = model_of(cluster(node("a", cpu="4"), *objects))
    master = master_for_evictions(model, seed=0)
    problem = model.problem
    # Each pending variable stands for one class here, and each class for one pod.
    keys = [problem.cluster.pods[problem.classes[classes[0]].pod].key for classes in master.program.classes]
    names = [key.removeprefix("default/") for key in keys]
    set_class_prices(master, [price_by_pod[name] for name in names])
    master.prices[1 : master.tier] = 1  # row t is the cost of tier t, so these are the tiers above
    bound, counts = price_only_node(master._arrays, kernel, AMPLE_WORK)  # noqa: SLF001
    placed = {name for variable, name in enumerate(names) if counts.get(variable)}
    n_evicted = sum(count for variable, count in counts.items() if variable >= len(names))
    return placed, n_evicted, bound


@pytest.mark.parametrize(
    "preemptor_cpu, expected_pods, expected_evictions, expected_cost",
    [
        pytest.param("1", {"high", "low"}, 1, 1 - 5, id="preemptor without profit is added"),
        pytest.param("2", set(), 0, 0, id="no preemptor fits beside the profitable pod"),
    ],
)
def test_pattern_evicts_only_with_a_preemptor(
    preemptor_cpu, expected_pods, expected_evictions, expected_cost, kernel
):
    """`low` earns 5 but needs the victim's CPU, which costs 1. Only `high`, which earns 0, may preempt."""
    objects = [
        pod("victim").req(cpu="2").priority(5).on("a"),
        pod("high").req(cpu=preemptor_cpu).priority(10),
        pod("low").req(cpu="3").priority(0),
    ]
    placed, n_evicted, bound = cheapest_pattern(objects, {"high": 0.0, "low": 5.0}, kernel)
    assert (placed, n_evicted) == (expected_pods, expected_evictions)
    assert bound == pytest.approx(expected_cost, abs=0.01)
