"""The round that every row starts from: resources, three priorities, and more demand than capacity."""

import random
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Any, Final

ZONE: Final = "topology.kubernetes.io/zone"
RACK: Final = "example.com/rack"
HOST: Final = "kubernetes.io/hostname"

# The shares of all CPUs that run, and that the pending pods of each priority request.
_RUNNING: Final = 0.75
_PENDING: Final = {1000: 0.65, 100: 0.15, 0: 0.05}

Manifest = dict[str, Any]


@dataclass
class Round:
    """The manifests and extensions of a round. Rules edit it, with `rng` seeded by the rule's name."""

    rng: random.Random
    items: list[Manifest] = field(default_factory=list)
    nodes: list[Manifest] = field(default_factory=list)
    running: dict[str, list[Manifest]] = field(default_factory=dict)
    pending: dict[str, list[Manifest]] = field(default_factory=dict)
    extensions: list[AbstractContextManager[Any]] = field(default_factory=list)

    def add(self, api: str, kind: str, name: str, **body: Any) -> Manifest:
        """Add an object."""
        self.items.append({"apiVersion": api, "kind": kind, "metadata": {"name": name, "labels": {}}, **body})
        return self.items[-1]

    def some_apps(self, share: float = 0.4) -> list[tuple[str, list[Manifest]]]:
        """Draw some applications with their pending pods."""
        return [each for each in self.pending.items() if self.rng.random() < share]

    def add_pod(self, app: str, size: tuple[int, int], priority: int, node: str = "") -> None:
        """Add a pod with some CPUs and GiB."""
        pods = (self.running if node else self.pending).setdefault(app, [])
        resources = {"requests": {"cpu": str(size[0]), "memory": f"{size[1]}Gi"}}
        spec = {
            "priority": priority,
            "containers": [{"name": "main", "image": "app", "resources": resources}],
        }
        pods.append(self.add("v1", "Pod", f"{app}-{len(pods)}", spec=spec, status={"phase": "Pending"}))
        pods[-1]["metadata"]["labels"]["app"] = app
        if node:
            spec["nodeName"] = node
            pods[-1]["status"] = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}


def name_of(manifest: Manifest) -> str:
    """Return an object's name."""
    return str(manifest["metadata"]["name"])


def base_round(seed: int, n_nodes: int) -> Round:
    """Return a round on racks of 8 nodes, in three zones of unequal size."""
    round_ = Round(rng := random.Random(seed))

    def draw_size() -> tuple[int, int]:
        return (cpu := rng.choice([3, 4, 6, 8, 10, 14])), cpu * rng.choice([2, 4, 5])

    services = [(f"old{k}", draw_size(), rng.choice([1000, 1000, 100, 0])) for k in range(4 + n_nodes // 5)]
    n_cpus = 0
    for number in range(n_nodes):
        cpu, rack, name = rng.choice([32, 48]), number // 8, f"node-{number:04}"
        allocatable = {"cpu": str(cpu), "memory": f"{4 * cpu}Gi", "pods": "110"}
        round_.nodes.append(round_.add("v1", "Node", name, spec={}, status={"allocatable": allocatable}))
        round_.nodes[-1]["metadata"]["labels"] = {HOST: name, RACK: f"rack-{rack}", ZONE: "abcaba"[rack % 6]}
        n_cpus += cpu
        free_cpu, free_memory = cpu, 4 * cpu
        for app, size, priority in rng.choices(services, k=12):
            if size[0] <= free_cpu and size[1] <= free_memory:
                free_cpu, free_memory = free_cpu - size[0], free_memory - size[1]
                if rng.random() < _RUNNING:
                    round_.add_pod(app, size, priority, name)
    for priority, share in _PENDING.items():
        missing_cpus = share * n_cpus
        while missing_cpus > 0:
            app, size = f"new{len(round_.pending)}", draw_size()
            for _ in range(rng.choice([4, 8, 12, 24])):
                round_.add_pod(app, size, priority)
                missing_cpus -= size[0]
    return round_
