"""By default, a plan harms no PodDisruptionBudget and no protected pod further than greedy does."""

from dataclasses import replace

import pytest
from support.assertions.expected_optima import high, low
from support.assertions.plans import (
    AMPLE_SECONDS,
    OPTIONS,
    VERY_SHORT,
    check_bounds_agree,
    check_optimal,
    solve_and_replay,
)
from support.builders.core import budget, cluster, node
from support.generators.devices import small_devices, small_mixed
from support.generators.families import TINY, cluster_or_skip
from support.generators.group_trees import small_trees
from support.generators.groups import small_groups
from support.generators.guards import tiny_guards
from support.generators.rounds import small, tiny
from support.generators.variants import any_disruption, held, protective
from support.generators.volumes import small_volumes
from support.oracle.default_limits import excesses
from support.runners.kernels import ensure_compiled
from support.runners.search_params import set_search_parameters
from support.sweeps import cases, seeds

import kubestow as ks
from kubestow.framework.build import build_cluster
from kubestow.models.eviction_limits import EvictionLimits, GreedyHarm
from kubestow.outcomes.replay import ReplayFailure, replay
from kubestow.solver import greedy_run
from kubestow.solver.api import solve
from kubestow.solver.kernel import search

ANY = EvictionLimits(disruption="any")
SMALL = (small, small_devices, small_mixed, small_volumes, small_groups, small_trees)


def victims_of(plan):
    return [eviction.pod for eviction in plan.evictions]


def contested(victim, *others):
    """Greedy puts `first` on the only node that `second` may use. Evicting `victim` makes both fit."""
    return cluster(
        node("free", cpu="1"),
        node("full", cpu="1"),
        victim.on("full"),
        high.named("first").created(2),
        high.named("second").created(1).nodes("hostname", "In", "free"),
        *others,
    )


VICTIM = low.named("victim").label(app="db")
UNDER_PDB = contested(VICTIM, budget("db", app="db", allowed=0))
BARE = VICTIM.changed(lambda document: document["metadata"].update(uid="1"))
HELD_BACK = {
    "closed-pdb": (UNDER_PDB, "default/db"),
    "empty-selector": (contested(VICTIM, budget("all", {}, allowed=0)), "default/all"),
    "bare": (contested(BARE), "default/victim"),
    "daemon": (contested(VICTIM.owned("DaemonSet/agent")), "default/victim"),
    "static": (contested(VICTIM.annotate("kubernetes.io/config.mirror", "1")), "default/victim"),
    "do-not-disrupt": (contested(VICTIM.annotate("karpenter.sh/do-not-disrupt", "true")), "default/victim"),
    "not-safe-to-evict": (
        contested(VICTIM.annotate("cluster-autoscaler.kubernetes.io/safe-to-evict", "false")),
        "default/victim",
    ),
}


@pytest.mark.parametrize("name", HELD_BACK)
def test_limit_holds_a_pod_back_unless_it_is_lifted(name):
    snapshot, _ = HELD_BACK[name]
    plan, _ = check_optimal(snapshot)
    assert (len(plan.placed()), victims_of(plan)) == (1, [])
    plan, _ = check_optimal(replace(snapshot, limits=ANY))
    assert (len(plan.placed()), victims_of(plan), plan.limits) == (2, ["default/victim"], None)


@pytest.mark.parametrize("name", HELD_BACK)
def test_cause_names_the_pdb_or_the_protected_pod(name):
    snapshot, key = HELD_BACK[name]
    [cause] = ks.solve(snapshot, work_limit=2).plan.pending_causes
    assert cause.fact.rule == ("protected-pod" if key == "default/victim" else "default-limit")
    assert cause.fact.objects == (key,)


@pytest.mark.parametrize(
    "snapshot",
    [
        contested(VICTIM),
        contested(BARE.owned()),
        contested(VICTIM, budget("db", app="db", allowed=1)),
        contested(VICTIM, budget("db", app="db", allowed=0).disrupted("victim")),
    ],
    ids=["hand-written", "stored-replica", "open-pdb", "already-disrupted"],
)
def test_harmless_eviction_is_allowed(snapshot):
    assert victims_of(check_optimal(snapshot)[0]) == ["default/victim"]


GREEDY_VIOLATES = cluster(
    node("a", cpu="1"), BARE.on("a"), budget("db", app="db", allowed=0), high.named("first")
)


def test_plan_may_do_the_harm_that_greedy_does_and_records_it():
    plan, greedy = check_optimal(GREEDY_VIOLATES)
    assert victims_of(plan) == ["default/victim"]
    assert plan.limits == greedy.limits
    assert plan.limits.disruption.pdb_evictions == {"default/db": 1}
    assert plan.limits.disruption.protected_victims == ("default/victim",)


def test_fixed_limits_also_exclude_greedys_outcome():
    plan = solve(replace(GREEDY_VIOLATES, limits=EvictionLimits(greedy_harm=GreedyHarm())), OPTIONS)
    assert (plan.status, plan.placed()) == ("OPTIMAL", {})


def test_replay_rejects_a_plan_beyond_the_limits():
    plan = solve(replace(UNDER_PDB, limits=ANY), OPTIONS)
    with pytest.raises(ReplayFailure, match="default/db loses 1 pod, but it allows only 0"):
        replay(build_cluster(UNDER_PDB), plan)


