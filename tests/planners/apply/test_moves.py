"""Move answers as operations, without a cluster; tests/cluster runs their scripts.

kube-scheduler chooses the node of an evicted pod's replacement, so a script must *steer* it to the planned
one, unless any choice will do (docs/apply.md, "Moves"). The operation `gate` steers by giving a workload's
new pods a scheduling gate, and `hold` by cordoning the other nodes. `evict` and `place` fill a batch,
`settle` runs it, and `retire` verifies that a node ended empty.
"""

import json
import subprocess
from copy import deepcopy
from itertools import accumulate

import pytest
from click.testing import CliRunner
from support.control_plane.objects import HOST, ZONE, anti_affinity, bare_pod, node, selector
from support.runners.execution import with_execution

import kubestow as ks
from kubestow.cli import main
from kubestow.models.moves import MoveStep
from kubestow.models.results.execution import InvolvedPod
from kubestow.planners.apply.ordering import in_creation_order
from kubestow.reports.changes.execution import execution_lines


def pod(name, millicores, on=None, owner="ReplicaSet", **spec):
    item = bare_pod(name, millicores, nodeName=on, **spec)
    reference = {"apiVersion": "apps/v1", "kind": owner, "name": name, "uid": "owner", "controller": True}
    item["metadata"] |= {"uid": f"uid-{name}", "ownerReferences": [reference] if owner else []}
    return item | {"status": {"phase": "Running" if on else "Pending"}}


# Nodes are sized in cores (4 by default), and pods in millicores.
N1, N2, N3 = node("n1", cores=8), node("n2", cores=4), node("n3", cores=3)
A, B, C = pod("a", 3000, "n1"), pod("b", 2000, "n1"), pod("c", 2000, "n1")
# n1 can be drained in only one way: a fills n3, and b and c fill n2.
TIGHT = [N1, N2, N3, A, B, C]


@pytest.fixture
def load(tmp_path):
    def load(*items):
        (tmp_path / "cluster.json").write_text(json.dumps(items))
        return ks.load(tmp_path / "cluster.json")

    return load


def apply_plan(answer, *flags, code=0):
    result = CliRunner().invoke(main, ["apply-plan", "-", *flags], input=json.dumps(answer))
    assert result.exit_code == code, result.output
    return result


def actions(answer, *flags):
    return [item["action"] for item in json.loads(apply_plan(answer, "-o", "json", *flags).stdout)]


def test_steering_is_needed_only_if_the_scheduler_strands_a_pod(load):
    assert ks.drain(load(*TIGHT), ["n1"]).answer.execution.needs_steering
    assert not ks.drain(load(*TIGHT, node("n4", 16)), ["n1"]).answer.execution.needs_steering


def arguments_of(answer, action):
    """Return the arguments of each operation with this action."""
    operations = json.loads(apply_plan(answer, "-o", "json").stdout)
    return [operation["arguments"] for operation in operations if operation["action"] == action]


def blockers_of(answer):
    """For each placement, return the pods that must be gone first, as indices into `execution.pods`."""
    return [
        [int(index) for index in blockers]
        for _pod, _node, _is_held, *blockers in arguments_of(answer, "place")
    ]


def delays_of(answer):
    """For each eviction, return whether it waits until the pod's target is free."""
    is_set = {"0": False, "1": True}
    return [is_set[delayed] for _pod, _node, _steering, delayed in arguments_of(answer, "evict")]


def test_move_operations_are_in_order(load):
    answer = ks.drain(load(*TIGHT), ["n1"]).to_dict()
    assert actions(answer) == [
        "cordon",
        "check_nodes",
        "gate",
        *["evict"] * 3,
        *["place"] * 3,
        "settle",
        "retire",
    ]
    assert "evict default/a from n1" in apply_plan(answer).stdout
    subprocess.run(["sh", "-n"], input=apply_plan(answer, "-o", "script").stdout, text=True, check=True)


