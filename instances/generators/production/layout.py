"""The node pools, workloads and placements of the `production` generator, before they become manifests.

`ClusterLayout` adds the nodes and fills them with running pods, which satisfy all their hard constraints. It
then applies a *situation*, such as a surge, that leaves pods pending. An app's *features* name the
constraints that `pod_spec` and `manifests` write for it. The numbers in the random draws describe a plausible
cluster; changing any draw changes the cluster of every seed.
"""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from ..devices import SHARING


class Pool(NamedTuple):
    """A node pool. `share` is its share of all nodes; capacities are per node, in millicores and MiB.

    `role` names the workloads that it runs. Every role except `apps` is also a taint.
    """

    name: str
    share: float
    cpu: int
    memory: int
    pods: int
    gpus: int
    price: float
    role: str


POOLS: Final = (
    Pool("medium", 0.36, 7910, 29_900, 58, 0, 0.384, "apps"),
    Pool("large", 0.36, 15_890, 60_100, 110, 0, 0.768, "apps"),
    Pool("memory", 0.10, 15_890, 122_600, 110, 0, 1.008, "data"),
    Pool("spot", 0.10, 15_890, 28_300, 110, 0, 0.272, "spot"),
    Pool("gpu", 0.08, 95_690, 1_130_000, 110, 8, 32.77, "gpu"),
)
ZONES: Final = ("a", "b", "c")
PRIORITIES: Final = {"batch": -10, "normal": 0, "high": 1000, "critical": 100_000}
SITUATIONS: Final = {"steady": 0.8, "surge": 0.8, "zone-loss": 0.7, "gpu-burst": 0.8, "sparse": 0.4}
"""The share of CPU that running pods request in each situation."""
DISKS_PER_NODE: Final = 25
HOST_SKEW: Final = 2

_NODES_PER_RACK: Final = 4
# The number of nodes that are sampled for each replica.
_CANDIDATES: Final = 12
# The millicores and MiB of each DaemonSet's pods.
_DAEMONS: Final = {
    "proxy": (100, 128),
    "cni": (50, 64),
    "csi": (30, 120),
    "logs": (100, 256),
    "metrics": (50, 64),
    "agent": (100, 300),
}
# How common each feature is, relative to `density`.
_FEATURES: Final = {
    "zone-spread": 1.0,
    "min-domains": 2.0,
    "host-spread": 0.4,
    "soft-spread": 1.3,
    "anti-affinity": 0.6,
    "soft-anti-affinity": 0.8,
    "pod-affinity": 0.4,
    "node-affinity": 0.4,
    "soft-node-affinity": 0.6,
    "host-port": 0.2,
    "never-preempts": 0.4,
    "budget": 4.0,
}
_GPU_FEATURES: Final = {"first-available": 1.0, "half-gpu": 2.0}
# Proposed features: spread fallback (KEP-3990), PDB guards (KEP-4664) and CompositePodGroups.
_EXPERIMENTAL: Final = ("fallback", "guard", "composite")


@dataclass(eq=False)
class Node:
    """A node. `used` counts its resources in use, and also its pods by app name and by `port-N`."""

    name: str
    pool: Pool
    zone: str
    rack: str
    soft_taint: bool
    lost: bool = False
    used: Counter[str] = field(default_factory=Counter)

    @property
    def free_cpu(self) -> int:
        """Unrequested millicores."""
        return self.pool.cpu - self.used["cpu"]


class Replica(NamedTuple):
    """A pod: its node, if it ever had one, and the index of its first GPU there."""

    node: Node | None = None
    first_gpu: int = 0

    @property
    def running(self) -> bool:
        """Whether its node still exists."""
        return self.node is not None and not self.node.lost


