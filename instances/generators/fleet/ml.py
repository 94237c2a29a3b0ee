"""The fleet shape `ml`: racks of nearly full 8-GPU nodes, with pending gangs, inference servers and Jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .claims import GPU_DRIVER, RESOURCE_API
from .model import GPU_GIB, RACK, ZONES, Node, Workload

if TYPE_CHECKING:
    from .builder import FleetBuilder

_PRIORITIES: Final = {"filler": 0, "research": 400, "serving": 700, "flagship": 900}
_RACK_POOLS: Final = ("h100", "shared", "a100", "h100", "h100", "a100", "h100")
_NODES_PER_RACK: Final = 8
_GPUS_PER_NODE: Final = 8


def build_ml(fleet: FleetBuilder, nodes: int) -> None:
    """Add the nodes and workloads of the `ml` shape."""
    choice = fleet.rng.choice
    for name, value in _PRIORITIES.items():
        fleet.add_priority_class(name, value)
    racks = _add_racks(fleet, nodes)
    # Running gangs, then inference servers, then filler Jobs for the remaining GPUs, then pending gangs.
    for _ in range(nodes // 7):
        _add_gang(fleet, racks, running=True)
    for number in range(nodes // 3):
        gpus, shared_gib = (choice((1, 1, 2)), 0) if number % 2 else (0, choice((10, 20, 30, 40)))
        server = _draw_workload(fleet, "ReplicaSet", "serving", gpus, shared_gib)
        replicas = fleet.add_running(server, choice((2, 3, 4, 8)) * (4 if shared_gib else 1))
        fleet.add_pending(server, choice((0, 0, 0, replicas // 2)))
        fleet.add_pdb([server], max(1, server.pod_count // 4))
    for _ in range(nodes // 2):
        gpus, shared_gib = choice(((1, 0), (1, 0), (1, 0), (2, 0), (4, 0), (0, 10)))
        job = _draw_workload(fleet, "Job", "filler", gpus, shared_gib)
        parallelism = choice((2, 4, 8, 12))
        fleet.add_pending(job, min(4, parallelism - fleet.add_running(job, parallelism)))
    for _ in range(max(2, nodes // 10)):
        _add_gang(fleet, racks, running=False)


def _add_racks(fleet: FleetBuilder, nodes: int) -> list[list[Node]]:
    for mode in ("whole", "shared"):
        selector = {"cel": {"expression": f'device.attributes["{GPU_DRIVER}"].mode == "{mode}"'}}
        fleet.objects.add(RESOURCE_API, "DeviceClass", f"{mode}.{GPU_DRIVER}", spec={"selectors": [selector]})
    racks: dict[int, list[Node]] = {}
    for number in range(nodes):
        rack = number // _NODES_PER_RACK
        pool = _RACK_POOLS[rack % len(_RACK_POOLS)]
        node = fleet.add_node(96 if pool == "h100" else 64, 1024, pool, ZONES[0], GPU_DRIVER, f"rack-{rack}")
        node.free_gpu_gib = [GPU_GIB] * _GPUS_PER_NODE
        device = {
            "attributes": {"mode": {"string": "shared" if pool == "shared" else "whole"}},
            "allowMultipleAllocations": pool == "shared",
            "capacity": {"memory": {"value": f"{GPU_GIB}Gi"}},
        }
        spec = {
            "driver": GPU_DRIVER,
            "devices": [{"name": f"gpu-{index}", **device} for index in range(_GPUS_PER_NODE)],
            "nodeName": node.name,
            "pool": {"name": node.name, "generation": 1, "resourceSliceCount": 1},
        }
        fleet.objects.add(RESOURCE_API, "ResourceSlice", node.name, spec=spec)
        racks.setdefault(rack, []).append(node)
    return list(racks.values())


def _draw_workload(fleet: FleetBuilder, kind: str, priority: str, gpus: int, shared_gib: int = 0) -> Workload:
    choice = fleet.rng.choice
    pool = "shared" if shared_gib else choice(("h100", "h100", "a100"))
    # Requests grow with the number of whole GPUs. The values after `or` are for a shared GPU.
    cpu = choice((4000, 6000, 7500)) * gpus or 50 * shared_gib
    memory = choice((48, 64, 96)) * 1024 * gpus or 8192
    namespace, name = f"team-{fleet.rng.randrange(12)}", f"{priority}-{len(fleet.objects)}"
    return Workload(
        namespace, name, kind, priority, cpu, memory, pool, GPU_DRIVER, gpus=gpus, shared_gpu_gib=shared_gib
    )


def _add_gang(fleet: FleetBuilder, racks: list[list[Node]], *, running: bool) -> None:
    """Add a gang that needs one rack. A running gang is omitted if no rack has the capacity."""
    choice = fleet.rng.choice
    priority, members = choice(("research", "research", "flagship")), choice((2, 2, 4, 4, 8))
    job = _draw_workload(fleet, "Job", priority, choice((8, 8, 4)))
    job.gang = True
    feasible = [rack for rack in racks if sum(map(job.fits, rack)) >= members] if running else []
    if running and not feasible:
        return
    spec = {
        "schedulingPolicy": {"gang": {"minCount": members}},
        "disruptionMode": "PodGroup",
        "schedulingConstraints": {"topology": [{"key": RACK}]},
        "priorityClassName": priority,
    }
    fleet.objects.add("scheduling.k8s.io/v1alpha2", "PodGroup", job.name, job.namespace, spec=spec)
    started = fleet.add_running(job, members, choice(feasible)) if running else 0
    fleet.add_pending(job, members - started)
