"""The waits under every built-in scheduler on windows of two public GPU traces, and their lower bound."""

import csv
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from math import ceil
from statistics import geometric_mean
from typing import Any, Final

from kubestow.models.inputs.scenario import Scenario
from kubestow.models.kubernetes.config import KubeSchedulerConfiguration
from kubestow.models.schedulers import BUILT_IN_SCHEDULERS
from kubestow.models.snapshot import Snapshot
from kubestow.planners.simulate.scenarios import simulated_summary
from kubestow.solver.options import SolveOptions

from .datasets.files import data_folder, find_file, read_lines
from .long_queues import GPU, NODE_GPUS, scenario_of
from .registry import BenchSpec, Column, Row, register

FILES: Final = {"Philly": "philly/philly.csv", "Helios": "helios/helios_venus_2vc_sept.csv"}
NODES: Final = {"Philly": 10, "Helios": 22, "sample": 2}
WINDOW_JOBS: Final = {"Philly": 1000, "Helios": 622}
N_WINDOWS: Final = 3
WINDOW_WORK: Final = 15
WHOLE_HELIOS: Final = {"trace": "Helios", "jobs": 1867, "windows": 1, "work": 45}
BASELINE: Final = "MostAllocated"
STRATEGIES: Final = ("LeastAllocated", "MostAllocated")
SCHEDULERS: Final = (*STRATEGIES, *(name for name in BUILT_IN_SCHEDULERS if name != "greedy"))

Job = tuple[float, float, int]
"""The arrival and run time in seconds, and the GPUs."""


def jobs_of(trace: str) -> Iterator[Job]:
    """Yield the jobs of a trace. `sample` stands in for the files in smoke tests."""
    if trace == "sample":
        yield from ((10.0 * k, 100.0, gpus) for k, gpus in enumerate((1, 2, 8, 16, 4)))
        return
    lines = (line for line in read_lines(data_folder() / FILES[trace]) if not line.startswith("#"))
    for row in csv.DictReader(lines):
        if trace == "Philly" and row["cluster"] == "6c71a0":
            arrival = (datetime.fromisoformat(row["timestamp"]) - datetime(2017, 1, 1)).total_seconds()
            yield arrival, float(row["duration"]), int(row["num_gpus"])
        elif trace == "Helios":
            yield int(row["submit_time"]) / 1e6, float(row["duration_s"]), int(row["num_chips"])


def replay_of(jobs: Sequence[Job], nodes: int) -> Scenario:
    """Return a replay in which the jobs that exceed a node are gangs."""
    rows = []
    for arrival, run_time, gpus in jobs:
        pods = ceil(gpus / NODE_GPUS)
        rows.append((arrival - jobs[0][0], run_time, pods, ceil(gpus / pods)))
    return scenario_of(nodes, rows)


def with_scoring(snapshot: Snapshot, strategy: str, resources: Sequence[str]) -> Snapshot:
    """Return a snapshot in which NodeResourcesFit scores some resources by a strategy."""
    scoring = {"type": strategy, "resources": [{"name": name, "weight": 1} for name in resources]}
    profile = {"pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoringStrategy": scoring}}]}
    configuration = KubeSchedulerConfiguration.model_validate({"profiles": [profile]})
    return replace(snapshot, configuration=configuration)


def measure(
    trace: str, scheduler: str, jobs: int, windows: int = N_WINDOWS, work: float = WINDOW_WORK
) -> dict[str, Any]:
    """Replay the first `windows` stretches of so many `jobs`. Hindsight has a `work` limit for each."""
    ordered = sorted(job for job in jobs_of(trace) if job[1] > 0 and job[2] > 0)
    return {
        "runs": [_replay(trace, scheduler, ordered[k * jobs : (k + 1) * jobs], work) for k in range(windows)]
    }


