"""Optimal moves and Pareto fronts of tiny rounds match exhaustive search."""

from dataclasses import replace
from random import Random

import pytest
from support.builders.core import cluster, node, pod
from support.generators.moves import moves_round, moves_round_with_devices
from support.oracle.exhaustive_moves import best_moves
from support.sweeps import few_or_all

from kubestow.encoders.build import build_problem
from kubestow.outcomes.bound import Bound, Source
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.front import search_frontier
from kubestow.planners.rebalance.priced_moves import PricedMoves
from kubestow.planners.rebalance.relaxation import MoveRelaxation
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.planners.rebalance.search import MoveSearch
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.solver.kernel.compiler import compile_all
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.params import SearchParams

# Values of `small_model`, the number of variables up to which CP-SAT searches the whole round first.
DEFAULT_SMALL_MODEL, NEVER_SMALL = SearchParams().small_model, -1
OPTIONS = SolveOptions(time_limit=60, workers=1)
ROUNDS = [
    *((goal, seed) for goal in ("admit", "free-nodes") for seed in range(15)),
    *((goal, seed) for goal in ("pack", "spread") for seed in range(4)),
]


def random_case(seed, goal):
    """Return a round and a request; every third seed limits moves, every second counts memory."""
    request = MoveRequest(goal=goal, max_moves=None if seed % 3 else 1, memory=seed % 2 == 0)
    return moves_round(seed, waiting=goal == "admit"), request


def costs(tiers):
    """Return the tiers' values with the maximised ones negated, so that the lower tuple is better."""
    return tuple(-tier.value if tier.sense == "max" else tier.value for tier in tiers)


def optimal_costs(snapshot, request, max_moves=None):
    """Return the costs of the best plan, by exhaustive search."""
    round_ = move_round(snapshot, request)
    max_moves = request.max_moves if max_moves is None else max_moves
    replacement_by_pod = round_.mobility.replacement_by_pod
    return best_moves(
        round_.cluster, replacement_by_pod, request.goal, most=max_moves, memory=request.memory
    ).costs


@pytest.mark.parametrize("goal, seed", ROUNDS)
def test_moves_match_exhaustive_search(goal, seed):
    snapshot, request = random_case(seed, goal)
    answer = rebalance(snapshot, request, OPTIONS)
    assert answer.optimal.proven
    assert costs(answer.optimal.tiers) == optimal_costs(snapshot, request)
    assert costs(answer.optimal.tiers) <= costs(answer.heuristic.tiers)


@pytest.mark.slow
@pytest.mark.parametrize("goal", ["admit", "free-nodes"])
def test_moves_match_exhaustive_search_on_many_seeds(goal):
    for seed in range(15, few_or_all(60, 200)):
        snapshot, request = random_case(seed, goal)
        plan = rebalance(snapshot, request, OPTIONS).optimal
        assert plan.proven, seed
        assert costs(plan.tiers) == optimal_costs(snapshot, request), seed


@pytest.mark.parametrize("seed", range(1, 3))
@pytest.mark.parametrize("goal", ["admit", "free-nodes"])
def test_front_matches_exhaustive_search(goal, seed):
    snapshot, request = moves_round(seed, waiting=goal == "admit"), MoveRequest(goal=goal)
    front = rebalance(snapshot, request, OPTIONS, frontier=True).front
    assert [point.max_moves for point in front] == list(range(len(front)))
    for point in front:
        best = optimal_costs(snapshot, request, point.max_moves)
        assert point.proven
        assert costs(point.tiers) == best[: len(point.tiers)]
        assert point.moves == best[len(point.tiers)]  # the tier `moves` follows those of the goal


@pytest.mark.parametrize("seed", range(40, 46))
@pytest.mark.parametrize("goal", ["admit", "free-nodes"])
def test_the_front_of_a_large_round_is_bounded(goal, seed):
    """In a large round, heuristics and the relaxation replace the search for each move count."""
    snapshot, request = moves_round(seed, waiting=goal == "admit"), MoveRequest(goal=goal)
    round_ = move_round(snapshot, request)
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    search = MoveSearch(problem, OPTIONS)
    search.run()
    # Pretend that the round is large: `estimated_variables` is its number of variables, and `small_model` the
    # limit.
    search.state.estimated_variables = search.state.params.small_model + 1
    points = search_frontier(problem, search, [search.state.incumbent.best], OPTIONS, Deadline.after(60))
    for point in points:
        first, best = point.tiers[0], optimal_costs(snapshot, request, point.max_moves)[0]
        bound = -first.bound if first.sense == "max" else first.bound
        assert bound <= best <= costs(point.tiers)[0]
        assert point.moves <= point.max_moves


