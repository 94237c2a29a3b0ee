"""what-if, simulate and --expand agree about workloads that are not in a steady state.

Nodes have 4 CPUs. A pod's request tells its revision.
"""

import pytest
from support.builders.lifecycle import ZONE, cluster
from support.builders.what_if import changed, node, pod, workload
from support.runners.simulation import Run

import kubestow as ks
from kubestow.models.inputs.scenario import SECOND, Delete, Put, Scenario, TimedEvent
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.lifecycle.daemons import target_node
from kubestow.models.lifecycle.owners import workloads_in
from kubestow.planners.what_if.rollouts import with_rollouts

NODES = [node(name, name) for name in "abc"]
SURGE = {"updateStrategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}


def daemon(on, cpu="1", *, bound=True, ready=True):
    term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [on]}]}
    affinity = {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}
    }
    labels = {"controller-revision-hash": cpu}
    item = pod(f"web-{on}{cpu}", on if bound else "", "DaemonSet/web", cpu, labels=labels, affinity=affinity)
    if not ready:
        item["status"]["conditions"] = [{"type": "Ready", "status": "False"}]
    return item


def member(ordinal, cpu="1", **state):
    labels = {"controller-revision-hash": cpu}
    return pod(f"web-{ordinal}", "abc"[ordinal], "StatefulSet/web", cpu, labels=labels, **state)


def requests(pods):
    active = (item for item in pods if not (item.is_terminal or item.is_terminating))
    return sorted(item.spec.containers[0].resources.requests["cpu"] for item in active)


def simulated_pods(snapshot, *actions):
    events = tuple(TimedEvent(SECOND, action) for action in actions)
    run = Run(Scenario(name="s", snapshot=snapshot, duration=200 * SECOND, events=events))
    return run.simulation.world.objects.all(Pod)


def patch_to(item):
    return {"patch": f"{item['kind']}/web", "with": {"spec": item["spec"]}}


def put(item):
    return Put(tuple(workloads_in(cluster(*NODES, item))))


def requests_after_edit(snapshot, edited):
    """Return the requests of the active pods after a rollout, for what-if and for simulate."""
    scenario, _ = with_rollouts(changed(snapshot, patch_to(edited)))
    return [requests(scenario.snapshot.pods), requests(simulated_pods(snapshot, put(edited)))]


@pytest.mark.parametrize(
    "cpu, pods_of_c, new_cpu, expected",
    [
        pytest.param("1", [daemon("c", ready=False)], "4", [1, 1, 4, 4], id="an unready pod makes way"),
        pytest.param("9", [daemon("c"), daemon("c", "9", bound=False)], "8", [1, 1, 1, 8], id="second edit"),
        pytest.param("9", [daemon("c", "9", bound=False)], "8", [1, 1, 8, 8], id="one pod uses no surge"),
    ],
)
def test_surging_daemon_set_keeps_only_ready_old_pods(cpu, pods_of_c, new_cpu, expected):
    snapshot = cluster(
        *NODES, workload("DaemonSet", "web", cpu, **SURGE), daemon("a"), daemon("b"), *pods_of_c
    )
    assert requests_after_edit(snapshot, workload("DaemonSet", "web", new_cpu, **SURGE)) == [expected] * 2


@pytest.mark.parametrize("policy", ["OrderedReady", "Parallel"])
@pytest.mark.parametrize("last", [[], [member(2, phase="Failed")], [member(2, terminating=True)]])
@pytest.mark.parametrize("cpu, expected", [("2", [2, 2, 2]), ("9", [1, 1, 9])])
def test_stateful_set_rollout_replaces_a_pod_that_is_not_active(policy, last, cpu, expected):
    before, after = (
        workload("StatefulSet", "web", each, replicas=3, podManagementPolicy=policy) for each in ("1", cpu)
    )
    assert requests_after_edit(cluster(*NODES, before, member(0), member(1), *last), after) == [expected] * 2


def test_stateful_set_rollout_hangs_at_a_pod_in_an_outage():
    snapshot = cluster(*NODES, workload("StatefulSet", "web", replicas=3), *map(member, range(3)))
    edit = patch_to(workload("StatefulSet", "web", "2"))
    _, [rollout] = with_rollouts(changed(snapshot, {"outage": "c"}, edit))
    assert (rollout.completes, rollout.updated, rollout.desired, rollout.ready) == (False, 0, 3, 2)
    assert rollout.reason == "shop/web-1 is not updated until shop/web-2 is ready"


@pytest.mark.parametrize(
    "objects",
    [
        [workload("DaemonSet", "web", "2", **SURGE), *map(daemon, "abc"), daemon("c", "2", bound=False)],
        [workload("StatefulSet", "web", "2", replicas=3), member(0), member(1), member(2, "2")],
    ],
)
def test_simulation_continues_a_rollout_of_its_input(objects):
    assert requests(simulated_pods(cluster(*NODES, *objects))) == [2, 2, 2]


