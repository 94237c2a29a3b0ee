"""The first suggestion destroys no work or data, and the commands leave no copy of a pod behind."""

import os
import subprocess

import pytest
from support.builders.core import cluster, node, pod
from support.control_plane.objects import workload

import kubestow as ks
from kubestow.diagnosis.why.subjects import find_subject
from kubestow.framework.build import build_cluster
from kubestow.instances.manifests import snapshot_of
from kubestow.models.fix_ranking import JOB_RESTARTS, MAY_STILL_RUN, POD_RESTARTS, RECREATE_OUTAGE
from kubestow.models.inputs.changes import ChangeSet, DeletePod
from kubestow.models.inputs.step_costs import StepCosts
from kubestow.planners.suggest.kubectl import kubectl_lines
from kubestow.planners.suggest.question import menu_of
from kubestow.planners.suggest.step import StepInputs


def with_owner(owner, *objects):
    return snapshot_of(
        [owner, *(item.to_manifest() for item in (*cluster(*objects).nodes, *cluster(*objects).pods))]
    )


def suggestions(snapshot, name, **options):
    return ks.suggest(snapshot, name, alternatives=5, workers=1, **options).answer.answers[0].suggestions


def commands(suggestion):
    return [line for line in suggestion.kubectl if not line.startswith("#")]


def losses(suggestion):
    return [step.loss for step in suggestion.steps if step.loss]


def job_round(succeeded, *running):
    job = workload("etl", 3000, kind="Job") | {"status": {"succeeded": succeeded}}
    member = pod("etl-0").label(app="etl").owned("Job/etl").req(cpu="3")
    others = [member.named(name).req(cpu="2").on("a") for name in running]
    return with_owner(job, node("a", cpu="4"), *(others or [pod("other").req(cpu="2").on("a")]), member)


def test_job_with_running_pods_is_restarted_only_if_others_may_wait():
    snapshot = job_round(0, "etl-1")
    assert [each.steps[0].kind for each in suggestions(snapshot, "etl-0")] == ["addNode"]
    first, *_, last = suggestions(snapshot, "etl-0", others_may_wait=True)
    assert (first.steps[0].kind, JOB_RESTARTS in losses(last)[0]) == ("addNode", True)
    assert not any("replace" in line for line in commands(last))


@pytest.mark.parametrize(
    "costs", [None, StepCosts(costs={"addNode": 50, "request": 1})], ids=["default costs", "own costs"]
)
def test_job_with_finished_work_is_restarted_last(costs):
    first, *_, last = suggestions(job_round(5), "etl-0", costs=costs)
    assert (first.steps[0].kind, losses(last), commands(last)) == ("addNode", [JOB_RESTARTS], [])


def test_job_that_has_not_started_is_replaced():
    first = suggestions(job_round(0), "etl-0")[0]
    assert any("replace --force" in line for line in commands(first))


def test_move_of_a_jobs_pod_comes_last():
    worker = pod("worker").owned("Job/etl").req(cpu="2").on("a")
    snapshot = cluster(node("a", cpu="4"), node("b", cpu="2"), worker, pod("big").req(cpu="4"))
    first, *_, last = suggestions(snapshot, "big")
    assert (losses(first), losses(last)) == ([], [POD_RESTARTS])


def test_edit_of_a_recreate_deployment_names_its_outage():
    deployment = workload("web", 3000, 2, extra={"strategy": {"type": "Recreate"}})
    replica = (
        pod("web-0").label(app="web", **{"pod-template-hash": "h"}).owned("ReplicaSet/web-h").req(cpu="3")
    )
    first, *others = suggestions(
        with_owner(deployment, node("a", cpu="5"), replica.on("a"), replica.named("web-1")), "web-1"
    )
    assert first.steps[0].kind == "addNode"
    assert [RECREATE_OUTAGE] in map(losses, others)


@pytest.mark.parametrize("owner, is_safe", [("StatefulSet/db", False), ("ReplicaSet/db", True)])
def test_pod_with_an_identity_is_not_force_deleted(owner, is_safe):
    stuck = pod("db-0").label(app="db").owned(owner).on("a").terminating()
    change = ChangeSet(name="fix", changes=(DeletePod("pod/default/db-0"),))
    snapshot = cluster(node("a"), stuck, pod("next"))
    [line] = kubectl_lines(snapshot, change)
    assert ("--force" in line, line.startswith("kubectl")) == (True, is_safe)
    indexed = build_cluster(snapshot)
    inputs = StepInputs(snapshot, find_subject(indexed, "next"), StepCosts())
    [step] = [step for step in menu_of(inputs).steps if step.kind == "terminating"]
    assert (step.loss, inputs.rank([step]).destroys) == ((None, False) if is_safe else (MAY_STILL_RUN, True))


@pytest.mark.parametrize("failing, is_kept", [("nothing", False), ("create", False), ("replace", True)])
def test_copy_of_a_pod_stays_only_if_the_pod_is_lost_and_is_private(failing, is_kept, tmp_path):
    [first, *_] = suggestions(cluster(node("a", cpu="2"), pod("big").req(cpu="3")), "big")
    (tmp_path / "kubectl").write_text(f'#!/bin/sh\n[ "$1" != {failing} ] && echo password\n')
    (tmp_path / "kubectl").chmod(0o755)
    (folder := tmp_path / "here").mkdir()
    environment = {"PATH": f"{tmp_path}:{os.environ['PATH']}"}
    subprocess.run(
        ["sh", "-c", "\n".join(first.kubectl)], cwd=folder, env=environment, capture_output=True, check=False
    )
    assert [path.stat().st_mode & 0o777 for path in folder.iterdir()] == [0o700] * is_kept
