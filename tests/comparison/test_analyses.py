"""Each analysis of the best plan is complete or reported as missing, and the comparison is like for like."""

import multiprocessing
import sys
import threading
from dataclasses import replace
from functools import partial

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, group, node, pod
from support.generators.groups import tiny_groups
from support.generators.rights import tiny_full_cards, tiny_full_racks
from support.generators.rounds import small
from support.generators.variants import terminating
from support.sweeps import seeds

import kubestow as ks
from kubestow.comparison import analyses
from kubestow.comparison.compare import compare
from kubestow.comparison.harm.extra_rights import RightsCount, with_extra_rights
from kubestow.framework.build import build_cluster
from kubestow.planners.check.documents import check_comparison
from kubestow.runtime.checkpoints import checkpoint
from kubestow.runtime.deadline import NEVER, Deadline, use_clock
from kubestow.solver import round_clock
from kubestow.solver.api import solve_round
from kubestow.solver.optional_steps import OptionalSteps

# Greedy's choice of nodes costs all three pods of node c. With better choices, kube-scheduler still
# reprieves the oldest pod there and evicts two, although one would do.
ROUND = cluster(
    *(node(name, cpu="4") for name in "ab"),
    node("c", cpu="2"),
    pod("oldest").req(cpu="1").created(0).on("c"),
    pod("young").req(cpu="500m").created(1).on("c").times(2),
    pod("small").req(cpu="2").priority(10).created(2).times(2),
    pod("large").req(cpu="4").priority(10).created(3),
    pod("last").req(cpu="1").priority(10).created(4),
)
needs_fork = pytest.mark.skipif(sys.platform != "linux", reason="needs fork")


@pytest.mark.slow
@pytest.mark.parametrize("workers", [1, pytest.param(2, marks=needs_fork)])
def test_comparison_has_a_plan_with_equal_rights_between_the_other_two(workers, monkeypatch):
    monkeypatch.setattr(round_clock, "_FORK_SECONDS", 0)
    comparison = compare(ROUND, replace(OPTIONS, workers=workers))
    plans = comparison.greedy, comparison.equal_rights, comparison.optimal
    assert [(len(plan.placed()), len(plan.evictions)) for plan in plans] == [(4, 3), (4, 2), (4, 1)]
    assert [row.equal_rights for row in comparison.running] == [4, 1]
    forged = comparison.optimal.model_copy(update={"limits": comparison.equal_rights.limits})
    findings = check_comparison(ROUND, comparison.model_copy(update={"equal_rights": forged}))
    assert any("could make" in each.claim for each in findings if each.holds is False)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(few=2, full=24))
@pytest.mark.parametrize("generator", [small, tiny_full_cards, tiny_full_racks, terminating(tiny_groups)])
@retry_until_applicable
def test_plan_with_equal_rights_passes_check_and_is_no_worse_than_greedy(generator, seed):
    snapshot = generator(seed)
    comparison = compare(snapshot, replace(OPTIONS, work_limit=0.5), with_variants=True)
    require(comparison.optimal.extra_rights)
    assert comparison.equal_rights.vector() <= comparison.greedy.vector()
    assert [each for each in check_comparison(snapshot, comparison) if each.holds is False] == []


@pytest.mark.parametrize(
    "instance, owner, step, purpose",
    [
        (ROUND, RightsCount, "relying_pods", "check whether kube-scheduler could"),
        (ROUND, analyses.EqualRightsSearch, "first_plan", "find a plan with only"),
        ("guard-at-the-value", analyses, "estimate_without_violations", "find a plan without PDB"),
    ],
)
def test_endless_analysis_is_aborted_and_named(instance, owner, step, purpose, monkeypatch):
    now = [0.0]

    def endless(*_):
        while True:
            now[0] += 1
            checkpoint(64)

    monkeypatch.setattr(owner, step, endless)
    with use_clock(lambda: now[0]):
        comparison = ks.compare(instance, workers=1, time_limit=600).comparison
    assert now[0] <= 600
    assert any(f"no time to {purpose}" in note for note in comparison.notes)
    assert (comparison.equal_rights, comparison.optimal.without_violations) == (None, None)
    assert comparison.optimal.extra_rights_unknown == (owner is RightsCount)


@needs_fork
def test_blocked_process_is_ended_and_its_earlier_results_are_kept():
    first, blocked, last = (lambda: 1), threading.Event().wait, (lambda: 3)
    before = set(multiprocessing.active_children())
    independent = partial(int, 4)
    with OptionalSteps([[first, blocked, last], [independent]], NEVER, forked=True) as steps:
        assert [steps.result(first), steps.result(independent)] == [1, 4]
        assert [steps.result(step, Deadline(0)) for step in (last, blocked, first)] == [None, None, 1]
    assert set(multiprocessing.active_children()) <= before


@needs_fork
def test_process_finishes_its_step_after_the_deadline_while_the_caller_is_busy():
    def step():
        checkpoint(1_000_000)
        return 1

    with OptionalSteps([[step]], Deadline(0), forked=True) as steps:
        assert steps.result(step, Deadline.after(60)) == 1


def test_ctrl_c_in_an_analysis_keeps_the_plan(monkeypatch):
    def interrupt(_):
        raise KeyboardInterrupt

    monkeypatch.setattr(RightsCount, "relying_pods", interrupt)
    plan = compare(ROUND, OPTIONS).optimal
    assert (len(plan.placed()), plan.stats.interrupted, plan.extra_rights_unknown) == (4, True, True)


def test_unfinished_count_of_rights_is_not_given_as_a_count():
    plan = with_extra_rights(replace(solve_round(ROUND, OPTIONS), note_seconds=0))
    assert (plan.extra_rights, plan.extra_rights_unknown) == ((), True)


@pytest.mark.parametrize("finish_seconds, n_finishes", [(1, 5.5), (4, 1.5), (20, 0)])
def test_search_leaves_time_only_for_the_analyses_that_can_end(finish_seconds, n_finishes):
    clock = round_clock.RoundClock(replace(OPTIONS, time_limit=60, workers=1))
    clock.analysis_finishes = analyses.Analyses(OPTIONS, None, is_comparison=True).finishes(
        build_cluster(ROUND)
    )
    clock.measured_finish = finish_seconds
    assert clock.analysis_seconds == n_finishes * finish_seconds


def test_round_without_possible_victims_leaves_no_time_for_analyses():
    snapshot = cluster(node("a", cpu="4"), pod("running").priority(10).on("a"), pod("new").priority(10))
    assert not analyses.Analyses(OPTIONS, None, is_comparison=True).finishes(build_cluster(snapshot))


def test_gang_that_starts_at_its_quorum_and_then_preempts_needs_no_extra_right():
    snapshot = cluster(
        *(node(name, cpu="4") for name in "abc"),
        pod("low").req(cpu="4").on("c"),
        group("g", gang=2, priority=10),
        pod("member").req(cpu="4").priority(10).member("g").times(3),
    )
    comparison = compare(snapshot, OPTIONS)
    assert (len(comparison.greedy.placed()), len(comparison.optimal.evictions)) == (3, 1)
    assert comparison.optimal.extra_rights == ()


def test_loading_does_not_count_against_the_limit():
    snapshot = ks.load("guard-at-the-value").snapshot
    plan = compare(snapshot, OPTIONS, waited=2 * OPTIONS.time_limit, without_violations=True).optimal
    assert plan.without_violations.proven
