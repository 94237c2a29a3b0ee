"""Solving components separately gives the same tier values as solving the whole round."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS, check_bounds_agree, check_same, failure_report
from support.builders.combined_rounds import side_by_side
from support.builders.core import budget, cluster, group, node, pod
from support.builders.storage import claim, storage_class
from support.generators.guards import tiny_guards
from support.generators.rounds import small, tiny
from support.runners.decomposition import (
    ALWAYS_SPLIT,
    NEVER_SPLIT,
    components_of,
    plan_of,
    solve_in_components,
)
from support.sweeps import few_or_all

from kubestow.framework.build import build_cluster
from kubestow.outcomes.objective import TierValue
from kubestow.outcomes.replay import replay
from kubestow.runtime.deadline import monotonic
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.decomposition.records import PartTiers, totals
from kubestow.solver.decomposition.search import MIN_PART_WEIGHT, search_round


@pytest.mark.parametrize(
    "make, seed",
    [*((tiny, k) for k in range(few_or_all(20, 40))), *((tiny_guards, k) for k in range(few_or_all(10, 20)))],
)
def test_independent_rounds_have_sum_of_values(make, seed):
    snapshot = side_by_side(make(2 * seed), make(2 * seed + 1), name=f"two-{seed}")
    whole, split = solve_in_components(snapshot, NEVER_SPLIT), solve_in_components(snapshot, ALWAYS_SPLIT)
    check_same(snapshot, whole, split)


@pytest.mark.parametrize("seed", range(few_or_all(10, 25)))
@pytest.mark.parametrize("prefer", ["scores", "pack", "spread"])
def test_preference_tiers_add_up_across_components(prefer, seed):
    snapshot = side_by_side(tiny(seed), tiny(seed + 500), name=f"{prefer}-{seed}")
    options = replace(OPTIONS, prefer=prefer)
    check_same(
        snapshot,
        solve_in_components(snapshot, NEVER_SPLIT, options),
        solve_in_components(snapshot, ALWAYS_SPLIT, options),
    )


@pytest.mark.slow
def test_independent_rounds_are_split():
    snapshots = [side_by_side(tiny(2 * seed), tiny(2 * seed + 1)) for seed in range(40)]
    assert sum(len(components_of(snapshot)) > 1 for snapshot in snapshots) > 30


@pytest.mark.parametrize("seed", range(few_or_all(20, 60)))
@pytest.mark.slow
def test_random_round_has_consistent_bounds_when_split(seed):
    snapshot = small(1000 + seed)
    options = replace(OPTIONS, work_limit=2)
    check_bounds_agree(
        snapshot,
        solve_in_components(snapshot, NEVER_SPLIT, options),
        solve_in_components(snapshot, ALWAYS_SPLIT, options),
    )


@pytest.mark.parametrize("seed", range(few_or_all(6, 15)))
@pytest.mark.slow
def test_bounds_of_timed_out_components_admit_optimum(seed):
    """A bound of a tier holds for every plan that has the values of the tiers above."""
    snapshot = side_by_side(small(seed), small(seed + 300), name=f"hurried-{seed}")
    best = solve_in_components(snapshot, NEVER_SPLIT, replace(OPTIONS, work_limit=5))
    limited = solve_in_components(snapshot, ALWAYS_SPLIT, replace(OPTIONS, work_limit=0.001))
    for tier, reached in zip(limited.tiers, best.tiers, strict=True):
        admits = tier.bound >= reached.value if tier.sense == "max" else tier.bound <= reached.value
        assert admits, failure_report(snapshot, f"{tier} excludes {reached}", plan=limited)
        if tier.value != reached.value:
            break


@pytest.mark.parametrize("seed", range(6))
@pytest.mark.slow
def test_interrupt_keeps_plans_and_bounds_of_all_components(seed):
    """The current component gives its incumbent, the rest give greedy's plan, and bounds stay valid."""
    snapshot = side_by_side(small(seed), small(seed + 40), tiny(seed), name=f"interrupted-{seed}")
    best = solve_in_components(snapshot, NEVER_SPLIT, replace(OPTIONS, work_limit=5))
    index = build_cluster(snapshot)
    greedy, value = greedy_outcome(index)

    def interrupt(progress):
        raise KeyboardInterrupt

    result = search_round(index, greedy, OPTIONS, interrupt, monotonic(), min_weight=ALWAYS_SPLIT)
    plan = plan_of(index, result)
    replay(index, plan)
    assert result.interrupted
    assert not greedy.admissible or result.valuation.costs <= value.costs
    for tier, reached in zip(plan.tiers, best.tiers, strict=True):
        admits = tier.bound >= reached.value if tier.sense == "max" else tier.bound <= reached.value
        assert admits, failure_report(snapshot, f"{tier} excludes {reached}", plan=plan)
        if tier.value != reached.value:
            break


