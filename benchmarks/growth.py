"""How the cost of a round grows with nodes, with pods and with classes of pods."""

import math
import time
from collections.abc import Sequence
from importlib import import_module
from itertools import pairwise
from pathlib import Path
from typing import Any

from kubestow.encoders import encode
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of
from kubestow.reports.plots.images import render_figure
from kubestow.runtime.output_file import write_file
from kubestow.solver.api import solve
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.options import Progress, SolveOptions

from .registry import BenchSpec, Column, Row, register

STEPS = {
    "read": "reading",
    "index": "indexing",
    "greedy": "greedy baseline",
    "model": "building the model",
    "placing": "placing, proven best",
}
"""The plot's label for each timed step."""

AXES = {"nodes": "nodes", "pods": "pending pods", "apps": "classes"}


def measure(axis: str, nodes: int, pods: int, apps: int, seconds: float) -> dict[str, Any]:
    """Time each step before the search on its own, then solve the round. `axis` only labels the row."""
    import ortools.sat.python.cp_model  # noqa: F401, imported before timing starts

    objects = deployments(nodes, seed=1, pods_per_node=max(1, pods // nodes), apps=apps, demand=1.2)
    timestamps = [time.perf_counter()]
    snapshot = snapshot_of(objects)
    timestamps.append(time.perf_counter())
    cluster = build_cluster(snapshot)
    timestamps.append(time.perf_counter())
    greedy_outcome(cluster)
    timestamps.append(time.perf_counter())
    encode(build_problem(cluster))
    timestamps.append(time.perf_counter())
    steps = [later - earlier for earlier, later in pairwise(timestamps)]
    proof_times: dict[str, float] = {}

    def record_proof(progress: Progress) -> None:
        if progress.gap == 0:
            proof_times.setdefault(progress.tier, progress.seconds)

    plan = solve(snapshot, SolveOptions(time_limit=seconds, workers=2), record_proof)
    placement_tiers = [tier for tier in plan.tiers if tier.sense == "max"]
    if all(tier.proven and tier.name in proof_times for tier in placement_tiers):
        placement_seconds = max((proof_times[tier.name] for tier in placement_tiers), default=math.nan)
    else:
        placement_seconds = math.nan
    violations = [tier for tier in plan.tiers if tier.name.startswith("violations")]
    return {
        **dict(zip(STEPS, [*steps, placement_seconds], strict=True)),
        "solve": plan.stats.wall_seconds,
        "violating": sum(tier.value for tier in violations),
        "violating_bound": sum(tier.bound or 0 for tier in violations),
        "proven": sum(tier.proven for tier in plan.tiers),
        "tiers": len(plan.tiers),
    }


def gap(row: Row) -> float:
    """Return the relative gap of the PDB violations in percent; NaN if it was not measured."""
    if "violating" not in row:
        return math.nan
    excess = row["violating"] - row["violating_bound"]
    return 100 * excess / row["violating"] if excess else 0.0


def with_gaps(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Add the gap of the violations to rows."""
    return [{**row, "gap": gap(row)} for row in rows]


def draw(rows: Sequence[Row], file: Path) -> None:
    """Draw seconds and memory against each axis, on logarithmic scales, with the gap on a second axis."""
    matplotlib = import_module("matplotlib")
    matplotlib.use("svg")
    matplotlib.rcParams.update({"svg.hashsalt": "kubestow", "svg.fonttype": "none"})
    pyplot = import_module("matplotlib.pyplot")
    figure, panels = pyplot.subplots(2, len(AXES), figsize=(12, 6.5), sharey="row", layout="constrained")
    for column, (axis, label) in enumerate(AXES.items()):
        axis_rows = sorted((row for row in rows if row["axis"] == axis), key=lambda row: row[axis])
        if not axis_rows:
            continue
        sizes = [row[axis] for row in axis_rows]
        for step, step_label in STEPS.items():
            panels[0][column].plot(sizes, [row[step] for row in axis_rows], marker="o", label=step_label)
        gap_axes = panels[0][column].twinx()
        gap_axes.plot(sizes, [gap(row) for row in axis_rows], marker="x", linestyle=":", color="grey")
        gap_axes.set_ylim(0, 100)
        gap_axes.set_ylabel("gap of the violations, % (dotted)" if column == len(AXES) - 1 else "")
        panels[1][column].plot(sizes, [row["peak_mb"] for row in axis_rows], marker="o", color="black")
        fixed = ", ".join(f"{axis_rows[0][other]:,} {AXES[other]}" for other in AXES if other != axis)
        panels[0][column].set_title(fixed, fontsize=9)
        for panel in (panels[0][column], panels[1][column]):
            panel.set_xscale("log")
            panel.set_yscale("log")
            panel.set_xlabel(label)
            panel.set_xticks(sizes, [f"{size:,}" for size in sizes])
            panel.set_xticks([], minor=True)
            panel.grid(visible=True, which="major", alpha=0.3)
    panels[0][0].set_ylabel("seconds")
    panels[1][0].set_ylabel("peak memory, MiB")
    for panel in (panels[0][0], panels[1][0]):
        panel.yaxis.set_major_formatter("{x:,g}")
        panel.yaxis.set_minor_formatter("")
    panels[1][0].set_yticks([250, 500, 1000, 2000, 4000, 8000])
    panels[1][0].set_ylim(200, max(2000.0, *(1.2 * row["peak_mb"] for row in rows)))
    figure.legend(*panels[0][0].get_legend_handles_labels(), loc="outside upper center", ncols=5, fontsize=9)
    write_file(file, render_figure(figure, file.suffix))
    pyplot.close(figure)


def case(
    axis: str, nodes: int = 300, pods: int = 3000, apps: int = 60, seconds: float = 15.0
) -> dict[str, Any]:
    return {"axis": axis, "nodes": nodes, "pods": pods, "apps": apps, "seconds": seconds}


GROWTH = register(
    BenchSpec(
        name="growth",
        title="Scaling",
        description="""
Generated Deployments with one dimension varied and a 15 s limit. *Placing* is the time to prove all
placement tiers. *Gap* refers to PDB violations.""",
        cases=(
            *(case("nodes", nodes=nodes) for nodes in (100, 300, 1000, 3000)),
            *(case("pods", pods=pods) for pods in (300, 1000, 10000, 30000)),
            *(case("apps", apps=apps) for apps in (20, 200, 600)),
        ),
        quick_cases=(case("nodes", nodes=5, pods=20, apps=3, seconds=0.5),),
        measure=measure,
        draw=draw,
        table_rows=with_gaps,
        columns=(
            Column("along", "{axis}"),
            Column("nodes", "{nodes:,}"),
            Column("pods", "{pods:,}"),
            Column("classes", "{apps:,}"),
            Column("read, s", "{read:.1f}"),
            Column("index, s", "{index:.1f}"),
            Column("greedy, s", "{greedy:.1f}"),
            Column("model, s", "{model:.1f}"),
            Column("placing, s", "{placing:.1f}"),
            Column("solve, s", "{solve:.1f}"),
            Column("gap, %", "{gap:.1f}"),
            Column("tiers proven", "{proven} of {tiers}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
