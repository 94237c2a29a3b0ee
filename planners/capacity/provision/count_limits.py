"""Limit the count of each offer by reduced-cost fixing in the aggregate relaxation of CPU or of memory.

If a unit of a resource costs at least `rate`, then a purchase costs at least `rate` times the missing amount,
plus each node's *reduced cost*: its price less `rate` times its capacity. The reduced costs must therefore
fit into the rest of a price limit. The arithmetic is exact, and reads only what the capacity encoder reads.
"""

from __future__ import annotations

from fractions import Fraction
from typing import TYPE_CHECKING

from ....framework.definitions.resources import CPU, MEMORY

if TYPE_CHECKING:
    from .supply import Supply
    from .trial import Counts


def affordable_counts(supply: Supply, max_nodes: Counts, price: int) -> Counts:
    """Lower `max_nodes` to the counts of purchases that hold all placeable pods for at most `price`."""
    sample, prices, counts = supply.sample, supply.prices.tolist(), list(max_nodes)
    for resource in (CPU, MEMORY):
        free = sample.problem.max_free[resource].clip(min=0)
        classes = zip(sample.problem.classes, sample.placeable, strict=True)
        demand = sum(int(cls.request[resource]) * len(pods) for cls, pods in classes)
        missing = demand - sum(free[sample.existing].tolist())
        capacity = free[sample.nodes].tolist()
        offers = [k for k, count in enumerate(counts) if count]
        rate = min((Fraction(prices[k], capacity[k]) for k in offers if capacity[k]), default=Fraction(0))
        for k in offers:
            if reduced_cost := prices[k] - rate * capacity[k]:
                counts[k] = min(counts[k], max(price - rate * missing, 0) // reduced_cost)
    return tuple(counts)
