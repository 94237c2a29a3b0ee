"""What schedulers that plan rounds cost in a simulation, and how close `hindsight` gets to its bound."""

import time
from collections.abc import Sequence
from typing import Any, Final

from kubestow.planners.simulate.scenarios import simulated_summary
from kubestow.solver.api import load_solver
from kubestow.solver.options import SolveOptions

from .long_queues import random_trace
from .registry import BenchSpec, Column, Row, register

SCHEDULERS: Final = ("greedy", "optimal", "shortest-first")


def measure_costs(nodes: int, jobs: int) -> dict[str, Any]:
    load_solver()
    scenario = random_trace(jobs, 0.6, nodes)
    row: dict[str, Any] = {}
    for name in SCHEDULERS:
        start = time.process_time()
        summary, _ = simulated_summary(scenario, name, SolveOptions(work_limit=1))
        row |= {
            name: time.process_time() - start,
            f"wait_{name}": summary["jobs"]["waitSeconds"]["mean"] / 60,
        }
    return row


def _with_factors(measured: Sequence[Row]) -> list[Row]:
    return [{**row, **{name: row[name] / row["greedy"] for name in SCHEDULERS[1:]}} for row in measured]


ROUND_COSTS = register(
    BenchSpec(
        name="round-costs",
        title="The cost of simulated rounds",
        description="""
The jobs of [long queues](#a-simulated-trace-with-long-queues) arrive at a load of 0.6, at which they queue on
the smaller clusters. `shortest-first` is a Python policy on the public interface. A round's cost grows with
the queue and with its choices, so [a contested trace](#optimal-rounds-over-time) can have larger factors.""",
        cases=tuple({"nodes": nodes, "jobs": 20_000} for nodes in (16, 128, 1000)),
        quick_cases=({"nodes": 8, "jobs": 10},),
        measure=measure_costs,
        table_rows=_with_factors,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("jobs", "{jobs:,}"),
            Column("greedy's mean wait, min", "{wait_greedy:,.0f}"),
            Column("greedy's CPU, s", "{greedy:.0f}"),
            Column("optimal, times that", "{optimal:.1f}"),
            Column("shortest-first, times that", "{shortest-first:.1f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)


def measure_hindsight(jobs: int, seed: int) -> dict[str, Any]:
    scenario, options = random_trace(jobs, 1.3, 8, seed), SolveOptions(workers=1)
    shortest, _ = simulated_summary(scenario, "shortest-first", options)
    best, seconds = simulated_summary(scenario, "hindsight", options)
    wait, bound = best["jobs"]["waitSeconds"]["mean"], best["waitBound"]
    return {
        "shortest": shortest["jobs"]["waitSeconds"]["mean"] / 60,
        "wait": wait / 60,
        "bound": bound["meanSeconds"] / 60,
        "gap": "proven" if bound["proven"] else f"{100 * (wait / bound['meanSeconds'] - 1):.0f} %",
        "seconds": seconds,
    }


HINDSIGHT = register(
    BenchSpec(
        name="hindsight",
        title="Hindsight and its bound",
        description="""
The jobs of [long queues](#a-simulated-trace-with-long-queues) arrive on 8 nodes at a load of 1.3, so the
largest need the whole cluster. Mean waits are in minutes, and the limit is 60 s on one core.""",
        cases=tuple({"jobs": jobs, "seed": seed} for jobs in (20, 60) for seed in (11, 12, 13)),
        quick_cases=({"jobs": 6, "seed": 0},),
        measure=measure_hindsight,
        columns=(
            Column("jobs", "{jobs:,}"),
            Column("seed", "{seed}"),
            Column("shortest-first", "{shortest:,.1f}"),
            Column("hindsight", "{wait:,.1f}"),
            Column("lower bound", "{bound:,.1f}"),
            Column("above the bound", "{gap}"),
            Column("time, s", "{seconds:.0f}"),
        ),
    )
)
