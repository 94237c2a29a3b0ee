"""The rows of the README: kubestow beside the better of greedy's two strategies."""

import tempfile
from pathlib import Path
from typing import Any

import kubestow as ks
from kubestow.comparison.first_attempt import after_first_attempt
from kubestow.instances.manifests import load_snapshot, snapshot_of
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.plan import Comparison, Plan
from kubestow.models.snapshot import Snapshot
from kubestow.models.tiers import kind_of
from kubestow.reports.rounds.outcomes import n_running

from .gate.campus import campus_cluster
from .gate.drivers import driver_cluster
from .gate.edge.cluster import edge_cluster
from .gate.inference.cluster import inference_cluster
from .openb import ALL_NODES, load_trace
from .over_time import with_scoring
from .published import READERS, missing_data, write_manifests
from .registry import BenchSpec, Column, register

SEED = 11


def _snapshot(name: str) -> Snapshot:
    if name == "openb, shared GPUs":
        return load_trace(ALL_NODES, 1, "devices")
    if name == "MIG":
        return after_first_attempt(snapshot_of(driver_cluster(SEED, n_nodes=200, shape="mig")))
    if name == "campus":
        return after_first_attempt(snapshot_of(campus_cluster(SEED, n_nodes=300)))
    if name == "inference":
        return after_first_attempt(snapshot_of(inference_cluster(SEED, n_nodes=1000)))
    if name == "edge":
        return after_first_attempt(snapshot_of(edge_cluster(SEED, n_nodes=300)))
    with tempfile.TemporaryDirectory() as folder:
        write_manifests(READERS[name](), file := Path(folder) / "cluster.json")
        return load_snapshot(file)


def _most_allocated(snapshot: Snapshot) -> Snapshot:
    names = sorted({name for node in snapshot.nodes for name in node.status.allocatable} - {"pods"})
    return with_scoring(snapshot, "MostAllocated", names)


def _costs(plan: Plan) -> list[int]:
    return [-tier.value if tier.sense == "max" else tier.value for tier in plan.tiers]


def _with_equal_rights(snapshot: Snapshot, comparison: Comparison, seconds: float) -> Plan:
    """Return a plan with only kube-scheduler's rights, and solve again only if `compare` has none."""
    if not comparison.optimal.extra_rights and not comparison.optimal.extra_rights_unknown:
        return comparison.optimal
    limits = EvictionLimits(rights="kube-scheduler")
    return comparison.equal_rights or ks.solve(snapshot, limits=limits, time_limit=seconds).plan


def measure(name: str, seconds: float) -> dict[str, Any]:
    snapshot = _snapshot(name)
    comparison = ks.compare(snapshot, time_limit=seconds).comparison
    full, default = comparison.optimal, comparison.greedy
    most_allocated = ks.greedy(_most_allocated(snapshot)).plan
    plans = {
        "greedy": min(default, most_allocated, key=_costs),
        "equal": _with_equal_rights(snapshot, comparison, seconds),
        "full": full,
    }
    placement_tiers = [k for k, tier in enumerate(full.tiers) if kind_of(tier.name) == "scheduled"]
    differing = [k for k in placement_tiers if full.tiers[k].value != plans["greedy"].tiers[k].value]
    k = (differing or placement_tiers)[0]
    return {
        "nodes": len(snapshot.nodes),
        "tier": full.tiers[k].name,
        "scoring": "default" if plans["greedy"] is default else "MostAllocated",
        **{label: plan.tiers[k].value for label, plan in plans.items()},
        "bound": full.tiers[k].bound,
        "running": " / ".join(f"{n_running(comparison, plan):,}" for plan in plans.values()),
        "proven": f"{sum(tier.proven for tier in full.tiers)} of {len(full.tiers)}",
        "time": full.stats.wall_seconds,
    }


HEADLINES = register(
    BenchSpec(
        name="headlines",
        title="Against both of greedy's strategies",
        description=f"""
[Public clusters](#published-data), and generated ones of seed {SEED}, which the gate omits. Greedy runs
with its defaults, and with MostAllocated over all resources; the table shows the run that is better by the
objective. The counts are the placed pods of the highest priority at which that run differs from the plan
with full [rights](model.md#rights). The plan with kube-scheduler's rights comes from the brief search in
`compare`, or from `solve --rights kube-scheduler` if `compare` had no time for it, so a better one may exist.
*Running* counts the pods of all priorities after each of the three plans. The time is that of `compare`,
without reading the input.""",
        cases=(
            {"name": "Tianchi", "seconds": 120},
            *(
                {"name": name, "seconds": 60}
                for name in ("ROADEF b_04", "openb, shared GPUs", "MIG", "campus", "inference", "edge")
            ),
        ),
        quick_cases=({"name": "ROADEF sample", "seconds": 0.5},),
        measure=measure,
        skip_reason=missing_data,
        columns=(
            Column("round", "{name}"),
            Column("nodes", "{nodes:,}"),
            Column("tier", "`{tier}`"),
            Column("greedy's scoring", "{scoring}"),
            Column("greedy", "{greedy:,}"),
            Column("kube-scheduler's rights", "{equal:,}"),
            Column("full rights (bound)", "{full:,} ({bound:,})"),
            Column("running", "{running}"),
            Column("tiers proven", "{proven}"),
            Column("time, s", "{time:.0f} of {seconds:g}"),
        ),
    )
)
