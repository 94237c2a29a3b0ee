"""The waits under every built-in scheduler on two public GPU traces, and their lower bound."""

import csv
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from math import ceil
from typing import Any, Final

from kubestow.models.inputs.scenario import Scenario
from kubestow.models.kubernetes.config import KubeSchedulerConfiguration
from kubestow.models.schedulers import BUILT_IN_SCHEDULERS
from kubestow.models.snapshot import Snapshot
from kubestow.planners.comparison.scenarios import simulated_summary
from kubestow.solver.options import SolveOptions

from .datasets.files import data_folder, find_file, read_lines
from .long_queues import GPU, NODE_GPUS, scenario_of
from .registry import BenchSpec, Column, Row, register

FILES: Final = {"Philly": "philly/philly.csv", "Helios": "helios/helios_venus_2vc_sept.csv"}
NODES: Final = {"Philly": 10, "Helios": 22, "sample": 2}
JOBS: Final = 2000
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


def measure(trace: str, scheduler: str, jobs: int = JOBS) -> dict[str, Any]:
    selected = sorted(job for job in jobs_of(trace) if job[1] > 0 and job[2] > 0)[:jobs]
    name, strategy = ("greedy", scheduler) if scheduler in STRATEGIES else (scheduler, "MostAllocated")
    scenario = replay_of(selected, NODES[trace])
    scenario = replace(scenario, snapshot=with_scoring(scenario.snapshot, strategy, ("cpu", GPU)))
    options = SolveOptions(work_limit=1) if name == "optimal" else SolveOptions(time_limit=60, workers=1)
    start = time.process_time()
    summary, _ = simulated_summary(scenario, name, options)
    assert summary["jobs"]["completed"] == len(selected)
    return {
        "jobs": len(selected),
        "knows": bool(summary.get("knowsRunTimes")),
        "wait": summary["jobs"]["waitSeconds"]["mean"],
        "longest": summary["jobs"]["waitSeconds"]["max"],
        "bound": summary.get("waitBound", {}).get("meanSeconds"),
        "rounds": summary["rounds"],
        "proven": summary.get("provenRounds"),
        "cpu": time.process_time() - start,
    }


def table_rows(measured: Sequence[Row]) -> list[Row]:
    table: list[Row] = []
    for row in measured:
        cells = {
            "knows": "yes" if row["knows"] else "no",
            "longest": f"{row['longest'] / 3600:,.1f}",
            "proven": "" if row["proven"] is None else f"{row['proven']:,} of {row['rounds']:,}",
            "cpu": f"{row['cpu']:.0f}",
        }
        table.append({**row, **cells, "wait": row["wait"] / 60})
        if row["bound"] is not None:
            table.append(
                {**row, **dict.fromkeys(cells, ""), "scheduler": "lower bound", "wait": row["bound"] / 60}
            )
    return table


def skip_reason() -> str:
    missing = [name for name in FILES.values() if find_file(data_folder() / name) is None]
    return f"{missing[0]} is not in {data_folder()}" if missing else ""


OVER_TIME = register(
    BenchSpec(
        name="over-time",
        title="Optimal rounds over time",
        description=f"""
Two [traces](#published-data) start on empty nodes of 8 GPUs, and jobs above 8 GPUs are gangs. The first
{JOBS:,} jobs of a virtual cluster of Philly get {NODES["Philly"]} nodes, so that they queue. The whole
extract of Helios gets the {NODES["Helios"]} nodes of its two virtual clusters. Greedy scores CPUs and GPUs by
either strategy. Optimal rounds start from MostAllocated's plan and have a work limit of 1, and a search over
the whole trace has 60 s. Each row is one run, so a small difference may be chance.""",
        cases=tuple({"trace": trace, "scheduler": name} for trace in FILES for name in SCHEDULERS),
        quick_cases=tuple({"trace": "sample", "scheduler": name} for name in (SCHEDULERS[0], SCHEDULERS[-1])),
        measure=measure,
        table_rows=table_rows,
        skip_reason=skip_reason,
        columns=(
            Column("trace", "{trace}"),
            Column("jobs", "{jobs:,}"),
            Column("scheduler", "{scheduler}"),
            Column("knows run times", "{knows}"),
            Column("mean wait, min", "{wait:,.1f}"),
            Column("longest wait, h", "{longest}"),
            Column("rounds proven", "{proven}"),
            Column("CPU, s", "{cpu}"),
        ),
    )
)
