"""The Eviction API, called step by step, refuses the victims that the plan reports as violations.

The last test shows the exception: if the filters force another order of evictions, another pod is refused.
"""

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.expected_optima import high, low
from support.assertions.plans import SHORT_SOLVE_OPTIONS, solve_and_replay
from support.builders.core import budget, cluster, node, pod
from support.generators.groups import small_groups
from support.generators.guards import tiny_guards
from support.generators.rounds import small
from support.generators.variants import without_default_limits
from support.sweeps import few_or_all

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.budgets import budgets


def refused_evictions(snapshot, plan):
    """Call the Eviction API for each `mark` step; return each refused pod with its PDBs.

    A granted eviction uses one disruption of each of the pod's PDBs. A refused pod is deleted instead, and
    uses none. Pods that are already terminating are skipped.
    """
    cluster = build_cluster(snapshot)
    allowed = {b.key: b.allowed for b in budgets(cluster)}
    refusals = {}
    for step in plan.steps:
        key = step.mark
        if key is None or cluster.pods[cluster.pod_index[key]].terminating:
            continue
        pdb_keys = [b.key for b in budgets(cluster) if b.charges(cluster, cluster.pod_index[key])]
        if exhausted := tuple(b for b in pdb_keys if allowed[b] == 0):
            refusals[key] = exhausted
        else:
            allowed.update({b: allowed[b] - 1 for b in pdb_keys})
    return refusals


def reported_violations(plan):
    """Return each victim that the plan reports as a violation, with the PDBs that it violates."""
    return {eviction.pod: eviction.violates for eviction in plan.evictions if eviction.violates}


web = pod("v").label(app="web").req(cpu="1").priority(0)
PDB_OF_ONE = budget("app", app="web", allowed=1)

ROUNDS = [
    pytest.param(
        cluster(
            node("a", cpu="2"), web.named("v").on("a"), web.named("w").on("a"), high.req(cpu="2"), PDB_OF_ONE
        ),
        id="the second of two equivalent victims is refused",
    ),
    pytest.param(
        cluster(
            [node(name, cpu="1") for name in "ab"],
            web.named("v").on("a"),
            web.named("w").priority(60).on("b"),
            high.named("p").nodes("hostname", "In", "b"),
            high.named("q").priority(50).nodes("hostname", "In", "a"),
            PDB_OF_ONE,
        ),
        id="the victim that counts in the lower priority's tier is refused",
    ),
    pytest.param(
        cluster(
            node("a", cpu="3"),
            web.named("u").on("a"),
            low.named("v").label(tier="front").on("a"),
            web.named("w").label(tier="front").on("a"),
            high.req(cpu="3"),
            PDB_OF_ONE,
            budget("tier", tier="front", allowed=1),
        ),
        id="the victim under two budgets is refused by both, and comes last",
    ),
    pytest.param(
        cluster(
            node("a", cpu="2"),
            web.named("v").label(tier="front").on("a"),
            web.named("w").on("a"),
            high.req(cpu="2"),
            PDB_OF_ONE,
            budget("tier", tier="front", allowed=2),
        ),
        id="a budget with disruptions left is not reported",
    ),
]


@pytest.mark.parametrize("snapshot", ROUNDS)
def test_refused_victims_are_reported_as_violations(snapshot):
    optimal, _ = solve_and_replay(snapshot)
    assert optimal.stats.admissible
    assert reported_violations(optimal)
    assert refused_evictions(snapshot, optimal) == reported_violations(optimal)


@pytest.mark.parametrize("make", [tiny_guards, small, small_groups])
@pytest.mark.parametrize("seed", range(few_or_all(12, 80)))
@retry_until_applicable
def test_only_reported_victims_are_refused(make, seed):
    """This holds for any admissible plan, so a short search is enough."""
    snapshot = make(seed)
    plan, _ = solve_and_replay(snapshot, SHORT_SOLVE_OPTIONS)
    require(plan.stats.admissible and plan.evictions)
    assert refused_evictions(snapshot, plan) == reported_violations(plan)


def test_api_refuses_another_victim_if_filters_force_the_eviction_order():
    """The PDB allows one of two evictions: v for p (priority 50), and h for q (priority 100).

    The plan reports v, because a violation costs less in the tier of the lower priority. For the API to
    agree, h would have to leave first. But p needs v's capacity, and passes its spread constraint only while
    h runs. So v leaves first, and the API refuses h.
    """
    snapshot = cluster(
        node("a", zone="z1", cpu="1"),
        node("b", zone="z2", cpu="1"),
        node("c", zone="z1", cpu="0"),
        web.named("v").on("a"),
        web.named("h").priority(60).label(tier="front").on("b"),
        pod("x").label(tier="front").on("c"),
        high.named("p").priority(50).label(tier="front").spread("zone", select={"tier": "front"}),
        high.named("q").nodes("hostname", "In", "b"),
        PDB_OF_ONE,
    )
    optimal, _ = solve_and_replay(without_default_limits(snapshot))
    assert {e.pod: e.violates for e in optimal.evictions} == {
        "default/v": ("default/app",),
        "default/h": (),
    }
    assert refused_evictions(snapshot, optimal) == {"default/h": ("default/app",)}
