"""Apply the final passes to the result of a search. Its bounds keep their assumptions."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from .deadline import Deadline, OutOfTime, uninterrupted
from .failures import containing_errors
from .polish.candidate import EditablePlan
from .polish.filling import fill_free_capacity
from .polish.relocation import relocate
from .polish.reprieve import drop_needless_waits, reprieve
from .polish.running_gangs import spare_running_gangs

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..framework.index.cluster import Cluster
    from .options import SolveOptions
    from .search.result import RoundResult

# The most time for binding further pods, however late the run is.
_FILLING_SECONDS: Final = 0.5


def polished(
    cluster: Cluster, result: RoundResult, baseline: Mapping[int, int], options: SolveOptions, seconds: float
) -> RoundResult:
    """Undo needless evictions, spare gangs and meet preferences for some `seconds`, and fill free capacity.

    `baseline` is the node that greedy gave each pod. The caller may enforce a deadline on the reprieves; an
    aborted pass keeps the edits that it has verified.
    """
    plan = EditablePlan(cluster, result.best, result.valuation, options.prefer)
    proven = all(result.bounds[tier.name].value == tier.value for tier in result.valuation.tiers)
    if not proven:
        with containing_errors(), suppress(OutOfTime):
            reprieve(plan)
    if seconds > 0 and result.problem is not None:
        with containing_errors(), suppress(OutOfTime), uninterrupted():
            deadline = Deadline.after(seconds)
            spare_running_gangs(plan, result.problem, options, deadline)
            seconds = max(deadline.remaining, seconds / 2)
        with containing_errors(), suppress(OutOfTime):
            before = plan.outcome
            with uninterrupted():
                relocate(plan, baseline, seconds, result.problem)
            if not proven and plan.outcome is not before:
                reprieve(plan)
    if not proven and result.problem is not None and not result.interrupted:
        with containing_errors(), uninterrupted():
            fill_free_capacity(plan, result.problem, Deadline.after(_FILLING_SECONDS))
    with containing_errors(), suppress(OutOfTime):
        drop_needless_waits(plan)
    return replace(result, best=plan.outcome, valuation=plan.value)
