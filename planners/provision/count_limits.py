"""Limit the count of each offer by reduced-cost fixing in the aggregate relaxation of CPU or of memory.

Let `rate` be the lowest price at which a unit of the resource is offered. A plan costs at least `rate` times
its pods' demand, plus the *reduced cost* of each node in use: its price less `rate` times its capacity. The
reduced costs of the new nodes must therefore fit into the rest of a price limit. The arithmetic is exact, and
reads only what the capacity encoder reads.
"""

from __future__ import annotations

from dataclasses import dataclass
from fractions import Fraction
from typing import TYPE_CHECKING

from ...framework.definitions.resources import CPU, MEMORY

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...encoders.problem import Problem
    from .trial import Counts


@dataclass(frozen=True)
class CountLimits:
    """The relaxation of a problem that has a sample node of each offer.

    Attributes
    ----------
    existing, offered : sequence of int
        The nodes of the cluster, and one node of each offer.
    prices : sequence of int
        The price of each node.
    placeable : sequence of int
        The most pending pods of each class that a plan places, without the replacements of moved pods.
    """

    problem: Problem
    existing: Sequence[int]
    offered: Sequence[int]
    prices: Sequence[int]
    placeable: Sequence[int]

    def affordable(self, max_nodes: Counts, placed: Mapping[int, int], price: int) -> Counts:
        """Lower `max_nodes` to the counts of plans with `placed` pods of each priority, within `price`."""
        mobility, prices, counts = self.problem.mobility, self.prices, list(max_nodes)
        for resource in (CPU, MEMORY):
            movable = self._movable_demand(resource)
            # An overcommitted node may keep its pods.
            capacity: list[int] = list(map(max, self.problem.max_free[resource].tolist(), movable))
            offers = {k: n for k, n in enumerate(self.offered) if counts[k]}
            rates = (Fraction(prices[n], capacity[n]) for n in offers.values() if capacity[n])
            rate = min(rates, default=Fraction(0))
            slack = price - rate * (self._pending_demand(resource, placed) + sum(movable))
            for n in self.existing:
                reduced_cost = prices[n] - rate * capacity[n]
                if reduced_cost < 0 or mobility is None or mobility.cannot_be_freed[n]:
                    slack -= reduced_cost
            for k, n in offers.items():
                if reduced_cost := prices[n] - rate * capacity[n]:
                    counts[k] = min(counts[k], max(slack // reduced_cost, 0))
        return tuple(counts)

    def _pending_demand(self, resource: int, placed: Mapping[int, int]) -> int:
        """Return the total request of the smallest pods that make up `placed`."""
        demand, missing = 0, dict(placed)
        for cls in sorted(self.problem.classes, key=lambda cls: cls.request[resource]):
            if pods := min(self.placeable[cls.index], missing.get(cls.priority, 0)):
                missing[cls.priority] -= pods
                demand += pods * int(cls.request[resource])
        return demand

    def _movable_demand(self, resource: int) -> list[int]:
        """Return the least that each node's movable pods need, whether they stay or are replaced."""
        problem, demand = self.problem, [0] * len(self.prices)
        if problem.mobility is not None:
            request = {i: int(cls.request[resource]) for cls in problem.classes for i in cls.pods}
            for victims in problem.victims:
                replacement = problem.mobility.replacement_by_pod[victims.pod]
                demand[victims.node] += victims.size * min(
                    int(victims.usage[resource]), request.get(replacement, 0)
                )
        return demand
