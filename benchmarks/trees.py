"""Trees of pod groups in which greedy gets stuck, and whether the optimum decides them in its time."""

import time
from collections.abc import Sequence
from dataclasses import replace
from statistics import quantiles
from typing import Any, Final

from kubestow.instances.generators.trees import tree
from kubestow.instances.manifests import snapshot_of
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.solver.api import SolveOptions, load_solver, solve_both

from .registry import BenchSpec, Column, Row, register

WALL_TIME_FACTOR: Final = 4
"""The wall time limit as a multiple of the CPU time limit, to allow for machine load."""

SIZES: Final = (20, 40, 60, 80)
"""The upper group count of each table row. Two more rows cover larger trees and all trees."""


def measure(first: int, seeds: int, seconds: float) -> dict[str, Any]:
    """Solve the trees of some seeds, and keep those in which greedy leaves a pod out."""
    load_solver()
    options = SolveOptions(time_limit=WALL_TIME_FACTOR * seconds, workers=1)
    columns: dict[str, list[Any]] = {
        name: [] for name in ("seed", "processor", "clock", "proven", "placed", "better", "groups")
    }
    for seed in range(first, first + seeds):
        snapshot = replace(snapshot_of(tree(seed)), kube_version=KubeVersion.V1_37)
        wall_time, cpu_time = time.monotonic(), time.process_time()
        optimal, greedy = solve_both(snapshot, options)
        wall_time, cpu_time = time.monotonic() - wall_time, time.process_time() - cpu_time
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


def fold(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Put the trees of all seeds into a line for each range of sizes, and one for all of them."""
    names = ("seed", "processor", "clock", "proven", "placed", "better", "groups")
    trees = [
        {**dict(zip(names, values, strict=True)), "seconds": row["seconds"]}
        for row in rows
        for values in zip(*(row[name] for name in names), strict=True)
    ]
    lines = []
    low = 1
    for high in SIZES:
        lines.append(_line(f"{low} to {high}", [each for each in trees if low <= each["groups"] <= high]))
        low = high + 1
    lines.append(_line(f"{low} and more", [each for each in trees if each["groups"] >= low]))
    lines.append(_line("all", trees))
    return [line for line in lines if line["trees"]]


def _line(name: str, trees: Sequence[Row]) -> dict[str, Any]:
    decided = [each for each in trees if each["proven"] and each["processor"] <= each["seconds"]]
    times = sorted(each["processor"] for each in trees)
    middle, high = _median_and_p90(times)
    return {
        "size": name,
        "trees": len(trees),
        "decided": len(decided),
        "by_clock": sum(each["proven"] and each["clock"] <= each["seconds"] for each in trees),
        "placed": sum(each["placed"] for each in decided),
        "refuted": sum(not each["placed"] for each in decided),
        "better": sum(each["better"] for each in trees),
        "median": middle,
        "p90": high,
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
        about="""
Seeded trees on up to 200 nodes in which the 1.37 baseline strands pods, with one worker and a 40 s
limit. *Decided* counts placement proofs within 10 CPU seconds. Times are CPU time of both schedulers.""",
        cases=tuple({"first": first, "seeds": 50, "seconds": 10.0} for first in range(0, 150, 50)),
        quick=({"first": 36, "seeds": 1, "seconds": 1.0},),
        measure=measure,
        fold=fold,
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
