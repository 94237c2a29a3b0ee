"""Wins, ties and losses of every scheduler against every other, with the sign test.

Two schedulers are compared lexicographically on each instance that both have run (`results.outcome`), so the
test is paired. A *matchup* is the result for one pair of schedulers under one variant of the settings, either
overall or on one family of instances. The overall p-values are adjusted together, and so are the families'.
"""

from __future__ import annotations

from collections import Counter
from itertools import combinations
from typing import TYPE_CHECKING

from ...models.results.study_report import Matchup
from ..results import best_runs, deciding_tiers, decision
from .contests import holm, sign_test

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..results import Result

_Outcomes = dict[tuple[str, str | None, str, str], list[tuple[int | None, str]]]
"""The outcomes, each with its deciding tier, by (variant, family, first scheduler, second scheduler).

A family of None means all. An outcome is 1 if the first scheduler wins, 0 for a tie, -1 if it loses, and None
if the tiers differ.
"""


def matchups(results: Sequence[Result], tiers: Sequence[str] = ()) -> tuple[Matchup, ...]:
    """Return the matchups of each variant overall, then by family if the study has several.

    Users' schedulers come first, so that they are the subject of their rows. Any `tiers` replace the ranking.
    """
    sort_rank = {"greedy": 1, "optimal": 2}
    names = sorted(
        dict.fromkeys(r.first_row.scheduler for r in results), key=lambda name: sort_rank.get(name, 0)
    )
    overall: _Outcomes = {}
    by_family: _Outcomes = {}
    cases = best_runs(results)
    for first, second in combinations(names, 2):
        for (variant, _), runs in cases.items():
            if first in runs and second in runs:
                result = decision(runs[first], runs[second], tiers)
                overall.setdefault((variant, None, first, second), []).append(result)
                by_family.setdefault((variant, runs[first].family, first, second), []).append(result)
    several_families = len({result.family for result in results}) > 1
    return (*_with_p_values(overall), *(_with_p_values(by_family) if several_families else ()))


def _with_p_values(outcomes: _Outcomes) -> list[Matchup]:
    tallies = {key: Counter(outcome for outcome, _ in each) for key, each in outcomes.items()}
    p_values = [sign_test(counts[1], counts[-1]) for counts in tallies.values()]
    adjusted = holm([1.0 if p is None else p for p in p_values])
    return [
        Matchup(
            variant=variant,
            family=family,
            first=first,
            second=second,
            n=counts[1] + counts[0] + counts[-1],
            wins=counts[1],
            ties=counts[0],
            losses=counts[-1],
            incomparable=counts[None],
            p=p,
            decided_by=deciding_tiers(name for _, name in outcomes[variant, family, first, second]),
            adjusted_p=None if p is None else adjusted_p,
        )
        for ((variant, family, first, second), counts), p, adjusted_p in zip(
            tallies.items(), p_values, adjusted, strict=True
        )
    ]
