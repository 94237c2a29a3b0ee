"""The pod-packing family of the published constraint-programming fallback for kube-scheduler."""

from collections.abc import Iterator, Sequence
from itertools import count, islice, product
from statistics import median
from typing import Any

from kubestow.framework.build import build_cluster
from kubestow.instances.generators.generated import packing
from kubestow.instances.manifests import snapshot_of
from kubestow.models.snapshot import Snapshot
from kubestow.solver.baseline import greedy_outcome

from .methods import BASELINE_SOLVERS, HEADINGS, Result, is_better, run_methods
from .registry import BenchSpec, Column, Row, register

OUTCOMES = ("better", "fine", "proven", "best")
"""The outcomes that are counted for each method.

`better`: it beats greedy. `fine`: it beats greedy or proves greedy optimal. `proven`: it proves its plan
optimal. `best`: no other method beats it.
"""

NODE_COUNTS = (4, 8, 16, 32)

CONFIGURATIONS = tuple(product((4, 8), (1, 2, 4), (0.90, 0.95, 1.00, 1.05)))
"""All combinations of pods per node, number of priorities and utilisation."""

ALL_SOLVERS = ("ours", *BASELINE_SOLVERS)


def nth_instance(
    number: int, nodes: int, pods_per_node: int, priorities: int, utilisation: float
) -> Snapshot:
    """Return instance `number` of a configuration, counting seeds from 0.

    Below full utilisation, a seed is skipped if greedy places all its pods.
    """
    snapshots = (
        snapshot_of(packing(nodes, pods_per_node, priorities, utilisation, seed)) for seed in count()
    )
    eligible = (snapshot for snapshot in snapshots if utilisation >= 1 or not _greedy_places_all(snapshot))
    return next(islice(eligible, number, None))


def _greedy_places_all(snapshot: Snapshot) -> bool:
    cluster = build_cluster(snapshot)
    outcome, _ = greedy_outcome(cluster)
    return len(outcome.placed) == len(cluster.pending)


def measure(nodes: int, number: int, seconds: float, methods: Sequence[str], stride: int) -> dict[str, Any]:
    """Count each method's outcomes on instance `number` of the configurations `CONFIGURATIONS[::stride]`."""
    counts = {f"{method}_{outcome}": 0 for method in methods for outcome in OUTCOMES}
    configurations = CONFIGURATIONS[::stride]
    for configuration in configurations:
        results = run_methods(nth_instance(number, nodes, *configuration), seconds, [*methods, "greedy"])
        greedy = results["greedy"]
        for method in methods:
            result = results[method]
            counts[f"{method}_better"] += is_better(result, greedy)
            counts[f"{method}_fine"] += is_better(result, greedy) or _same_and_proven(result, greedy)
            counts[f"{method}_proven"] += result.proven
            counts[f"{method}_best"] += not any(is_better(other, result) for other in results.values())
    return {"count": len(configurations), **counts}


def _same_and_proven(result: Result, greedy: Result) -> bool:
    return result.proven and result.costs == greedy.costs


def case(nodes: int, number: int, seconds: float, methods: Sequence[str], stride: int = 1) -> dict[str, Any]:
    return {"nodes": nodes, "number": number, "seconds": seconds, "methods": methods, "stride": stride}


def cases() -> Iterator[dict[str, Any]]:
    """Yield two kinds of cases for each node count.

    All solvers run on a sample: the first instance of every third configuration. kubestow alone runs on the
    first two instances of all configurations.
    """
    for nodes in NODE_COUNTS:
        yield case(nodes, 0, 1.0, ALL_SOLVERS, stride=3)
        for number in range(2):
            yield case(nodes, number, 1.0, ("ours",))


