"""The restricted master problem, solved by the augmented Lagrangian method with coordinate descent.

A step moves weight between two columns of one block, or changes one free variable, to the minimum of the
augmented Lagrangian along that direction. A sweep takes time linear in the non-zeros, and needs no basis. The
result is approximate, which costs no exactness: any non-negative dual values give a valid bound.

Every change of the solution keeps `unclipped_dual = multiplier + penalty * (activity - limit)` up to date.
Clipped to its range, that is a row's current dual value, and it becomes the `multiplier` at the end of a
sweep. The objective is a row with a constant dual value, so a column's cost is just its entries times the
dual values. Pricing uses `price`: the mean multiplier of the last sweeps, until `enter_column` updates it.

A column is a *pattern*: variables with their counts on one node type. A variable's *terms* are its
coefficients in the rows. A *block* is a set of columns whose weights have a constant sum, such as the
patterns of one node type. A *free variable* belongs to no block. A term stands for one row in each
topology domain. `WORK` counts rough estimates of the effort. `master_state` describes the arrays `m`.
"""

from __future__ import annotations

from typing import Final

from .master_state import (
    FIRST_ROW,
    MASTER_SEED,
    PATTERN_COUNT,
    PATTERN_VARIABLE,
    TERM_KEY,
    WORK,
    MasterArrays,
)

# The columns of a block up to this size are visited in their stored order, and those of larger ones in a
# random order.
_SMALL_BLOCK: Final = 16
# A sweep visits at most this many runs of consecutive blocks or variables. In a larger program, a fully
# random order would miss the processor's cache at every step.
_MAX_RUNS: Final = 8192
# From this weight on, a dive counts on a column's negative entries, such as an eviction that frees a slot.
_RELEASING_WEIGHT: Final = 0.4


def random_below(m: MasterArrays, count: int) -> int:
    """Draw a random integer below `count`, with a linear congruential generator."""
    m.scalars[MASTER_SEED] = (m.scalars[MASTER_SEED] * 1_664_525 + 1_013_904_223) & 0xFFFF_FFFF
    return int((m.scalars[MASTER_SEED] * count) >> 32)  # scales the 32 random bits to the range


def wrap(position: int, count: int) -> int:
    """Return `position % count` for a position below `2 * count`, without the slow division."""
    return position - count if position >= count else position


def row_of(m: MasterArrays, term: int, node_type: int) -> int:
    """Return the row of a term on a node type; negative if it has none there."""
    domain = m.domain[m.terms.values[term, TERM_KEY], node_type]
    return int(m.terms.values[term, FIRST_ROW] + domain) if domain >= 0 else -1


def variable_price(m: MasterArrays, variable: int, node_type: int) -> float:
    """Return the reduced cost of one unit of a variable on a node type."""
    total = 0.0
    for term in range(m.terms.start[variable], m.terms.start[variable + 1]):
        row = row_of(m, term, node_type)
        if row >= 0:
            total += m.price[row] * m.coefficients[term]
    return total


def available_pods(m: MasterArrays, variable: int, node_type: int, n_pods: int) -> int:
    """Return how many of some pods of a pending variable the rows still admit on a node type, in a dive."""
    for term in range(m.terms.start[variable], m.terms.start[variable + 1] if len(m.available) else 0):
        row = row_of(m, term, node_type)
        if row >= 0 and m.coefficients[term] * n_pods > m.available[row]:
            n_pods = int(m.available[row] / m.coefficients[term])
    return n_pods


def price_on_all_types(m: MasterArrays, variable: int) -> None:
    """Store `variable_price` for every node type in `type_cost`, term by term, which can be vectorised."""
    n_types, type_key = len(m.type_cost), len(m.domain) - 1
    for node_type in range(n_types):
        m.type_cost[node_type] = 0.0
    for term in range(m.terms.start[variable], m.terms.start[variable + 1]):
        prices, coefficient = m.price[m.terms.values[term, FIRST_ROW] :], m.coefficients[term]
        key = m.terms.values[term, TERM_KEY]
        if key == type_key:  # a capacity, which has a row for each node type
            for node_type in range(n_types):
                m.type_cost[node_type] += prices[node_type] * coefficient
        else:
            for node_type in range(n_types):
                domain = m.domain[key, node_type]
                if domain >= 0:
                    m.type_cost[node_type] += prices[domain] * coefficient


