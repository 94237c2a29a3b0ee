"""Depth-first branch and bound for one node's knapsack.

The search takes copies of the first `count` items of `order`, and bounds the rest with the surrogate
dimension and the table of `knapsack_bounds`, which also defines *size* and *efficiency*. A *position* is an
index into `order`, and a *pattern* is the set of pods on the node.

Many patterns use the same capacity. Each has a *code*, an integer that identifies what it uses, and a hash
table of codes skips the patterns for which a better one has been searched.

The search ignores the *preemptor rule*, that each victim needs a new pod on its node which may preempt it. A
pattern that is the best so far gets such a pod afterwards. `master_state` describes the arrays `m`.
"""

from __future__ import annotations

import math
from typing import Final

from .knapsack_bounds import fill_table, surrogate_capacity_of, table_bound, table_layout
from .knapsack_items import add_item_to_rules
from .master_state import (
    BEST_LENGTH,
    BUNDLED,
    CAPACITY,
    CODE,
    CONSTRAINED,
    COPIES,
    EFFICIENCY,
    FREE,
    PROFIT,
    PROFIT_SUM,
    SEARCHES,
    SIZE,
    SIZE_SUM,
    TAKEN,
    UNIT,
    VARIABLE,
    VISIT_CODE,
    VISIT_PROGRESS,
    VISIT_SEARCH,
    WORK,
    MasterArrays,
)
from .node_rules import best_preemptor, required_preemptor_priority
from .search_state import NO_PRIORITY, NONE

ROUNDING: Final = 1e-8
"""Relative gains below this are ignored. It is far above the rounding error of a search."""

# The work of bounding one branch.
_WORK_PER_BOUND: Final = 8
# Codes are computed in floats, which are exact below the first limit. The second one prevents overflow.
_MAX_CODES: Final = 2.0**53
_SATURATED: Final = 2.0**54


def _distinguishes_patterns(m: MasterArrays, count: int, d: int) -> bool:
    """Whether patterns that differ in their use of a dimension can have different completions.

    That is so if the dimension may run out before the surrogate dimension does, or has a weight in it.
    """
    surrogate_capacity = 0.0
    for other in range(m.demand.shape[1]):
        surrogate_capacity += surrogate_capacity_of(m, other)
    max_demand_per_size = 0.0
    for item in m.order[:count]:
        max_demand_per_size = max(max_demand_per_size, m.item_demand[item, d] / m.item_values[item, SIZE])
    max_demand = max_demand_per_size * surrogate_capacity * (1 + 1e-9)
    is_part_of_surrogate = surrogate_capacity_of(m, d) > 1e-9
    return bool(max_demand > m.by_dimension[CAPACITY, d] or is_part_of_surrogate)


def _encode_items(m: MasterArrays, count: int) -> bool:
    """Give each item a `CODE`, such that a pattern's code is their sum; False if codes would be too large.

    A code is a number in mixed radix. It has a digit for the copies of each item that a node rule constrains,
    and a digit for the used units of each dimension that matters.
    """
    place_value = 1.0
    for item in m.order[:count]:
        m.items[item, CODE] = 0
        if m.items[item, CONSTRAINED]:
            m.items[item, CODE] = int(place_value)
            place_value = min(place_value * (1 + m.items[item, COPIES]), _SATURATED)
    for d in range(m.demand.shape[1]):
        if place_value < _MAX_CODES and _distinguishes_patterns(m, count, d):
            for item in m.order[:count]:
                units = m.item_demand[item, d] / m.by_dimension[UNIT, d]
                m.items[item, CODE] += int(min(place_value * units, _SATURATED))
            place_value *= m.by_dimension[CAPACITY, d] / m.by_dimension[UNIT, d] + 1
    return place_value < _MAX_CODES


