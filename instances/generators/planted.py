"""The `planted` family: many workloads with anti-affinity between them, built around a known packing.

The packing is drawn first. Anti-affinity is added only between workloads that share no node in it, so all
pods fit and the optimum is known at any size.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import accumulate
from random import Random
from typing import Final, NamedTuple

from .base_round import HOSTNAME, Manifest
from .objects import (
    node_manifest,
    pod_manifest,
)

_SAMPLED_NODES: Final = 16
_MAX_EXTRA_DRAWS: Final = 4  # per conflict, since a drawn pair may share a node


class Resource(NamedTuple):
    """A resource: its name, a node's capacity in units, and the suffix of a unit."""

    name: str
    capacity: int
    suffix: str


REQUEST_UNITS: Final = {
    "rounded": (Resource("cpu", 64, ""), Resource("memory", 128, "Gi")),
    "distinct": (Resource("cpu", 64_000, "m"), Resource("memory", 131_072, "Mi")),
}


@dataclass(eq=False)
class PlantedApp:
    """A workload: its request of each resource, and the node of each of its pods in the planted packing."""

    requests: list[int]
    one_per_node: bool = False
    nodes: list[int] = field(default_factory=list)
    conflicts: list[int] = field(default_factory=list)


class PlantedPacking:
    """Workloads and a packing of all their pods; the arguments are the family's parameters."""

    def __init__(
        self,
        seed: int,
        *,
        nodes: int,
        pods_per_node: int,
        apps: int,
        utilisation: float,
        density: float,
        conflicts: float,
        requests: str,
        extended_resources: int,
    ) -> None:
        self._rng = rng = Random(f"planted/{nodes}/{seed}")
        self.node_count = nodes
        capacity = REQUEST_UNITS[requests][0].capacity
        extended = (Resource(f"example.com/resource-{k}", capacity, "") for k in range(extended_resources))
        self.resources = (*REQUEST_UNITS[requests], *extended)
        # Random rounding keeps the mean utilisation exact with coarse units.
        self._free = [
            [min(item.capacity, int(item.capacity * utilisation + rng.random())) for item in self.resources]
            for _ in range(nodes)
        ]
        self.apps: list[PlantedApp] = []
        # The apps supply all pods but one per node. That last pod takes exactly what is left of its node.
        replicas = self._draw_replicas(nodes * (pods_per_node - 1), apps)
        sizes = self._draw_requests(replicas, nodes * utilisation * (pods_per_node - 1) / pods_per_node)
        for size, count in sorted(zip(sizes, replicas, strict=True), key=lambda pair: -self._share(pair[0])):
            self._place(PlantedApp(size, one_per_node=count > 1 and rng.random() < density), count)
        self.apps += (PlantedApp(free, nodes=[node]) for node, free in enumerate(self._free))
        rng.shuffle(self.apps)  # so that the queue order does not reveal the packing
        self._add_conflicts(round(conflicts * len(self.apps)))

    def _draw_replicas(self, pods: int, apps: int) -> list[int]:
        """Split pods among apps, with at least one each and a heavy tail."""
        replicas = [1] * min(apps, pods)
        weights = [self._rng.lognormvariate(0, 1.5) for _ in replicas]
        for app in self._rng.choices(range(len(replicas)), weights, k=pods - len(replicas)):
            replicas[app] += 1
        return replicas

    def _draw_requests(self, replicas: list[int], total_nodes: float) -> list[list[int]]:
        """Draw correlated requests that add up to about the capacity of `total_nodes` nodes."""
        sizes = [self._rng.lognormvariate(0, 0.7) for _ in replicas]
        columns = []
        for resource in self.resources:
            weights = [size * self._rng.lognormvariate(0, 0.4) for size in sizes]
            total = sum(weight * count for weight, count in zip(weights, replicas, strict=True))
            scale = total_nodes * resource.capacity / total
            columns.append([max(1, min(round(w * scale), resource.capacity // 2)) for w in weights])
        return [list(row) for row in zip(*columns, strict=True)]

    def _share(self, amounts: list[int]) -> float:
        """Return a pod's size: the sum of its requests, each as a share of a node's capacity."""
        return sum(amount / item.capacity for amount, item in zip(amounts, self.resources, strict=True))

    def _place(self, app: PlantedApp, replicas: int) -> None:
        """Put each pod on the sampled node that keeps most of its scarcest resource; omit it if none fits."""
        used: set[int] = set()
        for _ in range(replicas):
            sample = self._rng.sample(range(self.node_count), min(self.node_count, _SAMPLED_NODES))
            candidates = [node for node in sample if not (app.one_per_node and node in used)]
            headroom, node = max(((self._headroom(app, node), node) for node in candidates), default=(0, 0))
            if headroom > 0:  # the node's last pod needs some of every resource
                self._free[node] = [a - b for a, b in zip(self._free[node], app.requests, strict=True)]
                app.nodes.append(node)
                used.add(node)
        if app.nodes:
            self.apps.append(app)

    def _headroom(self, app: PlantedApp, node: int) -> float:
        amounts = zip(self._free[node], app.requests, self.resources, strict=True)
        return min((free - request) / resource.capacity for free, request, resource in amounts)

    def _add_conflicts(self, count: int) -> None:
        """Draw pairs of apps that share no node. Larger apps are drawn more often."""
        nodes = [set(app.nodes) for app in self.apps]
        weights = list(accumulate(len(app.nodes) ** 0.5 for app in self.apps))
        pairs: set[frozenset[int]] = set()
        for _ in range(count * (1 + _MAX_EXTRA_DRAWS)):
            first, second = self._rng.choices(range(len(nodes)), cum_weights=weights, k=2)
            pair = frozenset((first, second))
            if pair not in pairs and nodes[first].isdisjoint(nodes[second]):
                pairs.add(pair)
                self.apps[first].conflicts.append(second)
                if len(pairs) == count:
                    return

    def manifests(self) -> list[Manifest]:
        """Return the empty nodes, then the pending pods app by app."""
        objects = [self._node(f"node-{number:05d}") for number in range(self.node_count)]
        for number, app in enumerate(self.apps):
            objects += (self._pod(app, f"app-{number}", replica) for replica in range(len(app.nodes)))
        return objects

    def _quantities(self, amounts: list[int]) -> dict[str, str]:
        pairs = zip(self.resources, amounts, strict=True)
        return {resource.name: f"{amount}{resource.suffix}" for resource, amount in pairs}

    def _node(self, name: str) -> Manifest:
        # Pod slots never bind, because the packing does not count them.
        size = self._quantities([resource.capacity for resource in self.resources]) | {"pods": "1000"}
        return node_manifest(name, {}, size)

    def _pod(self, app: PlantedApp, name: str, replica: int) -> Manifest:
        resources = {"requests": self._quantities(app.requests)}
        if limits := {key: value for key, value in resources["requests"].items() if "/" in key}:
            resources["limits"] = limits  # required for extended resources
        pod = pod_manifest(f"{name}-{replica}", {"labels": {"app": name}}, resources)
        selectors: list[Manifest] = [{"matchLabels": {"app": name}}] if app.one_per_node else []
        if app.conflicts:
            values = [f"app-{other}" for other in sorted(app.conflicts)]
            selectors.append({"matchExpressions": [{"key": "app", "operator": "In", "values": values}]})
        if selectors:
            terms = [{"labelSelector": selector, "topologyKey": HOSTNAME} for selector in selectors]
            pod["spec"]["affinity"] = {
                "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}
            }
        return pod
