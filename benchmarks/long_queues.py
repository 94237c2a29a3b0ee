"""The cost of replaying job traces in which gangs and single jobs wait for a long time."""

import random
import time
from collections.abc import Sequence
from typing import Any, Final

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.scenarios.streams import until_jobs_end
from kubestow.models.inputs.scenario import SECOND, JobTable, Scenario, TimedEvent, TimedJob
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.snapshot import Snapshot

from .registry import BenchSpec, Column, register

GPU: Final = "nvidia.com/gpu"
NODE_GPUS: Final = 8
SHAPES: Final = {(1, 1): 50, (1, 2): 10, (1, 4): 10, (1, 8): 10, (2, 4): 5, (2, 8): 8, (4, 8): 5, (8, 8): 2}
"""The frequency of jobs, by their pods and the GPUs of each."""

MEAN_RUN_TIME: Final = 2 * 3600
WAITS: Final = {"minute": 60, "year": 365 * 86400}


def scenario_of(nodes: int, jobs: Sequence[tuple[float, float, int, int]]) -> Scenario:
    """Return a replay of jobs, each with its arrival and run time in seconds, its pods and their GPUs."""
    status = {"allocatable": {"cpu": "96", GPU: str(NODE_GPUS), "pods": "110"}}
    manifests = [
        {"apiVersion": "v1", "kind": "Node", "metadata": {"name": f"n{k}"}, "status": status}
        for k in range(nodes)
    ]
    templates = {gpus: _template(gpus) for gpus in {job[3] for job in jobs}}
    table = tuple(
        TimedJob(round(at * SECOND), "", templates[gpus], round(run_time * SECOND), size)
        for at, run_time, size, gpus in jobs
    )
    events = (TimedEvent(0, JobTable(table)),)
    return until_jobs_end(Scenario("trace", snapshot_of(manifests, name="trace"), 0, events=events))


def _template(gpus: int) -> Pod:
    amounts = {"cpu": str(4 * gpus), GPU: str(gpus)}
    spec = {"containers": [{"name": "main", "resources": {"requests": amounts, "limits": amounts}}]}
    return Pod.model_validate({"metadata": {"name": "job"}, "spec": spec, "status": {"phase": "Pending"}})


def _timed_run(scenario: Scenario, scheduler: Any = "greedy") -> tuple[dict[str, Any], float]:
    start = time.process_time()
    [run] = ks.simulate(scenario, scheduler=scheduler).to_dict()["runs"].values()
    return run, time.process_time() - start


def random_trace(jobs: int, load: float, nodes: int, seed: int = 0) -> Scenario:
    """Return Poisson arrivals of `SHAPES`, with exponential run times."""
    generator, now, rows = random.Random(seed), 0.0, []
    mean_gpus = sum(size * gpus * weight for (size, gpus), weight in SHAPES.items()) / sum(SHAPES.values())
    rate = load * nodes * NODE_GPUS / (mean_gpus * MEAN_RUN_TIME)
    for size, gpus in generator.choices(list(SHAPES), list(SHAPES.values()), k=jobs):
        now += generator.expovariate(rate)
        rows.append((now, generator.expovariate(1 / MEAN_RUN_TIME), size, gpus))
    return scenario_of(nodes, rows)


def measure_trace(jobs: int, load: float, nodes: int) -> dict[str, Any]:
    run, cpu_seconds = _timed_run(random_trace(jobs, load, nodes))
    return {
        "cpu": cpu_seconds,
        "pods": run["pods"]["scheduled"],
        "attempts": run["attempts"]["total"],
        "days": run["jobs"]["waitSeconds"]["p99"] / 86400,
    }


LONG_QUEUES = register(
    BenchSpec(
        name="long-queues",
        title="A simulated trace with long queues",
        description="""
Jobs of 1 to 64 GPUs, a fifth of them gangs, arrive on 64 nodes of 8 GPUs under greedy, and run for two hours
on average. At a load above 1, the queue grows with the trace.""",
        cases=tuple({"jobs": jobs, "load": 1.1, "nodes": 64} for jobs in (10_000, 100_000)),
        quick_cases=({"jobs": 40, "load": 2.0, "nodes": 8},),
        measure=measure_trace,
        columns=(
            Column("jobs", "{jobs:,}"),
            Column("load", "{load}"),
            Column("pods", "{pods:,}"),
            Column("p99 wait, days", "{days:.1f}"),
            Column("attempts", "{attempts:,}"),
            Column("CPU, s", "{cpu:.1f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)


def first_in_first_out(snapshot: Snapshot) -> Any:
    """Start whole jobs in the order of their arrival, up to the first that does not fit."""
    view = ks.RoundView(snapshot)
    jobs: dict[str, list[Any]] = {}
    for pod in view.pending:
        jobs.setdefault(pod.group or pod.key, []).append(pod)
    for pods in jobs.values():
        for n_bound, pod in enumerate(pods):
            if not (nodes := view.feasible(pod)):
                for bound in reversed(pods[:n_bound]):
                    view.unbind(bound)
                return view.placements
            view.bind(pod, nodes[0])
    return view.placements


def measure_wait(scheduler: str, repetitions: int) -> dict[str, Any]:
    row: dict[str, Any] = {}
    for name, seconds in WAITS.items():
        scenario = scenario_of(4, [(0, seconds, 1, 4), (10, 60, 4, 8), (20, 60, 4, 8), (30, 60, 1, 4)])
        chosen = first_in_first_out if scheduler == "FIFO" else scheduler
        runs = [_timed_run(scenario, chosen) for _ in range(repetitions)]
        row[name] = 1000 * min(cpu_seconds for _, cpu_seconds in runs)
        row[f"attempts_{name}"] = runs[0][0]["attempts"]["total"]
    return row


LONG_WAITS = register(
    BenchSpec(
        name="long-waits",
        title="A simulated wait of a year",
        description="""
Two gangs wait for a job that runs for a minute or a year, and a small job arrives behind them. FIFO is a
Python scheduler. The time is the shortest of 20 runs.""",
        cases=tuple({"scheduler": name, "repetitions": 20} for name in ("greedy", "optimal", "FIFO")),
        quick_cases=({"scheduler": "FIFO", "repetitions": 1},),
        measure=measure_wait,
        columns=(
            Column("scheduler", "{scheduler}"),
            Column("attempts: minute · year", "{attempts_minute:,} · {attempts_year:,}"),
            Column("CPU ms, minute", "{minute:.0f}"),
            Column("CPU ms, year", "{year:.0f}"),
        ),
    )
)
