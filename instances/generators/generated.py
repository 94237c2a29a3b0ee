"""Seeded generators of simple benchmark rounds, such as bin packing, rollouts and preemption.

Each returns Kubernetes objects as JSON values, and the same objects for the same arguments.

`benchmarks/` measures them. Each family's docstring describes the workload it models; none is recorded from a
real cluster.
"""

from __future__ import annotations

import random
from typing import TYPE_CHECKING, Any

from .objects import (
    app_pod,
    manifest,
    node_manifest,
    running_on,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

Manifest = dict[str, Any]


def packing(nodes: int, pods_per_node: int, priorities: int, utilisation: float, seed: int) -> list[Manifest]:
    """Pods whose total requests are close to the capacity of identical nodes.

    The pods form ReplicaSets of 1 to 4, with cpu uniform from 100m to 1000m, memory from 100 to 1000 MB, and
    `priorities` priority levels. Each node's capacity is the total request divided by `utilisation` and by
    the number of nodes, rounded up. These are the instances of the published constraint-programming fallback
    for kube-scheduler.
    """
    rng = random.Random(f"packing/{nodes}/{pods_per_node}/{priorities}/{utilisation}/{seed}")
    pod_count = nodes * pods_per_node
    pods: list[Manifest] = []
    cpu_sum = memory_sum = 0
    number = 0
    while len(pods) < pod_count:
        replicas = min(rng.randint(1, 4), pod_count - len(pods))
        cpu, memory, priority = rng.randint(100, 1000), rng.randint(100, 1000), rng.randrange(priorities)
        for k in range(replicas):
            requests = {"cpu": f"{cpu}m", "memory": f"{memory}M"}
            pods.append(app_pod(f"rs{number}-{k}", f"rs{number}", requests, priority, created=len(pods)))
        cpu_sum += replicas * cpu
        memory_sum += replicas * memory
        number += 1

    def per_node(total: int) -> int:
        return -int(-total // (utilisation * nodes))  # rounded up

    size = {"cpu": f"{per_node(cpu_sum)}m", "memory": f"{per_node(memory_sum)}M", "pods": "1000"}
    rng.shuffle(pods)
    return [*(_node(n, size, zones=1) for n in range(nodes)), *pods]


def deployments(
    nodes: int,
    seed: int,
    *,
    pods_per_node: int = 10,
    apps: int = 60,
    zones: int = 3,
    in_use: float = 0.5,
    demand: float | None = None,
) -> list[Manifest]:
    """Pending Deployments in a cluster that is partly in use.

    `pods_per_node` pending pods per node from `apps` Deployments of three priorities, half of them spread
    over zones and some over hosts. Running pods of lower priorities use `in_use` of the capacity, each app
    under a budget. With `demand`, the cpu requests are scaled so that their total is this share of the free
    cpu.
    """
    rng = random.Random(f"deployments/{nodes}/{seed}/{pods_per_node}/{apps}/{zones}/{in_use}")
    size = {"cpu": "16", "memory": "64Gi", "pods": "110"}
    objects = [_node(n, size, zones) for n in range(nodes)]
    objects += _running_pods(rng, nodes, in_use)
    pod_count = nodes * pods_per_node
    weights = [rng.uniform(0.5, 2.0) for _ in range(apps)]
    replicas = [max(1, round(pod_count * weight / sum(weights))) for weight in weights]
    app_specs = []
    for _ in range(apps):
        cpu, memory = rng.randrange(1, 13) * 100, rng.randrange(1, 17) * 256
        kind = rng.choice(["zone", "zone", "host", "none"])
        app_specs.append((cpu, memory, kind, rng.choice([100, 1000, 10000])))
    total_cpu = sum(count * cpu for count, (cpu, *_) in zip(replicas, app_specs, strict=True))
    scale = 1.0 if demand is None else demand * nodes * 16000 * (1 - in_use) / total_cpu
    for app, (cpu, memory, kind, priority) in enumerate(app_specs):
        name = f"app{app}"
        requests = {"cpu": f"{max(10, round(cpu * scale / 10) * 10)}m", "memory": f"{memory}Mi"}
        spread = _spread(name, kind)
        for k in range(replicas[app]):
            pod = app_pod(f"{name}-{k}", name, requests, priority, created=app)
            pod["spec"]["topologySpreadConstraints"] = spread
            objects.append(pod)
    return objects


def one_app(nodes: int, pods: int = 2000) -> list[Manifest]:
    """One app spread over the three zones of an empty cluster, as used for timing kube-scheduler.

    There is nothing to choose, so it has no seed.
    """
    size = {"cpu": "32", "memory": "128Gi", "pods": "110", "ephemeral-storage": "500Gi"}
    objects = [_node(n, size, zones=3) for n in range(nodes)]
    for item in objects:
        item["metadata"]["labels"]["topology.kubernetes.io/region"] = "r1"
    spread = _spread("web", "zone")
    for k in range(pods):
        pod = app_pod(f"web-{k:05d}", "web", {"cpu": "500m", "memory": "1Gi"}, priority=0, created=0)
        pod["spec"]["topologySpreadConstraints"] = spread
        objects.append(pod)
    return objects


def rollout(nodes: int, seed: int, *, pods_per_node: int = 4, apps: int = 50) -> list[Manifest]:
    """Deployments that roll out together into an empty cluster of three zones, each spread over the zones.

    There are `pods_per_node` pending pods per node, from `apps` Deployments of equal size and different
    requests. Each creates 20 pods at a time, so the Deployments are interleaved in the queue.
    """
    rng = random.Random(f"rollout/{nodes}/{seed}/{pods_per_node}/{apps}")
    size = {"cpu": "16", "memory": "64Gi", "pods": "110"}
    objects = [_node(n, size, zones=3) for n in range(nodes)]
    for app in range(apps):
        name = f"app{app}"
        requests = {"cpu": f"{rng.randrange(1, 21) * 100}m", "memory": f"{rng.randrange(1, 17) * 256}Mi"}
        spread = _spread(name, "zone")
        for k in range(nodes * pods_per_node // apps):
            pod = app_pod(f"{name}-{k}", name, requests, priority=0, created=k // 20)
            pod["spec"]["topologySpreadConstraints"] = spread
            objects.append(pod)
    return objects


def contested(nodes: int, seed: int, *, pods_per_node: int = 30, preemptors: int = 100) -> list[Manifest]:
    """A full cluster, and higher-priority pods that must preempt running ones.

    Each node runs `pods_per_node` pods of different ages, from 40 apps with five low priorities. Each app has
    a PDB of 10 %. The `preemptors` pending pods belong to ten Deployments, half of which are spread over
    three zones.
    """
    rng = random.Random(f"contested/{nodes}/{seed}/{pods_per_node}/{preemptors}")
    size = {"cpu": f"{pods_per_node * 500}m", "memory": "256Gi", "pods": "110"}
    objects = [_node(n, size, zones=3) for n in range(nodes)]
    apps = [(f"old{k}", rng.randrange(5) * 10) for k in range(40)]
    placed = dict.fromkeys((name for name, _ in apps), 0)
    for n in range(nodes):
        for _ in range(pods_per_node):
            name, priority = rng.choice(apps)
            requests = {"cpu": "500m", "memory": f"{rng.randrange(1, 9) * 256}Mi"}
            objects.append(
                _running_on(
                    app_pod(f"{name}-{placed[name]}", name, requests, priority, rng.randrange(3600)), n
                )
            )
            placed[name] += 1
    objects += _budgets(placed)
    for app in range(10):
        name = f"new{app}"
        requests = {"cpu": f"{rng.randrange(2, 9) * 500}m", "memory": "1Gi"}
        spread = _spread(name, "zone" if app % 2 else "none")
        for k in range(preemptors // 10):
            pod = app_pod(f"{name}-{k}", name, requests, priority=1000 + app, created=k)
            pod["spec"]["topologySpreadConstraints"] = spread
            objects.append(pod)
    return objects


def half_used(nodes: int, seed: int, *, apps: int = 40, waiting: int = 0) -> list[Manifest]:
    """An unconsolidated cluster of two kinds of nodes, each between 30 and 70 % in use.

    Pods of `apps` ReplicaSets with different requests, some spread over hosts, a third of the apps under a 10
    % budget, and a DaemonSet's pod on each node. Every node has its hourly price as a label. `waiting` pods
    request three quarters of a smaller node.
    """
    rng = random.Random(f"half-used/{nodes}/{seed}/{apps}/{waiting}")
    sizes = [({"cpu": "16", "memory": "64Gi", "pods": "110"}, "0.768")]
    sizes.append(({"cpu": "32", "memory": "128Gi", "pods": "110"}, "1.536"))
    objects: list[Manifest] = []
    app_specs = [
        (
            f"app{k}",
            rng.randrange(1, 17) * 250,
            rng.randrange(1, 17) * 512,
            rng.choice(["host", "none", "none"]),
        )
        for k in range(apps)
    ]
    placed = dict.fromkeys((name for name, *_ in app_specs), 0)
    for n in range(nodes):
        size, price = sizes[1 if n % 3 == 0 else 0]  # every third node is large
        item = _node(n, size, zones=3)
        item["metadata"]["labels"]["example.com/price"] = price
        objects += [
            item,
            _running_on(_owned(app_pod(f"agent-{n}", "agent", {"cpu": "250m"}, 1000, 0), "DaemonSet"), n),
        ]
        free = int(int(size["cpu"]) * 1000 * rng.uniform(0.3, 0.7))
        memory_free = int(size["memory"][:-2]) * 1024 * 0.9
        while True:
            name, cpu, memory, kind = rng.choice(app_specs)
            free, memory_free = free - cpu, memory_free - memory
            if free < 0 or memory_free < 0:
                break
            requests = {"cpu": f"{cpu}m", "memory": f"{memory}Mi"}
            pod = _owned(app_pod(f"{name}-{placed[name]}", name, requests, 0, 0), "ReplicaSet")
            if kind == "host":
                pod["spec"]["topologySpreadConstraints"] = [{**_spread(name, "host")[0], "maxSkew": 5}]
            objects.append(_running_on(pod, n))
            placed[name] += 1
    objects += _budgets({name: count for name, count in list(placed.items())[::3]})
    for k in range(waiting):
        objects.append(
            app_pod(f"large-{k}", "large", {"cpu": "12", "memory": "40Gi"}, priority=100, created=k)
        )
    return objects


def _owned(pod: Manifest, kind: str) -> Manifest:
    """Give a pod a controller named after its app."""
    name = pod["metadata"]["labels"]["app"]
    owner = {"apiVersion": "apps/v1", "kind": kind, "name": name, "uid": name, "controller": True}
    pod["metadata"]["ownerReferences"] = [owner]
    return pod


def pool(
    nodes: int, seed: int, *, pods_per_node: int = 20, apps: int = 60, in_use: float = 0.8
) -> list[Manifest]:
    """A pool of nodes in three zones that run Deployments, each node about as full as any other.

    Half of the Deployments are spread over the zones (`DoNotSchedule`), and each has a 10 % budget. All pods
    have a controller that recreates them. `in_use` is the share of the cpu that they request.
    """
    rng = random.Random(f"pool/{nodes}/{seed}/{pods_per_node}/{apps}/{in_use}")
    size = {"cpu": "16", "memory": "64Gi", "pods": "110"}
    objects = [_node(n, size, zones=3) for n in range(nodes)]
    copies = nodes * pods_per_node // apps
    weights = [rng.randrange(1, 9) for _ in range(apps)]
    cpu_per_weight = 16_000 * in_use * nodes / (copies * sum(weights))
    turns = [rng.randrange(nodes) for _ in range(3)]  # the next node of each zone
    for app, weight in enumerate(weights):
        name = f"app{app}"
        requests = {"cpu": f"{int(cpu_per_weight * weight)}m", "memory": f"{weight * 256}Mi"}
        owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": f"{name}-1", "controller": True}
        for k in range(copies):
            pod = app_pod(f"{name}-{k:05d}", name, requests, priority=0, created=k)
            pod["metadata"]["ownerReferences"] = [owner]
            pod["spec"]["topologySpreadConstraints"] = _spread(name, "zone" if app % 2 else "none")
            zone = k % 3
            zone_nodes = range(zone, nodes, 3)
            objects.append(_running_on(pod, zone_nodes[turns[zone] % len(zone_nodes)]))
            turns[zone] += 1
    objects += _budgets(dict.fromkeys((f"app{app}" for app in range(apps)), copies))
    return objects


def _running_pods(rng: random.Random, nodes: int, in_use: float) -> Iterator[Manifest]:
    """Pods of two low priorities on every node, and a budget for each of their apps."""
    apps = [(f"old{k}", rng.choice([0, 10]), rng.randrange(2, 9) * 250) for k in range(20)]
    placed = dict.fromkeys((name for name, _, _ in apps), 0)
    for n in range(nodes):
        free = int(16000 * in_use)
        while True:
            name, priority, cpu = rng.choice(apps)
            if cpu > free:
                break
            free -= cpu
            requests = {"cpu": f"{cpu}m", "memory": f"{cpu * 2}Mi"}
            yield _running_on(app_pod(f"{name}-{placed[name]}", name, requests, priority, created=0), n)
            placed[name] += 1
    yield from _budgets(placed)


def _running_on(pod: Manifest, n: int) -> Manifest:
    """Make a pod run on node n since its creation."""
    return running_on(pod, f"node-{n:05d}")


def _budgets(placed: dict[str, int]) -> Iterator[Manifest]:
    """Allow a tenth of each app's running pods to be disrupted."""
    for name, running in placed.items():
        if running:
            spec = {"maxUnavailable": "10%", "selector": {"matchLabels": {"app": name}}}
            status = {"disruptionsAllowed": running // 10, "expectedPods": running}
            yield manifest("PodDisruptionBudget", name, spec=spec, status=status)


def _spread(app: str, kind: str) -> list[Manifest]:
    keys = {"zone": [("topology.kubernetes.io/zone", 1)], "host": [("kubernetes.io/hostname", 2)], "none": []}
    return [
        {
            "maxSkew": skew,
            "topologyKey": key,
            "whenUnsatisfiable": "DoNotSchedule",
            "labelSelector": {"matchLabels": {"app": app}},
        }
        for key, skew in keys[kind]
    ]


def _node(n: int, size: dict[str, str], zones: int) -> Manifest:
    return node_manifest(f"node-{n:05d}", {"topology.kubernetes.io/zone": f"zone-{n % zones}"}, size)
