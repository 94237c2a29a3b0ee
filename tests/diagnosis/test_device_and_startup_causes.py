"""Answers about devices, starting clusters and Volcano's queue name the cause that the input shows."""

import pytest
from support.control_plane.objects import bare_pod, node

import kubestow as ks
from kubestow.instances.manifests import snapshot_of

GPU = "nvidia.com/gpu"
NOT_READY = "node.kubernetes.io/not-ready"
UNINITIALISED = "node.cloudprovider.kubernetes.io/uninitialized"
CONTROL_PLANE = "node-role.kubernetes.io/control-plane"


def gpu_node(name, allocatable=1, capacity=1):
    amounts = {"cpu": "4", "memory": "8Gi", "pods": "10"}
    status = {"allocatable": amounts | {GPU: str(allocatable)}, "capacity": amounts | {GPU: str(capacity)}}
    return node(name) | {"status": status}


def gpu_pod(name, *gpus, **spec):
    pod = bare_pod(name, 100, **spec)
    pod["spec"]["containers"] = [
        {"name": f"c{k}", "image": "cuda", "resources": {"limits": {GPU: str(n)}}} for k, n in enumerate(gpus)
    ]
    return pod


def tainted(name, *keys):
    return node(name) | {"spec": {"taints": [{"key": key, "effect": "NoSchedule"} for key in keys]}}


def only_cause(*objects):
    [cause] = ks.greedy(snapshot_of(list(objects))).plan.pending_causes
    return cause


@pytest.mark.parametrize(
    "allocatable, capacity, requested, is_cause",
    [(0, 8, 1, True), (7, 8, 8, True), (1, 2, 4, False), (0, 0, 1, False)],
)
def test_unhealthy_devices_are_the_cause_if_they_would_suffice(allocatable, capacity, requested, is_cause):
    cause = only_cause(gpu_node("n1", allocatable, capacity), gpu_pod("p", requested))
    assert cause.text.startswith("unhealthy devices") == is_cause


@pytest.mark.parametrize("gpus, is_summed", [((1, 1), True), ((2,), False)])
def test_cause_says_that_containers_do_not_share_a_device(gpus, is_summed):
    cause = only_cause(gpu_node("n1"), gpu_pod("p", *gpus))
    assert ("summed over a pod's containers" in cause.text) == is_summed
    assert ("in fewer containers" in (cause.remedy or "")) == is_summed


def test_suggest_advises_a_larger_node_for_an_oversized_pod():
    [answer] = ks.suggest(snapshot_of([gpu_node("n1"), gpu_pod("p", 2)]), "p", workers=1).answer.answers
    assert answer.remedy == "lower the request, or add a larger node"


@pytest.mark.parametrize(
    "host_network, tolerated, missing",
    [
        (True, [NOT_READY], UNINITIALISED),
        (True, [UNINITIALISED], NOT_READY),
        (False, [NOT_READY], ""),
        (True, [], ""),
    ],
)
def test_pod_that_sets_up_a_node_is_told_to_tolerate_its_startup_taints(host_network, tolerated, missing):
    tolerations = [{"key": key, "operator": "Exists"} for key in tolerated]
    operator = bare_pod("operator", 100, hostNetwork=host_network, tolerations=tolerations)
    remedy = only_cause(tainted("n1", NOT_READY, UNINITIALISED), operator).remedy
    assert remedy.partition("let it tolerate ")[2].partition(":")[0] == missing


def test_bound_pod_is_stopped_by_an_unready_node_and_not_by_its_startup_taint():
    pod = bare_pod("ccm", 100, nodeName="n1") | {"status": {"phase": "Pending"}}
    [group] = ks.pending(snapshot_of([tainted("n1", NOT_READY, UNINITIALISED), pod])).summary.starting
    assert group.text == "node n1 is not ready"


@pytest.mark.parametrize("workers, is_advised", [([], True), ([tainted("w", "gpu")], False)])
def test_cluster_without_workers_is_told_to_add_one(workers, is_advised):
    cause = only_cause(tainted("cp", CONTROL_PLANE), *workers, bare_pod("p", 100))
    assert ("add a worker" in (cause.remedy or "")) == is_advised


def test_cause_without_nodes_is_the_stored_message_of_the_scheduler():
    message = "0/1 nodes are available: 1 Insufficient memory."
    condition = {"type": "PodScheduled", "status": "False", "message": f"{message} preemption: not helpful"}
    assert only_cause(bare_pod("p", 100) | {"status": {"conditions": [condition]}}).text.endswith(message)


def volcano_job(name, gpus, phase):
    group = {
        "apiVersion": "scheduling.volcano.sh/v1beta1",
        "kind": "PodGroup",
        "metadata": {"name": name},
        "spec": {"minMember": 1, "minResources": {GPU: str(gpus)}},
        "status": {"phase": phase},
    }
    pod = gpu_pod(name, gpus, schedulerName="volcano")
    pod["metadata"]["annotations"] = {"scheduling.k8s.io/group-name": name}
    return [group, pod]


@pytest.mark.parametrize(
    "n_nodes, phase, is_held", [(2, "Inqueue", True), (3, "Inqueue", False), (2, "Pending", False)]
)
def test_reservation_of_an_inqueue_group_is_a_condition(n_nodes, phase, is_held):
    nodes = [gpu_node(f"n{k}") for k in range(n_nodes)]
    objects = [*nodes, *volcano_job("large", 2, phase), *volcano_job("small", 1, "Pending")]
    conditions = ks.solve(snapshot_of(objects), workers=1).conditions
    assert any("may not enqueue" in item.cause for item in conditions) == is_held
