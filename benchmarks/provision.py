"""Nodes to buy for pending Deployments, from a large catalogue of instance types."""

from collections.abc import Sequence
from random import Random
from time import process_time
from typing import Any

from kubestow.instances.manifests import snapshot_of
from kubestow.instances.node_groups.file import load_catalogue, read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.inputs.purchases import Catalogue
from kubestow.models.snapshot import Snapshot
from kubestow.planners.provision.answer import provision
from kubestow.solver.options import SolveOptions

from .datasets.files import data_folder
from .registry import BenchSpec, Column, register

KARPENTER_CATALOGUE = data_folder() / "karpenter" / "instance_types.json.gz"
ZONE = "topology.kubernetes.io/zone"
CAPACITY_TYPE = "karpenter.sh/capacity-type"
ZONES = ("a", "b", "c", "d")
GIB_PER_CPU = {"compute": 2, "standard": 4, "memory": 8}
"""The memory per CPU of each instance family."""

CPU_COUNTS = (1, 2, 4, 8, 16, 32, 48, 64, 96, 128, 192, 256)


def pending_deployments(apps: int, nodes: int, zones: Sequence[str] = ZONES) -> Snapshot:
    """Return Deployments spread over zones, a few existing nodes, and a DaemonSet."""
    rng = Random(1)
    objects: list[dict[str, Any]] = [_daemon_set()]
    for k in range(nodes):
        labels = {"kubernetes.io/hostname": f"here-{k}", ZONE: zones[k % len(zones)]}
        status = {"allocatable": {"cpu": "4", "memory": "16Gi", "pods": "110"}}
        meta = {"name": f"here-{k}", "labels": labels}
        objects.append({"apiVersion": "v1", "kind": "Node", "metadata": meta, "status": status})
    for app in range(apps):
        cpu = rng.choice((100, 250, 500, 500, 1000, 1000, 2000, 3000, 4000))
        memory = int(cpu * rng.choice((0.5, 1, 2, 4, 4, 8)) * 1.024)
        spec = _pod_spec(cpu, memory)
        spec["topologySpreadConstraints"] = [
            {
                "topologyKey": ZONE,
                "maxSkew": 1,
                "whenUnsatisfiable": "DoNotSchedule",
                "labelSelector": {"matchLabels": {"app": f"app-{app}"}},
            }
        ]
        for replica in range(rng.randint(2, 8)):
            meta = {"name": f"app-{app}-{replica}", "labels": {"app": f"app-{app}"}}
            objects.append({"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": spec})
    return snapshot_of(objects, name=f"{apps} Deployments")


def _pod_spec(cpu: int, memory: int) -> dict[str, Any]:
    requests = {"cpu": f"{cpu}m", "memory": f"{memory}Mi"}
    return {"containers": [{"name": "main", "resources": {"requests": requests}}]}


def _daemon_set() -> dict[str, Any]:
    labels = {"app": "agent"}
    template = {"metadata": {"labels": labels}, "spec": _pod_spec(200, 256)}
    return {
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": "agent"},
        "spec": {"selector": {"matchLabels": labels}, "template": template},
    }


def catalogue() -> Catalogue:
    """Return a catalogue in the format of Karpenter's kwok provider. Prices grow with CPU and memory."""
    types = []
    for family, gibibytes in GIB_PER_CPU.items():
        for size in CPU_COUNTS:
            price = size * (0.025 + 0.001 * gibibytes)
            offerings = [
                {
                    "Price": price_factor * price,
                    "Available": True,
                    "Requirements": [_requirement(ZONE, zone), _requirement(CAPACITY_TYPE, capacity_type)],
                }
                for zone in ZONES
                for capacity_type, price_factor in (("spot", 0.7), ("on-demand", 1.0))
            ]
            resources = {"cpu": f"{size}", "memory": f"{size * gibibytes}Gi", "pods": str(max(16, 4 * size))}
            types.append({"name": f"{family}-{size}", "resources": resources, "offerings": offerings})
    return read_catalogue("catalogue", types)


def _requirement(key: str, value: str) -> dict[str, Any]:
    return {"key": key, "operator": "In", "values": [value]}


def measure(offers: str, apps: int, nodes: int, seconds: float) -> dict[str, Any]:
    """Provision nodes for `apps` Deployments. The case is skipped if its catalogue file is missing."""
    if offers != "generated" and not KARPENTER_CATALOGUE.exists():
        empty_cells = dict.fromkeys(("placed", "bought", "price", "bound", "gap", "cpu"), "")
        return {**empty_cells, "offers": f"{offers}: skipped, there is no {KARPENTER_CATALOGUE.name}"}
    node_groups = catalogue() if offers == "generated" else load_catalogue([str(KARPENTER_CATALOGUE)])
    snapshot = pending_deployments(apps, nodes, sorted({offer.zone for offer in node_groups.offers}))
    start = process_time()
    answer = provision(snapshot, node_groups, apply_changes, None, SolveOptions(time_limit=seconds))
    cpu_seconds = process_time() - start
    price = next(tier for tier in answer.tiers if tier.name == "price")
    bound = price.bound
    return {
        "offers": f"{offers}, {len(node_groups.offers):,}",
        "placed": f"{answer.purchase.scheduled:,} of {answer.purchase.scheduled + len(answer.waiting):,}",
        "bought": f"{answer.purchase.nodes:,}",
        "price": f"{price.value:.3f}",
        "bound": "" if bound is None else f"{bound:.3f}",
        "gap": f"{100 * (price.value / bound - 1):.2f}" if bound else "",
        "cpu": f"{cpu_seconds:.1f}",
    }


PROVISION = register(
    BenchSpec(
        name="provision",
        title="Provisioning",
        description="""
Deployments spread over four zones. The generated catalogue has 36 types, spot and on demand. Karpenter's
kwok catalogue is read from `$KUBESTOW_DATA/karpenter/instance_types.json.gz`. *Gap* refers to the price.""",
        cases=(
            {"offers": "generated", "apps": 50, "nodes": 8, "seconds": 60.0},
            {"offers": "generated", "apps": 200, "nodes": 8, "seconds": 60.0},
            {"offers": "Karpenter's", "apps": 200, "nodes": 8, "seconds": 60.0},
        ),
        quick_cases=({"offers": "generated", "apps": 3, "nodes": 2, "seconds": 2.0},),
        measure=measure,
        columns=(
            Column("offers", "{offers}"),
            Column("Deployments", "{apps:,}"),
            Column("placed", "{placed}"),
            Column("nodes bought", "{bought}"),
            Column("price", "{price}"),
            Column("bound", "{bound}"),
            Column("gap, %", "{gap}"),
            Column("CPU s", "{cpu}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
