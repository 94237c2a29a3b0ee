"""Deleting pods."""

import pytest
from support.builders.what_if import changed, cluster, node, pod, workload

from kubestow.models.errors import KubestowError


@pytest.mark.parametrize(
    "item, outcome",
    [
        pytest.param(pod("p", "n1"), "lost", id="a pod without a controller is lost"),
        pytest.param(pod("p"), "lost", id="a pending pod without a controller is lost"),
        pytest.param(
            pod("p", "n1", "ReplicaSet/web"), "recreated", id="a pod with a controller is recreated"
        ),
        pytest.param(
            pod("p", "n1", terminating=True), "removed", id="terminating pod is removed but not lost"
        ),
        pytest.param(
            pod("p", "n1", "StatefulSet/web", terminating=True),
            "recreated",
            id="a terminating StatefulSet pod is recreated",
        ),
    ],
)
def test_deleted_pod_is_recreated_lost_or_removed(item, outcome):
    after = changed(cluster(node("n1"), item), {"delete": "pod/shop/p"})
    outcomes = {
        "lost": "shop/p" in after.lost,
        "removed": "shop/p" in after.removed,
        "recreated": "shop/p" in after.recreated,
    }
    assert [name for name, holds in outcomes.items() if holds] == [outcome]
    assert [each.spec.node_name for each in after.snapshot.pods] == ([None] if outcome == "recreated" else [])


def test_deleting_unknown_pod_raises():
    with pytest.raises(KubestowError, match="there is no Pod shop/p in the input"):
        changed(cluster(node("n1")), {"delete": "pod/shop/p"})


WAITS = {"podReplacementPolicy": "Failed"}
FAILING = {"conditions": [{"type": "FailureTarget", "status": "True"}]}


@pytest.mark.parametrize("change", [{"delete": "pod/shop/p"}, {"remove": "n1"}])
@pytest.mark.parametrize(
    "spec, status, outcome",
    [
        ({}, {}, "removed"),
        (WAITS, {}, "recreated"),
        ({"podFailurePolicy": {"rules": []}}, {}, "recreated"),
        (WAITS | {"backoffLimit": 0}, {}, "lost"),
        (WAITS | {"suspend": True}, {}, "removed"),
        (WAITS, FAILING, "removed"),
    ],
)
def test_terminating_pod_is_recreated_if_its_job_waits_for_it(change, spec, status, outcome):
    job = workload("Job", "web", **spec) | {"status": status}
    after = changed(cluster(node("n1"), job, pod("p", "n1", "Job/web", terminating=True)), change)
    assert [name for name in ("lost", "removed", "recreated") if getattr(after, name)] == [outcome]
