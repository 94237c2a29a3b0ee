"""Preemption's dry runs on capacity, node by node. `cycle.capacity_dry_runs` describes them and the arrays.

The spare capacity is kept in five variables, so that it stays in registers: three requested resources, the
pod slots, and the one other capacity that a filter may add. Their bitwise OR is negative if one of them is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ..definitions.arrays import Bools, Ints
    from .types import BoolTable, DenseTable, Table

MAX_RESOURCES: Final = 3

# The last columns of the table of pods.
WEIGHT: Final = -2
EARLINESS: Final = -1


def update_dry_runs(
    nodes: Ints,
    free: DenseTable,
    demands: Table,
    other_spare: Ints,
    other_usage: Ints,
    forced: Ints,
    versions: Ints,
    pods: Table,
    sizes: Ints,
    n_compliant: Ints,
    usage: DenseTable,
    inputs: DenseTable,
    fits: Bools,
    costs: DenseTable,
    evicts: BoolTable,
) -> None:
    """Repeat the dry runs on those of some nodes whose `inputs` have changed, as `DryRunTable.update` does.

    `demands` has a row with the index and the amount of each requested resource: one to `MAX_RESOURCES`.
    `other_spare`, `other_usage` and `forced` are empty if they do not apply. A pod's row of `usage` ends with
    its `WEIGHT` and `EARLINESS`, so that all its numbers are close in memory.
    """
    last, has_other = len(demands) - 1, len(other_spare) > 0
    middle = last // 2  # with fewer than three resources, one is tested twice
    r1, r2, r3 = demands[0, 0], demands[middle, 0], demands[last, 0]
    for n in nodes:
        first, second = free[r1, n] - demands[0, 1], free[r2, n] - demands[middle, 1]
        third, slots = free[r3, n] - demands[last, 1], free[len(free) - 1, n] - 1
        other = other_spare[n] if has_other else 0
        forced_victim = forced[n] if len(forced) else -1
        is_stale = _store(inputs, 0, n, first) | _store(inputs, middle, n, second)
        is_stale |= _store(inputs, last, n, third) | _store(inputs, last + 1, n, slots)
        is_stale |= has_other and _store(inputs, last + 2, n, other)
        is_stale |= _store(inputs, -2, n, forced_victim) | _store(inputs, -1, n, versions[n])
        if not is_stale:
            continue

        # Remove only the least important pods that make room, because all others would be reprieved.
        depth, keeps_forced_victim = 0, forced_victim >= 0
        while depth < sizes[n] and (keeps_forced_victim or (first | second | third | slots | other) < 0):
            pod = pods[n, depth]
            first, second, third = first + usage[pod, r1], second + usage[pod, r2], third + usage[pod, r3]
            slots, other = slots + 1, other + (other_usage[pod] if has_other else 0)
            keeps_forced_victim &= pod != forced_victim
            depth += 1
        fits[n] = (first | second | third | slots | other) >= 0 and not keeps_forced_victim

        n_violations, highest, total, n_victims, earliest = 0, 0, 0, 0, 0
        for position in range(evicts.shape[1]):
            evicts[n, position] = False
        for position in range(depth - 1 if fits[n] else -1, -1, -1):
            pod = pods[n, position]
            after = first - usage[pod, r1], second - usage[pod, r2], third - usage[pod, r3]
            other_after = other - (other_usage[pod] if has_other else 0)
            if (after[0] | after[1] | after[2] | (slots - 1) | other_after) >= 0 and pod != forced_victim:
                (first, second, third), slots, other = after, slots - 1, other_after
                continue
            evicts[n, position] = True
            n_violations += position >= n_compliant[n]
            highest, earliest = max(highest, usage[pod, WEIGHT]), max(earliest, usage[pod, EARLINESS])
            total, n_victims = total + usage[pod, WEIGHT], n_victims + 1
        costs[0, n], costs[1, n], costs[2, n] = n_violations, highest, total
        costs[3, n], costs[4, n] = n_victims, earliest


def cheapest_node(nodes: Ints, costs: Table, name_ranks: Ints) -> int:
    """Return the one of some nodes with the lowest costs, which are compared row by row, and then by name."""
    best = int(nodes[0])
    for n in nodes:
        row = 0
        while row < len(costs) and costs[row, n] == costs[row, best]:
            row += 1
        if costs[row, n] < costs[row, best] if row < len(costs) else name_ranks[n] < name_ranks[best]:
            best = n
    return best


def _store(inputs: DenseTable, row: int, n: int, value: int) -> bool:
    """Store a value; return whether it differs from the previous one."""
    has_changed: bool = inputs[row, n] != value
    inputs[row, n] = value
    return has_changed
