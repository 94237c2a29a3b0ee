"""Whether optimal rounds beat greedy over time, on windows of two public GPU traces."""

import csv
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from math import ceil
from statistics import fmean
from typing import Any, Final

from kubestow.models.inputs.scenario import Scenario
from kubestow.models.kubernetes.config import KubeSchedulerConfiguration
from kubestow.planners.comparison.scenarios import simulated_summary
from kubestow.solver.options import SolveOptions
from kubestow.studies.statistics.contests import sign_test

from .datasets.files import data_folder, find_file, read_lines
from .long_queues import GPU, NODE_GPUS, scenario_of
from .registry import BenchSpec, Case, Column, Row, register

FILES: Final = {"Philly": "philly/philly.csv", "Helios": "helios/helios_venus_2vc_sept.csv"}
WINDOWS: Final = 8
JOBS: Final = {"Philly": 70, "Helios": 30, "sample": 5}
"""The jobs of a window. Those of Helios have ten times the pods."""

WORK_LIMIT: Final = 1.0
TIE: Final = 1.0
"""Mean waits that differ by fewer seconds are equal."""

GREEDY: Final = ("LeastAllocated", "MostAllocated")
OPTIMAL: Final = {"optimal": {}, "optimal, pack": {"prefer": "pack"}}

Job = tuple[float, float, int]
"""The arrival and run time in seconds, and the GPUs."""


def jobs_of(trace: str) -> Iterator[Job]:
    """Yield the jobs of one virtual cluster of a trace. `sample` stands in for the files in smoke tests."""
    if trace == "sample":
        yield from ((10.0 * k, 100.0, gpus) for k, gpus in enumerate((1, 2, 8, 16, 4)))
        return
    lines = (line for line in read_lines(data_folder() / FILES[trace]) if not line.startswith("#"))
    for row in csv.DictReader(lines):
        if trace == "Philly" and row["cluster"] == "ee9e8c":
            arrival = (datetime.fromisoformat(row["timestamp"]) - datetime(2017, 1, 1)).total_seconds()
            yield arrival, float(row["duration"]), int(row["num_gpus"])
        elif trace == "Helios" and row["tenant"] == "vcvGl":
            yield int(row["submit_time"]) / 1e6, float(row["duration_s"]), int(row["num_chips"])


def window_scenario(jobs: Sequence[Job]) -> Scenario:
    """Return a replay on the fewest nodes that hold the largest job, and the work while jobs arrive."""
    first, last = jobs[0][0], jobs[-1][0]
    work = sum(gpus * min(run_time, last - arrival) for arrival, run_time, gpus in jobs)
    nodes = ceil(max(work / (last - first), *(gpus for _, _, gpus in jobs)) / NODE_GPUS)
    rows = []
    for arrival, run_time, gpus in jobs:
        pods = ceil(gpus / NODE_GPUS)
        rows.append((arrival - first, run_time, pods, ceil(gpus / pods)))
    return scenario_of(nodes, rows)


def with_strategy(scenario: Scenario, strategy: str) -> Scenario:
    """Return a scenario in which NodeResourcesFit scores CPUs and GPUs by a strategy."""
    scoring = {"type": strategy, "resources": [{"name": name, "weight": 1} for name in ("cpu", GPU)]}
    profile = {"pluginConfig": [{"name": "NodeResourcesFit", "args": {"scoringStrategy": scoring}}]}
    configuration = KubeSchedulerConfiguration.model_validate({"profiles": [profile]})
    return replace(scenario, snapshot=replace(scenario.snapshot, configuration=configuration))


def measure(trace: str, window: int) -> dict[str, Any]:
    jobs = sorted(job for job in jobs_of(trace) if job[1] > 0 and job[2] > 0)
    scenario = window_scenario(jobs[window * JOBS[trace] : (window + 1) * JOBS[trace]])
    runs: dict[str, tuple[Scenario, str, dict[str, Any]]]
    runs = {name: (with_strategy(scenario, name), "greedy", {}) for name in GREEDY}
    runs |= {name: (scenario, "optimal", options) for name, options in OPTIMAL.items()}
    row: dict[str, Any] = {"nodes": len(scenario.snapshot.nodes)}
    for name, (variant, scheduler, options) in runs.items():
        summary, _ = simulated_summary(variant, scheduler, SolveOptions(work_limit=WORK_LIMIT, **options))
        assert not summary["jobs"]["pending"]
        row[name] = {
            "wait": summary["jobs"]["waitSeconds"]["mean"],
            "longest": summary["jobs"]["waitSeconds"]["max"],
            "rounds": summary["rounds"],
            "proven": summary.get("provenRounds", 0),
        }
    return row


def _against(rows: Sequence[Row], name: str, baseline: str) -> str:
    differences = [row[baseline]["wait"] - row[name]["wait"] for row in rows]
    wins, losses = sum(each >= TIE for each in differences), sum(each <= -TIE for each in differences)
    p = sign_test(wins, losses)
    score = f"{wins}-{len(rows) - wins - losses}-{losses}" + ("" if p is None else f", p = {p:.2g}")
    return "" if name == baseline else score


def table_rows(measured: Sequence[Row]) -> list[Row]:
    table: list[Row] = []
    for trace in dict.fromkeys(row["trace"] for row in measured):
        rows = [row for row in measured if row["trace"] == trace]
        for name in (*GREEDY, *OPTIMAL):
            rounds, proven = (sum(row[name][key] for row in rows) for key in ("rounds", "proven"))
            table.append(
                {
                    "trace": trace,
                    "scheduler": name,
                    "wait": fmean(row[name]["wait"] for row in rows) / 60,
                    "longest": fmean(row[name]["longest"] for row in rows) / 3600,
                    "proven": f"{proven:,} of {rounds:,}" if rounds else "",
                    **{baseline: _against(rows, name, baseline) for baseline in GREEDY},
                }
            )
    return table


def skip_reason() -> str:
    missing = [name for name in FILES.values() if find_file(data_folder() / name) is None]
    return f"{missing[0]} is not in {data_folder()}" if missing else ""


_CASES: Final[tuple[Case, ...]] = tuple(
    {"trace": name, "window": k} for name in FILES for k in range(WINDOWS)
)

OVER_TIME = register(
    BenchSpec(
        name="over-time",
        title="Optimal rounds over time",
        description=f"""
The first {WINDOWS} windows from one virtual cluster of each [trace](#published-data), with
{JOBS["Philly"]} jobs of Philly or {JOBS["Helios"]} of Helios. A window starts on empty nodes of 8 GPUs: the
fewest that hold its largest job, and on average the jobs that would run if none waited. Jobs above 8 GPUs are
gangs. Greedy scores CPUs and GPUs by either strategy, and optimal rounds have a work limit of 1. Times are
means over the windows. W-T-L counts the windows with a shorter, equal (within a second) and longer mean wait,
and p is their sign test, not corrected.""",
        cases=_CASES,
        quick_cases=({"trace": "sample", "window": 0},),
        measure=measure,
        table_rows=table_rows,
        skip_reason=skip_reason,
        columns=(
            Column("trace", "{trace}"),
            Column("scheduler", "{scheduler}"),
            Column("mean wait, min", "{wait:,.0f}"),
            Column("longest wait, h", "{longest:,.1f}"),
            Column("W-T-L, LeastAllocated", "{LeastAllocated}"),
            Column("W-T-L, MostAllocated", "{MostAllocated}"),
            Column("rounds proven", "{proven}"),
        ),
    )
)