@dataclass(eq=False)
class App:
    """A workload. `zones` are those its node affinity allows; `partner` is the target of its pod affinity."""

    name: str
    namespace: str
    kind: str
    role: str
    priority: str
    cpu: int
    memory: int
    gpus: int = 0
    features: set[str] = field(default_factory=set)
    zones: tuple[str, ...] = ZONES
    partner: App | None = None
    port: int = 0
    replicas: list[Replica] = field(default_factory=list)

    def fits(self, node: Node) -> bool:
        """Whether a node can take another replica, apart from constraints on zones."""
        pool, used = node.pool, node.used
        return (
            self.cpu <= node.free_cpu
            and used["memory"] + self.memory <= pool.memory
            and used["gpus"] + self.gpus <= pool.gpus
            and used["pods"] < pool.pods
            and used["disks"] < DISKS_PER_NODE
            and not (self.port and used[f"port-{self.port}"])
            and not ("anti-affinity" in self.features and used[self.name])
            and not ("host-spread" in self.features and used[self.name] >= HOST_SKEW)
        )

    def bind(self, node: Node) -> None:
        """Add a running replica."""
        self.replicas.append(Replica(node, node.used["gpus"]))
        node.used.update(("pods", self.name, f"port-{self.port}"))
        disks = int(self.kind == "StatefulSet")
        node.used.update(cpu=self.cpu, memory=self.memory, gpus=self.gpus, disks=disks)

    def scale_up(self, count: int) -> App:
        """Add pending replicas."""
        self.replicas += [Replica()] * count
        return self


