"""Pricing: find columns with a negative reduced cost for the master problem of the node relaxation.

To price a node type is to solve a bounded multidimensional knapsack over the pending pods and the victims
that may stay. Its solution is a *pattern*: the new pods and the victims that stay. The pattern's reduced cost
is that of the empty node, on which every victim is evicted, minus the pattern's profit.

`knapsack_items` lists the items. `knapsack_bounds` merges the capacity dimensions into one *surrogate*
dimension, in which each item has a `SIZE`, and bounds the profit. `knapsack_search` branches. If the
search stops at its `work` limit, a bound takes the place of the optimum, so the result is valid either way.
On a node with cards, `card_search` finds the pattern.

`_price_pod` prices the simpler linear form, whose columns place single pods. `master_state` describes the
arrays `m`, and defines *block* and *node rule*.
"""

from __future__ import annotations

import math
from typing import Final

from .card_search import search_cards
from .knapsack_bounds import linear_bound, solve_lp, sort_by_efficiency
from .knapsack_items import (
    collect_items,
    drop_dominated,
    mark_constrained,
    round_capacity,
    sample_items,
)
from .knapsack_search import ROUNDING, branch_and_bound
from .master import enter_column, price_on_all_types, random_below, update_block_cost, variable_price, wrap
from .master_state import (
    ALL_COPIES,
    BEST_LENGTH,
    BUNDLED,
    COPIES,
    NEW_COLUMNS,
    PATTERN_COUNT,
    PATTERN_VARIABLE,
    PROFIT,
    REQUEST,
    SIZE,
    VARIABLE,
    WORK,
    MasterArrays,
)
from .node_rules import add_fixed_to_rules, max_copies
from .search_state import NONE

# The work of computing one variable's reduced cost.
_WORK_PER_PRICE: Final = 5
# The work of a first search, whose pattern rules out many items.
_FIRST_SEARCH_WORK: Final = 500
# The most work on packing the pods of a given pattern.
_PACKING_WORK: Final = 30_000
# A search without a bound starts with about this many pending pods.
_MAX_SORTED: Final = 400
# After the first search it keeps about this many or, at random, twice or four times as many.
_SAMPLE_SIZE: Final = 32
# The node types that the linear form compares for a new column, unless it needs a bound.
_SAMPLED_NODES: Final = 16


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


def _keep_candidates(m: MasterArrays, count: int, margin: float) -> int:
    """Keep in `order` the items that lower the linear bound by less than `margin`; return their number."""
    n_candidates = 0
    for k in range(count):
        item = m.order[k]
        if max(m.item_values[item, SIZE] - m.item_values[item, PROFIT], 0.0) < margin:
            m.order[n_candidates] = item
            n_candidates += 1
    return n_candidates


def _solve_knapsack(
    m: MasterArrays, node_type: int, n_items: int, profit_to_beat: float, work: int, needs_bound: bool
) -> tuple[float, float]:
    """Search for a better pattern; return the best profit, and by how much the optimum may exceed it.

    Without `needs_bound`, only a sample of the items is searched, and the second number is not reliable.
    """
    round_capacity(m, node_type, n_items)
    solve_lp(m, n_items)
    bound, capacity = linear_bound(m, n_items)
    n_candidates = _keep_candidates(m, n_items, bound - profit_to_beat)
    if not needs_bound and n_candidates > _MAX_SORTED:
        n_candidates = sample_items(m, n_candidates, _MAX_SORTED)
    sort_by_efficiency(m, n_candidates)
    skip_dominated = False
    profit, _, search_bound = branch_and_bound(
        m, node_type, n_candidates, capacity, profit_to_beat, min(work, _FIRST_SEARCH_WORK), skip_dominated
    )
    if search_bound <= profit:
        return profit, 0.0
    n_candidates = _keep_candidates(m, n_candidates, bound - profit)
    mark_constrained(m, node_type, n_candidates)
    n_candidates = drop_dominated(m, node_type, n_candidates, work)
    if not needs_bound:
        n_candidates = sample_items(m, n_candidates, _SAMPLE_SIZE << random_below(m, 3))
    skip_dominated = True
    profit, unrestricted_profit, search_bound = branch_and_bound(
        m, node_type, n_candidates, capacity, profit, work, skip_dominated
    )
    if needs_bound and search_bound <= profit < unrestricted_profit / (1 + ROUNDING):
        # The most profitable pattern evicts a victim, but has no pod that may preempt it. Its profit still
        # bounds all others. The best valid pattern may have been skipped as dominated, so search again
        # without skipping.
        linear_bound(m, n_items)  # lists all items again
        n_candidates = _keep_candidates(m, n_items, bound - profit)
        sort_by_efficiency(m, n_candidates)
        bound = unrestricted_profit
        skip_dominated = False
        profit, _, search_bound = branch_and_bound(
            m, node_type, n_candidates, capacity, profit, work, skip_dominated
        )
    gap = min(bound, search_bound) - profit
    return profit, gap if gap > m.tolerance else 0.0


