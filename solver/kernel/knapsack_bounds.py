"""Upper bounds on the profit of one node's knapsack: its LP, a surrogate dimension, and a table.

The LP's dual values weight the capacity dimensions into one *surrogate* dimension. An item's *size* is its
demand in that dimension, and its *efficiency* is its profit per size. Any weights >= 0 give a valid bound, so
the simplex method needs no safeguards.

The LP has one row for each dimension. Its variables are the `count` items, each between 0 and its `COPIES`,
followed by the slack of each dimension. `master_state` describes the arrays `m` and their columns.
"""

from __future__ import annotations

from typing import Final

from .master_state import (
    BASIC_VALUE,
    CAPACITY,
    COPIES,
    DIRECTION,
    DUAL,
    EFFICIENCY,
    FREE,
    LP_STATUS,
    PROFIT,
    SIZE,
    UNIT,
    WORK,
    MasterArrays,
)
from .search_state import NONE

_INFINITY: Final = 1e300
_MAX_PIVOTS: Final = 400
# Reduced costs, and pivot elements, below these count as zero.
_COST_TOLERANCE: Final = 1e-9
_PIVOT_TOLERANCE: Final = 1e-11
# The values of `LP_STATUS`. Outside the basis, that is also the direction in which the variable may move.
_AT_LOWER: Final = 1
_AT_UPPER: Final = -1
_BASIC: Final = 0
# Table entries that dynamic programming updates in one unit of work.
_ENTRIES_PER_WORK: Final = 24
_WORK_PER_ITEM: Final = 12  # to size and filter an item
_TOO_MUCH_WORK: Final = 2**60


def _choose_entering(m: MasterArrays, count: int) -> int:
    """Return the variable that enters the basis, or `NONE` at the optimum.

    A slack with a negative dual value goes first, and else the item with the largest gain per size.
    """
    m.scalars[WORK] += count
    for d in range(m.demand.shape[1]):
        if -m.by_dimension[DUAL, d] * m.by_dimension[CAPACITY, d] > _COST_TOLERANCE:
            return count + d
    entering, best_gain_per_size = NONE, _COST_TOLERANCE
    for item in range(count):
        reduced_profit = m.item_values[item, PROFIT]
        for d in range(m.demand.shape[1]):
            reduced_profit -= m.by_dimension[DUAL, d] * m.item_demand[item, d]
        gain = reduced_profit * m.items[item, LP_STATUS]
        if gain > best_gain_per_size * m.item_values[item, SIZE]:
            entering, best_gain_per_size = item, gain / m.item_values[item, SIZE]
    return entering


def _compute_direction(m: MasterArrays, count: int, entering: int) -> None:
    """Store the entering variable's column, multiplied by the inverse of the basis, as `DIRECTION`."""
    for row in range(m.demand.shape[1]):
        if entering >= count:  # a slack, whose column is a unit vector
            rate = m.inverse[row, entering - count]
        else:
            rate = 0.0
            for d in range(m.demand.shape[1]):
                rate += m.inverse[row, d] * m.item_demand[entering, d]
        m.by_dimension[DIRECTION, row] = rate


def _ratio_test(m: MasterArrays, count: int, entering: int, sign: int) -> tuple[float, int]:
    """Return how far the entering variable can move, and the row whose variable then reaches a bound.

    The row is `NONE` if the entering variable reaches its own other bound first.
    """
    step = float(m.items[entering, COPIES]) if entering < count else _INFINITY
    leaving_row = NONE
    for row in range(m.demand.shape[1]):
        basic, value = m.basis[row], m.by_dimension[BASIC_VALUE, row]
        fall = sign * m.by_dimension[DIRECTION, row]
        # A slack is measured in its dimension's units, such as bytes, so its tolerance grows with the
        # capacity.
        magnitude = 1.0 if basic < count else m.by_dimension[CAPACITY, basic - count] + 1
        distance = _INFINITY
        if fall > _PIVOT_TOLERANCE * magnitude:  # to 0
            distance = value / fall
        elif fall < -_PIVOT_TOLERANCE and basic < count:  # to the item's upper bound
            distance = (value - m.items[basic, COPIES]) / fall
        if distance < step:
            step, leaving_row = distance, row
    return step, leaving_row


