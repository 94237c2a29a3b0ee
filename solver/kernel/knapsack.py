"""Price one node: a bounded multidimensional knapsack over pending pods and the victims that may stay.

Depth-first branch and bound uses one surrogate dimension, weighted by the dual values of the knapsack's LP,
and remembers the free capacities that it has searched. If it stops early, an upper bound is returned, so
the result is valid either way. The search ignores the preemptor rule, and then completes each promising
pattern (`node_rules`).

Pods whose affinity needs a pending pod on the same node are items only in bundles with that *supporter*. A
pattern may hold several bundles of the same pods, which is a relaxation.

An item's *size* is its demand in the surrogate dimension, and its *efficiency* is its profit per size.
Throughout, `count` is the number of items, `best` the profit to beat, and `work` a limit on the effort.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .master import cheapest_column, enter_column, random_below, variable_price
from .master_state import BEST_LENGTH, NEW_COLUMNS, SEARCHES, WORK, MasterArrays
from .node_rules import (
    UNAVAILABLE,
    add_fixed_to_rules,
    add_to_rules,
    best_preemptor,
    max_copies,
    needs_supporter,
    required_preemptor_priority,
)
from .search_state import NO_PRIORITY, NONE

if TYPE_CHECKING:
    from .tables import IntVector

# Columns of `items`, columns of `item_values`, and rows of `residual`.
_VARIABLE, _COPIES, _TAKEN, _BEST_NODE_TYPE, _CODE, _BUNDLED = range(6)
_PROFIT, _SIZE, _EFFICIENCY, _PROFIT_SUM, _SIZE_SUM = range(5)
_FREE, _CAPACITY, _WEIGHT, _BASIC, _DIRECTION, _UNIT = range(6)
# Far above the relative rounding error of a search; the bound includes it.
_ROUNDING: Final = 1e-8
# The share of the surrogate capacity from which an item is large.
_LARGE_SHARE: Final = 0.1
_MAX_PIVOTS: Final = 400
# The pending pods that a quick search chooses from: this many, or twice or four times as many.
_SAMPLE: Final = 32
# Table entries that dynamic programming updates in one unit of work.
_ENTRIES_PER_WORK: Final = 24


def _add_item(m: MasterArrays, item: int, variable: int, node_type: int, copies: int, bundled: int) -> bool:
    """Write an item: one pod, or else `bundled` pods with their supporter. Return whether it can gain."""
    pods, other = max(bundled, 1), m.supporter[variable] if bundled else variable
    m.items[item, _VARIABLE], m.items[item, _COPIES], m.items[item, _BUNDLED] = variable, copies, bundled
    m.item_values[item, _PROFIT] = pods * m.profit[variable] + (m.profit[other] if bundled else 0.0)
    fits = copies > 0
    for d in range(m.demand.shape[1]):
        m.item_demand[item, d] = pods * m.demand[variable, d] + (m.demand[other, d] if bundled else 0.0)
        fits &= m.item_demand[item, d] <= m.capacity[node_type, d]
    return bool(fits and m.item_values[item, _PROFIT] > 0)


def _collect_items(m: MasterArrays, node_type: int) -> tuple[int, float]:
    """List the items with a profit; return their number, and the cost of evicting every victim."""
    count, base = 0, 0.0
    for variable in range(m.n_pending):
        usable = m.upper[variable] > 0 and m.allowed[m.region[variable], node_type]
        m.profit[variable] = -variable_price(m, variable, node_type) if usable else UNAVAILABLE
    first = m.victims.start[node_type]
    for k in range(-m.n_pending, m.victims.start[node_type + 1] - first):
        variable = k + m.n_pending if k < 0 else m.victims.values[first + k]
        if k >= 0:
            m.profit[variable] = variable_price(m, variable, node_type)
            base += m.profit[variable] * m.upper[variable]
        if m.profit[variable] <= 0:
            continue
        copies = max_copies(m, variable, node_type)
        if needs_supporter(m, variable, node_type):
            for bundled in range(1, copies + 1):
                count += _add_item(m, count, variable, node_type, 1, bundled)
        else:
            count += _add_item(m, count, variable, node_type, copies, 0)
    m.scalars[WORK] += 3 * m.n_pending
    return count, base


def _count_item(m: MasterArrays, item: int, node_type: int, copies: int) -> bool:
    """Add copies of an item to the node's ceilings, or remove them; return whether those hold."""
    variable, bundled = m.items[item, _VARIABLE], m.items[item, _BUNDLED]
    valid = add_to_rules(m, variable, node_type, copies * max(bundled, 1))
    return add_to_rules(m, m.supporter[variable], node_type, copies) and valid if bundled else valid