def _has_requests(m: MasterArrays, n_items: int) -> bool:
    """Whether a pending pod among the items needs a card."""
    has_requests = False
    for item in range(n_items if len(m.card_gain) else 0):
        has_requests |= m.items[item, REQUEST] > 0
    return has_requests


def _pack_best_pattern(
    m: MasterArrays, node_type: int, n_items: int, profit_to_beat: float, max_profit: float, work: int
) -> float:
    """Reduce `best_pattern` to the pods that fit the cards; return its profit, or else `profit_to_beat`."""
    for variable in m.best_pattern[: m.scalars[BEST_LENGTH]]:
        m.in_pattern[variable] += 1
    count = 0
    for item in range(n_items):
        if m.in_pattern[m.items[item, VARIABLE]] and not m.items[item, BUNDLED]:
            m.order[count], m.items[item, ALL_COPIES] = item, m.items[item, COPIES]
            m.items[item, COPIES] = min(m.in_pattern[m.items[item, VARIABLE]], m.items[item, COPIES])
            count += 1
    for variable in m.best_pattern[: m.scalars[BEST_LENGTH]]:
        m.in_pattern[variable] = 0
    m.scalars[BEST_LENGTH] = 0
    profit, _ = search_cards(m, node_type, count, profit_to_beat, max_profit, min(work, _PACKING_WORK))
    for item in m.order[:count]:
        m.items[item, COPIES] = m.items[item, ALL_COPIES]
    return profit


def _solve_with_cards(
    m: MasterArrays, node_type: int, n_items: int, profit_to_beat: float, work: int, needs_bound: bool
) -> tuple[float, float]:
    """Like `_solve_knapsack`. That adds up the cards, which gives a bound and often a pattern that fits.

    Searching card by card is far slower. Without `needs_bound`, it is left for when that pattern promises a
    gain, but none remains once it is packed.
    """
    max_profit, gap = _solve_knapsack(m, node_type, n_items, profit_to_beat, work, needs_bound)
    bound, known_profit = max_profit + gap if needs_bound else 1e300, profit_to_beat
    if max_profit > profit_to_beat:
        profit_to_beat = _pack_best_pattern(m, node_type, n_items, profit_to_beat, max_profit, work)
    is_enough = not needs_bound and (profit_to_beat > known_profit or max_profit <= known_profit)
    if is_enough or profit_to_beat >= (max_profit + gap) * (1 - ROUNDING / 4):
        return profit_to_beat, 0.0
    count = _keep_candidates(m, n_items, linear_bound(m, n_items)[0] - profit_to_beat)
    sort_by_efficiency(m, count)
    mark_constrained(m, node_type, count)
    count = drop_dominated(m, node_type, count, work)
    if not needs_bound:
        count = sample_items(m, count, _SAMPLE_SIZE >> random_below(m, 2))
    profit, card_bound = search_cards(m, node_type, count, profit_to_beat, bound, work)
    if card_bound == math.inf and profit == known_profit:
        return _solve_knapsack(m, node_type, n_items, profit, work, needs_bound)
    gap = min(bound, card_bound) - profit
    return profit, gap if gap > m.tolerance else 0.0


