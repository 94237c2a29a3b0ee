"""How far a scheduler is behind the best known plan, tier by tier.

The objective is lexicographic, so a tier's gap is defined only for instances whose earlier tiers are equal.
The gap is the absolute difference between the best-known value and the scheduler's. It is in the tier's own
unit, because a relative gap is undefined at 0. If this or an earlier tier is unproven, the gap to the optimum
may differ; `TierGap.unproven` counts such instances. A failed or invalid run counts as placing no pod.

The confidence interval of the mean is over instances (`intervals`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from ...models.results.study_report import TierGap
from ...models.tiers import priority_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...models.results.study_row import StudyRow
    from ..results import CaseResults
    from .intervals import Intervals


class _Gap(NamedTuple):
    """One instance's gap in a tier: the best run's row, the difference, and whether the best is proven."""

    row: StudyRow
    size: int
    proven: bool


def gaps(answers: Sequence[CaseResults], intervals: Intervals) -> tuple[TierGap, ...]:
    """Return the gap of each tier by scheduler, variant and family, in order of first appearance."""
    grouped: dict[tuple[str, str, str, str], list[_Gap]] = {}
    for answer in answers:
        for gap in _instance_gaps(answer):
            key = answer.scheduler, answer.variant, answer.family, gap.row.tier or ""
            grouped.setdefault(key, []).append(gap)
    return tuple(_summary(*key, tier_gaps, intervals) for key, tier_gaps in grouped.items())


def _instance_gaps(answer: CaseResults) -> Iterator[_Gap]:
    """Yield the gaps of the tiers down to the first in which the schedulers differ."""
    proven = True
    for number, best in enumerate(answer.best.tiers if answer.best.valid else ()):
        value = answer.scored.tiers[number].value if answer.scored.valid else 0
        size = abs((best.value or 0) - (value or 0))
        proven &= bool(best.proven)
        yield _Gap(best, size, proven)
        if size:
            return


def _summary(
    scheduler: str, variant: str, family: str, tier: str, tier_gaps: Sequence[_Gap], intervals: Intervals
) -> TierGap:
    sizes = [gap.size for gap in tier_gaps]
    low, high = intervals.of_mean(sizes, 0, are_counts=True)
    return TierGap(
        variant=variant,
        family=family,
        scheduler=scheduler,
        tier=tier,
        priority=priority_of(tier),
        sense=tier_gaps[0].row.sense or "max",
        n=len(tier_gaps),
        unproven=sum(not gap.proven for gap in tier_gaps),
        mean=sum(sizes) / len(sizes),
        low=low,
        high=high,
        largest=max(sizes),
    )