def test_cordons_move_one_pod_at_a_time(load):
    action_names = actions(ks.drain(load(*TIGHT), ["n1"]).to_dict(), "--steering", "cordons")
    assert [a for a in action_names if a in ("gate", "hold", "evict", "settle")] == [
        "hold",
        "evict",
        "settle",
    ] * 3


def test_moves_that_fit_wherever_they_land_are_not_steered(load):
    answer = ks.drain(load(node("n2", 16), N1, A, B, C), ["n1"]).to_dict()
    assert answer["execution"]["unsteered"] == {f"default/ReplicaSet/{name}": ["n2"] for name in "abc"}
    assert not {"gate", "hold"} & set(actions(answer))
    assert "hold" in actions(answer, "--steering", "cordons")


@pytest.mark.parametrize("cores, unsteered", [(3, []), (8, ["default/ReplicaSet/b"])])
def test_pod_is_steered_if_it_could_displace_steered_pod(load, cores, unsteered):
    """a tolerates cordons, so it is always steered. It needs n2, which also holds b only with 8 cores."""
    steered = pod("a", 3000, "n1", tolerations=[{"operator": "Exists"}])
    answer = ks.drain(load(N1, node("n2", cores), node("n3", 2), steered, B), ["n1"]).answer
    assert list(answer.execution.unsteered) == unsteered


def test_a_workload_is_gated_only_during_its_own_batch(load):
    answer = ks.drain(
        load(node("n1"), node("n2"), node("n3", 16), pod("a", 1, "n1"), pod("b", 1, "n2")),
        ["n1", "n2"],
        rolling=1,
    )
    assert arguments_of(answer.to_dict(), "gate") == [["default/ReplicaSet/a"], ["default/ReplicaSet/b"]]


def with_steps(cluster, *moves):
    """Return a drain's answer with other steps: one batch of (pod, target)."""
    steps = [MoveStep(**{kind: f"default/{name}"}) for name, _ in moves for kind in ("mark", "leave")]
    steps += [MoveStep(bind=f"default/{name}-moved", node=target) for name, target in moves]
    answer = ks.drain(cluster, ["n1"]).answer.model_copy(
        update={"steps": tuple(steps), "verdict": "possible"}
    )
    return with_execution(answer, cluster.snapshot).model_dump(mode="json", by_alias=True)


@pytest.mark.parametrize(
    "cores, target, blockers, delayed",
    [
        pytest.param(8, "n3", [[], []], [False, False], id="a fits beside b"),
        pytest.param(4, "n3", [[1], []], [True, False], id="a waits for b, which has index 1"),
        pytest.param(4, "n4", [[], []], [False, False], id="a goes to an empty node"),
    ],
)
def test_a_pod_waits_only_for_the_pods_that_fill_its_target(load, cores, target, blockers, delayed):
    nodes = node("n1"), node("n2", 4), node("n3", cores), node("n4")
    answer = with_steps(load(*nodes, pod("a", 3000, "n1"), pod("b", 3000, "n3")), ("a", target), ("b", "n2"))
    assert blockers_of(answer) == blockers
    assert delays_of(answer) == delayed


def test_pods_that_swap_nodes_are_evicted_together(load):
    cluster = load(node("n1"), node("n2"), node("n3"), pod("a", 3000, "n2"), pod("b", 3000, "n3"))
    answer = with_steps(cluster, ("a", "n3"), ("b", "n2"))
    assert blockers_of(answer) == [[1], [0]]
    assert delays_of(answer) == [False, False]


@pytest.mark.parametrize("key, blockers", [(HOST, []), (ZONE, [0])])
def test_anti_affinity_waits_for_the_old_pod_only_within_its_domain(load, key, blockers):
    answer = ks.drain(
        load(node("n1"), node("n2"), pod("a", 1, "n1", **anti_affinity("a", key))), ["n1"]
    ).to_dict()
    assert blockers_of(answer) == [blockers]


