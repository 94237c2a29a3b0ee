"""Deriving cluster events from object changes, and matching them to registrations."""

import pytest
from support.builders.changes import built, events
from support.builders.core import namespace, node, pod

from kubestow.framework.events.changes import occurrences
from kubestow.framework.events.events import (
    ANY_EVENT,
    ASSIGNED_POD_DELETE,
    FORCE_ACTIVATE,
    NODE_ADD,
    Action,
    ClusterEvent,
    Resource,
    matches,
)
from kubestow.models.kubernetes.storage import StorageClass

N = node("n", cpu="4")
P = pod("p")
RUNNING = pod("p").on("n")
CLASS = StorageClass.model_validate({"metadata": {"name": "fast"}})


def node_with_condition(status, **more):
    entry = {"type": "Ready", "status": status, **more}
    return built(N).model_copy(update={"status": built(N).status.model_validate({"conditions": [entry]})})


def finished(builder):
    return builder.changed(lambda d: d["status"].update(phase="Succeeded"))


def pod_with_claim_statuses(**claim_names):
    statuses = [{"name": name, "resourceClaimName": claim} for name, claim in claim_names.items()]
    return pod("p").changed(lambda d: d["status"].update(resourceClaimStatuses=statuses))


def annotated(builder):
    item = built(builder)
    return item.model_copy(update={"metadata": item.metadata.model_copy(update={"annotations": {"a": "b"}})})


@pytest.mark.parametrize(
    "old, new, expected",
    [
        pytest.param(None, N, ["NodeAdd"], id="node added"),
        pytest.param(N, None, ["NodeDelete"], id="node deleted"),
        pytest.param(N, N, [], id="heartbeat emits no event"),
        pytest.param(N, N.image("i", size=1), [], id="image change emits no event"),
        pytest.param(N.cordoned(), N, ["NodeUpdateNodeTaint"], id="node uncordoned"),
        pytest.param(N, N.offer(cpu="5"), ["NodeUpdateNodeAllocatable"], id="node allocatable increased"),
        pytest.param(N, N.offer(cpu="4000m"), [], id="equal quantity in another notation is no event"),
        pytest.param(N, N.label(a="b"), ["NodeUpdateNodeLabel"], id="label added"),
        pytest.param(N, annotated(N), ["NodeUpdateNodeAnnotation"], id="annotation added"),
        pytest.param(
            node_with_condition("True", reason="A"),
            node_with_condition("True", reason="B"),
            [],
            id="a condition's reason is no event",
        ),
        pytest.param(
            node_with_condition("True"),
            node_with_condition("False"),
            ["NodeUpdateNodeCondition"],
            id="condition status changed",
        ),
        pytest.param(
            N.cordoned().taint("k"),
            N.offer(cpu="5").label(a="b"),
            [
                "NodeUpdateNodeTaint",
                "NodeUpdateNodeAllocatable",
                "NodeUpdateNodeLabel",
                "NodeUpdateNodeTaint",
            ],
            id="one update can be several events, in a fixed order",
        ),
        pytest.param(None, P, ["UnschedulablePodAdd"], id="pending pod added"),
        pytest.param(P, None, ["UnschedulablePodDelete"], id="pending pod deleted"),
        pytest.param(
            P.nominated("n"),
            None,
            ["UnschedulablePodDelete", "AssignedPodDelete"],
            id="nominated pod deleted",
        ),
        pytest.param(
            P.nominated("n"),
            P.nominated("m"),
            ["UnschedulablePodUpdate", "AssignedPodDelete"],
            id="a nomination changes",
        ),
        pytest.param(P, P.nominated("n"), ["UnschedulablePodUpdate"], id="nomination added"),
        pytest.param(None, RUNNING, ["AssignedPodAdd"], id="running pod added"),
        pytest.param(RUNNING, None, ["AssignedPodDelete"], id="running pod deleted"),
        pytest.param(RUNNING, finished(RUNNING), ["AssignedPodDelete"], id="finishing counts as deletion"),
        pytest.param(finished(RUNNING), None, [], id="finished pod emits no further event"),
        pytest.param(
            P,
            RUNNING,
            ["AssignedPodAdd", "UnschedulablePodDelete"],
            id="binding emits assigned and pending pod events",
        ),
        pytest.param(
            P.nominated("n"),
            RUNNING,
            ["AssignedPodAdd", "UnschedulablePodDelete", "AssignedPodDelete"],
            id="a nominated pod is bound",
        ),
        pytest.param(RUNNING, RUNNING, ["AssignedPodUpdate"], id="update without specific change is general"),
        pytest.param(
            P, P.label(a="b"), ["UnschedulablePodUpdatePodLabel"], id="label of pending pod changed"
        ),
        pytest.param(
            RUNNING.req(cpu="2", memory="1Gi"),
            RUNNING.req(cpu="1", memory="2Gi"),
            ["AssignedPodUpdatePodScaleDown"],
            id="a pod shrinks in one resource",
        ),
        pytest.param(
            RUNNING.req(cpu="2"),
            RUNNING,
            ["AssignedPodUpdatePodScaleDown"],
            id="removed request is a scale-down",
        ),
        pytest.param(RUNNING.req(cpu="1"), RUNNING.req(cpu="2"), ["AssignedPodUpdate"], id="a pod grows"),
        pytest.param(
            P.gated("a").gated("b"), P.gated("b"), ["UnschedulablePodUpdate"], id="one of two gates removed"
        ),
        pytest.param(
            P.gated("a"), P, ["UnschedulablePodUpdatePodSchedulingGatesEliminated"], id="last gate removed"
        ),
        pytest.param(P, P.tolerate("k"), ["UnschedulablePodUpdatePodToleration"], id="toleration added"),
        pytest.param(
            P,
            pod_with_claim_statuses(c="p-c"),
            ["UnschedulablePodUpdatePodGeneratedResourceClaim"],
            id="generated claim recorded",
        ),
        pytest.param(
            P.gated("a"),
            P.label(a="b").tolerate("k"),
            [
                "UnschedulablePodUpdatePodLabel",
                "UnschedulablePodUpdatePodSchedulingGatesEliminated",
                "UnschedulablePodUpdatePodToleration",
            ],
            id="a pod's update can be several events, too",
        ),
        pytest.param(None, CLASS, ["storage.k8s.io/StorageClassAdd"], id="other kind added"),
        pytest.param(CLASS, CLASS, ["storage.k8s.io/StorageClassUpdate"], id="another kind changes"),
        pytest.param(CLASS, None, ["storage.k8s.io/StorageClassDelete"], id="other kind deleted"),
    ],
)
def test_object_change_produces_events(old, new, expected):
    assert events(old, new) == expected