def _price_node(m: MasterArrays, node_type: int, work: int, needs_bound: bool) -> None:
    """Add a node type's best pattern if it beats `block_cost`, and update `block_cost` and `block_gap`."""
    add_fixed_to_rules(m, node_type, 1)
    n_items, empty_cost = collect_items(m, node_type, needs_bound)
    known_profit = empty_cost - m.block_cost[node_type]  # of the cheapest known column
    m.scalars[BEST_LENGTH] = 0
    if _has_requests(m, n_items):
        profit, gap = _solve_with_cards(m, node_type, n_items, max(known_profit, 0.0), work, needs_bound)
    else:
        profit, gap = _solve_knapsack(m, node_type, n_items, max(known_profit, 0.0), work, needs_bound)
    add_fixed_to_rules(m, node_type, -1)
    if profit > known_profit + ROUNDING * abs(known_profit):
        _add_best_pattern(m, node_type)
    m.block_gap[node_type] = gap  # by how much an unfinished search may have missed the optimum
    # The search ignores relative gains below `ROUNDING` and absolute ones below `tolerance`, so the bound
    # allows for both.
    m.block_cost[node_type] = empty_cost - (profit + gap) * (1 + 2 * ROUNDING) - m.tolerance


def _fits_alone(m: MasterArrays, variable: int, node_type: int) -> bool:
    add_fixed_to_rules(m, node_type, 1)
    copies = max_copies(m, variable, node_type)
    add_fixed_to_rules(m, node_type, -1)
    return copies > 0


def _price_pod(m: MasterArrays, variable: int, needs_bound: bool) -> None:
    """Add a pending variable's column on the cheapest node type, or of a sample, if it beats `block_cost`."""
    n_types, best, n_compared = len(m.capacity), NONE, 0
    start = random_below(m, n_types)  # ties then go to different nodes
    allowed, best_cost = m.allowed[m.region[variable]], m.block_cost[variable]
    if needs_bound:
        price_on_all_types(m, variable)
    for k in range(n_types):
        node_type = wrap(start + k, n_types)
        if needs_bound or allowed[node_type]:  # a test of the cost first is easier for the CPU to predict
            cost = m.type_cost[node_type] if needs_bound else variable_price(m, variable, node_type)
            if cost < best_cost and allowed[node_type] and _fits_alone(m, variable, node_type):
                best_cost, best = cost, node_type
        n_compared += int(allowed[node_type])
        if not needs_bound and n_compared == _SAMPLED_NODES:
            break
    m.block_cost[variable] = best_cost
    m.scalars[WORK] += _WORK_PER_PRICE * n_compared
    if best != NONE:
        _finish_column(m, variable, best, _append_entry(m, m.new_start[m.scalars[NEW_COLUMNS]], variable, 1))


def price_block(m: MasterArrays, block: int, work: int, needs_bound: bool) -> None:
    """Add a block's best column if it beats `block_cost`. `work` limits the search of a knapsack.

    With `needs_bound`, that cost becomes a lower bound. Otherwise only a sample is searched.
    """
    if m.has_patterns:
        _price_node(m, block, work, needs_bound)
    else:
        _price_pod(m, block, needs_bound)


def improve_block(m: MasterArrays, block: int, work: int) -> None:
    """Find a good column, and give it some weight at once, so that the next block sees other prices."""
    column, needs_bound = m.scalars[NEW_COLUMNS], False
    update_block_cost(m, block)
    price_block(m, block, work, needs_bound)
    if m.scalars[NEW_COLUMNS] > column:
        enter_column(m, column)
