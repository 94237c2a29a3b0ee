"""Limits on evictions: --no-evictions, --max-evictions, --max-violations and --never-evict.

Each row is a round with its exact optimum, explained by a comment. Tiers that a row omits are 0.
"""

from dataclasses import replace

import pytest
from support.assertions.expected_optima import Row, both_engines, evicted, high, low, scheduled, violations
from support.assertions.plans import OPTIONS, check_same, solve_and_replay
from support.builders.combined_rounds import side_by_side
from support.builders.core import budget, cluster, group, node
from support.generators.eviction_limits import tiny_limits
from support.generators.rounds import tiny
from support.generators.variants import without_default_limits
from support.runners.decomposition import ALWAYS_SPLIT, NEVER_SPLIT, components_of, solve_in_components
from support.sweeps import few_or_all

from kubestow.comparison.compare import compare
from kubestow.framework.build import build_cluster
from kubestow.models.eviction_limits import EvictionLimits, PodSelector
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.replay import ReplayFailure, moves_of, outcome_of, replay
from kubestow.solver.api import solve

NO_EVICTIONS = EvictionLimits(evictions=0)


def limited(snapshot, evictions=None, violations=None, never_evict=None):
    """Return the round with these limits; `never_evict` is a pod selector."""
    protected = () if never_evict is None else (PodSelector.parse(never_evict),)
    limits = EvictionLimits(evictions, violations, protected)
    return replace(snapshot, limits=limits)


FULL_NODES = cluster(
    node("a", cpu="2"),
    node("b", cpu="1"),
    low.named("u").label(app="db").on("a"),
    low.named("v").label(app="web").on("a"),
    low.named("w").label(app="web").on("b"),
    high.named("p").req(cpu="2"),
    high.named("q").nodes("hostname", "In", "b"),
)
UNDER_PDB = cluster(
    node("a", cpu="1"),
    node("b", cpu="1"),
    low.named("v").label(app="web").on("a"),
    low.named("w").label(app="web").on("b"),
    high.named("p"),
    high.named("q"),
    budget("app", app="web", allowed=0),
)

ROWS = [
    Row("without limits three pods are evicted", FULL_NODES, {scheduled(100): 2, evicted(100, 0): 3}),
    Row("no evictions: nothing fits", limited(FULL_NODES, evictions=0), {}),
    # the pod that needs one victim, not the one that needs two
    Row(
        "a single eviction is used for the pod that needs only one",
        limited(FULL_NODES, evictions=1),
        {scheduled(100): 1, evicted(100, 0): 1},
    ),
    # placing both pods needs three evictions, and placing q needs only one
    Row(
        "two evictions are no better than one",
        limited(FULL_NODES, evictions=2),
        {scheduled(100): 1, evicted(100, 0): 1},
    ),
    Row(
        "a limit that is reached exactly",
        limited(FULL_NODES, evictions=3),
        {scheduled(100): 2, evicted(100, 0): 3},
    ),
    Row(
        "a protected pod blocks the pod that needs its whole node",
        limited(FULL_NODES, never_evict="app=db"),
        # u stays, so p does not fit; q preempts w
        {scheduled(100): 1, evicted(100, 0): 1},
    ),
    Row("a whole namespace is protected", limited(FULL_NODES, never_evict="default:"), {}),
    Row(
        "a selector for another namespace protects no pod",
        limited(FULL_NODES, never_evict="other:app"),
        {scheduled(100): 2, evicted(100, 0): 3},
    ),
    Row(
        "a limit of one violation places one of two pods",
        limited(UNDER_PDB, violations=1),
        {scheduled(100): 1, violations(100): 1, evicted(100, 0): 1},
    ),
    Row("an exhausted budget and no violations allow no eviction", limited(UNDER_PDB, violations=0), {}),
    Row(
        "the eviction limit also caps violations",
        limited(UNDER_PDB, evictions=1, violations=5),
        {scheduled(100): 1, violations(100): 1, evicted(100, 0): 1},
    ),
    Row(
        "a terminating pod is not an eviction",
        limited(
            cluster(
                node("a", cpu="1"),
                low.named("v").label(app="db").on("a").terminating(),
                high,
            ),
            evictions=0,
            never_evict="app=db",
        ),
        # the preemptor is nominated to the node and waits
        {scheduled(100): 1},
    ),
    Row(
        "one protected member protects a group that is evicted whole",
        limited(
            cluster(
                node("a", cpu="1"),
                node("b", cpu="1"),
                low.named("v").label(app="db").on("a").member("g"),
                low.named("w").on("b").member("g"),
                high,
                group("g", gang=2, version="v1beta1", disruption_mode={"all": {}}),
                release=KubeVersion.V1_37,
            ),
            never_evict="app=db",
        ),
        {},
    ),
    Row(
        "no violation: the victim is the pod without a PDB",
        limited(
            cluster(
                node("a", cpu="2"),
                node("b", cpu="1"),
                low.named("u").label(app="x").on("a"),
                low.named("v").label(app="y").on("a"),
                low.named("w").label(app="x").on("b"),
                high.req(cpu="1"),
                budget("x", app="x", allowed=0),
            ),
            violations=0,
        ),
        {scheduled(100): 1, evicted(100, 0): 1},
    ),
]


