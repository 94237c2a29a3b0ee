"""Programs on a few nodes of a plan, and the division of time among kinds of programs."""

from collections import Counter

import numpy as np
import pytest
from support.generators.variants import without_default_limits
from support.runners.kernels import ensure_compiled, model_of

import kubestow as ks
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import metering
from kubestow.solver.arrays.model import Assignment
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.kernel import search as search_kernel
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.node_relaxation import plan_changes
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation
from kubestow.solver.node_relaxation.tactics import Portfolio, Tactic


def changes_by_subsets(monkeypatch, shape, n_programs, *, moves_waste):
    """Yield the costs before each program that has a solution, and that solution with and without repair."""
    subset = lambda self: [Tactic("subset", np.ones(60, dtype=bool), 6, 1, 0.025)]  # noqa: E731
    monkeypatch.setattr(plan_changes.PlanChanges, "_tactics", subset)
    model = model_of(without_default_limits(ks.generate("fleet", 0, nodes=60, shape=shape).snapshot))
    local = LocalSearch(model, ensure_compiled(search_kernel), seed=0)
    relaxation = NodeRelaxation(model, ensure_compiled(relaxation_kernel), seed=0)
    with metering():
        local.construct(None, Deadline.after(0))
        costs, plan = local.best
        evictions = [cost * name.startswith("evicted") for cost, name in zip(costs, model.costs.names)]  # noqa: B905
        costs = costs[: np.argmax(evictions) + 1]
        while not (master := relaxation.solved_master(costs[:-1])):
            relaxation.improve(costs[:-1], costs[-1] + 5, plan, Deadline.after(0.3))
        changes = relaxation.plan_changes
        for _ in range(n_programs):
            hint, _ = changes.improve(master, costs, plan, set(), 1, NEVER, moves_waste=moves_waste)
            if hint is not None:
                repaired = local.repair(hint, costs, Deadline.after(0))
                yield costs, hint, repaired
                if repaired and repaired.costs[:-1] == costs[:-1]:
                    costs, plan = repaired


@pytest.mark.slow
@pytest.mark.parametrize("shape", ["saas", "stateful", "batch"])  # in ml, pods share devices
def test_solutions_on_a_few_nodes_are_cheaper_plans(monkeypatch, shape):
    results = list(changes_by_subsets(monkeypatch, shape, 60, moves_waste=False))
    assert results
    assert all(repaired and repaired.costs < costs for costs, _, repaired in results)


@pytest.mark.slow
def test_waste_moves_at_the_same_cost_between_gains(monkeypatch):
    results = list(changes_by_subsets(monkeypatch, "batch", 100, moves_waste=True))
    savings = [costs[-1] - repaired.costs[-1] for costs, _, repaired in results]
    assert min(savings) == 0
    assert any(savings[savings.index(0) :])


def test_changes_of_two_threads_are_combined():
    start, mine, theirs = (
        Assignment(np.array(nodes), np.array(cards))
        for nodes, cards in [([0, 1, 2], [0, 0, 0]), ([5, 1, 2], [0, 3, 0]), ([0, 1, -1], [0, 0, 0])]
    )
    assert np.array_equal(mine.applied_to(theirs, start), [[5, 1, -1], [0, 3, 0]])


def run(portfolio, n_programs, seconds_of, saving_of):
    """Return the seconds of each size of tactic."""
    spent = Counter()
    for _ in range(n_programs):
        attempt = portfolio.choose(tier=1, seconds=1)
        portfolio.resize(attempt, seconds := seconds_of(attempt))
        portfolio.record(attempt, seconds, saving_of(attempt))
        spent[attempt.tactic.size] += seconds
    return spent


def test_time_goes_to_the_tactic_that_gains_and_is_shared_again_once_it_stalls():
    tactics = [Tactic("dive", np.ones(500, dtype=bool), size, 1) for size in (20, 100)]
    portfolio = Portfolio(tactics, np.random.default_rng(0))
    gaining = run(portfolio, 100, lambda it: it.n_nodes / 200, lambda it: it.tactic.size == 20)
    stalled = run(portfolio, 100, lambda it: it.n_nodes / 200, lambda _: 0)
    assert gaining[20] > 10 * gaining[100]
    assert stalled[20] < 5 * stalled[100]


@pytest.mark.parametrize("nodes_per_unit, size", [(1, 25), (15, 45), (100, 300), (10_000, 500)])
def test_a_dive_frees_as_many_nodes_as_promise_its_intended_gain(nodes_per_unit, size):
    tactic = Tactic("dive", np.ones(500, dtype=bool), 60, 1, intended_gain=3)
    portfolio, sizes = Portfolio([tactic], np.random.default_rng(0)), []
    for _ in range(60):
        attempt = portfolio.choose(tier=1, seconds=10)
        portfolio.record_promise(attempt, attempt.n_nodes / nodes_per_unit)
        sizes.append(attempt.usual_size)
    assert np.median(sizes[20:]) == pytest.approx(size, rel=0.2)


def test_a_dive_without_an_intended_gain_keeps_its_size():
    portfolio = Portfolio([Tactic("dive", np.ones(500, dtype=bool), 60, 1)], np.random.default_rng(0))
    portfolio.record_promise(portfolio.choose(tier=1, seconds=10), 0)
    assert portfolio.choose(tier=1, seconds=10).usual_size == 60


def test_two_threads_choose_different_tactics():
    tactics = [Tactic("dive", np.ones(500, dtype=bool), size, 1) for size in (80, 100)]
    portfolio = Portfolio(tactics, np.random.default_rng(0))
    assert [portfolio.choose(tier=1, seconds=1).tactic for _ in range(2)] == tactics


def test_slow_first_program_delays_the_untried_tactics_of_its_kind():
    pool = np.ones(500, dtype=bool)
    slots = [Tactic("slots", pool, 100, 1, exact_seconds=0.8, seconds_per_node=0) for _ in range(2)]
    portfolio = Portfolio([*slots, Tactic("dive", pool, 20, 1)], np.random.default_rng(0))
    spent = run(portfolio, 3, lambda it: 3 if it.tactic.kind == "slots" else 0.05, lambda _: 0)
    assert spent[100] == 3


@pytest.mark.parametrize("nodes_in_time", [4, 60])
def test_exact_programs_get_the_nodes_that_fit_their_time(nodes_in_time):
    tactic = Tactic("subset", np.ones(500, dtype=bool), 6, 1, exact_seconds=0.025)
    portfolio = Portfolio([tactic], np.random.default_rng(0))
    run(portfolio, 100, lambda it: 0.025 * (it.n_nodes / nodes_in_time) ** 2, lambda _: 1)
    assert tactic.usual_size(tier=1, seconds=1) == pytest.approx(nodes_in_time, rel=0.25)
