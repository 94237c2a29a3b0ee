"""Rounds with topology spread, minDomains, rack gangs, shared GPUs and guarded PDBs at once."""

from typing import Any

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.models.plan import Plan
from kubestow.models.tiers import kind_of, level_tier
from kubestow.planners.first_attempt import after_first_attempt

from .gate.campus import campus_cluster
from .registry import BenchSpec, Column, register
from .rights import placed_by_priority


def _total(plan: Plan, kind: str) -> int:
    return sum(tier.value for tier in plan.tiers if kind_of(tier.name) == kind)


def measure(nodes: int, seconds: float) -> dict[str, Any]:
    cluster = after_first_attempt(snapshot_of(campus_cluster(1, n_nodes=nodes)))
    comparison = ks.compare(cluster, time_limit=seconds).comparison
    greedy, optimal = comparison.greedy, comparison.optimal
    pending = sum(not pod.spec.node_name for pod in cluster.pods)
    gap = sum(abs(tier.value - (tier.bound or 0)) for tier in optimal.tiers if level_tier(tier.name))
    return {
        "pending": pending,
        "greedy": placed_by_priority(greedy),
        "optimal": placed_by_priority(optimal),
        **{kind: f"{_total(greedy, kind)} / {_total(optimal, kind)}" for kind in ("violations", "evicted")},
        "gap": gap / pending,
    }


CAMPUS = register(
    BenchSpec(
        name="campus",
        title="All five constraints at once",
        description=(
            "`compare` on a generated campus of seed 1, with topology spread, `minDomains`, rack gangs, "
            "shared GPUs and guarded PDBs.\nPlaced pods are listed by priority, highest first. The *pod gap* "
            "is the sum of the gaps of all placement, violation and\neviction tiers, as a share of the "
            "pending pods. It varies between runs."
        ),
        cases=tuple({"nodes": nodes, "seconds": 60.0} for nodes in (300, 1000)),
        quick_cases=({"nodes": 4, "seconds": 0.3},),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pending", "{pending:,}"),
            Column("limit, s", "{seconds:g}"),
            Column("greedy", "{greedy}"),
            Column("kubestow", "{optimal}"),
            Column("violations, greedy / kubestow", "{violations}"),
            Column("victims, greedy / kubestow", "{evicted}"),
            Column("pod gap", "{gap:.1%}"),
            Column("MiB", "{peak_mb:.0f}"),
        ),
    )
)
