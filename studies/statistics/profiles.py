"""Performance profiles of the time to proof.

A problem is an instance and seed that every variant has run. A variant's cost is its time to proof, or
infinite without a proof, and its ratio is that cost over the smallest. The profile ρ(τ) is the share of all
problems, including unproven ones, with a ratio of at most τ. Times are at least one millisecond, the clock's
resolution.

Source: Dolan and Moré, "Benchmarking Optimization Software with Performance Profiles", Mathematical
Programming 91 (2002). With more than two variants, profiles do not rank those behind the best (Gould and
Scott, ACM TOMS 43, 2016).
"""

from __future__ import annotations

from math import inf, isfinite
from typing import TYPE_CHECKING, Final

from ...models.results.study_report import Profile, ProfilePoint

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..results import Result

_RESOLUTION: Final = 0.001


def profiles(results: Sequence[Result]) -> tuple[Profile, ...]:
    """Return the profile of each variant; none if there are fewer than two."""
    costs: dict[str, dict[tuple[str, int | None], float]] = {}
    for result in results:
        row = result.first_row
        if row.scheduler == "optimal":
            cost = max(row.seconds, _RESOLUTION) if result.proven else inf
            costs.setdefault(row.variant, {})[row.instance, row.seed] = cost
    if len(costs) < 2:
        return ()
    first, *others = costs.values()
    problems = [problem for problem in first if all(problem in other for other in others)]
    fastest = {
        problem: min(variant_costs[problem] for variant_costs in costs.values()) for problem in problems
    }
    return tuple(
        _profile(
            variant,
            [variant_costs[p] / fastest[p] for p in problems if isfinite(variant_costs[p])],
            len(problems),
        )
        for variant, variant_costs in costs.items()
    )


def _profile(variant: str, ratios: Sequence[float], n: int) -> Profile:
    """Return the curve of the ratios of those problems that are proven."""
    points = [
        ProfilePoint(ratio=ratio, share=sum(other <= ratio for other in ratios) / n)
        for ratio in sorted(set(ratios))
    ]
    return Profile(variant=variant, n=n, proven=len(ratios), points=tuple(points))
