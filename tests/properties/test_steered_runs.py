"""Under kube-scheduler's rights, a plan is a steered run, and no steered run beats a bound."""

from collections import defaultdict
from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, group, node, pod
from support.generators.device_shares import gpu_node, pod_with_share, round_of, running_share
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.eviction_limits import tiny_limits
from support.generators.groups import small_groups, tiny_groups
from support.generators.guards import tiny_guards
from support.generators.packing import tiny_packing
from support.generators.quotas import tiny_quotas
from support.generators.rights import tiny_full_cards, tiny_full_racks
from support.generators.rounds import small, tiny
from support.generators.variants import (
    group_preemption,
    held,
    on_1_34,
    preempting,
    terminating,
    without_default_limits,
)
from support.generators.volumes import tiny_volumes
from support.generators.whole_groups import tiny_wholes, tiny_wholes_in_trees
from support.oracle.rights import steered_runs
from support.paths import ROOT
from support.sweeps import seeds

import kubestow as ks
from kubestow.comparison.compare import compare
from kubestow.framework.build import build_cluster
from kubestow.framework.state.state import State
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.plan import Plan
from kubestow.outcomes.apply import new_allocations
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.outcomes.replay import inadmissible
from kubestow.outcomes.rights.obstacles import may_preempt_under_rights
from kubestow.planners.check.plans import check_plan
from kubestow.solver import greedy_variants
from kubestow.solver.api import solve, solve_round
from kubestow.solver.baseline import GreedyResult, greedy_outcome
from kubestow.solver.greedy_variants import _variants, varied
from kubestow.solver.steering.levels import schedule_level
from kubestow.solver.steering.run import Guide, SteeredRun

HELD = EvictionLimits(rights="kube-scheduler")
# The oracle has every run of these, and omits choices of devices, volumes and groups' nodes in the others.
PLAIN = [tiny, preempting(tiny), terminating(tiny), tiny_guards, tiny_limits]
OTHERS = [
    *(tiny_groups, tiny_devices, tiny_mixed, tiny_volumes, tiny_wholes, tiny_quotas, tiny_wholes_in_trees),
    *(group_preemption(tiny_groups), on_1_34(tiny_groups), tiny_full_cards, tiny_full_racks),
]


@pytest.mark.parametrize("seed", seeds(few=4, full=100))
@pytest.mark.parametrize("generator", PLAIN + OTHERS)
def test_plan_and_bounds_agree_with_all_steered_runs(generator, seed):
    snapshot = held(generator)(seed)
    solved = solve_round(snapshot, replace(OPTIONS, work_limit=5))
    indexed, plan, costs = solved.cluster, solved.plan, {}
    for moves, end in steered_runs(indexed):
        outcome = Outcome.without_roles(moves, new_allocations(State.initial(indexed), end))
        value = evaluate_outcome(indexed, outcome, end=end)
        if value.within_limits and not any(inadmissible(indexed, moves)):
            costs[end.node_of.tobytes()] = value.costs
    own = evaluate_outcome(indexed, solved.outcome).costs
    for k, tier in enumerate(plan.tiers):
        bound = -tier.bound if tier.sense == "max" else tier.bound
        assert all(each[k] >= bound for each in costs.values() if each[:k] == own[:k])
    assert all(finding.holds is not False for finding in check_plan(snapshot, plan))
    if generator in PLAIN:
        assert own <= min(costs.values())
        assert solved.end.node_of.tobytes() in costs or solved.outcome.moves == solved.baseline[0].moves


@pytest.mark.parametrize("seed", seeds(few=3, full=60, first=500))
@pytest.mark.parametrize("generator", [tiny, *OTHERS])
def test_greedy_beats_no_bound_in_any_order_or_strategy(generator, seed):
    solved = solve_round(held(generator)(seed), replace(OPTIONS, work_limit=0.3))
    own = solved.plan.vector()
    scorings = [
        varied(solved.cluster, each) for each in _variants(solved.cluster, seed) if each.change == "scoring"
    ]
    for scored in (solved.cluster, *scorings):
        for variant in _variants(scored, seed):
            outcome, value = greedy_outcome(varied(scored, variant))
            for k, tier in enumerate(solved.plan.tiers):
                bound = -tier.bound if tier.sense == "max" else tier.bound
                assert value.costs[k] >= bound or value.costs[:k] != own[:k] or not outcome.admissible


