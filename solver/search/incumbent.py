"""The best plan so far and the bounds of every tier; only this module updates them.

A tier's *cost* is its value, negated if the tier is maximised. A bound may be conditional on the costs of
the tiers above, so each tier keeps all its bounds that no other implies.

A plan that beats a bound is a bug. BoundContradiction is raised as soon as the second of the two is recorded
(docs/model.md).
"""

from __future__ import annotations

from dataclasses import dataclass
from operator import le
from typing import TYPE_CHECKING

from ...models.errors import BoundContradiction
from ..plans.outcome import Outcome, dump

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.index.cluster import Cluster
    from ..plans.objective import ObjectiveVector
    from ..record import Record


@dataclass(frozen=True)
class _Bound:
    """A lower bound on a tier's cost.

    `given` are costs of the first tiers: the bound is valid for every plan that exceeds none of them. If it
    is empty, the bound is valid for all plans.
    """

    cost: int
    given: tuple[int, ...]

    def covers(self, costs: Sequence[int]) -> bool:
        """Whether the bound is valid for every plan that exceeds none of these costs of the first tiers."""
        given = self.given
        return len(given) <= len(costs) and all(map(le, costs, given))


class Incumbent:
    """A round's `best` known plan, its `valuation`, and the bounds of its tiers."""

    def __init__(self, cluster: Cluster, best: Outcome, valuation: ObjectiveVector) -> None:
        self._cluster = cluster
        self.best, self.valuation = best, valuation
        self._position = {tier.name: k for k, tier in enumerate(valuation.tiers)}
        self._bounds: list[list[_Bound]] = [[] for _ in valuation.tiers]
        # For each tier, the lowest cost in any plan so far, and that plan. It checks unconditional bounds.
        self._best_by_tier = [(cost, best) for cost in valuation.costs]
        self._record: Record | None = None

    def report_to(self, record: Record) -> None:
        """Send every tier's value and bound to a record, now and at each change."""
        self._record = record
        self._note(*self._position)

    def _note(self, *names: str) -> None:
        if self._record is not None:
            costs = self.valuation.costs
            self._record.note({name: (self.value(name), self.bound(name, costs)) for name in names})

    def offer(self, outcome: Outcome, valuation: ObjectiveVector) -> None:
        """Record a plan, and keep it if it is better; an outcome that is not `within_limits` is ignored.

        Raises
        ------
        BoundContradiction
            If the plan beats a recorded bound.
        """
        if not valuation.within_limits:
            return
        costs = valuation.costs
        for k, bounds in enumerate(self._bounds):
            for bound in bounds:
                if costs[k] < bound.cost and bound.covers(costs):
                    raise self._contradiction(k, bound, costs[k], outcome)
            if costs[k] < self._best_by_tier[k][0]:
                self._best_by_tier[k] = costs[k], outcome
        if costs < self.valuation.costs:
            self.best, self.valuation = outcome, valuation
            self._note(*self._position)

    def add_bound(self, name: str, bound: int, given: tuple[int, ...] = ()) -> None:
        """Record a bound.

        Parameters
        ----------
        given : tuple of int
            Costs of the first tiers that a plan must not exceed for the bound to apply; empty if it applies
            to every plan.

        Raises
        ------
        BoundContradiction
            If a known plan beats the bound.
        """
        k = self._position[name]
        new = _Bound(self._signed(k, bound), given)
        costs = self.valuation.costs
        if costs[k] < new.cost and new.covers(costs):
            raise self._contradiction(k, new, costs[k], self.best)
        min_cost, outcome = self._best_by_tier[k]
        if not given and min_cost < new.cost:
            raise self._contradiction(k, new, min_cost, outcome)
        if not any(old.cost >= new.cost and old.covers(given) for old in self._bounds[k]):
            # A new list, because the threads of local search read the old one.
            undominated = [old for old in self._bounds[k] if old.cost > new.cost or not new.covers(old.given)]
            self._bounds[k] = [*undominated, new]
            self._note(name)

    def bound(self, name: str, given: Sequence[int] | None = None) -> int | None:
        """Return the tightest bound of a tier, given the higher tiers; None if there is none.

        Parameters
        ----------
        given : sequence of int, optional
            Costs of the first tiers; those of the best plan by default.
        """
        k = self._position[name]
        costs = self.valuation.costs if given is None else given
        tight = max((bound.cost for bound in self._bounds[k] if bound.covers(costs)), default=None)
        return None if tight is None else self._signed(k, tight)

    def bounds(self) -> dict[str, int]:
        """Return the bound of every tier that has one."""
        return {name: bound for name in self._position if (bound := self.bound(name)) is not None}

    def value(self, name: str) -> int:
        """Return the best plan's value of a tier."""
        return self.valuation.tiers[self._position[name]].value

    def cost_of_value(self, name: str, value: int) -> int:
        """Convert a tier's value to its cost, of which less is better."""
        return self._signed(self._position[name], value)

    def value_of_cost(self, name: str, cost: int) -> int:
        """Convert a tier's cost to its value."""
        return self._signed(self._position[name], cost)

    def contradiction(self, message: str, outcome: Outcome | None = None) -> BoundContradiction:
        """Return the error that a bound and a plan contradict each other, with all that is known."""
        details = {"tiers": self.valuation.by_name(), "bounds": self.bounds()}
        return BoundContradiction(message, {**details, **dump(self._cluster, outcome or self.best)})

    def _contradiction(self, k: int, bound: _Bound, cost: int, outcome: Outcome) -> BoundContradiction:
        value, limit = self._signed(k, cost), self._signed(k, bound.cost)
        name = self.valuation.tiers[k].name
        return self.contradiction(f"{name}: the plan attains {value}, the bound is {limit}", outcome)

    def _signed(self, k: int, value: int) -> int:
        """Turn a tier's value into its cost, or a cost into the value."""
        return -value if self.valuation.tiers[k].sense == "max" else value
