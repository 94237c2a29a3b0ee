"""DefaultPreemption: victims, node choice, PodDisruptionBudgets (PDBs), guards and nominations."""

import pytest
from support.builders.core import budget, node, pod
from support.runners.filters import PodProbe, profile, run_pass

from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.rules.budgets import budgets_of

PREEMPTOR = pod("p").req(cpu="2").priority(500)
"""Fills a node of two cores."""


def two_cpu_node(name="n"):
    return node(name, cpu="2")


def small(name, *, on="n", priority=100, app="low"):
    return pod(name).req(cpu="1").priority(priority).label(app=app).on(on)


def outcome(cycle):
    """Format a cycle as `node: victims (1 violate)`, or return its message if it nominated no node."""
    if cycle["result"] != "nominated":
        return cycle.get("message", cycle["result"])
    victims = ", ".join(key.partition("/")[2] for key in cycle["victims"])
    count = cycle["pdbViolations"]
    return f"{cycle['node']}: {victims}" + (f" ({count} violate)" if count else "")


def unschedulable_message(n, reason, preemption):
    """Return the message of an unschedulable pod."""
    return f"0/{n} nodes are available: {reason}. no new claims to deallocate, preemption: {preemption}"


def preemption_failure(n, *reasons):
    return f"0/{n} nodes are available: {', '.join(reasons)}."


NOT_HELPFUL = "Preemption is not helpful for scheduling"
NO_VICTIMS = "No preemption victims found for incoming pod"
INSUFFICIENT_CPU = "1 Insufficient cpu"


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [two_cpu_node(), small("v"), small("w"), PREEMPTOR],
            "n: v, w",
            id="all lower-priority pods are evicted if necessary",
        ),
        pytest.param(
            [two_cpu_node(), small("v", priority=1), small("w", priority=2), PREEMPTOR.req(cpu="1")],
            "n: v",
            id="higher-priority pod is reprieved first",
        ),
        pytest.param(
            [two_cpu_node(), small("v").started(5), small("w").started(50), PREEMPTOR.req(cpu="1")],
            "n: v",
            id="at equal priority the earlier start is more important",
        ),
        pytest.param(
            [two_cpu_node(), small("v"), small("w").started(1), PREEMPTOR.req(cpu="1")],
            "n: v",
            id="a pod without a start time counts as started now",
        ),
        pytest.param(
            [
                node("n", cpu="4"),
                small("v").req(cpu="1"),
                small("w", priority=200).req(cpu="3"),
                PREEMPTOR.req(cpu="1"),
            ],
            "n: v",
            id="reprieving a large pod evicts smaller ones",
        ),
        pytest.param(
            [two_cpu_node(), small("v", priority=500), small("w", priority=500), PREEMPTOR],
            unschedulable_message(1, INSUFFICIENT_CPU, preemption_failure(1, f"1 {NO_VICTIMS}")),
            id="pods of equal priority are not victims",
        ),
        pytest.param(
            [two_cpu_node(), small("v"), small("w", priority=900), PREEMPTOR],
            unschedulable_message(1, INSUFFICIENT_CPU, preemption_failure(1, INSUFFICIENT_CPU)),
            id="the filter's reason is reported if eviction does not help",
        ),
        pytest.param(
            [two_cpu_node(), small("v"), small("w"), PREEMPTOR.never()],
            unschedulable_message(1, INSUFFICIENT_CPU, "not eligible due to preemptionPolicy=Never."),
            id="preemptionPolicy Never selects no victims",
        ),
        pytest.param(
            [two_cpu_node(), two_cpu_node("m").taint("x"), small("v"), small("w"), PREEMPTOR],
            "n: v, w",
            id="a node that no eviction can help is not a candidate",
        ),
        pytest.param(
            [two_cpu_node("a").taint("x"), two_cpu_node("b").taint("x"), PREEMPTOR],
            unschedulable_message(
                2, "2 node(s) had untolerated taint(s)", preemption_failure(2, f"2 {NOT_HELPFUL}")
            ),
            id="no candidate at all",
        ),
        pytest.param(
            [two_cpu_node("a"), two_cpu_node("b").taint("x"), PREEMPTOR, small("v", on="a", priority=500)],
            unschedulable_message(
                2,
                "1 Insufficient cpu, 1 node(s) had untolerated taint(s)",
                preemption_failure(2, f"1 {NO_VICTIMS}", f"1 {NOT_HELPFUL}"),
            ),
            id="both kinds of nodes in one message, sorted as text",
        ),
        pytest.param(
            [two_cpu_node(), small("v").terminating(), small("w"), PREEMPTOR],
            "n: v, w",
            id="a terminating pod can be a victim",
        ),
    ],
)
def test_preemption_selects_victims_or_reports_reason(objects, expected):
    assert outcome(run_pass(*objects)["p"]) == expected


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [small("v", on="a"), small("w", on="b", app="x"), budget("keep", allowed=0, app="low")],
            "b: w",
            id="fewest violations come first",
        ),
        pytest.param(
            [small("v", on="a", priority=3), small("w", on="b", priority=2)],
            "b: w",
            id="second criterion is the highest victim priority",
        ),
        pytest.param(
            [
                small("v", on="a", priority=3).req(cpu="1"),
                small("v2", on="a", priority=2).req(cpu="1"),
                small("w", on="b", priority=3).req(cpu="1"),
                small("w2", on="b", priority=1).req(cpu="1"),
            ],
            "b: w, w2",
            id="third criterion is the sum of priorities",
        ),
        pytest.param(
            [
                small("v", on="a", priority=-(2**31)).req(cpu="1"),
                small("v2", on="a", priority=-(2**31)).req(cpu="1"),
                small("w", on="b", priority=-(2**31)).req(cpu="2"),
            ],
            "b: w",
            id="fourth criterion is the number of victims",
        ),
        pytest.param(
            [small("v", on="a").started(9), small("w", on="b").started(8)],
            "b: w",
            id="fifth criterion is the latest start",
        ),
        pytest.param([small("v", on="b"), small("w", on="a")], "a: w", id="last criterion is the node name"),
    ],
)
def test_preemption_ranks_candidate_nodes(objects, expected):
    assert outcome(run_pass(two_cpu_node("a"), two_cpu_node("b"), objects, PREEMPTOR)["p"]) == expected


