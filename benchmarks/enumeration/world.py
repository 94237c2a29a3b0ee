"""A cluster and its node groups as plain values, to which a change is applied by building new values.

CPU is in millicores, and prices are in thousandths.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final, Literal

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Mapping

HOST: Final = "kubernetes.io/hostname"
ZONE: Final = "topology.kubernetes.io/zone"
RACK: Final = "example.com/rack"
SERIAL: Final = "k3s.io/hostname"
"""A second label that is unique to each node."""


@dataclass(frozen=True)
class Shape:
    """A kind of node. `devices` are whole DRA devices, and `cards` are GPUs that KAI shares."""

    cpu: int
    disk: str = "hdd"
    tainted: bool = False
    devices: int = 0
    cards: int = 0
    card_memory: int = 0
    volume_limit: int | None = None

    @property
    def assumed_price(self) -> int:
        """The price without node groups (docs/provision.md), for 8 GiB of memory."""
        return 30 * self.cpu // 1000 + 32 + 1000 * self.cards


@dataclass(frozen=True)
class Node:
    """A node. It has no label for an empty `rack` or `group`."""

    name: str
    shape: Shape
    zone: str
    rack: str = ""
    group: str = ""
    cordoned: bool = False

    def domain(self, key: str) -> str:
        """Return the value of a topology key; empty if the node lacks it."""
        return {HOST: self.name, SERIAL: self.name, ZONE: self.zone, RACK: self.rack}[key]


@dataclass(frozen=True)
class NodeGroup:
    """An entry of a NodeGroups file. `stock` is for each zone."""

    name: str
    shape: Shape
    price: int
    zones: tuple[str, ...]
    rack: str = ""
    minimum: int = 0
    maximum: int | None = None
    stock: int | None = None

    def node(self, zone: str) -> Node:
        """Return the template of the group's nodes in a zone."""
        return Node(f"{self.name}-{zone}", self.shape, zone, self.rack, self.name)


@dataclass(frozen=True)
class Rule:
    """A hard rule about the pods with the label `app`. The last three fields are those of a spread."""

    kind: Literal["spread", "podAffinity", "podAntiAffinity"]
    key: str
    app: str
    max_skew: int = 1
    min_domains: int = 1
    honours_taints: bool = False


@dataclass(frozen=True)
class Workload:
    """What some pods have in common. Those of a StatefulSet each have a zonal volume.

    `disk` is a node selector, `share` is KAI's annotation with its value, and `gang` is a `minCount`.
    `joins` names another workload, whose gang these pods belong to.
    """

    name: str
    app: str
    cpu: int
    kind: Literal["ReplicaSet", "StatefulSet", "DaemonSet", "Pod"] = "ReplicaSet"
    priority: int = 0
    rules: tuple[Rule, ...] = ()
    disk: str = ""
    tolerates: bool = False
    has_port: bool = False
    devices: int = 0
    share: tuple[str, str] | None = None
    gang: int = 0
    gang_key: str = ""
    joins: str = ""
    queued: bool = False
    max_unavailable: int | None = None

    @property
    def pod_group(self) -> str:
        """The name of the pods' PodGroup; empty if they have none."""
        return (self.joins or self.name) if self.gang else ""

    def selects(self, node: Node) -> bool:
        """Whether the node selector and the tolerations accept a node."""
        return self.disk in ("", node.shape.disk) and (self.tolerates or not node.shape.tainted)

    def share_of(self, shape: Shape) -> float:
        """Return the part of one of a node's cards that a pod takes."""
        if self.share is None:
            return 0
        annotation, value = self.share
        return float(value) / (1 if annotation == "gpu-fraction" else shape.card_memory)


@dataclass(frozen=True)
class Pod:
    """A pod, which is pending if `node` is empty. `volume_zone` is empty until its volume exists."""

    name: str
    workload: Workload
    node: str = ""
    volume_zone: str = ""
    devices: tuple[int, ...] = ()
    card: int = 0
    terminating: bool = False

    @property
    def is_movable(self) -> bool:
        """Whether the pod runs, may be evicted, and would be replaced."""
        return bool(self.node) and self.workload.kind != "Pod" and self.workload.max_unavailable != 0