@pytest.mark.parametrize(
    "name, release, n_pods", [("withdrawn-slice", "1.34", 2), ("gang-evicts-for-member", "1.36", 3)]
)
def test_bound_admits_a_victim_on_a_node_that_seems_to_need_none(name, release, n_pods):
    folder = ROOT / "tests/data/rights"
    snapshot = replace(ks.load(folder / f"{name}.yaml", kube_version=release).snapshot, limits=HELD)
    snapshot = without_default_limits(snapshot)
    assert solve(snapshot, replace(OPTIONS, work_limit=1)).tiers[0].bound == n_pods
    stored = Plan.model_validate_json((folder / f"{name}-0.6.0.json").read_text())
    assert stored.tiers[0].bound < n_pods
    [finding] = [each for each in check_plan(snapshot, stored) if each.claim.startswith(stored.tiers[0].name)]
    assert not finding.holds


@pytest.mark.parametrize("seed", seeds(few=3, full=30))
def test_without_possible_victims_the_answer_is_that_of_full_rights(seed):
    snapshot = tiny_packing(seed)
    snapshot = replace(snapshot, pods=tuple(each for each in snapshot.pods if not each.spec.node_name))
    full, equal = (
        solve(each, replace(OPTIONS, work_limit=5)) for each in (snapshot, replace(snapshot, limits=HELD))
    )
    assert (equal.steps, equal.tiers) == (full.steps, full.tiers)


def solve_held(snapshot):
    return solve(replace(snapshot, limits=HELD), OPTIONS)


def test_pod_that_fits_an_empty_node_does_not_preempt():
    holder = running_share("old", "a", "g0", "1000", cpu="3")
    others = [node("b", cpu="4"), pod("gateway").req(cpu="2").priority(10)]
    plan = solve_held(
        round_of(gpu_node("a", "1000", cpu="4"), holder, pod_with_share("llm", "500", priority=10), others)
    )
    assert (plan.placed(), plan.evictions) == ({"default/gateway": "b"}, ())


def test_victims_are_those_of_the_dry_run_and_the_answer_is_a_range():
    """The dry run reprieves the oldest pod first, although its eviction alone would do."""
    running = [pod("large").req(cpu="2").created(0), pod("small").req(cpu="1").created(1).times(2)]
    plan = solve_held(
        cluster(node("n", cpu="4"), *(each.on("n") for each in running), pod("new").req(cpu="2").priority(10))
    )
    [tier] = [tier for tier in plan.tiers if tier.name.startswith("evicted")]
    assert (tier.value, tier.bound) == (2, 1)


def test_bound_admits_a_pod_that_takes_the_place_of_a_preemptor():
    holder = running_share("old", "a", "g0", "1000", cpu="4")
    llm = pod_with_share("llm", "500", priority=20, cpu="3")
    other = [node("0", cpu="4"), pod("batch").req(cpu="4").on("0"), pod("etl").req(cpu="3").priority(10)]
    assert solve_held(round_of(other, gpu_node("a", "1000", cpu="4"), holder, llm)).tiers[0].bound == 1


def test_gang_that_has_started_in_a_run_preempts_no_further():
    member = pod("member").req(cpu="4").priority(10).member("train")
    nodes = node("a", cpu="4"), node("b", cpu="4"), pod("old").req(cpu="4").on("b")
    indexed = build_cluster(cluster(*nodes, group("train", gang=1, priority=10), member.times(2)))
    run = SteeredRun(indexed, Guide({}))
    run.complete(indexed.pending)
    assert run.placed
    assert list(inadmissible(indexed, run.moves)) == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(few=8, full=60))