def by_nodes_and_limit(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Aggregate the rows by node count and time limit."""
    return [
        _summary([row for row in rows if (row["nodes"], row["seconds"]) == key])
        for key in sorted({(row["nodes"], row["seconds"]) for row in rows})
    ]


def _summary(rows: Sequence[Row]) -> dict[str, Any]:
    """Sum up the rows of one node count and time limit.

    kubestow's column omits the sample, whose instances it would otherwise count twice. The baseline solvers'
    columns and "best", which compares kubestow with them, use only the sample.
    """
    full_rows = [row for row in rows if row["stride"] == 1]
    sample_rows = [row for row in rows if set(BASELINE_SOLVERS) <= set(row["methods"])]
    return {
        "nodes": rows[0]["nodes"],
        "seconds": rows[0]["seconds"],
        "count": sum(row["count"] for row in full_rows),
        "ours": _outcome_shares(full_rows, "ours"),
        "baseline_count": sum(row["count"] for row in sample_rows),
        **{method: _outcome_shares(sample_rows, method) for method in BASELINE_SOLVERS},
        "best": _share(sample_rows, "ours_best"),
    }


def _outcome_shares(rows: Sequence[Row], method: str) -> str:
    return " · ".join(_share(rows, f"{method}_{outcome}") for outcome in ("better", "fine", "proven"))


def _share(rows: Sequence[Row], key: str) -> str:
    """Format a count as a percentage of the rows' instances."""
    instances = sum(row["count"] for row in rows)
    return f"{sum(row[key] for row in rows) / instances:.0%}" if instances else "–"


PACKING = register(
    BenchSpec(
        name="packing",
        title="Packing identical nodes",
        description="""
ReplicaSets of 1 to 4 pods request 100m to 1 CPU and 100 to 1,000 MB. Utilisation is 0.90 to 1.05, with 4
or 8 pods per node and 1, 2 or 4 priorities. Below 1.00, only instances where greedy strands a pod count.
Cells show *better than greedy* · *better, or greedy proven optimal* · *proven optimal*. Baseline solvers
run on a sample.""",
        cases=tuple(cases()),
        quick_cases=(case(4, 0, 0.5, ALL_SOLVERS, stride=24),),
        measure=measure,
        table_rows=by_nodes_and_limit,
        columns=(
            Column("nodes", "{nodes}"),
            Column("time, s", "{seconds:g}"),
            Column("instances", "{count}"),
            Column(HEADINGS["ours"], "{ours}"),
            Column("sample", "{baseline_count}"),
            *(Column(HEADINGS[method], f"{{{method}}}") for method in BASELINE_SOLVERS),
            Column("none better", "{best}"),
        ),
    )
)


def measure_proof_times(nodes: int, number: int, seconds: float) -> dict[str, Any]:
    """Solve instance `number` of every configuration with kubestow only."""
    runs = []
    for pods_per_node, priorities, utilisation in CONFIGURATIONS:
        snapshot = nth_instance(number, nodes, pods_per_node, priorities, utilisation)
        result = run_methods(snapshot, seconds, ("ours",))["ours"]
        runs.append([pods_per_node, result.proven, result.seconds])
    return {"runs": runs}


def by_cluster_size(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Aggregate the rows by node count and pods per node."""
    by_size: dict[tuple[int, int], list[tuple[bool, float]]] = {}
    for row in rows:
        for pods_per_node, proven, seconds in row["runs"]:
            by_size.setdefault((row["nodes"], pods_per_node), []).append((proven, seconds))
    return [_proof_time_summary(*key, by_size[key]) for key in sorted(by_size)]


def _proof_time_summary(nodes: int, per_node: int, outcomes: list[tuple[bool, float]]) -> dict[str, Any]:
    seconds = [duration for proven, duration in outcomes if proven]
    return {
        "nodes": nodes,
        "per_node": per_node,
        "count": len(outcomes),
        "proven": len(seconds),
        "median": f"{median(seconds):.1f}" if seconds else "–",
        "longest": f"{max(seconds):.1f}" if seconds else "–",
    }


PROVEN = register(
    BenchSpec(
        name="proven",
        title="Time to prove a packing",
        description="""
The same family, with 2 workers and 10 s. Times cover the proven instances.""",
        cases=tuple(
            {"nodes": nodes, "number": number, "seconds": 10.0}
            for nodes in NODE_COUNTS
            for number in range(2)
        ),
        quick_cases=({"nodes": 2, "number": 0, "seconds": 0.2},),
        measure=measure_proof_times,
        table_rows=by_cluster_size,
        columns=(
            Column("nodes", "{nodes}"),
            Column("pods per node", "{per_node}"),
            Column("instances", "{count}"),
            Column("proven", "{proven}"),
            Column("median, s", "{median}"),
            Column("longest, s", "{longest}"),
        ),
    )
)
