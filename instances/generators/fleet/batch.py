"""The fleet shape `batch`: large Job pods of five priorities, with demand for twice the free CPU."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .model import GIB_PER_CPU, ZONES, Workload

if TYPE_CHECKING:
    from .builder import FleetBuilder

_PRIORITIES: Final = {"scavenger": 0, "low": 100, "normal": 200, "high": 300, "urgent": 400}
_UTILISATION: Final = 0.6


def build_batch(fleet: FleetBuilder, nodes: int) -> None:
    """Add the nodes and workloads of the `batch` shape."""
    choice = fleet.rng.choice
    for name, value in _PRIORITIES.items():
        fleet.add_priority_class(name, value)
    for number in range(nodes):
        cpus, pool = choice((32, 64, 64, 96)), choice(("spot", "spot", "on-demand"))
        gib = cpus * GIB_PER_CPU[choice(("compute", "standard", "standard", "memory"))]
        fleet.add_node(cpus, gib, pool, ZONES[number % len(ZONES)], taint="spot" if pool == "spot" else "")
    capacity = fleet.free_capacity()
    while fleet.utilisation(capacity) < _UTILISATION:
        fleet.add_running(*_draw_job(fleet))
    free_cpu, _ = fleet.free_capacity()
    demand = 2 * free_cpu
    while demand > 0:
        job, parallelism = _draw_job(fleet)
        fleet.add_pending(job, parallelism)
        demand -= job.cpu * parallelism


def _draw_job(fleet: FleetBuilder) -> tuple[Workload, int]:
    """Return a Job and its parallelism."""
    rng = fleet.rng
    [priority] = rng.choices(list(_PRIORITIES), (3, 4, 4, 2, 1))
    cpus, namespace = rng.choice((2, 4, 4, 7, 8, 12, 15, 16, 30)), f"queue-{rng.randrange(20)}"
    memory = int(cpus * rng.choice((1, 1.5, 2, 4, 6, 7))) * 1024
    job = Workload(namespace, f"job-{len(fleet.objects)}", "Job", priority, cpus * 1000, memory)
    if rng.random() < (0.4 if priority in ("high", "urgent") else 0.85):
        job.toleration = "spot"
    return job, rng.choice((1, 2, 4, 8, 8, 16, 32))
