"""The search history: each change of a tier's value or bound."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ..models.search_point import SearchPoint
from ..runtime.deadline import monotonic

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ..models.plan import Tier

MAX_POINTS: Final = 64
"""Maximum number of points per tier in a plan."""


class Record:
    """Collects the search history. Each point is timed in seconds since `start`, on a monotonic `clock`."""

    def __init__(self, start: float, clock: Callable[[], float] = monotonic) -> None:
        self._start = start
        self._clock = clock
        self._points: dict[str, list[SearchPoint]] = defaultdict(list)

    def note(self, values: Mapping[str, tuple[int, int | None]]) -> None:
        """Add a point, with one timestamp, for each tier whose value or bound changed."""
        seconds = round(self._clock() - self._start, 3)
        for tier, (value, bound) in values.items():
            points = self._points[tier]
            if not points or (points[-1].value, points[-1].bound) != (value, bound):
                points.append(SearchPoint(seconds=seconds, tier=tier, value=value, bound=bound))

    def points(self) -> tuple[SearchPoint, ...]:
        """Return the thinned points, tier by tier."""
        return tuple(point for points in self._points.values() for point in thinned(points))


def thinned(points: Sequence[SearchPoint], max_points: int = MAX_POINTS) -> list[SearchPoint]:
    """Keep at most `max_points`: the first point, and the last point in each of equally long time slices."""
    if len(points) <= max_points:
        return list(points)
    first, *others = points
    width = (points[-1].seconds - first.seconds) / (max_points - 1) or 1.0
    # A later point of a slice overwrites the earlier ones.
    slices = {min(max_points - 2, int((point.seconds - first.seconds) / width)): point for point in others}
    return [first, *slices.values()]


def progress_of(
    points: Iterable[SearchPoint], tiers: Sequence[Tier], seconds: float
) -> tuple[SearchPoint, ...]:
    """Return a plan's history, omitting tiers that were proven from the start.

    `points` are chronological within each tier. Each tier ends with its final value and bound at `seconds`.
    """
    by_tier: dict[str, list[SearchPoint]] = defaultdict(list)
    for point in points:
        by_tier[point.tier].append(point)
    history: list[SearchPoint] = []
    for tier in tiers:
        tier_points = by_tier[tier.name]
        if not tier_points:
            continue
        end = max(round(seconds, 3), tier_points[-1].seconds)
        last = SearchPoint(seconds=end, tier=tier.name, value=tier.value, bound=tier.bound)
        if last != tier_points[-1]:
            tier_points.append(last)
        distinct = {(point.value, point.bound) for point in tier_points}
        if len(distinct) > 1 or tier.value != tier.bound:
            history += thinned(tier_points)
    return tuple(sorted(history, key=lambda point: point.seconds))
