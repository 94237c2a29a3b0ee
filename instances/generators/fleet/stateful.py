"""The fleet shape `stateful`: databases with volumes and tight PDBs, after a tenth of the nodes failed."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

from ..base_round import HOSTNAME, ZONE
from .claims import DISK_DRIVER, add_volume
from .model import ATTACH_LIMIT, GIB_PER_CPU, ZONES, Workload

if TYPE_CHECKING:
    from .builder import FleetBuilder

_STORAGE_API: Final = "storage.k8s.io/v1"
_UTILISATION: Final = 0.88
_FAILURE_PROBABILITY: Final = 0.1


def build_stateful(fleet: FleetBuilder, nodes: int) -> None:
    """Add the nodes and workloads of the `stateful` shape."""
    fleet.add_priority_class("worker", 0)
    fleet.add_priority_class("app", 200)
    fleet.add_priority_class("cache", 400, allowDisruptionByPriorityGreaterThanOrEqual=900)
    fleet.add_priority_class("data", 600, allowDisruptionByPriorityGreaterThanOrEqual=2000)
    fleet.add_priority_class("quorum", 900)
    for name, driver in (("zonal", DISK_DRIVER), ("local", "kubernetes.io/no-provisioner")):
        fleet.objects.add(
            _STORAGE_API, "StorageClass", name, provisioner=driver, volumeBindingMode="WaitForFirstConsumer"
        )
    for number in range(nodes):
        _add_node(fleet, "general" if number % 4 else "nvme", ZONES[number % len(ZONES)])
    capacity = fleet.free_capacity()
    for team in range(1, nodes):
        if fleet.utilisation(capacity) >= _UTILISATION:
            break
        _add_team(fleet, team)


def _add_node(fleet: FleetBuilder, pool: str, zone: str) -> None:
    cpus = fleet.rng.choice((16, 16, 32))
    node = fleet.add_node(cpus, cpus * GIB_PER_CPU[fleet.rng.choice(("standard", "memory"))], pool, zone)
    driver = {"name": DISK_DRIVER, "nodeID": node.name, "allocatable": {"count": ATTACH_LIMIT}}
    fleet.objects.add(_STORAGE_API, "CSINode", node.name, spec={"drivers": [driver]})
    if fleet.rng.random() < _FAILURE_PROBABILITY:
        fleet.make_unreachable(node)
    if pool == "nvme":
        # A lost node's disks have no PersistentVolume any more, so the claims of its pods are unbound.
        # An empty manifest stands for such a disk.
        node.free_disks = [{} if node.lost else add_volume(fleet.objects, node, local=True) for _ in range(2)]


def _add_team(fleet: FleetBuilder, team: int) -> None:
    """Add two databases, a cache, an API that must run near the cache, and workers."""
    choice, namespace = fleet.rng.choice, f"team-{team}"
    replica_set = partial(Workload, namespace, kind="ReplicaSet")
    cache = replica_set("redis", priority_class="cache", cpu=choice((500, 1000)), memory=choice((4096, 8192)))
    cache.anti_affinity_key = HOSTNAME
    api = replica_set("api", priority_class="app", cpu=choice((500, 750, 1500)), memory=choice((1024, 3072)))
    api.affinity = (cache, choice((HOSTNAME, ZONE, ZONE)))
    databases = _databases(namespace, team, cpu=choice((2000, 3000, 4000)))
    for workload in (*fleet.rng.sample(databases, 2), cache, api):
        if workload.anti_affinity_key == ZONE:  # one pod per zone, so a further pod could never be placed
            fleet.add_running(workload, count=len(ZONES))
        else:
            replicas = choice((3, 3, 5, 6)) * (2 if workload is api else 1)
            n_started = fleet.add_running(workload, count=replicas)
            if n_started > 0:
                fleet.add_pending(workload, count=choice((0, 0, 0, 0, 1, 3)))
        fleet.add_pdb([workload], max_unavailable=1)
    worker = replica_set("worker", priority_class="worker", cpu=choice((500, 1000, 2000)), memory=2048)
    fleet.add_running(worker, count=choice((2, 4, 8)))


def _databases(namespace: str, team: int, cpu: int) -> list[Workload]:
    database = partial(Workload, namespace, kind="StatefulSet", priority_class="data", cpu=cpu)
    even = {"maxSkew": 1}
    return [
        database("postgres", memory=cpu * 6, anti_affinity_key=ZONE, zonal_volumes=2),
        database("kafka", memory=cpu * 4, zone_spread=even, host_port=9092 + team % 3, zonal_volumes=3),
        database("scylla", memory=cpu * 7, pool="nvme", host_port=9042 + team % 4, local_volume=True),
        database(
            "etcd",
            priority_class="quorum",
            cpu=cpu // 2,
            memory=cpu * 2,
            zone_spread=even,
            anti_affinity_key=HOSTNAME,
            zonal_volumes=1,
        ),
    ]
