"""The reprieve of needless victims, and the relocation of new pods by their preferences."""

import math

import pytest
from support.assertions.plans import solve_and_replay
from support.builders.core import cluster, node, pod
from support.generators.families import TINY, cluster_or_skip

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import Bind, Leave, Mark
from kubestow.outcomes.measures.soft_constraints import unmet_soft_constraints
from kubestow.outcomes.objective import end_state, evaluate_outcome
from kubestow.outcomes.outcome import Outcome
from kubestow.outcomes.replay import inadmissible, replay_moves
from kubestow.runtime.deadline import NEVER
from kubestow.solver.decoder.deferring import apply_with_retries
from kubestow.solver.polish import reprieve
from kubestow.solver.polish.candidate import EditablePlan, apply_by_bisection
from kubestow.solver.polish.filling import fill_free_capacity
from kubestow.solver.polish.relocation import relocate

WEB = pod("web").label(app="web").req(cpu="1")


def plan_of(*objects, nodes):
    """Return the plan that evicts every running pod and binds the queue to the nodes with these indices."""
    index = build_cluster(cluster(*objects))
    evictions = [step(i) for i in index.bound for step in (Mark, Leave)]
    bindings = [Bind(i, n) for i, n in zip(index.pending, nodes, strict=True)]
    outcome = apply_with_retries(index, [*evictions, *bindings]).outcome()
    return EditablePlan(index, outcome, evaluate_outcome(index, outcome), "none")


def unmet(plan):
    counts = unmet_soft_constraints(plan.cluster, end_state(plan.cluster, plan.outcome), plan.outcome.placed)
    return {kind: count for kind, count in counts if count}


@pytest.mark.parametrize(
    "few_steps", [0, 40], ids=["long plan: its order is kept", "short plan: other orders are tried"]
)
@pytest.mark.parametrize(
    "new",
    [
        WEB.req(cpu="3"),
        WEB.host_port(80),
        WEB.anti("hostname", {"app": "old"}),
        WEB.spread("zone", select={"app": "old"}),
    ],
    ids=["cpu", "port", "anti-affinity", "spread"],
)
def test_only_needed_victims_stay_evicted(new, few_steps, monkeypatch):
    monkeypatch.setattr(reprieve, "_FEW_STEPS", few_steps)
    old = pod("old").label(app="old").host_port(80).req(cpu="2").on("a")
    bystander = pod("bystander").req(cpu="1").priority(1).on("a")
    nodes = node("a", zone="1"), node("b", zone="2")
    plan = plan_of(*nodes, old, bystander, new.label(app="old").priority(10), nodes=[0])
    reprieve.reprieve(plan)
    assert [plan.cluster.pods[v].key for v in plan.outcome.victims] == ["default/old"]


@pytest.mark.parametrize(
    "replica, unmet_before",
    [
        (WEB.prefer_anti(100, "hostname", {"app": "web"}), {"pod_anti_affinity": 2}),
        (WEB.spread("zone", when="ScheduleAnyway"), {"topology_spread": 1}),
        (WEB.prefer_nodes(100, "zone", "In", "2"), {"node_affinity": 2}),
    ],
)
@pytest.mark.parametrize("fillers", [0, 2], ids=["by relocation", "by a swap"])
def test_soft_constraints_are_met(replica, unmet_before, fillers):
    nodes = node("a", zone="1", cpu="2"), node("b", zone="2", cpu="2")
    others = [pod(f"other-{k}").req(cpu="1") for k in range(fillers)]
    plan = plan_of(*nodes, replica.times(2), *others, nodes=[0, 0] + [1] * fillers)
    costs = plan.value.costs
    assert unmet(plan) == unmet_before
    relocate(plan, baseline={}, seconds=math.inf)
    assert (unmet(plan), plan.value.costs) == ({}, costs)


def test_pods_leave_a_node_with_a_soft_taint():
    plan = plan_of(node("a").taint("old", effect="PreferNoSchedule"), node("b"), WEB, nodes=[0])
    assert unmet(plan) == {"taints": 1}
    relocate(plan, baseline={}, seconds=math.inf)
    assert plan.outcome.placed == {0: 1}


def test_pods_keep_greedys_node_if_that_costs_nothing():
    tight = [node(f"tight-{k}", cpu="2").label(pool="tight") for k in range(2)]
    packed = [pod(f"p{k}").req(cpu=cpu).select(pool="tight") for k, cpu in enumerate("112")]
    spare = [node(f"spare-{k}").label(pool="spare") for k in range(3)]
    plans = solve_and_replay(cluster(*tight, *spare, *packed, WEB.select(pool="spare").times(5)))
    optimal_web_nodes, greedy_web_nodes = (
        {p: n for p, n in plan.placed().items() if "web" in p} for plan in plans
    )
    assert [len(plan.placed()) for plan in plans] == [3 + 5, 2 + 5]  # greedy strands p2
    assert optimal_web_nodes == greedy_web_nodes


def test_bisection_isolates_the_edits_that_fail():
    assert apply_by_bisection(range(9), lambda edits: {2, 7}.isdisjoint(edits)) == [2, 7]


def filled_from_nothing(index):
    plan = EditablePlan(index, Outcome(), evaluate_outcome(index, Outcome()), "none")
    fill_free_capacity(plan, build_problem(index), NEVER)
    return plan


def test_free_capacity_is_filled_by_priority_and_scores():
    pods = pod("low").req(cpu="2"), WEB.req(cpu="2").priority(5).times(2), pod("small").req(cpu="1")
    index = build_cluster(cluster(node("a", cpu="2"), node("b", cpu="3"), *pods))
    placed = filled_from_nothing(index).outcome.placed
    assert {index.pods[i].pod.name: n for i, n in placed.items()} == {"web-0": 1, "web-1": 0, "small": 1}


@pytest.mark.parametrize("seed", range(10))
@pytest.mark.parametrize("generate", TINY, ids=lambda generate: generate.__name__)
def test_filled_plan_is_valid_and_admissible(generate, seed):
    plan = filled_from_nothing(cluster_or_skip(generate(seed)))
    assert not replay_moves(plan.cluster, plan.outcome.moves, plan.outcome.allocations).error
    assert not list(inadmissible(plan.cluster, plan.outcome.moves))
