"""An integer program over the nodes in use and the placed pods of each class (docs/algorithms.md).

Its rows are sums of the rows of single nodes, so its optimum bounds every plan. It ignores pod affinity,
groups and the order of steps.

`OptionalNodes` states the decision: which *optional* nodes to use, and the tiers that judge the result.
An existing node is used or not. An *offer* is a node that can be bought several times, each time one *copy*.
"""

from __future__ import annotations

from itertools import chain
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ....encoders.moves import n_pending
from ....encoders.terms import Goal, Terms
from ....models import tiers
from ....outcomes.bound import Source
from ....solver.backends.lp import solve_rows
from ....solver.backends.sparse_rows import rows_of
from ....solver.bounds.lp_relaxation import linearise
from ....solver.bounds.safe_bounds import safe_bound
from ....solver.search.scheduler import Method
from ..lexicographic import solve_lexicographic
from ..priced_model import NEW_NODES_TIER, NODES_IN_USE_TIER
from .coverage import Coverage
from .dimensions import capacity_dimensions, counting_dimensions
from .pools import add_pool_rows
from .variables import Variables

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ....encoders.problem import Problem
    from ....framework.definitions.arrays import Ints
    from ....runtime.deadline import Deadline
    from ....solver.bounds.safe_bounds import Floats
    from ....solver.options import SolveOptions
    from ....solver.search.state import SearchState
    from ..priced_model import OptionalNodes

    TierValues = Iterable[tuple[str, int]]

# Seconds that the linear relaxation gets even after the deadline: a base, and more for each variable.
_LP_SECONDS: Final = 1.0
_LP_SECONDS_PER_VARIABLE: Final = 1e-3
# A value this little above an integer is numerical noise, and is not rounded up.
_LP_TOLERANCE: Final = 1e-6


def lp_seconds(n_variables: int, deadline: Deadline) -> float:
    """Return the time limit of a linear relaxation. It is quick, and useless unless it ends."""
    return max(deadline.remaining, _LP_SECONDS + _LP_SECONDS_PER_VARIABLE * n_variables)


class Optimum(NamedTuple):
    """The result of optimising one tier.

    Attributes
    ----------
    bound : int or None
        The tier's bound, if one was proven.
    copies_in_use : dict or None
        The copies in use of each optional node in the best solution, if one was found.
    is_exact : bool
        Whether the integer program was solved to optimality. With `bound` None, it was proven infeasible.
    """

    bound: int | None = None
    copies_in_use: dict[int, int] | None = None
    is_exact: bool = False


