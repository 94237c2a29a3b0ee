"""Take a pod out together with the new pods that depend on it. `pod_placement` puts them in.

Under hard spread, a pod in the domain with the fewest replicas admits a replica in each of the others. Under
affinity, a pod admits those that require it. These are its *dependants*. They are on other nodes, so a move
that ignored them would breach a rule, or miss most of its gain. `search_state` describes the arrays `s`.
"""

from __future__ import annotations

from typing import Final

from .assignment import can_move_alone, move
from .counters import excess_of, find_cell
from .items import is_absent, random_below, was_pending
from .search_state import (
    ANY_CARDS,
    CARRIERS,
    COUNTER,
    EXCESS,
    HARD,
    KEY,
    LATE,
    MATCHING,
    NONE,
    TIER,
    SearchArrays,
)
from .victims import remove

MAX_DEPENDANTS: Final = 8
"""The most dependants under one constraint that follow a pod."""

MAX_SCANNED_ITEMS: Final = 256
"""The items of a constraint among which they are sought."""


def is_single_new_pod(s: SearchArrays, item: int) -> bool:
    """Whether an item is a pending pod that may enter or leave the plan by itself."""
    return bool(was_pending(s, item) and s.movable[item] and not s.parked[item]) and can_move_alone(s, item)


def _is_in_breach(s: SearchArrays, item: int, counter: int) -> bool:
    """Whether a placed item's domain breaks a counter's rule."""
    domain = s.domain[s.counters[counter, KEY], s.node[item]]
    if domain < 0:
        return False
    cell = find_cell(s, counter, domain)
    return excess_of(s, counter, s.cells[cell, MATCHING] - s.cells[cell, LATE], s.cells[cell, CARRIERS]) > 0


def remove_with_dependants(s: SearchArrays, item: int) -> None:
    """Take an item out with its gang and its dependants. The caller checks whether a breach remains."""
    cls, breaches = s.item_class[item], s.cost[HARD]
    remove(s, item)
    for link in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        counter = s.counters_of_class.values[link, COUNTER]
        if s.counters[counter, TIER] != HARD or not 0 < s.counters[counter, EXCESS] <= MAX_DEPENDANTS:
            continue
        first = s.counter_items.start[counter]
        count = s.counter_items.start[counter + 1] - first
        start = random_below(s, count)
        for k in range(min(count, MAX_SCANNED_ITEMS)):
            if s.cost[HARD] <= breaches:
                return
            other = s.counter_items.values[first + (start + k) % count]
            if not is_absent(s, other) and is_single_new_pod(s, other) and _is_in_breach(s, other, counter):
                move(s, other, NONE, ANY_CARDS)
