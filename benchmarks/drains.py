"""Rolling drains of whole pools: the planned order, compared with draining in name order."""

from time import process_time
from typing import Any

from kubestow.instances.generators.generated import pool
from kubestow.instances.manifests import snapshot_of
from kubestow.planners.drain.drain import plan_drain
from kubestow.planners.moves.task import DrainOptions

from .registry import BenchSpec, Column, register


def measure(nodes: int, rolling: int, in_use: float) -> dict[str, Any]:
    """Drain all nodes, `rolling` at a time, from a pool whose CPU utilisation is `in_use`."""
    snapshot = snapshot_of(pool(nodes, seed=1, in_use=in_use))
    start = process_time()
    answer = plan_drain(snapshot, [node.name for node in snapshot.nodes], DrainOptions(rolling=rolling))
    seconds = process_time() - start
    baseline = answer.in_name_order
    return {
        "pods": len(snapshot.pods),
        "verdict": answer.verdict,
        "moves": answer.moves,
        "batches": sum(len(stage.batches) for stage in answer.stages),
        "waits": answer.waits,
        "named": f"{baseline.moves:,}" if baseline.finished else f"stuck after {baseline.moves:,}",
        "seconds": seconds,
    }


DRAINS = register(
    BenchSpec(
        name="drains",
        title="Rolling drains",
        description="""
Every node is drained. Each runs 20 pods with 10% PDBs, half of them spread over zones. CPU time includes
the baseline and the replay.""",
        cases=(
            {"nodes": 200, "rolling": 1, "in_use": 0.8},
            {"nodes": 1000, "rolling": 10, "in_use": 0.8},
            {"nodes": 1000, "rolling": 10, "in_use": 0.95},
            {"nodes": 100, "rolling": 10, "in_use": 0.97},
        ),
        quick_cases=({"nodes": 30, "rolling": 1, "in_use": 0.7},),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("at a time", "{rolling}"),
            Column("cpu in use", "{in_use:.0%}"),
            Column("pods", "{pods:,}"),
            Column("verdict", "{verdict}"),
            Column("moves", "{moves:,}"),
            Column("batches", "{batches:,}"),
            Column("pods that wait", "{waits:,}"),
            Column("moves by name", "{named}"),
            Column("CPU, s", "{seconds:.1f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
