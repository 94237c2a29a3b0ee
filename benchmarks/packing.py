"""The pod-packing family of the published constraint-programming fallback for kube-scheduler."""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import islice, product
from statistics import median
from typing import Any

from kubestow.framework.build import build_cluster
from kubestow.instances.generators.generated import packing
from kubestow.instances.manifests import snapshot_of
from kubestow.models.snapshot import Snapshot
from kubestow.solver.plans.greedy_baseline import greedy_outcome

from .contest import BASELINE_SOLVERS, HEADINGS, Result, better, contest
from .registry import BenchSpec, Column, Row, register

SHARES = ("better", "fine", "proven", "best")

SIZES = (4, 8, 16, 32)

# pods a node, priorities, utilisation
CELLS = tuple(product((4, 8), (1, 2, 4), (0.90, 0.95, 1.00, 1.05)))

ALL_SOLVERS = ("ours", *BASELINE_SOLVERS)


def instances(
    nodes: int, pods_per_node: int, priorities: int, utilisation: float, count: int
) -> Iterator[Snapshot]:
    """Yield rounds of a cell; below full utilisation only those where greedy leaves a pod pending."""
    seed = 0
    while count:
        snapshot = snapshot_of(packing(nodes, pods_per_node, priorities, utilisation, seed))
        seed += 1
        if utilisation < 1:
            cluster = build_cluster(snapshot)
            outcome, _ = greedy_outcome(cluster)
            if len(outcome.placed) == len(cluster.pending):
                continue
        count -= 1
        yield snapshot


def measure(nodes: int, number: int, seconds: float, ways: Sequence[str], every: int) -> dict[str, Any]:
    """Solve instance `number` of every n-th cell with each method in `ways`."""
    tally = Counter(dict.fromkeys((f"{method}_{share}" for method in ways for share in SHARES), 0))
    for cell in CELLS[::every]:
        snapshot = next(islice(instances(nodes, *cell, number + 1), number, None))
        results = contest(snapshot, seconds, [*ways, "greedy"])
        greedy = results["greedy"]
        for method in ways:
            result = results[method]
            tally[f"{method}_better"] += better(result, greedy)
            tally[f"{method}_fine"] += better(result, greedy) or _same_and_proven(result, greedy)
            tally[f"{method}_proven"] += result.proven
            tally[f"{method}_best"] += not any(better(other, result) for other in results.values())
    return {"count": len(CELLS[::every]), **tally}


def _same_and_proven(result: Result, greedy: Result) -> bool:
    return result.proven and result.costs == greedy.costs


def fold(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Aggregate the rows by node count and time limit.

    Rows that sample the cells count only for baseline solvers, so all cells weigh the same for kubestow.
    """
    return [
        _line([row for row in rows if (row["nodes"], row["seconds"]) == key])
        for key in sorted({(row["nodes"], row["seconds"]) for row in rows})
    ]


def _line(rows: Sequence[Row]) -> dict[str, Any]:
    contested = [row for row in rows if set(BASELINE_SOLVERS) <= set(row["ways"])]
    full_rows = [row for row in rows if row["every"] == 1]
    counts = {"ours": sum(row["count"] for row in full_rows)}
    counts |= dict.fromkeys(BASELINE_SOLVERS, sum(row["count"] for row in contested))
    line = {"nodes": rows[0]["nodes"], "seconds": rows[0]["seconds"], "rivals": counts["mip"]}
    for method, count in counts.items():
        method_rows = full_rows if method == "ours" else contested
        totals = [sum(row[f"{method}_{share}"] for row in method_rows) for share in SHARES]
        shares = [f"{total / count:.0%}" if count else "–" for total in totals]
        line[method] = " · ".join(shares[:3])
    best = sum(row["ours_best"] for row in contested)
    return {
        **line,
        "count": counts["ours"],
        "best": f"{best / counts['mip']:.0%}" if contested else "–",
    }


def case(nodes: int, number: int, seconds: float, ways: Sequence[str], every: int = 1) -> dict[str, Any]:
    return {"nodes": nodes, "number": number, "seconds": seconds, "ways": ways, "every": every}


def cases() -> Iterator[dict[str, Any]]:
    """Yield two instances of every cell.

    The baseline solvers plan every third cell.
    """
    for nodes in SIZES:
        yield case(nodes, 0, 1.0, ALL_SOLVERS, every=3)
        for number in range(2):
            yield case(nodes, number, 1.0, ("ours",))


PACKING = register(
    BenchSpec(
        name="packing",
        title="Packing identical nodes",
        about="""
ReplicaSets of 1 to 4 pods request 100m to 1 CPU and 100 to 1,000 MB. Utilisation is 0.90 to 1.05, with 4
or 8 pods per node and 1, 2 or 4 priorities. Below 1.00, only instances where greedy strands a pod count.
Cells show *better than greedy* · *better, or greedy proven optimal* · *proven optimal*. Baseline solvers
run on a sample.""",
        cases=tuple(cases()),
        quick=(case(4, 0, 0.5, ALL_SOLVERS, every=24),),
        measure=measure,
        fold=fold,
        columns=(
            Column("nodes", "{nodes}"),
            Column("time, s", "{seconds:g}"),
            Column("instances", "{count}"),
            Column(HEADINGS["ours"], "{ours}"),
            Column("sample", "{rivals}"),
            *(Column(HEADINGS[way], f"{{{way}}}") for way in BASELINE_SOLVERS),
            Column("none better", "{best}"),
        ),
    )
)


def measure_alone(nodes: int, number: int, seconds: float) -> dict[str, Any]:
    """Solve instance `number` of every cell with kubestow only."""
    outcomes = []
    for pods_per_node, priorities, utilisation in CELLS:
        snapshot = next(
            islice(instances(nodes, pods_per_node, priorities, utilisation, number + 1), number, None)
        )
        result = contest(snapshot, seconds, ("ours",))["ours"]
        outcomes.append([pods_per_node, result.proven, result.seconds])
    return {"told": outcomes}


def fold_alone(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Aggregate the rows by node count and pods per node."""
    by_size: dict[tuple[int, int], list[tuple[bool, float]]] = {}
    for row in rows:
        for pods_per_node, proven, seconds in row["told"]:
            by_size.setdefault((row["nodes"], pods_per_node), []).append((proven, seconds))
    return [_line_alone(*key, by_size[key]) for key in sorted(by_size)]


def _line_alone(nodes: int, per_node: int, outcomes: list[tuple[bool, float]]) -> dict[str, Any]:
    seconds = [duration for proven, duration in outcomes if proven]
    line = {"nodes": nodes, "per_node": per_node, "count": len(outcomes)}
    times = {"median": f"{median(seconds):.1f}", "longest": f"{max(seconds):.1f}"} if seconds else {}
    return {**line, "proven": len(seconds), "median": "–", "longest": "–", **times}


PROVEN = register(
    BenchSpec(
        name="proven",
        title="Time to prove a packing",
        about="""
The same family, with 2 workers and 10 s. Times cover the proven instances.""",
        cases=tuple(
            {"nodes": nodes, "number": number, "seconds": 10.0} for nodes in SIZES for number in range(2)
        ),
        quick=({"nodes": 2, "number": 0, "seconds": 0.2},),
        measure=measure_alone,
        fold=fold_alone,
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