def _replay(trace: str, scheduler: str, selected: Sequence[Job], work: float) -> dict[str, Any]:
    name, strategy = ("greedy", scheduler) if scheduler in STRATEGIES else (scheduler, BASELINE)
    scenario = replay_of(selected, NODES[trace])
    scenario = replace(scenario, snapshot=with_scoring(scenario.snapshot, strategy, ("cpu", GPU)))
    options = SolveOptions(work_limit=1 if name == "optimal" else work)
    start = time.process_time()
    summary, _ = simulated_summary(scenario, name, options)
    assert summary["jobs"]["completed"] == len(selected)
    return {
        "knows": bool(summary.get("knowsRunTimes")),
        "wait": summary["jobs"]["waitSeconds"]["mean"],
        "longest": summary["jobs"]["waitSeconds"]["max"],
        "bound": summary.get("waitBound", {}).get("meanSeconds"),
        "rounds": summary["rounds"],
        "proven": summary.get("provenRounds"),
        "cpu": time.process_time() - start,
    }


def table_rows(measured: Sequence[Row]) -> list[Row]:
    baselines = {(row["trace"], row["jobs"]): row["runs"] for row in measured if row["scheduler"] == BASELINE}
    table: list[Row] = []
    for row in measured:
        runs, baseline = row["runs"], baselines.get((row["trace"], row["jobs"]), ())
        proven, rounds = (sum(run[key] or 0 for run in runs) for key in ("proven", "rounds"))
        cells = {
            "knows": "yes" if runs[0]["knows"] else "no",
            "ratio": _spread(
                [run["wait"] / other["wait"] for run, other in zip(runs, baseline, strict=False)]
            ),
            "longest": f"{max(run['longest'] for run in runs) / 3600:,.1f}",
            "proven": "" if runs[0]["proven"] is None else f"{proven:,} of {rounds:,}",
            "cpu": f"{sum(run['cpu'] for run in runs):.0f}",
        }
        table.append({**row, **cells, "waits": _minutes(runs, "wait")})
        if runs[0]["bound"] is not None:
            bounds = {"scheduler": "lower bound", "waits": _minutes(runs, "bound")}
            table.append({**row, **dict.fromkeys(cells, ""), **bounds})
    return table


def _minutes(runs: Sequence[Row], key: str) -> str:
    return " / ".join(f"{run[key] / 60:,.1f}" for run in runs)


def _spread(ratios: Sequence[float]) -> str:
    if len(set(ratios)) < 2:
        return f"{ratios[0]:.2f}" if ratios else ""
    return f"{geometric_mean(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def skip_reason() -> str:
    missing = [name for name in FILES.values() if find_file(data_folder() / name) is None]
    return f"{missing[0]} is not in {data_folder()}" if missing else ""


OVER_TIME = register(
    BenchSpec(
        name="over-time",
        title="Optimal rounds over time",
        description=f"""
The first {N_WINDOWS} windows of two [traces](benchmarks.md#published-data) each start on empty
nodes of 8 GPUs, and jobs above 8 GPUs are gangs.
A virtual cluster of Philly gets {NODES["Philly"]} nodes, so that jobs queue, and
Helios the {NODES["Helios"]} nodes of its two virtual clusters. The last rows replay the whole extract of
Helios, whose backlog outlasts a window. Greedy scores CPUs and GPUs by either strategy. Optimal rounds start
from {BASELINE}'s plan and have a work limit of 1. Hindsight has one of {WINDOW_WORK} for a window, and of
{WHOLE_HELIOS["work"]} for the whole extract, so only the CPU times depend on the machine. The ratio is
that of the mean wait to {BASELINE}'s: its geometric mean over the windows, and its range.""",
        cases=(
            *(
                {"trace": trace, "scheduler": name, "jobs": jobs}
                for trace, jobs in WINDOW_JOBS.items()
                for name in SCHEDULERS
            ),
            *({**WHOLE_HELIOS, "scheduler": name} for name in (BASELINE, "shortest-backfill", "hindsight")),
        ),
        quick_cases=(
            {"trace": "sample", "scheduler": BASELINE, "jobs": 2},
            {"trace": "sample", "scheduler": "hindsight", "jobs": 2, "windows": N_WINDOWS, "work": 1},
        ),
        measure=measure,
        table_rows=table_rows,
        skip_reason=skip_reason,
        columns=(
            Column("trace", "{trace}"),
            Column("jobs", "{jobs:,}"),
            Column("scheduler", "{scheduler}"),
            Column("knows run times", "{knows}"),
            Column("mean wait by window, min", "{waits}"),
            Column("ratio", "{ratio}"),
            Column("longest wait, h", "{longest}"),
            Column("rounds proven", "{proven}"),
            Column("CPU, s", "{cpu}"),
        ),
    )
)
