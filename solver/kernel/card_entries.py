"""List the decisions of a node's knapsack card by card, and bound them by dynamic programming.

A *card* has a graph of states, whose arcs are *uses* (`solver.device_model.states`). An *entry* is one
yes-or-no decision:

- to put one more copy of a knapsack item on one option of a card;
- to keep a *holding*, the part of a card that one ResourceClaim has. If it has several holders, their
  entries follow it;
- to take one more copy of an item that needs no card. These are on the last card, which has no capacity.

A pod on several cards has an entry on each, a *part* with an equal fraction of its profit and demand.
`master_state` describes the arrays `m`.
"""

from __future__ import annotations

from typing import Final

from .master_state import (
    CAPACITY,
    COPIES,
    END_OF_OPTIONS,
    ENTRY_CARD,
    ENTRY_ITEM,
    ENTRY_ORDINAL,
    ENTRY_PROFIT,
    ENTRY_SKIP,
    ENTRY_USE,
    FIRST_OPTION,
    FIRST_STATE,
    HOLDER,
    HOLDING,
    HOLDING_CARD,
    HOLDING_PODS,
    HOLDING_USE,
    MAY_REPEAT,
    N_PARTS,
    OPTION_CARD,
    OPTION_USE,
    PARTS,
    PROFIT,
    REQUEST,
    STATE,
    UNIT,
    VARIABLE,
    WORK,
    MasterArrays,
)
from .search_state import NONE

# The most values of a node's dimension that the table tells apart.
_MAX_WIDTH: Final = 65
# The cells of the table that are filled in one unit of work.
_CELLS_PER_WORK: Final = 8


def _append(m: MasterArrays, end: int, item: int, card: int, use: int, copies: int) -> int:
    """Append equal entries, as far as the arrays hold them. To decline one is to decline the rest."""
    for entry in range(end, min(end + copies, len(m.entries))):
        m.entries[entry, ENTRY_ITEM] = item
        m.entries[entry, ENTRY_CARD] = card
        m.entries[entry, ENTRY_SKIP] = end + copies
        m.entries[entry, ENTRY_USE] = use
        m.entries[entry, ENTRY_ORDINAL] = NONE
        profit = 0.0 if item == NONE else m.item_values[item, PROFIT] / m.items[item, N_PARTS]
        m.entry_values[entry, ENTRY_PROFIT] = profit
    return end + copies


def _is_permanent(m: MasterArrays, node_type: int, holding: int) -> bool:
    """Whether one of a holding's holders must stay."""
    for k in range(m.holders.start[node_type], m.holders.start[node_type + 1]):
        if m.holders.values[k, HOLDING] == holding and m.upper[m.holders.values[k, HOLDER]] == 0:
            return True
    return False


def set_card_capacities(m: MasterArrays, node_type: int) -> None:
    """Compute the state and the free capacity of each card once all possible victims have left."""
    n_meters = m.card_free.shape[1]
    for card in range(m.n_cards[node_type]):
        m.by_card[FIRST_STATE, card] = m.card_state[node_type, card]
        for meter in range(n_meters):
            m.card_free[card, meter] = m.card_capacity[node_type, card * n_meters + meter]
    previous = NONE
    for k in range(m.holders.start[node_type], m.holders.start[node_type + 1]):
        holding, card = m.holders.values[k, HOLDING], m.holders.values[k, HOLDING_CARD]
        if holding != previous and m.upper[m.holders.values[k, HOLDER]] == 0:
            previous, use = holding, m.holders.values[k, HOLDING_USE]
            m.by_card[FIRST_STATE, card] = m.successor[use, m.by_card[FIRST_STATE, card]]
            for meter in range(n_meters):
                m.card_free[card, meter] -= m.use_amounts[use, meter]
    for card in range(m.n_cards[node_type]):
        m.by_card[STATE, card] = m.by_card[FIRST_STATE, card]


