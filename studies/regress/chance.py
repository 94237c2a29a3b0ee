"""Decide whether two sets of runs of a random scheduler differ by more than chance explains.

Each tier gets an exact one-sided Mann-Whitney test, with ties, and the first tier that differs decides. With
one run on each side, this is the plain comparison of two vectors. A loss that is unlikely to be chance, but
not unlikely enough to fail, is *in doubt*, and calls for more runs.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from math import comb, inf
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.inputs.suite import INDEPENDENT_TIERS, SUITE_TIERS
from ...models.tiers import kind_of
from .judge import Difference

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from ...models.inputs.suite import KnownTier

    Runs = Sequence[Sequence[float]]
    """The value of each tier in each run."""

LEVEL: Final = 1 / 5000
"""The largest probability with which an unchanged scheduler fails one test of one tier."""
DOUBT: Final = 1 / 40
"""The same for a doubt. Against 10 steady runs, a loss in 5 of 10 raises one."""


def probability_of_costs(recorded: Sequence[float], current: Sequence[float]) -> float:
    """Return the share of all splits of the runs in which the `current` costs rank at least as high."""
    pooled = sorted([*recorded, *current])
    rank = {
        cost: bisect_left(pooled, cost) + bisect_right(pooled, cost) for cost in pooled
    }  # doubled midranks
    # `ways[k, total]` counts the choices of k runs whose ranks have that sum.
    ways = np.zeros((len(current) + 1, 2 * len(pooled) * len(current) + 1))
    ways[0, 0] = 1
    for cost in pooled:
        ways[1:, rank[cost] :] += ways[:-1, : -rank[cost]].copy()
    return float(ways[-1, sum(rank[cost] for cost in current) :].sum() / ways[-1].sum())


def _is_higher(recorded: Sequence[float], current: Sequence[float]) -> bool:
    """Whether costs have risen. With too few runs to reach `LEVEL`, all of them must have."""
    if max(current) <= min(recorded):
        return False
    if 1 / comb(len(recorded) + len(current), len(current)) > LEVEL:
        return min(current) > max(recorded)
    return probability_of_costs(recorded, current) <= LEVEL


def _costs(tier: KnownTier, position: int, runs: Runs) -> list[float]:
    return [-run[position] if tier.sense == "max" else run[position] for run in runs]


def _deciding(tiers: Sequence[KnownTier], recorded: Runs, current: Runs) -> tuple[Difference | None, str]:
    """Return the difference that decides, and the first tier before it whose loss is in doubt."""
    gain, doubtful = None, ""
    for position, tier in enumerate(tiers):
        before, now = (_costs(tier, position, runs) for runs in (recorded, current))
        if gain and tier.name not in INDEPENDENT_TIERS:
            continue
        if _is_higher(before, now):
            return Difference(tier.name, is_worse=True), ""
        if _is_higher(now, before):
            gain = gain or Difference(tier.name, is_worse=False)
            if tier.name not in SUITE_TIERS:  # more pods or fewer victims may cost preferences
                break
        elif not doubtful and _is_doubtful(before, now):
            doubtful = tier.name
    if gain and (violating := _more_violations(tiers, recorded, current, _is_higher)):
        return Difference(violating, is_worse=True), ""
    return gain, doubtful or _more_violations(tiers, recorded, current, _is_doubtful)


def _more_violations(
    tiers: Sequence[KnownTier],
    recorded: Runs,
    current: Runs,
    has_risen: Callable[[Sequence[float], Sequence[float]], bool],
) -> str:
    """If the total of PDB violations has risen, return the tier whose mean rose most."""
    positions = [k for k, tier in enumerate(tiers) if kind_of(tier.name) == "violations"]
    before, now = (np.array(runs)[:, positions] for runs in (recorded, current))
    if not has_risen(before.sum(axis=1).tolist(), now.sum(axis=1).tolist()):
        return ""
    return tiers[positions[np.argmax(now.mean(axis=0) - before.mean(axis=0))]].name


def _is_doubtful(recorded: Sequence[float], current: Sequence[float]) -> bool:
    return max(current) > min(recorded) and probability_of_costs(recorded, current) <= DOUBT


def first_significant(tiers: Sequence[KnownTier], recorded: Runs, current: Runs) -> Difference | None:
    """Return the first tier that is worse or better beyond chance.

    No gain excuses more PDB violations, and one in the `SUITE_TIERS` no loss in the `INDEPENDENT_TIERS`.
    """
    return _deciding(tiers, recorded, current)[0]


def tier_in_doubt(tiers: Sequence[KnownTier], recorded: Runs, current: Runs) -> str:
    """Return the first tier whose loss is in doubt, or an empty string."""
    return _deciding(tiers, recorded, current)[1]


def is_settled(tiers: Sequence[KnownTier], recorded: Runs, current: Runs, planned: int) -> bool:
    """Whether no tier can differ or be in doubt any more, whatever the rest of the `planned` runs give."""
    rest = planned - len(current)
    for position, tier in enumerate(tiers):
        before, now = (_costs(tier, position, runs) for runs in (recorded, current))
        worst, best = now + [inf] * rest, now + [-inf] * rest
        if _is_higher(before, worst) or _is_doubtful(before, worst) or _is_higher(best, before):
            return False
    return True