def expand_columns(m: MasterArrays) -> None:
    """Compute the matrix entries of all columns from their patterns, omitting rows that are switched off.

    In a dive, patterns lose the pods that are no longer `available`.
    """
    end = 0
    for column in range(len(m.weight)):
        start = end
        for k in range(m.pattern_start[column], m.pattern_start[column + 1]):
            variable, node_type = m.pattern[k, PATTERN_VARIABLE], m.column_type[column]
            if variable < m.n_pending:
                m.pattern[k, PATTERN_COUNT] = available_pods(
                    m, variable, node_type, m.pattern[k, PATTERN_COUNT]
                )
            for term in range(m.terms.start[variable], m.terms.start[variable + 1]):
                row = row_of(m, term, node_type)
                if row >= 0 and m.max_dual[row] > 0 and m.pattern[k, PATTERN_COUNT]:
                    if m.row_scratch[row] == 0:
                        m.entry_row[end] = row
                        end += 1
                    m.row_scratch[row] += m.coefficients[term] * m.pattern[k, PATTERN_COUNT]
        for k in range(start, end):
            m.entry_value[k] = m.row_scratch[m.entry_row[k]]
            m.row_scratch[m.entry_row[k]] = 0.0
        m.entry_start[column + 1] = end
    m.scalars[WORK] += 4 * end


def dual_value(m: MasterArrays, row: int) -> float:
    """Return a row's dual value, clipped to its valid range."""
    return float(min(max(m.unclipped_dual[row], 0.0), m.max_dual[row]))


def column_cost(m: MasterArrays, column: int) -> float:
    """Return a column's cost at the current dual values, less what a dive grants it for its weight."""
    total = -m.concavity * min(m.weight[column], 1.0)
    for k in range(m.entry_start[column], m.entry_start[column + 1]):
        total += dual_value(m, m.entry_row[k]) * m.entry_value[k]
    return total


def _add_weight(m: MasterArrays, column: int, amount: float) -> None:
    m.weight[column] += amount
    for k in range(m.entry_start[column], m.entry_start[column + 1]):
        m.unclipped_dual[m.entry_row[k]] += m.penalty[m.entry_row[k]] * m.entry_value[k] * amount


def _curvature(m: MasterArrays, column: int, other: int) -> float:
    """Return an upper bound on the second derivative along the difference of two columns."""
    for k in range(m.entry_start[column], m.entry_start[column + 1]):
        m.row_scratch[m.entry_row[k]] += m.entry_value[k]
    for k in range(m.entry_start[other], m.entry_start[other + 1]):
        m.row_scratch[m.entry_row[k]] -= m.entry_value[k]
    total = 1e-12
    for each in (column, other):
        for k in range(m.entry_start[each], m.entry_start[each + 1]):
            row = m.entry_row[k]
            total += m.penalty[row] * m.row_scratch[row] ** 2
            m.row_scratch[row] = 0.0
    return total


def _balance_block(m: MasterArrays, block: int) -> None:
    """Compare each column of a block with one that has weight, and shift weight to the cheaper one."""
    first = m.block_start[block]
    count = m.block_start[block + 1] - first
    if count < 2:
        return
    # The *pivot*, with which the other columns are compared, is the first column with weight from a random
    # start. The indices wrap around the block.
    start, pivot = random_below(m, count), first
    for k in range(count):
        pivot = first + wrap(start + k, count)
        if m.weight[pivot] > 0:
            break
    pivot_cost, position = column_cost(m, pivot), pivot - first
    stride = coprime_stride(m, count) if count > _SMALL_BLOCK else 1
    for _ in range(1, count):
        position = wrap(position + stride, count)
        column = first + position
        cost = column_cost(m, column)
        if cost < pivot_cost - 1e-12 or (m.weight[column] > 0 and cost > pivot_cost + 1e-12):
            amount = (pivot_cost - cost) / _curvature(m, column, pivot)
            amount = min(max(amount, -m.weight[column]), m.weight[pivot])
            _add_weight(m, column, amount)
            _add_weight(m, pivot, -amount)
            # The pivot must have weight. Changing it at random lets more pairs of columns meet.
            if m.weight[pivot] <= 0 or (m.weight[column] > 0 and random_below(m, 2)):
                pivot = column
            pivot_cost = column_cost(m, pivot)


