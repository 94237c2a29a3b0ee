"""The table of a comparison's outcomes side by side, each with its difference from greedy's."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from rich.console import RenderableType
from rich.text import Text

from ...models.plan import Comparison, Plan
from ...models.tiers import BELOW_LEVELS, kind_of, level_tier, tier_text
from ..terminal.output import section
from ..terminal.text import listed
from .plan import n_fallbacks, n_violations

SAME_RULES: Final = "same-rules"
"""The heading of `Comparison.equal_rights`."""
SAME_RULES_MEANING: Final = "the best plan found that preempts only as kube-scheduler can"


class _Measure(NamedTuple):
    """A row: its value in the plans for which it is known, and 1 if more is better, or else -1."""

    label: str
    values: dict[str, int]
    sign: int = 1


def compared_plans(comparison: Comparison) -> dict[str, Plan]:
    """Return every plan by its heading, greedy's first."""
    without = comparison.without_evictions
    plans = {
        "greedy": comparison.greedy,
        "today" if comparison.hindsight else "given": comparison.given,
        "no evictions": without.plan if without else None,
        SAME_RULES: comparison.equal_rights,
        "optimal": comparison.optimal,
    }
    return {heading: plan for heading, plan in plans.items() if plan}


def awaiting_victims(comparison: Comparison) -> dict[str, int]:
    """Return the priorities of the nominated pods that greedy leaves pending only until their victims end."""
    return {
        pod: int(cause.fact.values["priority"])
        for cause in comparison.greedy.pending_causes
        if cause.fact and cause.fact.rule == "nominated"
        for pod in cause.pods
    }


def n_running(comparison: Comparison, plan: Plan) -> int:
    """Return how many pods run after one of the plans. Pods that it binds and then evicts never ran."""
    pending = {*plan.placed(), *(each.pod for each in plan.unschedulable)}
    evicted = {each.pod for each in plan.evictions}
    before = sum(row.before for row in comparison.running)
    return before + len(plan.placed().keys() - evicted) - len(evicted - pending)


def outcomes_section(
    comparison: Comparison, title: str = "", max_priorities: int | None = None
) -> list[RenderableType]:
    """Return the table, in which at most `max_priorities` priorities are sure to have their own rows."""
    plans = compared_plans(comparison)
    measures = list(_measures(comparison, plans, max_priorities))
    columns = [_cells(measures, heading) for heading in plans]
    rows = list(zip((each.label for each in measures), *columns, strict=True))
    return section(title, ("", *plans), rows, max_rows=len(rows))


def _cells(measures: Sequence[_Measure], heading: str) -> Iterator[Text]:
    width = max(len(str(each.values.get(heading, ""))) for each in measures)
    for _, values, sign in measures:
        change = values[heading] - values["greedy"] if heading in values else 0
        difference = (f" ({change:+})" if change else "", "green" if change * sign > 0 else "red")
        yield Text.assemble(f"{values.get(heading, ''):>{width}}", difference)


def _measures(
    comparison: Comparison, plans: dict[str, Plan], max_priorities: int | None
) -> Iterator[_Measure]:
    n_pending = len(comparison.optimal.placed()) + len(comparison.optimal.unschedulable)
    scheduled = {name: len(plan.placed()) for name, plan in plans.items()}
    running = {name: n_running(comparison, plan) for name, plan in plans.items()}
    for values in (scheduled, running):  # a pod that only awaits its victims is no gain
        values["greedy"] += len(awaiting_victims(comparison))
    yield _Measure(f"pods scheduled, of {n_pending}", scheduled)
    yield _Measure("evictions", {name: len(plan.evictions) for name, plan in plans.items()}, -1)
    yield _Measure("PDB violations", {name: n_violations(plan) for name, plan in plans.items()}, -1)
    if any((broken := {name: len(plan.broken_gangs) for name, plan in plans.items()}).values()):
        yield _Measure("running gangs broken", broken, -1)
    if any((protected := {name: len(plan.protected_victims) for name, plan in plans.items()}).values()):
        yield _Measure("protected pods evicted", protected, -1)
    if any((fallbacks := {name: n_fallbacks(plan) for name, plan in plans.items()}).values()):
        yield _Measure("spread fallbacks", fallbacks, -1)
    if comparison.running:
        yield _Measure("pods running afterwards", running)
        yield from _priorities(comparison, max_priorities)
    for tier in comparison.tiers:
        is_custom = not level_tier(tier.name) and tier.name not in BELOW_LEVELS
        values = {name: t.value for name, plan in plans.items() for t in plan.tiers if t.name == tier.name}
        if is_custom or (kind_of(tier.name) in ("weight", *BELOW_LEVELS) and len({*values.values()}) > 1):
            yield _Measure(tier_text(tier.name), values, 1 if tier.sense == "max" else -1)


def _priorities(comparison: Comparison, max_priorities: int | None) -> Iterator[_Measure]:
    """Yield the running pods of the priorities that differ. Many share rows, but never a gain and a loss."""
    awaiting = Counter(awaiting_victims(comparison).values())
    groups: dict[object, dict[int, dict[str, int]]] = defaultdict(dict)
    for row in comparison.running:
        greedy = row.greedy + awaiting[row.priority]
        values = {"greedy": greedy, "optimal": row.optimal}
        values |= {} if row.equal_rights is None else {SAME_RULES: row.equal_rights}
        if max_priorities is None or (len({*values.values()}) > 1 and len(comparison.running) > 1):
            has_own_row = max_priorities is None or len(groups) < max_priorities
            losing = tuple(value < greedy for value in values.values())
            groups[row.priority if has_own_row else losing][row.priority] = values
    for group in groups.values():
        first, *others = group
        totals = {name: sum(values[name] for values in group.values()) for name in group[first]}
        yield _Measure(f"  of {'priorities' if others else 'priority'} {listed(map(str, group), 3)}", totals)