def pods_by_importance():
    """A is more important than B, B than C."""
    return [
        small("a", priority=5).started(9),
        small("b", priority=5).started(8),
        small("c", priority=3).started(7),
    ]


@pytest.mark.parametrize(
    "pdbs, expected",
    [
        pytest.param(
            [budget("k", allowed=1, app="low")],
            "n: a",
            id="only allowed disruption goes to the highest priority",
        ),
        pytest.param(
            [budget("k", allowed=0, app="low")],
            "n: c (1 violate)",
            id="all violate, so the lowest priority is evicted",
        ),
        pytest.param(
            [budget("k", allowed=9, app="low")], "n: c", id="none violates, so the lowest priority is evicted"
        ),
        pytest.param(
            [budget("k", allowed=0, app="low").disrupted("c")],
            "n: c",
            id="already disrupted pod consumes no allowance",
        ),
        pytest.param([budget("k", {}, allowed=0)], "n: c", id="empty selector covers no pod"),
        pytest.param(
            [budget("k", allowed=0, app="low", namespace="other")],
            "n: c",
            id="a budget covers its own namespace",
        ),
        pytest.param(
            [budget("k", allowed=9, app="low"), budget("l", allowed=0, app="low")],
            "n: c (1 violate)",
            id="every covering budget must allow the eviction",
        ),
    ],
)
def test_preemption_minimises_pdb_violations(pdbs, expected):
    assert (
        outcome(run_pass(node("n", cpu="3"), pods_by_importance(), pdbs, PREEMPTOR.req(cpu="1"))["p"])
        == expected
    )


def test_pod_without_labels_matches_no_pdb():
    selector = {"matchExpressions": [{"key": "app", "operator": "DoesNotExist"}]}
    probe = PodProbe(
        two_cpu_node(),
        pod("v").on("n"),
        pod("w").label(x="y").on("n"),
        pod("p"),
        budget("k", selector, allowed=0),
    )
    v, w, _ = (info.index for info in probe.cluster.pods)
    assert budgets_of(probe.cluster, v) == ()
    assert [b.key for b in budgets_of(probe.cluster, w)] == ["default/k"]


