"""Jobs continue from their progress in the input, and Deployments roll out any change of their template."""

import pytest
import yaml
from support.builders.what_if import node, pod, workload
from support.runners.simulation import Run, scenario

from kubestow.models.kubernetes.annotations import RUNS_FOR


def run(tmp_path, objects, *events):
    document = {"kind": "Scenario", "duration": "5m", "cluster": {"objects": [node("n1"), *objects]}}
    return Run(scenario(tmp_path, yaml.safe_dump({**document, "events": list(events)})))


def job(**status):
    return {**workload("Job", "work", completions=3, parallelism=3), "status": status}


@pytest.mark.parametrize(
    "objects, started",
    [
        pytest.param([job()], 3, id="new"),
        pytest.param([job(succeeded=2)], 1, id="progress in the status"),
        pytest.param([job(), pod("a", "n1", "Job/work", phase="Succeeded")], 2, id="a succeeded pod"),
        pytest.param([job(succeeded=1), pod("a", "n1", "Job/work", phase="Succeeded")], 2, id="both"),
        pytest.param([job(conditions=[{"type": "Failed", "status": "True"}])], 0, id="failed"),
    ],
)
def test_job_starts_only_its_remaining_pods(tmp_path, objects, started):
    assert len(run(tmp_path, objects).of("PodBound")) == started


def test_recreated_job_starts_afresh(tmp_path):
    events = {"at": "10s", "delete": "Job shop/work"}, {"at": "1m", "add": [job()]}
    assert len(run(tmp_path, [job(succeeded=3)], *events).times("PodBound")) == 3


@pytest.mark.parametrize("field", ["labels", "annotations"])
def test_change_of_template_metadata_rolls_out(tmp_path, field):
    before, after = (workload("Deployment", "web", replicas=1) for _ in range(2))
    after["spec"]["template"]["metadata"].setdefault(field, {})["version"] = "2"
    assert len(run(tmp_path, [before], {"at": "1m", "add": [after]}).of("PodBound")) == 2


def test_stalled_rollout_removes_at_most_max_unavailable_pods(tmp_path):
    before, after = (workload("Deployment", "web", replicas=4) for _ in range(2))
    after["spec"]["template"]["spec"]["nodeSelector"] = {"no": "node"}
    result = run(tmp_path, [before], {"at": "1m", "add": [after]})
    assert len(result.of("PodBound")) == 4
    assert len(result.of("PodGone")) == 1  # 25 % by default


def test_pod_that_ends_during_an_outage_finishes_afterwards(tmp_path):
    short = pod("p")
    short["metadata"]["annotations"] = {RUNS_FOR: str(30 * 10**9)}
    result = run(tmp_path, [short], {"at": "20s", "zoneDown": "a"}, {"at": "1m", "zoneUp": "a"})
    assert result.times("PodFinished") == [60]