@pytest.mark.parametrize(
    "goal, seed",
    [
        *((goal, seed) for goal in ("admit", "free-nodes") for seed in range(20, few_or_all(32, 150))),
        *((goal, seed) for goal in ("pack", "spread") for seed in range(few_or_all(6, 200))),
    ],
)
def test_the_aggregate_relaxation_bounds_every_plan(goal, seed):
    """The bounds of large rounds, each given the best values of the tiers above."""
    snapshot, request = random_case(seed, goal)
    round_ = move_round(snapshot, request)
    problem = build_problem(round_.cluster, mobility=round_.mobility)
    search = MoveSearch(problem, OPTIONS)
    search.run()
    incumbent = search.state.incumbent
    assert incumbent.valuation.costs == optimal_costs(snapshot, request)
    relaxation = MoveRelaxation(problem, search.state.names)
    fixed_tiers, bounded_tiers = [], []
    for tier in incumbent.valuation.tiers:
        bound = relaxation.solve(tier.name, fixed_tiers, OPTIONS, NEVER).bound
        if bound is not None:
            costs_above = incumbent.valuation.costs[: len(fixed_tiers)]
            # This is the check: `add_bound` raises if the optimal plan beats the bound.
            incumbent.add_bound(Bound(tier.name, bound, Source.AGGREGATE_RELAXATION, costs_above))
            bounded_tiers.append(tier.name)
        fixed_tiers.append((tier.name, tier.value))
    assert bounded_tiers


@pytest.mark.parametrize("seed", range(few_or_all(8, 150)))
def test_aggregate_bound_on_free_nodes_holds_with_zone_spread(seed):
    random = Random(seed)
    nodes = [
        node(f"n{n}", zone=zone, cpu=random.choice("46"))
        for n, zone in enumerate(random.choice(["aab", "abc"]))
    ]
    plain = pod("p").label(app="x").owned().req(cpu="1")
    spread = plain.spread("zone", select={"app": "x"}, max_skew=random.choice([1, 1, 2]))
    pods = [
        random.choice([plain, *[spread] * 5]).named(f"p{k}").on(f"n{random.randrange(3)}")
        for k in range(random.randint(3, 4))
    ]
    snapshot, request = cluster(*nodes, *pods), MoveRequest(goal="free-nodes")
    round_ = move_round(snapshot, request)
    relaxation = MoveRelaxation(
        build_problem(round_.cluster, mobility=round_.mobility), ["freeNodes", "moves"]
    )
    assert relaxation.solve("freeNodes", (), OPTIONS, NEVER).bound >= -optimal_costs(snapshot, request)[0]


@pytest.mark.slow
@pytest.mark.parametrize("goal", ["admit", "free-nodes", "pack"])
@pytest.mark.parametrize("seed", range(few_or_all(25, 300)))
def test_the_node_relaxation_and_its_dives_respect_the_exhaustive_optimum(goal, seed):
    compile_all()
    snapshot, request = random_case(seed, goal)
    round_ = move_round(snapshot, request)
    problem, best = build_problem(round_.cluster, mobility=round_.mobility), optimal_costs(snapshot, request)
    exact = MoveSearch(problem, OPTIONS)
    exact.run()
    state = MoveSearch(problem, OPTIONS, params=SearchParams(small_model=NEVER_SMALL)).state
    node_relaxation = PricedMoves(state)

    def run_each_method_on_each_tier():
        """The incumbent raises if a plan beats a bound that a method reports."""
        for tier in range(len(best)):
            for method in node_relaxation.methods():
                state.refresh_costs()  # the previous method may have changed the best plan
                if method.applies(tier):
                    method.run(tier, Deadline.after(0.05))

    optimal_plan = exact.state.incumbent.best
    run_each_method_on_each_tier()  # starting from the plan without moves
    state.offer(optimal_plan)  # checks the bounds so far against the optimum
    run_each_method_on_each_tier()  # starting from the optimum
    state.offer(optimal_plan)
    assert state.incumbent.valuation.costs == best


@pytest.mark.parametrize(
    "small_model", [DEFAULT_SMALL_MODEL, pytest.param(NEVER_SMALL, marks=pytest.mark.slow)]
)
@pytest.mark.parametrize("seed", range(few_or_all(12, 200)))
def test_no_bound_excludes_a_plan_with_devices_or_gangs(seed, small_model):
    """If the round does not count as small, the aggregate and node relaxations take part."""
    snapshot, request = moves_round_with_devices(seed), MoveRequest(goal="admit")
    round_ = move_round(snapshot, request)
    problem, best = build_problem(round_.cluster, mobility=round_.mobility), optimal_costs(snapshot, request)
    options = SolveOptions(time_limit=1.5, workers=1)
    search = MoveSearch(problem, options, params=SearchParams(small_model=small_model))
    search.run()
    state = search.state
    assert state.incumbent.valuation.costs >= best
    for name, optimal_cost in zip(state.names, best, strict=True):
        bound = state.bound(name, given=best)  # for plans that are optimal in the tiers above
        assert state.incumbent.cost_of_value(name, bound) <= optimal_cost


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(40, 46))
@pytest.mark.parametrize("goal", ["admit", "free-nodes"])
def test_two_threads_find_the_optimum_of_a_large_round(goal, seed):
    snapshot, request = moves_round(seed, waiting=goal == "admit"), MoveRequest(goal=goal)
    round_ = move_round(snapshot, request)
    search = MoveSearch(build_problem(round_.cluster, mobility=round_.mobility), replace(OPTIONS, workers=2))
    search.state.estimated_variables = search.state.params.small_model + 1
    search.run()
    best = optimal_costs(snapshot, request, None)
    assert search.state.incumbent.valuation.costs[: len(best)] == tuple(best)
