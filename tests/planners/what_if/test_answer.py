"""The effect of what-if changes on pods, tiers, PDBs and DaemonSets."""

from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.builders.what_if import budget, changed, cluster, node, pod, workload

from kubestow.models.eviction_limits import EvictionLimits
from kubestow.outcomes.assumptions import of_changes
from kubestow.planners.what_if.answer import what_if, with_daemons_and_budgets
from kubestow.solver.api import solve, solve_both_rounds
from kubestow.solver.options import SolveOptions

OPTIONS = SolveOptions(workers=1, time_limit=30)
WEB = "ReplicaSet/web"


def solve_scenario(snapshot, *changes, groups=()):
    [outcome] = what_if(snapshot, [changed(snapshot, *changes, groups=groups)], OPTIONS).scenarios
    return outcome


def pod_changes(pods):
    return {item.pod.partition("/")[2]: (item.change, item.before, item.after) for item in pods}


FULL = pod("full", "n1", WEB, cpu="4", priority=10)
LOW = pod("low", "n1", WEB, cpu="4", priority=0)
TAKES_ALL = pod("p", cpu="4", priority=5)


@pytest.mark.parametrize(
    "objects, change, expected",
    [
        pytest.param(
            [node("n1"), FULL, TAKES_ALL],
            {"addNodes": "like:n1"},
            {"p": ("starts", None, "n1-new-1")},
            id="a new node lets a pod start",
        ),
        pytest.param(
            [node("n1"), TAKES_ALL],
            {"cordon": "n1"},
            {"p": ("waits", "n1", None)},
            id="cordon keeps a pod pending",
        ),
        pytest.param(
            [node("n1"), node("n2"), pod("q", "n2", WEB, cpu="4", priority=3)],
            {"remove": "n2"},
            {"q": ("moves", "n2", "n1")},
            id="a pod is recreated elsewhere",
        ),
        pytest.param(
            [node("n1"), node("n2"), FULL, pod("q", "n2", WEB, cpu="4", priority=3)],
            {"remove": "n2"},
            {"q": ("waits", "n2", None)},
            id="a recreated pod stays pending",
        ),
        pytest.param(
            [node("n1"), node("n2"), LOW, pod("q", "n2", WEB, cpu="4", priority=3)],
            {"remove": "n2"},
            {"q": ("moves", "n2", "n1"), "low": ("evicted", "n1", None)},
            id="a recreated pod preempts",
        ),
        pytest.param(
            [node("n1"), LOW, TAKES_ALL],
            {"addNodes": "like:n1"},
            {"p": ("moves", "n1", "n1-new-1"), "low": ("spared", None, "n1")},
            id="a former victim is spared",
        ),
        pytest.param(
            [node("n1"), LOW, TAKES_ALL],
            {"set": "pod/p", "field": "spec.priority", "value": 0},
            {"p": ("waits", "n1", None), "low": ("spared", None, "n1")},
            id="lower priority evicts no pod",
        ),
        pytest.param(
            [node("n1"), node("n2"), pod("q", "n2"), pod("d", "n2", "DaemonSet/agent")],
            {"zoneDown": "n2", "key": "kubernetes.io/hostname"},
            {"q": ("lost", "n2", None), "d": ("removed", "n2", None)},
            id="a bare pod is lost and a daemon is removed",
        ),
        pytest.param(
            [node("n1", cpu="3"), workload("Deployment", "web", cpu="2", replicas=0)],
            {"scale": "deploy/web", "replicas": 2},
            {"web-0": ("comes", None, "n1"), "web-1": ("queues", None, None)},
            id="new copies run or wait",
        ),
        pytest.param(
            [node("n1"), LOW, workload("ReplicaSet", "web", replicas=1)],
            {"scale": "rs/web", "replicas": 0},
            {"low": ("removed", "n1", None)},
            id="surplus replica is removed",
        ),
    ],
)
def test_scenario_reports_pod_changes(objects, change, expected):
    outcome = solve_scenario(cluster(*objects), change)
    # It does not matter which of two equal replicas stays pending.
    assert sorted(pod_changes(outcome.pods).values(), key=str) == sorted(expected.values(), key=str)
    assert sorted(pod_changes(outcome.greedy_pods).values(), key=str) == sorted(expected.values(), key=str)
    assert outcome.after.optimal.stats.verified
    assert outcome.after.greedy.stats.verified