def _sort_items(m: MasterArrays, count: int) -> None:
    """Sort `order` by decreasing efficiency (Shell sort)."""
    gap = 1
    while gap < count // 3:
        gap = 3 * gap + 1
    while gap:
        for k in range(gap, count):
            item, j = m.order[k], k
            while (
                j >= gap and m.item_values[m.order[j - gap], _EFFICIENCY] < m.item_values[item, _EFFICIENCY]
            ):
                m.order[j] = m.order[j - gap]
                j -= gap
            m.order[j] = item
        gap //= 3
    m.scalars[WORK] += 30 * count


def _round_capacity(m: MasterArrays, node_type: int, count: int) -> None:
    """Round each capacity down to a multiple of the items' common divisor."""
    for d in range(m.demand.shape[1]):
        unit = 0
        for item in range(count):
            amount = int(m.item_demand[item, d])
            while amount and unit != 1:
                unit, amount = amount, unit % amount
        capacity = int(m.capacity[node_type, d])
        m.residual[_CAPACITY, d], m.residual[_UNIT, d] = capacity - capacity % max(unit, 1), max(unit, 1)


def _entering(m: MasterArrays, count: int) -> int:
    """Return the item, or `count` plus the dimension of a slack, that enters the basis; -1 at the optimum."""
    entering, best = -1, 1e-9
    for d in range(m.demand.shape[1]):
        if -m.residual[_WEIGHT, d] * m.residual[_CAPACITY, d] > best:
            entering, best = count + d, 1e300
    for item in range(count if entering < 0 else 0):
        gain = m.item_values[item, _PROFIT]
        for d in range(m.demand.shape[1]):
            gain -= m.residual[_WEIGHT, d] * m.item_demand[item, d]
        gain *= m.items[item, _TAKEN]
        if gain > best * m.item_values[item, _SIZE]:
            entering, best = item, gain / m.item_values[item, _SIZE]
    m.scalars[WORK] += count
    return entering


def _pivot(m: MasterArrays, count: int, entering: int) -> None:
    """Take a step of the simplex method. `_TAKEN` is 1 at the lower bound, -1 at the upper, and else 0."""
    dimensions = m.demand.shape[1]
    sign = m.items[entering, _TAKEN] if entering < count else 1
    step, leaving = float(m.items[entering, _COPIES]) if entering < count else 1e300, -1
    for row in range(dimensions):
        rate = m.inverse[row, entering - count] if entering >= count else 0.0
        for d in range(dimensions if entering < count else 0):
            rate += m.inverse[row, d] * m.item_demand[entering, d]
        m.residual[_DIRECTION, row], basic = rate, m.basis[row]
        scale = 1.0 if basic < count else m.residual[_CAPACITY, basic - count] + 1
        if sign * rate > 1e-11 * scale and m.residual[_BASIC, row] / (sign * rate) < step:
            step, leaving = m.residual[_BASIC, row] / (sign * rate), row
        elif sign * rate < -1e-11 and basic < count:
            distance = (m.residual[_BASIC, row] - m.items[basic, _COPIES]) / (sign * rate)
            if distance < step:
                step, leaving = distance, row
    for row in range(dimensions):
        m.residual[_BASIC, row] -= sign * step * m.residual[_DIRECTION, row]
    if leaving < 0:
        m.items[min(entering, count - 1), _TAKEN] = -sign
        return
    pivot = m.residual[_DIRECTION, leaving]
    if m.basis[leaving] < count:
        m.items[m.basis[leaving], _TAKEN] = 1 if sign * pivot > 0 else -1
    m.basis[leaving], m.residual[_BASIC, leaving] = (
        entering,
        step if sign > 0 else m.items[entering, _COPIES] - step,
    )
    if entering < count:
        m.items[entering, _TAKEN] = 0
    for d in range(dimensions):
        m.inverse[leaving, d] /= pivot
        m.residual[_WEIGHT, d] = 0.0
        for row in range(dimensions):
            m.inverse[row, d] -= m.residual[_DIRECTION, row] * m.inverse[leaving, d] * (row != leaving)
            if m.basis[row] < count:
                m.residual[_WEIGHT, d] += m.item_values[m.basis[row], _PROFIT] * m.inverse[row, d]


