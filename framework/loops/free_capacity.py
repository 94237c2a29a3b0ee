"""Read and update the tables of `state.free_capacity`, whose last row has the pod slots."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ..definitions.arrays import Bools, Ints
    from .types import BoolTable, DenseTable, Table


def exclude_short_nodes(passed: Bools, free: DenseTable, demands: Table) -> None:
    """Clear the nodes of a mask that lack a pod slot, or the amount in a row (resource, amount)."""
    for k in range(len(demands) + 1):
        r, amount = (demands[k, 0], demands[k, 1]) if k < len(demands) else (len(free) - 1, 1)
        row, has_node = free[r], False
        for n in range(len(passed)):
            passed[n] &= row[n] >= amount
            has_node |= passed[n]
        if not has_node:
            return


def find_shortages(is_short: BoolTable, free: DenseTable, demands: Table) -> None:
    """Fill `Shortages.table`, given a row (resource, amount) for each request."""
    union = is_short[len(demands) + 1]
    union[:] = False
    for k in range(len(demands) + 1):
        r, amount = (demands[k - 1, 0], demands[k - 1, 1]) if k else (len(free) - 1, 1)
        row, marks = free[r], is_short[k]
        for n in range(len(union)):
            marks[n] = row[n] < amount
        for n in range(len(union)):
            union[n] |= marks[n]


def update_free_capacity(
    nodes: Ints,
    free: DenseTable,
    allocatable: Table,
    allowed_pods: Ints,
    requested: Table,
    pod_count: Ints,
    nominated_usage: Table,
    nominated_count: Ints,
    freed: Table,
) -> None:
    """Compute the columns of some nodes. `nominated_count` and `freed` are empty if they do not apply."""
    slots = len(free) - 1
    for n in nodes:
        for r in range(slots):
            free[r, n] = allocatable[r, n] - requested[r, n]
        free[slots, n] = allowed_pods[n] - pod_count[n]
        if len(nominated_count):
            for r in range(slots):
                free[r, n] -= nominated_usage[r, n]
            free[slots, n] -= nominated_count[n]
        for r in range(len(freed)):
            free[r, n] += freed[r, n]
