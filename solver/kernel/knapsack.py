"""Pricing: find columns with a negative reduced cost for the master problem of the node relaxation.

To price a node type is to solve a bounded multidimensional knapsack over the pending pods and the victims
that may stay. Its solution is a *pattern*: the new pods and the victims that stay. The pattern's reduced cost
is that of the empty node, on which every victim is evicted, minus the pattern's profit.

`knapsack_items` lists the items. `knapsack_bounds` merges the capacity dimensions into one *surrogate*
dimension, in which each item has a `SIZE`, and bounds the profit. `knapsack_search` branches. If the
search stops at its `work` limit, a bound takes the place of the optimum, so the result is valid either way.

`price_pods` prices the simpler linear form, whose columns place single pods. `master_state` describes the
arrays `m`, and defines *block* and *node rule*.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .knapsack_bounds import linear_bound, solve_lp
from .knapsack_items import collect_items, drop_dominated, mark_constrained, round_capacity, sample_items
from .knapsack_search import ROUNDING, branch_and_bound
from .master import enter_column, random_below, update_block_cost, variable_price
from .master_state import (
    BEST_LENGTH,
    NEW_COLUMNS,
    PATTERN_COUNT,
    PATTERN_VARIABLE,
    PROFIT,
    SIZE,
    WORK,
    MasterArrays,
)
from .node_rules import add_fixed_to_rules, max_copies
from .search_state import NONE

if TYPE_CHECKING:
    from .tables import IntVector


# The work of computing one variable's reduced cost.
_WORK_PER_PRICE: Final = 5
# The work of a first search, whose pattern rules out many items.
_FIRST_SEARCH_WORK: Final = 500
# A variable's gain is multiplied by a random factor up to this, so that node types draw different ones.
_SCORE_NOISE: Final = 64


def _append_entry(m: MasterArrays, end: int, variable: int, n_pods: int) -> int:
    """Write an entry of a new column at `end`; return the new end."""
    m.new_pattern[end, PATTERN_VARIABLE] = variable
    m.new_pattern[end, PATTERN_COUNT] = n_pods
    return end + 1


def _finish_column(m: MasterArrays, block: int, node_type: int, end: int) -> None:
    """Add the new column whose entries have been written up to `end`."""
    column = m.scalars[NEW_COLUMNS]
    m.new_block[column] = block
    m.new_type[column] = node_type
    m.new_start[column + 1] = end
    m.scalars[NEW_COLUMNS] += 1


def _add_best_pattern(m: MasterArrays, node_type: int) -> None:
    """Add `best_pattern` as a column of placements and evictions, if the buffer can hold it."""
    pattern = m.best_pattern[: m.scalars[BEST_LENGTH]]
    first_victim, end_victim = m.victims.start[node_type], m.victims.start[node_type + 1]
    end = m.new_start[m.scalars[NEW_COLUMNS]]
    max_entries = min(len(pattern), m.n_pending) + end_victim - first_victim
    if end + max_entries > len(m.new_pattern):
        return
    # Count the pods of each variable in `in_pattern`, and reset each count to 0 once it is written.
    for variable in pattern:
        m.in_pattern[variable] += 1
    for variable in pattern:
        if variable < m.n_pending and m.in_pattern[variable]:
            end = _append_entry(m, end, variable, m.in_pattern[variable])
            m.in_pattern[variable] = 0
    for k in range(first_victim, end_victim):
        victim = m.victims.values[k]
        n_evicted = m.upper[victim] - m.in_pattern[victim]
        m.in_pattern[victim] = 0
        if n_evicted:
            end = _append_entry(m, end, victim, n_evicted)
    _finish_column(m, node_type, node_type, end)  # each node type is a block


def _list_candidates(m: MasterArrays, n_items: int, best_profit: float) -> tuple[int, float, float]:
    """Put the items that may be in a pattern with more than `best_profit` first in `order`.

    Return their number, the linear bound on the profit, and the surrogate capacity.
    """
    bound, capacity, critical_efficiency = linear_bound(m, n_items)
    n_candidates = 0
    for k in range(n_items):
        item = m.order[k]
        # Forcing an inefficient item into the pattern lowers the bound by its reduced profit.
        reduced_profit = m.item_values[item, PROFIT] - critical_efficiency * m.item_values[item, SIZE]
        if bound + min(reduced_profit, 0.0) > best_profit:
            m.order[n_candidates] = item
            n_candidates += 1
    return n_candidates, bound, capacity


def _solve_knapsack(
    m: MasterArrays, node_type: int, n_items: int, profit_to_beat: float, work: int, needs_bound: bool
) -> tuple[float, float]:
    """Search for a better pattern; return the best profit, and by how much the optimum may exceed it.

    Without `needs_bound`, only a sample of the items is searched, and the second number is not reliable.
    """
    round_capacity(m, node_type, n_items)
    solve_lp(m, n_items)
    n_candidates, bound, capacity = _list_candidates(m, n_items, profit_to_beat)
    skip_dominated = False
    profit, _, search_bound = branch_and_bound(
        m, node_type, n_candidates, capacity, profit_to_beat, min(work, _FIRST_SEARCH_WORK), skip_dominated
    )
    if search_bound <= profit:
        return profit, 0.0
    if profit > profit_to_beat:
        n_candidates, _, _ = _list_candidates(m, n_items, profit)
    mark_constrained(m, node_type, n_candidates)
    n_candidates = drop_dominated(m, n_candidates, work)
    if not needs_bound:
        n_candidates = sample_items(m, n_candidates)
    skip_dominated = True
    profit, unrestricted_profit, search_bound = branch_and_bound(
        m, node_type, n_candidates, capacity, profit, work, skip_dominated
    )
    if needs_bound and search_bound <= profit < unrestricted_profit / (1 + ROUNDING):
        # The most profitable pattern evicts a victim, but has no pod that may preempt it. Its profit still
        # bounds all others. The best valid pattern may have been skipped as dominated, so search again
        # without skipping.
        bound = unrestricted_profit
        n_candidates, _, _ = _list_candidates(m, n_items, profit)
        skip_dominated = False
        profit, _, search_bound = branch_and_bound(
            m, node_type, n_candidates, capacity, profit, work, skip_dominated
        )
    gap = min(bound, search_bound) - profit
    return profit, gap if gap > m.tolerance else 0.0


def _price(m: MasterArrays, node_type: int, work: int, needs_bound: bool) -> None:
    """Add a node type's best pattern if it beats `block_cost`, and update `block_cost` and `block_gap`."""
    add_fixed_to_rules(m, node_type, 1)
    n_items, empty_cost = collect_items(m, node_type)
    known_profit = empty_cost - m.block_cost[node_type]  # of the cheapest known column
    m.scalars[BEST_LENGTH] = 0
    profit, gap = _solve_knapsack(m, node_type, n_items, max(known_profit, 0.0), work, needs_bound)
    add_fixed_to_rules(m, node_type, -1)
    if profit > known_profit + ROUNDING * abs(known_profit):
        _add_best_pattern(m, node_type)
    m.block_gap[node_type] = gap  # by how much an unfinished search may have missed the optimum
    # The search ignores relative gains below `ROUNDING` and absolute ones below `tolerance`, so the bound
    # allows for both.
    m.block_cost[node_type] = empty_cost - (profit + gap) * (1 + 2 * ROUNDING) - m.tolerance


