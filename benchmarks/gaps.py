"""Contested rounds: the gain over greedy, and whether a wide gap is due to the plan or to the bound."""

from typing import Any, Final

import kubestow as ks
from kubestow.instances.generators.fleet.shapes import SHAPES
from kubestow.models.plan import Plan, Tier
from kubestow.models.snapshot import Snapshot
from kubestow.outcomes.outcome import SolvedRound
from kubestow.solver.api import solve_greedy, solve_round
from kubestow.solver.options import SolveOptions

from .registry import BenchSpec, Column, FurtherTable, register

TARGETS: Final = {"scheduled": 0.01, "violations": 0.05, "evicted": 0.05}


def has_wide_gap(tier: Tier) -> bool:
    share, bound = TARGETS.get(tier.name.partition("[")[0]), tier.bound or 0
    return share is not None and abs(tier.value - bound) > max(1, share * max(tier.value, bound))


def weak_side(plan: Plan, longer: Plan, position: int) -> str:
    """Name what a `longer` search has improved most, in the tier at a position or above."""
    for before, after in zip(plan.tiers[:position], longer.tiers, strict=False):
        if before.value != after.value:
            return "a higher tier improves"
    before, after = plan.tiers[position], longer.tiers[position]
    old_bound, new_bound = before.bound or 0, after.bound or 0
    plan_gain = abs(after.value - before.value)
    if abs(after.value - old_bound) - abs(after.value - new_bound) > plan_gain:
        return f"the bound reaches {new_bound:,}"
    return f"the plan reaches {after.value:,}" if plan_gain else "no change"


def compare_with_greedy(plan: Plan, greedy: Plan) -> dict[str, str]:
    """Return the cells for the first tier in which the plans differ, and for their numbers of victims."""
    greedy_values = {tier.name: tier.value for tier in greedy.tiers}
    cells = {"difference": "none", "greedy": "–", "optimal": "–"}
    if tier := next((tier for tier in plan.tiers if tier.value != greedy_values[tier.name]), None):
        cells = {
            "difference": f"`{tier.name}`",
            "greedy": f"{greedy_values[tier.name]:,}",
            "optimal": _value_and_bound(tier),
        }
    return cells | {"victims": f"{len(greedy.evictions):,} / {len(plan.evictions):,}"}


def _value_and_bound(tier: Tier) -> str:
    return f"{tier.value:,} (no bound)" if tier.bound is None else f"{tier.value:,} ({tier.bound:,})"


def second_search(snapshot: Snapshot, solved: SolvedRound, seconds: float) -> dict[str, str]:
    """Search again down to a plan's first tier with a wide gap, if any, and return the cells for that."""
    plan = solved.plan
    if (tier := next(filter(has_wide_gap, plan.tiers), None)) is None:
        return {}
    position = plan.tiers.index(tier)
    options = SolveOptions(time_limit=seconds, tiers=position + 1, seed=1)
    longer = solve_round(snapshot, options, known=solved.outcome, like=solved.cluster).plan
    return {
        "wide_tier": tier.name,
        "wide_value": _value_and_bound(tier),
        "side": weak_side(plan, longer, position),
    }


def measure(shape: str, nodes: int, seconds: float) -> dict[str, Any]:
    if shape in SHAPES:
        snapshot = ks.generate("fleet", 0, nodes=nodes, shape=shape).snapshot
    else:
        snapshot = ks.generate("production", 1, nodes=nodes, situation=shape).snapshot
    solved = solve_round(snapshot, SolveOptions(time_limit=seconds))
    plan = solved.plan
    row: dict[str, Any] = {"took": plan.stats.wall_seconds, "mark": " ✓" * (plan.status == "OPTIMAL")}
    return row | compare_with_greedy(plan, solve_greedy(snapshot)) | second_search(snapshot, solved, seconds)


WIDE_GAP_COLUMNS: Final = (
    Column("shape", "{shape}"),
    Column("nodes", "{nodes:,}"),
    Column("first tier with a wide gap", "`{wide_tier}`"),
    Column("kubestow (bound)", "{wide_value}"),
    Column("with more time", "{side}"),
)

GAPS = register(
    BenchSpec(
        name="gaps",
        title="Contested clusters",
        description="""
Rounds with several priorities and preemption: [generated](reference/generators.md) fleets of seed 0, and a
production cluster of seed 1. The table has the first tier in which greedy and kubestow differ, and the
victims of all tiers.""",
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
            Column("time, s", "{took:.0f} of {seconds:g}{mark}"),
            Column("first difference", "{difference}"),
            Column("greedy", "{greedy}"),
            Column("kubestow (bound)", "{optimal}"),
            Column("victims, greedy / kubestow", "{victims}"),
        ),
        further_table=FurtherTable(
            """
These rounds keep a wide gap: more than one pod, and over 1 % for placements or 5 % for violations and
evictions. For the last column, a second search of the same length starts from the plan, with another seed
and without the lower tiers.""",
            WIDE_GAP_COLUMNS,
            only_with="wide_tier",
        ),
    )
)
