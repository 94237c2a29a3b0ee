"""The speed of preemption: vectorised dry runs, compared with one dry run per node."""

from time import process_time
from typing import Any

import numpy as np

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.candidate_cost import Candidate, cost_of
from kubestow.framework.cycle.cycle import apply, schedule_one
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.preemption import dry_run
from kubestow.framework.cycle.runtime import Framework, framework_for
from kubestow.framework.definitions.status import Code
from kubestow.framework.state.state import State
from kubestow.instances.generators import generated

from .baseline import load_from_file
from .registry import BenchSpec, Column, register


def configuration(percentage: int) -> generated.Manifest:
    """Return a configuration that requires this percentage of nodes as candidates, and at least 100."""
    args = {"minCandidateNodesPercentage": percentage, "minCandidateNodesAbsolute": 100}
    return {
        "apiVersion": "kubescheduler.config.k8s.io/v1",
        "kind": "KubeSchedulerConfiguration",
        "profiles": [{"pluginConfig": [{"name": "DefaultPreemption", "args": args}]}],
    }


def sequential_dry_runs(
    framework: Framework, state: State, i: int, pdb_tracker: PdbTracker, min_candidates: int
) -> Candidate | None:
    """Dry-run the nodes in order until there are enough candidates, and return the cheapest."""
    result = framework.filter_all(state, i, nominated=True)
    candidates: list[Candidate] = []
    for n in np.flatnonzero(result.codes == Code.UNSCHEDULABLE).tolist():
        outcome = dry_run(framework, state, i, n, result, pdb_tracker)
        if isinstance(outcome, Candidate):
            candidates.append(outcome)
            if len(candidates) >= min_candidates and any(
                not candidate.violations for candidate in candidates
            ):
                break
    return min(candidates, key=lambda candidate: cost_of(framework.cluster, candidate), default=None)


def measure(nodes: int, preemptors: int, percentage: int, every: int) -> dict[str, Any]:
    """Time one pass. For one pod in `every`, also time the sequential dry runs on the same state."""
    objects = generated.contested(nodes, seed=1, preemptors=preemptors)
    cluster = build_cluster(load_from_file([configuration(percentage), *objects]))
    min_candidates = max(nodes * percentage // 100, 100)
    state, pdb_tracker = State.initial(cluster, nominations=True), PdbTracker(cluster)
    vectorised_seconds = sequential_seconds = 0.0
    compared = identical = victims = nominated = 0
    for position, i in enumerate(cluster.pending):
        framework = framework_for(cluster, i)
        start = process_time()
        cycle = schedule_one(framework, state, i, pdb_tracker)
        vectorised_seconds += process_time() - start
        if position % every == 0:
            start = process_time()
            candidate = sequential_dry_runs(framework, state, i, pdb_tracker, min_candidates)
            sequential_seconds += process_time() - start
            compared += 1
            identical += candidate == (cycle.preemption.best if cycle.preemption else None)
        nominated += cycle.outcome == "nominated"
        victims += len(cycle.victims)
        apply(state, cycle, pdb_tracker)
    attempt, sequential_attempt = vectorised_seconds / len(cluster.pending), sequential_seconds / compared
    return {
        "running": len(cluster.bound),
        "nominated": nominated,
        "victims": victims,
        "total": vectorised_seconds,
        "attempt": attempt * 1000,
        "alone": sequential_attempt * 1000,
        "times": sequential_attempt / attempt,
        "equal": f"{identical} of {compared}",
    }


PREEMPTION = register(
    BenchSpec(
        name="preemption",
        title="Preemption at scale",
        description="""
A full cluster has 30 pods per node under 10% PDBs. *Wanted* is `minCandidateNodesPercentage`. *One by
one* runs the unvectorised dry run on every tenth attempt, and *equal* counts identical decisions.""",
        cases=(
            {"nodes": 100, "preemptors": 100, "percentage": 100, "every": 10},
            {"nodes": 1000, "preemptors": 100, "percentage": 10, "every": 10},
            {"nodes": 1000, "preemptors": 100, "percentage": 100, "every": 10},
        ),
        quick_cases=({"nodes": 10, "preemptors": 10, "percentage": 100, "every": 2},),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("running pods", "{running:,}"),
            Column("preemptors", "{preemptors:,}"),
            Column("wanted", "{percentage} %"),
            Column("victims", "{victims:,}"),
            Column("all attempts, s", "{total:.2f}"),
            Column("an attempt, ms", "{attempt:.1f}"),
            Column("one by one, ms", "{alone:.1f}"),
            Column("ratio", "{times:.0f}"),
            Column("equal", "{equal}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