@both_engines
@pytest.mark.parametrize("row", ROWS, ids=Row.title)
def test_limited_round_has_expected_optimum(row, engine):
    assert engine(row.snapshot) == row.tiers


@pytest.mark.slow
def test_limits_often_worsen_optimum_of_generated_rounds():
    """Otherwise, comparing these rounds with the exhaustive search would not test the limits."""
    worse = 0
    for seed in range(20):
        snapshot = tiny_limits(seed)
        with_limits, _ = solve_and_replay(snapshot)
        unlimited, _ = solve_and_replay(replace(snapshot, limits=EvictionLimits()))
        assert unlimited.vector() <= with_limits.vector()
        worse += unlimited.vector() < with_limits.vector()
    assert worse > 5


@pytest.mark.parametrize("seed", range(few_or_all(6, 12)))
@pytest.mark.parametrize("limits", [EvictionLimits(evictions=1), EvictionLimits(violations=0), NO_EVICTIONS])
def test_decomposition_respects_round_wide_limit(limits, seed):
    combined = side_by_side(tiny(2 * seed), tiny(2 * seed + 1), name=f"limited-two-{seed}")
    snapshot = replace(combined, limits=limits)
    check_same(
        snapshot, solve_in_components(snapshot, NEVER_SPLIT), solve_in_components(snapshot, ALWAYS_SPLIT)
    )


def test_only_binding_limit_couples_components():
    single = cluster(node("a", cpu="1"), low.on("a"), high)
    combined = side_by_side(single, single, single)
    component_counts = [
        len(components_of(replace(combined, limits=EvictionLimits(evictions=k)))) for k in (0, 1, 2, 3)
    ]
    assert component_counts == [3, 1, 1, 3]


def test_comparison_includes_plan_without_evictions():
    snapshot = cluster(
        node("a", cpu="1"), node("b", cpu="1"), low.named("v").on("a"), high.named("p"), high.named("q")
    )
    comparison = compare(snapshot, OPTIONS, without_evictions=True)
    [pod] = comparison.without_evictions.pods
    assert pod.optimal == "a"
    assert pod.without_evictions in (None, "b")
    assert len(comparison.without_evictions.plan.placed()) == 1
    assert not comparison.without_evictions.plan.evictions
    assert comparison.without_evictions.plan.status == "OPTIMAL"
    assert comparison.model_dump(by_alias=True)["withoutEvictions"]["pods"]


def test_optimum_without_victims_is_reused_as_no_eviction_plan():
    comparison = compare(cluster(node("a", cpu="1"), low, high), OPTIONS, without_evictions=True)
    assert comparison.without_evictions.plan == comparison.optimal
    assert comparison.without_evictions.pods == ()
    assert "withoutEvictions" not in compare(FULL_NODES, OPTIONS).model_dump(by_alias=True)


