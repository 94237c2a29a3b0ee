"""The speed of the greedy baseline: one pass of cycles over all pending pods."""

import json
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path
from time import process_time
from typing import Any

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.cycle import apply, schedule_one
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.definitions.status import Status
from kubestow.framework.index.cluster import Cluster
from kubestow.framework.state.state import State
from kubestow.instances.generators import generated
from kubestow.instances.manifests import load_snapshot
from kubestow.models.snapshot import Snapshot
from kubestow.runtime.output_file import write_file

from .registry import BenchSpec, Column, register
from .runner import resident_mb

SAMPLE_INTERVAL = 20
"""An uncached pass over all filters and scorers is timed for one pod in this many."""


def load_from_file(objects: Sequence[generated.Manifest]) -> Snapshot:
    """Write objects to a file, as kubectl prints them, and read it."""
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder) / "cluster.json"
        write_file(file, json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))
        return load_snapshot([file])


def pass_seconds(cluster: Cluster) -> float:
    """Return how many seconds the cycles take, each pod tried once."""
    state, pdb_tracker = State.initial(cluster, nominations=True), PdbTracker(cluster)
    start = process_time()
    for i in cluster.pending:
        apply(state, schedule_one(framework_for(cluster, i), state, i, pdb_tracker), pdb_tracker)
    return process_time() - start


def uncached_seconds_per_pod(cluster: Cluster) -> float:
    """Return the mean seconds per pod if every filter and scorer evaluates every node without caching."""
    state, pdb_tracker = State.initial(cluster, nominations=True), PdbTracker(cluster)
    seconds, timed = 0.0, 0
    for position, i in enumerate(cluster.pending):
        framework = framework_for(cluster, i)
        if position % SAMPLE_INTERVAL == 0:
            start = process_time()
            nodes = framework.filter_all(state, i, nominated=True).feasible
            scores = framework.score(state, i, nodes)
            assert not isinstance(scores, Status)
            totals = sum(scores.values())
            best = nodes[totals == totals.max()]  # type: ignore[union-attr]
            chosen = best[cluster.name_ranks[best].argmin()]
            seconds += process_time() - start
            timed += 1
            cycle = schedule_one(framework, state, i, pdb_tracker)
            assert chosen == cycle.node
        else:
            cycle = schedule_one(framework, state, i, pdb_tracker)
        apply(state, cycle, pdb_tracker)
    return seconds / timed


def best_of(repeats: int, timed_run: Callable[[], float]) -> float:
    """Return the shortest time of several runs."""
    return min(timed_run() for _ in range(repeats))


def measure_rollout(nodes: int) -> dict[str, Any]:
    """Time the reading, indexing and scheduling of a rollout, and measure the memory that each adds."""
    initial_mb = resident_mb()
    start = process_time()
    snapshot = load_from_file(generated.rollout(nodes, seed=1))
    loaded = process_time()
    cluster = build_cluster(snapshot)
    indexed = process_time()
    pods = len(cluster.pending)
    indexed_mb = resident_mb()
    seconds = best_of(2, lambda: pass_seconds(cluster))
    final_mb = resident_mb()
    return {
        "pods": pods,
        "load": loaded - start,
        "index": indexed - loaded,
        "rate": pods / seconds,
        "full": 1 / uncached_seconds_per_pod(cluster),
        "held_kb": (indexed_mb - initial_mb) * 1024 / (pods + nodes),
        "pass_kb": (final_mb - indexed_mb) * 1024 / (pods + nodes),
    }


ROLLOUT = register(
    BenchSpec(
        name="baseline",
        title="Greedy's throughput",
        description="""
50 zone-spread Deployments roll out into an empty cluster, four pods per node. Rates are the better of
two passes, in CPU time. *Full pass* is the rate without caches, sampled on every 20th pod. *KiB per object*
is the memory that reading and indexing add; the next column is what the passes add to that.""",
        cases=tuple({"nodes": nodes} for nodes in (500, 1000, 2000, 5000)),
        quick_cases=({"nodes": 20},),
        measure=measure_rollout,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pods", "{pods:,}"),
            Column("pods/s", "{rate:,.0f}"),
            Column("full pass, pods/s", "{full:,.0f}"),
            Column("read, s", "{load:.1f}"),
            Column("index, s", "{index:.1f}"),
            Column("KiB per object", "{held_kb:.1f}"),
            Column("added by the passes", "{pass_kb:.1f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)


def measure_one_app(nodes: int, pods: int, scored: str, sampled: str) -> dict[str, Any]:
    """Time one Deployment's pods. `scored` and `sampled` are kube-scheduler's recorded pods per second."""
    cluster = build_cluster(load_from_file(generated.one_app(nodes, pods)))
    rate = pods / best_of(3, lambda: pass_seconds(cluster))
    recorded_rate = float(scored.replace(",", ""))
    return {"rate": rate, "times": rate / recorded_rate}


ONE_APP = register(
    BenchSpec(
        name="one-app",
        title="Throughput compared with kube-scheduler",
        description="""
2,000 zone-spread pods enter an empty cluster. kubestow uses one thread, best of three passes. The
command does not reproduce the kube-scheduler columns: they were recorded by timing the cycle loop of
v1.34.1 in process, on 2 cores with parallelism 16 and no API calls, and varied by up to 30%.""",
        cases=(
            {"nodes": 100, "pods": 2000, "scored": "1,207", "sampled": "990"},
            {"nodes": 1000, "pods": 2000, "scored": "169", "sampled": "232"},
            {"nodes": 5000, "pods": 2000, "scored": "40", "sampled": "125"},
        ),
        quick_cases=({"nodes": 10, "pods": 50, "scored": "1", "sampled": "1"},),
        measure=measure_one_app,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("kubestow, pods/s", "{rate:,.0f}"),
            Column("kube-scheduler, every node scored (recorded)", "{scored}"),
            Column("ratio", "{times:,.0f}"),
            Column("kube-scheduler, sampling (recorded)", "{sampled}"),
        ),
    )
)
