"""No admissible plan beats a bound of the node relaxation, on tiny rounds of every constraint family."""

from random import Random

import numpy as np
import pytest
from support.applicable import require, retry_until_applicable
from support.builders.core import cluster, node, pod
from support.generators.device_layouts import tiny_layouts
from support.generators.families import TINY
from support.oracle import exhaustive
from support.runners.kernels import ensure_compiled, model_of
from support.sweeps import few_or_all

from kubestow.outcomes.outcome import Outcome
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import metering
from kubestow.solver.arrays.decoding import assignment_of
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.node_relaxation.integer_form import IntegerForm
from kubestow.solver.node_relaxation.linear_master import LinearMaster
from kubestow.solver.node_relaxation.pattern_master import PatternMaster
from kubestow.solver.node_relaxation.program import build_program
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation
from kubestow.solver.node_relaxation.rounding import counts_of
from kubestow.solver.node_relaxation.tier_program import TierProgram

PRICING_ITERATIONS = 12
SEEDS = range(80002, 80002 + few_or_all(3, 300))


def crowded_spread(seed):
    """Return a round with up to 12 replicas under one spread constraint, so that its minimum can rise far.

    The tiny rounds have too few pods for that. Replicas are one class, which keeps the exhaustive search
    short.
    """
    random = Random(seed)
    zones = [f"z{k}" for k in range(random.randint(2, 3))]
    nodes = [node(f"n{k}", cpu=str(random.randint(1, 6)), zone=zone) for k, zone in enumerate(zones)]
    replica = pod("web").req(cpu="1").label(app="web")
    running = [replica.named(f"old{k}").on(f"n{k}") for k in range(len(zones)) if random.random() < 0.3]
    pending = replica.spread("zone", max_skew=random.randint(1, 2)).priority(random.choice([0, 10]))
    return cluster(*nodes, *running, pending.times(random.randint(6, 12)))


ROUNDS = [*TINY, crowded_spread, tiny_layouts]


def admissible_costs(model):
    """Return the distinct costs of a round's admissible plans, the optimum first."""
    names = model.costs.names
    return sorted(
        {
            tuple(
                model.costs.cost_of_value(k + 1, tiers.get(name, (None, 0))[1])
                for k, name in enumerate(names)
            )
            for tiers in exhaustive.all_tiers(model.problem.cluster)
        }
    )


def bounded_tiers(model):
    """Return the indices of the tiers above the fallback tier, and reject a round that has none."""
    require(len(model.costs.names) > 1)
    return range(len(model.costs.names) - 1)


def limits_above(plans, tier, random):
    """Return the optimum's costs above a tier, and those of up to two worse plans."""
    best, *worse = sorted({costs[:tier] for costs in plans})
    return [best, *random.sample(worse, min(len(worse), 2))]


def check_bound(bound, plans, tier):
    """Check a bound, as a function of the costs above its tier, against every plan."""
    for costs in plans:
        assert bound(costs[:tier]) <= costs[tier], f"tier {tier} of the plan with costs {costs}"


@pytest.mark.slow
@pytest.mark.parametrize("make", ROUNDS)
@pytest.mark.parametrize("seed", SEEDS)
@retry_until_applicable
def test_no_admissible_plan_beats_a_bound(make, seed):
    """Every dual bound of both forms is checked, and then the bounds that `NodeRelaxation` makes of them."""
    model, random, kernel = model_of(make(seed)), Random(seed), ensure_compiled(relaxation_kernel)
    plans, program, start = admissible_costs(model), build_program(model), assignment_of(model, Outcome())
    relaxation = NodeRelaxation(model, kernel, seed)
    for tier in bounded_tiers(model):
        for limits in limits_above(plans, tier, random):
            for form in (LinearMaster, PatternMaster):
                master = form(program, limits, kernel, seed, counts_of(model, program, start))
                for _ in range(PRICING_ITERATIONS):
                    master.solve_restricted()
                    master.improve_columns(1_000, np.random.default_rng(seed), NEVER)
                    master.solve_restricted()
                    check_bound(master.price(random.choice([1, 100_000]), NEVER).bound, plans, tier)
            with metering():
                cost = min(costs[tier] for costs in plans if costs[:tier] == limits)
                relaxation.improve(limits, cost + 1, start, Deadline.after(0.03))
            check_bound(relaxation.bound, plans, tier)


@pytest.mark.parametrize("make", ROUNDS)
@pytest.mark.parametrize("seed", SEEDS[: few_or_all(2, 100)])
@retry_until_applicable
def test_no_admissible_plan_beats_the_integer_form(make, seed):
    model = model_of(make(seed))
    plans, program = admissible_costs(model), build_program(model)
    all_types = np.ones(program.n_types, dtype=bool)
    for tier in bounded_tiers(model):
        for limits in limits_above(plans, tier, Random(seed)):
            cost = min(costs[tier] for costs in plans if costs[:tier] == limits)
            with metering():
                bound, _, complete = IntegerForm(
                    TierProgram(program, limits), [*limits, cost + 2], all_types
                ).solve(10, seed=0)
            assert complete
            assert program.unavoidable_cost[tier + 1] <= bound <= cost, f"tier {tier}, given {limits}"


@pytest.mark.slow
@pytest.mark.parametrize("make", ROUNDS)
@pytest.mark.parametrize("seed", SEEDS[: few_or_all(2, 100)])
@retry_until_applicable
def test_no_admissible_plan_beats_the_integer_form_of_some_nodes_with_cuts_for_the_others(make, seed):
    model, random, kernel = (
        model_of(make(seed)),
        np.random.default_rng(seed),
        ensure_compiled(relaxation_kernel),
    )
    plans, program, start = admissible_costs(model), build_program(model), assignment_of(model, Outcome())
    prices = []  # of every tier so far
    for tier in bounded_tiers(model):
        for limits in limits_above(plans, tier, Random(seed)):
            cost = min(costs[tier] for costs in plans if costs[:tier] == limits)
            master = PatternMaster(program, limits, kernel, seed, counts_of(model, program, start))
            for _ in range(3):
                master.approach_optimum(1_000, random, NEVER)
            prices += [master.prices.copy(), random.choice([0, 0, 0.5, 1, 3], len(master.prices))]
            cuts = [master.cut(each, 100_000, NEVER) for each in prices[-8:]]
            types = random.random(program.n_types) < 0.4
            with metering():
                result = IntegerForm(master.tier_program, [*limits, cost + 2], types, cuts).solve(10, seed=0)
            assert result.bound <= cost, f"tier {tier}, given {limits}"
