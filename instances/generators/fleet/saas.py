"""The fleet shape `saas`: many small tenants on mixed nodes, just after one of three zones is lost.

Each tenant has a subscription *plan*, which is also its PriorityClass.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ..base_round import HOSTNAME
from .model import GIB_PER_CPU, ZONES, Workload

if TYPE_CHECKING:
    from .builder import FleetBuilder

_PRIORITIES: Final = {"preview": 0, "free": 100, "standard": 500, "enterprise": 1000}
_SERVICES: Final = ("web", "api", "worker", "search", "cron")
_UTILISATION: Final = 0.74
_ROLLOUT_PROBABILITY: Final = 0.15


def build_saas(fleet: FleetBuilder, nodes: int) -> None:
    """Add the nodes and workloads of the `saas` shape."""
    choice = fleet.rng.choice
    for name, value in _PRIORITIES.items():
        fleet.add_priority_class(name, value)
    for number in range(nodes):
        cpus, pool = choice((4, 8, 8, 16, 16, 32, 48)), choice(("spot", "spot", "on-demand"))
        gib = cpus * GIB_PER_CPU[choice(("compute", "standard", "standard", "memory"))]
        zone = ZONES[number % len(ZONES)]
        node = fleet.add_node(cpus, gib, pool, zone)
        if zone == ZONES[-1]:
            fleet.make_unreachable(node)
    capacity = fleet.free_capacity()
    for tenant in range(1, 10 * nodes):
        if fleet.utilisation(capacity) >= _UTILISATION:
            break
        plan = choice(("preview", "free", "free", "standard", "standard", "enterprise"))
        for name in _SERVICES[: fleet.rng.randint(2, 5)]:
            _add_service(fleet, f"tenant-{tenant}", name, plan)


def _add_service(fleet: FleetBuilder, namespace: str, name: str, plan: str) -> None:
    rng, paid = fleet.rng, plan in ("standard", "enterprise")
    cpu = min(3500, 25 + int(rng.lognormvariate(5.8 + 0.4 * paid, 0.8)))
    memory = min(12_000, 100 + int(cpu * rng.lognormvariate(1.1, 0.6)))
    service = Workload(namespace, name, "ReplicaSet", plan, cpu, memory, revision=fleet.objects.new_uid()[:8])
    replicas = rng.choice((2, 3, 3, 4, 6, 9) if paid else (1, 1, 2))
    if plan == "enterprise" and name == "api":
        service.pool = "on-demand"
    if paid and name in ("web", "api"):
        service.zone_spread = {
            "maxSkew": rng.choice((1, 1, 2)),
            "minDomains": rng.choice((2, 2, 2, 3)),
            "nodeTaintsPolicy": rng.choice(("Honor", "Honor", "Honor", "Ignore")),
        }
    if paid and name == "search":
        service.anti_affinity_key = HOSTNAME
    revisions = [service]
    if replicas > 2 and not service.anti_affinity_key and rng.random() < _ROLLOUT_PROBABILITY:
        update = replace(service, revision=fleet.objects.new_uid()[:8], cpu=int(cpu * 1.1), nodes=[])
        revisions.append(update)
        replicas -= fleet.add_running(update, replicas // 2)
        fleet.add_pending(update, 1)
    fleet.add_running(service, replicas)
    if paid:
        fleet.add_pdb(revisions, max(1, replicas // 3))
