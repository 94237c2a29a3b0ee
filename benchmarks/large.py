"""Large rounds, most of which the baseline solvers cannot build."""

from collections.abc import Sequence
from typing import Any

from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of

from .methods import Result, format_result, raw_results, run_methods
from .registry import BenchSpec, Case, Column, Row, register


def measure(nodes: int, apps: int, pods_per_node: int, seconds: float) -> dict[str, Any]:
    """Solve a generated half-full cluster."""
    snapshot = snapshot_of(deployments(nodes, seed=1, apps=apps, demand=1.2, pods_per_node=pods_per_node))
    pending = sum(1 for pod in snapshot.pods if not pod.spec.node_name)
    results = raw_results(run_methods(snapshot, seconds, ("ours",)))
    return {**results, "pending": pending, "running": len(snapshot.pods) - pending}


def with_tier_cells(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Add formatted table cells to rows of raw results."""
    return [{**row, **_cells(Result(**row["raw"]["ours"]))} for row in rows]


def _cells(result: Result) -> dict[str, Any]:
    values = result.values or {}
    proven_tiers = sum(result.bounds.get(name) == value for name, value in values.items())
    return {
        "plan": format_result(result),
        "violations": _values_with_bounds(result, "violations"),
        "evicted": _values_with_bounds(result, "evicted"),
        "largest_gap": max((_gap(result, name) for name in values), default=1.0),
        "proven_tiers": f"{proven_tiers} of {len(values)}" if values else "–",
        "solve_seconds": result.seconds,
        "mb": result.peak_mb,
    }


def _values_with_bounds(result: Result, prefix: str) -> str:
    """Format the value and bound of each nonzero tier whose name has this prefix."""
    cells = []
    for name, value in (result.values or {}).items():
        if name.startswith(prefix) and value:
            bound = result.bounds.get(name)
            cells.append(f"{value:,} (–)" if bound is None else f"{value:,} ({bound:,})")
    return ", ".join(cells) or "0"


def _gap(result: Result, name: str) -> float:
    """Return how far a tier is from its bound, as a share of the larger one."""
    value, bound = (result.values or {})[name], result.bounds.get(name)
    if bound is None:
        return 1.0
    if value == bound:
        return 0.0
    return abs(bound - value) / max(bound, value)


def case(nodes: int, apps: int, seconds: float, pods_per_node: int = 10) -> Case:
    return {
        "nodes": nodes,
        "apps": apps,
        "pods_per_node": pods_per_node,
        "seconds": seconds,
    }


LARGE = register(
    BenchSpec(
        name="large",
        title="Large rounds",
        description="""
Generated Deployments, solved with 2 workers. Lower bounds are in brackets, and the gap is the largest of
any tier. Times are wall time after loading.""",
        cases=(
            case(1000, 120, 60.0),
            case(5000, 200, 240.0),
            case(300, 60, 60.0, pods_per_node=33),
            case(300, 60, 60.0, pods_per_node=100),
        ),
        quick_cases=(case(6, 4, 0.5),),
        measure=measure,
        table_rows=with_tier_cells,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pending", "{pending:,}"),
            Column("running", "{running:,}"),
            Column("limit, s", "{seconds:g}"),
            Column("plan", "{plan}"),
            Column("violations", "{violations}"),
            Column("evicted", "{evicted}"),
            Column("largest gap", "{largest_gap:.2%}"),
            Column("tiers proven", "{proven_tiers}"),
            Column("s", "{solve_seconds:.1f}"),
            Column("MiB", "{mb:,.0f}"),
        ),
    )
)
