"""Build the cluster of the `fleet` generator. Running pods are placed under all their hard constraints."""

from __future__ import annotations

from random import Random
from typing import TYPE_CHECKING, Any, Final

from ..base_round import HOSTNAME, ZONE, Manifest
from .claims import add_device_claim, add_volume_claims
from .model import PODS_PER_NODE, POOL, RACK, Node, Workload
from .objects import ObjectList

if TYPE_CHECKING:
    from collections.abc import Sequence


_SAMPLED_NODES: Final = 24
# The schema requires every field. The kubelet's version selects a release that serves the PodGroups.
_NODE_INFO: Final = {
    "kubeletVersion": "v1.36.2",
    "operatingSystem": "linux",
    "architecture": "amd64",
    **dict.fromkeys(("machineID", "systemUUID", "bootID", "kernelVersion", "osImage"), ""),
    **dict.fromkeys(("containerRuntimeVersion", "kubeProxyVersion"), ""),
}


class FleetBuilder:
    """A cluster under construction."""

    def __init__(self, seed: int) -> None:
        self.rng = Random(seed)
        self.objects = ObjectList(self.rng)
        self.nodes: list[Node] = []

    def add_priority_class(self, name: str, value: int, **fields: Any) -> None:
        """Add a PriorityClass."""
        self.objects.add("scheduling.k8s.io/v1", "PriorityClass", name, value=value, **fields)

    def add_node(self, cpus: int, gib: int, pool: str, zone: str, taint: str = "", rack: str = "") -> Node:
        """Add a node with its DaemonSet pods. Part of its capacity is reserved for the system."""
        name = f"{pool}-{len(self.nodes):04}"
        labels = {HOSTNAME: name, ZONE: zone, POOL: pool} | ({RACK: rack} if rack else {})
        # The reservation has a fixed part and one that grows with the node.
        cpu = cpus * 1000 - 60 - 5 * cpus
        memory = int(gib * 1024 * 0.925) - 600
        status = {
            "allocatable": {"cpu": f"{cpu}m", "memory": f"{memory}Mi", "pods": str(PODS_PER_NODE)},
            "nodeInfo": dict(_NODE_INFO),
        }
        spec = {"taints": [{"key": taint, "effect": "NoSchedule"}]} if taint else {}
        manifest = self.objects.add("v1", "Node", name, spec=spec, status=status)
        manifest["metadata"]["labels"] = labels
        node = Node(name, labels, cpu, memory, taint, manifest)
        self.nodes.append(node)
        for daemon_name in ("cni", "logs"):
            daemon = Workload(
                "kube-system", daemon_name, "DaemonSet", "system-node-critical", cpu=80, memory=160
            )
            daemon.toleration = taint
            daemon.pod_count = len(self.nodes)  # the pod's name ends with this number
            add_pod(self.objects, daemon, node)
        return node

    def make_unreachable(self, node: Node) -> None:
        """Mark a node as lost. Call this before workloads are placed on it."""
        node.lost = True
        node.manifest["spec"].setdefault("taints", []).extend(
            {"key": "node.kubernetes.io/unreachable", "effect": effect}
            for effect in ("NoSchedule", "NoExecute")
        )

    def add_running(self, workload: Workload, count: int, candidates: Sequence[Node] = ()) -> int:
        """Start up to `count` pods, each on the emptier of two feasible nodes; return how many started.

        This includes pods on lost nodes, which ran there before the loss (see `add_pod`).
        """
        nodes = candidates or self.nodes
        for started in range(count):
            sample = self.rng.sample(nodes, min(len(nodes), _SAMPLED_NODES))
            feasible = list(filter(workload.fits, sample)) or list(filter(workload.fits, nodes))
            if not feasible:
                return started
            add_pod(self.objects, workload, max(self.rng.choices(feasible, k=2), key=lambda n: n.free_cpu))
        return count

    def add_pending(self, workload: Workload, count: int) -> None:
        """Add pending pods."""
        for _ in range(count):
            add_pod(self.objects, workload, None)

    def add_pdb(self, revisions: Sequence[Workload], max_unavailable: int) -> None:
        """Add a PodDisruptionBudget over the revisions of a workload, with its status."""
        name, namespace = revisions[0].name, revisions[0].namespace
        expected = sum(revision.pod_count for revision in revisions)
        healthy = sum(not node.lost for revision in revisions for node in revision.nodes)
        desired = max(expected - max_unavailable, 0)
        spec = {"maxUnavailable": max_unavailable, "selector": {"matchLabels": {"app": name}}}
        status = {
            "observedGeneration": 1,
            "expectedPods": expected,
            "currentHealthy": healthy,
            "desiredHealthy": desired,
            "disruptionsAllowed": max(healthy - desired, 0),
        }
        pdb = self.objects.add("policy/v1", "PodDisruptionBudget", name, namespace, spec=spec, status=status)
        pdb["metadata"]["generation"] = 1

    def free_capacity(self) -> tuple[int, int]:
        """Return the free millicores and MiB of all nodes."""
        return sum(node.free_cpu for node in self.nodes), sum(node.free_memory for node in self.nodes)

    def utilisation(self, capacity: tuple[int, int]) -> float:
        """Return the used share of the scarcer resource, relative to an earlier `free_capacity`."""
        return max(1 - free / total for free, total in zip(self.free_capacity(), capacity, strict=True))