def _update_inverse(m: MasterArrays, count: int, leaving_row: int) -> None:
    """Update the inverse of the basis after a pivot, and recompute the dual values."""
    pivot = m.by_dimension[DIRECTION, leaving_row]
    for d in range(m.demand.shape[1]):
        m.inverse[leaving_row, d] /= pivot
        m.by_dimension[DUAL, d] = 0.0
        for row in range(m.demand.shape[1]):
            if row != leaving_row:
                m.inverse[row, d] -= m.by_dimension[DIRECTION, row] * m.inverse[leaving_row, d]
            if m.basis[row] < count:  # slacks have no profit
                m.by_dimension[DUAL, d] += m.item_values[m.basis[row], PROFIT] * m.inverse[row, d]


def _pivot(m: MasterArrays, count: int, entering: int) -> None:
    """Take one step of the simplex method with bounded variables."""
    sign = m.items[entering, LP_STATUS] if entering < count else _AT_LOWER
    _compute_direction(m, count, entering)
    step, leaving_row = _ratio_test(m, count, entering, sign)
    for row in range(m.demand.shape[1]):
        m.by_dimension[BASIC_VALUE, row] -= sign * step * m.by_dimension[DIRECTION, row]
    if leaving_row == NONE:  # the item goes to its other bound; a slack gets here only by rounding errors
        if entering < count:
            m.items[entering, LP_STATUS] = -sign
        return
    leaving = m.basis[leaving_row]
    if leaving < count:
        has_fallen = sign * m.by_dimension[DIRECTION, leaving_row] > 0
        m.items[leaving, LP_STATUS] = _AT_LOWER if has_fallen else _AT_UPPER
    m.basis[leaving_row] = entering
    m.by_dimension[BASIC_VALUE, leaving_row] = step if sign == _AT_LOWER else m.items[entering, COPIES] - step
    if entering < count:
        m.items[entering, LP_STATUS] = _BASIC
    _update_inverse(m, count, leaving_row)


def solve_lp(m: MasterArrays, count: int) -> None:
    """Store positive weights for the surrogate dimension as `DUAL`: about the dual values of the LP."""
    n_dimensions = m.demand.shape[1]
    for d in range(n_dimensions):  # start with all slacks in the basis
        m.basis[d] = count + d
        m.by_dimension[BASIC_VALUE, d] = m.by_dimension[CAPACITY, d]
        m.by_dimension[DUAL, d] = 0.0
        for other in range(n_dimensions):
            m.inverse[d, other] = 1.0 if d == other else 0.0
    for item in range(count):
        m.items[item, LP_STATUS] = _AT_LOWER
        m.item_values[item, SIZE] = 1e-9  # until there are dual values: the sum of its shares of the node
        for d in range(n_dimensions):
            m.item_values[item, SIZE] += m.item_demand[item, d] / (m.by_dimension[CAPACITY, d] + 1)
    for _ in range(_MAX_PIVOTS):
        entering = _choose_entering(m, count)
        if entering == NONE:
            break
        _pivot(m, count, entering)
    for d in range(n_dimensions):
        dual = m.by_dimension[DUAL, d]
        usable_dual = dual if 0 < dual < 1e100 else 0.0
        m.by_dimension[DUAL, d] = usable_dual + 1e-10 / (m.by_dimension[CAPACITY, d] + 1)  # never quite 0


def surrogate_capacity_of(m: MasterArrays, d: int) -> float:
    """Return a dimension's part of the surrogate capacity."""
    return float(m.by_dimension[DUAL, d] * m.by_dimension[CAPACITY, d])


def sort_by_efficiency(m: MasterArrays, count: int) -> None:
    """Sort `order` by decreasing efficiency (Shell sort)."""
    gap = 1
    while gap < count // 3:
        gap = 3 * gap + 1
    while gap:
        for k in range(gap, count):
            item, j = m.order[k], k
            while j >= gap and m.item_values[m.order[j - gap], EFFICIENCY] < m.item_values[item, EFFICIENCY]:
                m.order[j] = m.order[j - gap]
                j -= gap
            m.order[j] = item
        gap //= 3
    m.scalars[WORK] += 30 * count


