"""Combine the progress reports of a round's parts."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ..options import Progress


class CombinedProgress:
    """Adds up the values and bounds that the parts report, to give those of the whole round.

    `base` has each tier's value for the empty plan. Every part's values include it, but the sum counts it
    once.
    """

    def __init__(self, names: Sequence[str], base: Mapping[str, int], parts: int) -> None:
        self._base = base
        self._parts = parts
        self._incumbents: dict[str, dict[int, int]] = {name: {} for name in names}
        self._bounds: dict[str, dict[int, int]] = {name: {} for name in names}

    def record(self, part: int, progress: Progress) -> Progress:
        """Record a part's progress and return that of the round."""
        if progress.incumbent is not None:
            self._incumbents[progress.tier][part] = progress.incumbent
        if progress.bound is not None:
            self._bounds[progress.tier][part] = progress.bound
        return replace(
            progress,
            incumbent=self._sum(progress.tier, self._incumbents),
            bound=self._sum(progress.tier, self._bounds),
        )

    def record_result(self, part: int, values: Mapping[str, int], bounds: Mapping[str, int]) -> None:
        """Record a part's result: each tier's value and bound."""
        for name in self._incumbents:
            self._incumbents[name][part] = values[name]
            self._bounds[name][part] = bounds[name]

    def _sum(self, tier: str, values: Mapping[str, Mapping[int, int]]) -> int | None:
        """Return a tier's total over the parts, or None until every part has reported it."""
        base, reported = self._base[tier], values[tier]
        return base + sum(v - base for v in reported.values()) if len(reported) == self._parts else None