def test_unwatched_kind_produces_no_event():
    assert occurrences(None, namespace("a")) == ()


def test_replaced_pod_produces_delete_and_add():
    def pod_with(uid):
        item = built(P)
        return item.model_copy(update={"metadata": item.metadata.model_copy(update={"uid": uid})})

    produced = occurrences(pod_with("1"), pod_with("2"))
    assert [str(item.event) for item in produced] == ["UnschedulablePodDelete", "UnschedulablePodAdd"]


NODES = ClusterEvent(Resource.NODE, Action.ADD | Action.UPDATE_NODE_LABEL)
PODS = ClusterEvent(Resource.POD, Action.ADD | Action.DELETE | Action.UPDATE_POD_LABEL)


@pytest.mark.parametrize(
    "registered, incoming, expected",
    [
        pytest.param(NODES, NODE_ADD, True, id="one of several actions"),
        pytest.param(NODES, ClusterEvent(Resource.NODE, Action.DELETE), False, id="another action"),
        pytest.param(
            NODES,
            ClusterEvent(Resource.NODE, Action.UPDATE_NODE_ALLOCATABLE),
            False,
            id="action that is not registered",
        ),
        pytest.param(NODES, ASSIGNED_POD_DELETE, False, id="another resource"),
        pytest.param(PODS, ASSIGNED_POD_DELETE, True, id="Pod stands for assigned pods"),
        pytest.param(
            PODS,
            ClusterEvent(Resource.UNSCHEDULABLE_POD, Action.ADD),
            True,
            id="Pod also covers pending pods",
        ),
        pytest.param(
            PODS,
            ClusterEvent(Resource.ASSIGNED_POD, Action.UPDATE),
            False,
            id="general update does not match specific registration",
        ),
        pytest.param(
            ClusterEvent(Resource.CSI_NODE, Action.ADD | Action.UPDATE),
            ClusterEvent(Resource.CSI_NODE, Action.UPDATE),
            True,
            id="general update matches general registration",
        ),
        pytest.param(ANY_EVENT, NODE_ADD, True, id="the wildcard matches every event"),
        pytest.param(NODES, FORCE_ACTIVATE, False, id="wildcard event does not match node registration"),
    ],
)
def test_event_matches_registration(registered, incoming, expected):
    assert matches(registered, incoming) is expected


def test_event_names_match_upstream():
    assert PODS.names == ("PodAdd", "PodDelete", "PodUpdatePodLabel")
    assert str(ClusterEvent(Resource.CSI_DRIVER, Action.UPDATE)) == "storage.k8s.io/CSIDriverUpdate"
    assert str(FORCE_ACTIVATE) == "ForceActivate"
