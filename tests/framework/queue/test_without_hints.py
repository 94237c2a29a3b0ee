"""The queue with the feature gate SchedulerQueueingHints off."""

import pytest
from support.builders.changes import Queue
from support.builders.core import node, pod

HINTS_OFF = "SchedulerQueueingHints=false"


def queue_with_rejected(*pods, plugin="NodeResourcesFit", gates=HINTS_OFF, objects=()):
    queue = Queue(*pods, gates=gates, objects=objects)
    for _ in pods:
        queue.rejected(plugin)
    return queue


def test_any_registered_event_requeues_pod():
    before, after = pod("other").req(memory="2Gi").on("n"), pod("other").req(memory="1Gi").on("n")
    pending_pod = pod("a").req(cpu="1")
    assert queue_with_rejected(pending_pod).change(before, after).where("a") == "backoff"
    assert queue_with_rejected(pending_pod, gates="").change(before, after).where("a") == "unschedulable"


def test_unregistered_event_does_not_requeue_pod():
    assert queue_with_rejected(pod("a")).change(node("n").taint("k"), node("n")).where("a") == "backoff"
    queue = queue_with_rejected(pod("a"), plugin="NodeVolumeLimits")
    assert queue.change(node("n").taint("k"), node("n")).where("a") == "unschedulable"


@pytest.mark.parametrize(
    "pending_pod, running, queue_name",
    [
        pytest.param(pod("a").req(cpu="2"), [], "backoff", id="enough capacity"),
        pytest.param(pod("a").req(cpu="5"), [], "unschedulable", id="a node too small"),
        pytest.param(
            pod("a").req(cpu="2"),
            [pod("x").req(cpu="3").on("n")],
            "unschedulable",
            id="pods on the node count, unlike with hints",
        ),
        pytest.param(pod("a").select(zone="z1"), [], "unschedulable", id="a selector that does not match"),
        pytest.param(
            pod("a").nodes("zone", "In", "z1"), [], "unschedulable", id="an affinity that does not match"
        ),
        pytest.param(
            pod("a").host_port(80),
            [pod("x").host_port(80).on("n")],
            "unschedulable",
            id="a host port that is taken",
        ),
    ],
)
def test_new_node_requeues_only_pods_passing_pre_check(pending_pod, running, queue_name):
    assert (
        queue_with_rejected(pending_pod, plugin="NodeName", objects=running).add(node("n")).where("a")
        == queue_name
    )


def test_untolerated_taint_fails_pre_check():
    tainted = node("n").taint("k")
    assert queue_with_rejected(pod("a"), plugin="NodeName").add(tainted).where("a") == "unschedulable"
    assert queue_with_rejected(pod("a").tolerate("k"), plugin="NodeName").add(tainted).where("a") == "backoff"


def test_assigned_pod_requeues_all_pods_of_its_namespace_that_spread_rejected():
    """Only the rejecting plugin matters, not the pods' own constraints or the new pod's labels."""
    queue = queue_with_rejected(
        pod("plain"),
        pod("near").affinity("zone", {"app": "web"}),
        pod("apart").anti("zone", {"app": "web"}),
        plugin="PodTopologySpread",
    )
    queue.add(pod("new", namespace="far").label(app="web").on("n"))
    assert queue.unschedulable == ["plain", "near", "apart"]
    queue.add(pod("new").label(app="db").on("n"))
    assert queue.unschedulable == []


def test_assigned_pod_requeues_pod_with_matching_affinity_but_not_anti_affinity():
    queue = queue_with_rejected(
        pod("near").affinity("zone", {"app": "web"}),
        pod("apart").anti("zone", {"app": "web"}),
        plugin="InterPodAffinity",
    )
    assert queue.add(pod("new").label(app="web").on("n")).unschedulable == ["apart"]


def test_event_during_attempt_counts_only_for_last_popped_pod():
    queue = Queue(pod("a"), gates=HINTS_OFF)
    queue.pop()
    queue.add(node("n"))
    assert queue.fail("a", "NodeResourcesFit").where("a") == "backoff"
    queue = Queue(pod("a"), pod("b"), gates=HINTS_OFF)
    queue.pop()
    queue.add(node("n"))
    queue.pop()
    assert queue.fail("a", "NodeResourcesFit").where("a") == "unschedulable", "the event came before b"


def test_relevant_own_update_requeues_pod():
    queue = queue_with_rejected(pod("a"))
    assert queue.change(pod("a"), pod("a").condition("Ready", "False")).where("a") == "unschedulable"
    assert queue.change(pod("a"), pod("a").label(a="b")).where("a") == "backoff"


@pytest.mark.parametrize("priority, queue_name", [(0, "backoff"), (2, "unschedulable")])
def test_lost_nominations_concern_the_same_pods_as_with_hints(priority, queue_name):
    chosen = pod("chosen").priority(1).nominated("n")
    assert queue_with_rejected(pod("a").priority(priority)).remove(chosen).where("a") == queue_name


def test_no_event_is_kept_for_pods_in_flight():
    queue = Queue(pod("a"), gates=HINTS_OFF)
    queue.pop()
    queue.add(node("n"))
    assert queue.queue.in_flight_events().total() == 0


def test_activation_in_flight_counts_as_an_event():
    queue = Queue(pod("a"), gates=HINTS_OFF)
    queue.pop()
    queue.queue.activate([pod("a").build()])
    assert queue.fail("a", "NodeResourcesFit").where("a") == "backoff"