def test_tiers_before_and_after_are_merged_in_order():
    before = cluster(node("n1"), LOW, TAKES_ALL)
    outcome = solve_scenario(
        before, {"set": "pod/p", "field": "spec.priority", "value": 7}, {"addNodes": "like:n1"}
    )
    rows = [
        (tier.name, tier.before and tier.before.optimal, tier.after and tier.after.optimal)
        for tier in outcome.tiers
    ]
    assert [row for row in rows if row[1] or row[2]] == [
        ("scheduled[priority=7]", None, 1),
        ("scheduled[priority=5]", 1, None),
        ("evicted[priority=5,victim=0]", 1, None),
    ]
    assert outcome.first_difference == "scheduled[priority=7]"


def test_scenario_reports_greedy_and_optimal_changes():
    # Greedy takes the emptier node, which the second pod needs.
    objects = [
        node("n1", cpu="5"),
        node("n2", cpu="4"),
        node("n3", cpu="9"),
        pod("web", "n3", WEB, cpu="4", priority=9),
        pod("data", cpu="5", priority=1, nodeSelector={"kubernetes.io/hostname": "n1"}),
    ]
    outcome = solve_scenario(cluster(*objects), {"remove": "n3"})
    assert pod_changes(outcome.pods) == {"web": ("moves", "n3", "n2")}
    assert pod_changes(outcome.greedy_pods) == {"web": ("moves", "n3", "n1"), "data": ("waits", "n1", None)}
    tier = next(tier for tier in outcome.tiers if tier.name == "scheduled[priority=1]")
    assert (tier.before.optimal, tier.before.greedy, tier.after.optimal, tier.after.greedy) == (1, 1, 1, 0)
    assert tier.after.bound == 1
    assert tier.after.proven


# -- what controllers add ------------------------------------------------------------


def agent(name, cpu="1", **template):
    return workload("DaemonSet", name, cpu=cpu, template=template)


def test_daemons_fill_new_nodes_in_priority_order():
    objects = [
        node("n1"),
        agent("small", "2", priority=1),
        agent("large", "3", priority=9),
        agent("elsewhere", nodeSelector={"zone": "z"}),
    ]
    before = cluster(*objects)
    after, daemons = with_daemons_and_budgets(before, changed(before, {"addNodes": "like:n1"}))
    assert daemons == ("shop/large-n1-new-1", "shop/small-n1-new-1")
    assert [item.spec.node_name for item in after.pods] == ["n1-new-1", None]


def test_daemons_reduce_capacity_of_new_nodes():
    objects = [node("n1"), FULL, pod("p", cpu="4")]
    add_node = {"addNodes": "like:n1"}
    assert solve_scenario(cluster(*objects), add_node).pods
    assert pod_changes(solve_scenario(cluster(*objects, agent("agent", "1")), add_node).pods) == {}


@pytest.mark.parametrize(
    "change, allowed",
    [
        pytest.param({"remove": "n1"}, 0, id="fewer healthy pods"),
        pytest.param({"scale": "deploy/web", "replicas": 1}, 0, id="fewer copies"),
        pytest.param({"set": "pdb/keep", "field": "spec.minAvailable", "value": 0}, 2, id="another budget"),
        pytest.param({"set": "pdb/keep", "field": "status.disruptionsAllowed", "value": 7}, 7, id="by hand"),
        pytest.param({"addNodes": "like:n1"}, 1, id="an unrelated change"),
    ],
)
def test_pdb_status_is_recomputed_after_change(change, allowed):
    pods = [pod("a", "n1", "ReplicaSet/web-1"), pod("b", "n2", "ReplicaSet/web-1")]
    before = cluster(
        node("n1"), node("n2"), workload("Deployment", "web", replicas=2), *pods, budget(minAvailable=1)
    )
    after, _ = with_daemons_and_budgets(before, changed(before, change))
    assert after.pod_disruption_budgets[0].status.disruptions_allowed == allowed


