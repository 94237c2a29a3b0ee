"""Answers about queued jobs use the reasons, priorities and domains of the jobs' own system."""

import json

import pytest
from click.testing import CliRunner
from support.builders.ecosystem import BLOCK, RACK, job, nodes, queue, solve
from support.generators.quotas import ANY_FLAVOR, cluster_queue, kueue_job

import kubestow as ks
from kubestow.cli import main
from kubestow.instances.manifests import snapshot_of

CLUSTER = [
    *nodes(a1x=9),
    ANY_FLAVOR,
    *cluster_queue("p", 2, preemption={"withinClusterQueue": "LowerPriority"}),
]
OFF = "The workload is deactivated"
TIMEOUT = f"{OFF} due to exceeding the maximum execution time"


def run(objects, command, *arguments):
    result = CliRunner().invoke(main, [command, "-", *arguments], input=json.dumps(objects))
    assert result.exit_code == 0, result.output
    return result


def passes_check(objects, document, folder):
    (folder / "round.json").write_text(json.dumps(objects))
    (folder / "answer.json").write_text(json.dumps(document))
    result = CliRunner().invoke(main, ["check", str(folder / "answer.json"), str(folder / "round.json")])
    assert result.exit_code in (0, 1), result.output
    return result.exit_code == 0


@pytest.mark.parametrize(
    "active, unreserved, evicted, quoted",
    [
        (False, OFF, TIMEOUT, TIMEOUT),
        (False, "insufficient quota", OFF, OFF),
        (False, OFF, "Preempted", OFF),
        (False, "insufficient quota", "Preempted", ""),
        (True, "insufficient quota", TIMEOUT, "insufficient quota"),
        (True, OFF, OFF, ""),
    ],
)
def test_quoted_condition_agrees_with_activation(active, unreserved, evicted, quoted):
    [workload] = kueue_job("new", "p")
    workload["spec"]["active"] = active
    conditions = [
        {"type": "QuotaReserved", "status": "False", "message": unreserved},
        {"type": "Evicted", "status": "True", "message": evicted},
    ]
    [pod] = snapshot_of([*CLUSTER, workload | {"status": {"conditions": conditions}}]).pods
    assert pod.spec.queueing.status.partition(" reports: ")[2] == quoted


def test_warnings_do_not_hide_that_greedy_is_not_kueue():
    notes = run([*CLUSTER, *(item for name in "wxyz" for item in kueue_job(name, name))], "explain").stderr
    assert "not Kueue" in notes
    assert len(notes.splitlines()) == 3


def test_unknown_flavors_are_a_condition_only_if_the_job_may_be_admitted():
    assert not solve([*CLUSTER, *kueue_job("new", "typo")]).conditions
    assert "any flavor" in str(solve([*nodes(a1x=9), *kueue_job("new", "typo")]).conditions)


def rack_job(size):
    return [*nodes(a1x=2, a2x=3, b1x=3), *queue(), job(size, {"podset-required-topology": RACK})]


@pytest.mark.parametrize("size", [4, 6])
def test_racks_of_one_name_are_separate_domains(size, tmp_path):
    document = json.loads(run(rack_job(size), "explain", "acme", "--why", "-o", "json").stdout)
    assert {row["domain"]: row["room"] for row in document["domains"]} == {"a/1": 2, "a/2": 3, "b/1": 3}
    assert passes_check(rack_job(size), document, tmp_path)
    assert f"{BLOCK}=a,{RACK}=2" in run(rack_job(size), "explain", "acme", "--why").stdout


def test_level_above_the_requested_one_comes_from_the_topology():
    core = json.loads(run(rack_job(4), "explain", "acme", "--why", "-o", "json").stdout)["core"]
    origins = {row["facts"]["key"]: row.get("origin") for row in core if row["kind"] == "topology"}
    assert origins == {BLOCK: "Topology acme (implied by a lower level)", RACK: None}


def test_earlier_answer_with_a_row_for_each_key_is_still_valid(tmp_path):
    document = json.loads(run(rack_job(4), "explain", "acme", "--why", "-o", "json").stdout)
    enough = {"needed": 4, "running": 0, "room": 4, "short": 0, "limitedBy": None}
    short = enough | {"room": 3, "short": 1, "limitedBy": "cpu"}
    rows = [(BLOCK, "a", enough), (BLOCK, "b", short), (RACK, "1", enough), (RACK, "2", short)]
    document["domains"] = [{"key": key, "domain": name, **counts} for key, name, counts in rows]
    assert passes_check(rack_job(4), document, tmp_path)
    document["domains"].pop()
    assert not passes_check(rack_job(4), document, tmp_path)


def test_running_pods_count_under_the_priority_of_their_workload():
    running = [
        *kueue_job("high", "p", priority=5, on=["a1x"]),
        *kueue_job("low", "p", priority=-1, on=["a1x"]),
    ]
    result = ks.compare(snapshot_of([*CLUSTER, *running, *kueue_job("new", "p", priority=2)]), workers=1)
    rows = [(row.priority, row.before, row.optimal) for row in result.comparison.running]
    assert rows == [(5, 1, 1), (2, 0, 1), (-1, 1, 0)]
