"""Trees of pod groups in which greedy strands pods, and how quickly the solver proves the optimum."""

import time
from collections.abc import Sequence
from dataclasses import replace
from statistics import quantiles
from typing import Any, Final

from kubestow.instances.generators.trees import tree
from kubestow.instances.manifests import snapshot_of
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.solver.api import load_solver, solve_both
from kubestow.solver.options import SolveOptions

from .registry import BenchSpec, Column, Row, register

WALL_TIME_FACTOR: Final = 4
"""The wall time limit as a multiple of the CPU time limit, to allow for machine load."""

SIZES: Final = (20, 40, 60, 80)
"""The upper group count of each table row. Two more rows cover larger trees and all trees."""

FIELDS: Final = ("seed", "processor", "clock", "proven", "placed", "better", "groups")
"""The lists in a row, with one entry per tree.

`processor` is CPU time and `clock` wall time. `proven` refers to the first tier, `placed` means that all pods
are placed, and `better` that more are placed than by greedy.
"""


def measure(first: int, seeds: int, seconds: float) -> dict[str, Any]:
    """Solve `seeds` trees from seed `first` on, and record those in which greedy leaves a pod pending."""
    load_solver()
    options = SolveOptions(time_limit=WALL_TIME_FACTOR * seconds, workers=1)
    columns: dict[str, list[Any]] = {name: [] for name in FIELDS}
    for seed in range(first, first + seeds):
        snapshot = replace(snapshot_of(tree(seed)), kube_version=KubeVersion.V1_37)
        wall_start, cpu_start = time.monotonic(), time.process_time()
        optimal, greedy = solve_both(snapshot, options)
        wall_time, cpu_time = time.monotonic() - wall_start, time.process_time() - cpu_start
        pending = sum(not pod.spec.node_name for pod in snapshot.pods)
        if len(greedy.placed()) == pending:
            continue
        columns["seed"].append(seed)
        columns["processor"].append(cpu_time)
        columns["clock"].append(wall_time)
        columns["proven"].append(optimal.tiers[0].proven)
        columns["placed"].append(len(optimal.placed()) == pending)
        columns["better"].append(len(optimal.placed()) > len(greedy.placed()))
        columns["groups"].append(len(snapshot.pod_groups) + len(snapshot.composite_pod_groups))
    return columns


def by_group_count(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Aggregate the trees into one table row per size range, and one row for all of them."""
    trees = [
        {**dict(zip(FIELDS, values, strict=True)), "seconds": row["seconds"]}
        for row in rows
        for values in zip(*(row[name] for name in FIELDS), strict=True)
    ]
    lines = []
    low = 1
    for high in SIZES:
        lines.append(_summary(f"{low} to {high}", [run for run in trees if low <= run["groups"] <= high]))
        low = high + 1
    lines.append(_summary(f"{low} and more", [run for run in trees if run["groups"] >= low]))
    lines.append(_summary("all", trees))
    return [line for line in lines if line["trees"]]


def _summary(name: str, trees: Sequence[Row]) -> dict[str, Any]:
    decided = [run for run in trees if run["proven"] and run["processor"] <= run["seconds"]]
    times = sorted(run["processor"] for run in trees)
    median, p90 = _median_and_p90(times)
    return {
        "size": name,
        "trees": len(trees),
        "decided": len(decided),
        "by_clock": sum(run["proven"] and run["clock"] <= run["seconds"] for run in trees),
        "placed": sum(run["placed"] for run in decided),
        "refuted": sum(not run["placed"] for run in decided),
        "better": sum(run["better"] for run in trees),
        "median": median,
        "p90": p90,
        "longest": times[-1] if times else 0.0,
    }


def _median_and_p90(times: Sequence[float]) -> tuple[float, float]:
    """Return the median and the 90th percentile."""
    if len(times) < 2:
        return (times[0], times[0]) if times else (0.0, 0.0)
    cuts = quantiles(times, n=10, method="inclusive")
    return cuts[4], cuts[8]


TREES = register(
    BenchSpec(
        name="trees",
        title="Composite pod groups",
        description="""
Seeded trees on up to 200 nodes in which the 1.37 baseline strands pods, with one worker and a 40 s
limit. *Decided* counts placement proofs within 10 CPU seconds. Times are CPU time of both schedulers.""",
        cases=tuple({"first": first, "seeds": 50, "seconds": 10.0} for first in range(0, 150, 50)),
        quick_cases=({"first": 36, "seeds": 1, "seconds": 1.0},),
        measure=measure,
        table_rows=by_group_count,
        columns=(
            Column("groups", "{size}"),
            Column("trees", "{trees:,}"),
            Column("decided", "{decided:,}"),
            Column("in 10 s wall time", "{by_clock:,}"),
            Column("all placed", "{placed:,}"),
            Column("impossible", "{refuted:,}"),
            Column("better", "{better:,}"),
            Column("median, s", "{median:.2f}"),
            Column("90 %, s", "{p90:.2f}"),
            Column("longest, s", "{longest:.2f}"),
        ),
    )
)
