"""Add up the search histories of a round's independent parts into the history of the round.

A history is a list of *points*, each a tier's value and bound at some time. The round's bound for a tier is
the sum of the parts' bounds while every part has proven the higher tiers, and otherwise the sum of their
trivial bounds. The final bounds (`search.bounds_of_parts`) can be tighter.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from ...models.search_point import SearchPoint

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..plans.objective import TierValue


@dataclass(frozen=True)
class PartRecord:
    """A part's points in the round's time, and each tier's initial value and unconditional bound."""

    points: Sequence[SearchPoint]
    initial_values: Mapping[str, int]
    trivial_bounds: Mapping[str, int]


def added_up(base: Sequence[TierValue], parts: Sequence[PartRecord]) -> list[SearchPoint]:
    """Return the round's points; `base` has the empty plan's values, which every part's values include."""
    totals = {tier.name: _TierTotal(tier, parts) for tier in base}
    events = sorted(
        (
            (point.seconds, k, number)
            for k, part in enumerate(parts)
            for number, point in enumerate(part.points)
        ),
    )
    points: list[SearchPoint] = []
    for position, (seconds, k, number) in enumerate(events):
        point = parts[k].points[number]
        totals[point.tier].update(k, point)
        # Report only after the last of several simultaneous points.
        if position + 1 < len(events) and events[position + 1][0] == seconds:
            continue
        proven_above = True
        for tier in totals.values():
            value, bound = tier.value_and_bound(proven_above)
            proven_above &= tier.proven
            if tier.reported != (value, bound):
                tier.reported = value, bound
                points.append(SearchPoint(seconds=seconds, tier=tier.name, value=value, bound=bound))
    return points


class _TierTotal:
    """One tier summed over the parts; `reported` is its last value and bound."""

    def __init__(self, base: TierValue, parts: Sequence[PartRecord]) -> None:
        self.name, self._sense, self._base = base.name, base.sense, base.value
        self._trivial_bounds = [part.trivial_bounds[self.name] for part in parts]
        self._values = [part.initial_values[self.name] for part in parts]
        self._bounds = list(self._trivial_bounds)
        self._value = sum(self._values)
        self._bound = sum(self._bounds)
        self._trivial_bound = sum(self._trivial_bounds)
        self._unproven_parts = sum(v != b for v, b in zip(self._values, self._bounds, strict=True))
        self.reported: tuple[int, int] | None = None

    def update(self, k: int, point: SearchPoint) -> None:
        """Update a part's value and bound."""
        bound = self._trivial_bounds[k] if point.bound is None else point.bound
        self._value += point.value - self._values[k]
        self._bound += bound - self._bounds[k]
        if self._values[k] != self._bounds[k]:
            self._unproven_parts -= 1
        if point.value != bound:
            self._unproven_parts += 1
        self._values[k], self._bounds[k] = point.value, bound

    @property
    def proven(self) -> bool:
        """Whether every part attains its bound."""
        return not self._unproven_parts

    def value_and_bound(self, proven_above: bool) -> tuple[int, int]:
        """Return the round's value and bound; `proven_above` says whether all higher tiers are proven."""
        repeated_base = self._base * (len(self._values) - 1)
        bound = (self._bound if proven_above else self._trivial_bound) - repeated_base
        return self._value - repeated_base, bound if self._sense == "max" else max(0, bound)
