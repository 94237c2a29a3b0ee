"""Nodes to buy for pending Deployments, from a large catalogue of instance types."""

import os
from collections.abc import Sequence
from pathlib import Path
from random import Random
from time import process_time
from typing import Any

from kubestow.instances.manifests import snapshot_of
from kubestow.instances.node_groups.file import load_catalogue, read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.inputs.purchases import Catalogue
from kubestow.models.snapshot import Snapshot
from kubestow.planners.capacity.provision.answer import provision
from kubestow.solver.options import SolveOptions

from .registry import BenchSpec, Column, register

DATA = Path(os.environ.get("KUBESTOW_DATA") or Path(__file__).resolve().parents[1] / ".cache" / "data")
TYPES = DATA / "karpenter" / "instance_types.json.gz"
ZONE = "topology.kubernetes.io/zone"
KIND = "karpenter.sh/capacity-type"
ZONES = ("a", "b", "c", "d")
FAMILIES = {"compute": 2, "standard": 4, "memory": 8}
"""Memory for each cpu, GiB."""

SIZES = (1, 2, 4, 8, 16, 32, 48, 64, 96, 128, 192, 256)


def pending_deployments(apps: int, nodes: int, zones: Sequence[str] = ZONES) -> Snapshot:
    """Return Deployments spread over zones, a few existing nodes, and a DaemonSet."""
    rng = Random(1)
    objects: list[dict[str, Any]] = [_agent()]
    for k in range(nodes):
        labels = {"kubernetes.io/hostname": f"here-{k}", ZONE: zones[k % len(zones)]}
        status = {"allocatable": {"cpu": "4", "memory": "16Gi", "pods": "110"}}
        meta = {"name": f"here-{k}", "labels": labels}
        objects.append({"apiVersion": "v1", "kind": "Node", "metadata": meta, "status": status})
    for app in range(apps):
        cpu = rng.choice((100, 250, 500, 500, 1000, 1000, 2000, 3000, 4000))
        memory = int(cpu * rng.choice((0.5, 1, 2, 4, 4, 8)) * 1.024)
        spec = _spec(cpu, memory)
        spec["topologySpreadConstraints"] = [
            {
                "topologyKey": ZONE,
                "maxSkew": 1,
                "whenUnsatisfiable": "DoNotSchedule",
                "labelSelector": {"matchLabels": {"app": f"app-{app}"}},
            }
        ]
        for copy in range(rng.randint(2, 8)):
            meta = {"name": f"app-{app}-{copy}", "labels": {"app": f"app-{app}"}}
            objects.append({"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": spec})
    return snapshot_of(objects, name=f"{apps} Deployments")


def _spec(cpu: int, memory: int) -> dict[str, Any]:
    requests = {"cpu": f"{cpu}m", "memory": f"{memory}Mi"}
    return {"containers": [{"name": "main", "resources": {"requests": requests}}]}


def _agent() -> dict[str, Any]:
    labels = {"app": "agent"}
    template = {"metadata": {"labels": labels}, "spec": _spec(200, 256)}
    return {
        "apiVersion": "apps/v1",
        "kind": "DaemonSet",
        "metadata": {"name": "agent"},
        "spec": {"selector": {"matchLabels": labels}, "template": template},
    }


def catalogue() -> Catalogue:
    """Return a catalogue as Karpenter's provider for kwok reads it: the price grows with cpu and memory."""
    types = []
    for family, gibibytes in FAMILIES.items():
        for size in SIZES:
            price = size * (0.025 + 0.001 * gibibytes)
            offerings = [
                {
                    "Price": share * price,
                    "Available": True,
                    "Requirements": [_in(ZONE, zone), _in(KIND, kind)],
                }
                for zone in ZONES
                for kind, share in (("spot", 0.7), ("on-demand", 1.0))
            ]
            resources = {"cpu": f"{size}", "memory": f"{size * gibibytes}Gi", "pods": str(max(16, 4 * size))}
            types.append({"name": f"{family}-{size}", "resources": resources, "offerings": offerings})
    return read_catalogue("catalogue", types)


def _in(key: str, value: str) -> dict[str, Any]:
    return {"key": key, "operator": "In", "values": [value]}


def measure(offers: str, apps: int, nodes: int, seconds: float) -> dict[str, Any]:
    """Provision nodes for `apps` Deployments. The case is skipped if its catalogue file is missing."""
    if offers != "generated" and not TYPES.exists():
        empty_cells = dict.fromkeys(("placed", "bought", "price", "bound", "gap", "cpu"), "")
        return {**empty_cells, "offers": f"{offers}: left out, there is no {TYPES.name}"}
    node_groups = catalogue() if offers == "generated" else load_catalogue([str(TYPES)])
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
        about="""
Deployments spread over four zones. The generated catalogue has 36 types, spot and on demand. Karpenter's
kwok catalogue is read from `$KUBESTOW_DATA/karpenter/instance_types.json.gz`. *Gap* refers to the price.""",
        cases=(
            {"offers": "generated", "apps": 50, "nodes": 8, "seconds": 60.0},
            {"offers": "generated", "apps": 200, "nodes": 8, "seconds": 60.0},
            {"offers": "Karpenter's", "apps": 200, "nodes": 8, "seconds": 60.0},
        ),
        quick=({"offers": "generated", "apps": 3, "nodes": 2, "seconds": 2.0},),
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
