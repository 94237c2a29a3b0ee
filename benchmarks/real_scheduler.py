"""Greedy against the real kube-scheduler, on the bundled examples."""

import subprocess
from collections.abc import Sequence
from typing import Any

import kubestow as ks
from kubestow.instances import catalogue
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.plan import Plan
from kubestow.solver.api import solve_greedy
from kubestow.solver.options import SolveOptions
from kubestow.studies.control_plane.gated_fields import GATED_FIELDS
from kubestow.studies.control_plane.manifests import Skipped
from kubestow.studies.control_plane.servers import find_program
from kubestow.studies.external import ExternalScheduler
from kubestow.studies.own_runs import scored_run
from kubestow.studies.services import reusing_services

from .registry import BenchSpec, Column, Row, register

SCHEDULER = ExternalScheduler.of("kube-scheduler", 300)
SAME = "same pods on the same nodes, and same victims"
REPEATABLE = "its own runs agree"
GATES_OFF = ",".join(f"{gate}=false" for gate in GATED_FIELDS)


def missing_program() -> str:
    try:
        SCHEDULER.require_programs()
    except ks.KubestowError as error:
        return str(error)
    return ""


def decisions(plan: Plan) -> tuple[frozenset[tuple[str, str]], frozenset[str]]:
    return frozenset(plan.placed().items()), frozenset(eviction.pod for eviction in plan.evictions)


def agreement(greedy: Plan, runs: Sequence[Plan]) -> str:
    """Classify an example. Ties explain a difference only if the binary also differs from itself."""
    outcomes = set(map(decisions, runs))
    if outcomes == {decisions(greedy)}:
        return SAME
    cause = "ties, as its own runs differ" if len(outcomes) > 1 else REPEATABLE
    n_equal = sum(run.vector() == greedy.vector() for run in runs)
    if n_equal == len(runs):
        return f"same tiers, other nodes or victims: {cause}"
    return f"same tiers in {n_equal} of {len(runs)} runs: {cause}"


def result_on(name: str, version: str, runs: int, gates: str = "") -> str:
    """Return how the binary agrees with greedy on an example; raise Skipped if the server cannot hold it."""
    snapshot = ks.load(name, kube_version=KubeVersion.parse(version).value, feature_gates=gates).snapshot
    plans = [scored_run(SCHEDULER, snapshot, SolveOptions()).solved.plan]
    greedy = solve_greedy(snapshot)
    if not (greedy.placed() or greedy.unschedulable):
        return "no pending pods"
    plans += [scored_run(SCHEDULER, snapshot, SolveOptions()).solved.plan for _ in range(runs - 1)]
    return agreement(greedy, plans)


def measure(examples: str, runs: int) -> dict[str, Any]:
    if problem := missing_program():
        return {"results": {}, "gated": [], "result": problem}
    version = subprocess.check_output([find_program("kube-scheduler"), "--version"], text=True).split()[-1]
    results, gated = {}, []
    with reusing_services():
        for name in catalogue.names() if examples == "all" else [examples]:
            for gates in ("", GATES_OFF):
                try:
                    results[name] = result_on(name, version, runs, gates)
                except Skipped as reason:
                    is_queued = "job queue" in str(reason)
                    results[name] = "skipped: " + ("needs Kueue's controller" if is_queued else str(reason))
                else:
                    gated += [name] if gates else []
                    break
    return {"results": results, "gated": gated, "result": f"all, with {version}"}


def by_result(rows: Sequence[Row]) -> list[Row]:
    [row] = rows
    results = row["results"]

    def summary(result: str, names: Sequence[str]) -> Row:
        n_gated = sum(name in row["gated"] for name in names)
        is_notable = result.startswith("same tiers in") or REPEATABLE in result
        listed = ", ".join(names) if is_notable else ""
        return {"result": result, "count": len(names) - n_gated, "gated": n_gated, "names": listed}

    ordered = sorted({*results.values()}, key=lambda each: (each != SAME, not each.startswith("same"), each))
    parts = [summary(each, [name for name in results if results[name] == each]) for each in ordered]
    return [*parts, summary(row["result"], list(results))]


REAL_SCHEDULER = register(
    BenchSpec(
        name="real-scheduler",
        title="Greedy and the real kube-scheduler",
        description="""
The [binary](schedulers.md#a-kube-scheduler-binary) runs five times on each bundled example, and greedy
follows its release. Among nodes of equal score, greedy takes the first by name, the binary a random one.
Kubernetes 1.34 has no pod groups, disruption guards or spread fallback, even behind a gate. Both schedulers
run such examples with these gates off, which does not test the three features.""",
        cases=({"examples": "all", "runs": 5},),
        quick_cases=({"examples": "queued-jobs", "runs": 1},),
        measure=measure,
        columns=(
            Column("result", "{result}"),
            Column("as bundled", "{count}"),
            Column("gates off", "{gated}"),
            Column("example", "{names}"),
        ),
        table_rows=by_result,
        skip_reason=missing_program,
    )
)
