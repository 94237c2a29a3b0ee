"""Apply the aggregate relaxation (`packing.aggregate`) to rebalancing.

That relaxation compares sums of requests with sums of capacity, and ignores which pod goes to which node. It
bounds the tiers, and suggests which nodes local search should free. This module adds the limits on moves,
and bounds for the goals `admit` and `spread`.

A `Limit` is a pair (weights by node, limit), and requires: Σ weight(node) over the nodes in use <= limit.
Consolidation may also buy nodes; `offers` then has the most copies of each node that can be bought.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders.terms import Goal, Terms
from ...models import tiers
from ...solver.backends.sparse_rows import rows_of
from ...solver.bounds.lp_relaxation import approximate_solution
from ..packing.aggregate.coverage import Coverage
from ..packing.aggregate.dimensions import capacity_dimensions
from ..packing.aggregate.relaxation import AggregateRelaxation, Optimum, lp_seconds
from .evenness import min_squared_loads
from .node_choice import eviction_limits, move_choice

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from ortools.sat.python import cp_model

    from ...encoders.problem import PodClass, Problem
    from ...runtime.deadline import Deadline
    from ...solver.options import SolveOptions
    from ..packing.aggregate.relaxation import TierValues
    from ..packing.priced_model import Limit

# In `suggested_use`, the most expensive node costs as much as this many moves, so that moves only break ties.
_NODE_WEIGHT: Final = 10**6
_OUTAGE_WEIGHT: Final = 100  # also in moves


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
        if self._mobility.requested_max_moves is not None:  # the user's limit
            self.variables.add_at_most(self.goals[tiers.MOVES].terms, self._mobility.requested_max_moves)

    def solve(self, name: str, above: TierValues, options: SolveOptions, deadline: Deadline) -> Optimum:
        """Bound a tier, given the values of the tiers `above` it.

        The goal `spread` minimises the sum of the nodes' squared pod counts, and has a bound of its own. That
        bound assumes a fixed set of pods, so it does not apply if pending pods are placed too.
        """
        has_own_bound = self._mobility.goal == "spread" and not self._mobility.places_pending_first
        if not has_own_bound:
            return super().solve(name, above, options, deadline)
        min_spread_by_moves = self._min_spread_by_moves
        if name == "spread":
            return Optimum(bound=min_spread_by_moves[-1])
        if name == tiers.MOVES:
            # If 0, 1 and 2 moves leave a spread of at least 20, 14 and 12, then reaching 13 takes 2 moves.
            spread = dict(above)["spread"]
            sufficient_moves = (n for n, min_spread in enumerate(min_spread_by_moves) if min_spread <= spread)
            return Optimum(bound=next(sufficient_moves, None))
        return Optimum(bound=None)  # nothing is known about other tiers

    @cached_property
    def _min_spread_by_moves(self) -> list[int]:
        """Lower bounds on `spread` after 0, 1, 2, ... moves. The last one holds for any allowed number."""
        return min_squared_loads(self.problem, self._mobility.max_moves)

    def nodes_to_free(
        self, deadline: Deadline, above: TierValues = (), keep: Iterable[int] = ()
    ) -> list[int]:
        """Return the nodes that `suggested_use` leaves unused."""
        return [node for node, used in self.suggested_use(deadline, above, keep).items() if not used]

    def suggested_use(
        self, deadline: Deadline, above: TierValues = (), keep: Iterable[int] = ()
    ) -> dict[int, float]:
        """Return each optional node's fractional use, at the lowest cost, then outages, then moves.

        The nodes in `keep` stay in use. The result is empty if the linear program has no solution in time.
        """
        rows = rows_of(self.restricted(self._model_within_domains, above))
        columns_of_kept = [self.variables.used[node].index for node in keep]
        rows.variable_lower[columns_of_kept] = 1
        # Take the most important tier about nodes. `FREE_NODES` has -1 for a node in use, hence the `abs`.
        goal = self.goals.get(tiers.PRICE) or self.goals.get("pack") or self.goals[tiers.FREE_NODES]
        weights = np.abs(self.cost_vector(goal.terms, len(rows.variable_lower)))
        cost = (_NODE_WEIGHT * (weights / weights.max(initial=1))).astype(np.int64)
        cost += self.cost_vector(self.goals[tiers.MOVES].terms, len(cost))
        if outages := self.goals.get(tiers.OUTAGES):
            cost += _OUTAGE_WEIGHT * self.cost_vector(outages.terms, len(cost))
        values = approximate_solution(rows, cost, lp_seconds(len(cost), deadline))
        return {} if values is None else self.used(values)

    @cached_property
    def _model_within_domains(self) -> cp_model.CpModel:
        """The model with more rows, which keep pods with spread constraints in their topology domains.

        A valid plan may break those rows, so this model gives suggestions, but no bound.
        """
        variables = self.variables.cloned()
        coverage = Coverage(self.problem, variables, within_domains=True)
        for dimension in capacity_dimensions(self.problem):
            coverage.add_rows(dimension)
        return variables.model

    def _add_admission_moves(self) -> None:
        """Add a row that requires moves if more pending pods are placed than fit now.

        The row is: placed pods <= pods that fit now + the gains of the moved pods. To overestimate both, all
        pending pods are taken to be as small as the smallest, and each node is limited only by its scarcest
        resource. A moved pod's *gain* is the most pending pods that it makes way for: a pod of 5 CPUs gains 3
        if pending pods request 2.
        """
        problem, variables = self.problem, self.variables
        classes = [problem.classes[c] for c in variables.placed]
        # A pod whose scheduler profile does not check resources fits on a full node too.
        if not classes or not all(cls.checks_resources for cls in classes):
            return
        smallest = np.min([_capacity_needed(cls) for cls in classes], axis=0)
        resources = np.flatnonzero(smallest > 0)
        free = np.maximum(np.vstack((problem.initial_free, problem.initial_slots)), 0)
        fitting = (free[resources] // smallest[resources, None]).astype(np.int64)  # by resource and node
        n_fitting_now = 0
        n_pods_by_gain: Counter[int] = Counter()
        is_feasible_for_any = np.logical_or.reduce([cls.mask for cls in classes])
        for node in np.flatnonzero(is_feasible_for_any).tolist():
            n_fitting_now += int(fitting[:, node].min())
            scarcest = int(resources[fitting[:, node].argmin()])
            for victim_class in problem.victims_on.get(node, ()):
                usage = int((*victim_class.usage, 1)[scarcest])  # 1 is its pod slot
                gain = -(-usage // int(smallest[scarcest]))  # rounded up
                n_pods_by_gain[gain] += victim_class.size
        class_indices = np.array(list(variables.placed))
        moves = Terms()
        placed_minus_gains = variables.placed_terms(class_indices, np.ones_like(class_indices))
        for gain, n_pods in sorted(n_pods_by_gain.items()):
            n_moved = variables.model.new_int_var(0, n_pods, f"moved[{gain}]")
            moves.add(n_moved, upper=n_pods)
            placed_minus_gains.add(n_moved, upper=n_pods, coefficient=-gain)
        variables.add_at_most(placed_minus_gains, n_fitting_now)
        self.goals[tiers.MOVES] = Goal(tiers.MOVES, "min", moves, low=0, high=moves.high)


def _capacity_needed(cls: PodClass) -> list[int]:
    """Return what a pod needs of a node's allocatable: its requests, and one pod slot as a last resource.

    An extended resource that DRA devices can serve needs none of it.
    """
    amounts = [0 if r in cls.served_by_devices else amount for r, amount in enumerate(cls.request)]
    return [*amounts, 1]


def _group_minima(problem: Problem, offers: Mapping[int, int]) -> Iterator[Limit]:
    """Yield each node group's minimum size as a `Limit`, capped at the nodes that exist or can be bought."""
    assert problem.mobility is not None
    for nodes, max_emptied in problem.mobility.max_emptied_by_group:
        n_available = sum(offers.get(node, 1) for node in nodes)  # an existing node is one copy
        min_in_use = min(len(nodes) - max_emptied, n_available)
        # A `Limit` is an upper limit, so "nodes in use >= min_in_use" is negated.
        yield dict.fromkeys(nodes, -1), -min_in_use


def _eviction_rows(problem: Problem) -> Iterator[Limit]:
    """Yield the retry limits of Jobs and the ResourceQuotas, of which each moved pod uses some amount."""
    assert problem.mobility is not None
    for amount_by_pod, limit in eviction_limits(problem.mobility):
        # All pods of a freed node move, so: total − the amounts on the nodes in use <= limit.
        weights: Counter[int] = Counter()
        for pod, amount in amount_by_pod.items():
            weights[int(problem.state.node_of[pod])] -= amount
        total = sum(amount_by_pod.values())
        yield weights, limit - total
