"""The search history: each change of a tier's value or bound."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ..models.search_point import SearchPoint
from .deadline import monotonic

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ..models.plan import Tier

MOST_POINTS: Final = 64
"""Maximum number of points per tier in a plan."""


class Record:
    """Collects points during a search, in seconds since `start` on a monotonic `clock`."""

    def __init__(self, start: float, clock: Callable[[], float] = monotonic) -> None:
        self._start = start
        self._clock = clock
        self._points: dict[str, list[SearchPoint]] = defaultdict(list)

    def note(self, known: Mapping[str, tuple[int, int | None]]) -> None:
        """Add a point, with one timestamp, for each tier whose value or bound changed."""
        seconds = round(self._clock() - self._start, 3)
        for tier, (value, bound) in known.items():
            found = self._points[tier]
            if not found or (found[-1].value, found[-1].bound) != (value, bound):
                found.append(SearchPoint(seconds=seconds, tier=tier, value=value, bound=bound))

    def points(self) -> tuple[SearchPoint, ...]:
        """Return the thinned points, tier by tier."""
        return tuple(point for found in self._points.values() for point in thinned(found))


def thinned(points: Sequence[SearchPoint], most: int = MOST_POINTS) -> list[SearchPoint]:
    """Keep at most `most` points: the first, and the last in each of `most` - 1 equal time slices."""
    if len(points) <= most:
        return list(points)
    first, *others = points
    width = (points[-1].seconds - first.seconds) / (most - 1) or 1.0
    slices = {min(most - 2, int((point.seconds - first.seconds) / width)): point for point in others}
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
    kept: list[SearchPoint] = []
    for tier in tiers:
        found = by_tier[tier.name]
        if not found:
            continue
        end = max(round(seconds, 3), found[-1].seconds)
        last = SearchPoint(seconds=end, tier=tier.name, value=tier.value, bound=tier.bound)
        if last != found[-1]:
            found.append(last)
        known = {(point.value, point.bound) for point in found}
        if len(known) > 1 or tier.value != tier.bound:
            kept += thinned(found)
    return tuple(sorted(kept, key=lambda point: point.seconds))
