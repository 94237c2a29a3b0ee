"""Generated clusters with the structure of real ones: contested fleets and planted packings."""

from typing import Any, Final

import kubestow as ks
from kubestow.instances.generators.fleet.shapes import SHAPES

from .methods import WITHOUT_BASELINE_SOLVERS, method_columns, raw_results, run_methods, with_result_cells
from .registry import BenchSpec, Column, register

PLANTED_SHAPES: Final[dict[str, dict[str, Any]]] = {
    "anti-affinity": {"pods_per_node": 13},
    "distinct requests": {"pods_per_node": 40, "requests": "distinct", "extended_resources": 4},
}


def measure_fleet(shape: str, nodes: int, seconds: float) -> dict[str, Any]:
    snapshot = ks.generate("fleet", 0, nodes=nodes, shape=shape).snapshot
    pending = sum(not pod.spec.node_name for pod in snapshot.pods)
    return {"pending": pending, **raw_results(run_methods(snapshot, seconds, WITHOUT_BASELINE_SOLVERS))}


def measure_planted(shape: str, nodes: int, apps: int, seconds: float) -> dict[str, Any]:
    snapshot = ks.generate("planted", 0, nodes=nodes, apps=apps, **PLANTED_SHAPES[shape]).snapshot
    workloads = len({pod.metadata.labels["app"] for pod in snapshot.pods})
    return {
        "pods": len(snapshot.pods),
        "workloads": workloads,
        **raw_results(run_methods(snapshot, seconds, WITHOUT_BASELINE_SOLVERS)),
    }


FLEET = register(
    BenchSpec(
        name="fleet",
        title="Contested fleets",
        description="Clusters from `kubestow generate fleet`, with more demand than capacity.",
        cases=tuple(
            {"shape": shape, "nodes": nodes, "seconds": seconds}
            for nodes, seconds in ((200, 30.0), (1000, 60.0))
            for shape in SHAPES
        ),
        quick_cases=({"shape": "saas", "nodes": 3, "seconds": 0.3},),
        measure=measure_fleet,
        table_rows=with_result_cells,
        columns=(
            Column("shape", "{shape}"),
            Column("nodes", "{nodes:,}"),
            Column("pending", "{pending:,}"),
            Column("limit, s", "{seconds:g}"),
            *method_columns(WITHOUT_BASELINE_SOLVERS),
        ),
    )
)

PLANTED = register(
    BenchSpec(
        name="planted",
        title="Planted packings",
        description="From `kubestow generate planted`. All pods fit and request 98% of every resource.",
        cases=(
            {"shape": "anti-affinity", "nodes": 2000, "apps": 1800, "seconds": 60.0},
            {"shape": "anti-affinity", "nodes": 5000, "apps": 4500, "seconds": 120.0},
            {"shape": "distinct requests", "nodes": 500, "apps": 15_000, "seconds": 60.0},
        ),
        quick_cases=({"shape": "anti-affinity", "nodes": 3, "apps": 5, "seconds": 0.3},),
        measure=measure_planted,
        table_rows=with_result_cells,
        columns=(
            Column("shape", "{shape}"),
            Column("nodes", "{nodes:,}"),
            Column("workloads", "{workloads:,}"),
            Column("pods", "{pods:,}"),
            Column("limit, s", "{seconds:g}"),
            *method_columns(WITHOUT_BASELINE_SOLVERS),
        ),
    )
)
