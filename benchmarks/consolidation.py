"""Consolidation of a half-full cluster, compared with single-node consolidation."""

from time import process_time
from typing import Any

from kubestow.instances.generators.generated import half_used
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.inputs.purchases import Catalogue
from kubestow.models.kubernetes.node import ZONE
from kubestow.planners.consolidate.answer import consolidate
from kubestow.solver.options import SolveOptions

from .registry import BenchSpec, Column, register

PRICE = "example.com/price"
SIZES = {"small": (8, "0.384"), "medium": (16, "0.768"), "large": (32, "1.536")}
"""The CPUs and price of each node size. A node has 4 GiB of memory per CPU."""


def catalogue(zones: list[str]) -> Catalogue:
    """Return the two existing node sizes, and a third that is half the smaller one."""
    groups = [
        {
            "name": name,
            "price": float(price),
            "zones": zones,
            "template": {
                "labels": {PRICE: price},
                "allocatable": {"cpu": str(cpu), "memory": f"{4 * cpu}Gi", "pods": "110"},
            },
        }
        for name, (cpu, price) in SIZES.items()
    ]
    return read_catalogue("sizes", {"kind": "NodeGroups", "nodeGroups": groups})


def measure(nodes: int, seconds: float) -> dict[str, Any]:
    """Consolidate one generated cluster."""
    snapshot = snapshot_of(half_used(nodes, seed=1))
    offers = catalogue(sorted({node.metadata.labels[ZONE] for node in snapshot.nodes}))
    start = process_time()
    options = SolveOptions(time_limit=seconds, workers=2)
    answer = consolidate(snapshot, offers, apply_changes, options=options)
    cpu_seconds = process_time() - start
    price = next(tier for tier in answer.optimal.tiers if tier.name == "price")
    bound = price.bound
    return {
        "priced": answer.priced,
        "pods": len(snapshot.pods),
        "now": answer.price_now,
        "rule": answer.heuristic.price,  # single-node consolidation
        "price": answer.optimal.price,
        "bound": "" if bound is None else f"{bound:.3f}",
        "gap": f"{100 * (price.value / bound - 1):.2f}" if bound else "",
        "bought": sum(group.count for group in answer.optimal.bought),
        "returned": len(answer.optimal.returned),
        "moves": len(answer.optimal.moves),
        "cpu": cpu_seconds,
    }


CONSOLIDATION = register(
    BenchSpec(
        name="consolidation",
        title="Consolidation",
        description="""
Generated nodes of two sizes, each 30 to 70 % in use. Three sizes are on offer, at the same price per CPU.
*One by one* is the price after single-node consolidation. *Gap* refers to the price.""",
        cases=tuple({"nodes": nodes, "seconds": 60.0} for nodes in (20, 50, 100, 200)),
        quick_cases=({"nodes": 3, "seconds": 2.0},),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pods", "{pods:,}"),
            Column("price now", "{now:.3f}"),
            Column("one by one", "{rule:.3f}"),
            Column("price", "{price:.3f}"),
            Column("bound", "{bound}"),
            Column("gap, %", "{gap}"),
            Column("bought", "{bought:,}"),
            Column("removed", "{returned:,}"),
            Column("moves", "{moves:,}"),
            Column("CPU s", "{cpu:.1f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