def _append_holdings(m: MasterArrays, end: int, node_type: int, count: int, card: int, linked: bool) -> int:
    """Append the `linked` holdings, those of a single pod that holds other cards too, or else the others."""
    previous, first_entry = NONE, 0
    for k in range(m.holders.start[node_type], m.holders.start[node_type + 1]):
        holding, holder = m.holders.values[k, HOLDING], m.holders.values[k, HOLDER]
        has_one_pod = m.holders.values[k, HOLDING_PODS] == 1
        if m.holders.values[k, HOLDING_CARD] != card or linked != (has_one_pod and m.n_holdings[holder] > 1):
            continue
        for item in m.order[:count]:
            if m.items[item, VARIABLE] != holder:
                continue
            if has_one_pod:
                end = _append(m, end, item, card, m.holders.values[k, HOLDING_USE], 1)
                continue
            if holding != previous:
                use = 0 if _is_permanent(m, node_type, holding) else m.holders.values[k, HOLDING_USE]
                previous, first_entry = holding, min(end, len(m.entries) - 1)
                end = _append(m, end, NONE, card, use, 1)
            end = _append(m, end, item, card, 0, m.items[item, COPIES])
            m.entries[first_entry, ENTRY_SKIP] = end
    return end


def _needs_card(m: MasterArrays, item: int) -> bool:
    return bool(m.items[item, REQUEST] > 0 or m.n_holdings[m.items[item, VARIABLE]] > 0)


def _is_victim(m: MasterArrays, item: int) -> bool:
    return bool(item != NONE and m.items[item, VARIABLE] >= m.n_pending)


def _append_without_card(m: MasterArrays, end: int, count: int, victims: bool) -> int:
    for item in m.order[:count]:
        if _is_victim(m, item) == victims and not _needs_card(m, item):
            end = _append(m, end, item, len(m.card_gain), 0, m.items[item, COPIES])
    return end


def _append_card(m: MasterArrays, end: int, node_type: int, count: int, card: int, margin: float) -> int:
    """Append a card's entries, without the pods that cost it `margin` or more of its `card_profit`."""
    needed, linked = m.card_profit[card, m.by_card[FIRST_STATE, card]] - margin, True
    end = _append_holdings(m, end, node_type, count, card, linked)
    for item in m.order[:count]:
        request, profit = m.items[item, REQUEST], m.item_values[item, PROFIT] / m.items[item, N_PARTS]
        max_copies = m.items[item, COPIES] * (
            m.items[item, N_PARTS] if m.requests[request, MAY_REPEAT] else 1
        )
        for option in range(m.requests[request, FIRST_OPTION], m.requests[request, END_OF_OPTIONS]):
            if m.options[option, OPTION_CARD] != card:
                continue
            copies, state, use = 0, m.by_card[FIRST_STATE, card], m.options[option, OPTION_USE]
            while copies < max_copies and fits_card(m, card, use, copies + 1):
                state = m.successor[use, state]
                if (copies + 1) * profit + m.card_profit[card, state] <= needed:
                    break
                copies += 1
            end = _append(m, end, item, card, use, copies)
    return _append_holdings(m, end, node_type, count, card, not linked)


def fits_card(m: MasterArrays, card: int, use: int, copies: int) -> bool:
    """Whether some copies of a use fit a card's free amounts. Its graph then has a path for them."""
    fits = True
    for meter in range(m.card_free.shape[1]):
        fits &= copies * m.use_amounts[use, meter] <= m.card_free[card, meter]
    return fits


def bound_each_card(m: MasterArrays, node_type: int, count: int) -> float:
    """Fill `card_profit` and `card_gain`; return a bound on the profit, or -1 with too many entries."""
    bound = 0.0
    for card in range(m.n_cards[node_type]):
        n_entries = _append_card(m, 0, node_type, count, card, 1e200)
        if n_entries >= len(m.entries):
            return -1.0
        _append(m, n_entries, NONE, card, 0, 1)
        fill_card_table(m, n_entries, NONE)
        top = m.by_card[FIRST_STATE, card]
        for state in range(top + 1):
            m.card_profit[card, state] = m.profit_table[state]
        bound += m.card_profit[card, top]
        m.card_gain[card] = m.card_profit[card, top]
        for entry in range(n_entries):
            if _is_victim(m, m.entries[entry, ENTRY_ITEM]):
                m.card_gain[card] -= m.entry_values[entry, ENTRY_PROFIT]
    for item in m.order[:count]:
        if not _needs_card(m, item):
            bound += m.item_values[item, PROFIT] * m.items[item, COPIES]
    return bound