def test_unaffected_pdb_keeps_its_status():
    item = {**budget(minAvailable=1), "status": {"disruptionsAllowed": 5, "currentHealthy": 6}}
    before = cluster(node("n1"), pod("a", "n1", WEB), item)
    after, _ = with_daemons_and_budgets(before, changed(before, {"cordon": "n1"}))
    assert after.pod_disruption_budgets == before.pod_disruption_budgets


# -- Ctrl-C ------------------------------------------------------------


def interrupted(monkeypatch, solve_number, *, during_solve):
    """Solve the unchanged round (solve 1) and two scenarios (2 and 3), with Ctrl-C at one of these solves.

    Before a solve, Ctrl-C raises KeyboardInterrupt. During it, the solver returns a plan that is marked as
    interrupted.
    """
    solved = []

    def interruptible_solve(*arguments, **more):
        solved.append(1)
        if len(solved) == solve_number and not during_solve:
            raise KeyboardInterrupt
        optimal, greedy = solve_both_rounds(*arguments, **more)
        if len(solved) < solve_number:
            return optimal, greedy
        stats = optimal.plan.stats.model_copy(update={"interrupted": True})
        return replace(optimal, plan=optimal.plan.model_copy(update={"stats": stats})), greedy

    monkeypatch.setattr("kubestow.planners.what_if.answer.solve_both_rounds", interruptible_solve)
    before = cluster(node("n1"), node("n2"), TAKES_ALL)
    return what_if(before, [changed(before, {"cordon": name}) for name in ("n1", "n2")], OPTIONS)


@pytest.mark.slow
@pytest.mark.parametrize(
    "solve_number, during_solve, n_kept",
    [
        pytest.param(1, True, 0, id="first round: no scenario is solved"),
        pytest.param(2, True, 1, id="scenario: its best plan is kept"),
        pytest.param(2, False, 0, id="before a scenario has a plan"),
        pytest.param(3, False, 1, id="last scenario: earlier ones are kept"),
    ],
)
def test_interrupt_keeps_solved_scenarios(monkeypatch, solve_number, during_solve, n_kept):
    outcome = interrupted(monkeypatch, solve_number, during_solve=during_solve)
    assert (len(outcome.scenarios), outcome.interrupted) == (n_kept, True)


LAST_ROUND = 3  # after the unchanged round and the first scenario


def assert_first_of_two_scenarios_is_kept(begin):
    """Run two scenarios, of which the caller interrupts the second. Each round first calls `begin`."""
    before = cluster(node("n1"), node("n2"), TAKES_ALL)
    scenarios = [changed(before, {"cordon": name}) for name in ("n1", "n2")]
    try:
        outcome = what_if(before, scenarios, OPTIONS, begin=begin)
    except KeyboardInterrupt:
        pytest.fail("the interrupt discarded the finished scenario")
    assert (len(outcome.scenarios), outcome.interrupted) == (1, True)


def test_interrupt_while_a_scenario_is_announced_keeps_finished_scenarios():
    started_rounds = []

    def begin(name):
        started_rounds.append(name)
        if len(started_rounds) == LAST_ROUND:
            raise KeyboardInterrupt

    assert_first_of_two_scenarios_is_kept(begin)


