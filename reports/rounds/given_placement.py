"""Sentences about a third placement in a comparison: an external scheduler's, or today's."""

from ...models.plan import Comparison, Hindsight, Plan
from ..terminal.text import count, listed


def given_label(comparison: Comparison) -> str:
    """Return the heading of the third placement."""
    return "today" if comparison.hindsight else "given"


def given_findings(comparison: Comparison) -> list[str]:
    """Describe the third placement, if there is one."""
    if comparison.hindsight is not None:
        return _hindsight(comparison.hindsight)
    if (given := comparison.given) is None:
        return []
    best = "the optimum" if comparison.optimal.status == "OPTIMAL" else "the best plan found"
    return [
        _compare_plans(given, comparison.optimal, best),
        _compare_plans(given, comparison.greedy, "greedy"),
    ]


def move_advice(comparison: Comparison) -> list[str]:
    """Point to moves if no plan places any of the pending pods."""
    best = comparison.optimal
    if comparison.given or best.placed() or not best.unschedulable:
        return []
    return [
        "No pending pod is placed while the running pods stay where they are.",
        "  kubestow compare --reschedule    scores today's placement",
        "  kubestow rebalance --goal admit  finds moves that admit pending pods",
    ]


def _compare_plans(given: Plan, other: Plan, name: str) -> str:
    for given_tier, other_tier in zip(given.tiers, other.tiers, strict=True):
        if given_tier.value != other_tier.value:
            relation = "ahead of" if given.vector() < other.vector() else "behind"
            values = f"{given_tier.value} against {other_tier.value}"
            return f"The given plan is {relation} {name} in {given_tier.name}: {values}."
    return f"The given plan equals {name} in every tier."


def _hindsight(hindsight: Hindsight) -> list[str]:
    names = f": {listed(hindsight.admitted)}" if hindsight.admitted else ""
    moved, admitted = (
        count(len(hindsight.rescheduled), "running pod"),
        count(len(hindsight.admitted), "pending pod"),
    )
    lines = [f"With {moved} rescheduled, {admitted} could run{names}."]
    if displaced := hindsight.displaced:
        lines.append(
            f"In exchange, {count(len(displaced), 'running pod')} would be pending: {listed(displaced)}."
        )
    used = count(hindsight.nodes_used, "node")
    return [*lines, f"Today's running pods use {used}; {hindsight.nodes_sufficient} would suffice."]
