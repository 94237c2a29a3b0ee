"""Large rounds, most of which the baseline solvers cannot build."""

from collections.abc import Sequence
from typing import Any

from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of

from .contest import Result, contest, format_result, raw
from .registry import BenchSpec, Case, Column, Row, register


def measure(nodes: int, apps: int, pods_per_node: int, seconds: float) -> dict[str, Any]:
    """Solve a generated half-full cluster."""
    snapshot = snapshot_of(deployments(nodes, seed=1, apps=apps, demand=1.2, pods_per_node=pods_per_node))
    pending = sum(1 for pod in snapshot.pods if not pod.spec.node_name)
    results = raw(contest(snapshot, seconds, ("ours",)))
    return {**results, "pending": pending, "running": len(snapshot.pods) - pending}


def present(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Add formatted table cells to rows of raw results."""
    return [{**row, **_cells(Result(**row["raw"]["ours"]))} for row in rows]


def _cells(result: Result) -> dict[str, Any]:
    values = result.values or {}
    proven_tiers = sum(result.bounds.get(name) == value for name, value in values.items())
    return {
        "plan": format_result(result),
        "violations": _values_with_bounds(result, "violations"),
        "evicted": _values_with_bounds(result, "evicted"),
        "worst": max((_gap(result, name) for name in values), default=1.0),
        "closed": f"{proven_tiers} of {len(values)}" if values else "–",
        "took": result.seconds,
        "mb": result.peak_mb,
    }


def _values_with_bounds(result: Result, prefix: str) -> str:
    """Format the value and bound of each nonzero tier whose name has this prefix."""
    tiers = [(value, result.bounds.get(name)) for name, value in _tiers_with_prefix(result, prefix) if value]
    return ", ".join(f"{value:,} ({'–' if bound is None else f'{bound:,}'})" for value, bound in tiers) or "0"


def _tiers_with_prefix(result: Result, prefix: str) -> list[tuple[str, int]]:
    return [(name, value) for name, value in (result.values or {}).items() if name.startswith(prefix)]


def _gap(result: Result, name: str) -> float:
    """Return how far a tier is from its bound, as a share of the larger one."""
    value, bound = (result.values or {})[name], result.bounds.get(name)
    if bound is None or value == bound:
        return 0.0 if value == bound else 1.0
    return abs(bound - value) / max(bound, value)


def half_used(nodes: int, apps: int, seconds: float, pods_per_node: int = 10) -> Case:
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
        about="""
Generated Deployments, solved with 2 workers. Lower bounds are in brackets, and the gap is the largest of
any tier. Times are wall time after loading.""",
        cases=(
            half_used(1000, 120, 60.0),
            half_used(5000, 200, 240.0),
            half_used(300, 60, 60.0, pods_per_node=33),
            half_used(300, 60, 60.0, pods_per_node=100),
        ),
        quick=(half_used(6, 4, 0.5),),
        measure=measure,
        fold=present,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pending", "{pending:,}"),
            Column("running", "{running:,}"),
            Column("limit, s", "{seconds:g}"),
            Column("plan", "{plan}"),
            Column("violations", "{violations}"),
            Column("evicted", "{evicted}"),
            Column("largest gap", "{worst:.2%}"),
            Column("tiers proven", "{closed}"),
            Column("s", "{took:.1f}"),
            Column("MiB", "{mb:,.0f}"),
        ),
    )
)
