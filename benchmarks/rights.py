"""How much of the optimum's gain over greedy comes from preemptions that kube-scheduler does not make."""

from collections.abc import Sequence
from typing import Any

import kubestow as ks
from kubestow.comparison.first_attempt import after_first_attempt
from kubestow.instances.manifests import snapshot_of
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.plan import Plan, Rights
from kubestow.models.tiers import kind_of, level_tier

from .gate.campus import campus_cluster
from .registry import BenchSpec, Column, Row, register


def placed_by_priority(plan: Plan) -> str:
    levels = ((level_tier(tier.name), tier) for tier in plan.tiers)
    tiers = [tier for level, tier in levels if level and level.kind == "scheduled"]
    return " / ".join(f"{tier.value}{' ✓' if tier.proven else ''}" for tier in tiers)


def _victims_by_priority(plan: Plan) -> list[int]:
    counts: list[int] = []
    for tier in plan.tiers:
        if kind_of(tier.name) == "scheduled":
            counts.append(0)
        elif kind_of(tier.name) == "evicted":
            counts[-1] += tier.value
    return counts


def measure(nodes: int, seed: int, rights: Rights, work: float) -> dict[str, Any]:
    cluster = after_first_attempt(snapshot_of(campus_cluster(seed, n_nodes=nodes)))
    comparison = ks.compare(cluster, limits=EvictionLimits(rights=rights), work_limit=work).comparison
    optimal = comparison.optimal
    return {
        "greedy": placed_by_priority(comparison.greedy),
        "optimal": placed_by_priority(optimal),
        "victims": " / ".join(map(str, _victims_by_priority(optimal))),
        "relying": sum(len(entry.pods) for entry in optimal.extra_rights),
    }


def _with_greedy_once(rows: Sequence[Row]) -> list[Row]:
    return [{**row, "greedy": row["greedy"] if row["rights"] == "full" else "the same"} for row in rows]


RIGHTS = register(
    BenchSpec(
        name="rights",
        title="Foresight and rights",
        description=(
            "`compare` on a generated campus with rack gangs, shared GPUs, topology spread and guarded "
            "PDBs, under both sets of\n[rights](model.md#rights). A cell has the placed pods of each "
            "priority, highest first, or the victims for them.\nFewer victims for one priority outrank "
            "more pods of the next, so fewer rights can place more pods there."
        ),
        cases=tuple(
            {"nodes": 30, "seed": seed, "rights": rights, "work": 15.0}
            for seed in (1, 2, 3)
            for rights in ("full", "kube-scheduler")
        ),
        quick_cases=({"nodes": 4, "seed": 1, "rights": "kube-scheduler", "work": 0.05},),
        measure=measure,
        table_rows=_with_greedy_once,
        columns=(
            Column("nodes", "{nodes}"),
            Column("seed", "{seed}"),
            Column("work limit", "{work:g}"),
            Column("rights", "{rights}"),
            Column("greedy", "{greedy}"),
            Column("optimal", "{optimal}"),
            Column("its victims", "{victims}"),
            Column("placements by extra rights", "{relying}"),
        ),
    )
)
