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
    return [_against(given, comparison.optimal, best), _against(given, comparison.greedy, "greedy")]


def settled_advice(comparison: Comparison) -> list[str]:
    """Point to moves if no plan places any of the pending pods."""
    best = comparison.optimal
    if comparison.given or best.placed() or not best.unschedulable:
        return []
    return [
        "No pending pod is placed while the running pods stay where they are.",
        "  kubestow compare --reschedule    scores today's placement",
        "  kubestow rebalance --goal admit  finds moves that admit pending pods",
    ]


def _against(given: Plan, other: Plan, name: str) -> str:
    for ours, theirs in zip(given.tiers, other.tiers, strict=True):
        if ours.value != theirs.value:
            relation = "ahead of" if given.vector() < other.vector() else "behind"
            return f"The given plan is {relation} {name} in {ours.name}: {ours.value} against {theirs.value}."
    return f"The given plan equals {name} in every tier."


def _hindsight(found: Hindsight) -> list[str]:
    names = f": {listed(found.admitted)}" if found.admitted else ""
    moved, admitted = count(len(found.rescheduled), "running pod"), count(len(found.admitted), "pending pod")
    lines = [f"With {moved} rescheduled, {admitted} could run{names}."]
    if displaced := found.displaced:
        lines.append(
            f"In exchange, {count(len(displaced), 'running pod')} would be pending: {listed(displaced)}."
        )
    used = count(found.nodes_used, "node")
    return [*lines, f"Today's running pods use {used}; {found.nodes_sufficient} would suffice."]