# -- KEP-4664, the worked examples of the proposal: a guarded pod has priority 100 and the guard 1000 --


def guarded_pod(name, *, on="n"):
    """Return a pod whose PDBs only a preemptor of priority 1000 or more may violate (KEP-4664)."""
    return small(name, on=on).guard(1000)


EXHAUSTED_PDB = budget("k", allowed=0, app="low")
GUARDED = "1 node(s) had pods guarded by allowDisruptionByPriorityGreaterThanOrEqual: {}"
GUARDED_MESSAGE = unschedulable_message(1, INSUFFICIENT_CPU, preemption_failure(1, GUARDED.format(1000)))


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [two_cpu_node(), guarded_pod("v"), guarded_pod("w"), EXHAUSTED_PDB, PREEMPTOR],
            GUARDED_MESSAGE,
            id="guarded pods with an exhausted PDB stay",
        ),
        pytest.param(
            [two_cpu_node(), guarded_pod("v"), guarded_pod("w"), EXHAUSTED_PDB, PREEMPTOR.priority(1000)],
            "n: v, w (2 violate)",
            id="a preemptor of the guard's priority may break the budget",
        ),
        pytest.param(
            [
                two_cpu_node(),
                guarded_pod("v").started(1),
                guarded_pod("w").started(9),
                budget("k", allowed=1, app="low"),
                PREEMPTOR.req(cpu="1"),
            ],
            "n: v",
            id="at equal priority the pod that started later uses the last disruption",
        ),
        pytest.param(
            [
                two_cpu_node(),
                guarded_pod("v"),
                guarded_pod("w"),
                budget("k", allowed=1, app="low"),
                PREEMPTOR,
            ],
            GUARDED_MESSAGE,
            id="second eviction would violate the PDB",
        ),
        pytest.param(
            [
                two_cpu_node(),
                two_cpu_node("m"),
                guarded_pod("v"),
                guarded_pod("w"),
                EXHAUSTED_PDB,
                small("x", on="m", app="batch").req(cpu="2"),
                budget("b", allowed=0, app="batch"),
                PREEMPTOR,
            ],
            "m: x (1 violate)",
            id="unguarded pod is evicted despite its exhausted PDB",
        ),
        pytest.param(
            [
                two_cpu_node(),
                small("v").guard(2_000_000_000).req(cpu="2"),
                EXHAUSTED_PDB,
                PREEMPTOR.priority(1_999_999_999),
            ],
            unschedulable_message(1, INSUFFICIENT_CPU, preemption_failure(1, GUARDED.format(2_000_000_000))),
            id="highest guard resists the highest user priority",
        ),
        pytest.param(
            [
                two_cpu_node(),
                small("v").guard(2_000_000_000).req(cpu="2"),
                EXHAUSTED_PDB,
                PREEMPTOR.priority(2_000_000_000),
            ],
            "n: v (1 violate)",
            id="system priority overrides the highest guard",
        ),
        pytest.param(
            [two_cpu_node(), small("v").guard(101).req(cpu="2"), EXHAUSTED_PDB, PREEMPTOR.priority(101)],
            "n: v (1 violate)",
            id="guard just above the pod's priority has no effect",
        ),
        pytest.param(
            [two_cpu_node(), guarded_pod("v"), guarded_pod("w"), PREEMPTOR],
            "n: v, w",
            id="without a budget nothing is guarded",
        ),
        # Guards ignore terminating pods, but the count of violations includes them.
        pytest.param(
            [
                two_cpu_node(),
                guarded_pod("v").started(9),
                guarded_pod("w").started(1).terminating(),
                budget("k", allowed=1, app="low"),
                PREEMPTOR,
            ],
            "n: v, w (1 violate)",
            id="a terminating pod leaves the last disruption to a guarded pod",
        ),
        pytest.param(
            [
                two_cpu_node(),
                guarded_pod("v").terminating(),
                guarded_pod("w").terminating(),
                EXHAUSTED_PDB,
                PREEMPTOR,
            ],
            "n: v, w (2 violate)",
            id="a guard does not protect a terminating pod",
        ),
        pytest.param(
            [
                node("n", cpu="3"),
                guarded_pod("v").priority(5),
                small("w", priority=9),
                small("x", priority=9),
                budget("k", allowed=1, app="low"),
                PREEMPTOR.req(cpu="3"),
            ],
            "n: w, x, v (2 violate)",
            id="guarded victim uses the allowance and others violate",
        ),
        pytest.param(
            [
                two_cpu_node(),
                guarded_pod("v").priority(50),
                small("w", priority=5),
                budget("k", allowed=1, app="low"),
                PREEMPTOR,
            ],
            GUARDED_MESSAGE,
            id="lower-priority unguarded pod may use the allowance first",
        ),
    ],
)
def test_guard_prevents_pdb_violation(objects, expected):
    assert outcome(run_pass(*objects)["p"]) == expected