def price_node(m: MasterArrays, node_type: int, work: int) -> None:
    """Add a node type's best pattern if it beats `block_cost`, and replace that cost by a lower bound."""
    needs_bound = True
    _price(m, node_type, work, needs_bound)


def improve_node(m: MasterArrays, node_type: int, work: int) -> None:
    """Find a good pattern among a sample of the pods, and give it some weight at once.

    The next node type then sees other prices. The new `block_cost` is no valid bound.
    """
    column, needs_bound = m.scalars[NEW_COLUMNS], False
    update_block_cost(m, node_type)
    _price(m, node_type, work, needs_bound)
    if m.scalars[NEW_COLUMNS] > column:
        enter_column(m, column)


def _add_pod_column(m: MasterArrays, variable: int, node_type: int) -> None:
    """Add a column that puts one pod on a node type. Its block is the pod's variable."""
    end = _append_entry(m, m.new_start[m.scalars[NEW_COLUMNS]], variable, 1)
    _finish_column(m, variable, node_type, end)


def _price_pods_on(m: MasterArrays, node_type: int) -> int:
    """Lower each pending variable's `block_cost` to its cost on a node type.

    Return one variable that costs less there than its `previous_cost`, drawn with a bias towards large gains;
    or `NONE`.
    """
    drawn, best_score = NONE, 0.0
    add_fixed_to_rules(m, node_type, 1)
    for variable in range(m.n_pending):
        passes_static_filters = m.allowed[m.region[variable], node_type]
        if m.upper[variable] == 0 or not passes_static_filters:
            continue
        m.scalars[WORK] += _WORK_PER_PRICE
        cost = variable_price(m, variable, node_type)
        gain = m.previous_cost[variable] - cost
        if gain > 0 and max_copies(m, variable, node_type) > 0:
            if cost < m.block_cost[variable]:
                m.block_cost[variable] = cost
                m.best_node_type[variable] = node_type
            score = (gain - m.tolerance) * (1 + random_below(m, _SCORE_NOISE))
            if score > best_score:
                drawn, best_score = variable, score
    add_fixed_to_rules(m, node_type, -1)
    return drawn


def price_pods(m: MasterArrays, node_types: IntVector) -> None:
    """Price each pending variable by itself, and lower `block_cost` to its cost on the cheapest node type.

    A variable *gains* on a node type if it costs less there than in its known columns. One that gains gets a
    column on its cheapest node type. All variables tend to choose the same few nodes, so each node type also
    gets a column of one variable that gains on it.
    """
    for variable in range(m.n_pending):
        m.best_node_type[variable] = NONE
        m.previous_cost[variable] = m.block_cost[variable]
    start = random_below(m, len(node_types))  # ties then go to different nodes
    for k in range(len(node_types)):
        node_type = node_types[(start + k) % len(node_types)]
        variable = _price_pods_on(m, node_type)
        if variable != NONE:
            _add_pod_column(m, variable, node_type)
    for variable in range(m.n_pending):
        if m.best_node_type[variable] != NONE:
            _add_pod_column(m, variable, m.best_node_type[variable])
