"""Scaling workloads."""

import pytest
from support.builders.what_if import changed, cluster, node, pod, priority_class, workload

from kubestow.models.errors import KubestowError
from kubestow.models.lifecycle.pod_removal import without_pods

NODES = (node("n1"), node("n2"))
REPLICA_SET = "ReplicaSet/web-1"
STATEFUL_SET = "StatefulSet/db"
DEPLOYMENT = (
    workload("Deployment", "web", replicas=3),
    workload("ReplicaSet", "web-1", owner="Deployment/web", replicas=3),
)
OLD, NEW = "2026-01-01T00:00:00Z", "2026-02-01T00:00:00Z"
THREE_PODS = (
    pod("old", "n1", REPLICA_SET, created=OLD),
    pod("new", "n1", REPLICA_SET, created=NEW),
    pod("waits", owner=REPLICA_SET, created=OLD),
)


def names(keys):
    return {key.partition("/")[2] for key in keys}


@pytest.mark.parametrize(
    "objects, scale, replicas, created, removed",
    [
        pytest.param([*DEPLOYMENT, *THREE_PODS], "deploy/web", 5, {"web-0", "web-1"}, set(), id="scale up"),
        pytest.param([*DEPLOYMENT, *THREE_PODS], "deploy/web", 3, set(), set(), id="same count"),
        pytest.param([*DEPLOYMENT, *THREE_PODS], "deploy/web", 2, set(), {"waits"}, id="pending first"),
        pytest.param([*DEPLOYMENT, *THREE_PODS], "deploy/web", 1, set(), {"waits", "new"}, id="newest next"),
        pytest.param(
            [*DEPLOYMENT, *THREE_PODS], "deploy/web", 0, set(), {"waits", "new", "old"}, id="to zero"
        ),
        pytest.param(
            [DEPLOYMENT[0], *THREE_PODS], "deploy/web", 1, set(), {"waits", "new"}, id="no ReplicaSets"
        ),
        pytest.param(
            [workload("ReplicaSet", "web-1", replicas=3), *THREE_PODS], "rs/web-1", 4, {"web-1-0"}, set(),
            id="standalone ReplicaSet",
        ),
        pytest.param(
            [*DEPLOYMENT, *THREE_PODS, pod("web-0", "n1", "ReplicaSet/x")], "deploy/web", 4, {"web-1"}, set(),
            id="existing pod name is skipped",
        ),
        pytest.param(
            [workload("StatefulSet", "db", replicas=2), pod("db-0", "n1", "StatefulSet/db")],
            "sts/shop/db", 3, {"db-1", "db-2"}, set(), id="StatefulSet fills its ordinals",
        ),
        pytest.param(
            [workload("StatefulSet", "db", replicas=3),
             *(pod(f"db-{k}", "n1", STATEFUL_SET) for k in range(3))],
            "sts/shop/db", 1, set(), {"db-1", "db-2"}, id="a StatefulSet removes its highest ordinals",
        ),
        pytest.param(
            [
                workload("StatefulSet", "db", replicas=3, ordinals={"start": 1}),
                *(pod(f"db-{k}", "n1", STATEFUL_SET) for k in (0, 1, 2, 3, "x")),
            ],
            "sts/shop/db", 2, set(), {"db-0", "db-3"}, id="a StatefulSet removes ordinals below its start",
        ),
        pytest.param(
            [workload("Job", "crunch", parallelism=1, completions=5), pod("crunch-0", "n1", "Job/crunch")],
            "job/crunch", 3, {"crunch-1", "crunch-2"}, set(), id="scaling a Job sets its parallelism",
        ),
        pytest.param(
            [workload("Job", "crunch", parallelism=1, completions=2), pod("crunch-0", "n1", "Job/crunch")],
            "job/crunch", 9, {"crunch-1"}, set(), id="a Job is limited by its completions",
        ),
    ],
)  # fmt: skip
def test_scaling_creates_and_removes_pods(objects, scale, replicas, created, removed):
    before = cluster(*NODES, *objects)
    after = changed(before, {"scale": scale, "replicas": replicas})
    assert names(after.new_pods) == created
    assert names(after.removed) == removed
    remaining = {item.name for item in after.snapshot.pods}
    assert remaining == ({item.name for item in before.pods} | created) - removed


def test_new_replica_is_admitted_and_pending():
    template = {"priorityClassName": "high"}
    web = workload("Deployment", "web", cpu="2", template=template, replicas=0)
    before = cluster(*NODES, priority_class("high", 7), web, *THREE_PODS)
    after = changed(before, {"scale": "deploy/web", "replicas": 4})
    [created] = [item for item in after.snapshot.pods if item.key in after.new_pods]
    assert (created.spec.priority, created.spec.node_name, created.status.phase) == (7, None, "Pending")
    assert created.spec.containers[0].resources.requests["cpu"] == 2
    assert created.metadata.creation_timestamp == before.now
    assert created.metadata.labels["app"] == "web"


def test_scaling_up_and_back_reports_no_missing_pod_as_new():
    after = changed(
        cluster(*NODES, *DEPLOYMENT, *THREE_PODS),
        {"scale": "deploy/web", "replicas": 5},
        {"scale": "deploy/web", "replicas": 3},
    )
    assert len(after.snapshot.pods) == 3
    assert not set(after.new_pods) - {item.key for item in after.snapshot.pods}


@pytest.mark.parametrize(
    "scale, replicas, message",
    [
        ("deploy/wbe", 1, "there is no Deployment wbe in the input"),
        ("pod/old", 1, "'pod/old' must be a Deployment or ReplicaSet or StatefulSet or"),
        ("rs/web-1", 1, "ReplicaSet shop/web-1 is managed by Deployment shop/web; scale that instead"),
        ("deploy/web", 10**6, "cannot scale to 1000000 replicas"),
        ("web", 1, "'web' is not an object reference"),
    ],
)
def test_invalid_scale_raises(scale, replicas, message):
    with pytest.raises(KubestowError) as error:
        changed(cluster(*NODES, *DEPLOYMENT, *THREE_PODS), {"scale": scale, "replicas": replicas})
    assert message in str(error.value)


def test_removing_pods_does_not_search_a_list_for_each_pod():
    class Keys(list):
        def __contains__(self, key):
            pytest.fail("a linear search")

    after = without_pods(cluster(*NODES, *THREE_PODS), Keys(["shop/old"]), Keys(["shop/new"]))
    assert {item.name: item.spec.node_name for item in after.pods} == {"new": None, "waits": None}


def test_setting_the_count_of_a_managed_replica_set_changes_no_pod():
    before = cluster(*NODES, *DEPLOYMENT, *THREE_PODS)
    after = changed(before, {"set": "rs/web-1", "field": "spec.replicas", "value": 1})
    assert after.snapshot.pods == before.pods