class AggregateRelaxation:
    """Bounds the tiers of a choice of nodes, and proposes the nodes to use.

    Parameters
    ----------
    offers : mapping, optional
        The nodes of the choice that can be bought, each with its maximum number of copies.
    max_placed : int64[C], optional
        An upper bound on the pending pods of each class that a plan places.

    Attributes
    ----------
    goals : dict
        The objective of each tier of the choice, by name.
    """

    def __init__(
        self,
        problem: Problem,
        choice: OptionalNodes,
        offers: Mapping[int, int] | None = None,
        max_placed: Ints | None = None,
    ) -> None:
        self.problem, self.choice = problem, choice
        if max_placed is None:
            max_placed = np.array([_max_placed(problem, c, offers) for c in range(len(problem.classes))], int)
        self.variables = variables = Variables(choice, offers or {}, max_placed)
        coverage = Coverage(problem, variables)
        for dimension in chain(
            capacity_dimensions(problem), counting_dimensions(problem, variables.existing)
        ):
            coverage.add_rows(dimension)
        # Assign pending pods to pools of similar nodes. With moves, running pods would need variables too.
        if problem.mobility is None:
            add_pool_rows(problem, variables)
        # Each of the user's limits, such as a group's size or a budget, caps a weighted sum of nodes in use.
        for weights, limit in choice.limits:
            by_node = np.zeros(len(variables.copies), dtype=np.int64)
            by_node[list(weights)] = list(weights.values())
            variables.add_at_most(variables.node_terms(by_node), limit)
        self.goals = {name: self._goal(name) for name in choice.tier_names}

    def _goal(self, name: str) -> Goal:
        variables, problem = self.variables, self.problem
        if name == tiers.PRICE:
            terms = variables.node_terms(self.choice.prices)
        elif name == NEW_NODES_TIER:
            terms = variables.node_terms((~variables.existing).astype(np.int64))
        elif name == NODES_IN_USE_TIER:
            terms = variables.node_terms(np.ones(len(variables.copies), dtype=np.int64))
        elif name == tiers.FREE_NODES:
            terms = self._unused_terms(np.ones_like(variables.copies))
        elif name == tiers.MOVES:
            # At least the pods of the unused nodes move. With moves, the victims are the movable pods.
            node_of_each_pod = [victim.node for victim in problem.victims for _ in victim.pods]
            terms = self._unused_terms(np.bincount(node_of_each_pod, minlength=len(variables.copies)))
        elif name == tiers.OUTAGES:
            assert problem.mobility is not None
            hosts = problem.state.node_of[sorted(problem.mobility.only_replicas)]
            terms = self._unused_terms(np.bincount(hosts, minlength=len(variables.copies)))
        else:
            classes = [c for c in variables.placed if tiers.scheduled(problem.classes[c].priority) == name]
            terms = variables.placed_terms(np.array(classes, dtype=np.int64), np.ones(len(classes), np.int64))
        is_cost = name in (tiers.PRICE, NEW_NODES_TIER, NODES_IN_USE_TIER, tiers.OUTAGES, tiers.MOVES)
        return Goal(name, "min" if is_cost else "max", terms, terms.low, terms.high)

    def _unused_terms(self, weights: Ints) -> Terms:
        """Return the total weight of the nodes that are not in use."""
        total = Terms(constant=int(weights @ self.variables.copies))
        return total.extend(self.variables.node_terms(weights), -1)

    def solve(self, name: str, above: TierValues, options: SolveOptions, deadline: Deadline) -> Optimum:
        """Optimise a tier over the plans that are no worse than the values `above` in the higher tiers.

        The linear relaxation comes first, since CP-SAT may find nothing in time. Its solution is rounded up,
        and may then break a limit, so the returned nodes are only a proposal.
        """
        if (goal := self.goals.get(name)) is None:
            return Optimum()
        model = self.restricted(self.variables.model, above)
        rows = linearise(rows_of(model))
        sign = 1 if goal.sense == "min" else -1  # `cost` and `bounds` are in terms of minimisation
        cost = self.cost_vector(goal.terms, len(rows.variable_lower)) * sign
        duals, lp_values = solve_rows(rows, cost, lp_seconds(len(cost), deadline))
        bounds = [] if duals is None else [safe_bound(rows, cost, duals) + sign * goal.terms.constant]
        proposal = None if lp_values is None else np.ceil(lp_values - _LP_TOLERANCE)

        result = solve_lexicographic(model, [goal], options, deadline)
        if result.interrupted:
            raise KeyboardInterrupt
        if result.infeasible:
            return Optimum(is_exact=True)
        if result.solution is not None:
            bounds.append(sign * result.bounds[name])
            integer_values = np.array(result.solution, dtype=float)
            # If CP-SAT ran out of time, its solution may be much worse than the rounded one.
            if proposal is None or result.optimal or cost @ integer_values <= cost @ proposal:
                proposal = integer_values

        copies = None if proposal is None else {n: int(count) for n, count in self.used(proposal).items()}
        return Optimum(
            bound=sign * max(bounds) if bounds else None, copies_in_use=copies, is_exact=result.optimal
        )

    def restricted(self, model: cp_model.CpModel, values: TierValues) -> cp_model.CpModel:
        """Return a copy of a model in which tiers are no worse than `values`; unknown tiers are ignored."""
        model = model.clone()
        for name, value in values:
            if (goal := self.goals.get(name)) is not None:
                expression = goal.terms.expression()
                model.add(expression >= value if goal.sense == "max" else expression <= value)
        return model

    def used(self, values: Floats) -> dict[int, float]:
        """Return the copies in use of each optional node, given the values of all variables."""
        return {node: round(values[variable.index], 6) for node, variable in self.variables.used.items()}

    @staticmethod
    def cost_vector(terms: Terms, size: int) -> Ints:
        """Return the coefficient of each variable in an expression."""
        cost = np.zeros(size, dtype=np.int64)
        cost[[variable.index for variable in terms.variables]] = terms.coefficients
        return cost


class AggregateMethod(Method):
    """The base of the search methods that bound each tier once for the same values of the tiers above."""

    name = "aggregate relaxation"

    def __init__(self, state: SearchState) -> None:
        super().__init__(state)
        # `state.costs[:tier]` at each bound so far. The length identifies the tier.
        self._bounded: set[tuple[int, ...]] = set()

    def applies(self, tier: int) -> bool:
        """Whether the tier has yet to be bounded."""
        return self.state.costs[:tier] not in self._bounded

    def _bound_tier(self, relaxation: AggregateRelaxation, tier: int, deadline: Deadline) -> Optimum:
        """Bound a tier, given the best plan's values above it."""
        self._bounded.add(self.state.costs[:tier])
        return self._solve(relaxation, self.state.names[tier], self.state.values_above(tier), deadline)

    def _solve(
        self, relaxation: AggregateRelaxation, name: str, above: Sequence[tuple[str, int]], deadline: Deadline
    ) -> Optimum:
        """Optimise a tier, given any values above it, and record its bound."""
        optimum = relaxation.solve(name, above, self.state.options, deadline)
        if optimum.bound is not None:
            self.state.add_bound(name, optimum.bound, above, Source.AGGREGATE_RELAXATION)
        return optimum


def _max_placed(problem: Problem, index: int, offers: Mapping[int, int] | None) -> int:
    """Return an upper bound on the pending pods of a class that a plan places."""
    cls = problem.classes[index]
    pods = n_pending(problem, cls)
    if pods and offers and cls.mask[list(offers)].any():
        return pods  # `cls.placeable` would be too low: it counts only one copy of each offer
    return min(pods, cls.placeable)
