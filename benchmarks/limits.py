"""Time limit accuracy: the overrun, excluding loading, on rounds that use up their limit."""

import resource
import time
from dataclasses import replace
from typing import Any

from kubestow.instances.generators.generated import contested, packing
from kubestow.instances.generators.racks import racks
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.traces.openb import load_openb
from kubestow.instances.traces.openb_options import OpenbOptions
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.snapshot import Snapshot
from kubestow.solver.api import load_solver, solve
from kubestow.solver.options import SolveOptions
from kubestow.solver.replayed_plan import PLAN_DOCUMENT_PHASE

from .openb import TRACE
from .registry import BenchSpec, Column, register

FIRST_SEARCH_PHASE = "finding classes: pods"
"""The first phase after greedy's run."""

INSTANCES = {
    "tight": lambda: snapshot_of(packing(4, 4, 2, 1.0, 1)),
    "racks(3, gangs=120)": lambda: snapshot_of(racks(3, gangs=120)),
    "contested(1000)": lambda: snapshot_of(contested(1000, 1)),
    "openb": lambda: _openb(),
}


def _openb() -> Snapshot:
    files = (TRACE / "openb_node_list_all_node.csv", TRACE / "openb_pod_list_default.csv")
    return load_openb(*files, OpenbOptions(gpus="summed"))


def measure(instance: str, release: str, seconds: float) -> dict[str, Any]:
    snapshot = replace(INSTANCES[instance](), kube_version=KubeVersion.parse(release))
    load_solver()
    phase_starts: dict[str, float] = {}

    def record_phase(phase: str, done: int = 0, total: int = 0) -> None:
        phase_starts.setdefault(phase, time.monotonic())

    start, cpu_start = time.monotonic(), _cpu_seconds()
    plan = solve(snapshot, SolveOptions(time_limit=seconds, workers=2), watch=record_phase)
    end = time.monotonic()
    # If greedy uses up the limit, there is no search, and the plan document is built next.
    search_start = phase_starts.get(FIRST_SEARCH_PHASE, phase_starts[PLAN_DOCUMENT_PHASE])
    return {
        "nodes": len(snapshot.nodes),
        "pods": len(snapshot.pods),
        "greedy_seconds": search_start - start,
        "output_and_replay_seconds": end - phase_starts[PLAN_DOCUMENT_PHASE],
        "overrun_seconds": end - start - seconds,
        "cpu_seconds": _cpu_seconds() - cpu_start,
        "status": plan.status,
    }


def _cpu_seconds() -> float:
    """Return the CPU time of this process and its finished children."""
    usages = [resource.getrusage(resource.RUSAGE_SELF), resource.getrusage(resource.RUSAGE_CHILDREN)]
    return sum(usage.ru_utime + usage.ru_stime for usage in usages)


def cases() -> list[dict[str, Any]]:
    """Return two cases per instance: a limit that leaves no time to search, and a longer one."""
    limits = {
        ("racks(3, gangs=120)", "1.34"): (0.5, 20.0),
        ("contested(1000)", "1.36"): (0.5, 5.0),
        ("openb", "1.36"): (0.5, 10.0),
    }
    return [
        {"instance": instance, "release": release, "seconds": seconds}
        for (instance, release), time_limits in limits.items()
        for seconds in time_limits
    ]


LIMITS = register(
    BenchSpec(
        name="limits",
        title="Time limit accuracy",
        description="""
Wall time beyond the limit, with 2 threads. A negative value means an early finish.""",
        cases=tuple(cases()),
        quick_cases=({"instance": "tight", "release": "1.36", "seconds": 0.2},),
        measure=measure,
        columns=(
            Column("instance", "{instance}"),
            Column("release", "{release}"),
            Column("nodes", "{nodes:,}"),
            Column("pods", "{pods:,}"),
            Column("limit, s", "{seconds:g}"),
            Column("greedy done, s", "{greedy_seconds:.1f}"),
            Column("output and replay, s", "{output_and_replay_seconds:.1f}"),
            Column("over the limit, s", "{overrun_seconds:+.1f}"),
            Column("CPU, s", "{cpu_seconds:.1f}"),
            Column("status", "{status}"),
        ),
    )
)
