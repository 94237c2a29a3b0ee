"""Every command reads one classification of nodes: their roles, issues and platforms."""

import pytest
from support.builders.core import cluster, node, pod

import kubestow as ks
from kubestow.instances.anonymous.pseudonyms import Pseudonyms
from kubestow.instances.anonymous.strings import StringRewriter
from kubestow.models.lifecycle.node_factory import NodeFactory
from kubestow.models.lifecycle.node_states import ARCH, OS

SEARCH = {"workers": 1, "time_limit": 30}
CONTROL_PLANE = node("cp").taint("node-role.kubernetes.io/control-plane")
DISK_PRESSURE = "node.kubernetes.io/disk-pressure"
UNREACHABLE = "node.kubernetes.io/unreachable"
FAULTS = [
    (DISK_PRESSURE, "under disk pressure"),
    (UNREACHABLE, "unreachable"),
    ("node.cilium.io/agent-not-ready", "still starting"),
    ("node.kubernetes.io/memory-pressure", "under memory pressure"),
    ("node.kubernetes.io/not-ready", "not ready"),
    ("node.cloudprovider.kubernetes.io/uninitialized", "not initialised by its cloud provider"),
    ("ebs.csi.aws.com/agent-not-ready", "still starting"),
    ("startup-taint.cluster-autoscaler.kubernetes.io/gpu", "still starting"),
    ("cloud.google.com/maintenance-window-started", "under maintenance"),
    ("medik8s.io/drain", "under maintenance"),
]
DEPARTURES = [
    ("ToBeDeletedByClusterAutoscaler", "being removed"),
    ("karpenter.sh/disrupted", "being removed"),
    ("remediator.kubernetes.azure.com/unschedulable", "being removed"),
    ("remediator.aks.microsoft.com/unschedulable", "being removed"),
    ("cloud.google.com/impending-node-termination", "being removed"),
    ("aws-node-termination-handler/spot-itn", "being removed"),
]


def replica(name, host, cpu="1"):
    return pod(name).owned(f"ReplicaSet/{name}").image(name).req(cpu=cpu).on(host)


def only_cause(*objects):
    [cause] = ks.greedy(cluster(*objects)).plan.pending_causes
    return cause


@pytest.mark.parametrize("taint, state", [*FAULTS, *DEPARTURES])
def test_cause_names_the_sick_worker_and_not_the_control_plane(taint, state):
    cause = only_cause(CONTROL_PLANE, node("w").taint(taint), pod("p"))
    assert cause.text == f"none of the eligible nodes is available: w is {state} ({taint})"
    assert bool(cause.remedy) == (state != "being removed")


def test_cause_names_a_cordoned_worker_or_its_own_taint_before_the_control_plane():
    assert only_cause(CONTROL_PLANE, node("w").cordoned(), pod("p")).text.endswith("w is cordoned")
    assert "gpu:NoSchedule" in only_cause(CONTROL_PLANE, node("w").taint("gpu"), pod("p")).text


def test_cause_names_both_taints_of_a_lone_control_plane_without_a_network():
    text = only_cause(CONTROL_PLANE.taint("node.kubernetes.io/not-ready"), pod("p")).text
    assert "control-plane:NoSchedule" in text
    assert "cp is not ready" in text


def test_shortage_names_only_the_sick_nodes_that_would_fit():
    sick = [node("big").taint(UNREACHABLE), node("small", cpu="1").taint(UNREACHABLE)]
    cause = only_cause(node("full"), replica("r", "full", "4"), *sick, pod("p").req(cpu="2"))
    assert cause.kind == "capacity"
    assert cause.text.endswith(f"there is free capacity, but big is unreachable ({UNREACHABLE})")