def _solve_lp(m: MasterArrays, count: int) -> None:
    """Store the dual values of the knapsack's LP as `_WEIGHT`. Any weights >= 0 give a valid bound."""
    dimensions = m.demand.shape[1]
    for d in range(dimensions):
        m.basis[d], m.residual[_BASIC, d], m.residual[_WEIGHT, d] = count + d, m.residual[_CAPACITY, d], 0.0
        for other in range(dimensions):
            m.inverse[d, other] = d == other
    for item in range(count):
        m.items[item, _TAKEN], m.item_values[item, _SIZE] = 1, 1e-9
        for d in range(dimensions):
            m.item_values[item, _SIZE] += m.item_demand[item, d] / (m.residual[_CAPACITY, d] + 1)
    for _ in range(_MAX_PIVOTS):
        entering = _entering(m, count)
        if entering < 0:
            break
        _pivot(m, count, entering)
    for item in range(count):
        m.items[item, _TAKEN] = 0
    for d in range(dimensions):
        weight = m.residual[_WEIGHT, d]
        m.residual[_WEIGHT, d] = (weight if 0 < weight < 1e100 else 0.0) + 1e-10 / (
            m.residual[_CAPACITY, d] + 1
        )


def _linear_bound(m: MasterArrays, count: int) -> tuple[float, float, float]:
    """Sort by the surrogate dimension; return its linear bound, its capacity and the critical efficiency."""
    capacity = 0.0
    for d in range(m.demand.shape[1]):
        capacity += m.residual[_WEIGHT, d] * m.residual[_CAPACITY, d]
    for item in range(count):
        size = 1e-200
        for d in range(m.demand.shape[1]):
            size += m.residual[_WEIGHT, d] * m.item_demand[item, d]
        m.item_values[item, _SIZE], m.order[item] = size, item
        m.item_values[item, _EFFICIENCY] = m.item_values[item, _PROFIT] / size
    _sort_items(m, count)
    capacity = capacity * (1 + 1e-12) + 1e-100
    bound, left = 0.0, capacity
    for k in range(count):
        item = m.order[k]
        copies = min(m.items[item, _COPIES], left / m.item_values[item, _SIZE])
        bound += copies * m.item_values[item, _PROFIT]
        left -= copies * m.item_values[item, _SIZE]
        if copies < m.items[item, _COPIES]:
            return bound, capacity, m.item_values[item, _EFFICIENCY]
    return bound, capacity, 0.0


def _mark_constrained(m: MasterArrays, node_type: int, count: int) -> None:
    """Set `_CODE` to 1 for each item with a node rule that all items together would break, and else to 0."""
    for k in range(count):
        _count_item(m, m.order[k], node_type, m.items[m.order[k], _COPIES])
    for k in range(count):
        m.items[m.order[k], _CODE] = not _count_item(m, m.order[k], node_type, 0)
    for k in range(count):
        _count_item(m, m.order[k], node_type, -m.items[m.order[k], _COPIES])


def _drop_dominated(m: MasterArrays, count: int, work: int) -> int:
    """Remove from `order` the items for which a smaller one with no less profit is always left."""
    n_retained, dimensions = 0, m.demand.shape[1]
    for k in range(count):
        item, needed = m.order[k], True
        for d in range(dimensions):
            m.residual[_FREE, d] = m.residual[_CAPACITY, d] - m.item_demand[item, d]
        for j in range(n_retained if n_retained * n_retained <= work else 0):
            other = m.order[j]
            dominates = m.item_values[m.order[j], _PROFIT] >= m.item_values[item, _PROFIT]
            for d in range(dimensions * dominates):
                dominates &= m.item_demand[other, d] <= m.item_demand[item, d]
            if dominates and not m.items[m.order[j], _CODE]:
                for d in range(dimensions):
                    m.residual[_FREE, d] -= m.item_demand[other, d] * m.items[m.order[j], _COPIES]
                    needed &= m.residual[_FREE, d] >= 0
                if not needed:
                    break
        m.scalars[WORK] += n_retained if n_retained * n_retained <= work else 0
        m.order[n_retained], n_retained = item, n_retained + needed
    return n_retained


