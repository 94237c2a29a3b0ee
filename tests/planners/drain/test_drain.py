"""Drains of tiny clusters: verdicts, move counts and proofs of impossibility."""

from dataclasses import dataclass, field

import pytest
from support.builders.core import budget, cluster, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, slice_on, template
from support.builders.movable_pods import move_cluster_of, parse_steps
from support.builders.storage import claim as volume_claim
from support.builders.storage import volume
from support.runners.drains import drain

from kubestow.models.kubernetes.policy import PodDisruptionBudget
from kubestow.models.lifecycle.budget_status import with_recounted_budgets
from kubestow.models.moves import MoveOptions
from kubestow.models.results.drain import Shortage
from kubestow.outcomes.depth_first import Verdict
from kubestow.outcomes.replay import ReplayFailure
from kubestow.planners.drain.drain_steps import check_drained, drain_errors
from kubestow.planners.drain.every_order import EveryOrder
from kubestow.planners.drain.proofs import searched_obstacles
from kubestow.planners.drain.rounds import DrainSolver
from kubestow.planners.moves.replay import changes_of
from kubestow.planners.moves.task import DrainOptions, task_of
from kubestow.runtime.deadline import Deadline
from kubestow.runtime.progress import ignore_progress
from kubestow.solver.options import SolveOptions

SEARCH = SolveOptions(workers=1)
V = pod("v").label(app="web").owned().req(cpu="2").on("a")
W = V.named("w")
DB = pod("x").label(app="db").owned().anti("zone").on("a")
ZONES = (node("a", zone="1"), node("b", zone="2"), node("c", zone="3"), node("d", zone="2"))
ONE_WEB = budget("web", allowed=1, app="web")


@dataclass(frozen=True)
class DrainCase:
    """A cluster, a drain and its expected result.

    `kind` is the kind of obstacle. `by_name` says whether the baseline, which drains in name order, finishes.
    """

    objects: tuple
    nodes: str
    verdict: str
    moves: int = 0
    waits: int = 0
    kind: str | None = None
    rolling: int | None = None
    by_name: bool = False
    options: dict = field(default_factory=dict)


