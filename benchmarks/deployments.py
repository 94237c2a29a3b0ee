"""Generated clusters with pending Deployments, and running pods under PDBs that may be evicted."""

from typing import Any

from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of

from .methods import method_columns, raw_results, run_methods, with_result_cells
from .registry import BenchSpec, Column, register


def measure(nodes: int, apps: int, seconds: float) -> dict[str, Any]:
    snapshot = snapshot_of(deployments(nodes, seed=1, apps=apps, demand=1.2))
    pending = sum(1 for pod in snapshot.pods if not pod.spec.node_name)
    return {
        **raw_results(run_methods(snapshot, seconds)),
        "pending": pending,
        "running": len(snapshot.pods) - pending,
    }


DEPLOYMENTS = register(
    BenchSpec(
        name="deployments",
        title="Pending Deployments in a half-full cluster",
        description="""
Ten pending pods per node, of three priorities, request 1.2 times the free CPU. Half of the Deployments
spread over zones and a quarter over hosts. Running pods have 10% PDBs.""",
        cases=({"nodes": 200, "apps": 60, "seconds": 20.0},),
        quick_cases=({"nodes": 6, "apps": 4, "seconds": 0.5},),
        measure=measure,
        table_rows=with_result_cells,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pending", "{pending:,}"),
            Column("running", "{running:,}"),
            Column("time, s", "{seconds:g}"),
            *method_columns(),
        ),
    )
)
