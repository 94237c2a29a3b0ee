"""Rounds of 100 to 300 nodes that are built around a known plan, which no bound may exclude."""

from collections import Counter
from dataclasses import replace
from random import Random

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import budget, cluster, node, pod
from support.generators.variants import without_default_limits
from support.sweeps import few_or_all

from kubestow.solver.api import solve

ALLOWED_DISRUPTIONS = 5


def planted(random, count):
    """Return a round, and the costs of a plan that fills every node exactly and evicts each 1-CPU victim.

    The pending pods need all free capacity and that of the victims, so that plan is optimal.
    """
    objects, pods, victims = [], Counter(), 0
    for k in range(count):
        cpu = random.choice([4, 8])
        zone = f"z{k % 3}"
        node_victims = random.choice([0, 0, 1, 2])
        objects.append(node(f"n{k}", cpu=str(cpu), zone=zone))
        if node_victims:
            objects.append(pod(f"old{k}").label(app="old").req(cpu="1").times(node_victims).on(f"n{k}"))
        # Cut the node into four pods, in units of half a CPU. Each pod may get a constraint.
        cuts = [0, *sorted(random.sample(range(1, 2 * cpu), 3)), 2 * cpu]
        for j, rule in enumerate(("port", "apart", zone, "plain")):
            chosen_rule = rule if random.random() < 0.5 else "plain"
            pods[chosen_rule, cuts[j + 1] - cuts[j]] += 1
        victims += node_victims
    for (rule, size), copies in pods.items():
        new = pod(f"{rule}-{size}").label(app=rule).req(cpu=f"{500 * size}m").priority(10).times(copies)
        variants = {"plain": new, "port": new.host_port(80), "apart": new.anti("hostname")}
        objects.append(variants[rule] if rule in variants else new.select(zone=rule))
    costs = {
        "scheduled[priority=10]": -pods.total(),
        "violations[priority=10]": victims - ALLOWED_DISRUPTIONS,
        "evicted[priority=10,victim=0]": victims,
    }
    return cluster(*objects, budget("old", app="old", allowed=ALLOWED_DISRUPTIONS)), costs


@pytest.mark.parametrize("seed", range(few_or_all(1, 30)))
def test_no_bound_excludes_the_planted_optimum(seed):
    snapshot, costs = planted(Random(seed), 100 + 100 * (seed % 3))
    plan = solve(without_default_limits(snapshot), replace(OPTIONS, work_limit=few_or_all(2, 6)))
    signed = {t.name: (-1 if t.sense == "max" else 1, t) for t in plan.tiers if t.name in costs}
    assert signed.keys() == costs.keys()
    assert [sign * tier.value for sign, tier in signed.values()] >= list(costs.values())
    for name, (sign, tier) in signed.items():
        assert sign * tier.bound <= costs[name], name
        if sign * tier.value < costs[name]:
            break  # the bounds of later tiers assume this value, which the planted plan does not attain