@dataclass(frozen=True)
class World:
    """A cluster. `pods` omits those of the `daemons`, which follow from the nodes.

    `queue_limit` is the CPU of the KAI Queue, and `pod_quota` the pods that a ResourceQuota still admits.
    """

    nodes: tuple[Node, ...]
    pods: tuple[Pod, ...] = ()
    daemons: tuple[Workload, ...] = ()
    groups: tuple[NodeGroup, ...] = ()
    volume_zones: tuple[str, ...] = ()
    queue_limit: int | None = None
    pod_quota: int | None = None

    def move_costs(self, moved: Collection[str]) -> dict[str, int]:
        """Return the tiers `outages` and `moves` of moving some pods."""
        running = [pod for pod in self.pods if pod.node and not pod.terminating]
        sizes = Counter(pod.workload.name for pod in running)
        return {
            "outages": sum(sizes[pod.workload.name] == 1 for pod in running if pod.name in moved),
            "moves": len(moved),
        }

    @property
    def pending(self) -> list[Pod]:
        """The pending pods."""
        return [pod for pod in self.pods if not pod.node]

    @property
    def workloads(self) -> list[Workload]:
        """The workloads of `pods`."""
        return list(dict.fromkeys(pod.workload for pod in self.pods))

    @property
    def node_names(self) -> frozenset[str]:
        """The names of all nodes."""
        return frozenset(node.name for node in self.nodes)

    def node(self, name: str) -> Node:
        """Return a node by name."""
        return next(node for node in self.nodes if node.name == name)

    def pod(self, name: str) -> Pod:
        """Return a pod by name."""
        return next(pod for pod in self.pods if pod.name == name)

    def pods_on(self, name: str) -> list[Pod]:
        """Return a node's pods, without those of DaemonSets."""
        return [pod for pod in self.pods if pod.node == name]

    def daemons_on(self, node: Node) -> list[Workload]:
        """Return the DaemonSets that select a node."""
        return [daemon for daemon in self.daemons if daemon.selects(node)]

    def capacity(self, node: Node) -> int:
        """Return the CPU that a node's DaemonSet pods leave; negative if they do not fit."""
        return node.shape.cpu - sum(daemon.cpu for daemon in self.daemons_on(node))

    def free_cpu(self, node: Node) -> int:
        """Return the CPU that no pod of a node requests."""
        return self.capacity(node) - sum(pod.workload.cpu for pod in self.pods_on(node.name))

    def with_nodes(self, nodes: Iterable[Node]) -> World:
        """Add nodes."""
        return replace(self, nodes=(*self.nodes, *nodes))

    def with_cordons(self, cordons: Mapping[str, bool]) -> World:
        """Cordon or uncordon nodes."""
        nodes = (replace(node, cordoned=cordons.get(node.name, node.cordoned)) for node in self.nodes)
        return replace(self, nodes=tuple(nodes))

    def with_pod(self, changed: Pod) -> World:
        """Replace the pod of the same name."""
        return replace(self, pods=tuple(changed if pod.name == changed.name else pod for pod in self.pods))

    def without_pending(self) -> World:
        """Keep only the running pods."""
        return replace(self, pods=tuple(pod for pod in self.pods if pod.node))

    def evicting(self, name: str) -> World:
        """Turn a pod into its pending replacement, which keeps the name and the volume."""
        pod = self.pod(name)
        return self.with_pod(Pod(name, pod.workload, volume_zone=pod.volume_zone))

    def binding(self, name: str, target: str) -> World | None:
        """Run a pod on a node, with the first devices or card that are free; None if there are none."""
        pod, node, others = self.pod(name), self.node(target), self.pods_on(target)
        workload, shape = pod.workload, node.shape
        devices = sorted(set(range(shape.devices)).difference(*(other.devices for other in others)))
        cards = [
            card
            for card in range(shape.cards)
            if sum(each.workload.share_of(shape) for each in others if each.card == card)
            <= 1 - workload.share_of(shape)
        ]
        if len(devices) < workload.devices or (workload.share and not cards):
            return None
        zone = pod.volume_zone or (node.zone if workload.kind == "StatefulSet" else "")
        card = cards[0] if workload.share else 0
        return self.with_pod(Pod(name, workload, target, zone, tuple(devices[: workload.devices]), card))
