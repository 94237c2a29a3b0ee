"""Classify nodes: their role, their platform, and the issues that keep pods off them (docs/lifecycle.md).

An *issue* is a passing state, such as a cordon or disk pressure, as opposed to a taint that reserves a node.

Sources: kubernetes pkg/controller/nodelifecycle and pkg/kubelet (runtime.go, eviction); autoscaler
cluster-autoscaler/utils/taints; the labels and taints that each distribution and provider documents.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal, NamedTuple

from .daemons import is_mirror

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ..kubernetes.node import Node
    from ..snapshot import Snapshot

OS: Final = "kubernetes.io/os"
ARCH: Final = "kubernetes.io/arch"
FARGATE: Final = ("eks.amazonaws.com/compute-type", "fargate")

# -- roles --

NodeRole = Literal["control-plane", "virtual"]
"""The role of a node that is no ordinary worker. Such a node has no price, and no plan removes it."""

ROLE_KEYS: Final[dict[str, NodeRole]] = {
    "node-role.kubernetes.io/control-plane": "control-plane",
    "node-role.kubernetes.io/master": "control-plane",
    "node-role.kubernetes.io/controlplane": "control-plane",  # RKE
    "node-role.kubernetes.io/etcd": "control-plane",  # RKE, RKE2, k3s
    "node-role.kubernetes.io/controller": "control-plane",  # Typhoon
    "node.kubernetes.io/controller": "control-plane",
    "node.kubernetes.io/master": "control-plane",
    "node.kubernetes.io/microk8s-controlplane": "control-plane",
    "virtual-kubelet.io/provider": "virtual",
    "node-role.kubernetes.io/virtual-kubelet": "virtual",
    "virtual-node.liqo.io/not-allowed": "virtual",
    "virtual-node.interlink/no-schedule": "virtual",
}
"""The label and taint keys that mark a role with any value but `false`."""

ROLE_VALUES: Final[dict[tuple[str, str], NodeRole]] = {
    ("kubernetes.io/role", "master"): "control-plane",  # kOps, AKS Engine
    ("kubernetes.io/role", "control-plane"): "control-plane",
    ("node.k0sproject.io/role", "control-plane"): "control-plane",
    ("juju-application", "kubernetes-control-plane"): "control-plane",  # Charmed Kubernetes
    ("juju-application", "kubernetes-master"): "control-plane",
    ("type", "virtual-kubelet"): "virtual",
    ("liqo.io/type", "virtual-node"): "virtual",
    ("node.kubernetes.io/instance-type", "eklet"): "virtual",  # Tencent
    FARGATE: "virtual",
}
"""The labels and taints that mark a role with one value."""


def role_of_mark(key: str, value: str) -> NodeRole | None:
    """Return the role that a label or taint marks, if any."""
    return None if value == "false" else ROLE_KEYS.get(key) or ROLE_VALUES.get((key, value))


def role_of(node: Node) -> NodeRole | None:
    """Return the role that a node's labels and taints give it; None for a worker."""
    marks = (*node.metadata.labels.items(), *((taint.key, taint.value) for taint in node.spec.taints))
    return next(filter(None, (role_of_mark(*mark) for mark in marks)), None)


def node_roles(snapshot: Snapshot) -> dict[str, NodeRole]:
    """Return the role of each node that is no worker. A static API server or etcd also shows the role."""
    hosts = {
        pod.spec.node_name
        for pod in snapshot.pods
        if pod.name.startswith(("kube-apiserver-", "etcd-")) and is_mirror(pod)
    }
    roles: dict[str, NodeRole] = {}
    for node in snapshot.nodes:
        if role := "control-plane" if node.name in hosts else role_of(node):
            roles[node.name] = role
    return roles


def is_control_plane(node: Node) -> bool:
    """Whether a label or taint gives a node a control-plane role."""
    return role_of(node) == "control-plane"


def platform_value(node: Node, key: str) -> str:
    """Return a node's `OS` or `ARCH`; empty if it is unknown."""
    labels = node.metadata.labels
    return labels.get(key) or labels.get(f"beta.{key}", "")


# -- issues --


class NodeIssue(NamedTuple):
    """A passing state. `text` follows "the node is", and `remedy` is empty if the node will not return."""

    text: str
    remedy: str


