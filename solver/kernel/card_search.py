"""Branch and bound for the knapsack of a node with cards, each of which is a bin.

The search decides on the entries of `card_entries` in order, and follows the branch with the better bound
first. It enforces what their table omits: all node dimensions, the node rules, and each item's copies. It
ignores the rule that a victim needs a preemptor. `master_state` describes the arrays `m`.
"""

from __future__ import annotations

import math
from typing import Final

from .card_entries import bound_each_card, fill_card_table, fits_card, list_entries, set_card_capacities
from .knapsack_search import ROUNDING, append_pods, take
from .master_state import (
    BEST_LENGTH,
    CAPACITY,
    COPIES,
    ENTRY_CARD,
    ENTRY_ITEM,
    ENTRY_ORDINAL,
    ENTRY_OTHER_BOUND,
    ENTRY_PREVIOUS,
    ENTRY_PROFIT,
    ENTRY_SKIP,
    ENTRY_STATE,
    ENTRY_TAKEN,
    ENTRY_USE,
    FREE,
    MAY_REPEAT,
    N_PARTS,
    PARTS,
    PREPAID,
    PROFIT,
    REQUEST,
    SHORTAGES,
    STATE,
    TAKEN,
    WORK,
    MasterArrays,
)
from .search_state import NONE

_WORK_PER_BRANCH: Final = 4
# The most tables of one search. The first has no node dimension, and each other the one that ran out most.
_TABLES: Final = 3
# A longer search would only try equivalent pods on other cards.
_MAX_WORK: Final = 700_000


def _change(m: MasterArrays, entry: int, node_type: int, sign: int) -> bool:
    """Take an entry (1) or put it back (-1); return whether the pattern is valid.

    A pod enters the node with its first part.
    """
    item, card, use = m.entries[entry, ENTRY_ITEM], m.entries[entry, ENTRY_CARD], m.entries[entry, ENTRY_USE]
    for meter in range(m.card_free.shape[1]):
        m.card_free[card, meter] -= sign * m.use_amounts[use, meter]
    if sign > 0:
        m.entries[entry, ENTRY_STATE] = m.by_card[STATE, card]
    state = m.entries[entry, ENTRY_STATE]
    m.by_card[STATE, card] = m.successor[use, state] if sign > 0 else state
    if item == NONE:
        return True
    m.items[item, PARTS] += sign
    n_parts = m.items[item, N_PARTS]
    if n_parts > 1:
        is_first = (m.items[item, PARTS] + n_parts - 1) // n_parts != m.items[item, TAKEN]
        n_missing = sign * (n_parts - 1 if is_first else -1)
        for d in range(m.demand.shape[1]):
            m.by_dimension[PREPAID, d] += n_missing * math.floor(m.item_demand[item, d] / n_parts)
        if not is_first:
            return True
    is_valid = take(m, item, node_type, sign)
    for d in range(m.demand.shape[1]):
        if m.by_dimension[FREE, d] < 0:
            m.by_dimension[SHORTAGES, d] += 1
            is_valid = False
    return is_valid


def _free_units(m: MasterArrays, dimension: int, unit: float) -> int:
    if dimension == NONE:
        return 0
    return int((m.by_dimension[FREE, dimension] + m.by_dimension[PREPAID, dimension]) / unit)


def _bound_if_declined(m: MasterArrays, entry: int, dimension: int, width: int, unit: float) -> float:
    if m.entries[entry, ENTRY_ORDINAL] > 0 and m.items[m.entries[entry, ENTRY_ITEM], PARTS] > 0:
        return -math.inf
    entry = m.entries[entry, ENTRY_SKIP]
    row = entry * m.card_profit.shape[1] + m.by_card[STATE, m.entries[entry, ENTRY_CARD]]
    return float(m.profit_table[row * width + _free_units(m, dimension, unit)])


def _bound_if_taken(m: MasterArrays, entry: int, dimension: int, width: int, unit: float) -> float:
    """Bound the profit of an entry and the later ones, without testing what the table omits."""
    item, card, use = m.entries[entry, ENTRY_ITEM], m.entries[entry, ENTRY_CARD], m.entries[entry, ENTRY_USE]
    state, free = m.successor[use, m.by_card[STATE, card]], _free_units(m, dimension, unit)
    if state < 0 or not fits_card(m, card, use, 1):
        return -math.inf
    if item != NONE:
        if dimension != NONE:
            free -= int(m.item_demand[item, dimension] / unit) // m.items[item, N_PARTS]
        max_parts = m.items[item, COPIES] * m.items[item, N_PARTS]
        if free < 0 or not m.entries[entry, ENTRY_ORDINAL] <= m.items[item, PARTS] < max_parts:
            return -math.inf
    if m.entries[entry + 1, ENTRY_CARD] != card:
        state = m.by_card[STATE, m.entries[entry + 1, ENTRY_CARD]]
    row = (entry + 1) * m.card_profit.shape[1] + state
    return float(m.entry_values[entry, ENTRY_PROFIT] + m.profit_table[row * width + free])


def _complete_copies(m: MasterArrays, item: int) -> int:
    return int(m.items[item, TAKEN] - (m.items[item, PARTS] < m.items[item, TAKEN] * m.items[item, N_PARTS]))


