"""List the decisions of a node's knapsack card by card, and bound them by dynamic programming.

A *card* is a device that pods share. An *entry* is one yes-or-no decision:

- to put one more copy of a knapsack item on a card;
- to keep a *holding*, the part of a card that one ResourceClaim has. The entries of its holders follow it;
- to take one more copy of an item that needs no card. These are on the last card, which has no capacity.

A pod on several cards has an entry on each, a *part* with an equal fraction of its profit and demand.
`master_state` describes the arrays `m`.
"""

from __future__ import annotations

from typing import Final

from .knapsack_items import sharing_variable
from .master_state import (
    CAPACITY,
    CARD_CAPACITY,
    CARD_FREE,
    CARD_GAIN,
    COPIES,
    ENTRY_AMOUNT,
    ENTRY_CARD,
    ENTRY_ITEM,
    ENTRY_PROFIT,
    ENTRY_SKIP,
    HOLDER,
    HOLDING,
    HOLDING_CARD,
    PROFIT,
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


def n_parts(m: MasterArrays, item: int) -> int:
    """Return the number of entries that make up one copy of an item."""
    return int(max(m.share_count[sharing_variable(m, item)], 1))


def _append(m: MasterArrays, end: int, item: int, card: int, amount: float, copies: int) -> int:
    """Append equal entries, as far as the arrays hold them. To decline one is to decline the rest."""
    for entry in range(end, min(end + copies, len(m.entries))):
        m.entries[entry, ENTRY_ITEM] = item
        m.entries[entry, ENTRY_CARD] = card
        m.entries[entry, ENTRY_SKIP] = end + copies
        m.entry_values[entry, ENTRY_AMOUNT] = amount
        profit = 0.0 if item == NONE else m.item_values[item, PROFIT] / n_parts(m, item)
        m.entry_values[entry, ENTRY_PROFIT] = profit
    return end + copies


def _is_permanent(m: MasterArrays, node_type: int, holding: int) -> bool:
    """Whether one of a holding's holders must stay."""
    for k in range(m.holders.start[node_type], m.holders.start[node_type + 1]):
        if m.holders.values[k, HOLDING] == holding and m.upper[m.holders.values[k, HOLDER]] == 0:
            return True
    return False


def set_card_capacities(m: MasterArrays, node_type: int) -> None:
    """Compute the free capacity of each card once all possible victims have left."""
    for card in range(m.card_free.shape[1]):
        m.by_card[CARD_CAPACITY, card] = m.card_free[node_type, card]
    previous = NONE
    for k in range(m.holders.start[node_type], m.holders.start[node_type + 1]):
        holding = m.holders.values[k, HOLDING]
        if holding != previous and not _is_permanent(m, node_type, holding):
            m.by_card[CARD_CAPACITY, m.holders.values[k, HOLDING_CARD]] += m.holding_amount[holding]
        previous = holding
    for card in range(m.card_free.shape[1]):
        m.by_card[CARD_FREE, card] = m.by_card[CARD_CAPACITY, card]


def _append_holdings(m: MasterArrays, end: int, node_type: int, count: int, card: int) -> int:
    previous, first_entry = NONE, 0
    for k in range(m.holders.start[node_type], m.holders.start[node_type + 1]):
        if m.holders.values[k, HOLDING_CARD] != card:
            continue
        holding = m.holders.values[k, HOLDING]
        for item in m.order[:count]:
            if m.items[item, VARIABLE] == m.holders.values[k, HOLDER]:
                if holding != previous:
                    amount = 0.0 if _is_permanent(m, node_type, holding) else m.holding_amount[holding]
                    previous, first_entry = holding, min(end, len(m.entries) - 1)
                    end = _append(m, end, NONE, card, amount, 1)
                end = _append(m, end, item, card, 0.0, m.items[item, COPIES])
                m.entries[first_entry, ENTRY_SKIP] = end
    return end


def _append_without_card(m: MasterArrays, end: int, count: int, victims: bool) -> int:
    for item in m.order[:count]:
        is_victim = m.items[item, VARIABLE] >= m.n_pending
        if is_victim == victims and m.share_count[sharing_variable(m, item)] == 0:
            end = _append(m, end, item, m.card_free.shape[1], 0.0, m.items[item, COPIES])
    return end


def _append_card(m: MasterArrays, end: int, node_type: int, count: int, card: int, margin: float) -> int:
    """Append a card's entries, without the pods that cost it `margin` or more of its `card_profit`."""
    capacity = m.by_card[CARD_CAPACITY, card]
    needed = m.card_profit[card, int(capacity / m.card_unit)] - margin
    for item in m.order[:count]:
        share, profit = m.share[sharing_variable(m, item)], m.item_values[item, PROFIT] / n_parts(m, item)
        copies, max_copies = 0, m.items[item, COPIES] * (n_parts(m, item) if m.may_repeat_card else 1)
        while copies < max_copies and 0 < (copies + 1) * share <= capacity:
            level = int((capacity - (copies + 1) * share) / m.card_unit)
            if (copies + 1) * profit + m.card_profit[card, level] <= needed:
                break
            copies += 1
        end = _append(m, end, item, card, share, copies)
    return _append_holdings(m, end, node_type, count, card)


def bound_each_card(m: MasterArrays, node_type: int, count: int) -> float:
    """Fill `card_profit` and `CARD_GAIN`; return a bound on the profit, or -1 with too many entries."""
    bound = 0.0
    for card in range(m.card_free.shape[1]):
        n_entries = _append_card(m, 0, node_type, count, card, 1e200)
        if n_entries >= len(m.entries):
            return -1.0
        _append(m, n_entries, NONE, card, 0.0, 1)
        fill_card_table(m, n_entries, NONE)
        top = int(m.by_card[CARD_CAPACITY, card] / m.card_unit)
        for level in range(top + 1):
            m.card_profit[card, level] = m.profit_table[level]
        bound += m.card_profit[card, top]
        m.by_card[CARD_GAIN, card] = m.card_profit[card, top]
        for entry in range(n_entries):
            if m.entry_values[entry, ENTRY_AMOUNT] == 0:  # a holder
                m.by_card[CARD_GAIN, card] -= m.entry_values[entry, ENTRY_PROFIT]
    for item in m.order[:count]:
        if m.share_count[sharing_variable(m, item)] == 0:
            bound += m.item_values[item, PROFIT] * m.items[item, COPIES]
    return bound


def list_entries(m: MasterArrays, node_type: int, count: int, margin: float) -> int:
    """List the entries of all cards, and return their number. An empty entry follows them.

    The cards that gain most from new pods come first, so that scarce pods go to them.
    """
    n_cards, victims = m.card_free.shape[1], True
    end = _append_without_card(m, 0, count, victims)
    for _ in range(n_cards):
        best = 0
        for card in range(n_cards):
            if m.by_card[CARD_GAIN, card] > m.by_card[CARD_GAIN, best]:
                best = card
        m.by_card[CARD_GAIN, best] = -1e300
        end = _append_card(m, end, node_type, count, best, margin)
    end = _append_without_card(m, end, count, not victims)
    return _append(m, end, NONE, n_cards, 0.0, 1) - 1


def fill_card_table(m: MasterArrays, n_entries: int, dimension: int) -> tuple[int, float]:
    """Bound the profit from each entry on, by the free capacity of its card and of one node dimension.

    Return the number of values of that dimension, and their unit. Amounts are rounded down, and nothing else
    connects the cards, so the table is a relaxation.
    """
    n_levels, width, unit = m.card_profit.shape[1], 1, 1e200
    if dimension != NONE:
        max_width = min(len(m.profit_table) // (n_levels * (n_entries + 1)), _MAX_WIDTH)
        capacity, unit = m.by_dimension[CAPACITY, dimension], m.by_dimension[UNIT, dimension]
        unit *= 1 + int(capacity / unit) // max_width
        width = 1 + int(capacity / unit)
    table, size = m.profit_table, n_levels * width
    for cell in range(n_entries * size, (n_entries + 1) * size):
        table[cell] = 0.0
    for entry in range(n_entries - 1, -1, -1):
        item, card = m.entries[entry, ENTRY_ITEM], m.entries[entry, ENTRY_CARD]
        top = int(m.by_card[CARD_CAPACITY, card] / m.card_unit)
        amount, demand = int(m.entry_values[entry, ENTRY_AMOUNT] / m.card_unit), 0
        if item != NONE and dimension != NONE:
            demand = int(m.item_demand[item, dimension] / unit) // n_parts(m, item)
        profit = m.entry_values[entry, ENTRY_PROFIT]
        declined, declined_step = _row_of(m, m.entries[entry, ENTRY_SKIP], card, width)
        taken, taken_step = _row_of(m, entry + 1, card, width)
        for level in range(top + 1):
            row, source = table[entry * size + level * width :], table[declined + level * declined_step :]
            for k in range(width):
                row[k] = source[k]
            if level >= amount:
                row, source = row[demand:], table[taken + (level - amount) * taken_step :]
                for k in range(width - demand):
                    row[k] = max(row[k], source[k] + profit)
        m.scalars[WORK] += (top + 1) * (1 + width // _CELLS_PER_WORK)
    return width, unit


def _row_of(m: MasterArrays, entry: int, previous_card: int, width: int) -> tuple[int, int]:
    """Return an entry's first cell, and its step for each level that is free on the previous entry's card."""
    card, first = m.entries[entry, ENTRY_CARD], entry * m.card_profit.shape[1] * width
    if card == previous_card:
        return first, width
    return first + int(m.by_card[CARD_CAPACITY, card] / m.card_unit) * width, 0
