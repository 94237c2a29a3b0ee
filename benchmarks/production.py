"""Production-shaped clusters, in which all constraint families occur at once."""

from typing import Any

import kubestow as ks

from .methods import Result, format_result, run_methods
from .registry import BenchSpec, Column, register

SITUATIONS = ("steady", "surge", "zone-loss", "gpu-burst")


def first_open_tier(result: Result) -> str:
    """Name the most important tier that is not proven, with its value and bound."""
    for name, value in (result.values or {}).items():
        if value != result.bounds[name]:
            return f"`{name}` {value:,} ({result.bounds[name]:,})"
    return "none"


def measure(situation: str, nodes: int, seconds: float) -> dict[str, Any]:
    snapshot = ks.generate("production", 1, nodes=nodes, situation=situation).snapshot
    baseline_solvers = ("counts", "mip") if nodes <= 200 or situation == "surge" else ()
    results = run_methods(snapshot, seconds, ("ours", "greedy", *baseline_solvers))
    ours = results["ours"]
    cells = {"counts": "", "mip": ""} | {method: format_result(result) for method, result in results.items()}
    return {**cells, "open": first_open_tier(ours), "took": ours.seconds, "memory": ours.peak_mb}


PRODUCTION = register(
    BenchSpec(
        name="production",
        title="Production-shaped clusters",
        description="""
Clusters from `kubestow generate production --seed 1`, with node pools, DaemonSets, volumes, PDBs, topology
spread, affinity and GPU gangs. A plan lists the placed pods by priority; ✓ marks a proven optimum.""",
        cases=tuple(
            {"situation": situation, "nodes": nodes, "seconds": seconds}
            for nodes, seconds in ((200, 30.0), (1000, 60.0))
            for situation in SITUATIONS
        ),
        quick_cases=({"situation": "steady", "nodes": 20, "seconds": 0.3},),
        measure=measure,
        columns=(
            Column("situation", "{situation}"),
            Column("nodes", "{nodes:,}"),
            Column("limit, s", "{seconds:g}"),
            Column("kubestow", "{ours}"),
            Column("greedy", "{greedy}"),
            Column("count model", "{counts}"),
            Column("HiGHS", "{mip}"),
            Column("first open tier (bound)", "{open}"),
            Column("s", "{took:.1f}"),
            Column("MiB", "{memory:,.0f}"),
        ),
    )
)