def _sample_items(m: MasterArrays, count: int) -> int:
    """Keep a sample of the pending pods in `order`. A search among many never gets beyond the first few."""
    n_retained, size = 0, _SAMPLE << random_below(m, 3)
    for k in range(count):
        if m.items[m.order[k], _VARIABLE] >= m.n_pending or random_below(m, count) < size:
            m.order[n_retained], n_retained = m.order[k], n_retained + 1
    return n_retained


def _encode_items(m: MasterArrays, count: int) -> bool:
    """Give the items codes whose sum identifies a pattern's use of the node; False if there are none.

    A dimension that no pattern can exhaust is left out. An item with node rules gets digits of its own.
    """
    radix = 1.0
    for k in range(count):
        item, constrained = m.order[k], m.items[m.order[k], _CODE]
        m.items[item, _CODE] = int(radix) * constrained
        radix = min(radix * (1 + m.items[item, _COPIES] * constrained), 2.0**54)
    for d in range(m.demand.shape[1]):
        ratio, weighted = 0.0, 0.0
        for other in range(m.demand.shape[1]):
            weighted += m.residual[_WEIGHT, other] * m.residual[_CAPACITY, other]
        for k in range(count):
            ratio = max(ratio, m.item_demand[m.order[k], d] / m.item_values[m.order[k], _SIZE])
        if (
            ratio * weighted * (1 + 1e-9) > m.residual[_CAPACITY, d]
            or m.residual[_WEIGHT, d] * m.residual[_CAPACITY, d] > 1e-9
        ):
            for k in range(count if radix < 2**53 else 0):
                units = m.item_demand[m.order[k], d] / m.residual[_UNIT, d]
                m.items[m.order[k], _CODE] += int(min(radix * units, 2.0**54))
            radix *= m.residual[_CAPACITY, d] / m.residual[_UNIT, d] + 1
    return radix < 2**53


def _is_dominated(m: MasterArrays, code: int, state: int, profit: float) -> bool:
    """Whether this use of the node was seen with no less profit and no fewer items left; else note it."""
    slot = ((code ^ (code >> 27)) & 0x7FF_FFFF) * 2_654_435_761 >> 12 & (len(m.visited) - 1)
    same_use = m.visited[slot, 0] == m.scalars[SEARCHES] and m.visited[slot, 1] == code
    if same_use and m.visited[slot, 2] <= state and m.visited_profit[slot] >= profit:
        return True
    m.visited[slot, 0], m.visited[slot, 1], m.visited[slot, 2] = m.scalars[SEARCHES], code, state
    m.visited_profit[slot] = profit
    return False


def _completion_bound(m: MasterArrays, position: int, count: int, left: float) -> float:
    """Return the linear bound of the items from a position on, in what is left of the surrogate capacity."""
    end, low, high = m.item_values[position, _SIZE_SUM] + left, position, count
    while low < high:
        middle = (low + high + 1) >> 1
        if m.item_values[middle, _SIZE_SUM] <= end:
            low = middle
        else:
            high = middle - 1
    bound = m.item_values[low, _PROFIT_SUM] - m.item_values[position, _PROFIT_SUM]
    if low < count:
        bound += (end - m.item_values[low, _SIZE_SUM]) * m.item_values[m.order[low], _EFFICIENCY]
    return float(bound)


def _merged_bound(m: MasterArrays, position: int, large: int, count: int, left: float) -> float:
    """Return the same bound from a position among the `large` items, which come before the others."""
    bound, small = 0.0, large
    while position < large:
        efficiency = m.item_values[m.order[position], _EFFICIENCY]
        if small < count and m.item_values[m.order[small], _EFFICIENCY] > efficiency:
            item, small = m.order[small], small + 1
        else:
            item, position = m.order[position], position + 1
            if not _has_capacity(m, item):
                continue
        copies = m.items[item, _COPIES] - m.items[item, _TAKEN]
        m.scalars[WORK] += 1
        if copies * m.item_values[item, _SIZE] >= left:
            return float(bound + left * m.item_values[item, _EFFICIENCY])
        bound += copies * m.item_values[item, _PROFIT]
        left -= copies * m.item_values[item, _SIZE]
    return bound + _completion_bound(m, small, count, left)