class ClusterLayout:
    """The nodes and workloads of one seed; the arguments are the family's parameters."""

    def __init__(self, seed: int, nodes: int, situation: str, density: float, experimental: float) -> None:
        self.rng = rng = random.Random(f"production/{nodes}/{seed}")
        # Whether GPUs are allocated whole, shared or partitioned; `density` makes the last two likelier.
        self.sharing = rng.choices(SHARING, (1, density, density))[0]
        # The probability that an app has each feature.
        self._feature_probability = {
            name: density * k * rng.uniform(0, 2) for name, k in (_FEATURES | _GPU_FEATURES).items()
        }
        self._feature_probability |= dict.fromkeys(_EXPERIMENTAL, experimental)
        self.nodes: list[Node] = []
        self.apps: list[App] = []
        self._add_nodes(nodes, soft_taint_probability=density / 4)
        for role, kind in (("apps", "ReplicaSet"), ("data", "StatefulSet"), ("spot", "Job")):
            self._add_running_apps(role, kind, SITUATIONS[situation])
        self._fill_gpus(min(0.6, SITUATIONS[situation]))
        match situation:
            case "steady":
                self._steady()
            case "surge":
                self._surge()
            case "gpu-burst":
                self._gpu_burst()
            case "zone-loss":
                for node in self.nodes:
                    node.lost = node.zone == ZONES[-1]

    def _nodes_of(self, role: str) -> list[Node]:
        return [node for node in self.nodes if node.pool.role == role]

    def _draw_features(self, *features: str) -> set[str]:
        return {name for name in features if self.rng.random() < self._feature_probability[name]}

    def _add_nodes(self, count: int, soft_taint_probability: float) -> None:
        sizes = [max(1, int(pool.share * count)) for pool in POOLS]
        sizes[0] += count - sum(sizes)
        for pool, size in zip(POOLS, sizes, strict=True):
            for k in range(size):
                rack = k // _NODES_PER_RACK
                # The zones take turns: rack by rack in a GPU pool, and node by node in the others.
                turn = rack if pool.gpus else len(self.nodes)
                zone = ZONES[turn % len(ZONES)]
                soft_taint = self.rng.random() < soft_taint_probability
                self.nodes.append(Node(f"{pool.name}-{k}", pool, zone, f"rack-{rack}", soft_taint))
        for name, (cpu, memory) in _DAEMONS.items():
            self.apps.append(App(name, "kube-system", "DaemonSet", "", "system-node-critical", cpu, memory))
            for node in self.nodes:
                self.apps[-1].bind(node)

    def _draw_service(self, role: str, kind: str, number: int) -> App:
        rng = self.rng
        cpu = rng.choices((50, 100, 200, 250, 500, 1000, 2000, 4000), (12, 24, 16, 16, 18, 9, 4, 1))[0]
        memory = 64 * max(1, cpu * rng.choice((1, 2, 2, 4, 4, 6)) // 64)
        priority = rng.choices(tuple(PRIORITIES), (15, 50, 25, 10))[0]
        if role == "data":
            cpu = rng.choice((500, 1000, 2000))
            memory, priority = 6 * cpu, "high"
        elif role == "spot":
            memory, priority = memory // 2, "batch"
        app = App(f"{role}-{number}", f"team-{number % 20}", kind, role, priority, cpu, memory)
        app.features = self._draw_features(*_FEATURES, *_EXPERIMENTAL)
        if "node-affinity" in app.features:
            app.zones = tuple(sorted(rng.sample(ZONES, 2)))
        if "pod-affinity" in app.features:
            app.partner = rng.choice(self.apps)
        if "host-port" in app.features:
            app.port = 9000 + rng.randrange(4)
        return app

    def _add_running_apps(self, role: str, kind: str, utilisation: float) -> None:
        """Add running workloads.

        Replicas rotate through the zones, each going to the emptier of two nodes.
        """
        rng, nodes = self.rng, self._nodes_of(role)
        by_zone = {zone: [node for node in nodes if node.zone == zone] for zone in ZONES}
        # The millicores that are still to be requested.
        remaining = sum(node.free_cpu - (1 - utilisation) * node.pool.cpu for node in nodes)
        for number in range(20 * len(nodes)):
            app = self._draw_service(role, kind, number)
            size = rng.choice((3, 3, 6, 9)) if role == "data" else 1 + int(rng.lognormvariate(2.3, 1.3))
            affinity_zones = (
                {node.zone for node, _ in app.partner.replicas if node} if app.partner else set(ZONES)
            )
            # No app dominates: it has at most two replicas, and about one CPU, per node.
            for k in range(min(size, 2 * len(nodes), 1 + 1000 * len(nodes) // app.cpu)):
                zone = app.zones[(number + k) % len(app.zones)]
                sample = rng.sample(by_zone[zone], min(_CANDIDATES, len(by_zone[zone])))
                feasible = [node for node in sample if app.fits(node)][:2]
                if not feasible or zone not in affinity_zones or remaining <= 0:
                    break
                app.bind(max(feasible, key=lambda node: node.free_cpu / node.pool.cpu))
                remaining -= app.cpu
            if app.replicas:
                self.apps.append(app)
            if remaining <= 0:
                return

    def _gpu_job(self, priorities: tuple[str, ...], gpus: int, features: set[str]) -> App:
        name, priority = f"train-{len(self.apps)}", self.rng.choice(priorities)
        return App(name, "ml", "Job", "gpu", priority, 8000 * gpus, 65_536 * gpus, gpus, features)

    def _fill_gpus(self, utilisation: float) -> None:
        rng, nodes = self.rng, self._nodes_of("gpu")
        remaining = utilisation * sum(node.pool.gpus for node in nodes)
        while remaining > 0:
            size, first = rng.choice((1, 1, 2)), rng.randrange(0, len(nodes), _NODES_PER_RACK)
            app = self._gpu_job(
                ("batch", "normal"), rng.choice((1, 1, 2, 4)), {"gang"} if size > 1 else set()
            )
            feasible = [node for node in nodes[first : first + _NODES_PER_RACK] if app.fits(node)]
            if len(feasible) >= size:
                for node in rng.sample(feasible, size):
                    app.bind(node)
                self.apps.append(app)
                remaining -= size * app.gpus

    def _steady(self) -> None:
        """Scale a few services up, and add some pods that are large or too large for any node."""
        services = [app for app in self.apps if app.role and not app.gpus]
        for app in self.rng.sample(services, min(len(services), 4 + len(self.nodes) // 100)):
            app.scale_up(self.rng.randint(1, 2))
        self.apps.append(App("big", "platform", "ReplicaSet", "apps", "high", 8000, 16_384).scale_up(3))
        self.apps.append(App("huge", "platform", "ReplicaSet", "apps", "normal", 4000, 65_536).scale_up(1))

    def _surge(self) -> None:
        """Scale services up, to at most double, until they request 80 % of the free CPU."""
        for role in ("apps", "data"):
            remaining = int(0.8 * sum(node.free_cpu for node in self._nodes_of(role)))
            growing = [app for app in self.apps if app.role == role and app.priority != "batch"]
            for app in self.rng.sample(growing, len(growing)):
                count = min(len(app.replicas), remaining // app.cpu)
                app.scale_up(count)
                remaining -= count * app.cpu

    def _gpu_burst(self) -> None:
        """Add pending gangs that request half of all GPUs."""
        remaining = sum(node.pool.gpus for node in self.nodes) // 2
        while remaining > 0:
            size, gpus = self.rng.choice(((2, 1), (4, 1), (2, 2), (4, 2), (2, 4), (2, 8)))
            features = {"gang"} | self._draw_features(*_GPU_FEATURES, "composite")
            self.apps.append(self._gpu_job(("normal", "high"), gpus, features).scale_up(size))
            remaining -= size * gpus
