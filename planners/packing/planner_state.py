"""The base class of the planners' search states, which separates counted bounds from derived ones."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import TYPE_CHECKING

from ...outcomes.bound import Bound, Source
from ...solver.search.state import SearchState

if TYPE_CHECKING:
    from collections.abc import Sequence


class PlannerState(SearchState, ABC):
    """A state whose `trivial_bound` may rely on filters or a model, and so can be withdrawn."""

    @abstractmethod
    def counted_bound(self, name: str) -> int:
        """Return a tier's bound that relies on nothing: all pods, all nodes, or zero cost."""

    def bound(self, name: str, given: Sequence[int] | None = None) -> int:
        """Return a tier's tightest known bound, given some costs above it; by default the best plan's."""
        if self.incumbent.bound(name, ()) is None:
            self.incumbent.add_bound(Bound(name, self.counted_bound(name), Source.COUNTING))
            self.incumbent.add_bound(Bound(name, self.trivial_bound(name), Source.FEASIBLE_NODES))
        return super().bound(name, given)

    def bounds(self) -> dict[str, Bound]:
        """Return the best plan's bound in every tier."""
        for tier in self.incumbent.valuation.tiers:
            self.bound(tier.name)
        return self.incumbent.bounds()
