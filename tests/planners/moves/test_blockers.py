"""A blocked drain names every blocker with its remedy."""

from support.control_plane.objects import bare_pod, budget, node

import kubestow as ks
from kubestow.framework.rules.movable import DELETED_WITH_NODE, DESCRIPTIONS
from kubestow.instances.manifests import snapshot_of
from kubestow.planners.moves.staying import REMEDIES


def owned(name="web", kind="ReplicaSet", ready="True", **spec):
    pod = bare_pod(name, 100, nodeName="n1", **spec)
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": "owner", "controller": True}
    pod["metadata"]["ownerReferences"] = [owner]
    return pod | {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": ready}]}}


def drain(*objects):
    return ks.drain(snapshot_of([node("n1"), node("n2"), *objects]), ["node/n1"], workers=1)


def test_every_blocking_reason_has_a_remedy():
    assert REMEDIES.keys() == DESCRIPTIONS.keys() - DELETED_WITH_NODE


def test_all_blockers_of_one_pod_are_named_at_once():
    volumes = [{"name": "a", "emptyDir": {}}, {"name": "b", "hostPath": {"path": "/b"}}]
    result = drain(owned(volumes=volumes), budget("web", minAvailable=1))
    assert "add --delete-emptydir-data --ignore-host-path and minAvailable 0" in str(result)
    assert [each.budget for each in result.answer.obstacles] == [None, "default/web"]


def test_overlapping_budgets_are_both_named():
    second = budget("web", minAvailable=0)
    second["metadata"]["name"] = "second"
    [pod] = drain(owned(), budget("web", minAvailable=0), second).answer.staying
    assert pod.remedy == "keep only one of the PDBs default/web, default/second"


def test_failed_sync_is_named_with_a_limit_that_needs_no_scale():
    condition = {
        "type": "DisruptionAllowed",
        "status": "False",
        "reason": "SyncFailed",
        "message": "no scale",
    }
    failed = budget("web", maxUnavailable=1) | {
        "status": {"disruptionsAllowed": 0, "conditions": [condition]}
    }
    [obstacle] = drain(owned(), failed).answer.obstacles
    assert obstacle.sync_failure == "SyncFailed: no scale"
    assert [(remedy.field, remedy.value) for remedy in obstacle.remedies] == [("minAvailable", 0)]


def test_eviction_policy_is_a_remedy_for_unhealthy_pods():
    [obstacle] = drain(owned(ready="False"), budget("web", minAvailable=1)).answer.obstacles
    field, value = obstacle.remedies[-1].words.split()
    assert drain(owned(ready="False"), budget("web", minAvailable=1, **{field: value})).answer.moves == 1


def test_daemon_set_takes_one_line():
    lines = str(drain(owned("a", "DaemonSet"), owned("b", "DaemonSet"))).splitlines()
    assert [line.split() for line in lines if "default/" in line] == [["default/owner", "2"]]