def _add_value(m: MasterArrays, variable: int, amount: float) -> None:
    m.value[variable] += amount
    for term in range(m.terms.start[variable], m.terms.start[variable + 1]):
        row = row_of(m, term, m.node_type[variable])
        if row >= 0:
            m.unclipped_dual[row] += m.penalty[row] * m.coefficients[term] * amount


def _balance_variable(m: MasterArrays, variable: int) -> None:
    """Move a free variable to the minimum of the augmented Lagrangian, within its bounds."""
    slope, curvature = 0.0, 1e-12
    for term in range(m.terms.start[variable], m.terms.start[variable + 1]):
        row = row_of(m, term, m.node_type[variable])
        if row >= 0:
            slope += dual_value(m, row) * m.coefficients[term]
            curvature += m.penalty[row] * m.coefficients[term] ** 2
    amount = min(max(-slope / curvature, -m.value[variable]), m.upper[variable] - m.value[variable])
    if amount != 0:
        _add_value(m, variable, amount)


def add_activities(m: MasterArrays) -> None:
    """Add `penalty * activity` to each row's `unclipped_dual`."""
    for column in range(len(m.weight)):
        weight, m.weight[column] = m.weight[column], 0.0  # `_add_weight` restores it
        _add_weight(m, column, weight)
    for variable in m.free_variables:
        value, m.value[variable] = m.value[variable], 0.0
        _add_value(m, variable, value)


def coprime_stride(m: MasterArrays, count: int) -> int:
    """Draw a step size that is coprime to `count`, so that it visits all of `count` positions."""
    while True:
        stride = 1 + random_below(m, count)
        a, b = stride, count
        while b:
            a, b = b, a % b
        if a == 1:
            return stride


def _advance_empty_rows(m: MasterArrays, sweeps: int) -> int:
    """Make the sweeps of the rows without an entry at once; return how many others `touched_rows` lists.

    In a dive, most rows are empty.
    """
    for k in range(m.entry_start[len(m.entry_start) - 1]):
        m.row_scratch[m.entry_row[k]] = 1.0
    for variable in m.free_variables:
        for term in range(m.terms.start[variable], m.terms.start[variable + 1]):
            m.row_scratch[max(row_of(m, term, m.node_type[variable]), 0)] = 1.0
    n_rows = 0
    for row in range(len(m.price)):
        change = m.unclipped_dual[row] - m.multiplier[row]  # in each sweep
        if m.row_scratch[row]:
            m.row_scratch[row] = 0.0
            m.touched_rows[n_rows] = row
            n_rows += 1
        elif change:
            m.price[row] = min(max(m.multiplier[row] + change * (sweeps + 1) / 2, 0.0), m.max_dual[row])
            m.multiplier[row] = min(max(m.multiplier[row] + change * sweeps, 0.0), m.max_dual[row])
            m.unclipped_dual[row] = m.multiplier[row] + change
    return n_rows


def measure_activities(m: MasterArrays) -> None:
    """Store each row's `activity` and `released` amount. A column releases only if it has much weight."""
    for row in range(len(m.activity)):
        m.activity[row] = m.released[row] = 0.0
    for column in range(len(m.weight)):
        for k in range(m.entry_start[column], m.entry_start[column + 1]):
            m.activity[m.entry_row[k]] += m.entry_value[k] * m.weight[column]
            m.released[m.entry_row[k]] -= min(m.entry_value[k], 0.0) * int(
                m.weight[column] + 1 - _RELEASING_WEIGHT
            )
    for variable in m.free_variables:
        for term in range(m.terms.start[variable], m.terms.start[variable + 1]):
            row = row_of(m, term, m.node_type[variable])
            if row >= 0:
                m.activity[row] += m.coefficients[term] * m.value[variable]
                m.released[row] -= min(m.coefficients[term], 0.0) * m.upper[variable]