def _put_large_first(m: MasterArrays, count: int, capacity: float) -> int:
    """Move the large items to the front of `order` and count them. They cause the linear bound's gap."""
    large = 0
    for k in range(count):
        item = m.order[k]
        if m.item_values[item, _SIZE] >= _LARGE_SHARE * capacity:
            for j in range(k, large, -1):
                m.order[j] = m.order[j - 1]
            m.order[large], large = item, large + 1
    return large


def _take(m: MasterArrays, item: int, node_type: int, sign: int) -> bool:
    """Take one copy of an item (1) or put it back (-1); return whether the node's ceilings hold."""
    m.items[item, _TAKEN] += sign
    for d in range(m.demand.shape[1]):
        m.residual[_FREE, d] -= sign * m.item_demand[item, d]
    return _count_item(m, item, node_type, sign)


def _has_capacity(m: MasterArrays, item: int) -> bool:
    for d in range(m.demand.shape[1]):
        if m.item_demand[item, d] > m.residual[_FREE, d]:
            return False
    return bool(m.items[item, _TAKEN] < m.items[item, _COPIES])


def _record(m: MasterArrays, node_type: int, depth: int, profit: float, best: float) -> float:
    """Complete the current pattern, and store it if it beats the `best` profit; return the higher profit."""
    length = 0
    for position in m.stack[:depth]:
        variable, bundled = m.items[m.order[position], _VARIABLE], m.items[m.order[position], _BUNDLED]
        for k in range(bundled + 1):
            m.candidate[length], length = m.supporter[variable] if k == bundled > 0 else variable, length + 1
    priority = required_preemptor_priority(m, node_type, length)
    if priority != NO_PRIORITY:
        preemptor = best_preemptor(m, node_type, length, priority)
        profit += UNAVAILABLE if preemptor == NONE else m.profit[preemptor]
        m.candidate[length], length = preemptor, length + 1
    if profit <= best:
        return best
    for k in range(length):
        m.best_pattern[k] = m.candidate[k]
    m.scalars[BEST_LENGTH] = length
    return profit


def _branch(
    m: MasterArrays, node_type: int, count: int, capacity: float, best: float, work: int, prunes_states: bool
) -> tuple[float, float, bool]:
    """Search for a pattern with more than the `best` profit, and store it in `best_pattern`.

    Return its profit, the highest profit without the preemptor rule, and whether the search is complete.
    With `prunes_states` it skips dominated states, and may miss a pattern that has a preemptor.
    """
    large = _put_large_first(m, count, capacity)
    small_efficiency = m.item_values[m.order[large], _EFFICIENCY] if large < count else 0.0
    m.item_values[0, _PROFIT_SUM] = m.item_values[0, _SIZE_SUM] = 0.0
    for k in range(count):
        item = m.order[k]
        for total, each in ((_PROFIT_SUM, _PROFIT), (_SIZE_SUM, _SIZE)):
            m.item_values[k + 1, total] = (
                m.item_values[k, total] + m.item_values[item, each] * m.items[item, _COPIES]
            )
    for d in range(m.demand.shape[1]):
        m.residual[_FREE, d] = m.residual[_CAPACITY, d]
    m.scalars[SEARCHES] += 1
    code, has_codes = 0, prunes_states and _encode_items(m, count)
    depth, position, profit, left, end = 0, 0, 0.0, capacity, m.scalars[WORK] + work
    unrestricted, complete = best, True
    while True:
        while position < count and complete:
            item, needed = m.order[position], best + m.tolerance - profit
            m.scalars[WORK] += 1
            if left * max(m.item_values[item, _EFFICIENCY], small_efficiency * (position < large)) <= needed:
                break
            if _has_capacity(m, item):
                m.scalars[WORK] += 8
                if position < large:
                    bound = _merged_bound(m, position, large, count, left)
                else:
                    bound = _completion_bound(m, position, count, left)
                if bound <= needed:
                    break
                valid = _take(m, item, node_type, 1)
                if valid and has_codes:
                    state, gained = (position << 32) + m.items[item, _TAKEN], m.item_values[item, _PROFIT]
                    valid = not _is_dominated(m, code + m.items[item, _CODE], state, profit + gained)
                if valid:
                    code += m.items[item, _CODE] * has_codes
                    profit, left = profit + m.item_values[item, _PROFIT], left - m.item_values[item, _SIZE]
                    m.stack[depth], depth = position, depth + 1
                    if profit > best * (1 + _ROUNDING):
                        best, unrestricted = (
                            _record(m, node_type, depth, profit, best),
                            max(unrestricted, profit),
                        )
                    continue
                _take(m, item, node_type, -1)
            position += 1
        if depth == 0:
            return best, unrestricted, complete
        complete, depth = complete and m.scalars[WORK] < end, depth - 1
        item, position = m.order[m.stack[depth]], m.stack[depth] + 1
        _take(m, item, node_type, -1)
        code -= m.items[item, _CODE] * has_codes
        profit, left = profit - m.item_values[item, _PROFIT], left + m.item_values[item, _SIZE]