@pytest.mark.parametrize("function", [with_daemons_and_budgets, of_changes])
def test_interrupt_between_solves_keeps_finished_scenarios(monkeypatch, function):
    started_rounds = []

    def interrupt_in_last_round(*arguments):
        if len(started_rounds) == LAST_ROUND:
            raise KeyboardInterrupt
        return function(*arguments)

    monkeypatch.setattr(f"kubestow.planners.what_if.answer.{function.__name__}", interrupt_in_last_round)
    assert_first_of_two_scenarios_is_kept(started_rounds.append)


def test_an_interrupt_before_any_plan_is_raised(monkeypatch):
    with pytest.raises(KeyboardInterrupt):
        interrupted(monkeypatch, 1, during_solve=False)


# -- properties -----------------------------------------------------------------

PODS = st.lists(
    st.tuples(st.sampled_from(["1", "2", "3"]), st.integers(0, 2), st.sampled_from(["", "n1", "n2"])),
    min_size=1,
    max_size=5,
)


def build_round(pod_specs):
    """Build two nodes and pods of various sizes and priorities; some run if they fit."""
    free_cpu = {"n1": 4, "n2": 4}
    pods = []
    for k, (cpu, priority, preferred_node) in enumerate(pod_specs):
        on = preferred_node if preferred_node and free_cpu[preferred_node] >= int(cpu) else ""
        if on:
            free_cpu[on] -= int(cpu)
        pods.append(pod(f"p{k}", on, WEB, cpu=cpu, priority=priority))
    return cluster(node("n1"), node("n2", "b"), *pods)


@pytest.mark.slow
@settings(max_examples=15, deadline=None)
@given(PODS)
def test_without_a_change_the_plans_are_the_same(pod_specs):
    before = build_round(pod_specs)
    nothing = {"uncordon": "n1"}
    outcome = what_if(before, [changed(before, nothing)], OPTIONS)
    assert outcome.scenarios[0].after == outcome.before
    assert (outcome.scenarios[0].pods, outcome.scenarios[0].greedy_pods) == ((), ())
    assert outcome.scenarios[0].first_difference is None


@pytest.mark.slow
@settings(max_examples=15, deadline=None)
@given(PODS, st.integers(1, 2))
def test_extra_node_never_worsens_resource_only_optimum(pod_specs, number):
    """Without spread, affinity and daemons, every earlier plan stays feasible."""
    outcome = solve_scenario(build_round(pod_specs), {"addNodes": "like:n1", "count": number})
    signs = [1 if tier.sense == "max" else -1 for tier in outcome.tiers]
    old = [sign * tier.before.optimal for sign, tier in zip(signs, outcome.tiers, strict=True)]
    new = [sign * tier.after.optimal for sign, tier in zip(signs, outcome.tiers, strict=True)]
    assert new >= old


@pytest.mark.slow
@settings(max_examples=15, deadline=None)
@given(PODS, st.sampled_from([{"remove": "n1"}, {"zoneDown": "b"}, {"cordon": "n2"}]))
def test_scenario_optimum_matches_solve(pod_specs, change):
    before = build_round(pod_specs)
    scenario = changed(before, change)
    outcome = what_if(before, [scenario], OPTIONS)
    assert outcome.before.optimal.vector() == solve(before, OPTIONS).vector()
    after, _ = with_daemons_and_budgets(before, scenario)
    assert outcome.scenarios[0].after.optimal.vector() == solve(after, OPTIONS).vector()


@pytest.mark.parametrize("limits_of", ["snapshot", "options"])
def test_outage_is_compared_under_the_same_eviction_limits(limits_of):
    limits = EvictionLimits(evictions=0)
    snapshot = cluster(node("n1"), node("n2", zone="b"), LOW, TAKES_ALL)
    options = OPTIONS
    if limits_of == "snapshot":
        snapshot = replace(snapshot, limits=limits)
    else:
        options = replace(OPTIONS, limits=limits)
    [outcome] = what_if(snapshot, [changed(snapshot, {"zoneDown": "b"})], options).scenarios
    assert not outcome.after.greedy.evictions
    assert not [note for note in outcome.notes if "--outage" in note]
