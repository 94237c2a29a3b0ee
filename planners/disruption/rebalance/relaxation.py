"""Apply the aggregate relaxation (`packing.aggregate`) to rebalancing.

It bounds the tiers, and suggests which nodes local search should free. This module adds the limits on moves,
and bounds for the goals `admit` and `spread`.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ....encoders.terms import Goal, Terms
from ....models import tiers
from ....solver.backends.sparse_rows import rows_of
from ....solver.bounds.lp_relaxation import approximate_solution
from ...packing.aggregate.coverage import Coverage
from ...packing.aggregate.dimensions import capacity_dimensions
from ...packing.aggregate.relaxation import AggregateRelaxation, Optimum
from .evenness import min_squared_loads
from .node_choice import eviction_limits, move_choice

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ....encoders.problem import Problem
    from ....solver.deadline import Deadline
    from ....solver.options import SolveOptions
    from ...packing.aggregate.relaxation import TierValues
    from ...packing.priced_model import Limit

# Seconds that the linear relaxation gets even after the deadline.
_LP_SECONDS: Final = 1.0
# The weight, in moves, of the most expensive node in `suggested_use`.
_NODE_WEIGHT: Final = 10**6


class MoveRelaxation(AggregateRelaxation):
    """The aggregate relaxation of a problem with moves. Freeing a node moves all its pods."""

    def __init__(
        self, problem: Problem, names: Sequence[str], offers: Mapping[int, int] | None = None
    ) -> None:
        assert problem.mobility is not None
        self._mobility = problem.mobility
        choice = move_choice(problem, names)
        limits = [*_group_minima(problem, offers or {}), *_eviction_rows(problem)]
        super().__init__(problem, replace(choice, limits=limits), offers)
        if self._mobility.goal == "admit":
            self._add_admission_moves()
        if self._mobility.requested_max_moves is not None:
            self.variables.add_at_most(self.goals[tiers.MOVES].terms, self._mobility.requested_max_moves)

    def solve(self, name: str, above: TierValues, options: SolveOptions, deadline: Deadline) -> Optimum:
        """Bound a tier, given the values `above` it. The goal `spread` is bounded by `evenness` instead."""
        if self._mobility.goal != "spread" or self._mobility.places_pending_first:
            return super().solve(name, above, options, deadline)
        squares = self._min_squares
        if name == tiers.MOVES:
            target = dict(above)["spread"]
            return Optimum(next((moves for moves, value in enumerate(squares) if value <= target), None))
        return Optimum(squares[-1] if name == "spread" else None)

    @cached_property
    def _min_squares(self) -> list[int]:
        return min_squared_loads(self.problem, self._mobility.max_moves)

    def nodes_to_free(
        self, deadline: Deadline, above: TierValues = (), keep: Iterable[int] = ()
    ) -> list[int]:
        """Return the nodes that `suggested_use` leaves unused."""
        return [node for node, used in self.suggested_use(deadline, above, keep).items() if not used]

    def suggested_use(
        self, deadline: Deadline, above: TierValues = (), keep: Iterable[int] = ()
    ) -> dict[int, float]:
        """Return each optional node's fractional use, at the lowest cost and then with the fewest moves.

        The nodes in `keep` stay in use. The result is empty if the linear program has no solution in time.
        """
        rows = rows_of(self.restricted(self._model_within_domains, above))
        rows.variable_lower[[self.variables.used[node].index for node in keep]] = 1
        goal = self.goals.get(tiers.PRICE) or self.goals.get("pack") or self.goals[tiers.FREE_NODES]
        weights = np.abs(self.cost_vector(goal.terms, len(rows.variable_lower)))
        cost = (_NODE_WEIGHT * (weights / weights.max(initial=1))).astype(np.int64)
        cost += self.cost_vector(self.goals[tiers.MOVES].terms, len(cost))
        values = approximate_solution(rows, cost, max(deadline.remaining, _LP_SECONDS))
        return {} if values is None else self.used(values)

    @cached_property
    def _model_within_domains(self) -> cp_model.CpModel:
        """The model with more rows, which keep spread pods in their domains. It serves no bound."""
        variables = self.variables.cloned()
        coverage = Coverage(self.problem, variables, within_domains=True)
        for dimension in capacity_dimensions(self.problem):
            coverage.add_rows(dimension)
        return variables.model

    def _add_admission_moves(self) -> None:
        """Add a row that requires moves if more pending pods are placed than fit now.

        Take the smallest request of any pending pod, and on each node the resource that admits the fewest
        such pods. A pod that leaves makes way for at most its usage divided by that request, rounded up.
        """
        problem, variables = self.problem, self.variables
        classes = [problem.classes[c] for c in variables.placed]
        if not classes or not all(cls.checks_resources for cls in classes):
            return
        requests = []
        for cls in classes:
            amounts = [0 if r in cls.served_by_devices else amount for r, amount in enumerate(cls.request)]
            requests.append([*amounts, 1])  # the pod slot counts as a last resource
        smallest = np.min(requests, axis=0)
        resources = np.flatnonzero(smallest > 0)
        free = np.maximum(np.vstack((problem.initial_free, problem.initial_slots)), 0)
        fitting = (free[resources] // smallest[resources, None]).astype(np.int64)
        fitting_now = 0
        pods_by_gain: Counter[int] = Counter()  # running pods, by how many pending pods each makes way for
        for node in np.flatnonzero(np.logical_or.reduce([cls.mask for cls in classes])).tolist():
            fitting_now += int(fitting[:, node].min())
            scarcest = int(resources[fitting[:, node].argmin()])
            for victim in problem.victims_on.get(node, ()):
                usage = int((*victim.usage, 1)[scarcest])
                pods_by_gain[-(-usage // int(smallest[scarcest]))] += victim.size
        indices = np.array(list(variables.placed))
        moves = Terms()
        excess = variables.placed_terms(indices, np.ones_like(indices))  # placed pods, less the moves' gains
        for gain, pods in sorted(pods_by_gain.items()):
            variable = variables.model.new_int_var(0, pods, f"moved[{gain}]")
            moves.add(variable, pods)
            excess.add(variable, pods, -gain)
        variables.add_at_most(excess, fitting_now)
        self.goals[tiers.MOVES] = Goal(tiers.MOVES, "min", moves, 0, moves.high)


def _group_minima(problem: Problem, offers: Mapping[int, int]) -> Iterator[Limit]:
    """Yield the minimum size of each node group, as far as the offers reach it.

    `offers` has the most copies of each node that can be bought. Any other node is one copy.
    """
    assert problem.mobility is not None
    for nodes, max_freed in problem.mobility.max_emptied_by_group:
        yield dict.fromkeys(nodes, -1), -min(len(nodes) - max_freed, sum(offers.get(n, 1) for n in nodes))


def _eviction_rows(problem: Problem) -> Iterator[Limit]:
    """Yield the retry limits of Jobs and the quotas. The pods of an unused node count against them."""
    assert problem.mobility is not None
    for amounts, limit in eviction_limits(problem.mobility):
        # A limit weighs the nodes in use, so each subtracts its pods' amounts from the amount of all pods.
        weights: Counter[int] = Counter()
        for pod, amount in amounts.items():
            weights[int(problem.state.node_of[pod])] -= amount
        yield weights, limit + weights.total()