def _table_bound(m: MasterArrays, count: int, work: int) -> float:
    """Solve the scarcest dimension by dynamic programming, with the others priced; 1e300 if it is too large.

    Branching is slow where profits are nearly proportional to one resource, and this bound is then tight.
    """
    scarce, bound, pieces = 0, 0.0, 0
    for d in range(m.demand.shape[1]):
        value = m.residual[_WEIGHT, d] * m.residual[_CAPACITY, d]
        scarce = d if value > m.residual[_WEIGHT, scarce] * m.residual[_CAPACITY, scarce] else scarce
    for k in range(count):
        pieces += 1 + (m.items[m.order[k], _COPIES] > 1) + (m.items[m.order[k], _COPIES] > 3)
    units = m.residual[_CAPACITY, scarce] / m.residual[_UNIT, scarce]
    if units >= len(m.visited_profit) or units * pieces > _ENTRIES_PER_WORK * work:
        return 1e300
    table, last = m.visited_profit, int(units)
    for entry in range(last + 1):
        table[entry] = 0.0
    for d in range(m.demand.shape[1]):
        bound += m.residual[_WEIGHT, d] * m.residual[_CAPACITY, d] * (d != scarce)
    for k in range(count):
        item, profit = m.order[k], m.item_values[m.order[k], _PROFIT]
        for d in range(m.demand.shape[1]):
            profit -= m.residual[_WEIGHT, d] * m.item_demand[item, d] * (d != scarce)
        left, copies = m.items[m.order[k], _COPIES] * (profit > 0), 1
        while left:
            size = copies * int(m.item_demand[item, scarce] / m.residual[_UNIT, scarce])
            for entry in range(last, size - 1, -1):
                table[entry] = max(table[entry], table[entry - size] + copies * profit)
            left -= copies
            copies = min(2 * copies, left)
    m.scalars[WORK] += last * pieces // _ENTRIES_PER_WORK
    return float(bound + table[last])


def _add_column(m: MasterArrays, node_type: int) -> None:
    """Write the best pattern as placements and evictions, if the buffer has room for it."""
    column, pattern = m.scalars[NEW_COLUMNS], m.best_pattern[: m.scalars[BEST_LENGTH]]
    end, first, last = m.new_start[column], m.victims.start[node_type], m.victims.start[node_type + 1]
    if end + min(len(pattern), m.n_pending) + last - first > len(m.new_pattern):
        return
    for variable in pattern:
        m.in_pattern[variable] += 1
    for variable in pattern:
        if variable < m.n_pending and m.in_pattern[variable]:
            m.new_pattern[end, 0], m.new_pattern[end, 1] = variable, m.in_pattern[variable]
            m.in_pattern[variable], end = 0, end + 1
    for k in range(first, last):
        victim = m.victims.values[k]
        evicted, m.in_pattern[victim] = m.upper[victim] - m.in_pattern[victim], 0
        if evicted:
            m.new_pattern[end, 0], m.new_pattern[end, 1] = victim, evicted
            end += 1
    m.new_block[column], m.new_type[column], m.new_start[column + 1] = node_type, node_type, end
    m.scalars[NEW_COLUMNS] += 1


def improve_node(m: MasterArrays, node_type: int, work: int) -> None:
    """Give a node type's best pattern some weight at once, so that the next node sees other prices."""
    column = m.scalars[NEW_COLUMNS]
    cheapest_column(m, node_type)
    price_node(m, node_type, work, False)
    if m.scalars[NEW_COLUMNS] > column:
        enter_column(m, column)