def sweep(m: MasterArrays, sweeps: int) -> None:
    """Visit all blocks and free variables in random order and update the multipliers, `sweeps` times."""
    blocks = len(m.block_start) - 1
    count = blocks + len(m.free_variables)
    length = 1 + count // _MAX_RUNS
    n_runs = (count + length - 1) // length
    n_rows = _advance_empty_rows(m, sweeps)
    for number in range(sweeps):
        share = 1 / (number + 1)  # of this sweep in the mean
        run, stride = random_below(m, n_runs), coprime_stride(m, n_runs)
        for _ in range(n_runs):
            run = wrap(run + stride, n_runs)
            for position in range(run * length, min((run + 1) * length, count)):
                if position < blocks:
                    _balance_block(m, position)
                else:
                    _balance_variable(m, m.free_variables[position - blocks])
        for row in m.touched_rows[:n_rows]:
            multiplier = dual_value(m, row)
            m.unclipped_dual[row] += multiplier - m.multiplier[row]
            m.multiplier[row] = multiplier
            m.price[row] += (multiplier - m.price[row]) * share
    m.scalars[WORK] += sweeps * (2 * len(m.entry_row) + 10 * count + n_rows) + len(m.price)


def update_block_cost(m: MasterArrays, block: int) -> None:
    """Store the reduced cost of a block's cheapest column in `block_cost`."""
    m.block_cost[block] = 1e300
    for column in range(m.block_start[block], m.block_start[block + 1]):
        total = 0.0
        for k in range(m.entry_start[column], m.entry_start[column + 1]):
            total += m.price[m.entry_row[k]] * m.entry_value[k]
        m.block_cost[block] = min(m.block_cost[block], total)


def _add_to_direction(m: MasterArrays, row: int, amount: float, n_touched: int) -> int:
    """Add to a row of the search direction in `row_scratch`; return the new number of rows in `touched_rows`.

    Zero marks a row that is not listed in `touched_rows`, so a listed row holds 1e-200 instead of zero.
    """
    if m.row_scratch[row] == 0:
        m.touched_rows[n_touched] = row
        n_touched += 1
    total = m.row_scratch[row] + amount
    m.row_scratch[row] = total if total != 0 else 1e-200
    return n_touched


def enter_column(m: MasterArrays, new: int) -> None:
    """Shift weight to a new column from the earlier ones of its block, and update the dual values.

    `new` is an index into the `new_*` arrays, whose columns the caller appends to the others later.
    """
    # The search direction takes all weight from the block's columns, and gives it to the new one.
    block = m.new_block[new]
    n_touched = 0
    block_weight = slope = 0.0
    for column in range(m.block_start[block], m.block_start[block + 1]):
        block_weight += m.weight[column]
        slope += m.concavity * m.weight[column] * min(m.weight[column], 1.0)
        if m.weight[column] <= 0:
            continue
        for k in range(m.entry_start[column], m.entry_start[column + 1]):
            n_touched = _add_to_direction(m, m.entry_row[k], -m.weight[column] * m.entry_value[k], n_touched)
    for k in range(m.new_start[new], m.new_start[new + 1]):
        variable = m.new_pattern[k, PATTERN_VARIABLE]
        for term in range(m.terms.start[variable], m.terms.start[variable + 1]):
            row = row_of(m, term, m.new_type[new])
            if row >= 0 and m.max_dual[row] > 0:
                amount = block_weight * m.coefficients[term] * m.new_pattern[k, PATTERN_COUNT]
                n_touched = _add_to_direction(m, row, amount, n_touched)
    # Go to the minimum along that direction.
    curvature = 1e-12
    for row in m.touched_rows[:n_touched]:
        slope += dual_value(m, row) * m.row_scratch[row]
        curvature += m.penalty[row] * m.row_scratch[row] ** 2
    step = min(max(-slope / curvature, 0.0), 1.0)
    for row in m.touched_rows[:n_touched]:
        m.unclipped_dual[row] += step * m.penalty[row] * m.row_scratch[row]
        m.price[row] = dual_value(m, row)
        m.row_scratch[row] = 0.0
    for column in range(m.block_start[block], m.block_start[block + 1]):
        m.weight[column] *= 1 - step
    m.new_weight[new] = step * block_weight
    m.scalars[WORK] += 4 * n_touched
