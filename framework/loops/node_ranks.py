"""Rank nodes by NodeResourcesFit and NodeResourcesBalancedAllocation, whose modules define the scores.

The tables `demands`, `fit` and `balance` have a row for each resource that the filter or a scorer considers.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ..definitions.arrays import Bools, Ints
    from .types import Table

INFEASIBLE: Final = -(2**63)
"""The rank of an infeasible node, below all others."""

# The columns of the three tables; only `fit` has the last two.
RESOURCE: Final = 0
AMOUNT: Final = 1
WEIGHT: Final = 2
IS_DEFAULTED: Final = 3

# The scoring strategies of NodeResourcesFit.
LEAST_ALLOCATED: Final = 0
MOST_ALLOCATED: Final = 1
REQUESTED_TO_CAPACITY_RATIO: Final = 2

_EXACT_AS_FLOAT: Final = 2**46
"""Below this divisor, a quotient of at most 100 is never rounded up to the next integer."""


def rank_nodes(
    nodes: Ints,
    allocatable: Table,
    allowed_pods: Ints,
    requested: Table,
    nonzero: Table,
    pod_count: Ints,
    static_mask: Bools,
    static_ranks: Ints,
    ranks: Ints,
    demands: Table,
    fit: Table,
    fit_weight: int,
    strategy: int,
    shape: Ints,
    balance: Table,
    balance_weight: int,
    scores_change: bool,
) -> None:
    """Write the `ranks` of some nodes, as `ClassView` defines them.

    `shape` is the `shape_table` of the strategy, if it has one. With `scores_change`, the balance is compared
    with that before placing the pod.
    """
    for node in nodes:
        n = max(node, 0)  # `max` spares the compiled loop its tests for negative indices
        passes = static_mask[n] and pod_count[n] < allowed_pods[n]
        k = 0
        while passes and k < len(demands):
            r = demands[k, RESOURCE]
            passes = demands[k, AMOUNT] <= allocatable[r, n] - requested[r, n]
            k += 1
        if not passes:
            ranks[n] = INFEASIBLE
            continue
        points = node_points(
            n,
            allocatable,
            requested,
            nonzero,
            fit,
            fit_weight,
            strategy,
            shape,
            balance,
            balance_weight,
            scores_change,
        )
        ranks[n] = static_ranks[n] + points * len(ranks)


def node_points(
    n: int,
    allocatable: Table,
    requested: Table,
    nonzero: Table,
    fit: Table,
    fit_weight: int,
    strategy: int,
    shape: Ints,
    balance: Table,
    balance_weight: int,
    scores_change: bool,
) -> int:
    """Return the weighted sum of the two scores of node n."""
    evenness = _evenness(n, allocatable, requested, balance, 1)
    if scores_change:
        evenness = 50 + (50 + evenness - _evenness(n, allocatable, requested, balance, 0)) // 2
    fit_score = _fit_score(n, allocatable, requested, nonzero, fit, strategy, shape)
    return fit_weight * fit_score + balance_weight * evenness


def _fit_score(
    n: int, allocatable: Table, requested: Table, nonzero: Table, fit: Table, strategy: int, shape: Ints
) -> int:
    """Return the weighted average of the scores of the resources that node n has."""
    total, total_weight = 0, 0
    for k in range(len(fit)):
        r = max(fit[k, RESOURCE], 0)
        size = allocatable[r, n]
        if size <= 0:
            continue
        used = min((nonzero[r, n] if fit[k, IS_DEFAULTED] else requested[r, n]) + fit[k, AMOUNT], size)
        points = _percent(size - used if strategy == LEAST_ALLOCATED else used, size)
        if strategy == REQUESTED_TO_CAPACITY_RATIO:
            points = shape[points]
            if points <= 0:
                continue
        total += points * fit[k, WEIGHT]
        total_weight += fit[k, WEIGHT]
    divisor = max(total_weight, 1)
    if strategy == REQUESTED_TO_CAPACITY_RATIO:
        return int((2 * total + divisor) / (2 * divisor))
    if divisor == 2:  # the default weights, which need no division
        return total >> 1
    return int(total / divisor)  # exact for such small numbers


def _percent(part: int, whole: int) -> int:
    """Return `100 * part // whole`. On many processors, dividing floats is much faster."""
    return int(100.0 * part / whole) if whole < _EXACT_AS_FLOAT else 100 * part // whole


def _evenness(n: int, allocatable: Table, requested: Table, balance: Table, n_pods: int) -> int:
    """Return the balance of node n with the pod (`n_pods` is 1) or without it (0)."""
    count, total, previous, share = 0, 0.0, 0.0, 0.0
    for k in range(len(balance)):
        r = max(balance[k, RESOURCE], 0)
        if allocatable[r, n] > 0:
            previous = share
            share = min((requested[r, n] + n_pods * balance[k, AMOUNT]) / allocatable[r, n], 1.0)
            count += 1
            total += share
    deviation = abs((previous - share) / 2) if count == 2 else 0.0
    if count > 2:
        mean, squares = total / count, 0.0
        for k in range(len(balance)):
            r = balance[k, RESOURCE]
            if allocatable[r, n] > 0:
                share = min((requested[r, n] + n_pods * balance[k, AMOUNT]) / allocatable[r, n], 1.0)
                squares += (share - mean) * (share - mean)
        deviation = math.sqrt(squares / count)
    return int((1.0 - deviation) * 100.0)
