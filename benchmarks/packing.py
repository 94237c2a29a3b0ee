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

from .contest import HEADINGS, RIVALS, Result, better, contest
from .registry import BenchSpec, Column, Row, register

SHARES = ("better", "fine", "proven", "best")

SIZES = (4, 8, 16, 32)

# pods a node, priorities, utilisation
CELLS = tuple(product((4, 8), (1, 2, 4), (0.90, 0.95, 1.00, 1.05)))

EVERYBODY = ("ours", *RIVALS)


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
    """Plan the instance with this number of every n-th cell, by some ways."""
    tally = Counter(dict.fromkeys((f"{way}_{what}" for way in ways for what in SHARES), 0))
    for cell in CELLS[::every]:
        snapshot = next(islice(instances(nodes, *cell, number + 1), number, None))
        results = contest(snapshot, seconds, [*ways, "greedy"])
        greedy = results["greedy"]
        for way in ways:
            result = results[way]
            tally[f"{way}_better"] += better(result, greedy)
            tally[f"{way}_fine"] += better(result, greedy) or _same_and_proven(result, greedy)
            tally[f"{way}_proven"] += result.proven
            tally[f"{way}_best"] += not any(better(other, result) for other in results.values())
    return {"count": len(CELLS[::every]), **tally}


def _same_and_proven(result: Result, greedy: Result) -> bool:
    return result.proven and result.costs == greedy.costs


def fold(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Sum the instances of each number of nodes and each time; rivals' are fewer.

    Rows that leave cells out are there for rivals only: all cells weigh the same in kubestow's own shares.
    """
    return [
        _line([row for row in rows if (row["nodes"], row["seconds"]) == key])
        for key in sorted({(row["nodes"], row["seconds"]) for row in rows})
    ]


def _line(rows: Sequence[Row]) -> dict[str, Any]:
    contested = [row for row in rows if set(RIVALS) <= set(row["ways"])]
    whole = [row for row in rows if row["every"] == 1]
    counts = {"ours": sum(row["count"] for row in whole)}
    counts |= dict.fromkeys(RIVALS, sum(row["count"] for row in contested))
    line = {"nodes": rows[0]["nodes"], "seconds": rows[0]["seconds"], "rivals": counts["mip"]}
    for way, count in counts.items():
        those = whole if way == "ours" else contested
        mine = [sum(row[f"{way}_{what}"] for row in those) for what in SHARES]
        shares = [f"{total / count:.0%}" if count else "–" for total in mine]
        line[way] = " · ".join(shares[:3])
    best = sum(row["ours_best"] for row in contested)
    return {
        **line,
        "count": counts["ours"],
        "best": f"{best / counts['mip']:.0%}" if contested else "–",
    }


def case(nodes: int, number: int, seconds: float, ways: Sequence[str], every: int = 1) -> dict[str, Any]:
    return {"nodes": nodes, "number": number, "seconds": seconds, "ways": ways, "every": every}


def cases() -> Iterator[dict[str, Any]]:
    """Yield an instance of every cell at a time: a run that was ended early has measured some of all cells.

    Rivals plan two of each cell in 1 s, and one of every fifth cell in 10 s.
    """
    for number in range(10):
        for nodes in SIZES:
            yield case(nodes, number, 1.0, EVERYBODY if number < 2 else ("ours",))
        for nodes in SIZES:
            yield case(nodes, number, 10.0, ("ours",))
        for nodes in SIZES if not number else ():
            yield case(nodes, number, 10.0, EVERYBODY, every=5)


PACKING = register(
    BenchSpec(
        name="packing",
        title="Packing pods into identical nodes",
        about="""
ReplicaSets of 1 to 4 pods, cpu uniform from 100m to 1000m, memory from 100 to 1000 MB, on identical nodes of
the size that makes the utilisation 0.90, 0.95, 1.00 or 1.05; 4 or 8 pods a node, 1, 2 or 4 priorities, 10
instances a cell; at 0.90 and 0.95 only instances where greedy leaves a pod pending. Entries of the table are
three shares of the instances: *better than greedy* · *better, or greedy proven optimal* · *proven optimal*.
Each way has the same time and 2 threads. Rivals plan two instances of each cell in 1 s, and one of every
fifth cell in 10 s; *none better* is the share of those in which no way has a better plan than kubestow. The
publication reports 44 % better than greedy at 1 s and 73 % at 10 s, on a machine of its own.""",
        cases=tuple(cases()),
        quick=(case(4, 0, 0.5, EVERYBODY, every=24),),
        measure=measure,
        fold=fold,
        columns=(
            Column("nodes", "{nodes}"),
            Column("time, s", "{seconds:g}"),
            Column("instances", "{count}"),
            Column(HEADINGS["ours"], "{ours}"),
            Column("rivals' instances", "{rivals}"),
            *(Column(HEADINGS[way], f"{{{way}}}") for way in RIVALS),
            Column("none better", "{best}"),
        ),
    )
)


def measure_alone(nodes: int, number: int, seconds: float) -> dict[str, Any]:
    """Plan the instance with this number of every cell, by kubestow alone."""
    told = []
    for pods_per_node, priorities, utilisation in CELLS:
        snapshot = next(
            islice(instances(nodes, pods_per_node, priorities, utilisation, number + 1), number, None)
        )
        result = contest(snapshot, seconds, ("ours",))["ours"]
        told.append([pods_per_node, utilisation, result.proven, result.seconds])
    return {"told": told}


def fold_alone(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Sum the instances of each number of nodes, pods a node and utilisation, and of each number of nodes."""
    taken: dict[tuple[int, str, str], list[tuple[bool, float]]] = {}
    for row in rows:
        for pods_per_node, utilisation, proven, seconds in row["told"]:
            for key in ((f"{pods_per_node}", f"{utilisation:.2f}"), ("all", "all")):
                taken.setdefault((row["nodes"], *key), []).append((proven, seconds))
    return [_line_alone(*key, taken[key]) for key in sorted(taken)]


def _line_alone(
    nodes: int, per_node: str, utilisation: str, told: list[tuple[bool, float]]
) -> dict[str, Any]:
    seconds = [took for proven, took in told if proven]
    line = {"nodes": nodes, "per_node": per_node, "utilisation": utilisation, "count": len(told)}
    times = {"median": f"{median(seconds):.1f}", "longest": f"{max(seconds):.1f}"} if seconds else {}
    return {**line, "proven": len(seconds), "median": "–", "longest": "–", **times}


PROVEN = register(
    BenchSpec(
        name="proven",
        title="Packing, cell by cell",
        about="""
The family of *Packing pods into identical nodes*, planned by kubestow alone with 2 workers and 10 s by the
clock; two instances of each cell, over all numbers of priorities. Seconds are of the instances that were
proven optimal in every tier, from the snapshot to the replayed plan.""",
        cases=tuple(
            {"nodes": nodes, "number": number, "seconds": 10.0} for nodes in SIZES for number in range(2)
        ),
        quick=({"nodes": 2, "number": 0, "seconds": 0.2},),
        measure=measure_alone,
        fold=fold_alone,
        columns=(
            Column("nodes", "{nodes}"),
            Column("pods a node", "{per_node}"),
            Column("utilisation", "{utilisation}"),
            Column("instances", "{count}"),
            Column("proven", "{proven}"),
            Column("median, s", "{median}"),
            Column("longest, s", "{longest}"),
        ),
    )
)