def _link_holdings(m: MasterArrays, n_entries: int, count: int) -> None:
    """Number the entries of each single victim, so that the search keeps all of its holdings or none."""
    for entry in range(min(n_entries, len(m.entries))):
        item = m.entries[entry, ENTRY_ITEM]
        if _is_victim(m, item) and m.items[item, COPIES] == 1:
            m.entries[entry, ENTRY_ORDINAL] = m.items[item, PARTS]
            m.items[item, PARTS] += 1
    for item in m.order[:count]:
        m.items[item, PARTS] = 0


def list_entries(m: MasterArrays, node_type: int, count: int, margin: float) -> int:
    """List the entries of all cards, and return their number. An empty entry follows them.

    The cards that gain most from new pods come first, so that scarce pods go to them.
    """
    victims = True
    end = _append_without_card(m, 0, count, victims)
    for _ in range(m.n_cards[node_type]):
        best = 0
        for card in range(m.n_cards[node_type]):
            if m.card_gain[card] > m.card_gain[best]:
                best = card
        m.card_gain[best] = -1e300
        end = _append_card(m, end, node_type, count, best, margin)
    end = _append_without_card(m, end, count, not victims)
    _link_holdings(m, end, count)
    return _append(m, end, NONE, len(m.card_gain), 0, 1) - 1


def fill_card_table(m: MasterArrays, n_entries: int, dimension: int) -> tuple[int, float]:
    """Bound the profit from each entry on, by the state of its card and the free amount of one dimension.

    Return the number of values of that dimension, and their unit. Amounts are rounded down, and nothing else
    connects the cards, so the table is a relaxation.
    """
    n_states, width, unit = m.card_profit.shape[1], 1, 1e200
    if dimension != NONE:
        max_width = min(len(m.profit_table) // (n_states * (n_entries + 1)), _MAX_WIDTH)
        capacity, unit = m.by_dimension[CAPACITY, dimension], m.by_dimension[UNIT, dimension]
        unit *= 1 + int(capacity / unit) // max_width
        width = 1 + int(capacity / unit)
    table, size = m.profit_table, n_states * width
    for cell in range(n_entries * size, (n_entries + 1) * size):
        table[cell] = 0.0
    for entry in range(n_entries - 1, -1, -1):
        item, card = m.entries[entry, ENTRY_ITEM], m.entries[entry, ENTRY_CARD]
        top = m.by_card[FIRST_STATE, card]
        successor, demand = m.successor[m.entries[entry, ENTRY_USE]], 0
        if item != NONE and dimension != NONE:
            demand = int(m.item_demand[item, dimension] / unit) // m.items[item, N_PARTS]
        profit = m.entry_values[entry, ENTRY_PROFIT]
        declined, declined_step = _row_of(m, m.entries[entry, ENTRY_SKIP], card, width)
        taken, taken_step = _row_of(m, entry + 1, card, width)
        for state in range(top + 1 if width == 1 else 0):  # the same as below, but several times faster
            if_taken = table[taken + successor[state] * taken_step] + profit
            can_take = successor[state] >= 0 and demand == 0
            table[entry * size + state] = max(table[declined + state * declined_step], if_taken * can_take)
        for state in range(top + 1 if width > 1 else 0):
            row, source = table[entry * size + state * width :], table[declined + state * declined_step :]
            for k in range(width):
                row[k] = source[k]
            if successor[state] >= 0:
                row, source = row[demand:], table[taken + successor[state] * taken_step :]
                for k in range(width - demand):
                    row[k] = max(row[k], source[k] + profit)
        m.scalars[WORK] += (top + 1) * (1 + width // _CELLS_PER_WORK)
    return width, unit


def _row_of(m: MasterArrays, entry: int, previous_card: int, width: int) -> tuple[int, int]:
    """Return an entry's first cell, and its step for each state of the previous entry's card."""
    card, first = m.entries[entry, ENTRY_CARD], entry * m.card_profit.shape[1] * width
    if card == previous_card:
        return first, width
    return first + m.by_card[FIRST_STATE, card] * width, 0
