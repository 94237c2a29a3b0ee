"""A warm-started round has the same optimum as a round solved from scratch."""

import random
from dataclasses import replace
from datetime import timedelta

import pytest
from support.assertions.plans import OPTIONS
from support.generators.rounds import tiny
from support.sweeps import few_or_all

from kubestow.solver.api import solve_round

ROUNDS_PER_SEED = 3


@pytest.mark.parametrize("seed", range(40_000, 40_000 + few_or_all(15, 200)))
def test_warm_start_gives_same_values_and_proofs(seed):
    rng = random.Random(seed)
    snapshot, before = tiny(seed), None
    for _ in range(ROUNDS_PER_SEED):
        warm, cold = solve_round(snapshot, OPTIONS, after=before), solve_round(snapshot, OPTIONS)
        assert tier_summary(warm) == tier_summary(cold)
        snapshot, before = next_snapshot(snapshot, warm, rng), warm


def tier_summary(solved):
    return [(t.name, t.value, t.bound, t.proven) for t in solved.plan.tiers]


def next_snapshot(snapshot, solved, rng):
    """Return the cluster some time later, after one random kind of change."""
    change = rng.choice(
        ["none", "pending pod deleted", "bound", "running pod deleted", "cordoned", "pod recreated"]
    )
    changed = list(snapshot.pods)
    if change in ("bound", "running pod deleted", "cordoned"):
        placed = {binding.pod: binding.node for binding in solved.plan.bindings}
        changed = [with_node(pod, placed.get(pod.key)) for pod in changed]
    if change == "running pod deleted" and (running := [pod for pod in changed if pod.spec.node_name]):
        changed.remove(rng.choice(running))
    pending = [pod for pod in changed if not pod.spec.node_name]
    if change == "pending pod deleted" and pending:
        changed.remove(rng.choice(pending))
    if change == "pod recreated" and (running := [pod for pod in changed if pod.spec.node_name]):
        unbound = rng.choice(running)
        changed[changed.index(unbound)] = with_node(unbound, "")
    nodes = list(snapshot.nodes)
    if change == "cordoned":
        k = rng.randrange(len(nodes))
        spec = nodes[k].spec.model_copy(update={"unschedulable": True})
        nodes[k] = nodes[k].model_copy(update={"spec": spec})
    elapsed = timedelta(seconds=rng.choice([0, 5, 3600]))
    return replace(snapshot, pods=tuple(changed), nodes=tuple(nodes), now=snapshot.now + elapsed)


def with_node(pod, node):
    """Return the pod bound to `node`. An empty name makes it pending, and None leaves it unchanged."""
    if node is None:
        return pod
    return pod.model_copy(update={"spec": pod.spec.model_copy(update={"node_name": node or None})})
