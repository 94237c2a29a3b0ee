"""Rebalancing a half-full cluster, compared with its bound and with emptying one node at a time."""

from time import process_time
from typing import Any

from kubestow.instances.generators.generated import half_used
from kubestow.instances.manifests import snapshot_of
from kubestow.models.results.rebalance import MoveGoal
from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.round import MoveRequest
from kubestow.solver.options import SolveOptions

from .registry import BenchSpec, Column, register


def measure(nodes: int, goal: MoveGoal, waiting: int, seconds: float) -> dict[str, Any]:
    """Rebalance one generated cluster that has `waiting` pending pods."""
    snapshot = snapshot_of(half_used(nodes, seed=1, waiting=waiting))
    request = MoveRequest(goal=goal, price="example.com/price" if goal == "cheapest" else "")
    start = process_time()
    answer = rebalance(snapshot, request, SolveOptions(time_limit=seconds, workers=2))
    cpu_seconds = process_time() - start
    goal_tier = answer.optimal.tiers[0]
    moves_bound = next(tier.bound for tier in answer.optimal.tiers if tier.name == "moves")
    return {
        "movable": answer.movable,
        "value": goal_tier.value,
        "bound": _format_bound(goal_tier.bound),
        "gap": _format_gap(goal_tier.value, goal_tier.bound),
        "baseline_value": answer.heuristic.tiers[0].value,
        "moves": len(answer.optimal.moves),
        "moves_bound": _format_bound(moves_bound),
        "baseline_moves": len(answer.heuristic.moves),
        "batches": answer.optimal.batches,
        "cpu_seconds": cpu_seconds,
    }


def _format_bound(bound: int | None) -> str:
    return "" if bound is None else f"{bound:,}"


def _format_gap(value: int, bound: int | None) -> str:
    """Format the distance to the bound as a percentage of the value; blank without a bound."""
    return "" if bound is None else f"{100 * abs(bound - value) / max(1, abs(value)):.2f}"


REBALANCE = register(
    BenchSpec(
        name="rebalance",
        title="Rebalancing",
        description="""
Nodes of two sizes are 30 to 70% full, with host spread and PDBs. Prices are in thousandths. The baseline
empties one node at a time or, for `admit`, moves nothing.""",
        cases=(
            {"nodes": 1000, "goal": "free-nodes", "waiting": 0, "seconds": 60.0},
            {"nodes": 1000, "goal": "cheapest", "waiting": 0, "seconds": 60.0},
            {"nodes": 1000, "goal": "admit", "waiting": 500, "seconds": 60.0},
            {"nodes": 1000, "goal": "admit", "waiting": 700, "seconds": 60.0},
        ),
        quick_cases=({"nodes": 6, "goal": "free-nodes", "waiting": 0, "seconds": 1.0},),
        measure=measure,
        columns=(
            Column("goal", "{goal}"),
            Column("nodes", "{nodes:,}"),
            Column("movable", "{movable:,}"),
            Column("pending", "{waiting:,}"),
            Column("time limit, s", "{seconds:g}"),
            Column("value", "{value:,}"),
            Column("bound", "{bound}"),
            Column("gap, %", "{gap}"),
            Column("baseline", "{baseline_value:,}"),
            Column("moves", "{moves:,}"),
            Column("lower bound", "{moves_bound}"),
            Column("baseline", "{baseline_moves:,}"),
            Column("batches", "{batches:,}"),
            Column("CPU, s", "{cpu_seconds:.1f}"),
        ),
    )
)
