"""what-if and simulate follow a Job's failures, successes and edits."""

from dataclasses import replace

import pytest
from support.builders.lifecycle import cluster, replicas, with_metadata
from support.builders.what_if import node, workload
from support.runners.simulation import Run

from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.inputs import changes
from kubestow.models.inputs.scenario import SECOND, Delete, Put, Scenario, TimedEvent
from kubestow.models.kubernetes.annotations import COMPLETION_INDEX, RUNS_FOR
from kubestow.models.kubernetes.controllers import Job
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.pod import Pod

NODES = [node("a"), node("b")]


def job(completions=2, **spec):
    """Return the pods of indexes 0 and 1, and last their Job."""
    item, *pods = replicas("ab", "Job", completions=completions, completionMode="Indexed", **spec)
    return [*(with_metadata(pods[k], "annotations", {COMPLETION_INDEX: str(k)}) for k in range(2)), item]


def simulate(snapshot, *actions):
    events = tuple(TimedEvent((1 + 100 * k) * SECOND, action) for k, action in enumerate(actions))
    return Run(Scenario(name="s", snapshot=snapshot, duration=900 * SECOND, events=events))


def what_if(snapshot, *steps):
    return apply_changes(snapshot, changes.ChangeSet(name="s", changes=steps))


@pytest.mark.parametrize("failed, limit, active", [("", 1, 0), ("", 2, 2), ("5-6", 3, 0), ("5-6", 4, 2)])
def test_job_fails_beyond_its_max_failed_indexes(failed, limit, active):
    *pods, item = job(9, backoffLimitPerIndex=0, maxFailedIndexes=limit)
    snapshot = cluster(*NODES, *pods, item | {"status": {"failedIndexes": failed}})
    keys = "shop/web-0", "shop/web-1"
    assert len(what_if(snapshot, *map(changes.DeletePod, keys)).snapshot.pods) == active
    run = simulate(snapshot, *(Delete("Pod", key) for key in keys))
    assert len(run.simulation.world.objects.all(Pod)) == active


def test_simulation_keeps_the_progress_of_a_job_in_its_status():
    objects = job(4, backoffLimitPerIndex=1)
    objects[2]["spec"]["template"]["metadata"]["annotations"] = {RUNS_FOR: str(150 * SECOND)}
    snapshot = cluster(*NODES, *objects)
    run = simulate(snapshot, Delete("Pod", "shop/web-0"), Delete("Pod", "shop/web-0-1"), Put(snapshot.jobs))
    [status] = (item.status for item in run.simulation.world.objects.all(Job))
    assert (status.failed, status.failed_indexes) == (2, "0")
    assert (status.succeeded, status.completed_indexes) == (2, "2-3")


def test_suspending_a_job_deletes_its_pods_and_resuming_creates_them():
    suspended = what_if(
        cluster(*NODES, *job(backoffLimit=0)), changes.SetField("job/web", "spec.suspend", True)
    )
    assert not suspended.snapshot.pods
    assert len(what_if(suspended.snapshot, changes.SetField("job/web", "spec.suspend", False)).new_pods) == 2


@pytest.mark.parametrize(
    "suspend, release, field, value, is_rejected",
    [
        (False, "1.36", "nodeSelector.disk", "ssd", True),
        (True, "1.34", "nodeSelector.disk", "ssd", False),
        (True, "1.34", "containers[0].resources.requests.cpu", "2", True),
        (True, "1.36", "containers[0].resources.requests.cpu", "2", False),
        (True, "1.36", "containers[0].image", "other", True),
        (True, "1.36", "affinity.nodeAffinity", {}, False),
        (True, "1.36", "affinity.podAffinity", {}, True),
    ],
)
def test_rejected_edit_of_a_job_template_gets_a_note(suspend, release, field, value, is_rejected):
    snapshot = replace(
        cluster(*NODES, workload("Job", "web", suspend=suspend)), kube_version=KubeVersion(release)
    )
    changed = what_if(snapshot, changes.SetField("job/web", f"spec.template.spec.{field}", value))
    assert any("the API server rejects this edit" in note for note in changed.notes) == is_rejected