def _visit(m: MasterArrays, code: int, position: int, profit: float) -> bool:
    """Record a pattern whose last item is at `position`; return False if an earlier one dominates it.

    A dominating pattern has the same code, no less profit, and no fewer items left to choose from.
    """
    progress = (position << 32) + m.items[m.order[position], TAKEN]  # orders by position, and then by copies
    folded = (code ^ (code >> 27)) & 0x7FF_FFFF
    slot = ((folded * 2_654_435_761) >> 12) & (len(m.visited) - 1)  # multiplicative hashing
    same_code = m.visited[slot, VISIT_SEARCH] == m.scalars[SEARCHES] and m.visited[slot, VISIT_CODE] == code
    if same_code and m.visited[slot, VISIT_PROGRESS] <= progress and m.visited_profit[slot] >= profit:
        return False
    m.visited[slot, VISIT_SEARCH] = m.scalars[SEARCHES]
    m.visited[slot, VISIT_CODE] = code
    m.visited[slot, VISIT_PROGRESS] = progress
    m.visited_profit[slot] = profit
    return True


def _can_take(m: MasterArrays, item: int) -> bool:
    """Whether an item has another copy, which fits the free capacity."""
    for d in range(m.demand.shape[1]):
        if m.item_demand[item, d] > m.by_dimension[FREE, d]:
            return False
    return bool(m.items[item, TAKEN] < m.items[item, COPIES])


def take(m: MasterArrays, item: int, node_type: int, sign: int) -> bool:
    """Take one copy of an item (1) or put it back (-1); return whether the node rules hold."""
    m.items[item, TAKEN] += sign
    for d in range(m.demand.shape[1]):
        m.by_dimension[FREE, d] -= sign * m.item_demand[item, d]
    return add_item_to_rules(m, item, node_type, sign)


def _bound_from(m: MasterArrays, position: int, count: int, size_left: float) -> float:
    """Return the linear bound of the items from a position on, which must be sorted by efficiency."""
    max_size_sum = m.prefix_sums[position, SIZE_SUM] + size_left
    low, high = position, count
    while low < high:  # binary search for the first item whose copies do not all fit
        middle = (low + high + 1) >> 1
        if m.prefix_sums[middle, SIZE_SUM] <= max_size_sum:
            low = middle
        else:
            high = middle - 1
    bound = m.prefix_sums[low, PROFIT_SUM] - m.prefix_sums[position, PROFIT_SUM]
    if low < count:
        bound += (max_size_sum - m.prefix_sums[low, SIZE_SUM]) * m.item_values[m.order[low], EFFICIENCY]
    return float(bound)


def _prepare(m: MasterArrays, count: int) -> None:
    """Start a search from the empty pattern."""
    m.prefix_sums[0, PROFIT_SUM] = m.prefix_sums[0, SIZE_SUM] = 0.0
    for k in range(count):
        item = m.order[k]
        copies = m.items[item, COPIES]
        m.prefix_sums[k + 1, PROFIT_SUM] = m.prefix_sums[k, PROFIT_SUM] + m.item_values[item, PROFIT] * copies
        m.prefix_sums[k + 1, SIZE_SUM] = m.prefix_sums[k, SIZE_SUM] + m.item_values[item, SIZE] * copies
    for d in range(m.demand.shape[1]):
        m.by_dimension[FREE, d] = m.by_dimension[CAPACITY, d]
    m.scalars[SEARCHES] += 1


def append_pods(m: MasterArrays, item: int, length: int) -> int:
    """Append one copy of an item to `current_pattern`; return the new length.

    An item is one pod, or a bundle: some pods, and the *supporter* that their affinity needs on the node.
    """
    variable, n_bundled = m.items[item, VARIABLE], m.items[item, BUNDLED]
    for k in range(n_bundled):
        m.current_pattern[length + k] = variable
    m.current_pattern[length + n_bundled] = m.supporter[variable] if n_bundled else variable
    return int(length + n_bundled + 1)


