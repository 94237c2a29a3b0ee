"""A plan's bindings can be made now, and every other placement says what it waits for."""

from dataclasses import replace

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.plans import OPTIONS, VERY_SHORT
from support.builders.core import cluster, group, node, pod
from support.generators.families import TINY, cluster_or_skip
from support.generators.groups import small_groups, tiny_groups
from support.generators.rights import tiny_full_cards, tiny_full_racks
from support.generators.rounds import small
from support.generators.variants import group_preemption, held, terminating
from support.runners.apply import with_budget_preconditions
from support.sweeps import seeds

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.composites import gang_of
from kubestow.framework.state.moves import Bind, Deallocate, Leave, Mark
from kubestow.framework.state.state import State
from kubestow.models.plan import Binding, Stats
from kubestow.outcomes.apply import apply_move, deallocate, fits
from kubestow.outcomes.document import build_plan
from kubestow.outcomes.measures.group_rules import broken_groups
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.outcomes.replay import ReplayFailure, replay
from kubestow.planners.apply.requests import requests_of
from kubestow.planners.check.plans import check_plan
from kubestow.solver.api import solve, solve_greedy_round, solve_round
from kubestow.solver.decoder.deferring import apply_with_retries

NODES = (
    node("a", cpu="4", zone="a"),
    node("b", cpu="4", zone="b"),
    pod("old").req(cpu="4").on("b"),
)
MEMBER = pod("member").req(cpu="3").priority(10).member("train")
GANG = cluster(*NODES, group("train", gang=2, priority=10), MEMBER.times(2))
WEB = pod("web").req(cpu="1").priority(10).label(app="web")
WITHOUT_VICTIMS = ("tiny_packing", "tiny_shares")
GENERATORS = [*TINY, small, tiny_full_cards, tiny_full_racks, terminating(tiny_groups), held(tiny_groups)]


@pytest.mark.parametrize("seed", seeds(few=3, full=36))
@pytest.mark.parametrize("generator", [each for each in GENERATORS if each.__name__ not in WITHOUT_VICTIMS])
@retry_until_applicable
def test_bindings_are_valid_alone_and_leave_the_other_steps_valid(generator, seed):
    snapshot = generator(seed)
    cluster_or_skip(snapshot)
    solved = solve_round(snapshot, VERY_SHORT)
    indexed, outcome, plan = solved.cluster, solved.outcome, solved.plan
    require(outcome.victims and outcome.admissible)
    bindings = [Bind(indexed.pod_index[each.pod], indexed.node_index[each.node]) for each in plan.bindings]
    assert not broken_groups(indexed, {each.pod: each.node for each in bindings}, ())
    state = State.initial(indexed)
    first = deallocate(indexed, state, [move.claim for move in outcome.moves if isinstance(move, Deallocate)])
    for move in bindings:
        assert fits(indexed, state, move.pod, move.node, outcome.allocations)
        apply_move(indexed, state, move, outcome.allocations)
    reordered = dict.fromkeys((*first, *bindings, *outcome.moves))
    assert not apply_with_retries(indexed, reordered, outcome.allocations).rejected
    assert all(each.victims or each.waits_for for each in plan.nominations)
    check_no_gang_is_bound_in_part_during_an_eviction(indexed, plan)


@pytest.mark.parametrize("seed", seeds(few=10, full=120))
@pytest.mark.parametrize("generator", [small, *map(group_preemption, (tiny_groups, small_groups))])
@retry_until_applicable
def test_greedys_bindings_are_valid_alone(generator, seed):
    solved = solve_greedy_round(generator(seed))
    indexed, plan = solved.cluster, solved.plan
    require(plan.evictions)
    bindings = {indexed.pod_index[each.pod]: indexed.node_index[each.node] for each in plan.bindings}
    assert not broken_groups(indexed, bindings, ())
    assert not apply_with_retries(indexed, map(Bind, bindings, bindings.values()), {}).rejected
    assert all(each.victims or each.waits_for for each in plan.nominations)


def check_no_gang_is_bound_in_part_during_an_eviction(indexed, plan):
    n_evictions, evictions_before = 0, {}
    for request in requests_of(with_budget_preconditions(plan, indexed.snapshot)):
        if request.action == "bind":
            gang = gang_of(indexed, indexed.pod_index[plan.steps[request.step].bind])
            assert gang is None or evictions_before.setdefault(gang, n_evictions) == n_evictions
        elif request.step is not None and plan.steps[request.step].leave:
            n_evictions += 1


def plan_of(snapshot, *steps):
    """Return the replayed plan of steps, each a victim or a pod with its node."""
    indexed, moves = build_cluster(snapshot), []
    for name, *target in map(str.split, steps):
        i = indexed.pod_index[f"default/{name}"]
        moves += [Bind(i, indexed.node_index[target[0]])] if target else [Mark(i), Leave(i)]
    outcome = Outcome.without_roles(moves, {})
    plan = build_plan(indexed, outcome, evaluate_outcome(indexed, outcome), None, "optimal", Stats())
    replay(indexed, plan)
    return plan


def waits(plan):
    return {each.pod: each.waits_for for each in plan.nominations if each.waits_for}


def test_no_member_of_a_gang_binds_before_its_victim_leaves():
    plan = solve(GANG, OPTIONS)
    assert (plan.bindings, list(waits(plan).values())) == ((), [("default/old",)])


def test_replicas_wait_for_the_zone_that_is_full():
    plan = solve(cluster(*NODES, WEB.spread("zone").times(6)), OPTIONS)
    assert (len(plan.bindings), len(plan.nominations)) == (1, 5)
    assert all(
        key.startswith("default/web")
        for each in plan.nominations
        if each.node == "a"
        for key in each.waits_for
    )


def test_pod_that_fits_now_waits_if_it_would_block_a_nominated_pod():
    snapshot = cluster(*NODES, WEB.spread("zone"), WEB.named("sidecar").req(cpu="0"))
    assert waits(plan_of(snapshot, "old", "web b", "sidecar b")) == {"default/sidecar": ("default/web",)}
    assert waits(plan_of(snapshot, "old", "web b", "sidecar a")) == {}


def test_gang_is_held_during_the_eviction_for_another_pod():
    snapshot = replace(GANG, pods=(*GANG.pods, *cluster(WEB).pods))
    plan = plan_of(snapshot, "member-0 a", "old", "web b", "member-1 b")
    assert waits(plan) == {"default/member-0": ("default/member-1",), "default/member-1": ("default/old",)}
    assert [request.step for request in requests_of(plan) if request.action == "bind"] == [3, 0, 4]


def test_half_a_gang_fails_the_replay_unless_an_earlier_release_stored_it():
    plan = plan_of(GANG, "old", "member-0 a", "member-1 b")
    roles = {"bindings": (Binding(pod="default/member-0", node="a"),), "nominations": plan.nominations[1:]}
    with pytest.raises(ReplayFailure, match="with the bindings alone, gang default/train has only 1 of 2"):
        replay(build_cluster(GANG), plan.model_copy(update=roles))
    findings = check_plan(GANG, plan.model_copy(update={**roles, "immediate_bindings": False}))
    assert all(finding.holds is not False for finding in findings)
    assert any("before any eviction" in finding.claim for finding in findings)