@pytest.mark.parametrize(
    "owner, labels",
    [("ReplicaSet/web-5d", {"pod-template-hash": "5d"}), ("ReplicaSet/web-5d", {}), ("Deployment/web", {})],
)
def test_expanding_a_deployment_without_its_replica_set_starts_no_rollout(owner, labels):
    pods = (pod(f"web-{on}", on, owner, labels=labels) for on in "ab")
    snapshot = cluster(*NODES, workload("Deployment", "web", replicas=3), *pods, expand=True)
    assert all(labels.items() <= item.metadata.labels.items() for item in snapshot.pods)
    assert sorted(item.name for item in simulated_pods(snapshot)) == ["web-0", "web-a", "web-b"]


def test_expanded_daemon_pod_is_up_to_date():
    snapshot = cluster(*NODES, workload("DaemonSet", "web"), daemon("a"), daemon("b"), expand=True)
    assert not changed(snapshot, {"patch": "ds/web", "with": {"spec": SURGE}}).rollouts


def test_scaling_after_an_edit_does_not_restore_a_removed_selector():
    selector = {"nodeSelector": {ZONE: "a"}}
    running = pod("web-a", "a", "ReplicaSet/web-5d", **selector)
    snapshot = cluster(*NODES, workload("Deployment", "web", template=selector), running)
    edit = {"set": "deploy/web", "field": "spec.template.spec.nodeSelector", "value": None}
    scenario, _ = with_rollouts(changed(snapshot, edit, {"scale": "deploy/web", "replicas": 2}))
    assert [item.spec.node_selector for item in scenario.snapshot.pods] == [{}, {}]


def test_scaling_to_zero_during_a_rollout_leaves_no_pod():
    sets = (workload("ReplicaSet", f"web-{cpu}", cpu, owner="Deployment/web") for cpu in "12")
    pods = (pod(f"web-{cpu}-0", "a", f"ReplicaSet/web-{cpu}", cpu) for cpu in "12")
    snapshot = cluster(*NODES, workload("Deployment", "web", "2", replicas=2), *sets, *pods)
    assert not changed(snapshot, {"scale": "deploy/web", "replicas": 0}).snapshot.pods


def test_deleted_daemon_pod_gets_the_edited_template():
    before, after = (workload("DaemonSet", "web", cpu, updateStrategy={"type": "OnDelete"}) for cpu in "12")
    snapshot = cluster(*NODES, before, *map(daemon, "abc"))
    for pods in (
        changed(snapshot, patch_to(after), {"delete": "shop/web-b1"}).snapshot.pods,
        simulated_pods(snapshot, put(after), Delete("Pod", "shop/web-b1")),
    ):
        assert {target_node(item): requests([item]) for item in pods} == {"a": [1], "b": [2], "c": [1]}


def test_failed_pod_below_the_partition_keeps_its_revision():
    spec = {"replicas": 2, "updateStrategy": {"rollingUpdate": {"partition": 1}}}
    before, after = (workload("StatefulSet", "web", cpu, **spec) for cpu in "12")
    assert (
        requests_after_edit(cluster(*NODES, before, member(0, phase="Failed"), member(1)), after)
        == [[1, 2]] * 2
    )


def test_rollout_gets_the_capacity_of_its_own_terminating_pod():
    snapshot = cluster(
        NODES[0], workload("Deployment", "web"), pod("old", "a", "ReplicaSet/web-5d", terminating=True)
    )
    _, [rollout] = with_rollouts(changed(snapshot, patch_to(workload("Deployment", "web", "4"))))
    assert rollout.completes


def test_expansion_does_not_hide_that_pods_are_outdated():
    item = workload("Deployment", "web", "2", replicas=2, paused=True)
    snapshot = cluster(*NODES, item, pod("old", "a", "ReplicaSet/web-5d"), expand=True)
    assert changed(snapshot, {"set": "deploy/web", "field": "spec.paused", "value": False}).rollouts


@pytest.mark.parametrize(
    "owner, tolerations", [("StatefulSet/web", []), ("ReplicaSet/web", [{"operator": "Exists"}])]
)
def test_pod_that_stays_on_an_unreachable_node_is_not_called_pending(owner, tolerations):
    snapshot = cluster(*NODES, pod("web-0", "a", owner, tolerations=tolerations))
    result = ks.what_if(snapshot, {"changes": [{"outage": "a"}]}, workers=1)
    assert [item["stuckOn"] for item in result.to_dict()["scenarios"][0]["pods"]] == ["a"]
    assert "after the change: 1 pod stuck on an unreachable node" in str(result)
