"""Compute how often a scheduler's plan is optimal, and the fraction of placements that it misses.

`shares` returns these numbers as one `GreedyShare` for each scheduler, *variant* (a named set of settings)
and *family* (a group of instances from one source). Despite its name, that class serves any scheduler.

A plan is *optimal* if it equals a proven plan, *behind* if the best-known plan is better, and *unknown* if it
equals an unproven plan. A failed or invalid run is behind. The optimal share lies between optimal / n and
(optimal + unknown) / n. Both ends are reported, because dropping the unknown would favour easy instances.

The range is a partial-identification bound in the sense of Manski, "Partial Identification of Probability
Distributions" (2003).
"""

from __future__ import annotations

from itertools import accumulate
from statistics import fmean, median
from typing import TYPE_CHECKING

from ...models.results.study_report import GreedyShare
from ...models.tiers import base_name, kind_of
from .intervals import Intervals

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..results import CaseResults, Result


def shares(answers: Sequence[CaseResults], intervals: Intervals | None = None) -> tuple[GreedyShare, ...]:
    """Summarise each variant, scheduler and family; several families also get an overall summary."""
    groups: dict[tuple[str, str], dict[str, list[CaseResults]]] = {}
    for answer in answers:
        groups.setdefault((answer.variant, answer.scheduler), {}).setdefault(answer.family, []).append(answer)
    intervals = intervals or Intervals()
    rows = []
    for families in groups.values():
        if len(families) > 1:
            rows.append(
                _summary(None, [answer for group in families.values() for answer in group], intervals)
            )
        rows += [_summary(family, group, intervals) for family, group in families.items()]
    return tuple(rows)


def placement_gap(best: Result, scored: Result) -> float:
    """Return the fraction of the best plan's placements that a run lacks; 1 if it failed or is invalid.

    Pods of a lower priority do not make up for missing pods of a higher one: the shortfall is the largest
    among the pods at or above any priority. Weights replace pod counts if the variant has them.
    """
    if not scored.valid:
        return 1.0
    weighted = any(kind_of(name or "") == "weight" for name in best.names)
    kind = "weight" if weighted else "scheduled"
    best_values, missing = [], []  # for each priority, highest first
    for best_tier, scored_tier in zip(best.tiers, scored.tiers, strict=True):
        if base_name(best_tier.tier or "") == kind != best_tier.tier:
            best_values.append(best_tier.value or 0)
            missing.append((best_tier.value or 0) - (scored_tier.value or 0))
    shortfall = max(accumulate(missing, initial=0))
    return shortfall / sum(best_values) if shortfall else 0.0


def _summary(family: str | None, answers: Sequence[CaseResults], intervals: Intervals) -> GreedyShare:
    """Summarise how often and how far one scheduler is behind the best plan on these instances."""
    valid = [answer for answer in answers if answer.scored.valid]
    equal = [answer for answer in valid if answer.best.vector == answer.scored.vector]
    optimal = sum(answer.best.proven for answer in equal)
    n = len(answers)
    gaps = [placement_gap(answer.best, answer.scored) for answer in answers]
    low, high = intervals.of_mean(gaps, 0, 1)
    return GreedyShare(
        variant=answers[0].variant,
        family=family,
        axes={} if family is None else dict(answers[0].scored.axes),
        scheduler=answers[0].scheduler,
        n=n,
        optimal=optimal,
        behind=n - len(equal),
        unknown=len(equal) - optimal,
        failed=n - len(valid),
        inadmissible=0,
        lowest=optimal / n,
        highest=len(equal) / n,
        unproven=sum(not answer.best.proven for answer in answers),
        gap=fmean(gaps),
        gap_low=low,
        gap_high=high,
        seconds=median(answer.scored.first_row.seconds for answer in valid) if valid else None,
    )