def test_pods_that_a_spread_constraint_links_are_bound_in_order(load):
    spread = {"maxSkew": 1, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule"}
    spread_pod = pod("a", 1, "n1", topologySpreadConstraints=[spread | {"labelSelector": selector("b")}])
    execution = ks.drain(
        load(N1, N2, spread_pod, pod("b", 1, "n1"), pod("c", 1, "n1")), ["n1"]
    ).answer.execution
    a, b, c = (f"default/ReplicaSet/{name}" for name in "abc")
    assert (execution.related, list(execution.unsteered)) == ({a: (b,), b: (a,)}, [c])


def test_answer_of_earlier_release_waits_for_whole_batch(load):
    answer = ks.drain(load(*TIGHT), ["n1"]).to_dict()
    for field in ("blocked", "related", "unsteered", "outages", "refusal"):
        del answer["execution"][field]
    assert blockers_of(answer) == [[0, 1, 2]] * 3
    assert "#   unknown; compute the answer again" in apply_plan(answer, "-o", "script").stdout


def test_script_header_lists_its_effects_in_comments_only(load):
    # If the line break in this name reached the script, "touch hit" would be a command instead of a comment.
    answer = ks.drain(load(*TIGHT), ["n1"]).to_dict() | {"instance": "prod\ntouch hit"}
    header = apply_plan(answer, "-o", "script").stdout.partition("set -euf")[0]
    assert all(line.startswith("#") for line in header.splitlines() if line)
    assert "#   default/a: n1 -> n3\n" in header
    assert "# Nodes that end empty and cordoned\n#   n1\n" in header
    assert "(no ready replica at some step)\n#   ReplicaSet default/a\n" in header
    assert "CLEANUP=1" in header


def test_answer_that_apply_plan_refuses_offers_no_script(load):
    anonymous = pod("a", 1, "n1")
    del anonymous["metadata"]["uid"]
    result = ks.drain(load(N1, N2, anonymous), ["n1"])
    execution = result.answer.execution
    assert not execution.command
    assert execution.refusal in " ".join(apply_plan(result.to_dict(), code=2).stderr.split())
    assert "No script can apply" in str(list(execution_lines(result.answer))[-1])


def replicas(*node_names):
    pods = [pod(f"web-{number}", 1000, node_name) for number, node_name in enumerate(node_names)]
    for item in pods:
        item["metadata"]["ownerReferences"][0]["name"] = "web"
    return pods


def max_in_transit(steps):
    """Return the most pods that are evicted but not yet replaced at any step."""
    return max(accumulate(bool(step.mark) - bool(step.bind) for step in steps))


@pytest.mark.parametrize("rolling", [None, 3])
def test_a_drain_keeps_a_ready_replica_without_a_budget(load, rolling):
    nodes = [node(f"n{number}") for number in range(1, 5)]
    cluster = load(*nodes, *replicas("n1", "n2", "n3"), pod("solo", 1, "n1"))
    answer = ks.drain(cluster, ["n1", "n2", "n3"], rolling=rolling).answer
    assert max_in_transit(s for s in answer.steps if "web" in f"{s.mark}{s.bind}") == 2
    assert answer.execution.outages == ("ReplicaSet default/solo",)


def test_a_rebalance_keeps_a_ready_replica(load):
    cluster = load(
        node("n1"), node("n2"), node("n3", 8), *replicas("n1", "n2"), pod("fixed", 1, "n3", owner=None)
    )
    answer = ks.rebalance(cluster, goal="free-nodes").answer
    assert (answer.optimal.freed, max_in_transit(answer.optimal.steps)) == (("n1", "n2"), 1)
    assert answer.execution.outages == ()


def test_an_unavoidable_outage_is_reported_and_causes_no_other(load):
    """Both replicas of web are pinned to n1. A rolling drain lets them stay pending until n1 is back."""
    pinned = replicas("n1", "n1")
    others = [pod(f"api-{number}", 10, "n1") for number in range(2)]
    for item in pinned:
        item["spec"]["nodeSelector"] = {HOST: "n1"}
    for item in others:
        item["metadata"]["ownerReferences"][0]["name"] = "api"
    answer = ks.drain(load(node("n1"), node("n2"), *pinned, *others), ["n1"], rolling=1).answer
    assert (answer.verdict, answer.execution.outages) == ("possible", ("ReplicaSet default/web",))
    assert "No ready replica at some step: ReplicaSet default/web." in map(str, execution_lines(answer))


def test_cordons_cannot_steer_a_pod_that_tolerates_them(load):
    answer = ks.drain(
        load(N1, N2, N3, pod("a", 1, "n1", tolerations=[{"operator": "Exists"}])), ["n1"]
    ).to_dict()
    assert "--steering gates" in apply_plan(answer, "--steering", "cordons", code=2).stderr


def test_a_stateful_set_is_placed_by_ordinal():
    pods = [
        InvolvedPod(pod=f"x/{n}", replacement=f"x/new{n}", owner="StatefulSet/db", ordinal=n) for n in (0, 1)
    ]
    marks = [MoveStep(mark=item.pod) for item in pods]
    binds = [MoveStep(bind=item.replacement, node="n") for item in pods]
    assert list(in_creation_order(marks + binds[::-1], pods)) == marks + binds


def test_a_damaged_answer_is_refused_in_one_line(load):
    original = ks.drain(load(*TIGHT), ["n1"]).to_dict()
    for message, damage in {
        "execution: is missing": lambda a: a.pop("execution"),
        "only a possible drain": lambda a: a.update(verdict="undecided"),
        "never place it": lambda a: a["steps"].pop(),
        "does not match": lambda a: a["steps"][-1].update(node="other"),
        "metadata.uid": lambda a: a["execution"]["pods"][0].update(uid=""),
        "not a valid uid": lambda a: a["execution"]["pods"][0].update(uid='x"\n'),
        "must name the controller": lambda a: a["execution"]["pods"][0].update(owner=""),
        "execution.related": lambda a: a["execution"].update(related={"a": ["b|c\n"]}),
        "metadata.name": lambda a: a["execution"].update(emptied=["--all"]),
    }.items():
        damage(answer := deepcopy(original))
        [line] = apply_plan(answer, "-o", "script", code=2).output.splitlines()
        assert message in line
    assert "not a new target" in apply_plan(original, "--node", "n2=x", code=2).stderr


@pytest.mark.parametrize(
    "later, explanation",
    [([N2, N3], "n1 does not exist"), ([*TIGHT, pod("d", 1, "n1", owner=None)], "default/d stays")],
)
def test_a_drain_fails_its_check_against_a_later_snapshot(load, later, explanation):
    checked = ks.check(ks.drain(load(*TIGHT), ["n1"]), load(*later))
    assert not checked.holds
    assert explanation in checked.document["claims"][0]["how"]


@pytest.mark.parametrize(
    "owner, cores, warned", [("ReplicaSet", 4, True), ("ReplicaSet", 8, False), (None, 4, False)]
)
def test_solve_warns_of_a_victim_that_preempts_in_turn_and_records_preconditions(load, owner, cores, warned):
    pods = pod("api", 3000, "n1", owner, priority=5), pod("cache", 3000, "n2")
    vip = pod("vip", 3000, priority=9, nodeSelector={"disk": "ssd"})
    result = ks.solve(load(node("n1", disk="ssd"), node("n2", cores), *pods, vip))
    assert any("preempt default/cache in turn" in note for note in result.notes) == warned
    # With or without the warning, the plan records the pods that it expects on the node that it changes.
    assert [(item.node, item.pods) for item in result.plan.preconditions] == [("n1", ("uid-api",))]
