"""The search for preferences against an exhaustive search, on tiny rounds."""

import math
from random import Random

import pytest
from support.builders.core import cluster, node, pod
from support.oracle.preferences import NODE_PAIR, cost_of_outcome, lowest_cost
from support.sweeps import seeds

from kubestow.outcomes.objective import evaluate_outcome
from kubestow.solver.api import solve_round
from kubestow.solver.options import SolveOptions
from kubestow.solver.polish.candidate import EditablePlan
from kubestow.solver.polish.relocation import relocate


def tiny_round(seed):
    """Return 3 or 4 tight nodes in 2 zones, and two workloads with a random preference each."""
    random = Random(seed)
    nodes = [
        node(f"n{k}", zone="ab"[k % 2], cpu=str(random.randint(3, 5))) for k in range(random.randint(3, 4))
    ]
    if random.random() < 0.2:
        nodes[0] = nodes[0].taint("old", effect="PreferNoSchedule")
    objects = [*nodes]
    for k, (name, other) in enumerate((("web", "api"), ("api", "web"))):
        replica = pod(name).label(app=name).owned(f"ReplicaSet/{name}").req(cpu=random.choice("112"))
        replica = random.choice(
            [
                replica,
                replica.prefer_anti(50, "hostname", {"app": name}),
                replica.prefer_anti(50, "zone", {"app": other}),
                replica.prefer_affinity(50, "hostname", {"app": other}),
                replica.prefer_nodes(10, "zone", "In", "a"),
                replica.spread("zone", when="ScheduleAnyway"),
                replica.spread("zone"),
                replica.anti("hostname", {"app": other}),
            ]
        )
        objects.append(replica.times(random.randint(2, 3)))
        if random.random() < 0.4:
            objects.append(replica.named(f"old-{name}").on(f"n{k}"))
    objects += [
        pod(f"low-{k}").priority(-1).req(cpu="1").on(f"n{k}") for k in range(3) if random.random() < 0.6
    ]
    return cluster(*objects)


@pytest.mark.parametrize("seed", seeds(20, 300))
def test_cost_of_preferences_reaches_the_exhaustive_minimum(seed):
    solved = solve_round(tiny_round(seed), SolveOptions(workers=1, tiers=100))  # which skips the pass
    index, before = solved.cluster, evaluate_outcome(solved.cluster, solved.outcome)
    plan = EditablePlan(index, solved.outcome, before, "none")
    relocate(plan, baseline={}, seconds=math.inf)
    assert plan.value.costs == before.costs
    # The search may miss a more even share of the zones, which costs less than one pair on a node.
    assert 0 <= cost_of_outcome(index, plan.outcome) - lowest_cost(index, solved.outcome) < NODE_PAIR
