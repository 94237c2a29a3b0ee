"""A round without constraints: nodes of several sizes, running pods, and pending Deployments.

Every single-constraint family starts from it. Values are drawn in this order:

- Nodes: 8 cpu and 32 GiB; with probability `heterogeneity` half or twice as large, each equally likely. Zones
  are assigned round-robin.
- Running pods: each node is filled up to the share `in_use` of its cpu, with pods of 250m to 1 cpu of four
  apps of priority 0.
- Pending pods: `nodes · pods_per_node`, shared out among `apps` by weights that are uniform from 0.5 to 2.
  Pods of one app are identical: cpu uniform from 1 to 8 parts, memory 1 to 6 GiB for each cpu, a priority
  that is uniform over `priorities` levels (100, 200, ...). The parts are scaled so that all pending pods
  together request the share `utilisation` of the free cpu.
- With probability `density` an app has the constraint of the family, independently of all others.
"""

from __future__ import annotations

from random import Random
from typing import Any

from .objects import (
    app_pod,
    node_manifest,
    running_on,
)

Manifest = dict[str, Any]

ZONE = "topology.kubernetes.io/zone"
HOSTNAME = "kubernetes.io/hostname"
_CPU = 8000
_MEMORY_PER_CPU = 4096
_RUNNING_APPS = 4


class BaseRound:
    """Nodes and pods under construction; constraints change the pods of whole apps.

    Attributes
    ----------
    rng : Random
        The source of all random values.
    nodes, running : list
        The manifests of the nodes and of the running pods.
    apps : dict
        The pending pods of each app, by name.
    others : list
        All other objects; they precede the pods.
    """

    def __init__(
        self,
        seed: str,
        *,
        nodes: int,
        zones: int,
        pods_per_node: int,
        apps: int,
        utilisation: float,
        heterogeneity: float,
        priorities: int,
        in_use: float,
    ) -> None:
        self.rng = rng = Random(seed)
        self.others: list[Manifest] = []
        self.zones = [f"zone-{k}" for k in range(min(zones, nodes))]
        self.nodes: list[Manifest] = []
        self.running: list[Manifest] = []
        free = 0
        for n in range(nodes):
            cpu = int(_CPU * (rng.choice([0.5, 2]) if rng.random() < heterogeneity else 1))
            self.nodes.append(_node(f"node-{n:04d}", cpu, self.zones[n % len(self.zones)]))
            free += cpu - self._fill(f"node-{n:04d}", int(cpu * in_use))
        self.apps: dict[str, list[Manifest]] = {}
        self._add_pending(nodes * pods_per_node, apps, priorities, free * utilisation)

    def _fill(self, node: str, capacity: int) -> int:
        """Add running pods to a node; return their usage."""
        used = 0
        while (cpu := self.rng.choice([250, 500, 1000])) <= capacity - used:
            used += cpu
            app = f"old-{self.rng.randrange(_RUNNING_APPS)}"
            pod = _pod(f"{app}-{len(self.running):04d}", app, cpu, cpu, 0, created=0)
            self.running.append(running_on(pod, node))
        return used

    def _add_pending(self, pods: int, apps: int, priorities: int, total_cpu: float) -> None:
        rng = self.rng
        weights = [rng.uniform(0.5, 2.0) for _ in range(apps)]
        drawn = [
            (max(1, round(pods * weight / sum(weights))), rng.randint(1, 8), rng.randint(1, 6))
            for weight in weights
        ]
        part = total_cpu / sum(replicas * parts for replicas, parts, _ in drawn)
        for number, (replicas, parts, gib) in enumerate(drawn):
            name = f"app-{number}"
            cpu = max(10, int(parts * part / 10) * 10)
            priority = 100 * (1 + rng.randrange(priorities))
            self.apps[name] = [
                _pod(f"{name}-{k}", name, cpu, cpu * gib * 1024 // 1000, priority, created=number)
                for k in range(replicas)
            ]

    def objects(self) -> list[Manifest]:
        """Return all objects: nodes, objects that pods refer to, and running and pending pods."""
        pending = [pod for pods in self.apps.values() for pod in pods]
        return [*self.nodes, *self.others, *self.running, *pending]


def _node(name: str, cpu: int, zone: str) -> Manifest:
    size = {"cpu": f"{cpu}m", "memory": f"{cpu * _MEMORY_PER_CPU // 1000}Mi", "pods": "110"}
    return node_manifest(name, {ZONE: zone}, size, spec={})


def _pod(name: str, app: str, cpu: int, memory: int, priority: int, created: int) -> Manifest:
    return app_pod(name, app, {"cpu": f"{cpu}m", "memory": f"{memory}Mi"}, priority, created)