def test_guards_are_ignored_without_the_gate():
    objects = [two_cpu_node(), guarded_pod("v"), guarded_pod("w"), EXHAUSTED_PDB, PREEMPTOR]
    disabled = run_pass(*objects, gates="DisruptionPolicyInPriorityClass=false")["p"]
    assert outcome(disabled) == "n: v, w (2 violate)"


def test_guarded_victims_consume_pdb_immediately():
    # The first preemptor uses up the PDB. That protects the second victim only if guarded.
    objects = [
        two_cpu_node("a"),
        two_cpu_node("b"),
        budget("k", allowed=1, app="low"),
        PREEMPTOR,
        PREEMPTOR.named("q"),
    ]
    victims = [small("v", on="a").req(cpu="2"), small("w", on="b").req(cpu="2")]
    guarded = run_pass(*objects, [victim.guard(1000) for victim in victims])
    assert outcome(guarded["p"]) == "a: v"
    assert guarded["q"]["result"] == "unschedulable"
    unguarded = run_pass(*objects, victims)
    assert [outcome(cycle) for cycle in unguarded.values()] == ["a: v", "b: w"]


def test_pdb_tracker_charges_victim_once_and_stops_at_zero():
    probe = PodProbe(
        two_cpu_node(), guarded_pod("v"), guarded_pod("w"), PREEMPTOR, budget("k", allowed=1, app="low")
    )
    pdb_tracker = PdbTracker(probe.cluster)
    v, w = (probe.cluster.pod_index[f"default/{name}"] for name in "vw")
    pdb_tracker.charge([v, v])
    [pdb] = budgets_of(probe.cluster, w)
    assert list(pdb_tracker.allowed) == [0]
    assert pdb_tracker.budgets_to_charge(v) == []
    assert pdb_tracker.budgets_to_charge(w) == [pdb.index]
    pdb_tracker.charge([w])
    assert list(pdb_tracker.allowed) == [0]


# -- nominations --


def test_nomination_blocks_pods_of_equal_or_lower_priority():
    objects = [
        two_cpu_node(),
        small("v").req(cpu="2"),
        PREEMPTOR,
        PREEMPTOR.named("q"),
        PREEMPTOR.named("z").priority(50),
    ]
    cycles = run_pass(*objects)
    assert outcome(cycles["p"]) == "n: v"
    assert outcome(cycles["q"]) == unschedulable_message(
        1, INSUFFICIENT_CPU, preemption_failure(1, INSUFFICIENT_CPU)
    )
    assert outcome(cycles["z"]) == unschedulable_message(
        1, INSUFFICIENT_CPU, preemption_failure(1, f"1 {NO_VICTIMS}")
    )


def test_preemptor_with_terminating_victims_is_not_eligible():
    terminating_victim = (
        small("v")
        .req(cpu="2")
        .terminating()
        .condition("DisruptionTarget", "True", reason="PreemptionByScheduler")
    )
    cycle = run_pass(
        two_cpu_node(),
        two_cpu_node("m"),
        terminating_victim,
        small("w", on="m").req(cpu="2"),
        PREEMPTOR.nominated("n"),
    )["p"]
    assert outcome(cycle) == unschedulable_message(
        2, "2 Insufficient cpu", "not eligible due to a terminating pod on the nominated node."
    )