CASES = {
    "an empty node is drained": DrainCase((node("a"), node("b")), "a", "possible", by_name=True),
    "two pods move together": DrainCase((node("a"), node("b"), V, W), "a", "possible", 2, by_name=True),
    "budget allows one move at a time": DrainCase(
        (node("a"), node("b"), V, W, ONE_WEB), "a", "possible", 2, by_name=True
    ),
    "a budget that allows nothing": DrainCase(
        (node("a"), node("b"), V, budget("web", allowed=0, app="web")), "a", "impossible", kind="budget"
    ),
    "no room": DrainCase((node("a"), node("b", cpu="3"), V, W), "a", "impossible", kind="room"),
    "no node is left": DrainCase((node("a"), V), "a", "impossible", kind="room"),
    "a pod without controller": DrainCase(
        (node("a"), node("b"), pod("p").on("a")), "a", "impossible", kind="unmovable"
    ),
    "pod without controller is left in place": DrainCase(
        (node("a"), node("b"), pod("p").on("a"), V),
        "a",
        "possible",
        1,
        by_name=True,
        options={"leave_unmovable": True},
    ),
    "a daemon stays": DrainCase(
        (node("a"), node("b"), pod("p").owned("DaemonSet/log").on("a")), "a", "possible", by_name=True
    ),
    "the pod that frees a target moves first": DrainCase(
        (*ZONES, DB, DB.named("y").on("b").nodes("zone", "In", "3"), budget("db", allowed=1, app="db")),
        "a b",
        "possible",
        2,
    ),
    "swap is impossible": DrainCase(
        (
            *(node("a", zone="1"), node("b", zone="2"), node("c", zone="1"), node("d", zone="2")),
            DB.nodes("zone", "In", "2"),
            DB.named("y").on("b").nodes("zone", "In", "1"),
            budget("db", allowed=1, app="db"),
        ),
        "a b",
        "impossible",
        kind="order",
    ),
    "swap happens in one batch": DrainCase(
        (
            *(node("a", zone="1"), node("b", zone="2"), node("c", zone="1"), node("d", zone="2")),
            DB.nodes("zone", "In", "2"),
            DB.named("y").on("b").nodes("zone", "In", "1"),
            budget("db", allowed=2, app="db"),
        ),
        "a b",
        "possible",
        2,
        by_name=True,
    ),
    "large pods move first": DrainCase(
        (
            *(node("a"), node("b", cpu="2"), node("c", cpu="3")),
            pod("1").owned().req(cpu="2").on("a"),
            pod("2").owned().req(cpu="2500m").on("a"),
        ),
        "a",
        "possible",
        2,
        by_name=False,
    ),
    "rolling with one node of spare capacity": DrainCase(
        (node("a"), node("b"), V, V.named("w").on("b")), "a b", "possible", 3, rolling=1, by_name=True
    ),
    "rolling with a pod that waits for its node": DrainCase(
        (node("a"), node("b"), V.req(cpu="3"), W.req(cpu="3").on("b")),
        "a b",
        "possible",
        2,
        waits=2,
        rolling=1,
        by_name=True,
    ),
    "rolling with only one pod allowed to wait": DrainCase(
        (
            *(node("a"), node("b"), ONE_WEB),
            *(V.named(f"v{k}").on(where) for k, where in enumerate("aabb")),
        ),
        "a b",
        "impossible",
        rolling=1,
        kind="room",
    ),
    "rolling over a node that is cordoned": DrainCase(
        (node("a").cordoned(), node("b"), V, V.named("w").on("b")),
        "a b",
        "possible",
        3,
        rolling=1,
        by_name=True,
    ),
    "a terminating pod leaves first": DrainCase(
        (node("a"), node("b"), V.req(cpu="3"), pod("t").req(cpu="3").on("b").terminating()),
        "a",
        "possible",
        1,
        by_name=True,
    ),
    "a terminating pod does not weaken a proof": DrainCase(
        (
            *(node("a", zone="1"), node("b", zone="2"), node("c", zone="1"), node("d", zone="2")),
            DB.nodes("zone", "In", "2"),
            DB.named("y").on("b").nodes("zone", "In", "1"),
            budget("db", allowed=1, app="db"),
            pod("t").on("c").terminating(),
        ),
        "a b",
        "impossible",
        kind="order",
    ),
    "a terminating pod may be an affinity target": DrainCase(
        (
            *(node("a", zone="1"), node("b", zone="2")),
            V.affinity("zone", {"app": "t"}),
            pod("t").label(app="t").on("b").terminating(),
        ),
        "a",
        "undecided",
    ),
    "nodes that are cordoned take no pods": DrainCase(
        (node("a"), node("b").cordoned(), V), "a", "impossible", kind="room"
    ),
}


def run_drain(case):
    options = DrainOptions(rolling=case.rolling, **case.options)
    return drain(cluster(*case.objects), case.nodes.split(), options, SEARCH)


@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_drain_gives_expected_verdict_and_moves(case):
    answer = run_drain(case)
    assert (answer.verdict, answer.moves, answer.waits) == (case.verdict, case.moves, case.waits)
    assert {each.kind for each in answer.obstacles} == ({case.kind} if case.kind else set())
    assert answer.in_name_order.finished == case.by_name
    assert answer.stats.verified == (case.verdict == "possible")


def test_stages_and_batches_match_steps():
    answer = run_drain(CASES["rolling with one node of spare capacity"])
    moves = [(move.pod, move.target) for s in answer.stages for b in s.batches for move in b.moves]
    bound = [(step.bind, step.node) for step in answer.steps if step.bind]
    assert [target for _, target in moves] == [node for _, node in bound]
    assert [stage.nodes for stage in answer.stages] == [("a",), ("b",)]


def test_a_replacement_that_moves_again_keeps_its_name():
    answer = run_drain(CASES["rolling with one node of spare capacity"])
    moved = [(move.pod, move.replacement) for s in answer.stages for b in s.batches for move in b.moves]
    assert ("default/v", "default/v-moved") in moved
    assert ("default/v-moved", "default/v-moved") in moved


def test_capacity_obstacle_reports_shortage():
    [obstacle] = run_drain(CASES["no room"]).obstacles
    assert (obstacle.needed, obstacle.shortage.resource, obstacle.shortage.asked, obstacle.shortage.free) == (
        2,
        "pods",
        2,
        1,
    )
    assert obstacle.shortage.nodes == ("b",)
    pods = [pod(f"p{k}").owned().req(cpu=cpu).on("a") for k, cpu in enumerate(["2", "1500m", "1"])]
    [obstacle] = drain(cluster(node("a", cpu="9"), node("b"), *pods), ["a"], DrainOptions(), SEARCH).obstacles
    assert obstacle.shortage == Shortage(resource="cpu", asked=4500, free=4000, nodes=("b",))