def test_plan_records_limits_from_options():
    plan = solve(FULL_NODES, replace(OPTIONS, limits=EvictionLimits(1, 2, (PodSelector.parse("app=db"),))))
    assert plan.model_dump(by_alias=True)["limits"] == {
        "maxEvictions": 1,
        "maxViolations": 2,
        "neverEvict": ("app=db",),
        "disruption": {"pdbEvictions": {}, "protectedVictims": ()},
    }
    assert "limits" not in solve(without_default_limits(FULL_NODES), OPTIONS).model_dump(by_alias=True)


@pytest.mark.parametrize(
    "limits, message",
    [
        pytest.param({"evictions": 2}, "3 pods are evicted, but the limit is 2", id="too many evictions"),
        pytest.param(
            {"never_evict": "app=db"},
            "default/u is evicted, but is protected from eviction",
            id="a protected pod is evicted",
        ),
    ],
)
def test_replay_rejects_plan_that_breaks_limit(limits, message):
    with pytest.raises(ReplayFailure, match=message):
        replay(build_cluster(limited(FULL_NODES, **limits)), solve(FULL_NODES, OPTIONS))


def test_replay_rejects_too_many_violations():
    with pytest.raises(ReplayFailure, match="2 victims violate their budgets, but the limit is 1"):
        replay(build_cluster(limited(UNDER_PDB, violations=1)), solve(UNDER_PDB, OPTIONS))


@pytest.mark.parametrize(
    "within, limits",
    [
        pytest.param(True, {"evictions": 3}, id="exactly at the limit"),
        pytest.param(False, {"evictions": 2}, id="too many evictions"),
        pytest.param(False, {"never_evict": "app=db"}, id="a protected pod is evicted"),
    ],
)
def test_valuation_flags_outcome_that_breaks_limit(within, limits):
    """A heuristic may ignore the limits, so the evaluation has to check them."""
    plan = solve(FULL_NODES, OPTIONS)
    index = build_cluster(FULL_NODES)
    outcome = outcome_of(plan, moves_of(index, plan), {})
    assert evaluate_outcome(build_cluster(limited(FULL_NODES, **limits)), outcome).within_limits is within


def test_replay_rejects_plan_with_other_limits():
    with pytest.raises(ReplayFailure, match="limits do not match the round's"):
        replay(build_cluster(limited(FULL_NODES, evictions=3)), solve(FULL_NODES, OPTIONS))


def test_greedy_skips_preemption_that_exceeds_limit():
    """p would need two evictions on node a and stays pending; q needs only one."""
    _, greedy = solve_and_replay(limited(FULL_NODES, evictions=1))
    assert greedy.placed() == {"default/q": "b"}
    [unscheduled] = greedy.unschedulable
    assert unscheduled.message.endswith("preemption: skipped: it would exceed the eviction limits.")


def test_greedy_reports_that_evictions_are_disabled():
    _, greedy = solve_and_replay(limited(FULL_NODES, evictions=0))
    suffixes = {unscheduled.message.partition("preemption: ")[2] for unscheduled in greedy.unschedulable}
    assert suffixes == {"skipped: evictions are disabled."}


@pytest.mark.parametrize("release", ["1.36", "1.37"])
def test_gang_skips_victim_search_if_evictions_are_disabled(release, monkeypatch):
    for module in "preemption", "v1_36.reprieve_order":
        monkeypatch.setattr(f"kubestow.framework.workload.{module}.units_of", lambda *_: pytest.fail(release))
    gang = group("g", gang=2, priority=100), high.req(cpu="1").member("g").times(2)
    snapshot = cluster(node("a", cpu="2"), low.req(cpu="2").on("a"), *gang)
    _, greedy = solve_and_replay(
        limited(replace(snapshot, kube_version=KubeVersion.parse(release)), evictions=0)
    )
    assert not greedy.evictions
    assert len(greedy.unschedulable) == 2
