"""New nodes, node group sizes and protected nodes."""

from datetime import UTC, datetime

import pytest
from support.builders.lifecycle import (
    ZONE,
    affinity,
    cluster,
    offer,
    offers,
    replicas,
    with_metadata,
)
from support.builders.what_if import node, pod, workload

import kubestow

CA, KARPENTER = "cluster-autoscaler.kubernetes.io/", "karpenter.sh/do-not-disrupt"


def member(name, **more):
    """Return an existing node of the node group m."""
    return with_metadata(node(name, **more), "labels", {"pool": "m"})


def assert_only_reason(items, reason):
    """Assert that there is one item, whose reason contains `reason`, or none if no reason is expected."""
    if reason:
        [item] = items
        assert reason in item.reason
    else:
        assert not items


def tainted(key):
    return offer("m", template={"taints": [{"key": key, "effect": "NoSchedule"}]})


# Group m has nodes of 4 CPUs, and group l of 8. Pods request 1 CPU by default.
SIZES = [offer("m"), offer("l", "8", price=2)]

# name -> (objects, node groups, the group of each node to buy, part of the reason if a pod gets no node)
PURCHASES = {
    "kubelet labels": (
        [pod("p", nodeSelector={"kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"})],
        SIZES,
        ["m"],
        None,
    ),
    "pool label": ([pod("p", nodeSelector={"pool": "m"})], SIZES, ["m"], None),
    "CSI zone": (
        [
            with_metadata(node("a", cpu="0"), "labels", {"csi.io/zone": "a"}),
            pod("p", nodeSelector={"csi.io/zone": "a"}),
        ],
        [offer("m", zones=["a"])],
        ["m"],
        None,
    ),
    "startup taint": ([pod("p")], [tainted(f"startup-taint.{CA}cni")], ["m"], None),
    "disruption taint": ([pod("p")], [tainted("karpenter.sh/disrupted")], ["m"], None),
    "lasting taint": ([pod("p")], [tainted("dedicated")], [], "taint"),
    "static pod": ([node("a"), pod("proxy-a", "a", "Node/a"), pod("p", cpu="4")], SIZES, ["l"], None),
    "daemon without its set": (
        [node("a"), pod("d", "a", "DaemonSet/d"), pod("p", cpu="4")],
        SIZES,
        ["l"],
        None,
    ),
    "daemon at its real size": (
        [node("a"), workload("DaemonSet", "d"), pod("d", "a", "DaemonSet/d", "2"), pod("p", cpu="3")],
        SIZES,
        ["l"],
        None,
    ),
    "next size for the daemon": ([workload("DaemonSet", "d", "5"), pod("p")], SIZES, ["l"], None),
    "too small for the daemon": (
        [workload("DaemonSet", "d", "9"), pod("p")],
        SIZES,
        [],
        "too small for DaemonSet shop/d",
    ),
    "node needed only for its daemon's affinity": (
        [
            node("a"),
            workload("DaemonSet", "d"),
            pod("p", labels={"app": "p"}, **affinity("podAffinity", ZONE)),
        ],
        [offer("m", "1", zones=["a"])],
        ["m"],
        None,
    ),
    "max counts existing nodes": ([member("a", cpu="0"), pod("p")], [offer("m", max=1)], [], "at its max"),
    "min counts existing nodes": ([member("a")], [offer("m", min=2)], ["m"], None),
}


@pytest.mark.parametrize("objects, groups, expected_groups, reason", PURCHASES.values(), ids=PURCHASES)
def test_purchase_accounts_for_labels_taints_daemons_and_limits(objects, groups, expected_groups, reason):
    answer = kubestow.provision(cluster(*objects), offers(*groups), workers=1).answer
    bought = [item.group for item in answer.purchase.bought for _ in range(item.count)]
    assert (bought, answer.status) == (expected_groups, "OPTIMAL")
    assert_only_reason(answer.refusals, reason)


def running(annotations, owner="ReplicaSet/web", **spec):
    """Return node a and a pod on it, which started an hour before the snapshot."""
    status = {"phase": "Running", "startTime": "2026-01-01T00:00:00Z"}
    return [
        member("a"),
        with_metadata(pod("p", "a", owner, **spec), "annotations", annotations) | {"status": status},
    ]


SCRATCH = [{"name": "tmp", "emptyDir": {}}]
HOST_PATH = [{"name": "tmp", "hostPath": {"path": "/tmp"}}]
# name -> (objects, part of the reason why node a stays, or None if it is removed)
PROTECTIONS = {
    "control plane": (
        [with_metadata(member("a"), "labels", {"node-role.kubernetes.io/control-plane": ""})],
        "control-plane",
    ),
    "Karpenter's node": ([with_metadata(member("a"), "annotations", {KARPENTER: "true"})], KARPENTER),
    "autoscaler's node": (
        [with_metadata(member("a"), "annotations", {f"{CA}scale-down-disabled": "true"})],
        "scale-down",
    ),
    "duration": (running({KARPENTER: "4h"}), KARPENTER),
    "duration over": (running({KARPENTER: "30m"}), None),
    "invalid duration": (running({KARPENTER: "soon"}), None),
    "daemon": (running({KARPENTER: "true"}, "DaemonSet/d"), KARPENTER),
    "emptyDir": (running({}, volumes=SCRATCH), "emptyDir"),
    "safe to evict": (running({f"{CA}safe-to-evict": "true"}, volumes=HOST_PATH), None),
    "emptyDir that is safe to evict": (running({f"{CA}safe-to-evict": "true"}, volumes=SCRATCH), "emptyDir"),
    "safe volume": (running({f"{CA}safe-to-evict-local-volumes": "x,tmp"}, volumes=HOST_PATH), None),
    "in memory": (running({}, volumes=[{"name": "tmp", "emptyDir": {"medium": "Memory"}}]), "emptyDir"),
}


@pytest.mark.parametrize("objects, reason", PROTECTIONS.values(), ids=PROTECTIONS)
def test_protected_node_is_not_removed(objects, reason):
    snapshot = cluster(node("b"), *objects, now=datetime(2026, 1, 1, 1, tzinfo=UTC))
    answer = kubestow.consolidate(snapshot, offers(offer("m")), workers=1).answer
    assert [item.node for item in answer.optimal.returned] == ([] if reason else ["a"])
    assert_only_reason([*answer.protected, *answer.unmovable], reason)


@pytest.mark.parametrize("minimum, moves", [(1, 2), (2, 1), (3, 0), (4, 0), (5, 0)])
def test_a_group_shrinks_to_its_min(minimum, moves):
    snapshot = cluster(*map(member, "abcd"), *replicas("abc"))
    answer = kubestow.consolidate(snapshot, offers(offer("m", min=minimum)), workers=1).answer
    assert (answer.optimal.price, len(answer.optimal.moves), answer.status) == (minimum, moves, "OPTIMAL")
    assert len(answer.protected) == min(minimum, 4)


def test_a_suggestion_names_the_similar_pods_that_it_helps():
    snapshot = cluster(node("a", cpu="2", unschedulable=True), *(pod(f"p{k}") for k in range(5)))
    [answer] = kubestow.suggest(snapshot, alternatives=1, workers=1).answer.answers
    assert (len(answer.alike), len(answer.suggestions[0].also_placed)) == (4, 1)