def _offer_pattern(m: MasterArrays, node_type: int, depth: int, profit: float, best_profit: float) -> float:
    """Give the pattern on the stack a preemptor, and store it if it is the best; return the best profit."""
    length = 0
    for position in m.stack[:depth]:
        length = append_pods(m, m.order[position], length)
    priority = required_preemptor_priority(m, node_type, length)
    if priority != NO_PRIORITY:
        preemptor = best_preemptor(m, node_type, length, priority)
        if preemptor == NONE:
            return best_profit
        profit += m.profit[preemptor]
        m.current_pattern[length] = preemptor
        length += 1
    if profit <= best_profit:
        return best_profit
    for k in range(length):
        m.best_pattern[k] = m.current_pattern[k]
    m.scalars[BEST_LENGTH] = length
    return profit


def branch_and_bound(
    m: MasterArrays,
    node_type: int,
    count: int,
    capacity: float,
    best_profit: float,
    work: int,
    skip_dominated: bool,
) -> tuple[float, float, float]:
    """Search for a pattern with more than `best_profit`, within the surrogate `capacity` and a `work` limit.

    The pattern is stored in `best_pattern`. Return the best profit, the best profit without the preemptor
    rule, and an upper bound on the profit. With `skip_dominated` it skips dominated patterns, and may then
    miss one that is better because it has a preemptor.
    """
    _prepare(m, count)
    skip_dominated = skip_dominated and _encode_items(m, count)
    max_work = m.scalars[WORK] + work
    # Most searches end early, so the table is filled only after a quarter of its work has been spent.
    scarce, width, stride, table_work = table_layout(m, count)
    has_table, table_due = False, m.scalars[WORK] + table_work // 4
    best_without_rule = best_profit
    is_complete = True
    # The current pattern is `stack[:depth]`, and the next item to try is at `position`.
    depth = position = code = 0
    profit, size_left = 0.0, capacity
    while True:
        # Descend: take copies until no item from `position` on can lead to a better pattern.
        while position < count and is_complete:
            item = m.order[position]
            profit_needed = best_profit + m.tolerance - profit  # smaller gains are not worth a search
            m.scalars[WORK] += 1
            if size_left * m.item_values[item, EFFICIENCY] <= profit_needed:
                break
            if not _can_take(m, item):
                position += 1
                continue
            m.scalars[WORK] += _WORK_PER_BOUND
            if has_table and table_bound(m, scarce, position // stride * width) <= profit_needed:
                break
            if _bound_from(m, position, count, size_left) <= profit_needed:
                break
            new_code = code + m.items[item, CODE] if skip_dominated else 0
            new_profit = profit + m.item_values[item, PROFIT]
            rules_hold = take(m, item, node_type, 1)
            if not rules_hold or (skip_dominated and not _visit(m, new_code, position, new_profit)):
                take(m, item, node_type, -1)
                position += 1
                continue
            m.stack[depth] = position
            depth += 1
            code, profit = new_code, new_profit
            size_left -= m.item_values[item, SIZE]
            if profit > best_profit * (1 + ROUNDING):
                best_without_rule = max(best_without_rule, profit)
                best_profit = _offer_pattern(m, node_type, depth, profit, best_profit)
        if depth == 0:
            bound = table_bound(m, scarce, 0) if has_table else math.inf
            return best_profit, best_without_rule, best_profit if is_complete else bound
        if not has_table and table_work <= 2 * work and m.scalars[WORK] >= table_due:
            fill_table(m, count, scarce, width, stride)
            m.scalars[WORK] += table_work
            has_table, max_work = True, max_work + table_work
        # Backtrack: put the last copy back, and go on with the next item. Once out of work, just unwind.
        is_complete = is_complete and m.scalars[WORK] < max_work
        depth -= 1
        item = m.order[m.stack[depth]]
        position = m.stack[depth] + 1
        take(m, item, node_type, -1)
        if skip_dominated:
            code -= m.items[item, CODE]
        profit -= m.item_values[item, PROFIT]
        size_left += m.item_values[item, SIZE]