CORDONED: Final = NodeIssue("cordoned", "uncordon the node")
UNREACHABLE: Final = NodeIssue("unreachable", "restore the node or its kubelet")
NOT_READY: Final = NodeIssue("not ready", "inspect the kubelet, container runtime and network plugin")
NO_NETWORK_PLUGIN: Final = NodeIssue(
    "not ready for lack of a network plugin", "install a CNI plugin, or repair its pod on the node"
)
RUNTIME_DOWN: Final = NodeIssue(
    "not ready because the container runtime does not respond", "restart the container runtime"
)
SHUT_DOWN: Final = NodeIssue("shut down", "start the node, and remove any out-of-service taint")
DISK_PRESSURE: Final = NodeIssue("under disk pressure", "free disk space on the node, or enlarge its disk")
MEMORY_PRESSURE: Final = NodeIssue("under memory pressure", "free memory on the node")
PID_PRESSURE: Final = NodeIssue("under PID pressure", "stop the pod that uses up the process IDs")
NO_NETWORK: Final = NodeIssue("without a pod network", "inspect the network plugin and the routes")
IMPAIRED_VOLUMES: Final = NodeIssue("unable to attach volumes", "restart the node, and remove the taint")
UNINITIALISED: Final = NodeIssue(
    "not initialised by its cloud provider", "install or repair the cloud-controller-manager"
)
STARTING: Final = NodeIssue(
    "still starting", "inspect the agent or controller that removes the startup taint"
)
WITHDRAWN: Final = NodeIssue("marked as unusable", "inspect the controller that set the status taint")
IN_MAINTENANCE: Final = NodeIssue("under maintenance", "wait until the maintenance or repair has ended")
DEPARTING: Final = NodeIssue("being removed", "")

ISSUE_BY_TAINT: Final = {
    "node.kubernetes.io/unreachable": UNREACHABLE,
    "node.kubernetes.io/not-ready": NOT_READY,
    "node.kubernetes.io/out-of-service": SHUT_DOWN,
    "node.cloudprovider.kubernetes.io/shutdown": SHUT_DOWN,
    "node.kubernetes.io/disk-pressure": DISK_PRESSURE,
    "node.kubernetes.io/memory-pressure": MEMORY_PRESSURE,
    "node.kubernetes.io/pid-pressure": PID_PRESSURE,
    "node.kubernetes.io/network-unavailable": NO_NETWORK,
    "NodeWithImpairedVolumes": IMPAIRED_VOLUMES,
    "node.cloudprovider.kubernetes.io/uninitialized": UNINITIALISED,
    "node.cluster.x-k8s.io/uninitialized": STARTING,
    "karpenter.sh/unregistered": STARTING,
    "node.cilium.io/agent-not-ready": STARTING,
    "cni.istio.io/not-ready": STARTING,
    "node.gardener.cloud/critical-components-not-ready": STARTING,
    "cloud.google.com/maintenance-window-started": IN_MAINTENANCE,
    "baremetal.cluster.gke.io/maintenance": IN_MAINTENANCE,
    "medik8s.io/drain": IN_MAINTENANCE,
    "medik8s.io/remediation": IN_MAINTENANCE,
    "remediator.kubernetes.azure.com/unschedulable": DEPARTING,
    "remediator.aks.microsoft.com/unschedulable": DEPARTING,  # its name in older clusters
    "ToBeDeletedByClusterAutoscaler": DEPARTING,
    "karpenter.sh/disrupted": DEPARTING,
    "karpenter.sh/disruption": DEPARTING,
    "cloud.google.com/impending-node-termination": DEPARTING,
    "node.kubernetes.io/unschedulable": CORDONED,
}
ISSUE_BY_TAINT_VALUE: Final = {("eks.amazonaws.com/nodegroup", "unschedulable"): DEPARTING}
"""The taints that report an issue with one value only, here that of a node group's update."""
_ISSUE_BY_PREFIX: Final = {
    "startup-taint.cluster-autoscaler.kubernetes.io": STARTING,
    "ignore-taint.cluster-autoscaler.kubernetes.io": STARTING,
    "readiness.k8s.io": STARTING,
    "status-taint.cluster-autoscaler.kubernetes.io": WITHDRAWN,
    "aws-node-termination-handler": DEPARTING,
}
_ISSUE_BY_CONDITION: Final = {
    ("Ready", "Unknown"): UNREACHABLE,
    ("Ready", "False"): NOT_READY,
    ("DiskPressure", "True"): DISK_PRESSURE,
    ("MemoryPressure", "True"): MEMORY_PRESSURE,
    ("PIDPressure", "True"): PID_PRESSURE,
    ("NetworkUnavailable", "True"): NO_NETWORK,
}
ISSUE_BY_KUBELET_MESSAGE: Final = {
    "container runtime is down": RUNTIME_DOWN,
    "PLEG is not healthy": RUNTIME_DOWN,
    "NetworkPluginNotReady": NO_NETWORK_PLUGIN,
}
"""The parts of a Ready condition's message that say why the node is not ready."""