_REVISION: Final = "pod-template-hash"


def add_pod(objects: ObjectList, workload: Workload, node: Node | None) -> None:
    """Add the next pod of a workload with its claims. It is pending if it has no node or a lost one.

    A pod of a lost node stands for the replacement of one that ran there, so its claims are made for that
    node: a zonal volume, for example, stays in the node's zone.
    """
    owner = f"{workload.name}-{workload.revision}" if workload.revision else workload.name
    name = f"{owner}-{workload.pod_count}"
    workload.pod_count += 1
    pod = objects.add(
        "v1", "Pod", name, workload.namespace, spec=_spec(workload), status={"phase": "Pending"}
    )
    metadata = pod["metadata"]
    metadata["labels"] = {"app": workload.name}
    if workload.revision:
        metadata["labels"][_REVISION] = workload.revision
    metadata["ownerReferences"] = [
        {
            "apiVersion": "batch/v1" if workload.kind == "Job" else "apps/v1",
            "kind": workload.kind,
            "name": owner,
            "uid": f"{workload.namespace}-{owner}",
            "controller": True,
        }
    ]
    if node is not None:
        workload.record_placement(node)
        if not node.lost:
            pod["spec"]["nodeName"] = node.name
            ready = {"type": "Ready", "status": "True"}
            pod["status"] = {
                "phase": "Running",
                "startTime": metadata["creationTimestamp"],
                "conditions": [ready],
            }
    add_volume_claims(objects, workload, pod, node)
    if workload.gpus or workload.shared_gpu_gib:
        add_device_claim(objects, workload, pod, node)


def _spec(workload: Workload) -> Manifest:
    container: Manifest = {
        "name": "main",
        "image": f"registry.example.com/{workload.name.split('-')[0]}:1",
        "resources": {"requests": {"cpu": f"{workload.cpu}m", "memory": f"{workload.memory}Mi"}},
    }
    if workload.host_port:
        container["ports"] = [{"containerPort": workload.host_port, "hostPort": workload.host_port}]
    spec: Manifest = {"containers": [container], "priorityClassName": workload.priority_class}
    if workload.pool:
        spec["nodeSelector"] = {POOL: workload.pool}
    if workload.toleration:
        spec["tolerations"] = [{"key": workload.toleration, "operator": "Exists", "effect": "NoSchedule"}]
    if workload.anti_affinity_key:
        spec["affinity"] = {"podAntiAffinity": _required_term(workload, workload.anti_affinity_key)}
    if workload.affinity:
        spec.setdefault("affinity", {})["podAffinity"] = _required_term(*workload.affinity)
    if workload.zone_spread is not None:
        constraint = {
            "topologyKey": ZONE,
            "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": {"app": workload.name}},
            **workload.zone_spread,
        }
        if workload.revision:
            constraint["matchLabelKeys"] = [_REVISION]
        spec["topologySpreadConstraints"] = [constraint]
    if workload.gang:
        spec["schedulingGroup"] = {"podGroupName": workload.name}
    return spec


def _required_term(target: Workload, key: str) -> Manifest:
    term = {"labelSelector": {"matchLabels": {"app": target.name}}, "topologyKey": key}
    return {"requiredDuringSchedulingIgnoredDuringExecution": [term]}
