"""`drain` and `rebalance` follow the same rules for moves. Most cases empty zone x into zone y.

Nodes have 4 CPUs. Pods request 1 by default, and have the label that `budget()` selects. `replicas("aab")` is
a workload with two pods on node a and one on b.
"""

import pytest
from support.builders.lifecycle import (
    HOST,
    MEMBER,
    ONE_GPU,
    USES_DISK,
    USES_GPU,
    cluster,
    disk,
    gang,
    gpus,
    in_zone,
    manifest,
    quota,
    replicas,
    spread,
)
from support.builders.what_if import budget, node, pod, workload

import kubestow
from kubestow.encoders.build import build_problem
from kubestow.framework.state.moves import Bind, Leave, Mark
from kubestow.outcomes.packing import first_node
from kubestow.planners.rebalance.decoding import outcome_of, passes_replay
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.planners.rebalance.search import MoveSearch
from kubestow.planners.rebalance.starts import try_moving
from kubestow.solver.failures import STRICT_ENV_VAR, collecting_errors
from kubestow.solver.options import SolveOptions

NODES = [node("a", "x"), node("b", "x"), node("c", "y"), node("d", "y")]
# These pods have no controller and cannot move, so only a and b can be freed. They leave 3 CPUs on c and d.
ANCHORS = [pod(f"anchor-{name}", name, labels={"app": "anchor"}) for name in "cd"]
IGNORE = {"rules": [{"action": "Ignore", "onPodConditions": [{"type": "DisruptionTarget"}]}]}
FAIL = {"rules": [{"action": "FailJob", "onExitCodes": {"operator": "NotIn", "values": [0]}}]}
STUCK = pod("stuck", "a", "ReplicaSet/web", phase="Pending")
UNREADY = STUCK | {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "False"}]}}


def nominees(priority):
    return [pod(f"vip-{n}", cpu="3", priority=priority) | {"status": {"nominatedNodeName": n}} for n in "cd"]


def linked_gang(zones):
    """Return a gang in zone x whose PodGroup holds that zone's device."""
    results = [{"request": "r", "driver": "gpu.example.com", "pool": "x", "device": "d0"}]
    status = {
        "allocation": {"devices": {"results": results}, "nodeSelector": in_zone("x")},
        "reservedFor": [
            {"apiGroup": "scheduling.k8s.io", "resource": "podgroups", "name": "gang", "uid": "g"}
        ],
    }
    group = gang(2, **USES_GPU) | {
        "status": {"resourceClaimStatuses": [{"name": "gpu", "resourceClaimName": "link"}]}
    }
    return [
        group,
        manifest("ResourceClaim", "link", spec=ONE_GPU, status=status),
        *gpus(zones),
        *replicas("ab", cpu="3", template=MEMBER | USES_GPU),
    ]


GANG = replicas("ab", cpu="3", template=MEMBER)
TIMED = {"scopes": ["Terminating"]}  # this quota scope excludes the anchor pods
# The replacements request the template's 1 CPU each, which is more than the running pods do.
GROWING = [
    workload("Job", "web", cpu="1", template={"activeDeadlineSeconds": 9}),
    pod("p", "a", "Job/web", cpu="500m", activeDeadlineSeconds=9),
    pod("q", "b", "Job/web", cpu="750m", activeDeadlineSeconds=9),
]
# name -> (objects, whether a and b can both be emptied)
CASES = {
    "Pending ignores budgets": ([STUCK, budget(minAvailable=1)], True),
    "unready pod respects budgets": ([UNREADY, budget(minAvailable=1)], False),
    "unready pod with AlwaysAllow": (
        [UNREADY, budget(minAvailable=1, unhealthyPodEvictionPolicy="AlwaysAllow")],
        True,
    ),
    "a replacement reopens the budget": ([*replicas("a"), UNREADY, budget(minAvailable=1)], True),
    "replacement cannot cover a larger deficit": ([*replicas("a"), STUCK, budget(minAvailable=2)], False),
    "nominated capacity": ([*replicas("a"), *nominees(9)], False),
    "nominated at a lower priority": ([*replicas("a"), *nominees(-1)], True),
    "Job with enough retries": (replicas("ab", "Job", backoffLimit=2), True),
    "Job with too few retries": (replicas("ab", "Job", backoffLimit=1), False),
    "Job that ignores disruptions": (replicas("a", "Job", backoffLimit=0, podFailurePolicy=IGNORE), True),
    "Job that fails on a kill": (replicas("a", "Job", podFailurePolicy=FAIL), False),
    "template names the node": (replicas("a", template={"nodeName": "a"}), False),
    "template is larger": ([workload("ReplicaSet", "web", cpu="4"), pod("p", "a", "ReplicaSet/web")], False),
    "template is smaller": ([workload("ReplicaSet", "web"), pod("p", "a", "ReplicaSet/web", cpu="4")], True),
    "quota is full": ([*replicas("ab"), quota({"pods": "4"})], True),
    "quota is exceeded": ([*replicas("ab"), quota({"pods": "3"})], False),
    "quota takes both larger replacements": ([*GROWING, quota({"cpu": "2"}, **TIMED)], True),
    "quota takes either, not both": ([*GROWING, quota({"cpu": "1900m"}, **TIMED)], False),
    "shared disk": ([*disk(), *replicas("aa", template=USES_DISK)], True),
    "shared disk, no node for both": ([*disk(), *replicas("aa", cpu="2", template=USES_DISK)], False),
    "shared disk, one at a time": (
        [*disk(), *replicas("aa", template=USES_DISK), budget(maxUnavailable=1)],
        False,
    ),
    "ReadWriteMany": ([*disk("ReadWriteMany"), *replicas("aa", cpu="2", template=USES_DISK)], True),
    "gang": ([gang(2), *GANG], True),
    "gang, one at a time": ([gang(2), *GANG, budget(maxUnavailable=1)], False),
    "gang evicted whole": ([gang(2, disruptionMode="PodGroup"), *GANG], True),
    "gang with its claim": (linked_gang("xy"), True),
    "gang without another device": (linked_gang("x"), False),
}