def _list_candidates(m: MasterArrays, count: int, best: float) -> tuple[int, float, float]:
    """Put the items that may be in a pattern with more than the `best` profit first in `order`.

    Return their number, the linear bound, and the surrogate capacity.
    """
    bound, capacity, critical = _linear_bound(m, count)
    candidates = 0
    for k in range(count):
        item = m.order[k]
        if bound + min(m.item_values[item, _PROFIT] - critical * m.item_values[item, _SIZE], 0.0) > best:
            m.order[candidates], candidates = item, candidates + 1
    return candidates, bound, capacity


def price_node(m: MasterArrays, node_type: int, work: int, bounding: bool) -> None:
    """Add a node type's best pattern if it beats `block_cost`, and replace that by a lower bound.

    Without `bounding`, only a sample of the pods is searched, so the new `block_cost` is no valid bound.
    """
    add_fixed_to_rules(m, node_type, 1)
    count, base = _collect_items(m, node_type)
    known_profit, m.scalars[BEST_LENGTH] = base - m.block_cost[node_type], 0
    _round_capacity(m, node_type, count)
    _solve_lp(m, count)
    candidates, bound, capacity = _list_candidates(m, count, max(known_profit, 0.0))
    _mark_constrained(m, node_type, candidates)
    candidates = _drop_dominated(m, candidates, work)
    candidates = candidates if bounding else _sample_items(m, candidates)
    best, unrestricted, optimal = _branch(
        m, node_type, candidates, capacity, max(known_profit, 0.0), work, True
    )
    if bounding and not optimal:
        bound = min(bound, _table_bound(m, candidates, work))
        optimal = bound <= best + m.tolerance
    elif bounding and unrestricted > best * (1 + _ROUNDING):  # dominance ignores the preemptor rule
        bound, candidates = unrestricted, _list_candidates(m, count, best)[0]
        best, _, optimal = _branch(m, node_type, candidates, capacity, best, work, False)
    add_fixed_to_rules(m, node_type, -1)
    if best > known_profit + _ROUNDING * abs(known_profit):
        _add_column(m, node_type)
    m.block_gap[node_type] = 0.0 if optimal else max(bound - best, 0.0)
    m.block_cost[node_type] = base - (best + m.block_gap[node_type]) * (1 + 2 * _ROUNDING) - m.tolerance


def _add_pod_column(m: MasterArrays, variable: int, node_type: int) -> None:
    column = m.scalars[NEW_COLUMNS]
    m.new_block[column], m.new_type[column], m.new_start[column + 1] = variable, node_type, column + 1
    m.new_pattern[column, 0], m.new_pattern[column, 1] = variable, 1
    m.scalars[NEW_COLUMNS] += 1


def price_pods(m: MasterArrays, node_types: IntVector) -> None:
    """Price each pending variable by itself, and lower `block_cost` to its cost on the cheapest node type.

    Each variable gets a column there. All variables tend to choose the same few nodes, so each node type also
    gets a column of one variable that it attracts, drawn with a bias towards large gains.
    """
    for variable in range(m.n_pending):
        m.items[variable, _BEST_NODE_TYPE], m.item_values[variable, _PROFIT] = -1, m.block_cost[variable]
    start = random_below(m, len(node_types))  # ties then go to different nodes
    for k in range(len(node_types)):
        node_type, attracted, attraction = node_types[(start + k) % len(node_types)], -1, 0.0
        add_fixed_to_rules(m, node_type, 1)
        for variable in range(m.n_pending):
            if m.upper[variable] and m.allowed[m.region[variable], node_type]:
                cost = variable_price(m, variable, node_type)
                gain = m.item_values[variable, _PROFIT] - cost
                if gain > 0 and max_copies(m, variable, node_type) > 0:
                    if cost < m.block_cost[variable]:
                        m.block_cost[variable], m.items[variable, _BEST_NODE_TYPE] = cost, node_type
                    gain = (gain - m.tolerance) * (1 + random_below(m, 64))
                    if gain > attraction:
                        attracted, attraction = variable, gain
                m.scalars[WORK] += 5
        add_fixed_to_rules(m, node_type, -1)
        if attracted >= 0:
            _add_pod_column(m, attracted, node_type)
    for variable in range(m.n_pending):
        if m.items[variable, _BEST_NODE_TYPE] >= 0:
            _add_pod_column(m, variable, m.items[variable, _BEST_NODE_TYPE])
