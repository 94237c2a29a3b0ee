"""Find the PodDisruptionBudgets that make an optimal rebalancing conditional.

A budget is *closed* if it allows no eviction. Some operators, such as those of databases, keep theirs closed
and open it when a node is drained. A better plan may then exist, so the result names those budgets.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...runtime.interruption import Interruption
from ..moves.assumptions import operator_condition

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...models.plan import Tier
    from ...models.plan_model import VerdictCondition
    from ...models.results.provision import PurchaseTier
    from ...models.snapshot import Snapshot
    from ...runtime.timetable import Timetable
    from ...solver.options import SolveOptions
    from .round import MoveRound

# The second search gets as long as the first took, but at least this long, within the time limit.
_MIN_SECONDS: Final = 10.0


def operator_conditions(
    snapshot: Snapshot,
    round_: MoveRound,
    tiers: Sequence[Tier | PurchaseTier],
    solve: Callable[[Snapshot, SolveOptions], Sequence[Tier | PurchaseTier]] | None,
    options: SolveOptions,
    timetable: Timetable,
) -> tuple[tuple[VerdictCondition, ...], bool]:
    """Return a condition for each closed budget that keeps a pod in place and that an operator may open.

    There are no conditions if a second search, without those budgets, proves the same optimum. The second
    value is whether Ctrl-C ended that search, which `solve` reports by raising KeyboardInterrupt.

    Parameters
    ----------
    tiers : sequence
        The tiers of the best plan of the first search.
    solve : callable or None
        Returns the tiers of the same request for another cluster; None if there may be no second search.
    """
    conditions = _by_budget(round_)
    elapsed = timetable.elapsed
    seconds = min(timetable.before_output.remaining, max(elapsed, _MIN_SECONDS))
    has_time = seconds >= elapsed  # with less time than the first search took, a proof is unlikely
    if conditions and solve and has_time:
        budgets = tuple(item for item in snapshot.pod_disruption_budgets if item.key not in conditions)
        without_budgets = replace(snapshot, pod_disruption_budgets=budgets)
        with Interruption() as interruption:
            tiers_if_opened = solve(without_budgets, replace(options, time_limit=seconds))
        if interruption.occurred:
            return tuple(conditions.values()), True
        values = {tier.name: tier.value for tier in tiers}
        if all(tier.proven and tier.value == values.get(tier.name, 0) for tier in tiers_if_opened):
            return (), False
    return tuple(conditions.values()), False


def _by_budget(round_: MoveRound) -> dict[str, VerdictCondition]:
    """Return the conditions by budget, for pods that nothing but their budget keeps in place."""
    return {
        each.budget: operator_condition(each)
        for each in round_.closed_budgets
        if each.budget and each.operator
    }
