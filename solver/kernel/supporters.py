"""Find the supporter that a pod lacks: a pending pod that would satisfy its required affinity on a node.

An *item* is a pod that local search decides on. A *counter* is a constraint between pods, here an affinity
term, with the number of matching pods in each topology domain. `search_state` describes the arrays `s`.
"""

from __future__ import annotations

from typing import Final

from .assignment import can_move_alone, fits, node_list_index, passes_static_filters
from .counters import find_cell
from .items import list_length, listed_node, random_below, was_pending
from .search_state import AFFINITY, COUNTER, DOMAINS, KEY, MATCHES, MATCHING, NONE, RULE, SearchArrays

# The most pods, or nodes, that one choice looks at.
_MAX_SCANNED: Final = 256


def unmet_affinity(s: SearchArrays, item: int, node: int) -> int:
    """Return an affinity counter of a pod that has no matching pod in a node's domain; `NONE` if all have.

    Counters that the pod matches are skipped: it is a supporter of those, or its own.
    """
    cls = s.item_class[item]
    for k in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        counter = s.counters_of_class.values[k, COUNTER]
        if s.counters[counter, RULE] == AFFINITY and not s.counters_of_class.values[k, MATCHES]:
            domain = s.domain[s.counters[counter, KEY], node]
            if domain >= 0 and s.cells[find_cell(s, counter, domain), MATCHING] == 0:
                return int(counter)
    return NONE


def _matches(s: SearchArrays, item: int, counter: int) -> bool:
    cls = s.item_class[item]
    for k in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        if s.counters_of_class.values[k, COUNTER] == counter:
            return bool(s.counters_of_class.values[k, MATCHES])
    return False


def choose_supporter(s: SearchArrays, counter: int) -> int:
    """Draw a pending pod that matches a counter and may move by itself; `NONE` if none is found."""
    first = s.counter_items.start[counter]
    count = s.counter_items.start[counter + 1] - first
    start = random_below(s, count)
    for k in range(min(count, _MAX_SCANNED)):
        item = s.counter_items.values[first + (start + k) % count]
        if (
            was_pending(s, item)
            and s.movable[item]
            and can_move_alone(s, item)
            and _matches(s, item, counter)
        ):
            return int(item)
    return NONE


def node_for_supporter(s: SearchArrays, item: int, counter: int, node: int) -> int:
    """Return a node for a supporter in the domain of `node`, if possible one that it fits; else `NONE`."""
    fallback = node if passes_static_filters(s, item, node) else NONE  # an allowed node, which may be full
    n_nodes = len(s.free)
    if s.counters[counter, DOMAINS] >= n_nodes:  # each node is a domain
        return fallback
    key = s.counters[counter, KEY]
    node_list = node_list_index(s, item)
    count = list_length(s, node_list)
    start = random_below(s, count)
    for k in range(min(count, _MAX_SCANNED)):
        other = listed_node(s, node_list, start + k)
        if s.domain[key, other] == s.domain[key, node] and passes_static_filters(s, item, other):
            if fits(s, s.item_class[item], other):
                return other
            fallback = other
    return fallback