@pytest.mark.parametrize("generator", [small, group_preemption(small_groups)])
def test_plan_is_no_worse_than_any_run_of_greedy_within_the_limits(generator, seed, monkeypatch):
    monkeypatch.setattr(greedy_variants, "_SHARES", defaultdict(lambda: 1e6))  # so that all of them run
    snapshot = replace(generator(seed), limits=HELD)
    plan = solve(snapshot, replace(OPTIONS, work_limit=0.3))
    indexed = build_cluster(snapshot)
    outcomes = [greedy_outcome(indexed)[0]]
    if may_preempt_under_rights(indexed):
        outcomes += [greedy_outcome(varied(indexed, each))[0] for each in _variants(indexed, OPTIONS.seed)]
    values = [evaluate_outcome(indexed, outcome) for outcome in outcomes]
    assert plan.vector() <= min(value.costs for value in values if not value.excess)
    assert all(finding.holds is not False for finding in check_plan(snapshot, plan))


ELASTIC_GANG = cluster(
    *(node(f"n{k}", cpu="1") for k in range(4)),
    *(pod(f"old-{k}").req(cpu="1").on(f"n{k}") for k in range(4)),
    group("train", gang=2, priority=10),
    pod("member").req(cpu="1").priority(10).member("train").times(4),
    release="1.36",
)


def test_plan_that_is_no_better_than_greedys_relies_on_no_right():
    comparison = compare(ELASTIC_GANG, replace(OPTIONS, work_limit=2))
    assert len(comparison.greedy.evictions) == 4
    assert comparison.first_difference is None
    assert not comparison.optimal.extra_rights


def test_run_places_a_gang_that_preempts_as_one_although_its_driver_fits_already():
    driver, worker = (pod(name).priority(10).member("train") for name in ("driver", "worker"))
    nodes = node("small", cpu="1"), node("large", cpu="4"), pod("old").req(cpu="4").on("large")
    members = driver.req(cpu="1").created(1), worker.req(cpu="4")
    snapshot = cluster(*nodes, group("train", gang=2, priority=10), *members)
    indexed = build_cluster(replace(snapshot, kube_version=KubeVersion.V1_36))
    run = SteeredRun(indexed, Guide({}))
    run.complete(indexed.pending)
    assert (len(run.placed), len(run.victims)) == (2, 1)


def test_pod_that_an_affinity_needs_stays_in_the_zone_of_its_guide():
    """The guide evicts for the cache, which fits elsewhere. Scores alone would send it to the empty zone."""
    sizes = {"empty": ("a", "64"), "full": ("b", "2"), "small": ("b", "4")}
    nodes = [node(name, cpu=cpu, zone=zone) for name, (zone, cpu) in sizes.items()]
    cache = pod("cache").label(app="cache").req(cpu="2").priority(5)
    web = pod("web").req(cpu="1").priority(10).select(zone="b").affinity("zone", {"app": "cache"})
    indexed = build_cluster(cluster(*nodes, pod("old").req(cpu="2").on("full"), cache, web))
    full, small = (indexed.node_index[name] for name in ("full", "small"))
    run = SteeredRun(indexed, Guide(dict(zip(indexed.pending, (small, full), strict=True))))
    schedule_level(run, 10)
    assert (run.placed, run.victims) == (dict.fromkeys(indexed.pending, small), set())


def test_best_variant_is_kept_although_it_is_inadmissible(monkeypatch):
    def inadmissible_outcome(*arguments):
        outcome, value = greedy_outcome(*arguments)
        return replace(outcome, admissible=False), value

    monkeypatch.setattr(greedy_variants, "greedy_outcome", inadmissible_outcome)
    pods = pod("small").req(cpu="1").created(9).times(2), pod("large").req(cpu="2").created(1)
    indexed = build_cluster(cluster(node("a", cpu="2"), node("b", cpu="2"), *pods))
    greedy = GreedyResult(*greedy_outcome(indexed), 0.0)
    result = greedy_variants.run_variants(replace(OPTIONS, work_limit=100), indexed, greedy)
    assert (len(greedy.outcome.placed), len(result.better_run.outcome.placed)) == (2, 3)
    assert result.best_variant is None
