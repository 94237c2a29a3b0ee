"""For each contested round that misses its target, whether its plan or its bound is the weak side."""

from typing import Any, Final

import kubestow as ks
from kubestow.instances.generators.fleet.shapes import SHAPES
from kubestow.models.plan import Plan, Tier
from kubestow.solver.api import SolveOptions, solve_round
from kubestow.solver.search.final_bounds import FINAL_BOUNDS

from .registry import BenchSpec, Column, register

TARGETS: Final = {"scheduled": 0.01, "violations": 0.05, "evicted": 0.05}


def is_short(tier: Tier) -> bool:
    share, bound = TARGETS.get(tier.name.partition("[")[0]), tier.bound or 0
    return share is not None and abs(tier.value - bound) > max(1, share * max(tier.value, bound))


def weak_side(plan: Plan, longer: Plan, position: int) -> str:
    """Name what a `longer` search has improved most, in the tier at a position or above."""
    for before, after in zip(plan.tiers[:position], longer.tiers, strict=False):
        if before.value != after.value:
            return f"plan above: {before.value:,} → {after.value:,}"
    before, after = plan.tiers[position], longer.tiers[position]
    old_bound, new_bound = before.bound or 0, after.bound or 0
    plan_gain = abs(after.value - before.value)
    if abs(after.value - old_bound) - abs(after.value - new_bound) > plan_gain:
        return f"bound: {old_bound:,} → {new_bound:,}"
    return f"plan: {before.value:,} → {after.value:,}" if plan_gain else "neither moved"


def search_seconds(plan: Plan) -> float:
    """Return the time from the first starting plan to the end of the final bounds."""
    times = [point.seconds for point in plan.stats.progress] or [0.0]
    return max(times) - min(times) + sum(m.seconds for m in plan.stats.methods if m.name == FINAL_BOUNDS)


def measure(shape: str, nodes: int, seconds: float) -> dict[str, Any]:
    if shape in SHAPES:
        snapshot = ks.generate("fleet", 0, nodes=nodes, shape=shape).snapshot
    else:
        snapshot = ks.generate("production", 1, nodes=nodes, situation=shape).snapshot
    solved = solve_round(snapshot, SolveOptions(time_limit=seconds))
    plan = solved.plan
    share = "proven" if plan.status == "OPTIMAL" else f"{search_seconds(plan) / seconds:.0%}"
    row = {"took": plan.stats.wall_seconds, "share": share, "short": "none", "side": ""}
    if tier := next(filter(is_short, plan.tiers), None):
        position = plan.tiers.index(tier)
        options = SolveOptions(time_limit=seconds, tiers=position + 1, seed=1)
        longer = solve_round(snapshot, options, known=solved.outcome, like=solved.cluster).plan
        row |= {
            "short": f"`{tier.name}` {tier.value:,} ({tier.bound:,})",
            "side": weak_side(plan, longer, position),
        }
    return row


GAPS = register(
    BenchSpec(
        name="gaps",
        title="Contested clusters",
        description="""
Fleets of seed 0, and a production cluster of seed 1. A tier is *short* if its gap exceeds one, and 1 % for
placements or 5 % otherwise. Its weak side is what improves when the search continues for as long again.""",
        cases=tuple(
            {"shape": shape, "nodes": nodes, "seconds": seconds}
            for nodes, seconds in ((200, 30.0), (1000, 60.0))
            for shape in (*SHAPES, "zone-loss")
        ),
        quick_cases=({"shape": "saas", "nodes": 3, "seconds": 0.3},),
        measure=measure,
        columns=(
            Column("shape", "{shape}"),
            Column("nodes", "{nodes:,}"),
            Column("s", "{took:.0f} of {seconds:g}"),
            Column("search", "{share}"),
            Column("first short tier (bound)", "{short}"),
            Column("weak side", "{side}"),
        ),
    )
)