@pytest.mark.parametrize(
    "special, role",
    [
        (node("s").label(type="virtual-kubelet"), "virtual"),
        (node("s").label({"node.kubernetes.io/microk8s-controlplane": "x"}), "control-plane"),
        (node("s").taint("eks.amazonaws.com/compute-type", "fargate"), "virtual"),
        (node("s").taint("virtual-kubelet.io/provider", "azure"), "virtual"),
        (node("s").label({"node.k0sproject.io/role": "control-plane"}), "control-plane"),
        (node("s").label({"kubernetes.io/role": "master"}), "control-plane"),
        (node("s").label({"node-role.kubernetes.io/etcd": "true"}), "control-plane"),
    ],
)
def test_special_node_is_neither_priced_nor_removed(special, role):
    objects = cluster(special, node("w").label(price="1"), replica("r", "w").select(price="1"))
    answer = ks.consolidate(objects, **SEARCH).answer
    assert (answer.priced, answer.optimal.returned) == (1, ())
    assert [(each.node, each.reason) for each in answer.protected] == [("s", f"it is a {role} node")]
    assert ks.rebalance(objects, "cheapest", price="price", **SEARCH).answer.optimal.tiers[0].value == 1


def test_cluster_of_schedulable_control_plane_nodes_can_grow():
    server = node("s").label({"node-role.kubernetes.io/control-plane": "true"})
    objects = cluster(server, replica("r", "s", "4"), pod("p").req(cpu="1"))
    assert ks.provision(objects, **SEARCH).answer.purchase.nodes == 1


def test_copy_of_a_node_loses_its_faults_but_not_its_windows_taint():
    windows = node("w").taint("node.kubernetes.io/os", "windows").taint(DISK_PRESSURE).build()
    assert [t.key for t in NodeFactory(windows, [windows]).create("new").spec.taints] == [
        "node.kubernetes.io/os"
    ]


# -- suggest and provision --


def suggested(*objects):
    [answer] = ks.suggest(cluster(*objects), "p", alternatives=5, **SEARCH).answer.answers
    return answer.suggestions


def step_texts(*objects):
    return [step.text for suggestion in suggested(*objects) for step in suggestion.steps]


@pytest.mark.parametrize("taint, state", FAULTS)
def test_suggest_repairs_a_sick_node_and_does_not_tolerate_its_taint(taint, state):
    first, *others = suggested(CONTROL_PLANE, node("w").taint(taint), pod("p"))
    assert [step.text for step in first.steps] == [f"repair it: it is {state}"]
    assert (first.placed, first.kubectl[-1]) == ({"default/p": "w"}, "kubectl describe node w")
    assert not any(taint in step.text for suggestion in others for step in suggestion.steps)


@pytest.mark.parametrize(
    "unsuitable",
    [
        *(node("s").taint(taint) for taint, _ in DEPARTURES),
        node("s").taint("eks.amazonaws.com/nodegroup", "unschedulable"),
        node("s").taint("eks.amazonaws.com/compute-type", "fargate"),
        node("s").label({OS: "windows"}).taint("os", "windows"),
        node("s").label({ARCH: "arm64"}).taint(ARCH, "arm64"),
    ],
)
def test_suggest_offers_no_toleration_under_which_the_pod_would_not_run(unsuitable):
    texts = step_texts(unsuitable, node("w"), replica("r", "w", "4"), pod("p").req(cpu="3"))
    assert texts in (["add a node like s"], ["add a node like w"])


def test_suggest_tolerates_a_taint_that_reserves_a_node_group():
    reserved = node("s").taint("eks.amazonaws.com/nodegroup", "batch")
    assert "tolerate eks.amazonaws.com/nodegroup=batch:NoSchedule" in step_texts(reserved, pod("p"))


def test_suggest_tolerates_windows_for_a_windows_pod_and_keeps_its_selector():
    windows = node("s").label({OS: "windows"}).taint("os", "windows")
    texts = step_texts(windows, node("w").label({OS: "linux"}), pod("p").select({OS: "windows"}))
    assert texts == ["tolerate os=windows:NoSchedule"]


def test_provision_names_the_repair_that_could_replace_a_purchase():
    sick = [node("w").taint(DISK_PRESSURE), node("tiny", cpu="1").taint(UNREACHABLE)]
    [repair] = ks.provision(cluster(CONTROL_PLANE, *sick, pod("p").req(cpu="2")), **SEARCH).answer.repairs
    assert repair.nodes == ("w",)
    assert "disk space" in repair.remedy