def pool(name, *, pods, size="2"):
    """Return a pool of two nodes and pods that select it."""
    nodes = [node(f"{name}{k}", zone="z1", cpu=size).label(pool=name) for k in (1, 2)]
    pending = pod(f"{name}-p").req(cpu="1").priority(10).select(pool=name).label(app=name).times(pods)
    return nodes, pending


def apps_by_component(*objects, prefer="none"):
    """Return the apps of each component's pods. An app is the start of a pod's name: "a" for "a-p-0"."""
    snapshot = cluster(*objects)
    index = build_cluster(snapshot)
    return sorted(
        sorted({index.pods[i].key.split("/")[1].split("-")[0] for i in part.pods})
        for part in components_of(snapshot, prefer)
    )


NODES_A, A = pool("a", pods=2)
NODES_B, B = pool("b", pods=2)
POOLS = (*NODES_A, *NODES_B)
SEPARATE = [["a"], ["b"]]
COUPLED = [["a", "b"]]
OLD = [pod("va").on("a1").priority(0).req(cpu="2"), pod("vb").on("b1").priority(0).req(cpu="2")]
OLD_WEB = [v.label(app="old") for v in OLD]


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param([*POOLS, A, B], SEPARATE, id="pools are independent"),
        pytest.param(
            [*POOLS, A, B, pod("c").req(cpu="1").label(app="c")],
            [["a", "b", "c"]],
            id="an unconstrained pod couples all nodes",
        ),
        pytest.param(
            [*POOLS, A.spread("hostname"), B.spread("hostname")], SEPARATE, id="constraints on their own pods"
        ),
        pytest.param(
            [*POOLS, A.spread("hostname", select={"app": "b"}, node_affinity="Ignore"), B],
            COUPLED,
            id="a constraint that counts the others",
        ),
        pytest.param(
            [*POOLS, A.spread("zone", when="ScheduleAnyway", select={"app": "b"}), B],
            SEPARATE,
            id="a soft constraint matters only to the preference for scores",
        ),
        pytest.param([*POOLS, A.anti("zone", {"app": "b"}), B], COUPLED, id="anti-affinity to the others"),
        pytest.param(
            [*POOLS, A.anti("zone", {"app": "a"}), B], SEPARATE, id="anti-affinity among themselves"
        ),
        pytest.param([*POOLS, A.affinity("zone", {"app": "b"}), B], COUPLED, id="affinity to the others"),
        pytest.param(
            [*POOLS, A, B, OLD[0].anti("zone", {"app": "b"})],
            COUPLED,
            id="a running pod that may leave repels the others",
        ),
        pytest.param(
            [*POOLS, A, B, OLD[0].priority(99).anti("zone", {"app": "b"})],
            SEPARATE,
            id="an unevictable pod couples nothing",
        ),
        pytest.param(
            [*POOLS, A, B, *OLD_WEB, budget("x", {"app": "old"}, allowed=1)],
            COUPLED,
            id="a budget that both could use up",
        ),
        pytest.param(
            [*POOLS, A, B, *OLD_WEB, budget("x", {"app": "old"}, allowed=2)],
            SEPARATE,
            id="a budget that is enough for all",
        ),
        pytest.param(
            [*POOLS, A.member("g"), B.member("g"), group("g", gang=2)], COUPLED, id="members of one gang"
        ),
        pytest.param(
            [*POOLS, A.member("g"), B.member("h"), group("g", gang=2), group("h", gang=2)],
            SEPARATE,
            id="members of two gangs",
        ),
        pytest.param(
            [*POOLS, A.claim("x"), B.claim("x"), claim("x"), storage_class("wait")],
            COUPLED,
            id="users of one claim",
        ),
        pytest.param(
            [*POOLS, A.claim("x"), B.claim("y"), claim("x"), claim("y"), storage_class("wait")],
            SEPARATE,
            id="claims of their own, with volumes made for them",
        ),
    ],
)
def test_coupling_constraints_merge_components(objects, expected):
    assert apps_by_component(*objects) == expected