def known_kubelet_phrases(message: object) -> str:
    """Reduce a condition's message to its parts in `ISSUE_BY_KUBELET_MESSAGE`, which disclose nothing."""
    return "; ".join(part for part in ISSUE_BY_KUBELET_MESSAGE if part in str(message))


def issue_of_taint(key: str, value: str = "") -> NodeIssue | None:
    """Return the issue that a taint reports; None if the taint reserves the node for some pods."""
    prefix, _, name = key.partition("/")
    if name == "agent-not-ready":  # the convention of CSI drivers
        return STARTING
    return ISSUE_BY_TAINT.get(key) or ISSUE_BY_TAINT_VALUE.get((key, value)) or _ISSUE_BY_PREFIX.get(prefix)


def issues_of(node: Node) -> tuple[NodeIssue, ...]:
    """Return a node's issues, each before those that it causes. A node without conditions counts as ready."""
    issues = set(filter(None, _issues(node)))
    if NOT_READY in issues:
        message = next((item.message for item in node.status.conditions if item.type == "Ready"), None) or ""
        if reasons := {issue for part, issue in ISSUE_BY_KUBELET_MESSAGE.items() if part in message}:
            issues = issues - {NOT_READY} | reasons
    return tuple(issue for issue in _CAUSES_FIRST if issue in issues) if issues else ()


_CAUSES_FIRST: Final = (
    *(DEPARTING, IN_MAINTENANCE, SHUT_DOWN, UNREACHABLE, UNINITIALISED),
    *(DISK_PRESSURE, MEMORY_PRESSURE, PID_PRESSURE, RUNTIME_DOWN, NO_NETWORK_PLUGIN),
    *(NOT_READY, NO_NETWORK, IMPAIRED_VOLUMES, STARTING, WITHDRAWN, CORDONED),
)


_DOWN: Final = (SHUT_DOWN, UNREACHABLE, RUNTIME_DOWN, NO_NETWORK_PLUGIN, NOT_READY)
DOWN_REMEDY: Final = "restore it, or power it off and taint it node.kubernetes.io/out-of-service:NoExecute"


def _issues(node: Node) -> Iterator[NodeIssue | None]:
    yield from (issue_of_taint(t.key, t.value) for t in node.spec.taints if t.effect != "PreferNoSchedule")
    yield from (_ISSUE_BY_CONDITION.get((item.type, item.status)) for item in node.status.conditions)
    if node.spec.unschedulable:
        yield CORDONED


def faults_of(node: Node) -> tuple[NodeIssue, ...]:
    """Return the issues other than a cordon: those under which a pod may fail, whatever it tolerates."""
    return tuple(issue for issue in issues_of(node) if issue is not CORDONED)


def has_started(node: Node) -> bool:
    """Whether a node is past the issues that every new node has until an agent or controller ends them."""
    return {UNINITIALISED, STARTING, NO_NETWORK_PLUGIN, NO_NETWORK}.isdisjoint(issues_of(node))


def is_down(node: Node) -> bool:
    """Whether the kubelet may be unable to confirm that a pod has ended."""
    return any(issue in (UNREACHABLE, NOT_READY) for issue in _issues(node))


def down_nodes(snapshot: Snapshot) -> dict[str, str]:
    """Return the state of each node that `is_down`, as words that follow "the node is"."""
    return {
        node.name: next(issue.text for issue in issues_of(node) if issue in _DOWN)
        for node in snapshot.nodes
        if is_down(node)
    }


def repaired(node: Node) -> Node:
    """Return a node without the taints and conditions of its faults. A cordon stays."""
    taints = tuple(t for t in node.spec.taints if issue_of_taint(t.key, t.value) in (None, CORDONED))
    conditions = tuple(c for c in node.status.conditions if (c.type, c.status) not in _ISSUE_BY_CONDITION)
    return node.model_copy(
        update={
            "spec": node.spec.model_copy(update={"taints": taints}),
            "status": node.status.model_copy(update={"conditions": conditions}),
        }
    )
