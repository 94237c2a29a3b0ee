"""Move answers as operations, without a cluster; tests/cluster runs their scripts."""

import json
import subprocess
from copy import deepcopy

import pytest
from click.testing import CliRunner
from support.control_plane.objects import bare, node

import kubestow as ks
from kubestow.cli import main
from kubestow.models.moves import MoveStep
from kubestow.models.results.execution import InvolvedPod
from kubestow.planners.apply.ordering import in_creation_order


def pod(name, cpu, on=None, owner="ReplicaSet", **spec):
    item = bare(name, cpu, nodeName=on, **spec)
    reference = {"apiVersion": "apps/v1", "kind": owner, "name": name, "uid": "owner", "controller": True}
    item["metadata"] |= {"uid": f"uid-{name}", "ownerReferences": [reference] if owner else []}
    return item | {"status": {"phase": "Running" if on else "Pending"}}


TIGHT = [
    node("n1", 8),
    node("n2", 4),
    node("n3", 3),
    pod("a", 3000, "n1"),
    pod("b", 2000, "n1"),
    pod("c", 2000, "n1"),
]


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


def test_the_operations_of_a_move(load):
    answer = ks.drain(load(*TIGHT[:4]), ["n1"]).to_dict()
    assert actions(answer) == [
        *("install_policy", "cordon", "check_nodes", "evict", "await_gone", "await_replacement", "nominate"),
        *("release", "await_landing", "await_ready", "retire"),
    ]
    assert "evict default/a from n1" in apply_plan(answer).stdout
    subprocess.run(["sh", "-n"], input=apply_plan(answer, "-o", "script").stdout, text=True, check=True)


def test_cordons_move_one_pod_at_a_time(load):
    found = actions(ks.drain(load(*TIGHT), ["n1"]).to_dict(), "--steering", "cordons")
    assert [a for a in found if a in ("install_policy", "evict", "await_ready")] == [
        "evict",
        "await_ready",
    ] * 3


def test_group_members_are_all_released_before_one_is_awaited(load):
    answer = ks.drain(load(*TIGHT), ["n1"]).to_dict()
    for item in answer["execution"]["pods"]:
        item["grouped"] = True
    assert [a for a in actions(answer) if a in ("release", "await_landing")] == ["release"] * 3 + [
        "await_landing"
    ] * 3


def test_cordons_cannot_steer_a_pod_that_tolerates_them(load):
    answer = ks.drain(
        load(*TIGHT[:3], pod("a", 1, "n1", tolerations=[{"operator": "Exists"}])), ["n1"]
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
        "metadata.name": lambda a: a["execution"].update(emptied=["--all"]),
    }.items():
        damage(answer := deepcopy(original))
        [line] = apply_plan(answer, "-o", "script", code=2).output.splitlines()
        assert message in line
    assert "not a new target" in apply_plan(original, "--node", "n2=x", code=2).stderr


@pytest.mark.parametrize(
    "later, how",
    [(TIGHT[1:3], "n1 does not exist"), ([*TIGHT, pod("d", 1, "n1", owner=None)], "default/d stays")],
)
def test_a_drain_fails_its_check_against_a_later_snapshot(load, later, how):
    checked = ks.check(ks.drain(load(*TIGHT), ["n1"]), load(*later))
    assert not checked.holds
    assert how in checked.document["claims"][0]["how"]


@pytest.mark.parametrize(
    "owner, cores, warned", [("ReplicaSet", 4, True), ("ReplicaSet", 8, False), (None, 4, False)]
)
def test_solve_warns_of_a_victim_that_preempts_in_turn(load, owner, cores, warned):
    pods = pod("api", 3000, "n1", owner, priority=5), pod("cache", 3000, "n2")
    vip = pod("vip", 3000, priority=9, nodeSelector={"disk": "ssd"})
    result = ks.solve(load(node("n1", disk="ssd"), node("n2", cores), *pods, vip))
    assert any("preempt default/cache in turn" in note for note in result.notes) == warned
    assert [(item.node, item.pods) for item in result.plan.preconditions] == [("n1", ("uid-api",))]