def test_soft_constraints_couple_pods_if_scores_are_preferred():
    objects = [
        *POOLS,
        A.spread("zone", when="ScheduleAnyway", select={"app": "b"}, node_affinity="Ignore"),
        B,
    ]
    assert apps_by_component(*objects, prefer="scores") == COUPLED


@pytest.mark.parametrize("pods, split", [(4, False), (5, True)])
def test_a_round_is_split_only_if_greedy_leaves_something_to_gain(pods, split, monkeypatch):
    calls = []
    monkeypatch.setattr("kubestow.solver.decomposition.search.find_parts", lambda *_: calls.append(1) or ())
    nodes, pending = pool("a", pods=pods - 1)
    plan = solve_in_components(cluster(*nodes, pending, pod("other").req(cpu="1")), ALWAYS_SPLIT)
    assert (plan.status, bool(calls)) == ("OPTIMAL", split)


def test_small_rounds_are_searched_as_a_whole():
    """Components of this size are too small for a separate search."""
    assert sum(part.weight for part in components_of(cluster(*POOLS, A, B))) < MIN_PART_WEIGHT


@pytest.mark.parametrize(
    "closed_costs, expected",
    [
        pytest.param(
            (1, 1, 1),
            [1 + 1, 5 + 0, 0 + 0],
            id="the closed part misses its trivial bound in b, so the open part has 0 in c",
        ),
        pytest.param(
            (0, 0, 0),
            [1 + 0, 5 + 0, 7 + 0],
            id="the closed part attains its trivial bounds, so the open part keeps all its bounds",
        ),
    ],
)
def test_bound_of_lower_tier_accounts_for_open_components(closed_costs, expected):
    """`expected` has, for the minimised tiers a, b and c, the bounds of the open and of the closed part.

    A part's own bound holds only while every other part attains its bound in the tiers above. After that,
    the trivial bound 0 takes its place. The open part misses its bound in a, so the closed part has 0 from b.
    """

    def part(values, bounds):
        values, bounds, zeros = (dict(zip("abc", each, strict=True)) for each in (values, bounds, (0, 0, 0)))
        return PartTiers(values, bounds, zeros)

    open_part = part(values=(2, 6, 8), bounds=(1, 5, 7))
    closed_part = part(values=closed_costs, bounds=closed_costs)
    base = [TierValue(name, "min", 0) for name in "abc"]
    assert [bound for *_, bound in totals(base, [open_part, closed_part])] == expected


def test_queried_pods_with_separate_nodes_stay_in_one_component():
    """The tier `asked` is 1 however many of them are placed, so it is no sum over components."""
    pools = [
        [node(name).label(pool=name), pod(name).req(cpu="3").select(pool=name).times(40)] for name in "ab"
    ]
    snapshot = replace(cluster(pools), asked=("default/a-0", "default/b-0"))
    check_same(
        snapshot, solve_in_components(snapshot, NEVER_SPLIT), solve_in_components(snapshot, ALWAYS_SPLIT)
    )
    assert len(components_of(snapshot)) == 1
