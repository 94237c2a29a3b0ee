"""Relocate the pods that must share one node, such as the users of a volume. None of them can move alone.

`search_state` describes the arrays `s`.
"""

from __future__ import annotations

from typing import Final

from .assignment import move, passes_static_filters
from .counters import find_cell, is_counted_by
from .device_options import added_overload
from .items import first_item, is_item, random_node, region_list_of
from .search_state import (
    ANY_CARDS,
    COLOCATION,
    COUNTER,
    DOMAINS,
    HARD,
    KEY,
    MATCHING,
    NEW_PODS,
    NONE,
    RULE,
    TIER,
    SearchArrays,
)

_TARGET_NODES: Final = 32


def _n_pods(s: SearchArrays, counter: int, node: int) -> int:
    return int(s.cells[find_cell(s, counter, s.domain[s.counters[counter, KEY], node]), MATCHING])


def colocating_counter(s: SearchArrays, item: int) -> int:
    """Return a counter that ties a placed item to other pods of its node, or `NONE`."""
    cls = s.item_class[item]
    for link in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        counter = s.counters_of_class.values[link, COUNTER]
        is_colocation = s.counters[counter, RULE] == COLOCATION and s.counters[counter, TIER] == HARD
        if (
            is_colocation
            and s.counters[counter, DOMAINS] == len(s.free)
            and _n_pods(s, counter, s.node[item]) > 1
        ):
            return int(counter)
    return NONE


def _penalty_change(s: SearchArrays, node: int, item: int, copies: int) -> float:
    change = 0.0
    for d in range(s.first_card):
        change += s.overload_penalty[node, d] * added_overload(s.free[node, d], copies * s.load[item, d])
    return change


def relocate_together(s: SearchArrays, item: int, counter: int) -> bool:
    """Move a counter's pods to a node that they overload less, taking each to be as large as `item`.

    The caller checks the other rules, and undoes a failure.
    """
    source = s.node[item]
    n_pods = _n_pods(s, counter, source)
    best, best_change = NONE, -_penalty_change(s, source, item, -n_pods)
    for _ in range(_TARGET_NODES):
        node = random_node(s, region_list_of(s, s.item_class[item]))
        change = _penalty_change(s, node, item, n_pods)
        if change < best_change and node != source and passes_static_filters(s, item, node):
            best, best_change = node, change
    pod = first_item(s, source, NEW_PODS)
    while best != NONE and is_item(s, pod):
        following = s.next[pod]
        if is_counted_by(s, s.item_class[pod], counter):
            if not (s.movable[pod] and passes_static_filters(s, pod, best)):
                return False
            move(s, pod, best, ANY_CARDS)
        pod = following
    return best != NONE