@pytest.mark.parametrize("objects, possible", CASES.values(), ids=CASES)
def test_drain_and_rebalance_agree_on_emptying_zone(objects, possible):
    snapshot = cluster(*NODES, *ANCHORS, *objects)
    drained = kubestow.drain(snapshot, ["a", "b"], workers=1).answer
    assert (drained.verdict, drained.in_name_order.finished) == (
        "possible" if possible else "impossible",
        possible,
    )
    assert drained.assumptions
    moved = kubestow.rebalance(snapshot, "free-nodes", workers=1)
    free_nodes = moved.answer.optimal.tiers[0].value
    assert (free_nodes == 2) == possible
    assert moved.answer.optimal.proven
    assert kubestow.check(moved, snapshot).holds


@pytest.mark.parametrize(
    "objects", [[gang(2), *GANG], [gang(2, disruptionMode="PodGroup"), *GANG], linked_gang("xy")]
)
def test_draining_one_node_takes_the_rest_of_the_gang_along(objects):
    snapshot = cluster(*NODES, *objects)
    answer = kubestow.drain(snapshot, ["a"], workers=1)
    assert {step.node for step in answer.answer.steps if step.bind} == {"c", "d"}
    assert "gang members on other nodes are evicted too: shop/web-1" in answer.answer.assumptions
    assert kubestow.check(answer, snapshot).holds


@pytest.mark.parametrize("rolling", [None, 1])
@pytest.mark.parametrize(
    "rule, verdict",
    [
        ({}, "impossible"),
        ({"nodeTaintsPolicy": "Honor"}, "possible"),
        ({"fallbackCriteria": ["PreemptionFailed"]}, "possible"),
        ({"fallbackCriteria": ["NodeProvisioningFailed"]}, "impossible"),
    ],
)
def test_spread_constraint_decides_drain_verdict(rule, verdict, rolling):
    snapshot = cluster(
        *NODES[:3], *replicas("aabbcc", template=spread(HOST, **rule)), budget(maxUnavailable=1)
    )
    answer = kubestow.drain(snapshot, ["a"], rolling=rolling, workers=1).answer
    assert answer.verdict == verdict
    assert sorted(step.node for step in answer.steps if step.bind) == (
        ["b", "c"] if verdict == "possible" else []
    )


def test_moved_replicas_stay_apart_if_they_prefer_to():
    snapshot = cluster(
        *NODES, *ANCHORS, *replicas("ab", template=spread(HOST, whenUnsatisfiable="ScheduleAnyway"))
    )
    assert {
        move.target for move in kubestow.rebalance(snapshot, "free-nodes", workers=1).answer.optimal.moves
    } == {"c", "d"}


def test_a_node_that_gets_a_pending_pod_is_not_freed():
    answer = kubestow.rebalance(
        cluster(*NODES[:2], *replicas("ab"), pod("big", cpu="4")), "admit", workers=1
    ).answer.optimal
    assert (len(answer.bindings), answer.freed) == (1, ())


def problem_of(*objects):
    round_ = move_round(cluster(*NODES, *objects), MoveRequest(goal="free-nodes"))
    return build_problem(round_.cluster, mobility=round_.mobility)


def evict(problem, name):
    """Return the steps that evict a pod."""
    index = problem.cluster.pod_index[f"shop/{name}"]
    return [Mark(index), Leave(index)]


def bind_replacement(problem, name, node_name):
    """Return the step that binds the replacement of a pod."""
    replacement = problem.mobility.replacement_by_pod[problem.cluster.pod_index[f"shop/{name}"]]
    return Bind(replacement, problem.cluster.node_index[node_name])


def test_a_candidate_that_fails_the_replay_is_reported_and_not_kept(monkeypatch):
    monkeypatch.delenv(STRICT_ENV_VAR)
    problem = problem_of(*replicas("ab", cpu="3"))
    state = MoveSearch(problem, SolveOptions()).state
    # Node b already runs a pod of 3 CPUs, so a second one does not fit.
    overfilling = [*evict(problem, "web-0"), bind_replacement(problem, "web-0", "b")]
    with collecting_errors() as notes:
        assert not state.offer(*outcome_of(problem, overfilling)).within_limits
    assert "internal error: RuntimeError: a candidate plan failed its replay" in notes[0]
    assert not state.incumbent.best.moves


def test_a_heuristic_never_returns_a_pod_to_its_node():
    problem = problem_of(*replicas("a"))
    _, steps = try_moving(
        problem,
        problem.state.copy(),
        pods=[problem.cluster.pod_index["shop/web-0"]],
        within=~problem.mobility.cannot_be_freed,  # all four nodes, including a
        choose=first_node,
    )
    assert steps[-1] == bind_replacement(problem, "web-0", "b")


def test_a_partly_bound_gang_does_not_reopen_its_budget():
    problem = problem_of(gang(3), *replicas("aaa", template=MEMBER), budget(maxUnavailable=2))
    bind_0, bind_1, bind_2 = (bind_replacement(problem, f"web-{k}", "b") for k in range(3))
    start = [*evict(problem, "web-0"), *evict(problem, "web-1"), bind_0]
    # The first replacement starts only together with the second, so until then two pods are unavailable.
    assert passes_replay(problem, [*start, bind_1, *evict(problem, "web-2"), bind_2])
    assert not passes_replay(problem, [*start, *evict(problem, "web-2"), bind_1, bind_2])
