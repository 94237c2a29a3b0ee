"""Schedules and each of their bounds, against enumeration."""

from dataclasses import replace

import numpy as np
import pytest
from support.oracle.schedules import least_total_wait

from kubestow.planners.hindsight.schedules.annealing import Annealing
from kubestow.planners.hindsight.schedules.conflict_bound import ConflictBound
from kubestow.planners.hindsight.schedules.interval_model import IntervalModel
from kubestow.planners.hindsight.schedules.pools import pools_of
from kubestow.planners.hindsight.schedules.price_bound import price_bound
from kubestow.planners.hindsight.schedules.problem import JobProblem
from kubestow.planners.hindsight.schedules.search import best_schedule
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import metering
from kubestow.solver.kernel.compiler import load_loop
from kubestow.solver.kernel.schedule_conflicts import explore
from kubestow.solver.kernel.schedule_insertion import reinsert
from kubestow.solver.kernel.schedule_pricing import cheapest_starts
from kubestow.solver.options import SolveOptions

SEEDS = [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 16))]


def random_problem(seed, n_jobs, n_nodes):
    draw, scale = np.random.default_rng(seed), (1, 1000)[seed % 2]
    racks = np.arange(n_nodes) // 2 * draw.integers(0, 2, (n_jobs, 1))
    domains = np.where((draw.random(racks.shape) < 0.15) & (n_nodes > 1), -1, racks)
    return JobProblem(
        arrivals=np.sort(draw.integers(0, 20 * scale, n_jobs)),
        durations=draw.integers(1, 30 * scale, n_jobs),
        kinds=np.arange(n_jobs),
        sizes=draw.integers(1, 3 if n_nodes > 1 else 2, n_jobs),
        demands=draw.integers((1, 0), 6, (n_jobs, 2)),
        domains=domains,
        capacities=draw.integers(5, 9, (n_nodes, 2)),
        horizon=(30 if seed % 3 == 2 else 400) * scale,
    )


def optimum(problem):
    domains = [[np.flatnonzero(ids == d).tolist() for d in set(ids) - {-1}] for ids in problem.domains]
    columns = (
        each.tolist() for each in (problem.arrivals, problem.durations, problem.demands, problem.sizes)
    )
    return least_total_wait(
        list(zip(*columns, domains, strict=True)), problem.capacities.tolist(), problem.horizon
    )


def pooled_bounds(problem):
    pools, never = pools_of(problem), np.full(len(problem.kinds), problem.horizon)
    with metering():
        prices = price_bound(problem, pools, never, Deadline.after(10), load_loop(cheapest_starts))
    search = ConflictBound(problem, pools, prices, never, load_loop(explore))
    for _ in range(5):
        search.improve(NEVER)
    return prices.total_wait, search.total_wait


def assert_feasible(problem, schedule):
    job_of = np.repeat(problem.kinds, problem.sizes)
    starts = schedule.starts[job_of]
    assert (schedule.starts >= problem.arrivals).all()
    for j in np.flatnonzero(schedule.starts < problem.horizon):
        [domain] = set(problem.domains[j, schedule.nodes[job_of == j]])
        assert domain >= 0
        running = (starts <= schedule.starts[j]) & (starts + problem.durations[job_of] > schedule.starts[j])
        for n, capacity in enumerate(problem.capacities):
            assert (problem.demands[job_of[running & (schedule.nodes == n)]].sum(axis=0) <= capacity).all()


@pytest.mark.parametrize("seed", SEEDS)
def test_branch_and_bound_is_exact_on_one_node(seed):
    problem = random_problem(seed, 8, 1)
    priced, branched = pooled_bounds(problem)
    assert 0 < priced <= branched == optimum(problem)


@pytest.mark.parametrize("seed", SEEDS)
def test_schedules_and_bounds_on_racks(seed):
    problem, options = random_problem(seed, 5, 3), SolveOptions(work_limit=5, workers=1)
    best = optimum(problem)
    assert max(pooled_bounds(problem)) <= best
    model = IntervalModel(problem, pools_of(problem), 2 * best)
    assert model.solve(options, NEVER)[0] <= best
    model.add_nodes()
    for bound, schedule in (model.solve(options, NEVER), best_schedule(problem, options)[::-1]):
        assert_feasible(problem, schedule)
        assert bound == best == problem.total_wait(schedule.starts)


def test_a_work_limit_repeats_a_larger_search():
    problem = random_problem(1, 210, 12)
    first, second = (best_schedule(problem, SolveOptions(work_limit=0.1)) for _ in range(2))
    assert_feasible(problem, first.schedule)
    assert first.schedule.starts.tolist() == second.schedule.starts.tolist()
    assert 0 < first.lower_bound == second.lower_bound < problem.total_wait(first.schedule.starts)


def blocked_backlog():
    """One long job arrives just before 300 short ones, which would follow each other without a wait."""
    arrivals, durations = np.append(0, np.arange(1, 3001, 10)), np.append(5000, np.full(300, 10))
    one = np.ones((1, 1), np.int64)
    return JobProblem(arrivals, durations, np.zeros(301, np.int64), one[0], one, one - 1, one, 10**6)


def test_list_search_carries_a_blocking_job_across_the_whole_backlog():
    annealing = Annealing(blocked_backlog(), 0, load_loop(reinsert))
    annealing.construct(blocked_backlog().arrivals, NEVER)
    annealing.reorder(NEVER, 3001)
    assert annealing.best_wait == annealing.best.starts[0] == 3001


@pytest.mark.parametrize("n_jobs", [150, 400])
def test_all_jobs_start_if_the_limit_ends_before_the_first_list(n_jobs):
    problem = replace(random_problem(1, n_jobs, 12), horizon=10**9)
    schedule, _ = best_schedule(problem, SolveOptions(work_limit=1e-6))
    assert_feasible(problem, schedule)
    assert (schedule.starts < problem.horizon).all()


def test_annealing_postpones_a_job_behind_more_jobs_than_a_local_move_takes():
    annealing = Annealing(blocked_backlog(), 0, load_loop(reinsert))
    annealing.construct(blocked_backlog().arrivals, NEVER)
    with metering():
        annealing.improve(Deadline.after(10), 100, 3001)
    assert annealing.best.starts[0] == annealing.best.starts.max()
