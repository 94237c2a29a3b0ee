"""The best plan so far and the bounds of every tier; only this module updates them.

A tier's *cost* is its value, negated if the tier is maximised. A bound may be conditional on the costs of
the tiers above, so each tier keeps all its bounds that no other implies.

A plan that beats a bound reveals a bug. As soon as the second of the two is recorded, the bound is
*withdrawn*, with all others of its source (docs/proof.md).
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.errors import BoundContradiction
from ...models.extensions import blamed
from ...outcomes.bound import Bound, Source
from ...outcomes.measures.custom_tiers import reported_bound
from ...outcomes.outcome import Outcome, dump
from ...outcomes.trivial_bounds import counted_bounds
from ..failures import is_strict, report

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...framework.index.cluster import Cluster
    from ...outcomes.objective import ObjectiveVector
    from ..record import Record


class Incumbent:
    """A round's `best` known plan, its `valuation`, and the bounds of its tiers.

    `withdrawn` has the sources that gave a wrong bound. Their later bounds are ignored.
    """

    def __init__(self, cluster: Cluster, best: Outcome, valuation: ObjectiveVector) -> None:
        self._cluster = cluster
        self.best, self.valuation = best, valuation
        self._position = {tier.name: k for k, tier in enumerate(valuation.tiers)}
        self._bounds: list[list[Bound]] = [[] for _ in valuation.tiers]
        self.withdrawn: frozenset[Source] = frozenset()
        # For each tier, the lowest cost in any plan so far, and that plan. It checks unconditional bounds.
        self._best_by_tier = [(cost, best) for cost in valuation.costs]
        self._record: Record | None = None

    @classmethod
    def inheriting(
        cls, cluster: Cluster, outcome: Outcome, valuation: ObjectiveVector, bounds: Mapping[str, Bound]
    ) -> Incumbent:
        """Return a round's outcome with those of another plan's `bounds` whose assumptions it meets.

        An inadmissible outcome of greedy may beat a true bound. No plan then matches it down to that tier, so
        its values from there on are bounds too.
        """
        incumbent, costs = cls(cluster, outcome, valuation), valuation.costs
        is_unmatched = False
        for k, (name, counted) in enumerate(counted_bounds(cluster, valuation.by_name()).items()):
            bound = bounds[name]
            is_unmatched |= not outcome.admissible and incumbent._beats(costs, bound)
            if is_unmatched:
                bound = Bound(name, incumbent.value(name), Source.UNMATCHED_OUTCOME, costs[:k])
            incumbent.add_bound(counted)
            incumbent.add_bound(bound)
        return incumbent

    def report_to(self, record: Record) -> None:
        """Send every tier's value and bound to a record, now and at each change."""
        self._record = record
        self._note(*self._position)

    def _note(self, *names: str) -> None:
        if self._record is not None:
            costs = self.valuation.costs
            self._record.note(
                {name: (self.value(name), reported_bound(name, self.bound(name, costs))) for name in names}
            )

    def offer(self, outcome: Outcome, valuation: ObjectiveVector) -> None:
        """Record a plan, and keep it if it is better; an outcome that is not `within_limits` is ignored."""
        if not valuation.within_limits:
            return
        costs = valuation.costs
        for k, bounds in enumerate(self._bounds):
            for bound in bounds:
                if self._beats(costs, bound):
                    self._refute(bound, costs[k], outcome)
            if costs[k] < self._best_by_tier[k][0]:
                self._best_by_tier[k] = costs[k], outcome
        if costs < self.valuation.costs:
            self.best, self.valuation = outcome, valuation
            self._note(*self._position)

    def add_bound(self, new: Bound) -> bool:
        """Record a bound, or withdraw it if a known plan beats it; return whether it says something new."""
        k, cost = self._position[new.tier], self._cost(new)
        min_cost, outcome = self._best_by_tier[k]
        if self._beats(self.valuation.costs, new):
            self._refute(new, self.valuation.costs[k], self.best)
        elif not new.given and min_cost < cost:
            self._refute(new, min_cost, outcome)
        is_implied = any(self._cost(old) >= cost and old.covers(new.given) for old in self._bounds[k])
        if new.source in self.withdrawn or (is_implied and new.certificate is None):
            return False
        # Weaker bounds of other sources stay, in case this one is withdrawn.
        retained = [
            old
            for old in self._bounds[k]
            if old.source is not new.source or self._cost(old) > cost or not new.covers(old.given)
        ]
        self._bounds[k] = [*retained, new]  # a new list, because the threads of local search read the old one
        self._note(new.tier)
        return True

    def withdraw(self, source: Source, reason: str, outcome: Outcome | None = None) -> None:
        """Drop all bounds of a source that has erred, with a warning. `outcome` is the plan that shows it.

        Raises
        ------
        ExtensionError
            If the bound may come from a user's encoder.
        BoundContradiction
            In tests and benchmarks, or if the source is counting, below which there is no weaker bound.
        """
        if source in self.withdrawn:
            return
        # These include the user's encoders.
        if source in (*Source.CP_SAT.family, *Source.NODE_RELAXATION.family, Source.FEASIBLE_NODES):
            error = blamed(BoundContradiction(reason))
            if not isinstance(error, BoundContradiction):
                raise error
        if is_strict() or source is Source.COUNTING:
            bounds = {name: bound.value for name, bound in self.bounds().items()}
            details = {"tiers": self.valuation.by_name(), "bounds": bounds, "source": str(source)}
            raise BoundContradiction(reason, {**details, **dump(self._cluster, outcome or self.best)})
        self.withdrawn |= source.family
        self._bounds = [[b for b in bounds if b.source not in self.withdrawn] for bounds in self._bounds]
        report(
            [f"internal error: {reason}; the bounds from {source} were withdrawn, the result is still valid"]
        )
        self._note(*self._position)

    def tightest(self, name: str, given: Sequence[int] | None = None) -> Bound | None:
        """Return a tier's tightest bound for some costs of the first tiers, by default the best plan's."""
        k = self._position[name]
        costs = tuple((self.valuation.costs if given is None else given)[:k])
        valid = (
            bound if bound.certificate is None or bound.given == costs else replace(bound, certificate=None)
            for bound in self._bounds[k]
            if bound.covers(costs)
        )
        return max(valid, key=lambda bound: (self._cost(bound), bound.proof != "solver only"), default=None)

    def bound(self, name: str, given: Sequence[int] | None = None) -> int | None:
        """Return the value of the `tightest` bound; None if there is none."""
        return None if (bound := self.tightest(name, given)) is None else bound.value

    def bounds(self) -> dict[str, Bound]:
        """Return the best plan's bound in every tier that has one."""
        return {name: bound for name in self._position if (bound := self.tightest(name)) is not None}

    def all_bounds(self) -> list[Bound]:
        """Return every bound that is kept, also those that do not apply to the best plan."""
        return [bound for bounds in self._bounds for bound in bounds]

    def value(self, name: str) -> int:
        """Return the best plan's value of a tier."""
        return self.valuation.tiers[self._position[name]].value

    def cost_of_value(self, name: str, value: int) -> int:
        """Convert a tier's value to its cost, of which less is better."""
        return -value if self.valuation.tiers[self._position[name]].sense == "max" else value

    value_of_cost = cost_of_value  # the conversion is its own inverse

    def _cost(self, bound: Bound) -> int:
        return self.cost_of_value(bound.tier, bound.value)

    def _beats(self, costs: Sequence[int], bound: Bound) -> bool:
        return costs[self._position[bound.tier]] < self._cost(bound) and bound.covers(costs)

    def _refute(self, bound: Bound, cost: int, outcome: Outcome) -> None:
        value = self.value_of_cost(bound.tier, cost)
        self.withdraw(
            bound.source, f"{bound.tier}: the plan attains {value}, the bound is {bound.value}", outcome
        )
