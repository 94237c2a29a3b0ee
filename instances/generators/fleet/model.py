"""The nodes and workloads of a fleet, and the rules that its running pods satisfy."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Final

from ..base_round import ZONE, Manifest

POOL: Final = "example.com/pool"
RACK: Final = "example.com/rack"
ZONES: Final = ("zone-a", "zone-b", "zone-c")
PODS_PER_NODE: Final = 110
ATTACH_LIMIT: Final = 8
GPU_GIB: Final = 80
GIB_PER_CPU: Final = {"compute": 2, "standard": 4, "memory": 8}


@dataclass(eq=False)
class Node:
    """A node and its free capacity, in millicores and MiB. Pods on a `lost` node are written as pending."""

    name: str
    labels: dict[str, str]
    free_cpu: int
    free_memory: int
    taint: str
    manifest: Manifest
    free_gpu_gib: list[int] = field(default_factory=list)
    free_disks: list[Manifest] = field(default_factory=list)
    used_ports: set[int] = field(default_factory=set)
    pods: int = 0
    attached_volumes: int = 0
    lost: bool = False


@dataclass(eq=False)
class Workload:
    """A pod template, in millicores and MiB, and the nodes of its pods.

    Attributes
    ----------
    zone_spread : dict or None
        Fields of a hard topology spread constraint over zones.
    anti_affinity_key : str
        The topology key of its required anti-affinity to itself.
    affinity : tuple or None
        The target and the topology key of its required pod affinity.
    gpus, shared_gpu_gib : int
        Whole GPUs, or the memory of one shared GPU.
    """

    namespace: str
    name: str
    kind: str
    priority_class: str
    cpu: int
    memory: int
    pool: str = ""
    toleration: str = ""
    revision: str = ""
    zone_spread: Manifest | None = None
    anti_affinity_key: str = ""
    affinity: tuple[Workload, str] | None = None
    host_port: int = 0
    zonal_volumes: int = 0
    local_volume: bool = False
    gpus: int = 0
    shared_gpu_gib: int = 0
    gang: bool = False
    nodes: list[Node] = field(default_factory=list)
    pod_count: int = 0

    def fits(self, node: Node) -> bool:
        """Whether the next pod may run on a node."""
        return (
            self.cpu <= node.free_cpu
            and self.memory <= node.free_memory
            and node.pods < PODS_PER_NODE
            and self.host_port not in node.used_ports
            and node.taint in ("", self.toleration)
            and self.pool in ("", node.labels[POOL])
            and node.attached_volumes + self.zonal_volumes <= ATTACH_LIMIT
            and (not self.local_volume or bool(node.free_disks))
            and node.free_gpu_gib.count(GPU_GIB) >= self.gpus
            and max(node.free_gpu_gib, default=0) >= self.shared_gpu_gib
            and self._satisfies_topology(node)
        )

    def record_placement(self, node: Node) -> None:
        """Charge a node for one pod, apart from its disks and GPUs."""
        self.nodes.append(node)
        node.free_cpu -= self.cpu
        node.free_memory -= self.memory
        node.pods += 1
        node.attached_volumes += self.zonal_volumes
        if self.host_port:
            node.used_ports.add(self.host_port)

    def has_pod_in_domain(self, node: Node, key: str) -> bool:
        """Whether a pod runs in the node's domain of a topology key."""
        return any(other.labels[key] == node.labels[key] for other in self.nodes)

    def _satisfies_topology(self, node: Node) -> bool:
        if self.zone_spread is not None:
            counts = Counter(other.labels[ZONE] for other in self.nodes)
            if counts[node.labels[ZONE]] - min(counts[zone] for zone in ZONES) >= self.zone_spread["maxSkew"]:
                return False
        if self.anti_affinity_key and self.has_pod_in_domain(node, self.anti_affinity_key):
            return False
        if self.affinity is None:
            return True
        target, key = self.affinity
        return target.has_pod_in_domain(node, key)
