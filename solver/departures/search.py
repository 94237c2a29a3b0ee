"""Bounds of eviction tiers by column generation over victim sets, and packings near them."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .columns import departures_of
from .dive import dive
from .params import DEFAULT

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...encoders.problem import Problem
    from ..deadline import Deadline
    from .columns import Departures
    from .params import DepartureParams


@dataclass
class Departing:
    """The search in one problem."""

    problem: Problem
    params: DepartureParams = DEFAULT
    _known: tuple[tuple[tuple[str, int], ...], Departures | None] | None = field(default=None, init=False)

    def bound(
        self, name: str, fixed: Sequence[tuple[str, int]], attained: int, until: Deadline
    ) -> int | None:
        """Bound a tier given the fixed ones, up to the value attained; None if no bound is available."""
        if until.expired or not name.startswith(("evicted", "violations")):
            return None
        departures = self._departures(fixed)
        if departures is None or name not in departures.kinds.tiers:
            return None
        return departures.bound(name, dict(fixed), until, attained)

    def plan(
        self, name: str, fixed: Sequence[tuple[str, int]], until: Deadline
    ) -> tuple[list[tuple[int, Sequence[int]]], Mapping[int, int]] | None:
        """Round the master's solution; return each pod's node and classes, and the victims by class."""
        departures = self._departures(fixed)
        if departures is None or name not in departures.kinds.tiers:
            return None
        departures.bound(name, dict(fixed), until.fraction(0.4), len(self.problem.cluster.pods))
        departures.forget(self.params.most_excess)
        if (columns := dive(departures, name, dict(fixed), until)) is None:
            return None
        places, leaving = [], Counter[int]()
        for node, column in columns.items():
            for classes, count in zip(departures.demand.classes, column.pods, strict=True):
                places += [(node, classes)] * count
            steps = departures.choices.steps(column.kind, column.choice)
            for step, victims in zip(steps, departures.by_ladder(column.kind, node), strict=True):
                leaving.update([v.index for v in victims for _ in v.pods][:step])
        return places, leaving

    def _departures(self, fixed: Sequence[tuple[str, int]]) -> Departures | None:
        """Return the column generator for the fixed `scheduled` tiers and the tiers fixed at 0."""
        placed = tuple((name, value) for name, value in fixed if name.startswith("scheduled") or not value)
        if self._known is None or self._known[0] != placed:
            self._known = placed, departures_of(self.problem, dict(fixed), self.params)
        return self._known[1]
