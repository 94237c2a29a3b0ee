"""Alpha gates, and notes on gang rules that are not modelled."""

import pytest
from support.builders.ecosystem import nodes, obj, solve, template

import kubestow as ks
from kubestow.framework.build import build_cluster
from kubestow.framework.volumes.attachments import Attachments
from kubestow.models.kubernetes.features import OPT_IN_SINCE
from kubestow.models.kubernetes.storage import CSIDriver


@pytest.mark.parametrize("release", ["1.34", "1.35"])
@pytest.mark.parametrize("enabled", [False, True])
def test_alpha_gates_apply_if_enabled_in_release_that_has_them(release, enabled):
    gates = ",".join(f"{name}=true" for name in OPT_IN_SINCE if enabled)
    driver = CSIDriver.model_validate({"metadata": {"name": "disk"}})
    cluster = build_cluster(
        ks.cluster(ks.node("a"), driver, kube_version=release, feature_gates=gates).snapshot
    )
    profile, applies = cluster.profiles["default-scheduler"], enabled and release == "1.35"
    assert ("NodeDeclaredFeatures" in profile.points["filter"]) == applies
    assert ("disk" in Attachments(cluster).absent) == applies
    assert cluster.gates.enabled("InPlacePodLevelResourcesVerticalScaling") == applies
    assert cluster.gates.enabled("StorageCapacityScoring") == enabled


@pytest.mark.parametrize("release", ["1.36", "1.37"])
def test_gated_member_is_noted(release):
    members = ks.pod("p").member("g"), ks.pod("q").member("g").gated()
    notes = ks.cluster(ks.node("a"), ks.group("g", gang=1), members, kube_version=release).notes
    assert any(note.endswith("whole group pending (1 pod)") for note in notes) == (release == "1.37")


def test_volcano_task_dependencies_are_noted():
    first = {"name": "a", "replicas": 1, "template": template()}
    tasks = [first, first | {"name": "b", "dependsOn": {"name": ["a"], "iteration": "all"}}]
    notes = solve([*nodes(a1x=2), obj("batch.volcano.sh/v1alpha1", "Job", "j", tasks=tasks)]).notes
    [note] = (note for note in notes if "dependsOn" in note)
    assert note.endswith("(2 pods)")