def test_a_pod_that_terminates_for_another_reason_does_not_block():
    cycle = run_pass(
        two_cpu_node(),
        two_cpu_node("m"),
        small("v").req(cpu="2").terminating(),
        small("w", on="m", priority=1).req(cpu="2"),
        PREEMPTOR.nominated("n"),
    )["p"]
    assert outcome(cycle) == "m: w"


def test_unresolvable_nominated_node_does_not_block_preemption():
    terminating_victim = (
        small("v")
        .req(cpu="2")
        .terminating()
        .condition("DisruptionTarget", "True", reason="PreemptionByScheduler")
    )
    cycle = run_pass(
        two_cpu_node().taint("x"),
        two_cpu_node("m"),
        terminating_victim,
        small("w", on="m").req(cpu="2"),
        PREEMPTOR.nominated("n"),
    )["p"]
    assert outcome(cycle) == "m: w"


def test_nominated_node_is_tried_first_without_scoring():
    cycle = run_pass(two_cpu_node("a"), two_cpu_node("b"), PREEMPTOR.nominated("b"))["p"]
    assert (cycle["node"], cycle["feasible"], cycle["filter"]) == ("b", ["b"], {})
    assert "scores" not in cycle


def test_preemptor_clears_lower_priority_nominations():
    cycles = run_pass(
        two_cpu_node(), small("v").req(cpu="2"), PREEMPTOR, PREEMPTOR.named("q").priority(200).nominated("n")
    )
    assert cycles["p"]["clearedNominations"] == ["default/q"]


def test_nominations_survive_if_all_victims_were_terminating():
    cycles = run_pass(
        two_cpu_node(),
        small("v").req(cpu="2").terminating(),
        PREEMPTOR,
        PREEMPTOR.named("q").priority(200).nominated("n"),
    )
    assert outcome(cycles["p"]) == "n: v"
    assert "clearedNominations" not in cycles["p"]


def test_profile_can_disable_preemption():
    disabled = profile(postFilter={"disabled": [{"name": "DefaultPreemption"}]})
    cycle = run_pass(two_cpu_node(), small("v").req(cpu="2"), PREEMPTOR, configuration=disabled)["p"]
    assert cycle["message"] == "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate"


def test_preemption_stops_at_candidate_limit():
    one_candidate = profile(
        args={"DefaultPreemption": {"minCandidateNodesPercentage": 0, "minCandidateNodesAbsolute": 1}}
    )
    objects = [
        two_cpu_node("a"),
        two_cpu_node("b"),
        small("v", on="a").req(cpu="2"),
        small("w", on="b", priority=1).req(cpu="2"),
        PREEMPTOR,
    ]
    assert outcome(run_pass(*objects)["p"]) == "b: w"
    assert outcome(run_pass(*objects, configuration=one_candidate)["p"]) == "a: v"


def candidate_percentage(percentage):
    args = {"minCandidateNodesPercentage": percentage, "minCandidateNodesAbsolute": 0}
    return profile(args={"DefaultPreemption": args})


TWO_CANDIDATES = [
    two_cpu_node("a"),
    two_cpu_node("b"),
    small("v", on="a").req(cpu="2"),
    small("w", on="b", priority=1).req(cpu="2"),
    PREEMPTOR,
]


def test_candidate_percentage_ignores_nodes_where_preemption_cannot_help():
    cordoned = [two_cpu_node(name).cordoned() for name in "cd"]
    cycles = run_pass(*TWO_CANDIDATES, *cordoned, configuration=candidate_percentage(50))
    assert outcome(cycles["p"]) == "a: v"


def test_percentage_that_rounds_to_no_candidate_prevents_preemption():
    without_victim = [two_cpu_node("c"), small("peer", on="c", priority=500)]
    cycles = run_pass(*TWO_CANDIDATES, *without_victim, configuration=candidate_percentage(10))
    failure = preemption_failure(3, f"1 {NO_VICTIMS}", f"2 {NOT_HELPFUL}")
    assert outcome(cycles["p"]) == unschedulable_message(3, "3 Insufficient cpu", failure)