def test_fragmented_capacity_is_proven_by_search():
    pods = [pod(f"p{k}").owned().req(cpu=cpu).on("a") for k, cpu in enumerate(["2500m", "2", "1500m"])]
    snapshot = cluster(node("a", cpu="9"), node("b", cpu="3"), node("c", cpu="3"), *pods)
    answer = drain(snapshot, ["a"], DrainOptions(), SEARCH)
    assert answer.verdict == "impossible"
    assert [(each.kind, each.fit, each.needed, each.shortage) for each in answer.obstacles] == [
        ("room", 2, 3, None)
    ]


@pytest.mark.parametrize(
    "cpu, kinds, once_open",
    [
        pytest.param("4", {"budget"}, "possible", id="only the budget blocks"),
        pytest.param("1", {"budget", "room"}, None, id="capacity is also insufficient"),
    ],
)
def test_answer_gives_verdict_once_pdbs_allow_disruption(cpu, kinds, once_open):
    snapshot = cluster(node("a"), node("b", cpu=cpu), V, W, budget("web", allowed=0, app="web"))
    answer = drain(snapshot, ["a"], DrainOptions(), SEARCH)
    assert {each.kind for each in answer.obstacles} == kinds
    assert answer.once_open == once_open


def test_blocking_pdb_lists_remedies():
    text = {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
    pdb = PodDisruptionBudget.model_validate({"metadata": {"name": "web"}, "spec": text})
    before = cluster(node("a"), node("b"), V, pdb)
    [obstacle] = drain(with_recounted_budgets(cluster(), before), ["a"], DrainOptions(), SEARCH).obstacles
    assert [each.words for each in obstacle.remedies] == ["minAvailable 0", "2 replicas"]


def test_a_bound_volume_keeps_its_pod_in_the_zone():
    disk = volume("d", zones=["1"], to="data")
    bound_claim = volume_claim("data", to="d", complete=True, phase="Bound")
    keeper = pod("p").owned().claim("data").on("a")
    near = (node("a", zone="1"), node("b", zone="2"), disk, bound_claim, keeper)
    assert drain(cluster(*near), ["a"], DrainOptions(), SEARCH).verdict == "impossible"
    assert drain(cluster(*near, node("c", zone="1")), ["a"], DrainOptions(), SEARCH).verdict == "possible"


@pytest.mark.parametrize("where, verdict", [("b", "possible"), ("z", "impossible")])
def test_devices_are_reallocated_on_target(where, verdict):
    pod_claim = claim("p-gpu", owner="p", has=[("r", "a", "g")], at="a", users=["p"])
    objects = (node("a"), node("b"), device_class(), template("t"), pod_claim, slice_on("a", gpu("g")))
    target_slice = slice_on(where, gpu("g"))
    answer = drain(
        cluster(*objects, target_slice, pod_with_claims("p", made=[("e", "p-gpu")]).owned().on("a")),
        ["a"],
        DrainOptions(),
        SEARCH,
    )
    assert answer.verdict == verdict


def test_search_at_effort_limit_is_undecided():
    case = CASES["swap is impossible"]
    task = task_of(cluster(*case.objects), case.nodes.split(), DrainOptions(), ignore_progress)
    assert EveryOrder(task).run().verdict is Verdict.NONE_EXISTS
    assert EveryOrder(task, effort=1).run().verdict is Verdict.LIMIT_REACHED


# -- validating a drain's steps ------------------------------------------------------------


@pytest.mark.parametrize(
    "rolling, steps, error",
    [
        pytest.param(None, "", "a is not emptied", id="no steps"),
        pytest.param(None, "cordon a, mark v, leave v, bind v' b", None, id="a drain"),
        pytest.param(
            None,
            "mark v, leave v, bind v' b",
            "evicts default/v from a node that is not cordoned",
            id="node is not cordoned",
        ),
        pytest.param(
            1,
            "cordon a, mark v, leave v, bind v' b, uncordon a",
            "b is not emptied",
            id="incomplete rolling drain",
        ),
        pytest.param(
            1,
            "cordon a, mark v, leave v, bind v' c, uncordon a, cordon b, uncordon b",
            None,
            id="a rolling drain",
        ),
        pytest.param(
            1,
            "cordon a, cordon b, mark v, leave v, bind v' c, uncordon a, uncordon b",
            "has more than 1 nodes drained at a time",
            id="two nodes at a time with limit one",
        ),
        pytest.param(
            2,
            "cordon a, cordon b, mark v, leave v, bind v' c, uncordon a, uncordon b",
            None,
            id="two nodes at a time with limit two",
        ),
        pytest.param(
            1,
            "cordon a, uncordon a, cordon b, uncordon b",
            "uncordons a before it is empty",
            id="uncordoned before it is empty",
        ),
        pytest.param(
            1,
            "cordon a, mark v, leave v, uncordon a, bind v' a, cordon b, uncordon b",
            None,
            id="a pod waits for its node",
        ),
    ],
)
def test_drain_check_reports_invalid_steps(rolling, steps, error):
    """Pod v runs on a, and v' is its replacement. A plain drain empties a, and a rolling one a and b."""
    nodes = ["a", "b"] if rolling else ["a"]
    task = task_of(
        cluster(node("a"), node("b"), node("c"), V), nodes, DrainOptions(rolling=rolling), ignore_progress
    )
    changes = changes_of(task.move_cluster, parse_steps(steps)) if steps else []
    if error is None:
        check_drained(task, changes, ignore_progress)
        return
    assert any(error in message for message in drain_errors(task, changes))
    with pytest.raises(ReplayFailure):
        check_drained(task, changes, ignore_progress)


def test_only_pods_of_the_drain_are_numbered_as_moving():
    task = task_of(
        cluster(node("a"), node("b"), V, W.on("b")), ["a"], DrainOptions(moves=MoveOptions()), ignore_progress
    )
    assert [task.move_cluster.cluster.pods[i].pod.name for i in task.pods] == ["v"]
    assert len(move_cluster_of(node("a"), node("b"), V, W.on("b")).replacement_by_pod) == 2


def test_drain_that_needs_an_evicted_pod_still_terminating_is_not_impossible():
    # The follower needs the leader's zone, where only a terminating leader keeps it within the skew.
    leader = pod("leader").label(app="x", role="leader").owned().on("a")
    follower = pod("follower").label(app="x").owned().on("a")
    follower = follower.affinity("zone", {"role": "leader"}).spread("zone", select={"app": "x"})
    snapshot = cluster(node("a", zone="1"), node("b", zone="1"), node("c", zone="2"), leader, follower)
    task = task_of(snapshot, ["a"], DrainOptions(), ignore_progress)
    order = parse_steps("cordon a, mark leader, mark follower, leave follower, bind follower' b")
    order += parse_steps("leave leader, bind leader' c")
    check_drained(task, changes_of(task.move_cluster, order), ignore_progress)
    assert drain(snapshot, ["a"], DrainOptions(), SEARCH).verdict != "impossible"


def test_solver_proves_no_obstacle_if_pods_are_repelled_by_a_pod_that_leaves_too():
    rival = pod("rival").owned().anti("zone", {"app": "web"}).on("a")
    nodes = node("a", zone="1"), node("b", zone="1"), node("c", zone="2", cpu="1")
    snapshot, options = cluster(*nodes, V, W, rival, ONE_WEB), DrainOptions(rolling=1)
    assert drain(snapshot, ["a"], options, SEARCH).verdict == "possible"
    task = task_of(snapshot, ["a"], options, ignore_progress)
    assert not searched_obstacles(task, DrainSolver(SEARCH, Deadline.after(SEARCH.time_limit)))


def test_interrupt_while_computing_once_open_keeps_the_verdict():
    """If a PDB blocks a drain, the drain is planned again for `once_open`, the verdict if the PDB allowed it.

    Each attempt starts with the baseline that drains in name order, so the second baseline is interrupted.
    """
    baselines = []

    def watch(step, *counts):
        if step == "draining in name order":
            baselines.append(step)
            if len(baselines) == 2:
                raise KeyboardInterrupt

    snapshot = cluster(*CASES["a budget that allows nothing"].objects)
    answer = drain(snapshot, ["a"], DrainOptions(), SEARCH, watch=watch)
    assert (answer.verdict, answer.once_open, answer.stats.interrupted) == ("impossible", None, True)