def _repeats_card(m: MasterArrays, last: int) -> bool:
    """Whether the decisions up to `last` repeat an option for one pod, although its request may not."""
    n_equal, skip = 0, NONE  # equal entries have the same `ENTRY_SKIP`
    while last != NONE:
        item = m.entries[last, ENTRY_ITEM]
        request = m.items[item, REQUEST] if m.entries[last, ENTRY_TAKEN] and item != NONE else 0
        if request and not m.requests[request, MAY_REPEAT]:
            n_equal = n_equal + 1 if m.entries[last, ENTRY_SKIP] == skip else 1
            skip = m.entries[last, ENTRY_SKIP]
            if n_equal > _complete_copies(m, item) > 0:
                return True
        last = m.entries[last, ENTRY_PREVIOUS]
    return False


def _offer(m: MasterArrays, count: int, last: int, best_profit: float) -> float:
    """Store the pattern of the pods that have all their parts, if it is the best; return the best profit."""
    profit = 0.0
    for item in m.order[:count]:
        profit += _complete_copies(m, item) * m.item_values[item, PROFIT]
    m.scalars[WORK] += count // 4
    if profit <= best_profit * (1 + ROUNDING) or _repeats_card(m, last):
        return best_profit
    length = 0
    for item in m.order[:count]:
        for _ in range(_complete_copies(m, item)):
            length = append_pods(m, item, length)
    for k in range(length):
        m.best_pattern[k] = m.current_pattern[k]
    m.scalars[BEST_LENGTH] = length
    return profit


def _search(
    m: MasterArrays,
    node_type: int,
    count: int,
    n_entries: int,
    dimension: int,
    best_profit: float,
    max_profit: float,
    work: int,
) -> tuple[float, float]:
    """Search with the table of one dimension; return the best profit and a bound."""
    width, unit = fill_card_table(m, n_entries, dimension)
    max_work = m.scalars[WORK] + work + 2 * _WORK_PER_BRANCH * n_entries
    # `last` is the latest decision, and `entry` the next, or NONE to backtrack.
    entry, last, profit, unexplored = 0, NONE, 0.0, 0.0
    while entry != NONE or last != NONE:
        m.scalars[WORK] += _WORK_PER_BRANCH
        if entry == n_entries:
            best_profit, entry = _offer(m, count, last, best_profit), NONE
            continue
        if entry != NONE:
            if_taken = profit + _bound_if_taken(m, entry, dimension, width, unit)
            if_declined = profit + _bound_if_declined(m, entry, dimension, width, unit)
            takes, bound = if_taken >= if_declined, max(if_taken, if_declined)
            other_bound = min(if_taken, if_declined)
        else:
            entry, last = last, m.entries[last, ENTRY_PREVIOUS]
            takes = not m.entries[entry, ENTRY_TAKEN]
            bound, other_bound = m.entry_values[entry, ENTRY_OTHER_BOUND], -math.inf
            if not takes:
                _change(m, entry, node_type, -1)
                profit -= m.entry_values[entry, ENTRY_PROFIT]
        bound = min(bound, max_profit)
        if bound <= best_profit + m.tolerance or m.scalars[WORK] > max_work:
            unexplored, entry = max(unexplored, bound), NONE
            continue
        if takes or other_bound > best_profit:  # otherwise there is nothing to undo or to try
            m.entries[entry, ENTRY_PREVIOUS], m.entries[entry, ENTRY_TAKEN] = last, int(takes)
            m.entry_values[entry, ENTRY_OTHER_BOUND], last = other_bound, entry
        if takes:
            profit += m.entry_values[entry, ENTRY_PROFIT]
            entry = entry + 1 if _change(m, entry, node_type, 1) else NONE
        else:
            entry = m.entries[entry, ENTRY_SKIP]
    return best_profit, max(best_profit, unexplored)


def search_cards(
    m: MasterArrays, node_type: int, count: int, best_profit: float, max_profit: float, work: int
) -> tuple[float, float]:
    """Search the first `count` items of `order` for a pattern with more than `best_profit`.

    The pattern is stored in `best_pattern`. Return the best profit and a bound, which is infinite if the node
    has too many entries. `max_profit` is a known bound.
    """
    set_card_capacities(m, node_type)
    bound = bound_each_card(m, node_type, count)
    if 0 <= bound <= best_profit + m.tolerance:
        return best_profit, best_profit
    n_entries = list_entries(m, node_type, count, bound - best_profit)
    if bound < 0 or n_entries >= len(m.entries):
        return best_profit, math.inf
    for d in range(m.demand.shape[1]):
        m.by_dimension[FREE, d], m.by_dimension[SHORTAGES, d] = m.by_dimension[CAPACITY, d], 0
    bound = min(bound, max_profit)
    dimension, work = NONE, min(work, _MAX_WORK) // _TABLES
    for _ in range(_TABLES):
        best_profit, new_bound = _search(m, node_type, count, n_entries, dimension, best_profit, bound, work)
        bound = min(bound, new_bound)
        dimension, max_shortages = NONE, 0.0
        for d in range(m.demand.shape[1]):
            if m.by_dimension[SHORTAGES, d] > max_shortages:
                dimension, max_shortages = d, m.by_dimension[SHORTAGES, d]
        if bound <= best_profit + m.tolerance or dimension == NONE:
            break
        m.by_dimension[SHORTAGES, dimension] = -math.inf
    return best_profit, bound
