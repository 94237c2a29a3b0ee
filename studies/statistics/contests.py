"""Compare a study's variants pairwise: wins, ties and losses, with the sign test.

A *variant* is a named set of scheduling settings, and a *contest* is the comparison of two of them.

Two variants are compared lexicographically on each instance that both have run (`results.outcome`). Seeds are
not independent samples: an instance is a win for the variant that is better for more seeds, so n counts
instances. Instances whose tier names differ between the variants are skipped.

The two-sided sign test excludes ties: p = min(1, 2 · P(X ≤ min(wins, losses))), with X binomial(wins +
losses, 1/2).

Sources: Dixon and Mood, "The Statistical Sign Test", JASA 41 (1946); Holm, "A Simple Sequentially Rejective
Multiple Test Procedure", Scandinavian Journal of Statistics 6 (1979).
"""

from __future__ import annotations

from functools import cache
from itertools import combinations
from typing import TYPE_CHECKING

from ...models.results.study_report import Contest
from ..results import deciding_tiers, decision

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..results import Result

_VariantRuns = dict[str, dict[int | None, "Result"]]
"""The runs of one variant, by instance and seed."""


def contests(
    results: Sequence[Result], weights: Mapping[str, str] | None = None, tiers: Sequence[str] = ()
) -> tuple[Contest, ...]:
    """Return the contest of every two variants, for each scheduler.

    `weights` has each variant's `weightBy`. Variants that weight pods differently are not compared. Any
    `tiers` replace the ranking.
    """
    runs: dict[str, dict[str, _VariantRuns]] = {}
    for result in results:
        row = result.first_row
        variant_runs = runs.setdefault(row.scheduler, {}).setdefault(row.variant, {})
        variant_runs.setdefault(row.instance, {})[row.seed] = result
    unadjusted = [
        _contest(scheduler, first, second, variants, tiers)
        for scheduler, variants in runs.items()
        for first, second in combinations(variants, 2)
        if weights is None or weights.get(first) == weights.get(second)
    ]
    adjusted = holm([1.0 if item.p is None else item.p for item in unadjusted])
    return tuple(
        item if item.p is None else item.model_copy(update={"adjusted_p": p})
        for item, p in zip(unadjusted, adjusted, strict=True)
    )


@cache
def sign_test(wins: int, losses: int) -> float | None:
    """Return the two-sided p of the sign test; None without a decided case."""
    if not wins + losses:
        return None
    from scipy import stats

    return float(stats.binomtest(wins, wins + losses).pvalue)


def holm(p_values: Sequence[float]) -> list[float]:
    """Adjust p-values so that they bound the probability of any false rejection. SciPy lacks this method."""
    adjusted = list(p_values)
    largest = 0.0
    for rank, index in enumerate(sorted(range(len(p_values)), key=p_values.__getitem__)):
        largest = max(largest, min(1.0, (len(p_values) - rank) * p_values[index]))
        adjusted[index] = largest
    return adjusted


def _contest(
    scheduler: str, first: str, second: str, variants: Mapping[str, _VariantRuns], tiers: Sequence[str]
) -> Contest:
    balances = []  # for each instance, the seeds that `first` wins minus those that it loses
    incomparable = 0
    deciding: list[str] = []
    for instance in variants[first].keys() & variants[second].keys():
        first_runs, second_runs = variants[first][instance], variants[second][instance]
        seeds = first_runs.keys() & second_runs.keys()
        decisions = [decision(first_runs[seed], second_runs[seed], tiers) for seed in seeds]
        outcomes = [outcome for outcome, _ in decisions]
        deciding += (name for _, name in decisions)
        if None in outcomes:
            incomparable += 1
        elif outcomes:
            balances.append(outcomes.count(1) - outcomes.count(-1))
    wins = sum(balance > 0 for balance in balances)
    losses = sum(balance < 0 for balance in balances)
    return Contest(
        scheduler=scheduler,
        first=first,
        second=second,
        n=len(balances),
        wins=wins,
        ties=len(balances) - wins - losses,
        losses=losses,
        incomparable=incomparable,
        p=sign_test(wins, losses),
        decided_by=deciding_tiers(deciding),
    )
