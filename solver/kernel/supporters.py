"""Find the supporter that a pod lacks: a pending pod that would satisfy its required affinity on a node."""

from __future__ import annotations

from typing import Final

from .assignment import can_move_alone, fits, is_allowed, node_list_index, random_below
from .counters import find_cell
from .search_state import AFFINITY, DOMAINS, KEY, MATCHING, NONE, RULE, SearchArrays

# The most pods, or nodes, that one choice looks at.
_SCANNED: Final = 256


def unmet_affinity(s: SearchArrays, item: int, node: int) -> int:
    """Return an affinity counter of a pod that has no matching pod in a node's domain; `NONE` if all have."""
    cls = s.item_class[item]
    for k in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        counter, matches = s.counters_of_class.values[k, 0], s.counters_of_class.values[k, 1]
        if s.counters[counter, RULE] == AFFINITY and not matches:
            domain = s.domain[s.counters[counter, KEY], node]
            if domain >= 0 and s.cells[find_cell(s, counter, domain), MATCHING] == 0:
                return int(counter)
    return NONE


def _matches(s: SearchArrays, item: int, counter: int) -> bool:
    cls = s.item_class[item]
    for k in range(s.counters_of_class.start[cls], s.counters_of_class.start[cls + 1]):
        if s.counters_of_class.values[k, 0] == counter:
            return bool(s.counters_of_class.values[k, 1])
    return False


def choose_supporter(s: SearchArrays, counter: int) -> int:
    """Draw a pending pod that matches a counter and may move by itself; `NONE` if none is found."""
    first = s.counter_items.start[counter]
    count = s.counter_items.start[counter + 1] - first
    start = random_below(s, count)
    for k in range(min(count, _SCANNED)):
        item = s.counter_items.values[first + (start + k) % count]
        if (
            s.initial_node[item] == NONE
            and s.movable[item]
            and can_move_alone(s, item)
            and _matches(s, item, counter)
        ):
            return int(item)
    return NONE


def node_for_supporter(s: SearchArrays, item: int, counter: int, node: int) -> int:
    """Return a node for a supporter in the domain of `node`, if possible one that it fits; else `NONE`."""
    if s.counters[counter, DOMAINS] >= len(s.free):  # each node is a domain
        return node if is_allowed(s, item, node) else NONE
    key, nodes = s.counters[counter, KEY], node_list_index(s, item)
    first = s.node_lists.start[nodes]
    count = s.node_lists.start[nodes + 1] - first
    start, full_node = random_below(s, count), node if is_allowed(s, item, node) else NONE
    for k in range(min(count, _SCANNED)):
        other = s.node_lists.values[first + (start + k) % count]
        if s.domain[key, other] == s.domain[key, node] and is_allowed(s, item, other):
            if fits(s, s.item_class[item], other):
                return int(other)
            full_node = other
    return int(full_node)