def test_anonymous_snapshot_keeps_roles_and_issues():
    before = cluster(
        node("a").label(type="virtual-kubelet"), node("b").taint("node.cilium.io/agent-not-ready")
    )
    rewriter = StringRewriter(Pseudonyms())
    for each in before.nodes:
        for key in (*each.metadata.labels, *(taint.key for taint in each.spec.taints)):
            assert rewriter.key(key) == key
    assert rewriter.label_value("type", "virtual-kubelet") == "virtual-kubelet"


# -- moves --


def drained(*objects, **options):
    return ks.drain(cluster(*objects), ["a"], **options, **SEARCH).answer


def causes(answer):
    return " ".join(condition.cause for condition in answer.conditions)


def targets(answer):
    return [move.target for stage in answer.stages for batch in stage.batches for move in batch.moves]


def test_drain_says_that_it_waits_for_a_stuck_pod():
    terminating = replica("r", "a").terminating()
    assert "a is unreachable" in causes(drained(node("a").taint(UNREACHABLE), node("b"), terminating))
    assert "a is unreachable" in causes(drained(node("a").taint(UNREACHABLE), node("b"), replica("r", "a")))
    assert "finalizers" in causes(
        drained(node("a"), node("b"), replica("r", "a").terminating(minutes_ago=60))
    )
    assert not drained(node("a"), node("b"), terminating).conditions


@pytest.mark.parametrize("unsafe", [node("b").label({OS: "windows"}), node("b").taint(UNREACHABLE)])
def test_moved_pod_avoids_a_node_on_which_it_would_not_run(unsafe):
    linux = [node(name).label({OS: "linux"}) for name in "ac"]
    answer = drained(*linux, unsafe, replica("r", "a").tolerate(UNREACHABLE), replica("s", "c", "2"))
    assert (targets(answer), answer.conditions) == (["c"], ())
    assert answer.execution.needs_steering
    assert not answer.execution.unsteered


@pytest.mark.parametrize(
    "unsafe", [node("c").label({OS: "windows"}), node("c").label(type="virtual-kubelet")]
)
def test_consolidation_frees_no_node_by_moves_to_windows_or_a_virtual_node(unsafe):
    linux = [node(name).label({OS: "linux"}) for name in "ab"]
    own = replica("t", "c", "100m").select({"kubernetes.io/hostname": "c"})
    objects = cluster(*linux, unsafe, own, replica("r", "a", "3"), replica("s", "b", "3"))
    answer = ks.consolidate(objects, **SEARCH).answer
    assert (answer.status, answer.optimal.returned) == ("OPTIMAL", ())


def test_spread_pod_moves_to_windows_only_under_a_condition():
    spread = replica("r", "a").label(app="r").spread("hostname")
    answer = drained(node("a").label({OS: "linux"}), node("b").label({OS: "windows"}), spread)
    assert "another operating system, windows on b" in causes(answer)


@pytest.mark.parametrize(
    "pods, is_conditional",
    [
        ([replica("r", "a")], True),
        ([replica("r", "a"), replica("r", "b").named("r2")], False),
        ([replica("r", "a").nodes(ARCH, "In", "amd64", "arm64")], False),
        ([replica("r", "a"), replica("r", "b").named("r2").condition("Ready", "False")], True),
        ([replica("r", "a"), replica("other", "b")], True),
    ],
)
def test_move_to_another_architecture_needs_evidence_or_a_condition(pods, is_conditional):
    objects = (node("a").label({ARCH: "amd64"}), node("b").label({ARCH: "arm64"}), *pods)
    answer = drained(*objects)
    assert (targets(answer), "arm64 on b" in causes(answer)) == (["b"], is_conditional)
    scenario = {"changes": [{"remove": "a"}]}
    assert (
        "arm64 on b" in causes(ks.what_if(cluster(*objects), scenario, **SEARCH).answer)
    ) == is_conditional
