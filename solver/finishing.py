"""Apply the final passes to the result of a search. Its bounds keep their assumptions."""

from __future__ import annotations

from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ..runtime.deadline import NEVER, Deadline, OutOfTime, uninterrupted
from .failures import containing_errors
from .polish.candidate import EditablePlan
from .polish.filling import fill_free_capacity
from .polish.nominated_domains import keep_nominated_domains
from .polish.relocation import relocate
from .polish.reprieve import drop_needless_waits, reprieve
from .polish.running_gangs import spare_running_gangs

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ..framework.index.cluster import Cluster
    from .options import SolveOptions
    from .search.result import RoundResult

# The most time for binding further pods, however late the run is.
_FILLING_SECONDS: Final = 0.5
# Even if no time is left, these seconds go to undoing needless evictions, and to sparing gangs.
_MIN_SECONDS: Final = 1.0


@contextmanager
def _until(deadline: Deadline) -> Iterator[None]:
    """Let a deadline or an internal error end a pass."""
    with containing_errors(), suppress(OutOfTime), deadline.enforced():
        yield


def polished(
    cluster: Cluster,
    result: RoundResult,
    baseline: Mapping[int, int],
    options: SolveOptions,
    seconds: float,
    end: Deadline = NEVER,
) -> RoundResult:
    """Undo needless evictions, spare gangs and meet preferences for some `seconds`, and fill free capacity.

    `baseline` is the node that greedy gave each pod. The passes try to be done by the `end`; an aborted one
    keeps the edits that it has verified.
    """
    plan = EditablePlan(cluster, result.best, result.valuation, options.prefer)
    proven = all(result.bounds[tier.name].value == tier.value for tier in result.valuation.tiers)
    soonest_end = Deadline.after(_MIN_SECONDS)
    end = max(end, soonest_end)
    if not proven:
        with _until(max(end.reserving(seconds), soonest_end)):
            reprieve(plan)
    if seconds > 0 and result.problem is not None:
        half, deadline = seconds / 2, Deadline.after(seconds)
        end_of_sparing = max(min(deadline, end).reserving(half), Deadline.after(min(seconds, _MIN_SECONDS)))
        with _until(end_of_sparing):
            spare_running_gangs(plan, result.problem, options, end_of_sparing)
        before = plan.outcome
        with containing_errors(), suppress(OutOfTime), uninterrupted():
            relocate(plan, baseline, max(min(deadline, end).remaining, half), result.problem)
        with _until(end):
            keep_nominated_domains(plan, result.problem, options, end)
        if not proven and plan.outcome is not before:
            with _until(end):
                reprieve(plan)
    if not proven and result.problem is not None and not result.interrupted:
        with containing_errors(), uninterrupted():
            fill_free_capacity(plan, result.problem, Deadline.after(_FILLING_SECONDS))
    with _until(end):
        drop_needless_waits(plan)
    return replace(result, best=plan.outcome, valuation=plan.value)
