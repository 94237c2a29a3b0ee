"""Add up the values and bounds of a round's independent parts. `search` shows why that is exact."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from ...models.search_point import SearchPoint

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ...outcomes.objective import TierValue


class PartTiers(NamedTuple):
    """A part's value, bound and unconditional bound in each tier."""

    values: dict[str, int]
    bounds: dict[str, int]
    trivial_bounds: Mapping[str, int]


def total(base: int, amounts: Iterable[int]) -> int:
    """Add up a tier over the parts. Each includes `base`, the empty plan's value, which counts only once."""
    return base + sum(amount - base for amount in amounts)


def totals(base: Sequence[TierValue], parts: Sequence[PartTiers]) -> Iterator[tuple[str, int, int]]:
    """Yield the name, value and bound of each tier of the round, given the tiers of the empty plan."""
    unproven: set[int] = set()
    for tier in base:
        # If another part can still improve in a tier above, part k may get worse in it at no total cost. Its
        # bound assumes that it does not, so it no longer applies.
        bounds = [
            (part.trivial_bounds if unproven - {k} else part.bounds)[tier.name]
            for k, part in enumerate(parts)
        ]
        values = [part.values[tier.name] for part in parts]
        unproven |= {k for k, value in enumerate(values) if value != bounds[k]}
        bound = total(tier.value, bounds)
        yield tier.name, total(tier.value, values), bound if tier.sense == "max" else max(0, bound)


def added_up(
    base: Sequence[TierValue], parts: Sequence[PartTiers], points: Iterable[tuple[float, int, SearchPoint]]
) -> Iterator[SearchPoint]:
    """Yield the round's history. Each of `points`, with its time in the round, updates one of the `parts`."""
    previous: list[tuple[str, int, int]] = []
    for seconds, simultaneous in groupby(sorted(points, key=lambda each: each[0]), lambda each: each[0]):
        for _, k, point in simultaneous:
            values, bounds, trivial_bounds = parts[k]
            values[point.tier] = point.value
            bounds[point.tier] = trivial_bounds[point.tier] if point.bound is None else point.bound
        current = list(totals(base, parts))
        for tier, value, bound in (each for each in current if each not in previous):
            yield SearchPoint(seconds=seconds, tier=tier, value=value, bound=bound)
        previous = current