def test_check_fails_a_plan_that_overstates_greedys_harm():
    limits = EvictionLimits(greedy_harm=GreedyHarm(frozenset({("default/db", 1)})))
    claims = ks.check(ks.solve(UNDER_PDB, limits=limits, work_limit=2), UNDER_PDB).document["claims"]
    assert [each["claim"] for each in claims if each["holds"] is False] == [
        "the plan does no more harm than greedy"
    ]


def test_check_fails_a_plan_whose_victim_has_become_protected():
    solution = ks.solve(contested(VICTIM), work_limit=2)
    assert ks.check(solution, contested(VICTIM)).holds
    assert not ks.check(solution, HELD_BACK["do-not-disrupt"][0]).holds


def test_given_plan_beyond_the_limits_is_reported_and_contradicts_no_bound():
    given = ks.solve(UNDER_PDB, limits=ANY, work_limit=2)
    compared = ks.compare(UNDER_PDB, placements=given, work_limit=2)
    comparison = compared.comparison
    assert "The given plan, which is not admissible, is ahead of the optimum" in str(compared)
    assert comparison.optimal.status == "OPTIMAL"
    assert not comparison.given.stats.admissible
    assert "exceeds the default limits: PodDisruptionBudget default/db" in comparison.given.notes[-1]


def test_fit_names_the_limit_that_holds_a_copy_back():
    pods = VICTIM.on("a"), high.named("member").member("job"), ks.group("job", gang=1)
    full = cluster(node("a", cpu="1"), *pods, budget("db", app="db", allowed=0), release="1.34")
    fitted = ks.fit(full, "member", evict=True)
    assert "PDB default/db is violated further" in " ".join(str(fitted).split())


def test_suggested_priority_may_do_the_harm_that_greedy_then_does():
    snapshot = cluster(node("a", cpu="1"), BARE.on("a"), low.named("late"), ks.priority_class("high", 100))
    [answer] = ks.suggest(snapshot, "late", others_may_wait=True, alternatives=9).answer.answers
    assert ["priority"] in [[step.kind for step in each.steps] for each in answer.suggestions]


def test_why_names_the_limit_in_its_conflict():
    """The gang needs a victim, but greedy does not preempt for it."""
    members = high.named("member").member("job").times(2)
    snapshot = cluster(
        node("a", cpu="2"),
        VICTIM.on("a"),
        budget("db", app="db", allowed=0),
        ks.group("job", gang=2),
        members,
        release="1.34",
    )
    answer = ks.why(snapshot, "job").document
    assert answer["answer"] == "impossible"
    assert "PodDisruptionBudget default/db" in {rule["object"] for rule in answer["core"]}
    assert ks.check(answer, snapshot).holds


def check_within_limits(snapshot, plan, greedy):
    assert not excesses(snapshot, victims_of(plan), victims_of(greedy))
    assert plan.vector() <= greedy.vector()


@pytest.mark.quick
@pytest.mark.parametrize(
    "generator, seed", cases([(protective(each), seeds(6, 200, first=9000)) for each in TINY])
)
def test_plan_equals_exhaustive_search_within_the_limits(generator, seed):
    cluster_or_skip(snapshot := generator(seed))
    check_within_limits(snapshot, *check_optimal(snapshot))


@pytest.mark.parametrize(
    "generator, seed", cases([(protective(each), seeds(3, 100, first=9500)) for each in TINY])
)
def test_compiled_engines_equal_exhaustive_search_within_the_limits(generator, seed, monkeypatch):
    cluster_or_skip(snapshot := generator(seed))
    set_search_parameters(monkeypatch, small_model=0)
    check_optimal(snapshot, replace(OPTIONS, work_limit=AMPLE_SECONDS))


@pytest.mark.parametrize(
    "generator, seed", cases([(any_disruption(each), seeds(30, 300)) for each in (tiny, tiny_guards)])
)
def test_plan_equals_exhaustive_search_without_the_limits(generator, seed):
    check_optimal(generator(seed))


@pytest.mark.parametrize(
    "generator, seed",
    cases([(protective(each), seeds(5, 60)) for each in (*SMALL, held(small), held(small_groups))]),
)
def test_plan_of_small_round_keeps_the_limits_and_is_no_worse_than_greedy(generator, seed):
    snapshot = generator(seed)
    check_within_limits(snapshot, *solve_and_replay(snapshot, VERY_SHORT))


@pytest.mark.parametrize("rights", ["full", "kube-scheduler"])
@pytest.mark.parametrize("seed", seeds(8, 80))
def test_search_beside_greedy_ends_with_greedys_limits(seed, rights, monkeypatch):
    """It starts within stricter ones, whose bounds must not survive."""
    ensure_compiled(search)
    snapshot = replace(protective(tiny_guards)(seed), limits=EvictionLimits(rights=rights))
    expected = solve(snapshot, OPTIONS)
    monkeypatch.setattr(greedy_run, "_LATE_BASELINE_PODS", 0)
    set_search_parameters(monkeypatch, huge_model=0)
    plan, greedy = solve_and_replay(snapshot, replace(OPTIONS, workers=2, time_limit=3))
    check_within_limits(snapshot, plan, greedy)
    assert plan.limits == expected.limits
    if plan.stats.admissible and expected.stats.admissible:
        check_bounds_agree(snapshot, plan, expected)
