"""The base class through which a planner runs the node relaxation's methods on its choice of nodes.

The *node relaxation* is the solver's column generation over the packings of single nodes. It runs in a
compiled *kernel*, and minimises the costs of a `PricedModel`. This class converts between those costs and the
planner's *tiers*, the terms of its lexicographic objective. Subclasses supply the model.

A tier's *value* is what the planner reports, such as placed pods or a price. The model's *cost* is always
minimised, and its prices are rounded down to a coarser unit. So a value only limits the cost from above.
"""

from __future__ import annotations

from abc import abstractmethod
from typing import TYPE_CHECKING, Final

from ...solver.kernel import relaxation as relaxation_kernel
from ...solver.kernel.compiler import load_kernel
from ...solver.node_relaxation.relaxation import NodeRelaxation
from ...solver.search.draft_methods import Patterns
from ...solver.search.relaxation_methods import ColumnGeneration, IntegerProgram
from ...solver.search.relaxed_problem import RelaxedProblem

if TYPE_CHECKING:
    from ...outcomes.bound import Source
    from ...solver.search.scheduler import Method
    from ...solver.search.state import SearchState
    from .priced_model import PricedModel

# The scheduler's weights for column generation, patterns and the integer program. They are lower if pods may
# move: the model omits the order of moves and their rules, so its solutions often fail the replay.
_WEIGHTS: Final = 3.0, 2.5, 0.5
_WEIGHTS_WITH_MOVES: Final = 1.0, 0.6, 0.15


class PricedSearch(RelaxedProblem):
    """Runs the node relaxation on a choice among nodes that each have a price, in money.

    A subclass may return different models over time, for example with fewer nodes for sale once a cheap plan
    is known. Each model gets its own relaxation.
    """

    def __init__(self, state: SearchState) -> None:
        super().__init__(state)
        self._relaxations: dict[PricedModel, NodeRelaxation] = {}

    @abstractmethod
    def model(self, tier: int) -> PricedModel:
        """Return the model of a tier for which `has_model_for` is true."""

    def methods(self) -> list[Method]:
        """Return the methods of the relaxation."""
        columns, patterns, integer = _WEIGHTS if self.state.problem.mobility is None else _WEIGHTS_WITH_MOVES
        return [ColumnGeneration(self, columns), Patterns(self, patterns), IntegerProgram(self, integer)]

    def start_relaxation(self, tier: int) -> NodeRelaxation | None:
        """Return a tier's relaxation, creating it if needed; None if the kernel is unavailable."""
        priced = self.model(tier)
        if priced not in self._relaxations and (
            kernel := load_kernel(relaxation_kernel, self.state.deadline, optional=not self.state.is_large)
        ):
            array_model = priced.model
            self._relaxations[priced] = NodeRelaxation(array_model, kernel, self.state.options.seed)
        return self._relaxations.get(priced)

    def relaxation(self, tier: int) -> NodeRelaxation | None:
        """Return a tier's relaxation if it has been created."""
        if not self._relaxations or not self.has_model_for(tier):
            return None
        return self._relaxations.get(self.model(tier))

    def costs(self, tier: int) -> tuple[int, ...]:
        """Return the best plan's costs in the model's tiers, down to and including `tier`."""
        priced = self.model(tier)
        modelled_tiers = priced.choice.tier_names
        next_tier = tier + 1
        values = self.state.values_above(next_tier)
        return tuple(
            priced.max_cost_of_value(name, value) for name, value in values if name in modelled_tiers
        )

    def add_bound(self, tier: int, cost: int, source: Source) -> None:
        """Record a lower bound on a tier's cost as a bound on its value."""
        state, name = self.state, self.state.names[tier]
        # `state.costs` may be those of a *candidate*: a solution of local search that has not been replayed.
        # An invalid candidate can cost less than a true bound, which would make the tier's gap negative. So
        # the bound is capped at the candidate's cost, which only weakens it.
        has_candidate = state.costs != state.incumbent.valuation.costs
        if has_candidate:
            cost = min(cost, self.costs(tier)[-1])
        value_bound = self.model(tier).bound(name, cost)
        state.add_bound(name, value_bound, state.values_above(tier), source)