def linear_bound(m: MasterArrays, count: int) -> tuple[float, float]:
    """List the items in `order`; return the bound that the dual values give, and the surrogate capacity.

    A pattern's profit is its size plus its items' *reduced profits*, each a profit minus a size.
    """
    m.scalars[WORK] += _WORK_PER_ITEM * count
    reduced_profits = capacity = 0.0
    for d in range(m.demand.shape[1]):
        capacity += surrogate_capacity_of(m, d)
    for item in range(count):
        size = 1e-200  # avoids a division by zero
        for d in range(m.demand.shape[1]):
            size += m.by_dimension[DUAL, d] * m.item_demand[item, d]
        m.item_values[item, SIZE] = size
        m.item_values[item, EFFICIENCY] = m.item_values[item, PROFIT] / size
        m.order[item] = item
        reduced_profits += max(m.item_values[item, PROFIT] - size, 0.0) * m.items[item, COPIES]
    capacity = capacity * (1 + 1e-12) + 1e-100  # rounding errors must not exclude a pattern that fits
    return capacity + reduced_profits, capacity


def table_layout(m: MasterArrays, count: int) -> tuple[int, int, int, int]:
    """Return the table's dimension, its entries per row, its items per row, and the work to fill it."""
    if count == 0 or m.demand.shape[1] == 0:  # no item fits, or no resource can run out
        return 0, 0, 1, _TOO_MUCH_WORK
    scarce = 0
    for d in range(m.demand.shape[1]):
        if surrogate_capacity_of(m, d) > surrogate_capacity_of(m, scarce):
            scarce = d
    # An item enters the table in batches of 1, 2, 4, ... copies. The estimate counts at most three.
    n_batches = 0
    for item in m.order[:count]:
        n_batches += 1 + int(m.items[item, COPIES] > 1) + int(m.items[item, COPIES] > 3)
    width = int(m.by_dimension[CAPACITY, scarce] / m.by_dimension[UNIT, scarce]) + 1
    if width > len(m.profit_table):
        return scarce, 0, 1, _TOO_MUCH_WORK
    return scarce, width, count // (len(m.profit_table) // width) + 1, width * n_batches // _ENTRIES_PER_WORK


def fill_table(m: MasterArrays, count: int, scarce: int, width: int, stride: int) -> None:
    """Solve the `scarce` dimension by dynamic programming, with the others priced at their dual values.

    Entry u of row r is the best profit of `order[r * stride:count]` if u times `UNIT` is used. The linear
    bound prunes nothing if profits are nearly proportional to one resource, and this one is then tight.
    """
    for position in range(count - 1, -1, -1):
        item, row = m.order[position], m.profit_table[position // stride * width :]
        if position == count - 1 or position % stride == stride - 1:  # a row starts as a copy of the next
            for used in range(width):
                row[used] = 0.0 if position == count - 1 else row[width + used]
        profit = m.item_values[item, PROFIT]
        for d in range(m.demand.shape[1]):
            if d != scarce:
                profit -= m.by_dimension[DUAL, d] * m.item_demand[item, d]
        copies_left = m.items[item, COPIES] if profit > 0 else 0
        batch = 1
        while copies_left:
            size = batch * int(m.item_demand[item, scarce] / m.by_dimension[UNIT, scarce])
            with_batch = row[size:width]
            for used in range(len(with_batch)):
                row[used] = max(row[used], with_batch[used] + batch * profit)
            copies_left -= batch
            batch = min(2 * batch, copies_left)


def table_bound(m: MasterArrays, scarce: int, row_start: int) -> float:
    """Bound the profit that the items of a row of the table can make of the `FREE` capacity."""
    used = m.by_dimension[CAPACITY, scarce] - m.by_dimension[FREE, scarce]
    bound = m.profit_table[row_start + int(used / m.by_dimension[UNIT, scarce])]
    for d in range(m.demand.shape[1]):
        if d != scarce:
            bound += m.by_dimension[DUAL, d] * m.by_dimension[FREE, d]
    return float(bound)
