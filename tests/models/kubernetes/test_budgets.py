"""A PodDisruptionBudget without a status gets the one that the disruption controller would compute."""

from datetime import UTC, datetime
from itertools import chain

import pytest

from kubestow.models.kubernetes.budgets import fill_status
from kubestow.models.kubernetes.controllers import Deployment, ReplicaSet, StatefulSet
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.kubernetes.policy import PodDisruptionBudget
from kubestow.models.lifecycle.owners import Owners

NOW = datetime(2026, 3, 1, 12, tzinfo=UTC)
READY = {"type": "Ready", "status": "True"}


def pod(name, *, owner=None, ready=True, **fields):
    owners = [{"kind": owner[0], "name": owner[1], "controller": True}] if owner else []
    raw = {
        "metadata": {"name": name, "labels": {"app": "web"}, "ownerReferences": owners},
        "spec": {"nodeName": "n"},
        "status": {"phase": "Running", "conditions": [READY | {"status": str(ready)}]},
    }
    for part, values in fields.items():
        raw[part] = raw[part] | values
    return Pod.model_validate(raw)


def pods(number, **fields):
    return [pod(f"p{index}", **fields) for index in range(number)]


def controller(model, name, replicas, owner=None):
    owners = [{"kind": owner[0], "name": owner[1], "controller": True}] if owner else []
    meta = {"name": name, "ownerReferences": owners}
    return model.model_validate({"metadata": meta, "spec": {"replicas": replicas}})


def budget(*, status=None, selector=None, **spec):
    raw = {
        "metadata": {"name": "b"},
        "spec": {"selector": {"matchLabels": {"app": "web"}} if selector is None else selector, **spec},
        "status": status or {},
    }
    return PodDisruptionBudget.model_validate(raw)


def computed_status(item, items, **controllers):
    (with_status,) = fill_status([item], items, Owners(chain(*controllers.values())), NOW)
    return with_status.status


REPLICA_SET = ("ReplicaSet", "r")
SCALE_OF_FOUR = {"replica_sets": [controller(ReplicaSet, "r", 4)]}

CASES = [
    ("integer minAvailable", {"minAvailable": 2}, pods(3), {}, 1),
    ("fewer pods than minAvailable", {"minAvailable": 5}, pods(3), {}, 0),
    ("percentage minAvailable is rounded up", {"minAvailable": "50%"}, pods(5), {}, 2),
    ("integer maxUnavailable", {"maxUnavailable": 1}, pods(3), {}, 1),
    ("percentage maxUnavailable is rounded up", {"maxUnavailable": "34%"}, pods(3), {}, 2),
    ("no pod may be unavailable", {"maxUnavailable": 0}, pods(3), {}, 0),
    ("all pods may be unavailable", {"maxUnavailable": "100%"}, pods(3), {}, 3),
    ("a budget with neither field allows nothing", {}, pods(3), {}, 0),
    ("a budget that selects no pods allows nothing", {"maxUnavailable": 1}, [], {}, 0),
    ("missing replicas are unavailable", {"maxUnavailable": 1}, pods(3, owner=REPLICA_SET), SCALE_OF_FOUR, 0),
    (
        "percentage refers to the owner's scale",
        {"minAvailable": "50%"},
        pods(3, owner=REPLICA_SET),
        SCALE_OF_FOUR,
        1,
    ),
    (
        "integer minAvailable ignores the owner",
        {"minAvailable": 2},
        pods(3, owner=REPLICA_SET),
        SCALE_OF_FOUR,
        1,
    ),
    ("a missing owner's scale is its pod count", {"maxUnavailable": 1}, pods(3, owner=REPLICA_SET), {}, 1),
    (
        "a ReplicaSet's scale is its Deployment's",
        {"maxUnavailable": 2},
        pods(3, owner=REPLICA_SET),
        {
            "replica_sets": [controller(ReplicaSet, "r", 9, ("Deployment", "d"))],
            "deployments": [controller(Deployment, "d", 4)],
        },
        1,
    ),
    (
        "two owners add up",
        {"maxUnavailable": 1},
        [*pods(3, owner=REPLICA_SET), pod("s", owner=("StatefulSet", "s"))],
        {**SCALE_OF_FOUR, "stateful_sets": [controller(StatefulSet, "s", 1)]},
        0,
    ),
    (
        "a pod that is not ready is unavailable",
        {"maxUnavailable": 1},
        [*pods(3), pod("x", ready=False)],
        {},
        0,
    ),
    (
        "a terminating pod is unavailable",
        {"maxUnavailable": 1},
        [*pods(3), pod("x", metadata={"deletionTimestamp": "2026-03-01T11:00:00Z"})],
        {},
        0,
    ),
    (
        "a finished pod is not counted",
        {"minAvailable": 1},
        [*pods(2), pod("x", status={"phase": "Failed"})],
        {},
        1,
    ),
    (
        "a bound pod without conditions is healthy",
        {"minAvailable": 1},
        [*pods(1), pod("x", status={"phase": None, "conditions": []})],
        {},
        1,
    ),
    (
        "a pending pod without conditions is unhealthy",
        {"minAvailable": 1},
        [*pods(1), pod("x", spec={"nodeName": ""}, status={"phase": None, "conditions": []})],
        {},
        0,
    ),
    (
        "pods of another namespace are not counted",
        {"minAvailable": 1},
        [pod("x", metadata={"namespace": "other", "labels": {"app": "web"}})],
        {},
        0,
    ),
    ("an empty selector selects all pods", {"minAvailable": 1, "selector": {}}, pods(2), {}, 1),
]


@pytest.mark.parametrize(
    "spec, items, controllers, allowed", [row[1:] for row in CASES], ids=[row[0] for row in CASES]
)
def test_disruptions_allowed_is_computed_from_pods(spec, items, controllers, allowed):
    assert computed_status(budget(**spec), items, **controllers).disruptions_allowed == allowed


def test_a_missing_selector_selects_nothing():
    item = PodDisruptionBudget.model_validate({"metadata": {"name": "b"}, "spec": {"maxUnavailable": 1}})
    assert computed_status(item, pods(2)).expected_pods == 0


def test_disrupted_pod_is_unavailable_for_two_minutes():
    fresh = {"disruptedPods": {"p0": "2026-03-01T11:58:30Z"}}
    stale = {"disruptedPods": {"p0": "2026-03-01T11:57:30Z"}}
    assert computed_status(budget(minAvailable=1, status=fresh), pods(2)).disruptions_allowed == 0
    assert computed_status(budget(minAvailable=1, status=stale), pods(2)).disruptions_allowed == 1


def test_existing_status_is_kept():
    reported = budget(minAvailable=1, status={"disruptionsAllowed": 7})
    computed = budget(minAvailable=1)
    first, second = fill_status([reported, computed], pods(2), Owners(), NOW)
    assert first is reported
    assert second.status.disruptions_allowed == 1
